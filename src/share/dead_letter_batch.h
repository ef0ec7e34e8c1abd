// Builds a record batch for a dead letter topic (KIP-1191). Each letter has Kafka's six `__dlq.errors.*`
// headers, and optionally the key, the value and the headers of the original record.
#pragma once

#include <string>
#include <vector>

#include "record/builder.h"
#include "share/share_partition.h"

namespace millrace::share {

class DeadLetterBatch {
 public:
  struct Source {
    std::string group;
    std::string topic;
    int32_t partition = 0;
  };

  /// `dead` is ascending. Letters are added in that order, while the batch stays within `bytes_max`.
  DeadLetterBatch(Source source, std::span<const DeadRange> dead, size_t bytes_max, int64_t timestamp_ms);

  /// Adds letters with key and value, for the offsets up to the end of `log`: whole batches, beginning at the
  /// first dead record. A record that is missing, unreadable or too large gets a letter without them.
  void add_copies(ByteView log);
  /// Adds letters without key and value for the offsets below `end`.
  void add_plain(Offset end);

  /// The records that have a letter. Call it before build().
  std::vector<DeadRange> added() const { return {dead_.begin(), dead_.begin() + builder_.count()}; }
  /// At least one letter must have been added.
  Bytes build() { return builder_.build(); }

 private:
  Offset next() const;
  /// `original` may be null.
  void add(const record::Record* original);

  const Source source_;
  std::vector<DeadRange> dead_;  // one record each; ends early when the batch is full
  const size_t bytes_max_;
  const int64_t timestamp_ms_;
  record::BatchBuilder builder_;
};

}  // namespace millrace::share
