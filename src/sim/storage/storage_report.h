// What a run of the storage simulation reports: its step-by-step log ("narration"), its counts and its first
// failure.
#pragma once

#include <fmt/format.h>
#include <string>
#include <utility>
#include "base/monitoring/trace.h"
#include "sim/storage/storage_sim.h"
#include "sim/world/scheduler.h"

namespace millrace::sim {

class StorageReport {
 public:
  StorageReport(const StorageSimOptions& options, const Scheduler& scheduler)
      : options_(options), scheduler_(scheduler) {
    if (options.narrate) narrator_.tell = options.narrate;
    trace_ = options.narrate ? Trace(&narrator_, "sim", TraceLevel::debug) : Trace();
  }

  template <class... A>
  void say(fmt::format_string<A...> f, A&&... a) {
    if (options_.narrate)
      options_.narrate(fmt::format("{:>10} us  ", scheduler_.now_us()) +
                       fmt::format(f, std::forward<A>(a)...));
  }
  template <class... A>
  void fail(fmt::format_string<A...> f, A&&... a) {
    if (!out_.failure.empty()) return;
    out_.failure = fmt::format("operation {}: ", out_.operations) + fmt::format(f, std::forward<A>(a)...);
    say("FAILED {}", out_.failure);
  }
  bool ok() const { return out_.failure.empty(); }
  void saw(std::string_view what, uint64_t times = 1) {
    const auto it = out_.sightings.find(what);
    if (it != out_.sightings.end()) {
      it->second += times;
    } else {
      out_.sightings.emplace(what, times);
    }
  }
  void count_operation() { ++out_.operations; }
  void count_crash() { ++out_.crashes; }
  uint64_t operations() const { return out_.operations; }
  /// Lines written to this Trace become part of the narration.
  const Trace& trace() const { return trace_; }
  /// Called once, at the end of the run.
  StorageSimOutcome finish() {
    out_.hash = scheduler_.hash();
    return std::move(out_);
  }

 private:
  struct Narrator final : TraceSink {
    std::function<void(const std::string&)> tell;
    void write(TraceLevel, std::string_view component, std::string_view message) override {
      tell(fmt::format("      | {}: {}", component, message));
    }
  };

  const StorageSimOptions& options_;
  const Scheduler& scheduler_;
  StorageSimOutcome out_;
  Narrator narrator_;
  Trace trace_;
};

}  // namespace millrace::sim
