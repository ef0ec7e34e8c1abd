// A batch that a simulated producer sends. Every record has a value that is used only once, and the send is
// recorded as an operation.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "client/client.h"
#include "client/consumer.h"
#include "record/builder.h"
#include "sim/clients/client_process.h"

namespace millrace::sim {

inline constexpr int16_t kLastProduceByName = 12;
/// How long a producer repeats a batch.
inline constexpr int64_t kDeliveryMs = 15'000;

struct SentBatch {
  std::string topic;
  int32_t partition = 0;
  Bytes bytes;
  int32_t records = 0;
  int32_t sequence = -1;  // of the first record; -1: the producer is not idempotent
  Recorder::Id operation = 0;
  bool transactional = false;
  bool doubtful = false;  // an attempt may have been stored
  int attempts = 0;
  int64_t first_sent_us = 0;  // in virtual time

  /// The sequence number that follows the batch.
  int32_t next_sequence() const { return record::advance_sequence(sequence, records); }
};

/// The unique value that invoke_send() gave the record; check::kUnknown: invoke_send() did not make the
/// record.
check::Value value_of(const record::Record& record);
check::Value value_of(const client::ConsumedRecord& record);

/// Makes random records for `batch`, and records that `producer` begins to send them.
void invoke_send(World& world, Dice& dice, const std::string& producer, int64_t wall_ms,
                 const record::BatchOptions& options, SentBatch& batch);
/// Call it before each attempt to send the batch.
void note_attempt(World& world, SentBatch& batch);
/// Call it when an idempotent producer's batch is acknowledged: counts rare states (rare_states.h).
/// `base_offset` is -1 if unknown.
void note_acknowledged(World& world, const SentBatch& batch, int64_t base_offset);
/// Records the outcome of the send. `base_offset` is -1 if unknown.
void finish_send(World& world, const SentBatch& batch, check::Outcome outcome, int64_t base_offset);

struct ProducerIdentity {
  int64_t id = -1;
  int16_t epoch = -1;
};
/// The first sequence number of a new producer in a partition. Some producers begin just below 2^31-1, so
/// that their numbers wrap.
int32_t draw_first_sequence(Dice& dice);
/// Requests a producer id and epoch; the id is -1 if the request failed.
void ask_identity(client::Client& client, World& world, std::function<void(ProducerIdentity)> done);

}  // namespace millrace::sim
