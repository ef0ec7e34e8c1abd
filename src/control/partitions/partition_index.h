// Finds partitions by broker and by state, so that handling the loss of a broker visits only that broker's
// partitions. The controller derives the index from the metadata image and updates both together. The index
// is never written to the log.
#pragma once

#include <map>
#include <vector>

#include "meta/image.h"

namespace millrace::control {

struct PartitionKey {
  Uuid topic;
  PartitionId partition;

  auto operator<=>(const PartitionKey&) const = default;
};

/// A sorted set of partitions of many topics; about four bytes each.
class PartitionSet {
 public:
  void insert(const PartitionKey& key);
  void erase(const PartitionKey& key);
  bool contains(const PartitionKey& key) const;
  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

  /// Calls f(const PartitionKey&) for each partition, in order.
  template <class F>
  void for_each(F&& f) const {
    for (const auto& [topic, numbers] : topics_) {
      for (const int32_t n : numbers) f(PartitionKey{topic, PartitionId(n)});
    }
  }
  /// As for_each(), but stops when f returns false.
  template <class F>
  void scan(F&& f) const {
    for (const auto& [topic, numbers] : topics_) {
      for (const int32_t n : numbers) {
        if (!f(PartitionKey{topic, PartitionId(n)})) return;
      }
    }
  }

 private:
  std::map<Uuid, std::vector<int32_t>> topics_;  // numbers ascending
  size_t size_ = 0;
};

class PartitionIndex {
 public:
  PartitionIndex() = default;
  /// Costs O(image).
  explicit PartitionIndex(const meta::Image& image);

  /// `before` is nullptr for a new partition, `after` for a deleted one.
  void change(const PartitionKey& key, const meta::Partition* before, const meta::Partition* after);

  const PartitionSet& replicas_on(BrokerId broker) const;
  size_t led_by(BrokerId broker) const;
  /// Partitions whose first replica is `broker`.
  size_t preferring(BrokerId broker) const;
  const PartitionSet& leaderless() const { return leaderless_; }
  const PartitionSet& reassigning() const { return reassigning_; }
  /// Partitions whose leader is not their first replica.
  const PartitionSet& not_preferred() const { return not_preferred_; }
  /// Partitions with eligible or last known leaders outside the ISR.
  const PartitionSet& with_elr() const { return with_elr_; }

 private:
  struct Holdings {
    PartitionSet replicas;
    size_t led = 0;
    size_t preferring = 0;
  };
  void add(const PartitionKey& key, const meta::Partition& p);
  void remove(const PartitionKey& key, const meta::Partition& p);

  std::map<BrokerId, Holdings> brokers_;
  PartitionSet leaderless_;
  PartitionSet reassigning_;
  PartitionSet not_preferred_;
  PartitionSet with_elr_;
};

}  // namespace millrace::control
