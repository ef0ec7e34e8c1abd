#include "record/validate.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/saturating.h"
#include "base/strings/utf8.h"
#include "record/batch_iterator.h"
#include "record/builder.h"
#include "record/delivery_time.h"
#include "record/long_record.h"
#include "record/opened_batch.h"

namespace millrace::record {

namespace {

constexpr size_t kSmallestRecord = 7;  // bytes
// With this many bytes of an incomplete record, the rest is not waited for but checked piece by piece.
constexpr size_t kLongRecordFrom = size_t{256} << 10;

constexpr int16_t kZstdProduceVersionMin = 7;

Error invalid_record(std::string why) {
  return Error(ErrorCode::invalid_record, std::move(why));
}

struct TimestampBounds {
  int64_t earliest = INT64_MIN;
  int64_t latest = INT64_MAX;
  int64_t now_ms = 0;

  static TimestampBounds of(const ValidationRules& rules, Now now) {
    TimestampBounds b{.now_ms = now.wall_ms};
    if (rules.timestamp_type == TimestampType::log_append_time) return b;  // the client's times are not kept
    ASSERT(rules.timestamp_before_max_ms >= 0 && rules.timestamp_after_max_ms >= 0 && now.wall_ms >= 0);
    if (rules.timestamp_before_max_ms != INT64_MAX) b.earliest = now.wall_ms - rules.timestamp_before_max_ms;
    if (rules.timestamp_after_max_ms < INT64_MAX - now.wall_ms) {
      b.latest = now.wall_ms + rules.timestamp_after_max_ms;
    }
    return b;
  }
  bool admit(int64_t timestamp) const {
    return timestamp == kNoTimestamp || (timestamp >= earliest && timestamp <= latest);
  }
};

Status check_codec(const BatchView& batch, const ValidationRules& rules) {
  if (batch.codec_bits() > static_cast<uint8_t>(Codec::zstd)) {
    return Error(ErrorCode::unsupported_compression_type, "unknown compression codec");
  }
  if (batch.codec() == Codec::zstd && rules.produce_version < kZstdProduceVersionMin) {
    return Error(ErrorCode::unsupported_compression_type, "zstd needs produce version 7");
  }
  return {};
}

/// The checks that need only the header.
Status check_header(const BatchView& batch, const ValidationRules& rules) {
  if (batch.base_offset() != Offset(0)) return invalid_record("base offset of a produced batch is not 0");
  if (batch.size() > rules.max_message_bytes) {
    return Error(ErrorCode::message_too_large, "batch larger than max.message.bytes");
  }
  if (!batch.crc_matches()) return Error(ErrorCode::corrupt_message, "batch CRC does not match");
  TRY(check_codec(batch, rules));
  if (batch.record_count() <= 0) return invalid_record("batch without records");
  if (static_cast<size_t>(batch.record_count()) > rules.inflated_max / kSmallestRecord)
    return invalid_record("more records than a batch can hold");
  if (batch.last_offset_delta() != batch.record_count() - 1) {
    return invalid_record("last offset delta and record count do not agree");
  }
  if (batch.is_control()) return invalid_record("clients may not write control batches");
  if (batch.has_delete_horizon()) return invalid_record("clients may not set a delete horizon");
  if (batch.has_producer()) {
    if (batch.producer_id() < ProducerId(0)) return invalid_record("negative producer id");
    if (batch.producer_epoch() < ProducerEpoch(0)) return invalid_record("producer id without an epoch");
    if (batch.base_sequence() < 0) return invalid_record("producer id without a sequence");
  } else if (batch.is_transactional()) {
    return invalid_record("transactional batch without producer id");
  }
  if (batch.timestamp_type() != TimestampType::create_time) {
    return Error(ErrorCode::invalid_timestamp, "clients may not use LogAppendTime");
  }
  return {};
}

/// The error for the client if a batch with a correct CRC cannot be opened. It is one that is not retried,
/// because a retry would fail too.
Error as_client_error(Error error) {
  if (error.code == ErrorCode::limit_exceeded)
    return {ErrorCode::message_too_large, std::move(error.message)};
  if (error.code == ErrorCode::corrupt) return invalid_record(std::move(error.message));
  return error;
}

/// Checks every record of a batch, either all at once or piece by piece while the batch is inflated.
class RecordWalk final : public InflatedReader {
 public:
  RecordWalk(const BatchView& batch, const ValidationRules& rules, TimestampBounds bounds,
             std::vector<RecordError>* errors)
      : batch_(batch), rules_(rules), bounds_(bounds), errors_(errors) {}

