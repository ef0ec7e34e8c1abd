#include "txn/transaction.h"

#include <array>

#include "wire/records/transaction_log.h"
#include "wire/versioned.h"

namespace millrace::txn {
namespace {

constexpr int16_t kValueVersion = 1;
constexpr std::array<std::string_view, 8> kStateNames = {"Empty",        "Ongoing",          "PrepareCommit",
                                                         "PrepareAbort", "CompleteCommit",   "CompleteAbort",
                                                         "Dead",         "PrepareEpochFence"};

}  // namespace

std::string_view state_name(State state) {
  return kStateNames[static_cast<size_t>(state)];
}

std::optional<State> state_named(std::string_view name) {
  for (size_t i = 0; i < kStateNames.size(); ++i) {
    if (kStateNames[i] == name) return static_cast<State>(i);
  }
  return std::nullopt;
}

Bytes encode_key(const std::string& transactional_id) {
  return wire::encode_key(wire::TransactionLogKey{transactional_id});
}

Result<std::string> decode_key(ByteView key) {
  TRY_ASSIGN(wire::TransactionLogKey decoded, wire::decode_key<wire::TransactionLogKey>(key));
  return std::move(decoded.transactional_id);
}

Bytes encode_value(const Transaction& t) {
  wire::TransactionLogValue v;
  v.producer_id = t.producer.id.v;
  v.producer_epoch = t.producer.epoch.v;
  v.previous_producer_id = t.previous_id.v;
  v.next_producer_id = t.next_id.v;
  v.transaction_status = static_cast<int8_t>(t.state);
  v.client_transaction_version = t.version2 ? 2 : 0;
  v.transaction_timeout_ms = t.timeout_ms;
  v.transaction_start_timestamp_ms = t.started_wall_ms;
  v.transaction_last_update_timestamp_ms = t.updated_wall_ms;
  v.adopted = t.adopted;
  auto& topics = *v.transaction_partitions;
  for (const TopicPartition& p : t.partitions) {
    if (topics.empty() || topics.back().topic != p.topic) topics.emplace_back().topic = p.topic;
    topics.back().partition_ids.push_back(p.partition);
  }
  if (t.state == State::empty) v.transaction_partitions.reset();
  return wire::encode_versioned(v, kValueVersion);
}

Result<Transaction> decode_value(ByteView value) {
  TRY_ASSIGN(const auto v, wire::decode_versioned<wire::TransactionLogValue>(value));
  Transaction t;
  t.state = static_cast<State>(v.transaction_status);
  if (t.state < State::empty || t.state > State::complete_abort || v.transaction_timeout_ms < 0)
    return Error(ErrorCode::corrupt, "a transaction with an unknown state or a negative timeout");
  t.producer = {ProducerId(v.producer_id), ProducerEpoch(v.producer_epoch)};
  t.previous_id = ProducerId(v.previous_producer_id);
  t.next_id = ProducerId(v.next_producer_id);
  t.version2 = v.client_transaction_version >= 2;
  t.timeout_ms = v.transaction_timeout_ms;
  t.started_wall_ms = v.transaction_start_timestamp_ms;
  t.updated_wall_ms = v.transaction_last_update_timestamp_ms;
  t.adopted = v.adopted;
  if (!v.transaction_partitions) return t;
  for (const auto& topic : *v.transaction_partitions) {
    for (const int32_t partition : topic.partition_ids)
      t.partitions.insert(t.partitions.end(), {topic.topic, partition});
  }
  return t;
}

}  // namespace millrace::txn
