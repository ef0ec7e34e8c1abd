#include "link/client_traffic.h"

#include <algorithm>

#include "base/strings/text.h"

namespace millrace::link {

void ClientTraffic::find_or_add(const Uuid& topic) {
  const auto place = std::ranges::lower_bound(topics_, topic, {}, &Topic::id);
  last_ = static_cast<size_t>(place - topics_.begin());
  if (place != topics_.end() && place->id == topic) return;
  if (topics_.size() >= kOwnTopics) {
    const bool has_room = topics_.size() < kTopicsMax && supply_->load(std::memory_order_relaxed) > 0;
    if (!has_room && !topic.is_zero()) return find_or_add(Uuid());
    supply_->fetch_sub(1, std::memory_order_relaxed);
  }
  topics_.insert(place, Topic{topic});
}

void ClientTraffic::begin_window(int64_t mono_ms) {
  const bool follows = mono_ms < window_ms_ + 2 * kWindowMs;
  window_ms_ = mono_ms - mono_ms % kWindowMs;
  const auto shift = [follows](Count& count) { count = {0, follows ? count.present : 0}; };
  shift(requests_);
  const int64_t had = supplied();
  if (std::erase_if(topics_, [&](const Topic& topic) { return !recent(topic, mono_ms); }) > 0) {
    topics_.shrink_to_fit();
    supply_->fetch_add(had - supplied(), std::memory_order_relaxed);
  }
  for (Topic& topic : topics_) {
    for (Count* count : {&topic.produced_bytes, &topic.produced_records, &topic.fetched_bytes}) shift(*count);
  }
}

void ClientTraffic::rename(std::string_view client_id) {
  client_id_ = bounded_text(client_id);
}

double ClientTraffic::rate(const Count& count, int64_t mono_ms) const {
  const int64_t windows_ago = (mono_ms - window_ms_) / kWindowMs;
  if (windows_ago > 1) return 0;
  const uint64_t sum = count.present + (windows_ago == 0 ? count.before : 0);
  return static_cast<double>(sum) * 1000 / static_cast<double>(kWindowMs + mono_ms % kWindowMs);
}

}  // namespace millrace::link
