#include "platform/serde/avro/parser.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "platform/serde/avro/json_encoding.h"
#include "platform/serde/avro/names.h"
#include "platform/serde/avro/printer.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/document.h"

namespace millrace::serde::avro {

namespace {

constexpr size_t kNameBytesMax = 1024;
/// Types, fields, symbols, aliases and properties of a schema and its references.
constexpr size_t kPartsMax = 200'000;
/// Types can be nested more deeply than the text where they are used before their definition.
constexpr size_t kTypeDepthMax = 200;

/// `pattern` has one {} for `subject`, which comes from the schema text.
Error invalid(std::string_view pattern, std::string_view subject) {
  return {ErrorCode::parse_error, fmt::format(fmt::runtime(pattern), bounded_text(subject))};
}

Status check_identifier(std::string_view name) {
  if (name.size() > kNameBytesMax) return invalid("the name '{}' is too long", name);
  if (!name.empty() && (name[0] < '0' || name[0] > '9') && std::ranges::all_of(name, is_name_character))
    return {};
  return invalid("the name '{}' must start with a letter or _ and have only letters, digits and _", name);
}

/// Each part of a dotted name must be an identifier of ASCII characters.
bool is_strict_name(std::string_view name) {
  if (name.ends_with('.') || std::ranges::any_of(name, [](char c) { return (c & 0x80) != 0; })) return false;
  do {
    if (!check_identifier(take_until(name, '.')).ok()) return false;
  } while (!name.empty());
  return true;
}

/// Java takes any string as the default of these types.
bool takes_any_string(const Schema& type) {
  if (type.type == Type::variant)
    return std::ranges::any_of(type.fields,
                               [](const Field& branch) { return takes_any_string(*branch.schema); });
  return type.type == Type::bytes || type.type == Type::fixed || type.type == Type::enumeration;
}

std::string qualified(std::string_view name, std::string_view space) {
  // A leading dot names the null namespace.
  if (name.rfind('.') == 0) return std::string(name.substr(1));
  return space.empty() || name.contains('.') ? std::string(name) : fmt::format("{}.{}", space, name);
}

Result<std::string> required_string(const Json& json, std::string_view key) {
  if (auto text = string_member(json, key)) return std::move(*text);
  return invalid("\"{}\" is missing or is not a string", key);
}

Result<const Json*> required_array(const Json& json, std::string_view key) {
  if (const Json* array = find_member(json, key); array != nullptr && array->is_array()) return array;
  return invalid("\"{}\" is missing or is not an array", key);
}

/// The specification demands that an invalid logical type is ignored.
void set_logical_type(const Json& json, Schema& schema) {
  const Logical logical = logical_named(string_member(json, "logicalType").value_or(""), schema);
  if (logical == Logical::decimal) {
    const int64_t precision = integer_member(json, "precision").value_or(0);
    const int64_t scale =
        integer_member(json, "scale").value_or(find_member(json, "scale") != nullptr ? -1 : 0);
    // The most digits that a signed number of this size holds (Avro specification, "Decimal").
    const int64_t room = schema.type == Type::fixed
                             ? static_cast<int64_t>(std::log10(2.0) * (8.0 * schema.size - 1))
                             : INT32_MAX;
    if (precision < 1 || precision > room || scale < 0 || scale > precision) return;
    if (scale > kDecimalDigitsMax || std::cmp_greater(schema.size, kDecimalDigitsMax)) return;
    schema.precision = static_cast<int32_t>(precision);
    schema.scale = static_cast<int16_t>(scale);
  }
  schema.logical = logical;
}

Value untyped_value(const Json& json, Arena& arena) {
  if (json.is_null()) return {};
  if (json.is_boolean()) return Value::boolean(json.get<bool>());
  if (json.is_string()) return arena.string(json.get_ref<const std::string&>());
  if (json.is_number()) {
    const bool huge = json.is_number_unsigned() && !std::in_range<int64_t>(json.get<uint64_t>());
    return huge || json.is_number_float() ? Value::real(json.get<double>())
                                          : Value::integer(json.get<int64_t>());
  }
  std::vector<Value> items;
  for (auto item = json.begin(); item != json.end(); ++item) {
    if (json.is_object()) items.push_back(arena.string(item.key()));
    items.push_back(untyped_value(*item, arena));
  }
  return json.is_object() ? Value::map(arena.copy(items)) : Value::array(arena.copy(items));
}

/// Whether two definitions have the same encoding, given that the named types in them do.
bool same_layout(const Schema& a, const Schema& b, bool top) {
  if (a.type != b.type || a.name != b.name || a.size != b.size) return false;
  if (is_named(a.type) && !top) return true;
  if (a.element != nullptr) return same_layout(*a.element, *b.element, false);
  return std::ranges::equal(a.fields, b.fields, [](const Field& x, const Field& y) {
    return x.name == y.name && (x.schema == nullptr || same_layout(*x.schema, *y.schema, false));
  });
}

bool same_properties(const std::vector<Property>& a, const std::vector<Property>& b) {
  if (a.size() != b.size()) return false;
  std::map<std::string_view, std::string_view> values;
  for (const auto& [key, json] : a) values[key] = json;
  for (const auto& [key, json] : b) {
    if (values[key] != json) return false;
  }
  return true;
}

/// Whether `again` repeats `first`, apart from documentation and aliases. `first` can be incomplete.
bool same_definition(const Schema& first, const Schema& again) {
  const auto same_part = [](const Schema* a, const Schema* b) {
    return a == b || (a != nullptr && b != nullptr && !is_named(a->type) && same_definition(*a, *b));
  };
  return first.type == again.type && first.size == again.size && same_part(first.element, again.element) &&
         same_properties(first.properties, again.properties) &&
         std::ranges::equal(first.fields, again.fields, [&](const Field& a, const Field& b) {
           return a.name == b.name && same_part(a.schema, b.schema) &&
                  same_properties(a.properties, b.properties);
         });
}

class SchemaParser {
 public:
  Result<Document> parse(std::string_view text, std::span<const Reference> references) {
    for (const Reference& reference : references) {
      if (const auto parsed = parse_text(reference.text); !parsed) {
        return Error(parsed.code(), fmt::format("reference {}: {}", reference.name, parsed.error().message));
      }
      document_.imported.merge(defined_);
    }
    document_.flaw = {};  // the references are stored already
    TRY_ASSIGN(document_.root, parse_text(text));
    return std::move(document_);
  }

