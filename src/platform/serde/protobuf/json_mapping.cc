// From JSON to an encoded message, without building the message. Equal keys of records need equal bytes, so the result
// is that of serialize_datum().
#include "platform/serde/protobuf/json_mapping.h"

#include <fmt/format.h>

#include <bit>
#include <cmath>

#include "base/binary/varint.h"
#include "base/strings/text.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/protobuf/datum.h"
#include "platform/serde/protobuf/json_well_known.h"
#include "platform/serde/value_budget.h"
#include "security/crypto.h"

namespace millrace::serde::protobuf {
namespace {

using JsonField = pb::FieldDescriptor;

/// The text of a number, which JSON may have with or without quotes. Empty for other values.
std::string number_text(Value json) {
  switch (json.kind()) {
    case Kind::integer:
      return fmt::to_string(json.as_integer());
    case Kind::real:
      return fmt::to_string(json.as_real());
    case Kind::decimal:
      return decimal_to_text(json);
    case Kind::string:
      return std::string(json.as_string());
    default:
      return "";
  }
}

template <std::integral T>
std::optional<Value> integer_of(Value json) {
  const auto as_value = [](T number) { return Value::integer(static_cast<int64_t>(number)); };
  if (json.kind() == Kind::integer)
    return std::in_range<T>(json.as_integer()) ? std::optional(json) : std::nullopt;
  if (json.kind() == Kind::string) return parse_integer<T>(json.as_string()).transform(as_value);
  const bool is_whole =
      json.kind() == Kind::real && std::trunc(json.as_real()) == json.as_real();  // 1.0, 1e3
  return parse_integer<T>(is_whole ? fmt::format("{:.0f}", json.as_real()) : number_text(json))
      .transform(as_value);
}

template <std::floating_point T>
std::optional<Value> real_of(Value json) {
  if (std::is_same_v<T, double> && json.kind() == Kind::real) return json;
  return parse_real<T>(number_text(json)).transform([](T number) {
    return Value::real(static_cast<double>(number));
  });
}

/// Both alphabets of base64 are allowed, with or without padding.
std::optional<Value> bytes_of(std::string text, Arena& arena) {
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  text.erase(text.find_last_not_of('=') + 1);
  return security::from_base64(text, security::Base64::url).transform([&](const Bytes& bytes) {
    return arena.bytes(bytes);
  });
}

/// The value as scalar_value() would return it; nullopt if `json` is none of the field's type.
std::optional<Value> scalar_of(const FieldLayout& field, Value json, Arena& arena) {
  const bool is_text = json.kind() == Kind::string;
  switch (JsonField::TypeToCppType(field.type)) {
    case JsonField::CPPTYPE_BOOL:
      if (is_text && (json.as_string() == "true" || json.as_string() == "false"))
        return Value::boolean(json.as_string() == "true");
      return json.kind() == Kind::boolean ? std::optional(json) : std::nullopt;
    case JsonField::CPPTYPE_INT32:
      return integer_of<int32_t>(json);
    case JsonField::CPPTYPE_INT64:
      return integer_of<int64_t>(json);
    case JsonField::CPPTYPE_UINT32:
      return integer_of<uint32_t>(json);
    case JsonField::CPPTYPE_UINT64:
      return integer_of<uint64_t>(json);
    case JsonField::CPPTYPE_FLOAT:
      return real_of<float>(json);
    case JsonField::CPPTYPE_DOUBLE:
      return real_of<double>(json);
    case JsonField::CPPTYPE_ENUM:
      if (json.is_null() && field.takes_null) return Value::integer(0);
      return integer_of<int32_t>(json).or_else([&] { return is_text ? std::optional(json) : std::nullopt; });
    default:
      if (!is_text) return std::nullopt;
      return field.type == JsonField::TYPE_STRING ? json : bytes_of(std::string(json.as_string()), arena);
  }
}

/// The field of google.protobuf.Value for `json`; nullopt for a number that a double would change.
std::optional<size_t> branch_of_value(Value json) {
  constexpr std::array kKinds{Kind::null, Kind::real, Kind::string, Kind::boolean, Kind::map, Kind::array};
  constexpr int64_t kExactMax = int64_t{1} << 53;
  const bool is_real =
      json.kind() == Kind::integer && json.as_integer() >= -kExactMax && json.as_integer() <= kExactMax;
  const auto found = std::ranges::find(kKinds, is_real ? Kind::real : json.kind());
  return found != kKinds.end() ? std::optional(static_cast<size_t>(found - kKinds.begin())) : std::nullopt;
}

class WireWriter {
 public:
  WireWriter(size_t json_bytes, Arena& arena, Bytes& out) : budget_(json_bytes), arena_(arena), out_(out) {}

