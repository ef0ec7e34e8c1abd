// The operators that read and write topics.
#pragma once

#include "client/fetched_batch.h"
#include "client/partitioner.h"
#include "platform/streams/operators/codecs.h"

namespace millrace::streams {

/// The value of a record that a Placement has moved. Its key, timestamp and headers stay as they were.
///
///   partition i32 | offset i64 | 0          partition i32 | offset i64 | 1 | value
struct MovedRecord {
  static constexpr size_t kHeadBytes = 13;

  int32_t partition = 0;
  int64_t offset = 0;
  OptionalBytes value{};

  void encode(Bytes& out) const;
  static std::optional<MovedRecord> decode(const OptionalBytes& data);
};

class SourceOperator final : public Operator {
 public:
  explicit SourceOperator(const Setup& setup);

  /// Decodes a record into `event`, which has its timestamp, position and headers. False: it was rejected.
  /// Sets `home` to -1 if the record stays in this task, else to the partition for move().
  bool read(const client::FetchedRecord& raw, Event& event, int32_t& home) {
    home = -1;
    if (placing_ == Placing::moved) return read_moved(raw, event);
    // The reader can give a key to a record that has none.
    const bool by_raw_key = placing_ == Placing::by_raw_key && raw.key;
    if (by_raw_key) {
      home = home_of(raw.key);
      if (home >= 0) return true;
    }
    if (!read(raw.key, raw.value, event)) return false;
    if (placing_ != Placing::none && !by_raw_key)
      home = home_of(event.key.is_null() ? OptionalBytes() : OptionalBytes(event.key.as_bytes()));
    return true;
  }
  [[gnu::noinline]] void move(const client::FetchedRecord& raw, int32_t home);

 private:
  enum class Placing : uint8_t { none, by_raw_key, by_decoded_key, moved };

  int32_t home_of(const OptionalBytes& key) const {
    if (!key) return moves_all_ ? partition_ % homes_ : -1;
    const int32_t home = homes_ == 1 ? 0 : client::partition_of_key(*key, homes_);
    return home != partition_ || moves_all_ ? home : -1;
  }
  [[gnu::noinline]] bool read_moved(const client::FetchedRecord& raw, Event& event);
  bool read(const OptionalBytes& key, const OptionalBytes& value, Event& event) {
    const bool decoded = reader_ && node_.windows.kind == WindowKind::none ? read_by_reader(key, value, event)
                                                                           : decode(key, value, event);
    return decoded && (is_valid_time(event.timestamp_ms) || reject(invalid_time(event.timestamp_ms)));
  }
  bool read_by_reader(const OptionalBytes& key, const OptionalBytes& value, Event& event) {
    const Status status = reader_(key, value, event, context_);
    return status.ok() || reject(status.error());
  }
  bool decode(OptionalBytes key, const OptionalBytes& value, Event& event);
  [[gnu::cold, gnu::noinline]] bool reject(const Error& error);

  KeyCodec keys_;
  ValueCodec values_;
  SourceReader reader_;
  Placing placing_ = Placing::none;
  const bool moves_all_ = node_.source->placement.all;
  const int32_t partition_;
  int32_t homes_ = 1;  // the partitions of the repartition topic
  Bytes moved_;
};

}  // namespace millrace::streams
