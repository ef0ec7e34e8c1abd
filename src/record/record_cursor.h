// The fields of a record (record.h), inline, for a loop that cannot afford a call for each record.
#pragma once

#include "base/binary/varint.h"
#include "record/record.h"

namespace millrace::record {

// Length, attributes, two deltas, key length, value length and header count take at least one byte each.
inline constexpr size_t kRecordSizeMin = 7;
inline constexpr int32_t kHeaderSizeMin = 2;

/// Reads from front to back. A result of false means truncated or malformed data; no further call is allowed.
class RecordCursor {
 public:
  explicit RecordCursor(ByteView bytes) : at_(bytes.data()), end_(bytes.data() + bytes.size()) {}

  ByteView rest() const { return {at_, end_}; }
  size_t left() const { return static_cast<size_t>(end_ - at_); }

  bool byte(int8_t& out) {
    if (at_ == end_) return false;
    out = static_cast<int8_t>(*at_++);
    return true;
  }
  bool varlong(int64_t& out) { return varint_of(kMaxVarint64, out); }
  bool varint(int32_t& out) {
    int64_t wide = 0;
    if (!varint_of(kMaxVarint32, wide)) return false;
    out = static_cast<int32_t>(wide);
    return true;
  }
  bool take(int32_t count, ByteView& out) {
    if (count < 0 || static_cast<size_t>(count) > left()) return false;
    out = ByteView(at_, static_cast<size_t>(count));
    at_ += count;
    return true;
  }
  /// A length (-1 for null), then that many bytes.
  bool nullable(OptionalBytes& out) {
    int32_t length = 0;
    if (!varint(length)) return false;
    if (length == -1) {
      out.reset();
      return true;
    }
    ByteView bytes;
    if (!take(length, bytes)) return false;
    out = bytes;
    return true;
  }
  bool header(Header& out) {
    int32_t length = 0;
    return varint(length) && take(length, out.key) && nullable(out.value);
  }

 private:
  bool varint_of(size_t max_bytes, int64_t& out) {
    // Nearly all varints have one byte; the lengths of keys and values often have two.
    if (at_ != end_ && at_[0] < 0x80) {
      out = unzigzag(at_[0]);
      ++at_;
      return true;
    }
    if (left() >= 2 && at_[1] < 0x80) {
      out = unzigzag((at_[0] & 0x7fu) | (uint64_t{at_[1]} << 7));
      at_ += 2;
      return true;
    }
    uint64_t raw = 0;
    const size_t used = decode_varint(rest(), max_bytes, raw);
    if (used == 0) return false;
    out = unzigzag(raw);
    at_ += used;
    return true;
  }

  const uint8_t* at_;
  const uint8_t* end_;
};

inline bool read_record_body(ByteView body, Record& out) {
  RecordCursor in(body);
  int32_t header_count = 0;
  if (!in.byte(out.attributes) || !in.varlong(out.timestamp_delta) || !in.varint(out.offset_delta) ||
      !in.nullable(out.key) || !in.nullable(out.value) || !in.varint(header_count)) {
    return false;
  }
  const ByteView headers = in.rest();
  if (header_count < 0 || static_cast<size_t>(header_count) > headers.size() / kHeaderSizeMin) return false;
  Header header;
  for (int32_t i = 0; i < header_count; ++i) {
    if (!in.header(header)) return false;
  }
  out.headers = HeaderRange(headers, header_count);
  return in.rest().empty();
}

}  // namespace millrace::record
