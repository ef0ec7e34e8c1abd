#include "platform/serde/framing.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/binary/endian.h"
#include "base/binary/varint.h"
#include "base/strings/hex.h"
#include "platform/serde/protobuf/protobuf.h"

namespace millrace::serde {
namespace {

constexpr uint8_t kIdMagic = 0;
constexpr uint8_t kGuidMagic = 1;
constexpr int32_t kMessageIndexesMax = 100;

void append_message_index(int64_t index, Bytes& out) {
  uint8_t buffer[kMaxVarint64];
  for (const uint8_t byte : ByteView(buffer, encode_varint(zigzag(index), buffer))) out.push_back(byte);
}

Result<int32_t> take_message_index(ByteView& in, int32_t max) {
  uint64_t raw = 0;
  const size_t size = decode_varint(in, kMaxVarint32, raw);
  if (size == 0 || unzigzag(raw) < 0 || unzigzag(raw) > max)
    return Error(ErrorCode::invalid_record, "malformed Protobuf message indexes");
  in = in.subspan(size);
  return static_cast<int32_t>(unzigzag(raw));
}

}  // namespace

std::string_view part_name(RecordPart part) {
  return part == RecordPart::key ? "key" : "value";
}

std::string_view schema_header_name(RecordPart part) {
  return part == RecordPart::key ? "__key_schema_id" : "__value_schema_id";
}

std::string tag_text(const SchemaTag& tag) {
  const Uuid* guid = std::get_if<Uuid>(&tag);
  if (guid == nullptr) return std::to_string(std::get<int32_t>(tag));
  return std::string(UuidText(guid->bytes).view());
}

void append_tag(const SchemaTag& tag, Format format, MessagePath message, Bytes& out) {
  if (const Uuid* guid = std::get_if<Uuid>(&tag)) {
    out.push_back(kGuidMagic);
    for (const uint8_t byte : guid->bytes) out.push_back(byte);
  } else {
    out.push_back(kIdMagic);
    for (const int shift : {24, 16, 8, 0})
      out.push_back(static_cast<uint8_t>(std::get<int32_t>(tag) >> shift));
  }
  if (format != Format::protobuf) return;
  // Confluent's framing writes the commonest path, the first message of the file, as a single 0.
  if (message.size() == 1 && message[0] == 0) message = {};
  append_message_index(std::ssize(message), out);
  for (const int32_t index : message) append_message_index(index, out);
}

Result<Frame> Frame::read(ByteView data, std::optional<ByteView> header) {
  const ByteView in = header.value_or(data);
  Frame frame;
  if (header) frame.untagged_data_ = data;
  if (in.size() > sizeof(int32_t) && in[0] == kIdMagic) {
    frame.tag_ = load_be<int32_t>(&in[1]);
    frame.after_tag_ = in.subspan(1 + sizeof(int32_t));
  } else if (in.size() > sizeof(Uuid) && in[0] == kGuidMagic) {
    std::copy_n(&in[1], sizeof(Uuid), frame.tag_.emplace<Uuid>().bytes.begin());
    frame.after_tag_ = in.subspan(1 + sizeof(Uuid));
  } else {
    return Error(ErrorCode::invalid_record,
                 header ? "malformed schema id header" : "no schema id (unknown magic byte, or too short)");
  }
  return frame;
}

Result<ByteView> Frame::payload(Format format, std::vector<int32_t>& message) const {
  message.clear();
  ByteView rest = after_tag_;
  if (format == Format::protobuf) {
    TRY_ASSIGN(const int32_t count, take_message_index(rest, kMessageIndexesMax));
    message.resize(static_cast<size_t>(count));
    for (int32_t& index : message) {
      TRY_ASSIGN(index, take_message_index(rest, INT32_MAX));
    }
  }
  return untagged_data_.value_or(rest);
}

Result<ByteView> Frame::payload(const ParsedSchema& schema, std::vector<int32_t>& message) const {
  TRY_ASSIGN(const ByteView datum, payload(schema.format(), message));
  settle_protobuf_message(schema, datum, message);
  return datum;
}

std::optional<SubjectStrategy> subject_strategy_from_name(std::string_view name) {
  // Kafka's settings have a Java class name. Without a dot, npos + 1 is 0.
  name.remove_prefix(name.rfind('.') + 1);
  if (name == "TopicNameStrategy") return SubjectStrategy::topic_name;
  if (name == "RecordNameStrategy") return SubjectStrategy::record_name;
  if (name == "TopicRecordNameStrategy") return SubjectStrategy::topic_record_name;
  return std::nullopt;
}

std::string subject_name(SubjectStrategy strategy, std::string_view topic, RecordPart part,
                         std::string_view record_name) {
  if (strategy == SubjectStrategy::record_name) return std::string(record_name);
  return fmt::format("{}-{}", topic, strategy == SubjectStrategy::topic_name ? part_name(part) : record_name);
}

}  // namespace millrace::serde
