// libprotobuf's converter describes the whole type again for each message, and searches its fields one by one. So it
// only gets the well-known types, such as Timestamp and Any, which have notations of their own.
#include "platform/serde/protobuf/json_mapping.h"

#include <fmt/format.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver_util.h>

#include <cmath>
#include <unordered_map>
#include <unordered_set>

#include "base/strings/text.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json/writer.h"
#include "platform/serde/protobuf/datum.h"
#include "platform/serde/protobuf/model.h"
#include "platform/serde/value_budget.h"
#include "security/crypto.h"

namespace millrace::serde::protobuf {
namespace {

using JsonField = pb::FieldDescriptor;

constexpr const char* kTypeHost = "type.googleapis.com";

// Calls one of libprotobuf's JSON converters as convert(resolver, type URL).
template <class Convert>
Status run_converter(const pb::Descriptor& type, Convert convert) try {
  const pb::LogSilencer silence;
  const std::unique_ptr<pb::util::TypeResolver> resolver(
      pb::util::NewTypeResolverForDescriptorPool(kTypeHost, type.file()->pool()));
  const pb::util::Status status = convert(resolver.get(), kTypeHost + ('/' + type.full_name()));
  if (status.ok()) return {};
  std::string_view why(status.message().data(), status.message().size());
  take_prefix(why, ": ");
  return bad_datum(take_until(why, '\n'));
} catch (const pb::FatalException& failure) {
  return bad_datum(failure.message());
}

bool is_well_known(const pb::Descriptor& type) {
  return type.well_known_type() != pb::Descriptor::WELLKNOWNTYPE_UNSPECIFIED;
}

bool is_wrapper(const pb::Descriptor& type) {
  return is_well_known(type) && type.file()->name() == "google/protobuf/wrappers.proto";
}

bool is_null_enum(const JsonField& field) {
  return field.enum_type() != nullptr && field.enum_type()->full_name() == "google.protobuf.NullValue";
}

/// Whether JSON's null is a value of the field's type. For other fields it means that they are not set.
bool has_null_value(const JsonField& field) {
  const pb::Descriptor* type = field.message_type();
  return type != nullptr ? type->well_known_type() == pb::Descriptor::WELLKNOWNTYPE_VALUE
                         : is_null_enum(field);
}

class MessagePrinter {
 public:
  explicit MessagePrinter(std::string& out) : out_(out), start_(out.size()) {}

  Status print(const pb::Message& message) {
    const pb::Descriptor& type = *message.GetDescriptor();
    if (is_wrapper(type)) return item(message, *type.field(0), 0);
    if (is_well_known(type)) return well_known(message);
    out_ += '{';
    for (int i = 0; i < type.field_count(); ++i) {
      const JsonField& field = *type.field(i);
      const bool has_default = field.containing_oneof() == nullptr && field.message_type() == nullptr;
      if (!has_default && !field.is_repeated() && !message.GetReflection()->HasField(message, &field))
        continue;
      separate();
      append_json_string(field.json_name(), out_);
      out_ += ':';
      const Status printed = field.is_map()        ? map(message, field)
                             : field.is_repeated() ? list(message, field)
                                                   : item(message, field, 0);
      if (!printed.ok()) return in_field(field.name(), printed.error());
    }
    out_ += '}';
    return {};
  }

 private:
  void separate() {
    if (out_.back() != '{' && out_.back() != '[') out_ += ',';
  }

  Status well_known(const pb::Message& message) {
    pb::util::JsonPrintOptions options;
    options.always_print_primitive_fields = true;
    std::string json;
    TRY(run_converter(
        *message.GetDescriptor(), [&](pb::util::TypeResolver* resolver, const std::string& url) {
          return pb::util::BinaryToJsonString(resolver, url, serialize_datum(message), &json, options);
        }));
    if (json.empty()) return bad_datum("the message cannot be represented in JSON");
    out_ += json;
    return {};
  }

  Status list(const pb::Message& message, const JsonField& field) {
    out_ += '[';
    for (int i = 0; i < message.GetReflection()->FieldSize(message, &field); ++i) {
      separate();
      TRY(item(message, field, i));
    }
    out_ += ']';
    return {};
  }

