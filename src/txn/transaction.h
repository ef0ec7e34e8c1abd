// The replicated state of one transactional id, and its record in `__transaction_state` (Kafka's schema).
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"

namespace millrace::txn {

/// The values are stored in the records.
enum class State : int8_t {
  empty = 0,  // the producer is initialized and has had no transaction yet
  ongoing = 1,
  prepare_commit = 2,  // the result is decided, and the markers are being written
  prepare_abort = 3,
  complete_commit = 4,
  complete_abort = 5,
  dead = 6,  // the last two are never stored; clients may name them in filters
  prepare_epoch_fence = 7,
};

/// Kafka's names, such as "PrepareCommit".
std::string_view state_name(State state);
std::optional<State> state_named(std::string_view name);

struct Producer {
  ProducerId id = kNoProducerId;
  ProducerEpoch epoch = kNoProducerEpoch;
  bool operator==(const Producer&) const = default;
};

/// The highest epoch that a producer gets. The one above it is reserved for its last markers.
inline constexpr ProducerEpoch kLastEpoch{INT16_MAX - 1};

struct TopicPartition {
  std::string topic;
  int32_t partition = 0;
  auto operator<=>(const TopicPartition&) const = default;
};
using Partitions = std::set<TopicPartition>;

struct Transaction {
  Producer producer;
  ProducerId previous_id = kNoProducerId;  // the id whose epochs were used up
  ProducerId next_id = kNoProducerId;      // replaces producer.id when the markers are written
  State state = State::empty;
  /// Version 2 of the protocol (KIP-890). Once the result is decided, it means that the decision has raised
  /// the epoch. An abort by the coordinator always does.
  bool version2 = false;
  int32_t timeout_ms = 0;
  int64_t started_wall_ms = -1;
  int64_t updated_wall_ms = -1;
  Partitions partitions;
  /// A mirror has copied this state, and no producer has used the id here. The producer id belongs to the source, which may still
  /// use it. So only the end of the last transaction can be repeated, and the next producer gets a new id.
  bool adopted = false;
  /// Not stored. Later epochs of this producer id may have been handed out and forgotten, so all of them count as
  /// used once this transaction is finished. That fences its producers, and the next one gets a new id.
  bool distrusted = false;

  bool prepared() const { return state == State::prepare_commit || state == State::prepare_abort; }
  bool commits() const { return state == State::prepare_commit || state == State::complete_commit; }
  bool decided() const { return state != State::empty && state != State::ongoing; }
  bool unfinished() const { return state == State::ongoing || prepared(); }
};

Bytes encode_key(const std::string& transactional_id);
Bytes encode_value(const Transaction& transaction);
/// Errors of both: corrupt, unsupported_version.
Result<std::string> decode_key(ByteView key);
Result<Transaction> decode_value(ByteView value);

}  // namespace millrace::txn
