// Batches of idempotent producers that were refused for a temporary reason. The producer has to send them
// again before any later batch.
//
// A producer sends up to five batches without waiting for replies. Suppose the first is refused, and the
// reason is gone when the second is read. The second is then out of order, but OUT_OF_ORDER_SEQUENCE_NUMBER
// would do harm: librdkafka starts a new producer epoch, and every batch whose result it does not know yet,
// on any partition, may be stored twice. Worse, a partition without state for the producer accepts any
// sequence number, so it would store the second batch before the first, or without it. The second batch is
// therefore refused with the same error as the first.
//
// Owned by a loop's LoopState, which gets all requests of a connection in their order.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>

#include "base/error.h"
#include "base/ids.h"
#include "base/strings/topic_name.h"
#include "record/batch.h"

namespace millrace::broker {

/// How an idempotent producer numbers a batch.
struct BatchNumber {
  ProducerId producer = kNoProducerId;
  ProducerEpoch epoch = kNoProducerEpoch;
  int32_t sequence = record::kNoSequence;  // of its first record

  static BatchNumber of(const record::BatchView& batch) {
    return {batch.producer_id(), batch.producer_epoch(), batch.base_sequence()};
  }
  bool idempotent() const { return producer != kNoProducerId && sequence >= 0; }
};

class RefusedBatches {
 public:
  static constexpr size_t kEntriesMax = 10'000;
  /// How long a refusal is remembered. During this time, batches may still arrive that the producer sent
  /// before it received the refusal.
  static constexpr int64_t kUnderWayMs = 30'000;
  static constexpr int64_t kSweepEveryMs = 100;

  bool empty() const { return last_.empty(); }

  /// Records that a batch failed with `why`. `appended`: the batch is in the log, but it is not known whether
  /// it will be committed.
  void note(uint64_t connection, std::string_view topic, int32_t partition, const BatchNumber& batch,
            ErrorCode why, bool appended, int64_t now_mono_ms) {
    if (!batch.idempotent() || !is_retriable(why) || topic.size() > kTopicNameMax) return;
    if (last_.size() >= kEntriesMax && now_mono_ms >= swept_ms_ + kSweepEveryMs) {
      std::erase_if(last_, [now_mono_ms](const auto& e) { return e.second.until_mono_ms <= now_mono_ms; });
      swept_ms_ = now_mono_ms;
    }
    const Key key{connection, std::string(topic), partition, batch.producer};
    const auto found = last_.find(key);
    if (found == last_.end() ? last_.size() >= kEntriesMax : appended && found->second.comes_after(batch))
      return;
    last_.insert_or_assign(key, Refused{batch.epoch, batch.sequence, behind(why), now_mono_ms + kUnderWayMs});
  }

  /// Call it before a batch is appended: returns the error to refuse the batch with, or none. A batch that
  /// comes after the last refused one was sent before the producer knew of the refusal; the producer sends it
  /// again, in order. So a producer that really left a gap is refused once, and gets the error for the gap
  /// when it repeats the batch.
  ErrorCode refuse_behind(uint64_t connection, std::string_view topic, int32_t partition,
                          const BatchNumber& batch, int64_t now_mono_ms) {
    if (!batch.idempotent()) return ErrorCode::none;
    const auto found = last_.find(Key{connection, std::string(topic), partition, batch.producer});
    if (found == last_.end()) return ErrorCode::none;
    Refused& last = found->second;
    if (last.comes_after(batch)) return ErrorCode::none;
    if (batch.epoch == last.epoch && batch.sequence != last.sequence && now_mono_ms < last.until_mono_ms) {
      last.sequence = batch.sequence;
      return last.why;
    }
    last_.erase(found);
    return ErrorCode::none;
  }

  /// Call it when a batch is acknowledged. Clients then count all earlier batches as acknowledged and do not
  /// resend them, so any refusal of an earlier batch is forgotten.
  void note_acknowledged(uint64_t connection, std::string_view topic, int32_t partition,
                         const BatchNumber& batch) {
    if (!batch.idempotent()) return;
    const auto found = last_.find(Key{connection, std::string(topic), partition, batch.producer});
    if (found != last_.end() && !found->second.comes_after(batch)) last_.erase(found);
  }

  void forget(uint64_t connection) {
    const auto first = last_.lower_bound(Key{connection, {}, INT32_MIN, ProducerId(INT64_MIN)});
    auto end = first;
    while (end != last_.end() && std::get<0>(end->first) == connection) ++end;
    last_.erase(first, end);
  }

 private:
  using Key =
      std::tuple<uint64_t, std::string, int32_t, ProducerId>;  // connection, topic, partition, producer
  struct Refused {
    ProducerEpoch epoch;
    int32_t sequence = 0;
    ErrorCode why = ErrorCode::none;  // the error for the producer's later batches
    int64_t until_mono_ms = 0;

    bool comes_after(const BatchNumber& batch) const {
      // Sequence numbers wrap around: half of them count as ahead.
      const auto ahead = static_cast<uint32_t>(batch.sequence) - static_cast<uint32_t>(sequence);
      return batch.epoch == epoch && (ahead & INT32_MAX) > INT32_MAX / 2;
    }
  };
  /// The error for a batch that is refused because of an earlier one. It must tell the producer that the
  /// batch was not stored.
  static ErrorCode behind(ErrorCode why) {
    switch (why) {
      case ErrorCode::request_timed_out:
        return ErrorCode::not_leader_or_follower;
      case ErrorCode::not_enough_replicas_after_append:
        return ErrorCode::not_enough_replicas;
      default:
        return why;
    }
  }

  std::map<Key, Refused> last_;
  int64_t swept_ms_ = -kSweepEveryMs;
};

}  // namespace millrace::broker
