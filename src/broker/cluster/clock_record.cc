#include "broker/cluster/clock_record.h"

#include <cstdlib>

#include "base/strings/text.h"
#include "broker/cluster/cluster_clock.h"

namespace millrace::broker {
namespace {

constexpr int64_t kClockStepMs = 2'000;
constexpr int64_t kClockRecordMs = 600'000;
constexpr int64_t kHarmlessGapMs = 3'600'000;
// A time server can be wrong, too. It is not believed about a gap that would expire every record by default.
constexpr int64_t kConfirmableGapMs = int64_t{7} * 86'400'000;

}  // namespace

ClockRecord::ClockRecord(const BrokerEnvironment& env, const BrokerConfig& config)
    : env_(env), path_(config.records_clock ? io::join_path(config.log_dirs.front(), "last-clock") : "") {}

void ClockRecord::read() {
  if (path_.empty()) return;
  const Result<Bytes> text = env_.disk->read_file(path_, 64);
  if (text.ok()) recorded_ms_ = parse_integer<int64_t>(as_text(*text), 0).value_or(0);
}

void ClockRecord::start() {
  if (path_.empty()) return;
  const int64_t gap_ms = env_.clock->now().wall_ms - recorded_ms_;
  // A clock that is behind gives records timestamps that expire when it is corrected.
  if (recorded_ms_ != 0 && std::abs(gap_ms) > kHarmlessGapMs) {
    env_.cluster_clock->recall(recorded_ms_, "remove " + path_ + " and ");
    awaits_time_service_ = std::abs(gap_ms) < kConfirmableGapMs;
  }
  step();
}

void ClockRecord::step() {
  if (stopping_) return;
  if (awaits_time_service_ && env_.is_clock_synchronized && env_.is_clock_synchronized()) {
    awaits_time_service_ = false;
    env_.cluster_clock->accept_jump();
  }
  const auto again = [this] { env_.control_loop->call_after(kClockStepMs, [this] { step(); }); };
  const Now now = env_.clock->now();
  if (!env_.cluster_clock->trusted(now)) return again();
  awaits_time_service_ = false;
  if (std::abs(now.wall_ms - recorded_ms_) < kClockRecordMs) return again();
  recorded_ms_ = now.wall_ms;
  // If the write fails, the next start only waits longer than it needs to.
  const auto write = [disk = env_.disk, path = path_, text = std::to_string(now.wall_ms)] {
    (void)disk->replace_file(path, as_bytes(text));
  };
  env_.disk->run(*env_.control_loop, write, again);
}

}  // namespace millrace::broker
