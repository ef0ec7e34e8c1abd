// Four threads use one partition on a real disk at the same time: produce, fetch, housekeeping, and changes
// of role and configuration. The results are checked in every build; the preset `tsan` also finds data races.
#include <array>
#include <atomic>
#include <map>
#include <mutex>
#include <thread>

#include "io/posix_clock.h"
#include "io/posix_disk.h"
#include "support/partition_rig.h"
#include "unit/io/temp_directory.h"

namespace millrace::partition {
namespace {

/// A loop that its thread drives by calling tick(). Any thread may post.
class PolledLoop final : public io::Loop {
 public:
  void post(std::function<void()> f) override { call_after(0, std::move(f)); }
  io::TimerId call_after(int64_t delay_ms, std::function<void()> f) override {
    const std::lock_guard lock(mutex_);
    due_.emplace(clock_.now().mono_ms + delay_ms, std::move(f));
    return 1;
  }
  void cancel(io::TimerId) override {}  // a partition cancels no timer
  bool is_here() const override {
    return thread_.load(std::memory_order_relaxed) == std::this_thread::get_id();
  }
  void at_end_of_tick(std::function<void()> f) override { post(std::move(f)); }

  void tick() {
    thread_.store(std::this_thread::get_id(), std::memory_order_relaxed);
    while (const std::function<void()> f = take_due()) f();
  }

 private:
  std::function<void()> take_due() {
    const std::lock_guard lock(mutex_);
    if (due_.empty() || due_.begin()->first > clock_.now().mono_ms) return nullptr;
    return std::move(due_.extract(due_.begin()).mapped());
  }

  io::PosixClock clock_;
  std::atomic<std::thread::id> thread_;
  std::mutex mutex_;
  std::multimap<int64_t, std::function<void()>> due_;
};

/// One of the four threads. Catch's macros are not thread-safe, so the first problem is kept for later.
struct Entrant final : CommitWaiter, DataWaiter {
  explicit Entrant(PolledLoop& l) : home(l) {}
  io::Loop& loop() override { return home; }
  void on_commit(uint64_t, ErrorCode outcome) override {
    expect(home.is_here() && std::exchange(waiting, false), "one callback for each wait, on its loop");
    expect(outcome == ErrorCode::none || outcome == ErrorCode::request_timed_out, "committed or timed out");
  }
  void on_data(uint64_t) override { expect(home.is_here(), "a notice on its loop"); }

  void expect(bool holds, const std::string& what) {
    if (!holds && problem.empty()) problem = "expected: " + what;
  }
  /// Any request may meet a broker that does not lead at this moment. Other errors are problems.
  template <class R>
  bool served(const R& result) {
    if (!result.ok())
      expect(result.code() == ErrorCode::not_leader_or_follower,
             "no error " + std::to_string(static_cast<int>(result.code())) + " " + result.error().message);
    return result.ok();
  }

  PolledLoop& home;
  bool waiting = false;
  std::string problem;
};

class FourThreads {
 public:
  static constexpr int64_t kRounds = 24;
  static constexpr int64_t kRecordsPerRound = 8;
  static constexpr int64_t kRecords = kRounds * kRecordsPerRound;

  FourThreads() {
    Partition::Environment environment;
    environment.disk = &disk_;
    environment.clock = &clock_;
    environment.self = BrokerId(1);
    partition_ = std::make_shared<Partition>(environment, PartitionName{"orders", PartitionId(0)}, Uuid{},
                                             LogHome{directory_.path()}, config_of(0), log::RestingLog{});
  }

  /// Returns when all records were appended, answered, read and deleted, or after the first problem.
  void run() {
    const std::array steps{&FourThreads::produce, &FourThreads::fetch, &FourThreads::keep_house,
                           &FourThreads::change_role};
    std::vector<std::shared_ptr<Entrant>> entrants;
    for (PolledLoop& loop : loops_) entrants.push_back(std::make_shared<Entrant>(loop));
    std::vector<std::thread> threads;
    for (size_t i = 0; i < steps.size(); ++i) threads.emplace_back([&, i] { repeat(steps[i], entrants[i]); });
    for (std::thread& thread : threads) thread.join();
    disk_.stop();
    for (const auto& entrant : entrants) CHECK(entrant->problem == "");
  }
  Partition& partition() { return *partition_; }

 private:
  /// Returns true when its thread has done all its work.
  using Step = bool (FourThreads::*)(const std::shared_ptr<Entrant>&);
  // With a stronger order the test itself would synchronize the threads, and hide races from the sanitizer.
  static constexpr std::memory_order kRelaxed = std::memory_order_relaxed;
  static constexpr int64_t kPatienceMs = 120'000;

  void repeat(Step step, const std::shared_ptr<Entrant>& me) {
    const int64_t deadline_ms = clock_.now().mono_ms + kPatienceMs;
    bool done = false;
    while (working_.load(kRelaxed) > 0) {
      me->home.tick();
      if (!done && (this->*step)(me)) {
        done = true;
        working_.fetch_sub(1, kRelaxed);
      }
      me->expect(done || clock_.now().mono_ms < deadline_ms, "the work ends in time");
      if (!me->problem.empty()) working_.store(0, kRelaxed);
      std::this_thread::yield();
    }
  }

  static std::shared_ptr<const PartitionConfig> config_of(int64_t round) {
    PartitionConfig config;
    config.log.segment_bytes = round % 2 == 0 ? 2'000 : 4'000;
    config.log.retention_ms = -1;
    config.log.file_delete_delay_ms = 0;
    if (round % 4 == 0) config.flush_messages = 1;
    return std::make_shared<const PartitionConfig>(config);
  }

