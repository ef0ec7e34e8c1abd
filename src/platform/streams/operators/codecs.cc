#include "platform/streams/operators/codecs.h"

#include <fmt/format.h>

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

bool ValueCodec::reject(ProblemKind kind, const Error& error) {
  context_.reject(kind, step_, error);
  return false;
}

KeyCodec::KeyCodec(const Setup& setup, const FormatPtr& format, const std::string& topic)
    : context_(setup.context), node_(setup.node), format_(format.get()), codec_(setup, format, topic) {}

bool KeyCodec::encode_again(Value key, ByteView& out) {
  OptionalBytes bytes;
  if (!codec_.encode(key, bytes)) return false;
  ASSERT(bytes.has_value());
  out = concatenate(context_, {*bytes});
  return true;
}

// The windowed keys of Kafka Streams: the key, then a session's end, then the start. Other windows have no
// end in the key; it follows from their size.
ByteView KeyCodec::append_window(ByteView key, Window window) {
  const auto start = big_endian(window.start_ms);
  if (node_.windows.kind != WindowKind::session) return concatenate(context_, {key, start});
  return concatenate(context_, {key, big_endian(window.end_ms), start});
}

bool KeyCodec::split_window(ByteView& key, Window& out) {
  const bool session = node_.windows.kind == WindowKind::session;
  const size_t size = key_suffix_bytes(node_.windows.kind);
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
  for (const ByteView part : parts) next = copy_short(next, part.data(), part.size());
  return result;
}

Error too_late() {
  return {ErrorCode::invalid_record,
          "the record is too late for its window; a GRACE PERIOD says how long windows stay open, and drops "
          "later records"};
}

Error invalid_time(int64_t time_ms) {
  return {ErrorCode::invalid_record, fmt::format("the timestamp {} is out of range", time_ms)};
}

}  // namespace millrace::streams
