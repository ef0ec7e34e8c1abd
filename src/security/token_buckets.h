// Rate limits for many keys. A bucket may be overdrawn; the caller then waits until the debt is paid off.
// Not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace millrace::security {

struct Rate {
  double per_second = 0;    // 0: the wait is always the longest one
  int64_t burst_ms = 0;     // an unused bucket holds the tokens of this much time
  int64_t debt_ms_max = 0;  // debt beyond the tokens of this much time is forgiven
};

class TokenBuckets {
 public:
  /// When there are this many keys, the half whose buckets would be full again soonest is forgotten.
  static constexpr size_t kKeysMax = 20'000;

  /// Takes `tokens`, and returns the milliseconds until the bucket is out of debt.
  int64_t take(const std::string& key, double tokens, const Rate& rate, int64_t now_mono_ms);
  /// What take() would return; takes nothing.
  int64_t wait_ms(const std::string& key, double tokens, const Rate& rate, int64_t now_mono_ms) const;
  size_t size() const { return buckets_.size(); }

 private:
  struct Bucket {
    double used = 0;  // tokens missing at `at_ms`
    int64_t at_ms = 0;
    int64_t full_at_ms = 0;

    int64_t take(double tokens, const Rate& rate, int64_t now_mono_ms);
  };
  void forget_half();

  std::map<std::string, Bucket> buckets_;
};

}  // namespace millrace::security