  Status message(const MessageLayout& layout, Value json, int depth) {
    using enum MessageLayout::Notation;
    TRY(charge(layout, depth));
    if (layout.notation == object) return members(layout, json, depth);
    if (layout.notation == wrapper) return item(layout.fields[0], json, depth);
    if (layout.notation == json_object) return map(layout.fields[0], json, depth + 1);
    if (layout.notation == json_array && json.kind() == Kind::array)
      return list(layout.fields[0], json, depth);
    if (const auto branch = layout.notation == json_value ? branch_of_value(json) : std::nullopt)
      return item(layout.fields[*branch], json, depth);
    const std::string_view text = json.kind() == Kind::string ? json.as_string() : "";
    if (const std::optional<Time> time = layout.notation == timestamp  ? usual_timestamp(text)
                                         : layout.notation == duration ? usual_duration(text)
                                                                       : std::nullopt) {
      TRY(scalar(layout.fields[0], Value::integer(time->seconds)));
      return scalar(layout.fields[1], Value::integer(time->nanos));
    }
    is_standard_ = false;
    return well_known_from_json(*layout.descriptor, json, out_);
  }

  /// False if the bytes still have to be parsed, checked and serialized. That is left to libprotobuf in the rare cases:
  /// a field that is given twice or is missing, an unnamed number of a closed enum, and an Any, for example.
  bool is_standard(size_t bytes) const {
    // check_json_form() charges the value of a map's entry twice.
    return is_standard_ && ValueBudget(bytes).take(2 * cost_, 0);
  }

 private:
  struct Member {
    const FieldLayout* field;
    const Value* name;  // its value follows
  };

  static Error expected(std::string_view what, Value json) {
    const std::string text = number_text(json);
    return bad_datum(fmt::format("expected {}, found {}", what,
                                 text.empty() ? kind_name(json.kind()) : bounded_text(text)));
  }

  Status charge(const MessageLayout& layout, int depth) {
    if (depth > kMessageDepthMax) return bad_datum("messages are nested too deeply");
    if (layout.has_extensions) is_standard_ = false;
    cost_ += layout.cost;
    return budget_.take(layout.fields.size(), 0) ? Status() : ValueBudget::error();
  }

  /// Members usually come in the order of the fields, so `likely` saves the search.
  static const FieldLayout* find(const MessageLayout& layout, std::string_view name, size_t likely) {
    const FieldLayout* field = likely < layout.fields.size() ? &layout.fields[likely] : nullptr;
    if (field != nullptr && (field->json_name == name || field->declared_name == name)) return field;
    const auto found = layout.by_name.find(name);
    return found != layout.by_name.end() ? found->second : nullptr;
  }