 private:
  struct PendingDefault {
    Schema* record;
    size_t index;
    const Json* json;
  };

  Result<const Schema*> parse_text(std::string_view text) {
    if (trim(text).starts_with("syntax"))
      return Error(ErrorCode::parse_error, "this is not Avro: a .proto file needs the schemaType PROTOBUF");
    TRY_ASSIGN(const Json json, parse_json(text, {.allow_comments = true}));
    text_ = &json;
    definitions_.reset();
    TRY_ASSIGN(const Schema* root, parse_type(json, ""));
    // Defaults come last, because they can be of a record that was still incomplete.
    Arena& arena = document_.pool.arena();
    for (const PendingDefault& pending : std::exchange(defaults_, {})) {
      Field& field = pending.record->fields[pending.index];
      const auto value = read_default(*field.schema, untyped_value(*pending.json, arena), arena, budget_);
      if (budget_.exhausted()) return Error(ErrorCode::limit_exceeded, "the default values are too large");
      // A default that does not fit its type is no error here. The field then counts as having none.
      if (value) field.default_value = *value;
      if (!value && document_.flaw.ok() && !(pending.json->is_string() && takes_any_string(*field.schema))) {
        document_.flaw = in_field(
            field.name, invalid("the default {} does not fit the field's type", dump_json(*pending.json)));
      }
    }
    return root;
  }

  void note_name(const std::string& name) {
    if (document_.flaw.ok() && !is_strict_name(name))
      document_.flaw = invalid(
          "each part of the name '{}' must start with A-Z, a-z or _ and have only those and digits", name);
  }

  /// Lists the named types that `json` defines.
  void find_definitions(const Json& json, std::string_view space) {
    if (json.is_array()) {
      for (const Json& item : json) find_definitions(item, space);
    }
    std::string full;
    if (find_member(json, "fields") || find_member(json, "symbols") || find_member(json, "size")) {
      full = qualified(string_member(json, "name").value_or(""),
                       string_member(json, "namespace").value_or(std::string(space)));
      if (full.size() > kNameBytesMax || !count_parts(1 + full.size() / 128).ok()) return;
      definitions_->try_emplace(full, &json, space);
      space = namespace_of(full);
    }
    for (const char* key : {"type", "fields", "items", "values"}) {
      if (const Json* member = find_member(json, key)) find_definitions(*member, space);
    }
  }

  Status count_parts(size_t count) {
    parts_ += count;
    if (parts_ <= kPartsMax) return {};
    return Error(ErrorCode::limit_exceeded, "the schema has too many types, fields, symbols or properties");
  }

  /// Long names count more, because each use repeats a namespace that the text has only once.
  Result<std::string> full_name(std::string_view name, std::string_view space) {
    std::string full = qualified(name, space);
    if (full.size() > kNameBytesMax) return invalid("the name '{}' is too long", full);
    if (full.starts_with('.')) return invalid("the namespace of '{}' starts with a dot", full);
    TRY(count_parts(full.size() / 128));
    return full;
  }

