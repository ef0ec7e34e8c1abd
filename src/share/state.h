// The durable state of a share-partition (KIP-932): one share group's progress in one partition.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/uuid.h"

namespace millrace::share {

struct TopicIdPartition {
  Uuid topic_id;
  int32_t partition = 0;
  auto operator<=>(const TopicIdPartition&) const = default;
};

/// The numbers are those of Kafka's records and requests.
enum class RecordState : int8_t {
  available = 0,
  acquired = 1,  // never stored: locks end with the leadership
  acknowledged = 2,
  archiving = 3,  // archived as soon as it is in the dead letter topic (KIP-1191)
  archived = 4,
};

constexpr bool is_complete(RecordState state) {
  return state == RecordState::acknowledged || state == RecordState::archived;
}

/// Consecutive records with the same state; `last` is included.
struct StateBatch {
  Offset first;
  Offset last;
  RecordState state = RecordState::available;
  int16_t deliveries = 0;
  bool operator==(const StateBatch&) const = default;
};

/// Most batches in one State. A snapshot of this size fits into a record batch of 1 MiB.
inline constexpr size_t kStateBatchesMax = 40'000;

/// The place of a record with a delivery time in the order of delivery.
struct Due {
  int64_t time_ms = -1;  // wall clock
  Offset offset = kNoOffset;
  auto operator<=>(const Due&) const = default;
};

/// Offsets whose batches are damaged. A record among them waits exactly if its Due is greater than `released`.
struct AsideSpan {
  Offset first{0};
  Offset end{0};  // excluded
  Due released{};
  bool operator==(const AsideSpan&) const = default;

  bool empty() const { return first >= end; }
  bool contains(Offset offset) const { return offset >= first && offset < end; }
};

/// Describes any number of waiting records in constant space, because their times are in the log: a record from `first`
/// to `scanned_end` waits exactly if its Due is greater than `released`.
struct WaitingSpan {
  Offset first{0};
  Offset scanned_end{0};  // excluded; the headers from here on have not been looked at
  Due released{};
  int64_t count = 0;  // only for display
  AsideSpan aside{};  // the exception, between `first` and `scanned_end`
  bool operator==(const WaitingSpan&) const = default;
};

/// An incomplete record that has left the order of offsets: its delivery time has come, or it waits for a redelivery.
struct DelayedRecord {
  Offset offset;
  int64_t due_ms = 0;
  RecordState state = RecordState::available;  // a complete state is the change that removes the record
  int16_t deliveries = 0;
  bool operator==(const DelayedRecord&) const = default;
};

/// The records that the rest of a State counts as archived, although they are still to be delivered.
struct DelayState {
  int64_t sequence = 0;  // of the write; 0 until the first delay. Writes apply in this order, each once.
  WaitingSpan waiting{};
  std::vector<DelayedRecord> records{};  // ascending
  bool operator==(const DelayState&) const = default;

  /// Empty for the sequence 0.
  Bytes encode() const;
  /// Malformed bytes give a state that is not valid.
  static DelayState decode(ByteView bytes);
  /// Whether `changes` are the next write, or repeat the last one.
  bool accepts(const DelayState& changes) const {
    return changes.sequence == sequence + 1 || (changes.sequence == sequence && changes.waiting == waiting);
  }
  void merge(const DelayState& changes);
  bool valid() const;
  int64_t count() const { return waiting.count + std::ssize(records); }
};

/// A whole state, or changes to one.
struct State {
  /// All records below this offset are complete or in `delays`. kNoOffset: not chosen yet, or unchanged.
  Offset start = kNoOffset;
  /// Ascending and disjoint. Records in no batch were never delivered, or are unchanged.
  std::vector<StateBatch> batches{};
  DelayState delays{};
  bool operator==(const State&) const = default;

  /// Adds `changes`, whose batches must be valid, but may overlap. For each record the more advanced state
  /// wins, so a write that is repeated or arrives late undoes nothing.
  void merge(const State& changes);
  /// Whether the offsets, states and counts are possible, and the batches are not too many.
  bool valid() const;
  /// The number of complete records from `start` on, at most INT32_MAX. They do not count as lag (KIP-1226).
  int32_t complete_count() const;
  /// The start offset that users see: no record below it is still to be delivered.
  Offset first_incomplete() const;
};

/// Reads the fields StartOffset and StateBatches of a request, a response or a record.
template <class Message>
State state_of(const Message& message) {
  State state{Offset(message.start_offset)};
  for (const auto& b : message.state_batches) {
    state.batches.push_back({Offset(b.first_offset), Offset(b.last_offset),
                             static_cast<RecordState>(b.delivery_state), b.delivery_count});
  }
  state.delays = DelayState::decode(message.delays);
  return state;
}

/// Sets the fields that state_of() reads.
template <class Message>
void put_state(const State& state, Message& message) {
  message.start_offset = state.start.v;
  message.delays = state.delays.encode();
  for (const StateBatch& b : state.batches)
    message.state_batches.push_back({b.first.v, b.last.v, static_cast<int8_t>(b.state), b.deliveries});
}

}  // namespace millrace::share
