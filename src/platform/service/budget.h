// Counts the bytes that requests or tasks hold in memory. Thread-safe.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>

namespace millrace::service {

class Budget {
 public:
  /// Its bytes count until the last copy is destroyed. It may outlive the budget.
  using Lease = std::shared_ptr<const void>;

  explicit Budget(size_t bytes_max) : bytes_max_(bytes_max) {}

  /// The bytes of all leases that exist.
  size_t used() const { return *used_; }
  /// Check it before starting new work.
  bool exhausted() const { return *used_ >= bytes_max_; }
  /// Always succeeds, so that a request that is larger than the budget can be served, too.
  Lease take(size_t bytes) {
    *used_ += bytes;
    return Lease(nullptr, [used = used_, bytes](const void*) { *used -= bytes; });
  }

 private:
  const size_t bytes_max_;
  const std::shared_ptr<std::atomic<size_t>> used_ = std::make_shared<std::atomic<size_t>>(0);
};

}  // namespace millrace::service
