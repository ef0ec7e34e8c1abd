// The part of a MachineRunner (machine_runner.h) that does not depend on the machine's types: loading, the
// batch that is being collected, waiting for commits, and the timer. Everything runs on one loop; loop() and
// partition() may be called from any thread.
#pragma once

#include <atomic>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <vector>

#include "base/monitoring/trace.h"
#include "io/clock.h"
#include "io/disk.h"
#include "ledger/stored_bytes.h"
#include "partition/partition.h"
#include "record/builder.h"

namespace millrace::ledger {

class RunnerBase : public partition::CommitWaiter, public std::enable_shared_from_this<RunnerBase> {
 public:
  struct Environment {
    io::Loop* loop = nullptr;
    io::Disk* disk = nullptr;
    const io::Clock* clock = nullptr;
    Trace trace;
  };
  static constexpr size_t kOutstandingMax = 100'000;
  static constexpr int64_t kRestartMs = 1'000;
  static constexpr int64_t kLoadWaitMs = 2'000;

  io::Loop& loop() override { return *env_.loop; }
  partition::Partition& partition() const { return *partition_; }
  bool active() const { return state_ == State::active; }

  /// Starts to load the machine. Requests wait for that, because librdkafka repeats a commit only twice.
  /// After kLoadWaitMs they fail with coordinator_load_in_progress until it is loaded.
  void start();
  /// Stops permanently (the partition moves or is deleted). Unanswered requests fail: see abandon().
  void stop(ErrorCode why);
  /// Appends a transaction marker and applies it to the machine. The log must be open. The caller waits for
  /// the commit. Errors: coordinator_load_in_progress, not_coordinator, those of Partition::append_marker().
  Result<partition::Appended> append_marker(const log::TxnMarker& marker);

  /// Limits the bytes of the machine's records (stored_bytes.h). `key`: the setting, for messages; a literal.
  void set_bytes_max(size_t bytes_max, std::string_view key) {
    bytes_max_ = bytes_max;
    bytes_max_key_ = key;
  }
  /// For metrics, from any thread: the bytes that count towards that limit, and the requests that it has refused.
  size_t used_bytes() const { return used_bytes_.load(std::memory_order_relaxed); }
  uint64_t limit_refusals() const { return limit_refusals_.load(std::memory_order_relaxed); }

  /// `tag`: the awaited offset.
  void on_commit(uint64_t tag, ErrorCode outcome) override;

 protected:
  /// Stands for the end of the collected batch until that batch is appended.
  static constexpr Offset kUnwritten{INT64_MAX};

  RunnerBase(Environment environment, std::shared_ptr<partition::Partition> log);

  // Implemented by MachineRunner.
  virtual void make_machine() = 0;
  virtual void apply(ByteView key, std::optional<ByteView> value, Now now, ProducerId producer,
                     std::string_view user) = 0;
  virtual void apply_marker(ProducerId producer, bool committed) = 0;
  virtual void distrust(ByteView key) = 0;
  virtual void on_loaded() = 0;
  virtual int64_t next_deadline_mono_ms() const = 0;
  virtual void run_tick() = 0;
  /// Appends the collected batch, if there is one. Afterwards the runner may no longer be active.
  virtual void flush() = 0;
  /// Sends the responses whose records are committed.
  virtual void release() = 0;
  /// Fails all unanswered requests with `why`, except that those waiting for a commit get
  /// coordinator_not_available. Their records may still be committed, by this or another leader, and
  /// not_coordinator would tell the client that nothing was committed.
  virtual void abandon(ErrorCode why) = 0;

  /// The error for a request while the runner is not active.
  ErrorCode inactive_code() const;
  /// Whether the next call of the machine has to go through when_open().
  bool must_open() const { return active() && (partition_->needs_opening() || opening_ > 0); }
  /// Opens the log on the disk's pool, then calls `then` with ErrorCode::none or the error for the client.
  /// Callers continue in the order of their calls.
  void when_open(std::function<void(ErrorCode)> then);

  /// Whether another replica can have become the leader although this broker still has its lease.
  bool may_have_successor() const;
  /// Counts and logs a request that the user's share had no room for.
  void note_limit_refusal(std::string_view user);

  /// Makes batch_ ready for `bytes` more bytes of records, and has it flushed at the end of the tick. False:
  /// they do not fit.
  bool collect(size_t bytes);
  /// Appends batch_ and resets it.
  ErrorCode write_batch();
  /// Whether everything below `at` is committed. If not, release() is called when it is.
  bool is_committed(Offset at);
  /// Calls `then` when all records so far are committed; never if the machine is discarded before.
  void after_commit(std::function<void()> then);
  /// Deletes the records below `end` when all records so far are committed.
  void prune_after_commit(Offset end);
  /// Releases whatever is committed, and sets the timer.
  void advance();
  /// Delays the next tick by kRestartMs.
  void pause_ticks();
  /// Discards the machine and loads it again.
  void fail(ErrorCode why);

  /// Whether the error means that nothing was written and that the next append may succeed.
  static bool was_refused(ErrorCode code);
  /// The error for the client whose append failed with `code`.
  static ErrorCode coordinator_code(ErrorCode code);

  const Environment env_;
  uint64_t life_ = 0;  // incremented at every restart: callbacks for earlier machines are ignored
  std::optional<record::BatchBuilder> batch_;
  Offset seen_{0};      // after the last record that the machine has seen, or kUnwritten
  size_t opening_ = 0;  // calls that wait until the log is open
  /// Requests that wait for the first load. No value: requests do not wait.
  std::optional<std::vector<std::function<void()>>> until_loaded_;
  StoredBytes stored_;
  size_t bytes_max_ = SIZE_MAX / 2;

 private:
  enum class State : uint8_t { loading, active, stopped };
  struct Deferred {
    Offset committed_at;
    std::function<void()> then;
  };

  void begin_life();
  void end_load_wait();
  void load();
  void on_load_end(const Status& status, uint64_t records, int64_t begun_ns);
  void restart_later();
  void discard(ErrorCode why);
  void arm_tick();
  void tick();

  const std::shared_ptr<partition::Partition> partition_;
  State state_ = State::loading;
  bool flush_scheduled_ = false;
  Offset loads_at_ = kNoOffset;  // loading starts when everything below is committed
  Offset committed_{0};          // all records below this offset are known to be committed
  Offset awaited_{0};            // lowest offset whose commit is awaited
  uint64_t leadership_id_ = 0;   // of this machine's first append
  std::list<Deferred> deferred_;
  io::TimerId load_wait_ = 0;
  io::TimerId timer_ = 0;
  int64_t timer_at_ = kNoDeadline;
  int64_t no_tick_before_ms_ = 0;
  TraceLimit complaints_{1, 60'000};
  std::string_view bytes_max_key_;
  std::atomic<size_t> used_bytes_ = 0;
  std::atomic<uint64_t> limit_refusals_ = 0;
};

}  // namespace millrace::ledger