  // Each batch has one record, whose sequence number is its offset.
  bool produce(const std::shared_ptr<Entrant>& me) {
    const int64_t next = appended_.load(kRelaxed);
    if (me->waiting) return false;
    if (next == kRecords) return true;
    if (next >= (round_.load(kRelaxed) + 1) * kRecordsPerRound) return false;  // too far ahead of the roles
    AppendGate& gate = partition_->gate();
    if (!gate.awake_for(me->home)) {
      me->waiting = !gate.wake(me->home, [me](const Status& opened) {
        me->served(opened);
        me->waiting = false;
      });
      return false;
    }
    Bytes bytes =
        rig::batch({.value_bytes = 200, .producer = ProducerId(7), .sequence = static_cast<int32_t>(next)});
    const Result<Appended> result = partition_->append(bytes, true, me->home, clock_.now());
    if (!me->served(result)) return false;
    me->expect(result->base_offset == Offset(next) && !result->duplicate, "consecutive offsets");
    appended_.store(next + 1, kRelaxed);
    me->waiting = true;
    if (partition_->await_commit(Offset(next + 1), me, 0, {true, result->flush, result->leadership_id}))
      me->waiting = false;
    return false;
  }

  bool fetch(const std::shared_ptr<Entrant>& me) {
    Offset next(consumed_.load(kRelaxed));
    Offsets seen;
    const DataWatches::Id watch = partition_->watch(me, 0);
    Result<Fetched> fetched = partition_->fetch(next, 1'000, true, Isolation::read_committed, {}, seen);
    if (fetched.ok() && fetched->cold)
      fetched = partition_->fetch_cold(next, 1'000, true, Isolation::read_committed, {}, seen);
    partition_->unwatch(watch);
    if (!me->served(fetched)) return false;
    Bytes bytes = std::move(fetched->verified);
    for (const auto& region : fetched->regions) {
      bytes.resize(bytes.size() + region->length);
      me->served(region->file->read_at(region->position, MutableByteView(bytes).last(region->length)));
    }
    record::BatchIterator batches(bytes);
    for (auto one = batches.next(); me->served(one) && *one; one = batches.next()) {
      const record::BatchView& view = **one;
      me->expect(view.crc_matches() && view.base_offset() == next && view.base_sequence() == next.v,
                 "each record once, intact and in order");
      next = view.next_offset();
    }
    me->expect(next <= seen.high_watermark, "all records that were read are committed");
    consumed_.store(next.v, kRelaxed);
    return next == Offset(kRecords);
  }

  bool keep_house(const std::shared_ptr<Entrant>& me) {
    const Partition::Usage usage = partition_->usage();
    me->expect(usage.offsets.high_watermark <= usage.durable_end, "committed records are durable");
    me->expect(usage.durable_end <= usage.offsets.log_end, "the durable end is within the log");
    if (const Offset consumed(consumed_.load(kRelaxed)); consumed > usage.offsets.log_start) {
      const Result<Offset> start = partition_->retention().delete_records(consumed);
      if (me->served(start)) me->expect(*start == consumed, "the log begins where it was asked to");
    }
    partition_->keep_house(clock_.now());  // also closes the log, if it was idle
    if (partition_->group_commit().take_changed()) partition_->group_commit().checkpoint(me->home);
    return usage.offsets.log_start == Offset(kRecords);
  }

  bool change_role(const std::shared_ptr<Entrant>& me) {
    const int32_t round = round_.load(kRelaxed);
    me->expect(!partition_->as_leader().tick(clock_.now()), "a single replica proposes no ISR");
    partition_->configure(config_of(round), 1);
    if (appended_.load(kRelaxed) < round * kRecordsPerRound) return false;
    const bool held = round % 2 == 0 && partition_->gate().hold_appends(false);
    if (round % 3 == 1) partition_->stop(ErrorCode::not_leader_or_follower);
    if (round % 3 == 2) partition_->follow(LeaderEpoch(2 * round), BrokerId(2));
    const LeaderEpoch epoch(2 * round + 1);
    me->served(partition_->lead({epoch, {BrokerId(1)}, 1}));
    me->expect(partition_->leader_epoch() == epoch, "the broker leads in the new epoch");
    if (held) partition_->gate().release_appends();
    round_.store(round + 1, kRelaxed);
    return round + 1 == kRounds;
  }

  io::TempDirectory directory_;
  io::PosixClock clock_;
  std::array<PolledLoop, 4> loops_;
  io::PosixDisk disk_{{.threads = 1, .sync_threads = 2, .read_threads = 1}};
  std::shared_ptr<Partition> partition_;
  std::atomic<int> working_ = 4;
  std::atomic<int32_t> round_ = 0;
  std::atomic<int64_t> appended_ = 0;
  std::atomic<int64_t> consumed_ = 0;
};

TEST_CASE("four threads use one partition at the same time", "[threads]") {
  FourThreads four;
  four.run();
  const Partition::Usage usage = four.partition().usage();
  const Offset end(FourThreads::kRecords);
  CHECK(usage.offsets.log_start == end);
  CHECK(usage.offsets.log_end == end);
  CHECK(usage.durable_end == end);
  CHECK(usage.commit_waits == 0);
  CHECK(usage.data_watches == 0);
  CHECK(usage.damages == 0);
  four.partition().stop(ErrorCode::not_leader_or_follower);
  CHECK(four.partition().close().ok());
}

}  // namespace
}  // namespace millrace::partition
