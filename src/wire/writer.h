// Writer builds a frame from chunks. Small fields go into one growing buffer; appended payloads (record
// slices, file ranges) become separate pieces and are not copied. The first four bytes are reserved for the
// frame's size.
#pragma once

#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

#include "base/binary/endian.h"
#include "base/binary/varint.h"
#include "base/bytes.h"
#include "base/uuid.h"
#include "wire/records.h"

namespace millrace::wire {

class Writer {
 public:
  static constexpr size_t kFrameSize = 4;
  /// Appended slices smaller than this are copied, which costs less than a separate piece.
  static constexpr size_t kCopyBelow = 1024;

  /// Allocates `expected` bytes at the start.
  explicit Writer(size_t expected = 256) : buffer_(expected + kFrameSize), used_(kFrameSize) {}
  Writer(const Writer&) = delete;
  Writer& operator=(const Writer&) = delete;

  /// Bytes written so far, without the frame size.
  size_t size() const { return head_.size() + chunks_.size() + used_ - kFrameSize; }

  void write_bool(bool v) { fixed<int8_t>(v ? 1 : 0); }
  void write_i8(int8_t v) { fixed(v); }
  void write_i16(int16_t v) { fixed(v); }
  void write_u16(uint16_t v) { fixed(v); }
  void write_i32(int32_t v) { fixed(v); }
  void write_u32(uint32_t v) { fixed(v); }
  void write_i64(int64_t v) { fixed(v); }
  void write_f64(double v);
  void write_uuid(const Uuid& v) { write_raw(v.bytes); }
  void write_uvarint(uint32_t v) { used_ += encode_varint(v, room(kMaxVarint32)); }
  void write_raw(ByteView v) {
    if (v.empty()) return;
    std::memcpy(room(v.size()), v.data(), v.size());
    used_ += v.size();
  }

  /// The least value for the field ThrottleTimeMs. The broker sets it for any type of response (KIP-219).
  void set_throttle_time(int32_t ms) { throttle_time_ms_ = ms; }
  void write_throttle_time(int32_t ms) { fixed(ms > throttle_time_ms_ ? ms : throttle_time_ms_); }

  // Lengths are encoded as described in reader.h. A string longer than 32767 bytes is truncated, because
  // readers would refuse it.
  void write_string(std::string_view v, bool flexible);
  void write_nullable_string(const std::optional<std::string>& v, bool flexible);
  void write_bytes(ByteView v, bool flexible);
  void write_nullable_bytes(const std::optional<Bytes>& v, bool flexible);
  void write_records(const Records& v, bool flexible, bool nullable);
  void write_count(size_t n, bool flexible) { write_length(n, flexible); }
  void write_null_count(bool flexible) { write_null_length(flexible); }

  /// Appends the payload's pieces here; only small slices are copied.
  void append(Payload payload);

  /// Write the value of a tagged field between these two calls, without appending payloads.
  size_t begin_tag(uint32_t tag);
  void end_tag(size_t mark);

  // After any of the take functions, the writer is empty and must not be used again.
  /// What was written, without the frame size.
  Payload take();
  /// The frame as it is sent on a connection: its size as i32, then what was written.
  Payload take_framed();
  /// As take(), but returns one contiguous buffer. Asserts that no file range was appended.
  Bytes take_bytes();

 private:
  /// Returns the place for the next `n` bytes; the caller adds to used_.
  uint8_t* room(size_t n) {
    if (buffer_.size() - used_ < n) grow(n);
    return buffer_.data() + used_;
  }
  void grow(size_t n);
  template <class T>
  void fixed(T v) {
    store_be(room(sizeof(T)), v);
    used_ += sizeof(T);
  }
  void write_length(size_t n, bool flexible);
  void write_null_length(bool flexible);
  void flush();
  Payload finish(bool framed);

  Bytes buffer_;  // its first used_ bytes are written
  size_t used_;
  Bytes head_;  // the first flushed buffer, kept writable for the frame size
  Payload chunks_;
  int32_t throttle_time_ms_ = INT32_MIN;
  bool flushed_ = false;
};

}  // namespace millrace::wire