  /// Pushes the members that set a field, in the order of the fields' numbers.
  Status push_members(const MessageLayout& layout, std::span<const Value> items) {
    const size_t first = stack_.size();
    const MutableByteView oneofs =
        arena_.allocate(static_cast<size_t>(layout.descriptor->real_oneof_decl_count()));
    std::ranges::fill(oneofs, uint8_t{0});
    size_t required = 0;
    for (size_t i = 0, next = 0; i < items.size(); i += 2) {
      const std::string_view name = items[i].as_string();
      const FieldLayout* field = find(layout, name, next);
      if (field == nullptr)
        return in_field(name, bad_datum(layout.descriptor->full_name() + " has no such field"));
      next = static_cast<size_t>(field - layout.fields.data()) + 1;
      if (items[i + 1].is_null() && (field->is_repeated || !field->takes_null)) continue;
      if (field->oneof >= 0 && std::exchange(oneofs[static_cast<size_t>(field->oneof)], uint8_t{1}) != 0)
        return in_field(name, oneof_is_set(*field->descriptor));
      if (field->is_required) ++required;
      stack_.push_back({field, &items[i]});
    }
    const std::span<Member> pushed(stack_.data() + first, stack_.size() - first);
    const auto number = [](const Member& member) { return member.field->number; };
    if (!std::ranges::is_sorted(pushed, {}, number)) std::ranges::stable_sort(pushed, {}, number);
    if (required < layout.required_fields) is_standard_ = false;
    if (std::ranges::adjacent_find(pushed, {}, number) != pushed.end()) is_standard_ = false;
    return {};
  }

  Status members(const MessageLayout& layout, Value json, int depth) {
    if (json.kind() != Kind::map) return expected("an object", json);
    const size_t first = stack_.size();
    TRY(push_members(layout, json.items()));
    for (size_t i = first, end = stack_.size(); i < end; ++i) {
      const auto [field, name] = stack_[i];
      const Status put = field->is_map        ? map(*field, name[1], depth + 1)
                         : field->is_repeated ? list(*field, name[1], depth)
                                              : item(*field, name[1], depth);
      if (!put.ok()) return in_field(name->as_string(), put.error());
    }
    stack_.resize(first);
    return {};
  }

  Status list(const FieldLayout& field, Value json, int depth) {
    const std::span<const Value> items =
        json.kind() == Kind::array ? json.items() : std::span<const Value>(&json, 1);
    if (items.empty()) return {};
    const size_t start = field.is_packed ? begin_sized(field) : 0;
    for (const Value each : items) TRY(item(field, each, depth));
    if (field.is_packed) end_sized(start);
    return {};
  }

  Status map(const FieldLayout& field, Value json, int depth) {
    if (json.kind() != Kind::map) return expected("an object", json);
    const FieldLayout& key = field.message->fields[0];
    std::vector<std::pair<Value, const Value*>> entries;
    entries.reserve(json.items().size() / 2);
    for (size_t i = 0; i < json.items().size(); i += 2) {
      const std::optional<Value> typed = scalar_of(key, json[i], arena_);
      if (!typed) return expected(key.descriptor->type_name(), json[i]);
      entries.emplace_back(*typed, &json.items()[i]);
    }
    std::ranges::sort(entries,
                      [&](const auto& a, const auto& b) { return is_lower_key(key, a.first, b.first); });
    for (size_t i = 0; i < entries.size(); ++i) {
      const auto [typed, name] = entries[i];
      if (i > 0 && typed == entries[i - 1].first)
        return bad_datum(fmt::format("the key {} is repeated", bounded_text(name->as_string())));
      TRY(charge(*field.message, depth));
      const size_t start = begin_sized(field);
      TRY(scalar(key, typed));
      TRY(item(field.message->fields[1], name[1], depth));
      end_sized(start);
    }
    return {};
  }

  Status item(const FieldLayout& field, Value json, int depth) {
    if (field.message == nullptr) {
      const std::optional<Value> value = scalar_of(field, json, arena_);
      return value ? scalar(field, *value) : expected(field.descriptor->type_name(), json);
    }
    if (field.wire == WireType::group) return no_json_for_groups();
    const size_t start = begin_sized(field);
    TRY(message(*field.message, json, depth + 1));
    end_sized(start);
    return {};
  }

