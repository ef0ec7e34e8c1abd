// The latest survey, and one hour of figures from those before it. In memory only.
#pragma once

#include <mutex>

#include "platform/console/survey/survey.h"

namespace millrace::console {

/// Thread-safe. A series stores only its changes, so idle topics and groups cost almost nothing.
class History {
 public:
  static constexpr int64_t kSpanMs = 3'600'000;
  /// Beyond it, the older half of the hour loses every second sample.
  static constexpr size_t kPointsMax = 200'000;

  struct Key {
    enum class Kind : uint8_t { produced, consumed, lag };
    Kind kind = Kind::produced;
    /// Without both: the sum for all topics but the internal ones. `lag` has only a group.
    std::string group{};
    std::string topic{};

    auto operator<=>(const Key&) const = default;
  };
  struct Series {
    std::vector<int64_t> wall_ms;
    std::vector<double> values;  ///< a lag, or offsets per second
  };

  void add(Survey survey);
  /// Never null. Its `wall_ms` is 0 before the first survey.
  std::shared_ptr<const Survey> latest() const;
  /// The growth per second within about the last 15 seconds. Unknown until there are two samples.
  std::optional<double> rate(const Key& key) const;
  /// Whether the value has kept rising for the last `window_ms`, apart from the teeth that a consumer's commits make.
  bool only_grows(const Key& key, int64_t window_ms) const;
  /// The time from the oldest sample to the newest.
  int64_t watched_ms() const;
  Series series(const Key& key) const;

 private:
  struct Point {
    int64_t wall_ms = 0;
    int64_t value = 0;
  };
  struct Line {
    int64_t value = 0;      // now
    int64_t survey_ms = 0;  // of the last survey that had it
    std::vector<Point> changes;

    /// nullopt before the first point.
    std::optional<int64_t> at(int64_t wall_ms) const;
  };

  void sample(int64_t now_ms);
  void thin_out(int64_t now_ms, bool halve);
  std::optional<double> rate_at(const Line& line, size_t index) const;

  mutable std::mutex mutex_;
  std::shared_ptr<const Survey> latest_ = std::make_shared<Survey>();
  std::vector<int64_t> times_;  // of the samples, ascending
  std::map<Key, Line> lines_;
};

}  // namespace millrace::console
