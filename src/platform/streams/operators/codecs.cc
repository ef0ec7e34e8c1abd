#include "platform/streams/operators/codecs.h"

#include <fmt/format.h>

#include <algorithm>

namespace millrace::streams {
namespace {

class BytesSerde final : public Serde {
 public:
  Result<Value> decode(ByteView data, serde::Arena&) override { return Value::bytes(data); }
  Status encode(Value value, Bytes& out) override {
    const ByteView data = value.as_bytes();
    out.insert(out.end(), data.begin(), data.end());
    return {};
  }
};

}  // namespace

FormatPtr bytes_format() {
  static const FormatPtr format = std::make_shared<const Format>(
      Format{.make = [](const std::string&) { return std::make_unique<BytesSerde>(); }, .canonical = true});
  return format;
}

ValueCodec::ValueCodec(const Setup& setup, const FormatPtr& format, const std::string& topic)
    : context_(setup.context),
      step_(setup.node.name),
      serde_(format ? format->make(topic) : nullptr),
      raw_(format == bytes_format()) {}

bool ValueCodec::encode(Value value, OptionalBytes& out) {
  if (value.is_null() || !serde_) {
    out.reset();
  } else if (raw_) {
    out = value.as_bytes();
  } else {
    buffer_.clear();
    if (const Status encoded = serde_->encode(value, buffer_); !encoded) {
      context_.reject(ProblemKind::serialization, step_, encoded.error());
      return false;
    }
    out = ByteView(buffer_);
  }
  return true;
}

bool ValueCodec::decode(OptionalBytes data, Value& out) {
  out = {};
  if (!data || !serde_) return true;
  const Result<Value> decoded = serde_->decode(*data, context_.arena());
  if (!decoded) {
    context_.reject(ProblemKind::deserialization, step_, decoded.error());
    return false;
  }
  out = *decoded;
  return true;
}

Value ValueCodec::load(ByteView stored) {
  Value value;
  // A decoded value can be a view of its bytes, and those of a store last only until its next use.
  decode(concatenate(context_, {stored}), value);
  return value;
}

KeyCodec::KeyCodec(const Setup& setup, const FormatPtr& format, const std::string& topic)
    : context_(setup.context), node_(setup.node), format_(format.get()), codec_(setup, format, topic) {}

bool KeyCodec::encode_again(Event& event) {
  OptionalBytes bytes;
  if (!codec_.encode(event.key, bytes)) return false;
  ASSERT(bytes.has_value());
  event.key_bytes = codec_.is_raw() ? *bytes : concatenate(context_, {*bytes});
  event.key_format = format_;
  return true;
}

// The windowed keys of Kafka Streams: the key, then a session's end, then the start. Other windows have no
// end in the key; it follows from their size.
ByteView KeyCodec::with_window(const Event& event) {
  if (node_.windows.kind == WindowKind::none) return event.key_bytes;
  const auto start = big_endian(event.window.start_ms);
  if (node_.windows.kind != WindowKind::session) return concatenate(context_, {event.key_bytes, start});
  return concatenate(context_, {event.key_bytes, big_endian(event.window.end_ms), start});
}

bool KeyCodec::take_window(ByteView& key, Window& out) {
  if (node_.windows.kind == WindowKind::none) return true;
  const bool session = node_.windows.kind == WindowKind::session;
  const size_t size = session ? 16 : 8;
  if (key.size() >= size) {
    const auto start_ms = load_be<int64_t>(key.last(8).data());
    const auto first_ms = load_be<int64_t>(key.last(size).data());
    if (is_valid_time(start_ms) && is_valid_time(first_ms) && start_ms <= first_ms) {
      out = {start_ms, session ? first_ms : start_ms + node_.windows.size_ms};
      key = key.first(key.size() - size);
      return true;
    }
  }
  context_.reject(ProblemKind::deserialization, node_.name,
                  Error(ErrorCode::invalid_record, "the key does not end with a window"));
  return false;
}

bool KeyCodec::decode(ByteView key, bool ours, Event& event) {
  event.key_bytes = key;
  // The bytes are reused as the key of a store only if encoding the key would give them again.
  event.key_format = format_ && (ours || format_->canonical) ? format_ : nullptr;
  return codec_.decode(key, event.key);
}

bool KeyCodec::load(ByteView key, Event& event) {
  return decode(concatenate(context_, {key}), true, event) && !event.key.is_null();
}

ByteView concatenate(ProcessorContext& context, std::initializer_list<ByteView> parts) {
  size_t size = 0;
  for (const ByteView part : parts) size += part.size();
  const MutableByteView result = context.arena().allocate(size);
  uint8_t* next = result.data();
  for (const ByteView part : parts) next = std::copy_n(part.data(), part.size(), next);
  return result;
}

Error invalid_time(int64_t time_ms) {
  return {ErrorCode::invalid_record, fmt::format("the timestamp {} is out of range", time_ms)};
}

}  // namespace millrace::streams