  Status scalar(const FieldLayout& field, Value value) {
    uint64_t bits = 0;
    if (field.type == JsonField::TYPE_ENUM) {
      TRY_ASSIGN(bits, enum_bits(field, value));
    } else {
      bits = bits_of(field, value);
    }
    // A default may have to replace an earlier value of its field.
    if (bits == 0 && field.omits_default && is_standard_) return {};
    if (!field.is_packed) tag(field, field.wire);
    if (field.wire == WireType::varint || field.wire == WireType::sized) {
      varint(bits);
    } else {
      static_assert(std::endian::native == std::endian::little);
      const auto bytes = std::bit_cast<std::array<uint8_t, sizeof(bits)>>(bits);
      out_.insert(out_.end(), bytes.begin(), bytes.begin() + (field.wire == WireType::fixed32 ? 4 : 8));
    }
    if (field.wire == WireType::sized)
      out_.insert(out_.end(), value.as_bytes().begin(), value.as_bytes().end());
    return {};
  }

  /// For a string or bytes, the size.
  static uint64_t bits_of(const FieldLayout& field, Value value) {
    switch (field.type) {
      case JsonField::TYPE_STRING:
      case JsonField::TYPE_BYTES:
        return value.as_bytes().size();
      case JsonField::TYPE_BOOL:
        return value.as_boolean() ? 1 : 0;
      case JsonField::TYPE_FLOAT:
        return std::bit_cast<uint32_t>(static_cast<float>(value.as_real()));
      case JsonField::TYPE_DOUBLE:
        return std::bit_cast<uint64_t>(value.as_real());
      case JsonField::TYPE_SINT32:
      case JsonField::TYPE_SINT64:
        return zigzag(value.as_integer());
      default:
        return static_cast<uint64_t>(value.as_integer());
    }
  }

  Result<uint64_t> enum_bits(const FieldLayout& field, Value value) {
    const pb::EnumDescriptor& type = *field.descriptor->enum_type();
    if (value.kind() == Kind::integer) {
      if (field.is_closed_enum && type.FindValueByNumber(static_cast<int>(value.as_integer())) == nullptr)
        is_standard_ = false;
      return static_cast<uint64_t>(value.as_integer());
    }
    const std::string name(value.as_string());
    const pb::EnumValueDescriptor* symbol = type.FindValueByName(name);
    if (symbol == nullptr) return bad_datum("unknown enum symbol " + name);
    return static_cast<uint64_t>(int64_t{symbol->number()});
  }

  void varint(uint64_t number) {
    for (; number >= 0x80; number >>= 7) out_.push_back(static_cast<uint8_t>(number | 0x80));
    out_.push_back(static_cast<uint8_t>(number));
  }
  void tag(const FieldLayout& field, WireType wire) {
    varint(field.number << 3 | static_cast<uint32_t>(wire));
  }

  /// Leaves one byte for the size, and returns the position of the content.
  size_t begin_sized(const FieldLayout& field) {
    tag(field, WireType::sized);
    out_.push_back(0);
    return out_.size();
  }
  void end_sized(size_t start) {
    uint8_t size[kMaxVarint64] = {};
    const size_t count = encode_varint(out_.size() - start, size);
    out_[start - 1] = size[0];
    if (count > 1) out_.insert(out_.begin() + static_cast<ptrdiff_t>(start), size + 1, size + count);
  }

  ValueBudget budget_;
  Arena& arena_;
  Bytes& out_;
  fmt::basic_memory_buffer<Member, 256> stack_;  // the members of the unfinished messages
  size_t cost_ = 0;
  bool is_standard_ = true;
};

}  // namespace

Status datum_from_json(const File& file, const MessageLayout& layout, std::string_view json, Bytes& out) {
  Arena arena;
  TRY_ASSIGN(const Value untyped, schemaless_json_decoder()->decode(as_bytes(json), arena));
  const size_t start = out.size();
  if (out.capacity() < json.size()) out.reserve(start + json.size());
  WireWriter writer(json.size(), arena, out);
  TRY(writer.message(layout, untyped, 1));
  if (writer.is_standard(out.size() - start)) return {};

  const std::unique_ptr<pb::Message> message = file.new_message(*layout.descriptor);
  TRY(parse_datum(ByteView(out).subspan(start), *message));
  const std::string data = serialize_datum(*message);
  TRY(check_json_form(*layout.descriptor, as_bytes(data), data.size()));
  out.resize(start);
  out.insert(out.end(), data.begin(), data.end());
  return {};
}

}  // namespace millrace::serde::protobuf
