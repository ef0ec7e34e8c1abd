#include "broker/storage/cleaner.h"

#include <algorithm>

namespace millrace::broker {
namespace {

// Bytes of one step on the pool: few, because a sync may wait for the same thread.
constexpr uint64_t kStepBytes = 1u << 20;
constexpr int64_t kBackoffMinMs = 10;
// Time for the checkpoint of one partition, usually much more than it needs.
constexpr int64_t kCheckpointMs = 500;
constexpr size_t kReadBytesMin = 64u << 10;

}  // namespace

CleanerSettings cleaner_settings(const meta::ConfigView& settings) {
  CleanerSettings s;
  s.enable = settings.broker_flag("log.cleaner.enable");
  s.threads = static_cast<size_t>(settings.broker_number("log.cleaner.threads"));
  s.map_bytes = static_cast<size_t>(settings.broker_number("log.cleaner.dedupe.buffer.size"));
  s.map_load_factor = settings.broker_real("log.cleaner.io.buffer.load.factor");
  s.read_bytes = static_cast<size_t>(settings.broker_number("log.cleaner.io.buffer.size"));
  s.bytes_per_second_max = settings.broker_real("log.cleaner.io.max.bytes.per.second");
  s.backoff_ms = settings.broker_number("log.cleaner.backoff.ms");
  return s;
}

// One log that is being cleaned. The pool uses it during a step, the control loop between steps.
struct Cleaner::Run {
  PartitionRef partition;
  log::CompactionLimits limits;
  int64_t began_ms = 0;
  std::unique_ptr<log::Compaction> compaction;  // made by the first step
  bool more = true;
  Status outcome;
  uint64_t bytes = 0;  // of the last step
  log::CompactionStats counted;
};

Cleaner::Cleaner(Environment environment) : env_(std::move(environment)) {
  register_metrics();
}

void Cleaner::start() {
  arm();
}

void Cleaner::stop(std::function<void()> done) {
  stopping_ = true;
  on_stopped_ = std::move(done);
  for (io::TimerId* timer : {&timer_, &second_look_}) {
    if (*timer != 0) env_.loop->cancel(std::exchange(*timer, 0));
  }
  maybe_stopped();
}

void Cleaner::maybe_stopped() {
  if (!stopping_ || looking_ || !runs_.empty() || !on_stopped_) return;
  std::exchange(on_stopped_, nullptr)();
}

std::map<std::string, std::string> Cleaner::uncleanable() const {
  std::map<std::string, std::string> out;
  for (const auto& [name, s] : set_aside_) {
    if (!s.partition.expired()) out[name] = s.reason;
  }
  return out;
}

bool Cleaner::is_set_aside(const PartitionRef& partition) const {
  const auto it = set_aside_.find(partition->name().text());
  return it != set_aside_.end() && it->second.partition.lock() == partition;
}

// --- looking ---

void Cleaner::arm() {
  if (stopping_ || timer_ != 0) return;
  timer_ = env_.loop->call_after(std::max(env_.settings().backoff_ms, kBackoffMinMs), [this] {
    timer_ = 0;
    look(true);
    arm();
  });
}

struct Cleaner::Search {
  std::vector<PartitionRef> candidates;
  std::vector<std::pair<double, PartitionRef>> found;
  double ratio_max = 0;
  bool settling = false;
};

void Cleaner::look(bool settle) {
  const CleanerSettings settings = env_.settings();
  if (stopping_ || looking_ || !settings.enable || runs_.size() >= settings.threads) return;
  if (!env_.may_begin(env_.clock->now())) return;
  auto search = std::make_shared<Search>();
  std::erase_if(set_aside_, [](const auto& item) { return item.second.partition.expired(); });
  for (PartitionRef& p : env_.partitions()) {
    const bool busy = std::ranges::any_of(runs_, [&](const auto& run) { return run->partition == p; });
    if (!busy && !is_set_aside(p)) search->candidates.push_back(std::move(p));
  }
  looking_ = true;
  env_.disk->run(
      *env_.loop,
      [search, settle, loop = env_.loop, clock = env_.clock] {
        for (PartitionRef& p : search->candidates) {
          const std::shared_ptr<const partition::PartitionConfig> config = p->config();
          if (!config->log.compact_policy) continue;
          const Result<log::CompactionNeed> need = p->compaction().need(clock->now());
          if (!need.ok()) continue;
          if (settle && need->unsynced) {
            p->group_commit().checkpoint(*loop);
            search->settling = true;
          }
          if (need->dirty_bytes == 0) continue;
          const double ratio = need->dirty_ratio();
          search->ratio_max = std::max(search->ratio_max, ratio);
          if (need->overdue || ratio > config->log.min_cleanable_dirty_ratio)
            search->found.emplace_back(ratio, std::move(p));
        }
        std::ranges::stable_sort(search->found,
                                 [](const auto& a, const auto& b) { return a.first > b.first; });
      },
      [this, search] { on_looked(*search); });
}

void Cleaner::on_looked(Search& search) {
  looking_ = false;
  dirty_ratio_max_ = search.ratio_max;
  if (search.settling && !stopping_ && second_look_ == 0) {
    second_look_ = env_.loop->call_after(kCheckpointMs, [this] {
      second_look_ = 0;
      look(false);
    });
  }
  const CleanerSettings settings = env_.settings();
  for (auto& [ratio, p] : search.found) {
    if (stopping_ || runs_.size() >= settings.threads) break;
    auto run = std::make_shared<Run>();
    run->partition = std::move(p);
    run->began_ms = env_.clock->now().mono_ms;
    run->limits.map_bytes = settings.map_bytes / settings.threads;
    run->limits.map_load_factor = settings.map_load_factor;
    run->limits.read_bytes = std::max(settings.read_bytes / settings.threads, kReadBytesMin);
    run->limits.secret = {env_.random->next_u64(), env_.random->next_u64()};
    runs_.push_back(run);
    step(run);
  }
  maybe_stopped();
}

// --- one run ---

void Cleaner::step(const std::shared_ptr<Run>& run) {
  env_.disk->run(
      *env_.loop,
      [run, clock = env_.clock, may_begin = env_.may_begin] {
        const Now now = clock->now();
        run->bytes = 0;
        if (!run->compaction && !may_begin(now)) {
          run->more = false;
          run->outcome = Error(ErrorCode::cancelled, "the clock or the settings cannot be trusted");
          return;
        }
        if (!run->compaction) {
          Result<std::unique_ptr<log::Compaction>> begun =
              run->partition->compaction().begin(run->limits, now);
          if (!begun.ok()) run->outcome = begun.error();
          run->more = begun.ok() && *begun != nullptr;
          if (run->more) run->compaction = std::move(*begun);
          return;
        }
        const log::CompactionStats before = run->compaction->stats();
        const Result<bool> more = run->partition->compaction().compact(*run->compaction, kStepBytes, now);
        run->more = more.ok() && *more;
        if (!more.ok()) run->outcome = more.error();
        const log::CompactionStats& after = run->compaction->stats();
        run->bytes = after.bytes_read - before.bytes_read + after.bytes_written - before.bytes_written;
      },
      [this, run] { on_step(run); });
}

void Cleaner::on_step(const std::shared_ptr<Run>& run) {
  if (run->compaction) {
    const log::CompactionStats& now = run->compaction->stats();
    bytes_read_->add(now.bytes_read - run->counted.bytes_read);
    bytes_written_->add(now.bytes_written - run->counted.bytes_written);
    run->counted = now;
  }
  if (!run->more) {
    end(run, run->outcome);
    return;
  }
  if (stopping_) {
    // Between two steps only files are unfinished, which the next open removes.
    run->compaction->abandon();
    end(run, Error(ErrorCode::cancelled, "the broker stops"));
    return;
  }
  // Keeps all runs together below the limit: each step delays the time at which the next may begin.
  const int64_t now_ms = env_.clock->now().mono_ms;
  const double rate = std::max(env_.settings().bytes_per_second_max, 1.0);
  const double cost_ms = std::min(static_cast<double>(run->bytes) * 1000.0 / rate, 3'600'000.0);
  throttled_until_ms_ = std::max(throttled_until_ms_, now_ms) + static_cast<int64_t>(cost_ms);
  const int64_t wait_ms = throttled_until_ms_ - now_ms;
  if (wait_ms <= 0) {
    step(run);
    return;
  }
  // Waits at most a second at a time, so that a stop is not delayed for long.
  auto wait = std::make_shared<std::function<void()>>();
  *wait = [this, run, until = throttled_until_ms_, weak = std::weak_ptr<std::function<void()>>(wait)] {
    const int64_t left = until - env_.clock->now().mono_ms;
    if (stopping_ || left <= 0) {
      step(run);
    } else if (auto self = weak.lock()) {
      env_.loop->call_after(std::min<int64_t>(left, 1000), [self] { (*self)(); });
    }
  };
  env_.loop->call_after(std::min<int64_t>(wait_ms, 1000), [wait] { (*wait)(); });
}

void Cleaner::end(const std::shared_ptr<Run>& run, const Status& outcome) {
  std::erase(runs_, run);
  const std::string name = run->partition->name().text();
  if (outcome.ok()) {
    const int64_t took_ms = env_.clock->now().mono_ms - run->began_ms;
    last_run_seconds_ = static_cast<double>(took_ms) / 1000.0;
    completed_->add();
    if (run->compaction) {
      const log::CompactionStats& s = run->compaction->stats();
      if (s.bytes_before > s.bytes_after) bytes_freed_->add(s.bytes_before - s.bytes_after);
      env_.trace.info(
          "{}: compacted up to offset {} in {} ms: {} segments of {} bytes became {} of {} bytes, {} records "
          "gone",
          name, run->compaction->cleaned_end().v, took_ms, s.segments_before, s.bytes_before,
          s.segments_after, s.bytes_after, s.records_dropped);
    }
    if (!stopping_) {
      env_.on_cleaned();
      look(true);
    }
  } else if (outcome.code() != ErrorCode::cancelled && outcome.code() != ErrorCode::closed) {
    failed_->add();
    const bool passing = outcome.code() == ErrorCode::no_space ||
                         outcome.code() == ErrorCode::kafka_storage_error ||
                         outcome.code() == ErrorCode::not_leader_or_follower;
    if (!passing) set_aside_[name] = {run->partition, outcome.error().message};
    env_.trace.error("{}: compaction failed{}: {}", name, passing ? "" : ", and will not be retried",
                     outcome.error().message);
  }
  maybe_stopped();
}

// --- metrics ---

void Cleaner::register_metrics() {
  MetricsRegistry& m = *env_.metrics;
  using Samples = MetricsRegistry::Samples;
  completed_ = &m.counter("millrace_cleaner_runs_total", "Compaction runs that succeeded.");
  failed_ = &m.counter("millrace_cleaner_failed_runs_total", "Compaction runs that failed.");
  bytes_read_ = &m.counter("millrace_cleaner_read_bytes_total", "Bytes of batches that compaction read.");
  bytes_written_ = &m.counter("millrace_cleaner_written_bytes_total", "Bytes that compaction wrote.");
  bytes_freed_ =
      &m.counter("millrace_cleaner_freed_bytes_total", "Bytes by which compaction made logs smaller.");
  m.gauge("millrace_cleaner_dirty_ratio_max", "Highest dirty ratio of any compacted log at the last check.",
          [this](Samples& s) { s.push_back({{}, dirty_ratio_max_}); });
  m.gauge("millrace_cleaner_uncleanable_partitions", "Logs that compaction skips because of damage.",
          [this](Samples& s) { s.push_back({{}, static_cast<double>(uncleanable().size())}); });
  m.gauge("millrace_cleaner_running", "Compactions in progress.",
          [this](Samples& s) { s.push_back({{}, static_cast<double>(runs_.size())}); });
  m.gauge("millrace_cleaner_last_run_seconds", "How long the last compaction run took.",
          [this](Samples& s) { s.push_back({{}, last_run_seconds_}); });
}

}  // namespace millrace::broker