  Result<const Schema*> parse_type(const Json& json, std::string_view space) {
    TRY(count_parts(1));
    if (depth_ == kTypeDepthMax) return Error(ErrorCode::limit_exceeded, "the types are nested too deeply");
    ++depth_;
    Result<const Schema*> type = parse_nested_type(json, space);
    --depth_;
    return type;
  }

  Result<const Schema*> parse_nested_type(const Json& json, std::string_view space) {
    if (json.is_string()) return look_up(json.get_ref<const std::string&>(), space);
    if (json.is_array()) return parse_union(json, space);
    if (!json.is_object()) return invalid("{} is not a type", dump_json(json));
    TRY_ASSIGN(const std::string keyword, required_string(json, "type"));
    Schema* schema = document_.pool.add({});
    if (const auto primitive = primitive_named(keyword)) {
      schema->type = *primitive;
    } else if (keyword == "array") {
      schema->type = Type::array;
      TRY_ASSIGN(schema->element, parse_member(json, "items", space));
    } else if (keyword == "map") {
      schema->type = Type::map;
      schema->key = document_.pool.primitive(Type::string);
      TRY_ASSIGN(schema->element, parse_member(json, "values", space));
    } else if (keyword == "record" || keyword == "error" || keyword == "enum" || keyword == "fixed") {
      schema->type = keyword == "enum" ? Type::enumeration : keyword == "fixed" ? Type::fixed : Type::record;
      if (keyword == "error") schema->properties.push_back({"type", "\"error\""});
      TRY(parse_named(json, space, *schema));
    } else {
      return look_up(keyword, space);
    }
    schema->doc = string_member(json, "doc");
    TRY(add_properties(json, kTypeAttributes, schema->properties));
    set_logical_type(json, *schema);
    // Like Java, accept a definition that repeats an earlier one.
    const Schema* first = is_named(schema->type) ? names_.at(schema->name) : schema;
    if (first == schema || same_definition(*first, *schema)) return first;
    return invalid("the type '{}' is defined twice, in different ways", schema->name);
  }

  Result<const Schema*> parse_member(const Json& json, std::string_view key, std::string_view space) {
    const Json* member = find_member(json, key);
    if (member == nullptr) return invalid("\"{}\" is missing", key);
    return parse_type(*member, space);
  }

  Result<const Schema*> look_up(const std::string& name, std::string_view space) {
    if (const auto primitive = primitive_named(name)) return document_.pool.primitive(*primitive);
    TRY_ASSIGN(const std::string full, full_name(name, space));
    auto found = names_.find(full);
    // A name without a dot can also mean a type of the null namespace.
    if (found == names_.end()) found = names_.find(name);
    if (found != names_.end()) return found->second;
    // As in Java, the definition may follow. It is read now, and counts as repeated where it stands.
    if (!definitions_) {
      definitions_.emplace();
      find_definitions(*text_, "");
    }
    const auto later = definitions_->extract(definitions_->contains(full) ? full : name);
    if (later.empty()) return invalid("the type '{}' is not defined in the schema or in a reference", name);
    return parse_type(*later.mapped().first, later.mapped().second);
  }

  Result<const Schema*> parse_union(const Json& json, std::string_view space) {
    Schema* schema = document_.pool.add({.type = Type::variant});
    std::set<std::string_view> labels;
    for (const Json& item : json) {
      TRY_ASSIGN(const Schema* branch, parse_type(item, space));
      if (branch->type == Type::variant) return invalid("a union contains the union {}", dump_json(item));
      if (!labels.insert(label_of(*branch)).second)
        return invalid("a union has '{}' twice", label_of(*branch));
      schema->fields.push_back({.schema = branch});
    }
    return schema;
  }

  // A namespace can have any characters: older Java versions allowed that, and such schemas are registered.
  Status parse_named(const Json& json, std::string_view space, Schema& schema) {
    TRY_ASSIGN(const std::string name, required_string(json, "name"));
    TRY(check_identifier(simple_name(name)));
    TRY_ASSIGN(schema.name, full_name(name, string_member(json, "namespace").value_or(std::string(space))));
    if (primitive_named(schema.name)) return invalid("'{}' is the name of a primitive type", name);
    note_name(schema.name);
    const Schema* earlier = nullptr;  // in a reference
    // The name is known before the fields are read, so that they can refer to it. A definition replaces that
    // of a reference, but not an earlier one of the same text.
    if (const Schema*& known = names_[schema.name]; !defined_.contains(known)) {
      earlier = std::exchange(known, &schema);
      defined_.insert(&schema);
    }
    TRY_ASSIGN(schema.aliases, parse_aliases(json, namespace_of(schema.name)));
    for (const std::string& alias : schema.aliases) note_name(alias);
    if (schema.type == Type::fixed) {
      const int64_t size = integer_member(json, "size").value_or(-1);
      if (size < 0 || size > INT32_MAX) return invalid("the fixed '{}' has no valid \"size\"", name);
      schema.size = static_cast<uint32_t>(size);
    } else {
      TRY(schema.type == Type::record ? parse_fields(json, schema) : parse_symbols(json, schema));
    }
    std::set<std::string_view> seen;
    for (const Field& field : schema.fields) {
      TRY(check_identifier(field.name));
      note_name(field.name);
      if (!seen.insert(field.name).second)
        return invalid("the field or symbol '{}' occurs twice", field.name);
    }
    if (earlier != nullptr && !same_layout(*earlier, schema, true))
      return invalid("a reference defines the type '{}' differently", schema.name);
    return {};
  }

