// Rare states of a cluster, in which bugs tend to show, and how often a run reached each. A run of many
// minutes fails if it never reaches one of them, because that state was then not tested.
//
// The states are detected in the log lines of the nodes (node_lines.h), in the state of the nodes
// (state_watch.h), by the clients, and by the fault injector (nemesis.h).
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <iterator>
#include <string_view>

namespace millrace::sim {

struct RareState {
  std::string_view name;
  std::string_view meaning;
};

inline constexpr RareState kRareStates[] = {
    // partition leaders
    {"elr-election", "a replica outside the ISR leads, as it was eligible (KIP-966)"},
    {"no-leader", "a partition has no leader: no eligible replica is running"},
    {"leader-again", "a partition without a leader has one again"},
    {"isr-of-one", "the ISR of a partition with several replicas shrank to one"},
    {"below-min-isr", "the ISR became smaller than min.insync.replicas"},
    {"elr-filled", "a replica left the ISR and stays eligible"},
    {"isr-join-held-back",
     "a new leader knows an old high watermark, and a replica that has everything below it lacks committed "
     "records"},
    {"isr-whole-again", "an ISR that was below min.insync.replicas has all replicas again"},
    {"watermark-held",
     "the high watermark of a leader stands still below min.insync.replicas, with records after it"},
    {"two-leaders", "a node still acts as leader while another leads in a newer epoch"},
    {"leader-by-shutdown", "a broker in its controlled shutdown gave a partition to another one"},
    {"preferred-asked", "an administrator had the preferred replica elected"},
    // mistakes of the operator
    {"empty-voter-needed", "the metadata quorum had a majority only with a voter whose disk was not mounted"},
    {"old-copy", "a node was started from an old copy of its disks"},
    {"later-metadata-given-up", "a node had newer metadata than the one on which the quorum was recovered"},
    {"records-set-aside", "a replica returned with committed records after an unclean election"},
    {"partition-reset", "a partition was started empty after all its replicas were lost"},
    {"empty-among-clusters", "a node with empty disks got answers from two clusters"},
    // brokers and the controller
    {"fenced-for-silence", "the controller fenced a broker whose session timed out"},
    {"fenced-as-refusing", "the controller fenced a broker that refused connections"},
    {"fenced-returns", "a fenced broker came back with the same epoch"},
    {"registered-unfenced", "a broker registered again before it had been fenced"},
    {"session-over", "a leader whose lease has ended refuses writes that cannot be committed"},
    {"left-unheard", "a broker stopped without the controller's consent"},
    {"stood-still", "a paused process went on after its session had ended"},
    // reassignments
    {"move-done", "a reassignment was finished"},
    {"move-called-off", "a reassignment was called off"},
    {"move-newcomer-down", "a replica that is being added is on a broker that is fenced"},
    {"broker-drained", "no judged partition is left on a broker that an operator empties"},
    {"removed-as-follower", "a replica was taken away from a broker that was following with it"},
    // the metadata quorum
    {"controller-changed", "another node leads the metadata log"},
    {"stepped-down",
     "a leader of the metadata log gave up in its own term: no majority answered, or it handed over"},
    {"pre-vote-lost", "a node asked for pre-votes and did not become a candidate"},
    {"vote-lost", "a candidate was not elected in its term"},
    {"entries-overwritten", "entries of the metadata log were cut away on a running node"},
    {"snapshot-kept", "a node replaced the beginning of its metadata log by a snapshot"},
    {"snapshot-loaded", "a node began from a snapshot of the metadata on its disk"},
    {"snapshot-half", "a node has a part of the snapshot that a leader sends it"},
    {"snapshot-installed", "a node took the snapshot of a leader in place of entries that are gone"},
    {"snapshot-orphaned", "the leader changed while a snapshot was half sent"},
    {"voter-removed", "a vote was taken away"},
    {"voter-added", "a node that followed was given a vote"},
    {"quorum-torn-entry", "the metadata log ended in an unfinished entry at a start"},
    // followers
    {"follower-cut", "a follower cut what its new leader does not have"},
    {"follower-cut-epochs",
     "a follower cut a log that ended two epochs or more before the one of its leader"},
    {"fetch-fenced-epoch", "a follower's fetch was refused as being of an old epoch"},
    {"fetch-unknown-epoch", "a follower's fetch was refused as being of an epoch that is not known yet"},
    {"fetch-other-leader", "a follower's fetch reached a broker that does not lead"},
    // disks
    {"torn-tail-cut", "a log ended in half a batch at a start"},
    {"power-mid-write", "power failed in the midst of a write"},
    {"power-took-pages", "power failed and pages that were not synced were lost"},
    {"power-took-names", "power failed and files that were created or renamed lost their new names"},
    {"journal-put-back", "after a power failure records were put back from a directory's journal"},
    {"sync-failed", "a sync failed; nothing is written to that log any more"},
    {"directory-dead", "a data directory failed while another one of the broker goes on"},
    {"all-directories-dead", "all data directories of a broker failed"},
    {"disk-full", "a write found no space"},
    {"records-deleted", "an administrator had the beginning of a partition deleted"},
    {"reader-overtaken", "what a reader wanted next was deleted"},
    {"disk-full-resumed", "a broker whose disk was full is well again, without a restart"},
    {"empty-disk", "a broker came back with an empty disk"},
    {"one-disk-replaced", "a broker came back with one of its disks empty, and is filled by others"},
    {"empty-disk-votes", "a node whose disk was replaced votes with the new one"},
    {"metadata-lost", "a broker began without its metadata log, which was damaged"},
    {"epochs-rebuilt", "the leader epochs of a log were damaged, and were rebuilt from its batches"},
    {"damaged-follower", "a follower found its log damaged while it served, and it was rebuilt"},
    {"damaged-leader", "a leader found its log damaged, handed over and rebuilt it"},
    // seen by clients
    {"acknowledged-by-next", "the acknowledgement of a batch proved that the one before it was stored"},
    {"duplicate-answered",
     "a batch was sent again, had been stored the first time, and was acknowledged as that"},
    {"sequence-refused", "a batch out of its producer's order was refused"},
    {"min-isr-refused", "a write was refused because too few replicas were in sync"},
    {"timed-out", "a write was stored and not acknowledged in time"},
    {"storage-refused", "a write was refused as the directory failed or is full"},
    {"sequence-wrapped", "the sequence numbers of a batch passed 2^31-1"},
    {"retry-behind-roll",
     "a batch was sent again and found, by a leader that had started since, before its newest segment"},
    {"acked-by-successor", "a batch was acknowledged by another broker than the one it was sent to first"},
    {"fetch-session-lost", "a reader's fetch session was not known any more"},
    {"read-from-follower", "a reader was given records by a follower in its rack"},
    {"found-by-time", "a look-up by time found a record"},
    // retention and compaction
    {"deleted-by-age", "retention.ms took acknowledged records"},
    {"deleted-by-size", "retention.bytes took acknowledged records"},
    {"replica-rebuilt", "a replica was rebuilt because compaction had removed records that it needed"},
    {"read-past-compacted", "a reader passed offsets whose records compaction had removed"},
    {"tombstone-removed",
     "a reader passed the offset of a tombstone that was gone, the last record of its key"},
    // groups
    {"member-silent", "a member was removed because its session timed out"},
    {"member-not-rejoined", "a member did not rejoin in time and was put out"},
    {"coordinator-moved-join", "the coordinator moved while a member joins"},
    {"coordinator-moved-commit", "the coordinator moved while a commit is under way"},
    {"coordinator-reloaded", "a coordinator could not append and was loaded again"},
    {"commit-of-old-member", "a commit of a former member, or of an old generation, was refused"},
    {"offset-expired", "a committed offset was deleted as its time was over"},
    {"offsets-deleted", "committed offsets were deleted by OffsetDelete"},
    {"group-deleted", "a group was deleted with its offsets"},
    {"doubtful-commit-read", "an offset was read whose commit had not been answered"},
    {"rebalance-in-partition", "members were given partitions while nodes could not reach each other"},
    // transactions
    {"producer-fenced", "a transaction could not be ended because its producer was fenced"},
    {"commit-after-timeout", "a producer tried to commit a transaction after its timeout"},
    {"commit-repeated", "the commit of a transaction succeeded after an attempt with an unknown result"},
    {"late-request-refused", "a request was refused that arrived after the end of its transaction"},
    {"offset-unstable", "a committed offset could not be read because of an open transaction"},
    {"aborted-skipped", "a read_committed reader skipped a batch of an aborted transaction"},
    // consumer groups (KIP-848) and share groups
    {"partitions-revoked", "a member gave up partitions at the coordinator's request"},
    {"owner-fenced", "a member that owned partitions had been removed from its group"},
    {"commit-of-old-epoch", "a commit with an old member epoch was refused"},
    {"share-redelivered", "a share group got a record again"},
    {"share-lock-lost", "an acknowledgement was refused because the member no longer had the lock"},
};
inline constexpr size_t kRareStateCount = std::size(kRareStates);

/// Never defined, so that rare() does not compile if it calls this function.
size_t no_such_rare_state();

/// The number of the state in the list. A name that is not in the list does not compile.
consteval size_t rare(std::string_view name) {
  for (size_t i = 0; i < kRareStateCount; ++i) {
    if (kRareStates[i].name == name) return i;
  }
  return no_such_rare_state();
}

using RareCounts = std::array<uint64_t, kRareStateCount>;

}  // namespace millrace::sim