  Result<size_t> take(ByteView bytes, bool last) override {
    ByteView rest = bytes;
    if (long_) {
      TRY(take_long(rest, last));
      if (long_) return bytes.size() - rest.size();
    }
    Record record;
    while (count_ < batch_.record_count()) {
      const std::optional<size_t> size = read_record(rest, record);
      if (!size || (*size == 0 && last)) {
        if (rest.empty()) return Error(ErrorCode::corrupt, "fewer records than the header counts");
        return Error(ErrorCode::corrupt, "malformed record");
      }
      if (*size == 0) {
        if (rest.size() >= kLongRecordFrom) TRY(take_long(rest, last));
        return bytes.size() - rest.size();
      }
      rest = rest.subspan(*size);
      look_at(record, record.headers.empty() || check_headers(record));
      ++count_;
    }
    if (!rest.empty()) return Error(ErrorCode::corrupt, "bytes after the last record");
    return bytes.size();
  }

  Status take_all(ByteView records) {
    const Result<size_t> taken = take(records, true);
    return taken ? Status() : taken.error();
  }

  /// The error for the client, if any. `read`: whether all records could be read.
  Status verdict(Status read) {
    if (!read) {
      if (errors_ != nullptr) errors_->clear();  // the batch is at fault, not one record
      return as_client_error(std::move(read).error());
    }
    ASSERT(count_ == batch_.record_count());
    if (bad_timestamp_) return Error(ErrorCode::invalid_timestamp, "record timestamp out of range");
    if (missing_key_) return invalid_record("a record of a compacted topic has no key");
    if (unreadable_) return invalid_record("a record that not every client can read");
    if (undeliverable_ != nullptr) return invalid_record(undeliverable_);
    return {};
  }

  bool consecutive() const { return consecutive_; }
  int64_t max_timestamp() const { return max_timestamp_; }

 private:
  Status take_long(ByteView& rest, bool last) {
    if (!long_) long_ = std::make_unique<LongRecord>();
    if (!long_->take(rest) || (last && !long_->complete()))
      return Error(ErrorCode::corrupt, "malformed record");
    if (!long_->complete()) return {};
    look_at(long_->outline(), long_->has_text_names());
    if (long_->deliver_at()) check_delivery_time(long_->outline(), *long_->deliver_at());
    ++count_;
    long_.reset();
    return {};
  }
  [[gnu::always_inline]] void look_at(const Record& record, bool text_names) {
    const int64_t timestamp = OpenedBatch::record_timestamp(batch_, record);
    max_timestamp_ = std::max(max_timestamp_, timestamp);
    consecutive_ = consecutive_ && record.offset_delta == count_;
    if (rules_.compacted && !record.key) {
      missing_key_ = true;
      report("a compacted topic needs a key");
    } else if (!bounds_.admit(timestamp)) {
      bad_timestamp_ = true;
      report("timestamp " + std::to_string(timestamp) + " is out of range");
    } else if (record.attributes < 0) {  // kafka-python reads them as a varint
      unreadable_ = true;
      report("unknown record attributes");
    } else if (!text_names) {  // kafka-python fails at others
      unreadable_ = true;
      report("the name of a header is not UTF-8");
    }
  }
  /// Returns whether all names are UTF-8.
  bool check_headers(const Record& record) {
    std::optional<std::string_view> deliver_at;
    for (const Header& header : record.headers) {
      if (as_text(header.key) == kDeliverAt) {
        deliver_at = as_text(header.value.value_or(ByteView()));
      } else if (!is_utf8(header.key)) {
        return false;
      }
    }
    if (deliver_at) check_delivery_time(record, *deliver_at);
    return true;
  }
  [[gnu::noinline]] void check_delivery_time(const Record& record, std::string_view text) {
    if (!rules_.has_delivery_times) return;
    const std::optional<int64_t> time_ms = parse_delivery_time(text);
    int64_t written_ms = OpenedBatch::record_timestamp(batch_, record);
    if (written_ms < 0 || rules_.timestamp_type == TimestampType::log_append_time)
      written_ms = bounds_.now_ms;
    if (!time_ms) {
      undeliverable_ =
          "the header deliver-at must be Unix milliseconds as text, or an ISO 8601 time with a zone";
    } else if (rules_.retention_ms >= 0 && *time_ms > bounds_.now_ms &&
               *time_ms >= saturating_add(written_ms, rules_.retention_ms)) {
      undeliverable_ = "the topic's retention.ms would delete the record before its time in deliver-at";
    } else {
      return;
    }
    report(undeliverable_);
  }
  void report(std::string message) {
    if (errors_ != nullptr && errors_->size() < kRecordErrorsMax) {
      errors_->push_back({count_, std::move(message)});
    }
  }

