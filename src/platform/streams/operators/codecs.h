// Serdes as operators use them: nulls pass, and errors go to the task. False means: skip this record.
#pragma once

#include <array>

#include "base/endian.h"
#include "platform/streams/operators/operator.h"

namespace millrace::streams {

class ValueCodec {
 public:
  ValueCodec(const Setup& setup, const FormatPtr& format, const std::string& topic);

  /// `out` is valid until the next call.
  bool encode(Value value, OptionalBytes& out);
  bool decode(OptionalBytes data, Value& out);
  /// Decodes a copy, because the bytes of a store change. Null after an error.
  Value load(ByteView stored);
  /// Whether encode() gives the value's own bytes.
  bool is_raw() const { return raw_; }

 private:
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
  bool encode(Event& event) { return event.key_format == format_ || encode_again(event); }
  /// Event::key_bytes followed by the window, as in windows.h.
  ByteView with_window(const Event& event);
  /// Removes the window from the end of `key`.
  bool take_window(ByteView& key, Window& out);
  /// Sets the key of `event` from bytes without a window. `ours`: this format has written them.
  bool decode(ByteView key, bool ours, Event& event);
  /// Like decode(), for a key in a store.
  bool load(ByteView key, Event& event);

 private:
  bool encode_again(Event& event);

  OperatorContext& context_;
  const ProcessorNode& node_;
  const Format* format_;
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
Error invalid_time(int64_t time_ms);

}  // namespace millrace::streams
