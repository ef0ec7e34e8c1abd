// Passes the lines of the program log on to another sink, counts them, and keeps the latest ones for
// `millrace debug-bundle`. Thread-safe.
#pragma once

#include <deque>
#include <mutex>
#include <string>

#include "base/monitoring/metrics.h"
#include "base/monitoring/trace.h"

namespace millrace::server {

class RecentLog final : public TraceSink {
 public:
  /// `next` may be null.
  explicit RecentLog(TraceSink* next) : next_(next) {}

  void write(TraceLevel level, std::string_view component, std::string_view message) override;
  /// About the last 256 KiB, oldest line first, with times in UTC.
  std::string text() const;
  void register_metrics(MetricsRegistry& metrics) const;

 private:
  TraceSink* const next_;
  Counter warnings_;
  Counter errors_;
  mutable std::mutex mutex_;
  std::deque<std::string> lines_;
  size_t bytes_ = 0;
};

}  // namespace millrace::server
