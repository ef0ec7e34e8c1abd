#include "security/token_buckets.h"

#include <algorithm>
#include <cmath>
#include <vector>

namespace millrace::security {

int64_t TokenBuckets::Bucket::take(double tokens, const Rate& rate, int64_t now_mono_ms) {
  const double per_ms = std::clamp(rate.per_second, 1e-9, 1e20) / 1000;  // all results stay finite
  const int64_t now = std::max(now_mono_ms, at_ms);  // threads read the clock before they get here
  used = std::max(used - static_cast<double>(now - at_ms) * per_ms, 0.0) + tokens;
  used = std::min(used, static_cast<double>(rate.burst_ms + rate.debt_ms_max) * per_ms);
  at_ms = now;
  full_at_ms = now + std::llround(used / per_ms);
  return std::max<int64_t>(full_at_ms - now - rate.burst_ms, 0);
}

int64_t TokenBuckets::take(const std::string& key, double tokens, const Rate& rate, int64_t now_mono_ms) {
  if (buckets_.size() >= kKeysMax) forget_half();
  return buckets_[key].take(tokens, rate, now_mono_ms);
}

int64_t TokenBuckets::wait_ms(const std::string& key, double tokens, const Rate& rate,
                              int64_t now_mono_ms) const {
  const auto found = buckets_.find(key);
  Bucket copy = found == buckets_.end() ? Bucket() : found->second;
  return copy.take(tokens, rate, now_mono_ms);
}

void TokenBuckets::forget_half() {
  std::vector<int64_t> times;
  for (const auto& [key, bucket] : buckets_) times.push_back(bucket.full_at_ms);
  const auto median = times.begin() + std::ssize(times) / 2;
  std::nth_element(times.begin(), median, times.end());
  std::erase_if(buckets_, [median](const auto& entry) { return entry.second.full_at_ms <= *median; });
}

}  // namespace millrace::security
