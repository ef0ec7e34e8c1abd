#include "server/recent_log.h"

#include <algorithm>
#include <ctime>

#include "io/posix_clock.h"

namespace millrace::server {

void RecentLog::write(TraceLevel level, std::string_view component, std::string_view message) {
  constexpr size_t kKeptBytesMax = 256 << 10;
  constexpr size_t kMessageBytesMax = 2'000;
  constexpr std::array kLevelNames{"debug", "info", "warning", "error", "off"};
  if (next_ != nullptr) next_->write(level, component, message);
  if (level == TraceLevel::warn) warnings_.add();
  if (level == TraceLevel::error) errors_.add();
  const int64_t wall_ms = io::PosixClock().now().wall_ms;
  const std::time_t seconds = wall_ms / 1000;
  std::tm fields{};
  std::array<char, 32> date{};
  std::strftime(date.data(), date.size(), "%FT%T", ::gmtime_r(&seconds, &fields));
  std::string line =
      fmt::format("{}.{:03}Z {} {}: {}\n", date.data(), wall_ms % 1000,
                  kLevelNames[static_cast<size_t>(level)], component, message.substr(0, kMessageBytesMax));
  std::replace_if(line.begin(), line.end() - 1, [](unsigned char c) { return c < 0x20; }, ' ');
  const std::lock_guard lock(mutex_);
  bytes_ += line.size();
  lines_.push_back(std::move(line));
  for (; bytes_ > kKeptBytesMax; lines_.pop_front()) bytes_ -= lines_.front().size();
}

std::string RecentLog::text() const {
  const std::lock_guard lock(mutex_);
  std::string all;
  for (const std::string& line : lines_) all += line;
  return all;
}

void RecentLog::register_metrics(MetricsRegistry& metrics) const {
  metrics.computed_counter("millrace_logged_lines_total", "Warnings and errors in the program log.",
                           [this](MetricsRegistry::Samples& s) {
                             s.push_back({{{"level", "warning"}}, static_cast<double>(warnings_.value())});
                             s.push_back({{{"level", "error"}}, static_cast<double>(errors_.value())});
                           });
}

}  // namespace millrace::server