  Status parse_symbols(const Json& json, Schema& schema) {
    TRY_ASSIGN(const Json* symbols, required_array(json, "symbols"));
    TRY(count_parts(symbols->size()));
    schema.fields.reserve(symbols->size());
    for (const Json& symbol : *symbols) {
      if (!symbol.is_string()) return invalid("the symbol {} is not a string", dump_json(symbol));
      schema.fields.push_back(
          {.name = symbol.get<std::string>(), .number = static_cast<int32_t>(schema.fields.size())});
    }
    if (const auto fallback = string_member(json, "default")) {
      if (!schema.find(*fallback)) return invalid("the default '{}' is not a symbol of its enum", *fallback);
      schema.default_value = document_.pool.arena().string(*fallback);
    }
    return {};
  }

  Status parse_fields(const Json& json, Schema& record) {
    TRY_ASSIGN(const Json* fields, required_array(json, "fields"));
    TRY(count_parts(fields->size()));
    record.fields.resize(fields->size());
    for (size_t i = 0; i < fields->size(); ++i) {
      const Json& item = (*fields)[i];
      Field& field = record.fields[i];
      TRY_ASSIGN(field.name, required_string(item, "name"));
      if (auto status = parse_field(item, namespace_of(record.name), field); !status)
        return in_field(field.name, status.error());
      if (const Json* value = find_member(item, "default")) defaults_.push_back({&record, i, value});
    }
    return {};
  }

  Status parse_field(const Json& json, std::string_view space, Field& field) {
    TRY_ASSIGN(field.schema, parse_member(json, "type", space));
    TRY_ASSIGN(field.aliases, parse_aliases(json, ""));
    field.doc = string_member(json, "doc");
    const std::string order = lower_case(string_member(json, "order").value_or("ascending"));
    if (order == "descending" || order == "ignore") {
      field.properties.push_back({"order", dump_json(order)});
    } else if (order != "ascending") {
      return invalid("the order '{}' is not ascending, descending or ignore", order);
    }
    return add_properties(json, kFieldAttributes, field.properties);
  }

  Result<std::vector<std::string>> parse_aliases(const Json& json, std::string_view space) {
    std::vector<std::string> aliases;
    if (find_member(json, "aliases") == nullptr) return aliases;
    TRY_ASSIGN(const Json* items, required_array(json, "aliases"));
    TRY(count_parts(items->size()));
    std::set<std::string> seen;
    for (const Json& item : *items) {
      if (!item.is_string()) return invalid("the alias {} is not a string", dump_json(item));
      TRY_ASSIGN(std::string alias, full_name(item.get_ref<const std::string&>(), space));
      if (seen.insert(alias).second) aliases.push_back(std::move(alias));
    }
    return aliases;
  }

  Status add_properties(const Json& json, std::span<const std::string_view> reserved,
                        std::vector<Property>& properties) {
    for (const auto& [key, value] : json.get_ref<const Json::object_t&>()) {
      if (!std::ranges::contains(reserved, key)) properties.push_back({key, property_text(value)});
    }
    return count_parts(properties.size());
  }

  Document document_;
  std::map<std::string, const Schema*> names_;
  std::set<const Schema*> defined_;  // by the current text
  std::vector<PendingDefault> defaults_;
  ValueBudget budget_{0, 5 * kPartsMax};  // of all defaults
  size_t parts_ = 0;
  size_t depth_ = 0;
  const Json* text_ = nullptr;
  /// Those of text_, by name, each with the namespace around it. Made when a name is unknown.
  std::optional<std::map<std::string, std::pair<const Json*, std::string>>> definitions_;
};

}  // namespace

Result<Document> parse_document(std::string_view text, std::span<const Reference> references) {
  return SchemaParser().parse(text, references);
}

}  // namespace millrace::serde::avro
