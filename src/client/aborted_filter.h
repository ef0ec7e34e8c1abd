// Finds the batches of aborted transactions in one partition of a read_committed Fetch response (KIP-98): those
// of a producer between the first offset that the response lists and the producer's abort marker.
#pragma once

#include <cstdint>
#include <map>
#include <set>

#include "record/control_batch.h"
#include "wire/messages/fetch.h"

namespace millrace::client {

class AbortedFilter {
 public:
  explicit AbortedFilter(const wire::FetchResponse::PartitionData& data) {
    if (!data.aborted_transactions) return;
    for (const auto& a : *data.aborted_transactions) ahead_.emplace(a.first_offset, a.producer_id);
  }

  /// Whether the batch has records of an aborted transaction. Must be called for every batch, in order.
  bool is_aborted(const record::BatchView& batch) {
    for (auto it = ahead_.begin(); it != ahead_.end() && it->first <= batch.last_offset().v;
         it = ahead_.erase(it))
      aborting_.insert(it->second);
    if (!batch.is_control()) return batch.is_transactional() && aborting_.contains(batch.producer_id().v);
    const Result<record::ControlType> type = record::control_type(batch);
    if (type.ok() && *type == record::ControlType::abort) aborting_.erase(batch.producer_id().v);
    return false;
  }

 private:
  std::multimap<int64_t, int64_t> ahead_;  // producer ids by first offset
  std::set<int64_t> aborting_;             // producer ids
};

}  // namespace millrace::client
