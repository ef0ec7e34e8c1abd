// Lets one instance at a time append to the topic. The broker enforces this; no clock or lease is involved.
//
// All instances write as the same idempotent producer (KIP-98), and the producer's epoch is the writer's term.
// To take over, an instance appends a WriterClaim with the next term and reads the topic up to it. From then on
// the broker rejects each batch of an earlier term, also one that a paused process sends much later. So the new
// writer has seen every earlier change, and no other can follow. If two instances claim the same term, the
// broker drops the second claim as a duplicate, and its author reads the first.
#pragma once

#include "platform/registry/store.h"

namespace millrace::registry {

struct ProducerStamp {
  int64_t id;
  int16_t epoch;
  int32_t sequence;
};

/// The term in which a writer uses this producer; -1 if the producer is not a writer.
int64_t term_of_producer(int64_t id, int32_t epoch);

class SchemaLog {
 public:
  virtual ~SchemaLog() = default;
  /// Null while the topic is being loaded.
  virtual StorePtr snapshot() const = 0;
  /// Appends one batch and waits until snapshot() includes its offsets. After an error the batch may be in the
  /// topic, or arrive there later, unless the error is producer_fenced.
  virtual Status append(const ProducerStamp& stamp, const std::vector<RawRecord>& records) = 0;
};

/// Not thread-safe.
class Writer {
 public:
  /// The term of `self` is ignored.
  Writer(SchemaLog& log, WriterClaim self) : log_(log), self_(std::move(self)) {}

  /// Makes this instance the writer, unless another has claimed a term after `replaced_term`. Returns the state
  /// on which the next change must be based. `lost_term` is the highest term whose claim the topic may have
  /// lost. Errors: producer_fenced, and those of SchemaLog::append().
  Result<StorePtr> acquire(int64_t replaced_term, int64_t lost_term = -1);
  /// Directly after acquire(), with its result. Errors as SchemaLog::append().
  Status write(const Store& base, std::span<const Record> records);

 private:
  Status append(const std::vector<RawRecord>& records);

  SchemaLog& log_;
  WriterClaim self_;
  int32_t sequence_ = 0;
  bool settled_ = false;  // no batch of this term has an unknown outcome
};

}  // namespace millrace::registry
