#include "platform/serde/protobuf/datum.h"

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/wire_format.h>

#include "base/binary/varint.h"
#include "base/strings/utf8.h"
#include "platform/serde/value_budget.h"

namespace millrace::serde::protobuf {
namespace {

using Wire = pb::internal::WireFormatLite;

// Walks over an encoded message without building it. A dynamic message takes memory for all its fields, even
// if it is encoded in two bytes, so their number is limited in proportion to the input.
class WireCheck {
 public:
  WireCheck(size_t bytes, bool for_json) : budget_(bytes), for_json_(for_json) {}

  /// `type` is null for an unknown group. `group`: the field number that ends the message; 0: `in` ends it.
  Status message(const pb::Descriptor* type, ByteView& in, int depth = 1, int group = 0) {
    if (depth > kMessageDepthMax) return bad_datum("messages are nested too deeply");
    if (type != nullptr) TRY(charge(*type));
    const bool is_any = for_json_ && type != nullptr && type->full_name() == "google.protobuf.Any";
    ByteView any_parts[2];  // type URL and value
    while (!in.empty()) {
      TRY_ASSIGN(const uint64_t tag, varint(in, kMaxVarint32));
      const auto number = static_cast<int>(tag >> 3);
      const auto wire = static_cast<int>(tag & 7);
      if (number == 0) return malformed();
      if (wire == Wire::WIRETYPE_END_GROUP) return number == group ? Status() : malformed();
      const pb::FieldDescriptor* known = type == nullptr ? nullptr : find(*type, number);
      Result<ByteView> content = field(known, number, wire, in, depth);
      if (!content.ok()) return known ? in_field(known->name(), content.error()) : content.error();
      if (is_any && number <= 2) {
        if (any_parts[number - 1].data() != nullptr) return malformed();
        any_parts[number - 1] = *content;
      }
    }
    if (group != 0) return malformed();
    if (!is_any) return {};
    const std::string_view url = as_text(any_parts[0]);
    const std::string name(url.substr(url.rfind('/') + 1));
    return message(type->file()->pool()->FindMessageTypeByName(name), any_parts[1], depth + 1);
  }

 private:
  static Error malformed() { return bad_datum("malformed or truncated Protobuf data"); }

  static const pb::FieldDescriptor* find(const pb::Descriptor& type, int number) {
    const pb::FieldDescriptor* own = type.FindFieldByNumber(number);
    return own != nullptr ? own : type.file()->pool()->FindExtensionByNumber(&type, number);
  }

  static Result<uint64_t> varint(ByteView& in, size_t bytes_max) {
    uint64_t value = 0;
    const size_t size = decode_varint(in, bytes_max, value);
    if (size == 0) return malformed();
    in = in.subspan(size);
    return value;
  }

  static Result<ByteView> take(ByteView& in, uint64_t size) {
    if (size > in.size()) return malformed();
    return std::exchange(in, in.subspan(size)).first(size);
  }

  Status charge(const pb::Descriptor& type) {
    if (type.options().message_set_wire_format()) return bad_datum("MessageSet is not supported");
    const size_t cost = for_json_ ? json_form_cost(type) : static_cast<size_t>(type.field_count());
    return budget_.take(cost, 0) ? Status() : ValueBudget::error();
  }

  // Returns the content of a field that has a length.
  Result<ByteView> field(const pb::FieldDescriptor* known, int number, int wire, ByteView& in, int depth) {
    if (known != nullptr) {
      if (wire != pb::internal::WireFormat::WireTypeForFieldType(known->type()) &&
          !(known->is_packable() && wire == Wire::WIRETYPE_LENGTH_DELIMITED))
        return bad_datum(std::string("wrong wire type for ") + known->type_name());
      if (for_json_ && (known->is_extension() || wire == Wire::WIRETYPE_START_GROUP))
        return no_json_for_groups();
    }
    const pb::Descriptor* nested = known == nullptr ? nullptr : known->message_type();
    switch (wire) {
      case Wire::WIRETYPE_VARINT:
        TRY(varint(in, kMaxVarint64));
        return ByteView();
      case Wire::WIRETYPE_FIXED32:
        return take(in, 4);
      case Wire::WIRETYPE_FIXED64:
        return take(in, 8);
      case Wire::WIRETYPE_START_GROUP:
        TRY(message(nested, in, depth + 1, number));
        return ByteView();
      case Wire::WIRETYPE_LENGTH_DELIMITED:
        break;
      default:
        return malformed();
    }
    TRY_ASSIGN(const uint64_t size, varint(in, kMaxVarint32));
    TRY_ASSIGN(const ByteView content, take(in, size));
    if (known != nullptr && known->type() == known->TYPE_STRING && !is_utf8(content))
      return bad_datum("the string is not UTF-8");
    if (known != nullptr && known->is_map() && nested->map_value()->message_type() != nullptr)
      TRY(charge(*nested->map_value()->message_type()));  // an entry gets a value even if it has none
    if (ByteView rest = content; nested != nullptr) TRY(message(nested, rest, depth + 1));
    return content;
  }

  ValueBudget budget_;
  const bool for_json_;
};

}  // namespace

Error bad_datum(std::string_view why) {
  return {ErrorCode::invalid_record, std::string(why)};
}

Error no_json_for_groups() {
  return bad_datum("groups and extensions are not supported in JSON");
}

Error oneof_is_set(const pb::FieldDescriptor& field) {
  return bad_datum("another field of the oneof " + field.containing_oneof()->name() + " is set");
}

Status parse_datum(ByteView data, pb::Message& message) {
  if (data.size() > INT32_MAX) return bad_datum("the message is too large");
  ByteView rest = data;
  TRY(WireCheck(data.size(), false).message(message.GetDescriptor(), rest));
  if (!message.ParsePartialFromArray(data.data(), static_cast<int>(data.size())))
    return bad_datum("malformed Protobuf data");
  if (message.IsInitialized()) return {};
  // The list of all missing fields can be much larger than the record.
  constexpr size_t kExplainedBytesMax = 4096;
  return bad_datum("required fields are missing" +
                   (data.size() <= kExplainedBytesMax ? ": " + message.InitializationErrorString() : ""));
}

std::string serialize_datum(const pb::Message& message) {
  const pb::LogSilencer silence;  // it would report equal keys of a map
  std::string data;
  {
    pb::io::StringOutputStream sink(&data);
    pb::io::CodedOutputStream stream(&sink);
    stream.SetSerializationDeterministic(true);
    message.SerializePartialToCodedStream(&stream);
  }
  return data;
}

Status check_json_form(const pb::Descriptor& type, ByteView data, size_t stored_bytes) {
  return WireCheck(stored_bytes, true).message(&type, data);
}

size_t json_form_cost(const pb::Descriptor& type) {
  size_t cost = 0;
  for (int i = 0; i < type.field_count(); ++i) {
    const pb::FieldDescriptor& f = *type.field(i);
    const size_t text = f.cpp_type() == f.CPPTYPE_STRING ? f.default_value_string().size() : 0;
    cost += 2 + (f.json_name().size() + text) / sizeof(Value);
  }
  return cost;
}

}  // namespace millrace::serde::protobuf
