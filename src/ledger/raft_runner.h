// Runs the Raft core with its store: persists, sends and commits what the core returns. It runs on one loop,
// which never accesses a data file: writes run on the disk's pool, one at a time, and changes that arrive
// meanwhile go into the next write.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/monitoring/trace.h"
#include "io/clock.h"
#include "io/disk.h"
#include "io/loop.h"
#include "io/random.h"
#include "ledger/raft_store.h"
#include "raft/raft.h"

namespace millrace::ledger {

class RaftRunner {
 public:
  struct Environment {
    io::Loop* loop = nullptr;
    io::Disk* disk = nullptr;
    const io::Clock* clock = nullptr;
    io::Random* random = nullptr;
    Trace trace;
  };
  struct Quorum {
    BrokerId self;
    /// Used if the log contains no membership.
    raft::VoterSet initial;
    /// See raft::Options::may_vote.
    bool may_vote = true;
    Uuid directory;
    int64_t election_timeout_ms = 1000;
    std::optional<int64_t> campaign_timeout_ms{};
    std::optional<int64_t> campaign_backoff_ms_max{};
    size_t append_bytes_max = 1 << 20;  // maximum bytes of entries in one message
    int64_t heartbeat_ms = 250;
    /// Entries kept in the log although a snapshot covers them, for followers that lag a little.
    int64_t trailing_entries = 1000;
    /// The maximum bytes of a snapshot in one message.
    size_t snapshot_chunk_bytes = 1 << 20;
  };
  struct Handlers {
    /// Sends messages to other nodes. Messages may be lost.
    std::function<void(std::vector<raft::Message>)> send;
    /// Replaces the state machine's whole state by `state`, a snapshot taken at entry `meta.index`. Called at
    /// start, and when the leader has sent a snapshot because it no longer has the entries.
    std::function<void(const raft::SnapshotMeta& meta, const Slice& state)> on_snapshot;
    /// Newly committed entries of all kinds, in order, each once.
    std::function<void(const std::vector<raft::Entry>&)> on_commit;
    /// The leader known to this node has changed; kNoBroker: none is known.
    std::function<void(BrokerId leader)> on_leader;
    /// This node has started (true) or stopped leading. When it starts, all entries of earlier terms have
    /// been passed to on_commit.
    std::function<void(bool leading)> on_leadership;
    /// The store has failed; this node commits nothing more.
    std::function<void(const Error&)> on_failure;
  };

  explicit RaftRunner(Environment environment)
      : env_(std::move(environment)), store_(*env_.disk, *env_.clock, env_.trace) {}

  /// Reads the log. Blocking; call it once, before start(). `alone`: this node is the only voter.
  Status open(const std::string& directory, bool alone) { return store_.open(directory, alone); }
  /// On the loop.
  void start(Quorum quorum, Handlers handlers);
  /// Processes a message from another node.
  void step(raft::Message message);
  /// Appends one entry and returns its index. Errors: not_controller (not leading), limit_exceeded,
  /// kafka_storage_error (the store has failed, or the disk is full; the latter ends when there is space
  /// again).
  Result<LogIndex> propose(Bytes payload);
  /// As raft::Raft::change_membership.
  Result<LogIndex> change_membership(raft::ChangeKind kind, BrokerId node, const Uuid& directory = {});
  /// As raft::Raft::restart_peer.
  void restart_peer(BrokerId node);
  /// As raft::Raft::replace_directory.
  void replace_directory(const Uuid& directory);
  /// As raft::Raft::may_vote.
  bool may_vote() const { return raft_->may_vote(); }
  /// As raft::Raft::transfer_leadership.
  Status transfer_leadership(BrokerId to);
  /// As raft::Raft::node_gone.
  void node_gone(BrokerId node);
  /// Writes a snapshot of the state as of committed entry `index`, so that earlier entries can be dropped.
  /// `state` is called on the disk's pool and returns the encoded state. Does nothing while another snapshot
  /// is being written.
  void keep_snapshot(LogIndex index, std::function<Bytes()> state);

  /// See RaftStore::is_blank.
  bool is_blank() const { return store_.is_blank(); }
  /// Writes the first hard state (term and vote) to a blank directory, so that a later loss of that state is
  /// noticed. Blocks; call it before start().
  Status take_part() { return store_.write_hard_state({}); }
  bool started() const { return raft_ != nullptr; }
  /// The Raft core, for reading; nullptr before start().
  const raft::Raft* core() const { return raft_.get(); }
  bool leading() const;
  BrokerId leader() const { return raft_ ? raft_->leader() : kNoBroker; }
  Term term() const;
  /// DescribeQuorum reports the next four values.
  LogIndex commit_index() const { return raft_->commit_index(); }
  LogIndex end_index() const { return raft_->log().last_index(); }
  const raft::VoterSet& membership() const { return raft_->membership(); }
  std::vector<raft::PeerStatus> peers() const { return raft_->peers(); }
  /// As raft::Raft::led_until_mono_ms; INT64_MIN before start().
  int64_t led_until_mono_ms() const { return raft_ ? raft_->led_until_mono_ms() : INT64_MIN; }
  /// Closes the store. Blocks; call it when the loop no longer uses this object.
  Status close() { return store_.close(!failed_); }
  /// Stops all writes. Call it, on the loop, when another component finds that the store's directory failed.
  void abandon(const Error& why) { fail(why); }

 private:
  /// Processes the core's output until there is none.
  void pump();
  struct Job;
  void pump_soon();
  void write(raft::Output& output);
  void write_snapshot();
  void run(const std::shared_ptr<Job>& job);
  void on_written(const std::shared_ptr<Job>& job);
  void arm_tick();
  void fail(const Error& why);

  const Environment env_;
  RaftStore store_;
  Handlers handlers_;
  std::unique_ptr<raft::Raft> raft_;
  bool writing_ = false;
  bool pumping_ = false;
  bool failed_ = false;
  bool no_space_ = false;  // the current write waits for disk space
  bool pump_armed_ = false;
  BrokerId told_leader_ = kNoBroker;
  bool keeping_ = false;  // a snapshot is being written, or waits to be written
  std::shared_ptr<raft::Snapshot> to_keep_;
  int64_t trailing_entries_ = 0;
  io::TimerId timer_ = 0;
  int64_t timer_at_ms_ = 0;
};

}  // namespace millrace::ledger
