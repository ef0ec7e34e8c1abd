// Serdes as operators use them: nulls pass, and errors go to the task. False means: skip this record.
#pragma once

#include <array>

#include "base/binary/endian.h"
#include "platform/streams/operators/operator.h"

namespace millrace::streams {

class ValueCodec {
 public:
  ValueCodec(const Setup& setup, const FormatPtr& format, const std::string& topic);

  /// `out` is valid until the next call.
  bool encode(Value value, OptionalBytes& out) {
    if (value.is_null() || !serde_) {
      out.reset();
    } else if (raw_) {
      out = value.as_bytes();
    } else if (const Result<ByteView> encoded = serde_->encode_view(value, buffer_)) {
      out.emplace(encoded->data(), encoded->size());
    } else {
      return reject(ProblemKind::serialization, encoded.error());
    }
    return true;
  }
  bool decode(const OptionalBytes& data, Value& out) {
    out = data && raw_ ? Value::bytes(*data) : Value();
    if (!data || !serde_ || raw_) return true;
    const Result<Value> decoded = serde_->decode(*data, context_.arena());
    if (!decoded) return reject(ProblemKind::deserialization, decoded.error());
    out = *decoded;
    return true;
  }
  /// Decodes a copy, because the bytes of a store last only until its next use. Null after an error.
  Value load(ByteView stored) {
    Value value;
    decode(context_.arena().bytes(stored).as_bytes(), value);
    return value;
  }
  /// Whether encode() gives the value's own bytes.
  bool is_raw() const { return raw_; }

 private:
  [[gnu::cold, gnu::noinline]] bool reject(ProblemKind kind, const Error& error);

  OperatorContext& context_;
  std::string_view step_;
  std::unique_ptr<Serde> serde_;
  bool raw_;
  Bytes buffer_;
};

/// For keys with the windows of the node. Results are valid until the arena is reset.
class KeyCodec {
 public:
  KeyCodec(const Setup& setup, const FormatPtr& format, const std::string& topic);

  /// Sets Event::key_bytes. Neither the key nor the format may be null.
  bool encode(Event& event) {
    if (!bytes_of(event, event.key_bytes)) return false;
    event.key_format = format_;
    return true;
  }
  /// As encode(), without changing the event.
  bool bytes_of(const Event& event, ByteView& out) {
    if (event.key_format != format_ && !codec_.is_raw()) return encode_again(event.key, out);
    out = event.key_format == format_ ? event.key_bytes : event.key.as_bytes();
    return true;
  }
  /// `key` followed by the window, as in windows.h.
  ByteView with_window(ByteView key, Window window) { return windowed_ ? append_window(key, window) : key; }
  /// Removes the window from the end of `key`.
  bool take_window(ByteView& key, Window& out) { return !windowed_ || split_window(key, out); }
  /// Sets the key of `event` from bytes without a window. `ours`: this format has written them.
  bool decode(ByteView key, bool ours, Event& event);
  /// Like decode(), for a key in a store.
  bool load(ByteView key, Event& event);

 private:
  [[gnu::noinline]] bool encode_again(Value key, ByteView& out);
  ByteView append_window(ByteView key, Window window);
  bool split_window(ByteView& key, Window& out);

  OperatorContext& context_;
  const ProcessorNode& node_;
  const Format* format_;
  const bool windowed_ = node_.windows.kind != WindowKind::none;
  ValueCodec codec_;
};

/// The parts, one after the other, in the arena.
ByteView concatenate(ProcessorContext& context, std::initializer_list<ByteView> parts);

template <class T>
std::array<uint8_t, sizeof(T)> big_endian(T number) {
  std::array<uint8_t, sizeof(T)> bytes{};
  store_be(bytes.data(), number);
  return bytes;
}

inline bool is_valid_time(int64_t time_ms) {
  return time_ms >= 0 && time_ms <= kTimeMsMax;
}
/// INVALID_RECORD.
[[gnu::cold, gnu::noinline]] Error too_late();
/// INVALID_RECORD.
[[gnu::cold, gnu::noinline]] Error invalid_time(int64_t time_ms);

}  // namespace millrace::streams