  Status map(const pb::Message& message, const JsonField& field) {
    const pb::Reflection* reflection = message.GetReflection();
    out_ += '{';
    for (const pb::Message* entry :
         pb::DynamicMapSorter::Sort(message, reflection->FieldSize(message, &field), reflection, &field)) {
      separate();
      const size_t key = out_.size();
      TRY(item(*entry, *field.message_type()->map_key(), 0));
      if (out_[key] != '"') out_.insert(key, 1, '"') += '"';
      out_ += ':';
      TRY(item(*entry, *field.message_type()->map_value(), 0));
    }
    out_ += '}';
    return {};
  }

  Status item(const pb::Message& message, const JsonField& field, int index) {
    if (out_.size() - start_ > JsonWriter::kTextBytesMax) return ValueBudget::error();
    const pb::Reflection& reflection = *message.GetReflection();
    if (field.message_type() != nullptr) {
      return print(field.is_repeated() ? reflection.GetRepeatedMessage(message, &field, index)
                                       : reflection.GetMessage(message, &field));
    }
    const Value value = is_null_enum(field) ? Value() : scalar_value(message, field, index, arena_);
    const auto end = std::back_inserter(out_);
    const JsonField::CppType type = field.cpp_type();
    if (type == JsonField::CPPTYPE_INT64)
      fmt::format_to(end, "\"{}\"", value.as_integer());
    else if (type == JsonField::CPPTYPE_UINT64)
      fmt::format_to(end, "\"{}\"", static_cast<uint64_t>(value.as_integer()));
    else if (type == JsonField::CPPTYPE_FLOAT && std::isfinite(value.as_real()))
      fmt::format_to(end, "{}", static_cast<float>(value.as_real()));
    else if (type == JsonField::CPPTYPE_DOUBLE && std::isfinite(value.as_real()))
      fmt::format_to(end, "{}", value.as_real());
    else
      return JsonWriter(out_).write(any_, value);
    return {};
  }

  std::string& out_;
  const size_t start_;
  const Schema any_{.type = Type::any};
  Arena arena_;
};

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
  if (json.kind() == Kind::integer)
    return std::in_range<T>(json.as_integer()) ? std::optional(json) : std::nullopt;
  const bool is_whole =
      json.kind() == Kind::real && std::trunc(json.as_real()) == json.as_real();  // 1.0, 1e3
  return parse_integer<T>(is_whole ? fmt::format("{:.0f}", json.as_real()) : number_text(json))
      .transform([](T number) { return Value::integer(static_cast<int64_t>(number)); });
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

/// The value for put_scalar(); nullopt if `json` is none of the field's type.
std::optional<Value> scalar_of(const JsonField& field, Value json, Arena& arena) {
  const bool is_text = json.kind() == Kind::string;
  switch (field.cpp_type()) {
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
      if (json.is_null() && is_null_enum(field)) return Value::integer(0);
      return integer_of<int32_t>(json).or_else([&] { return is_text ? std::optional(json) : std::nullopt; });
    default:
      if (!is_text) return std::nullopt;
      return field.type() == JsonField::TYPE_STRING ? json : bytes_of(std::string(json.as_string()), arena);
  }
}

class MessageFiller {
 public:
  MessageFiller(size_t json_bytes, Arena& arena) : budget_(json_bytes), arena_(arena) {}

  Status fill(pb::Message& message, Value json, int depth) {
    const pb::Descriptor& type = *message.GetDescriptor();
    if (depth > kMessageDepthMax) return bad_datum("messages are nested too deeply");
    // A dynamic message takes memory for all its fields.
    if (!budget_.take(static_cast<size_t>(type.field_count()), 0)) return ValueBudget::error();
    if (is_wrapper(type)) return item(message, *type.field(0), json, depth);
    if (is_well_known(type)) return well_known(message, json);
    if (json.kind() != Kind::map) return expected("an object", json);
    int next = 0;
    for (size_t i = 0; i < json.items().size(); i += 2) {
      const std::string_view name = json[i].as_string();
      // Members usually come in the order of the fields, which saves the search.
      const bool in_order = next < type.field_count() && type.field(next)->json_name() == name;
      const JsonField* field = in_order ? type.field(next) : find(type, name);
      const Status put = field != nullptr ? member(message, *field, json[i + 1], depth)
                                          : bad_datum(type.full_name() + " has no such field");
      if (!put.ok()) return in_field(name, put.error());
      next = field->index() + 1;
    }
    return {};
  }

