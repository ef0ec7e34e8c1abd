#include "broker/storage/scrubber.h"

#include <algorithm>

#include "base/saturating.h"

namespace millrace::broker {
namespace {

constexpr int64_t kScrubTickMs = 250;
constexpr int64_t kRestMs = 1000;            // between checks whether a pass is due
constexpr int64_t kStepBytesMax = 16 << 20;  // one job on the disk's pool
constexpr size_t kSegmentsPerStep = 256;     // small segments cost time to open, not to read

}  // namespace

// The result of a step, reported on the control loop.
struct Scrubber::Outcome {
  uint64_t bytes = 0;
  uint64_t damaged = 0;
  uint64_t rebuilt = 0;
  bool pass_done = false;
  std::vector<std::string> errors;
  std::vector<std::string> warnings;
};

Scrubber::Scrubber(Environment environment, std::function<std::vector<PartitionRef>()> partitions,
                   std::function<Settings()> settings)
    : env_(std::move(environment)), partitions_(std::move(partitions)), settings_(std::move(settings)) {
  MetricsRegistry& m = *env_.metrics;
  bytes_ = &m.counter("millrace_scrubbed_bytes_total", "Bytes of closed segments that the scrub has read.");
  passes_ = &m.counter("millrace_scrub_passes_total", "Passes of the scrub over a data directory.");
  damaged_ = &m.counter("millrace_scrub_damaged_ranges_total",
                        "Damaged ranges that the scrub has found in closed segments.");
  rebuilt_ = &m.counter("millrace_scrub_rebuilt_indexes_total",
                        "Segments with invalid indexes that the scrub has rebuilt.");
}

Scrubber::~Scrubber() = default;

void Scrubber::start() {
  last_tick_ms_ = env_.clock->now().mono_ms;
  env_.loop->call_after(kScrubTickMs, [this] { tick(); });
}

void Scrubber::tick() {
  if (stopping_) return;
  const Settings settings = settings_();
  const int64_t now = env_.clock->now().mono_ms;
  const int64_t passed = std::clamp<int64_t>(now - last_tick_ms_, 0, 4 * kScrubTickMs);
  last_tick_ms_ = now;
  if (settings.bytes_per_second > 0 && settings.interval_ms > 0) {
    begin_passes(now, settings);
    // Divided first: the rate may be the largest integer.
    const int64_t share = std::max<int64_t>(settings.bytes_per_second / 1000, 1);
    const int64_t grant = share > kStepBytesMax ? kStepBytesMax * 64 : share * passed;
    for (const std::shared_ptr<Scan>& scan : scans_) {
      if (!scan->in_pass) continue;
      scan->allowance = std::min(scan->allowance + grant, kStepBytesMax * 64);
      run_scan(scan);
    }
  }
  const bool in_pass = std::ranges::any_of(scans_, [](const auto& l) { return l->in_pass; });
  env_.loop->call_after(in_pass ? kScrubTickMs : kRestMs, [this] { tick(); });
}

// A pass reads the partitions that are there when it begins, from a random one on: otherwise frequent
// restarts would always favour the first.
void Scrubber::begin_passes(int64_t now_ms, const Settings& settings) {
  const bool due = scans_.empty() || std::ranges::any_of(scans_, [&](const auto& scan) {
                     return !scan->in_pass && now_ms >= scan->next_pass_ms;
                   });
  if (!due) return;
  const std::vector<PartitionRef> all = partitions_();
  for (const PartitionRef& p : all) {
    const bool known =
        std::ranges::any_of(scans_, [&](const auto& scan) { return scan->directory == p->directory(); });
    if (known) continue;
    scans_.push_back(std::make_shared<Scan>());
    scans_.back()->directory = p->directory();
  }
  for (const std::shared_ptr<Scan>& scan : scans_) {
    if (scan->in_pass || now_ms < scan->next_pass_ms) continue;
    scan->to_do.clear();
    for (const PartitionRef& p : all) {
      if (p->directory() == scan->directory) scan->to_do.push_back(p);
    }
    if (scan->to_do.empty()) continue;
    const auto first = static_cast<std::ptrdiff_t>(env_.random->next_u64() % scan->to_do.size());
    std::rotate(scan->to_do.begin(), scan->to_do.begin() + first, scan->to_do.end());
    scan->next_pass_ms = saturating_add(now_ms, settings.interval_ms);
    scan->in_pass = true;
    scan->allowance = 0;
  }
}

void Scrubber::run_scan(const std::shared_ptr<Scan>& scan) {
  if (stopping_ || scan->running || !scan->in_pass || scan->allowance <= 0) return;
  scan->running = true;
  auto outcome = std::make_shared<Outcome>();
  const auto budget = static_cast<uint64_t>(std::min(scan->allowance, kStepBytesMax));
  env_.disk->run(
      *env_.loop, [disk = env_.disk, scan, budget, outcome] { step(*disk, *scan, budget, *outcome); },
      [this, scan, outcome] { end_step(scan, *outcome); });
}

// On the disk's pool. While `running` is set, only this job uses the scan, except for its allowance.
void Scrubber::step(io::Disk& disk, Scan& scan, uint64_t budget, Outcome& out) {
  for (size_t segments = 0; out.bytes < budget && segments < kSegmentsPerStep;) {
    if (!scan.segment) {
      if (!scan.partition) {
        if (scan.to_do.empty()) {
          out.pass_done = true;
          return;
        }
        scan.partition = std::move(scan.to_do.back());
        scan.to_do.pop_back();
        scan.from = Offset(0);
      }
      std::optional<log::ScrubTarget> target = scan.partition->scrub().target(scan.from);
      if (!target) {
        scan.partition.reset();
        ++segments;  // a partition costs something, too
        continue;
      }
      scan.from = target->next_base;
      scan.segment = std::make_unique<log::SegmentScrub>(disk, std::move(*target));
      scan.told = 0;
      ++segments;
    }
    log::SegmentScrub& s = *scan.segment;
    const uint64_t before = s.bytes_read();
    const Result<bool> done = s.step(static_cast<size_t>(budget - out.bytes));
    out.bytes += s.bytes_read() - before;
    for (; scan.told < s.damaged().size(); ++scan.told) {
      const log::DamagedRange& range = s.damaged()[scan.told];
      if (!scan.partition->scrub().note_damage(range, s.target().file)) continue;
      ++out.damaged;
      out.errors.push_back(range.what);
    }
    if (!done.ok()) {
      out.errors.push_back(scan.partition->name().text() + ": " + done.error().message);
    } else if (!*done) {
      continue;
    } else if (!s.index_problem().empty()) {
      const Status rebuilt = scan.partition->scrub().rebuild_indexes_of(s.target().base);
      out.warnings.push_back(s.index_problem() +
                             (rebuilt.ok() ? "; the indexes were rebuilt" : "; " + rebuilt.error().message));
      if (rebuilt.ok()) ++out.rebuilt;
    }
    scan.segment.reset();
  }
}

void Scrubber::end_step(const std::shared_ptr<Scan>& scan, const Outcome& out) {
  scan->running = false;
  scan->allowance -= static_cast<int64_t>(out.bytes);
  bytes_->add(out.bytes);
  damaged_->add(out.damaged);
  rebuilt_->add(out.rebuilt);
  for (const std::string& e : out.errors) env_.trace.error("scrub: {}", e);
  for (const std::string& w : out.warnings) env_.trace.warn("scrub: {}", w);
  if (out.pass_done) {
    scan->in_pass = false;
    passes_->add();
    env_.trace.info("scrub: a pass over {} is done", scan->directory);
    return;
  }
  run_scan(scan);
}

}  // namespace millrace::broker
