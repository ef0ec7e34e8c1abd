#include "security/quotas/token_buckets.h"

#include <fmt/core.h>

#include <algorithm>
#include <cmath>
#include <memory>
#include <span>

#include "base/binary/endian.h"
#include "security/crypto.h"

namespace millrace::security {
namespace {

constexpr size_t kPlacesPerKey = 8;

double full_after_taking(double full_at_ms, const Rate& rate, BucketDepth depth, double tokens,
                         int64_t now_ms) {
  const double refill_ms = tokens * 1000 / std::max(rate.per_second, 1e-9);
  return std::min(std::max(full_at_ms, static_cast<double>(now_ms)) + refill_ms,
                  static_cast<double>(now_ms + depth.burst_ms + depth.debt_ms_max));
}

int64_t bucket_debt_ms(double full_at_ms, BucketDepth depth, int64_t now_ms) {
  return std::max<int64_t>(std::llround(full_at_ms) - now_ms - depth.burst_ms, 0);
}

}  // namespace

Rate::Rate(std::string_view name, double tokens_per_second)
    : key(load_be<uint64_t>(
          digest(Hash::sha256, as_bytes(fmt::format("{} {}", tokens_per_second, name))).data())),
      per_second(tokens_per_second) {}

struct TokenBuckets::Bucket {
  std::atomic<uint64_t> key{0};
  std::atomic<double> full_at_ms{0};
};

TokenBuckets::~TokenBuckets() {
  delete[] table_.load();
}

int64_t TokenBuckets::take(const Rate& rate, BucketDepth depth, double tokens, int64_t now_mono_ms) {
  std::atomic<double>& full_at_ms = bucket_of(rate.key).full_at_ms;
  for (double before = full_at_ms;;) {
    const double after = full_after_taking(before, rate, depth, tokens, now_mono_ms);
    if (full_at_ms.compare_exchange_weak(before, after)) return bucket_debt_ms(after, depth, now_mono_ms);
  }
}

int64_t TokenBuckets::wait_ms(const Rate& rate, BucketDepth depth, double tokens, int64_t now_mono_ms) {
  const double after = full_after_taking(bucket_of(rate.key).full_at_ms, rate, depth, tokens, now_mono_ms);
  return bucket_debt_ms(after, depth, now_mono_ms);
}

TokenBuckets::Bucket* TokenBuckets::table() {
  Bucket* existing = table_;
  if (existing != nullptr) return existing;
  auto made = std::make_unique<Bucket[]>(kBuckets);
  return table_.compare_exchange_strong(existing, made.get()) ? made.release() : existing;
}

TokenBuckets::Bucket& TokenBuckets::bucket_of(uint64_t key) {
  const std::span<Bucket> places(table() + key % (kBuckets / kPlacesPerKey) * kPlacesPerKey, kPlacesPerKey);
  while (true) {
    Bucket* least_used = nullptr;
    uint64_t replaced = 0;
    for (Bucket& bucket : places) {
      const uint64_t found = bucket.key;
      if (found == key) return bucket;
      if (least_used != nullptr && bucket.full_at_ms >= least_used->full_at_ms) continue;
      least_used = &bucket;
      replaced = found;
    }
    if (!least_used->key.compare_exchange_strong(replaced, key)) continue;
    least_used->full_at_ms = 0;
    return *least_used;
  }
}

}  // namespace millrace::security
