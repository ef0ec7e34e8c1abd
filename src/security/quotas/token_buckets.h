// Rate limits for many names, shared by all threads without a lock. A bucket may be overdrawn; the caller then
// waits until the debt is paid off.
//
// The whole state of a bucket is the time at which it will be full again (the generic cell rate algorithm). The
// table has a fixed size and is allocated at the first use. Each name can be in one of eight places; a new name
// replaces the least used of these buckets. Tokens that another thread takes during a replacement may be miscounted.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace millrace::security {

/// Identifies a bucket. Another rate gives another bucket, so a changed quota starts without debt.
struct Rate {
  Rate() = default;
  Rate(std::string_view name, double tokens_per_second);

  uint64_t key = 0;  // a cryptographic hash: a client cannot choose a name that hits the bucket of another
  double per_second = 0;
};

struct BucketDepth {
  int64_t burst_ms = 0;     // an unused bucket holds the tokens of this much time
  int64_t debt_ms_max = 0;  // debt beyond the tokens of this much time is forgiven
};

class TokenBuckets {
 public:
  static constexpr size_t kBuckets = 32'768;

  TokenBuckets() = default;
  ~TokenBuckets();

  /// Takes `tokens`, and returns the milliseconds until the bucket is out of debt.
  int64_t take(const Rate& rate, BucketDepth depth, double tokens, int64_t now_mono_ms);
  /// What take() would return; takes nothing.
  int64_t wait_ms(const Rate& rate, BucketDepth depth, double tokens, int64_t now_mono_ms);

 private:
  struct Bucket;
  Bucket* table();
  Bucket& bucket_of(uint64_t key);

  std::atomic<Bucket*> table_{nullptr};  // owned
};

}  // namespace millrace::security
