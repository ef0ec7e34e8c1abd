#include "broker/shares/dead_letter_tally.h"

#include <fmt/format.h>

#include <algorithm>

namespace millrace::broker {
namespace {

constexpr size_t kTalliedTopicsMax = 20;
constexpr int64_t kLettersShownMs = 86'400'000;
constexpr int64_t kFailureShownMs = 60'000;  // a failed write is repeated sooner

}  // namespace

DeadLetterTally::DeadLetterTally(const io::Clock& clock, MetricsRegistry& metrics)
    : clock_(clock),
      letters_(
          metrics.counter("millrace_share_dead_letters_total", "Records that share groups have given up.")) {}

DeadLetterTally::Topic& DeadLetterTally::entry(const std::string& topic) {
  const auto last_use = [](const auto& known) {
    return std::max(known.second.written_ms, known.second.failed_ms);
  };
  if (topics_.size() == kTalliedTopicsMax && !topics_.contains(topic))
    topics_.erase(std::ranges::min_element(topics_, {}, last_use));
  return topics_[topic];
}

void DeadLetterTally::written(const std::string& topic, int64_t letters) {
  letters_.add(static_cast<uint64_t>(letters));
  Topic& tally = entry(topic);
  tally.letters += letters;
  tally.written_ms = clock_.now().mono_ms;
  tally.failure.clear();
}

void DeadLetterTally::failed(const std::string& topic, const Error& why) {
  Topic& tally = entry(topic);
  tally.failed_ms = clock_.now().mono_ms;
  tally.failure = why.message.empty() ? std::string(error_name(why.code)) : why.message;
}

std::vector<std::string> DeadLetterTally::warnings(const meta::Image& image) const {
  const int64_t now_ms = clock_.now().mono_ms;
  std::vector<std::string> lines;
  for (const auto& [topic, tally] : topics_) {
    if (!tally.failure.empty() && now_ms - tally.failed_ms < kFailureShownMs)
      lines.push_back(
          fmt::format("a share group waits until it can write dead letters to {}: {}", topic, tally.failure));
    if (tally.letters > 0 && now_ms - tally.written_ms < kLettersShownMs && image.topic(topic) != nullptr)
      lines.push_back(
          fmt::format("records that a share group has given up are in the dead letter topic {}: {}", topic,
                      tally.letters));
  }
  return lines;
}

}  // namespace millrace::broker
