#include "platform/console/survey/history.h"

#include <algorithm>
#include <array>

#include "base/assert.h"

namespace millrace::console {
namespace {

constexpr int64_t kSampleMs = 5'000;
constexpr size_t kEarlySamples = 8;        // are all kept, so that a new chart soon has a line
constexpr int64_t kRateWindowMs = 15'000;  // several commits of a client
constexpr int64_t kExpiryStepMs = 120'000;

}  // namespace

void History::add(Survey survey) {
  using Kind = Key::Kind;
  const int64_t now_ms = survey.wall_ms;
  const std::lock_guard lock(mutex_);
  const auto value_of = [&](const Key& key) -> int64_t& {
    Line& line = lines_[key];
    line.survey_ms = now_ms;
    return line.value;
  };
  int64_t &produced = value_of({Kind::produced}), &consumed = value_of({Kind::consumed});
  for (const auto& [name, topic] : survey.topics) {
    value_of({Kind::produced, "", name}) += topic.produced;
    if (!is_internal_name(name)) produced += topic.produced;
  }
  for (const auto& [name, group] : survey.groups) {
    if (const auto lag = group.lag()) value_of({Kind::lag, name}) = *lag;
    for (const auto& [topic, input] : group.inputs) {
      value_of({Kind::consumed, name, topic}) += input.consumed;
      if (!is_internal_name(topic)) consumed += input.consumed;
    }
  }
  std::erase_if(lines_, [&](const auto& entry) { return entry.second.survey_ms != now_ms; });
  latest_ = std::make_shared<Survey>(std::move(survey));

  if (!times_.empty() && now_ms < times_.back()) {  // the clock was set back
    times_.clear();
    thin_out(now_ms, false);
  }
  if (times_.empty() || now_ms - times_.back() >= (times_.size() < kEarlySamples ? 1 : kSampleMs))
    sample(now_ms);
}

void History::sample(int64_t now_ms) {
  ASSERT(times_.empty() || times_.back() < now_ms);
  times_.push_back(now_ms);
  size_t points = 0;
  for (auto& [key, line] : lines_) {
    if (line.changes.empty() || line.changes.back().value != line.value)
      line.changes.push_back({now_ms, line.value});
    points += line.changes.size() - 1;
  }
  if (points > kPointsMax || now_ms - times_.front() > kSpanMs + kExpiryStepMs)
    thin_out(now_ms, points > kPointsMax);
}

void History::thin_out(int64_t now_ms, bool halve) {
  std::vector<int64_t> kept;
  for (size_t i = 0; i < times_.size(); ++i) {
    if (now_ms - times_[i] <= kSpanMs && !(halve && i % 2 == 1 && i <= times_.size() / 2))
      kept.push_back(times_[i]);
  }
  times_ = std::move(kept);
  for (auto& [key, line] : lines_) {
    // Each change moves to the first sample that is left at or after it.
    std::vector<Point> changes;
    for (const Point& change : line.changes) {
      const auto sample_time = std::ranges::lower_bound(times_, change.wall_ms);
      if (sample_time == times_.end()) break;
      if (!changes.empty() && changes.back().wall_ms == *sample_time) changes.pop_back();
      changes.push_back({*sample_time, change.value});
    }
    line.changes = std::move(changes);
  }
}

std::shared_ptr<const Survey> History::latest() const {
  const std::lock_guard lock(mutex_);
  return latest_;
}

std::optional<int64_t> History::Line::at(int64_t wall_ms) const {
  const auto after = std::ranges::upper_bound(changes, wall_ms, {}, &Point::wall_ms);
  return after == changes.begin() ? std::nullopt : std::optional(std::prev(after)->value);
}

std::optional<double> History::rate_at(const Line& line, size_t index) const {
  ASSERT(index < times_.size());
  const int64_t to_ms = times_[index];
  if (line.changes.empty() || line.changes.front().wall_ms >= to_ms) return std::nullopt;
  const auto after = std::ranges::upper_bound(times_, to_ms - kRateWindowMs);
  const int64_t from_ms =
      std::max(after == times_.begin() ? *after : *std::prev(after), line.changes.front().wall_ms);
  return static_cast<double>(line.at(to_ms).value_or(0) - line.at(from_ms).value_or(0)) * 1000 /
         static_cast<double>(to_ms - from_ms);
}

std::optional<double> History::rate(const Key& key) const {
  const std::lock_guard lock(mutex_);
  const auto line = lines_.find(key);
  return line == lines_.end() || times_.empty() ? std::nullopt : rate_at(line->second, times_.size() - 1);
}

bool History::only_grows(const Key& key, int64_t window_ms) const {
  const std::lock_guard lock(mutex_);
  const auto line = lines_.find(key);
  if (line == lines_.end() || times_.empty() || !line->second.at(times_.back() - window_ms)) return false;
  // The lowest value of each third of the window is that after a commit.
  std::array<int64_t, 3> lowest{INT64_MAX, INT64_MAX, INT64_MAX};
  int64_t highest_at_first = 0;
  for (auto time = times_.rbegin(); time != times_.rend(); ++time) {
    const int64_t age_ms = times_.back() - *time, value = line->second.at(*time).value_or(0);
    const auto third = static_cast<size_t>(2 - std::min<int64_t>(3 * age_ms / window_ms, 2));
    lowest[third] = std::min(lowest[third], value);
    if (third == 0) highest_at_first = std::max(highest_at_first, value);
    if (age_ms >= window_ms) break;
  }
  return lowest[0] < lowest[1] && lowest[1] < lowest[2] && highest_at_first < lowest[2];
}

int64_t History::watched_ms() const {
  const std::lock_guard lock(mutex_);
  return times_.empty() ? 0 : times_.back() - times_.front();
}

History::Series History::series(const Key& key) const {
  const std::lock_guard lock(mutex_);
  Series out;
  const auto line = lines_.find(key);
  for (size_t i = 0; line != lines_.end() && i < times_.size(); ++i) {
    const std::optional<int64_t> stored = line->second.at(times_[i]);
    if (!stored) continue;
    const std::optional<double> value =
        key.kind == Key::Kind::lag ? static_cast<double>(*stored) : rate_at(line->second, i);
    if (!value) continue;
    out.wall_ms.push_back(times_[i]);
    out.values.push_back(*value);
  }
  return out;
}

}  // namespace millrace::console