 private:
  static Error expected(std::string_view what, Value json) {
    const std::string text = number_text(json);
    return bad_datum(fmt::format("expected {}, found {}", what,
                                 text.empty() ? kind_name(json.kind()) : bounded_text(text)));
  }

  const JsonField* find(const pb::Descriptor& type, std::string_view name) {
    auto& fields = names_[&type];
    if (fields.empty()) {
      for (int i = 0; i < type.field_count(); ++i) {
        fields[type.field(i)->json_name()] = type.field(i);
        fields.try_emplace(declared_name(*type.field(i)), type.field(i));
      }
    }
    const auto found = fields.find(name);
    return found != fields.end() ? found->second : nullptr;
  }

  static Status well_known(pb::Message& message, Value json) {
    std::string text;
    std::string binary;
    TRY(append_json(json, text));
    TRY(run_converter(*message.GetDescriptor(),
                      [&](pb::util::TypeResolver* resolver, const std::string& url) {
                        return pb::util::JsonToBinaryString(resolver, url, text, &binary);
                      }));
    return parse_datum(as_bytes(binary), message);
  }

  Status member(pb::Message& message, const JsonField& field, Value json, int depth) {
    if (json.is_null() && (field.is_repeated() || !has_null_value(field))) return {};
    TRY(check_oneof_is_free(message, field));
    if (field.is_map()) return map(message, field, json, depth);
    if (!field.is_repeated() || json.kind() != Kind::array) return item(message, field, json, depth);
    for (const Value each : json.items()) TRY(item(message, field, each, depth));
    return {};
  }

  Status map(pb::Message& message, const JsonField& field, Value json, int depth) {
    if (json.kind() != Kind::map) return expected("an object", json);
    std::unordered_set<std::string_view> keys;
    for (size_t i = 0; i < json.items().size(); i += 2) {
      if (!keys.insert(json[i].as_string()).second)
        return bad_datum(fmt::format("the key {} is repeated", bounded_text(json[i].as_string())));
      pb::Message& entry = *message.GetReflection()->AddMessage(&message, &field);
      TRY(item(entry, *field.message_type()->map_key(), json[i], depth + 1));
      TRY(item(entry, *field.message_type()->map_value(), json[i + 1], depth + 1));
    }
    return {};
  }

  Status item(pb::Message& message, const JsonField& field, Value json, int depth) {
    if (field.message_type() != nullptr) {
      const pb::Reflection& reflection = *message.GetReflection();
      return fill(field.is_repeated() ? *reflection.AddMessage(&message, &field)
                                      : *reflection.MutableMessage(&message, &field),
                  json, depth + 1);
    }
    const std::optional<Value> value = scalar_of(field, json, arena_);
    return value ? put_scalar(message, field, *value) : expected(field.type_name(), json);
  }

  ValueBudget budget_;
  Arena& arena_;
  /// By a field's name and by its name in JSON.
  std::map<const pb::Descriptor*, std::unordered_map<std::string_view, const JsonField*>> names_;
};

Status check_has_json_mapping(const File& file) {
  if (!file.redefines_well_known_types()) return {};
  return bad_datum("JSON is not supported for a schema that defines types in google.protobuf");
}

}  // namespace

Status datum_to_json(const File& file, const pb::Descriptor& type, ByteView data, std::string& out) {
  TRY(check_has_json_mapping(file));
  const std::unique_ptr<pb::Message> message = file.new_message(type);
  TRY(parse_datum(data, *message));
  // Not `data`: the parts of a message can be spread over it.
  TRY(check_json_form(type, as_bytes(serialize_datum(*message)), data.size()));
  return MessagePrinter(out).print(*message);
}

Status datum_from_json(const File& file, const pb::Descriptor& type, std::string_view json, Bytes& out) {
  TRY(check_has_json_mapping(file));
  Arena arena;
  TRY_ASSIGN(const Value untyped, schemaless_json_decoder()->decode(as_bytes(json), arena));
  const std::unique_ptr<pb::Message> message = file.new_message(type);
  TRY(MessageFiller(json.size(), arena).fill(*message, untyped, 1));
  const std::string data = serialize_datum(*message);
  TRY(check_required_fields(*message, data.size()));
  TRY(check_json_form(type, as_bytes(data), data.size()));
  out.insert(out.end(), data.begin(), data.end());
  return {};
}

}  // namespace millrace::serde::protobuf