  const BatchView batch_;
  const ValidationRules& rules_;
  const TimestampBounds bounds_;
  std::vector<RecordError>* const errors_;
  std::unique_ptr<LongRecord> long_;  // the record that is being checked piece by piece
  int32_t count_ = 0;                 // records read
  bool consecutive_ = true;
  int64_t max_timestamp_ = kNoTimestamp;
  bool bad_timestamp_ = false;
  bool missing_key_ = false;
  bool unreadable_ = false;
  const char* undeliverable_ = nullptr;  // the reason
};

/// assemble_batch(), unless that would be larger than the topic or the format allows.
Result<Bytes> assemble_within(const BatchHeader& header, ByteView records, const ValidationRules& rules) {
  const size_t size_max = std::min(rules.max_message_bytes, kInflatedBytesMax);
  ASSERT(size_max >= kBatchHeaderSize);  // the original batch was not larger
  if (records.size() > size_max - kBatchHeaderSize) {
    return Error(ErrorCode::message_too_large, "converted batch larger than max.message.bytes");
  }
  return assemble_batch(header, records);
}

/// The records with offset deltas 0, 1, 2, ..., uncompressed, after space for a header.
Result<Bytes> renumber(const OpenedBatch& opened) {
  // A record of 7 bytes or more grows by 5 at most, so the result is less than twice as long.
  if (opened.records().size() > kInflatedBytesMax / 2) {
    return Error(ErrorCode::message_too_large, "batch too large to be renumbered");
  }
  const BatchView& batch = opened.batch();
  BatchBuilder builder({.base_timestamp = batch.base_timestamp()});
  RecordReader reader = opened.reader();
  Record record;
  while (true) {
    TRY_ASSIGN(const bool more, reader.next(record));
    if (!more) break;
    builder.append_copy(record, builder.count(), opened.timestamp_of(record));
  }
  return builder.build();
}

/// Rebuilds the batch in another codec, or with offset deltas 0, 1, 2, ...
Result<Bytes> rebuild(const OpenedBatch& opened, bool consecutive, Codec codec, const ValidationRules& rules,
                      Codecs& codecs) {
  Bytes renumbered;  // keeps `records` alive
  ByteView records = opened.records();
  if (!consecutive) {
    TRY_ASSIGN(renumbered, renumber(opened));
    records = ByteView(renumbered).subspan(kBatchHeaderSize);
  }
  BatchHeader header = BatchHeader::of(opened.batch());
  header.codec = codec;
  if (codec == Codec::none) return assemble_within(header, records, rules);
  const int level = rules.compression ? rules.compression_level : kDefaultLevel;
  TRY_ASSIGN(const Bytes compressed, codecs.compress(codec, records, level));
  return assemble_within(header, compressed, rules);
}

/// Checks all records and returns their greatest timestamp. If the batch has to be rebuilt, the result is in
/// `valid`.
Result<int64_t> check_records(const BatchView& batch, const ValidationRules& rules, TimestampBounds bounds,
                              Codecs& codecs, std::vector<RecordError>* errors, ValidatedBatch& valid) {
  const Codec target = rules.compression.value_or(batch.codec());
  RecordWalk walk(batch, rules, bounds, errors);
  if (batch.codec() == target) {
    TRY(walk.verdict(batch.codec() == Codec::none
                         ? walk.take_all(batch.records())
                         : codecs.read_portable(batch.codec(), batch.records(), rules.inflated_max, walk)));
    if (walk.consecutive()) return walk.max_timestamp();
  }
  Result<OpenedBatch> opened = OpenedBatch::open(batch, codecs, rules.inflated_max);
  if (!opened) return as_client_error(std::move(opened).error());
  // Records that the leader compresses again need not be portable in the client's batch.
  if (batch.codec() != target) TRY(walk.verdict(walk.take_all(opened->records())));
  TRY_ASSIGN(valid.rebuilt, rebuild(*opened, walk.consecutive(), target, rules, codecs));
  valid.bytes = valid.rebuilt;
  return walk.max_timestamp();
}

}  // namespace

Result<ValidatedBatch> validate(MutableByteView record_set, const ValidationRules& rules, Now now,
                                Codecs& codecs, std::vector<RecordError>* record_errors) {
  TRY_ASSIGN(const BatchView batch, single_batch(record_set));
  TRY(check_header(batch, rules));
  const TimestampBounds bounds = TimestampBounds::of(rules, now);

  ValidatedBatch valid;
  valid.bytes = record_set;
  int64_t max_timestamp = batch.max_timestamp();
  // Some producers do not set the max timestamp. Their records are read to find it.
  valid.opened = batch.codec() == Codec::none || batch.max_timestamp() < batch.base_timestamp() ||
                 rules.open_compressed || rules.compacted ||
                 rules.compression.value_or(batch.codec()) != batch.codec() || bounds.earliest != INT64_MIN;
  if (valid.opened) {
    TRY_ASSIGN(max_timestamp, check_records(batch, rules, bounds, codecs, record_errors, valid));
  } else if (!bounds.admit(batch.max_timestamp())) {
    return Error(ErrorCode::invalid_timestamp, "max timestamp of the batch is out of range");
  }
  if (rules.timestamp_type == TimestampType::log_append_time) {
    valid.log_append_time_ms = now.wall_ms;
    set_log_append_time(valid.bytes, now.wall_ms);
  } else if (max_timestamp != batch.max_timestamp()) {
    set_max_timestamp(valid.bytes, max_timestamp);
  }
  return valid;
}

}  // namespace millrace::record
