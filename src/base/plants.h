// Deliberate bugs ("plants") that test whether the cluster simulation detects a faulty broker. Only the build
// preset `plants` contains them, and each run enables at most one. In every other build planted() is false at
// compile time, and the bugs are compiled out.
#pragma once

#include <cstdint>

namespace millrace {

enum class Plant : uint8_t {
  none,
  // raft, ledger: the metadata quorum
  vote_twice,                 // a node grants several votes in one term
  vote_before_sync,           // a vote is sent before it is on disk
  vote_without_sync,          // term and vote are written but never synced
  vote_for_stale_log,         // a vote is also granted to a candidate that lacks committed entries
  commit_old_term,            // entries of earlier terms are committed by counting replicas
  commit_without_majority,    // an entry is committed when it is one voter short of a majority
  count_observers,            // observers count towards the majority like voters
  append_acknowledged_early,  // a follower acknowledges entries before they are on disk
  keep_conflicting_entries,   // a follower keeps its own entries where the leader has others
  serve_before_epoch_start,   // a leader serves before the first entry of its term is committed
  metadata_reply_early,       // the controller answers before its records are committed
  // replica: leader and follower
  ack_before_isr,              // the leader advances the high watermark without waiting for the ISR
  ack_before_sync,             // the leader treats its written records as durable before the sync
  follower_ack_before_sync,    // the leader treats a follower's written records as durable before their sync
  shrink_unconfirmed,          // a replica is not waited for once its removal from the ISR is proposed
  join_isr_behind,             // any follower that fetches joins the ISR, however far behind it is
  join_isr_at_old_mark,        // a follower joins the ISR at the leader's high watermark, which may be old
  trust_old_incarnation,       // fetches with an outdated broker epoch are accepted
  no_divergence_check,         // the leader does not compare the follower's leader epochs with its own
  truncate_to_high_watermark,  // a follower that diverged from the leader truncates to its high watermark
  no_fence_by_epoch,           // fetches with an older or newer leader epoch are answered
  // partition
  read_uncommitted_end,          // consumers read up to the log end offset
  read_past_last_stable,         // read_committed consumers get one record beyond the last stable offset
  duplicate_acknowledged_early,  // a repeated batch is acknowledged before it is committed
  lead_without_sync,             // a new leader does not sync the records it holds
  wrong_code_after_append,       // a leader that steps down answers that nothing was stored
  ignore_failed_sync,            // a failed fdatasync is treated as successful
  retry_failed_sync,             // a failed fdatasync is retried
  keep_deleted_durable_end,      // the durable end offset of a deleted replica stays recorded
  serve_damaged,                 // batches with a wrong checksum are served
  follower_serves_end,           // a follower serves uncommitted records to consumers (KIP-392)
  sync_without_tail,             // a sync leaves the newest records in the tail buffer
  // log
  ignore_producer_epoch,        // the producer epoch is not checked
  ignore_sequence,              // the producer's sequence numbers are not checked
  drop_directory_sync,          // directories are never synced
  trust_index_after_crash,      // indexes are written before the data, and are trusted after a crash
  recover_without_checksums,    // recovery after a crash does not verify checksums
  forget_recent_producers,      // recovery does not read the producers of batches after the newest snapshot
  keep_epochs_on_truncate,      // truncation keeps the leader epochs of the removed records
  keep_producers_on_truncate,   // truncation keeps the producer state of the removed batches
  believe_epoch_file,           // leader-epoch-checkpoint is not compared with the batches
  recovery_point_ahead,         // a sync also marks records as durable that were appended while it ran
  trust_page_cache_after_fail,  // records that a failed sync may have lost are not written again
  sequence_never_wraps,         // no sequence number is accepted after 2^31-1
  forget_in_flight,             // recovery restores only each producer's last batch before a snapshot
  retention_by_oldest,          // a segment is deleted when its first batch is older than retention.ms
  retention_below_limit,        // segments are deleted until less than retention.bytes is left
  skip_equal_timestamp,         // a lookup of timestamp T skips segments whose greatest timestamp is T
  compact_uncommitted,          // compaction replaces committed records with uncommitted ones
  forget_deleted_keys,          // a tombstone does not remove the value before it
  tombstones_go_at_once,        // the first compaction removes tombstones
  // control
  elect_out_of_sync,    // any replica may be elected leader
  fence_keeps_isr,      // a fenced broker stays in the ISR
  accept_stale_isr,     // an ISR change with an outdated partition epoch is accepted
  accept_old_member,    // an ISR change that names an outdated broker epoch is accepted
  trust_lossy_restart,  // a broker that lost unsynced records in a crash may still lead
  finish_move_early,    // a reassignment removes the old replicas before the new ones are in sync
  same_leader_epoch,    // a new leader gets the same leader epoch as the old one
  // broker
  vote_after_lost_log,  // a node that lost its metadata log votes under its old identity
  put_aside_needed,     // a damaged log is discarded even if the cluster may need its records
  // ledger and group: coordinators
  commit_answered_early,     // an offset commit is acknowledged when it is written, before it is replicated
  commit_of_old_generation,  // offset commits of any member and generation are accepted
  serve_before_loaded,       // a coordinator answers before it has read its log
  offsets_read_early,        // committed offsets are returned before their commit is replicated
  expire_offsets_early,      // offsets expire before the time that their commit specifies
  keep_deleted_offsets,      // OffsetDelete reports success but deletes nothing
  keep_offsets_of_group,     // DeleteGroups does not delete the group's offsets
  // transactions
  commit_after_abort,     // the commit of a transaction that was aborted is answered with success
  forget_markers,         // a new coordinator completes prepared transactions without writing their markers
  skip_verification,      // a transactional batch is appended although the coordinator has refused it
  apply_aborted_offsets,  // the offsets of an aborted transaction are committed
  // consumer groups (KIP-848)
  assign_before_revoked,  // a member gets a partition that another member has not given up yet
  commit_of_old_epoch,    // offset commits with any member epoch are accepted
  // share groups
  acknowledge_before_write,  // an acknowledgement is answered before the share coordinator has stored it
  acquire_locked,            // a record is delivered while another member has its lock
  archive_released,          // a released record is never delivered again
};

#ifdef MILLRACE_PLANTS
/// The fault enabled in the simulation that runs on this thread.
inline thread_local Plant chosen_plant{};  // layers: allow static: only in the simulation build
inline bool planted(Plant plant) {
  return chosen_plant == plant;
}
#else
constexpr bool planted(Plant) {
  return false;
}
#endif

}  // namespace millrace
