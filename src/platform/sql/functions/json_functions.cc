// Functions of JSON in strings. Results are cut out of the text, so that numbers keep all their digits.
#include <charconv>
#include <cmath>
#include "base/text.h"
#include "platform/serde/json_codec.h"
#include "platform/sql/expression/cast.h"
#include "platform/sql/expression/decimals.h"
#include "platform/sql/expression/values.h"
#include "platform/sql/functions/built_in.h"

namespace millrace::sql {
namespace {

struct JsonCache {
  std::unique_ptr<serde::Decoder> decoder = serde::schemaless_json_decoder();
  std::string out;
};

/// Nothing if `text` is not JSON.
std::optional<Value> decode_json_text(FunctionCall& call, std::string_view text) {
  const auto value = call.cache<JsonCache>().decoder->decode(as_bytes(text), call.arena());
  if (!value || !call.context().charge_for(*value)) return std::nullopt;
  return *value;
}

/// Removes a whole string or one other character from valid JSON.
std::string_view take_json_token(std::string_view& json) {
  size_t last = 0;
  if (json[0] == '"') {
    for (last = 1; last < json.size() && json[last] != '"';) last += json[last] == '\\' ? 2u : 1u;
  }
  const std::string_view token = json.substr(0, last + 1);
  json.remove_prefix(token.size());
  return token;
}

/// The argument without white space. Invalid JSON fails the call and gives the empty text.
std::string_view compact_json(FunctionCall& call, size_t argument) {
  std::string_view json = call.text(argument);
  if (!decode_json_text(call, json)) {
    call.fail("the text is not valid JSON");
    return "";
  }
  const auto compact = call.arena().allocate(json.size());
  auto end = compact.begin();
  while (!json.empty()) {
    const ByteView token = as_bytes(take_json_token(json));
    if (token[0] > ' ') end = std::copy(token.begin(), token.end(), end);
  }
  return as_text({compact.begin(), end});
}

/// The content of a JSON string; other JSON is unchanged.
Value unquote_json(FunctionCall& call, std::string_view json) {
  if (!json.starts_with('"')) return Value::string(json);
  if (json.find('\\') == json.npos) return Value::string(json.substr(1, json.size() - 2));
  return decode_json_text(call, json).value_or(Value());
}

/// The texts of the items of a compact array, or the names and texts of the members of an object.
std::span<Value> json_children(FunctionCall& call, std::string_view json) {
  ValueList children(call.context());
  json.remove_prefix(1);
  const char* start = json.data();
  for (int depth = 0; !json.empty();) {
    const std::string_view child(start, json.data());
    const char c = take_json_token(json)[0];
    depth += (c == '[' || c == '{') - (c == ']' || c == '}');
    if (depth < 0 ? child.empty() : depth > 0 || (c != ',' && c != ':')) continue;
    children.add(c == ':' ? unquote_json(call, child) : Value::string(child));
    start = json.data();
  }
  return call.context().failed() ? std::span<Value>() : children.values();
}

/// Removes .name, [0] or ['name'] from a JSONPath and returns the name or index; NULL if it is malformed.
Value take_path_step(std::string_view& path) {
  if (!take_prefix(path, "[")) {
    take_prefix(path, ".");
    if (path.starts_with('[')) return take_path_step(path);
    const std::string_view name = path.substr(0, path.find_first_of(".["));
    path.remove_prefix(name.size());
    return name.empty() || name == "*" ? Value() : Value::string(name);
  }
  Value step;
  if (const char* quote = path.data(); take_prefix(path, "'") || take_prefix(path, "\"")) {
    step = Value::string(take_until(path, *quote));
  } else {
    uint32_t index = 0;
    const auto [end, error] = std::from_chars(path.data(), path.data() + path.size(), index);
    if (error == std::errc()) step = Value::integer(index);
    path.remove_prefix(static_cast<size_t>(end - path.data()));
  }
  return take_prefix(path, "]") ? step : Value();
}

Value extract_json_field(FunctionCall& call) {
  std::string_view json = compact_json(call, 0), path = call.text(1);
  take_prefix(path, "$");
  while (!path.empty()) {
    const Value step = take_path_step(path);
    if (step.is_null()) return call.fail("the path must have a form like $.a[0]['b c']");
    if (json.starts_with('{')) {
      const Value* member = find_in_map(json_children(call, json), step);
      if (member == nullptr) return {};
      json = member->as_string();
      continue;
    }
    if (!json.starts_with('[')) return {};
    const auto items = json_children(call, json);
    size_t index = items.size();
    if (step.kind() == serde::Kind::integer) {
      index = static_cast<size_t>(step.as_integer());
    } else if (const auto name = step.as_string(); name.find_first_not_of("0123456789") == name.npos) {
      std::from_chars(name.data(), name.data() + name.size(), index);  // $.a.0
    }
    if (index >= items.size()) return {};
    json = items[index].as_string();
  }
  return json == "null" ? Value() : unquote_json(call, json);
}

Value json_items(FunctionCall& call) {
  const std::string_view json = compact_json(call, 0);
  return json.starts_with('[') ? Value::array(json_children(call, json)) : Value();
}

Value json_array_length(FunctionCall& call) {
  const Value items = json_items(call);
  return items.is_null() ? items : count_value(items.items().size());
}

Value json_records(FunctionCall& call) {
  const std::string_view json = compact_json(call, 0);
  return json.starts_with('{') ? make_map(json_children(call, json), call.arena()) : Value();
}

Value is_json_string(FunctionCall& call) {
  return Value::boolean(!call[0].is_null() && decode_json_text(call, call.text(0)));
}

Value json_array_contains(FunctionCall& call) {
  const auto comparable = [&](Value value) {
    if (value.kind() == serde::Kind::integer) return Value::decimal(value.as_integer(), 0);
    const bool finite = value.kind() == serde::Kind::real && std::isfinite(value.as_real());
    return finite ? real_to_decimal(value.as_real(), call.context()) : value;
  };
  const Value array = call[0].is_null() ? Value() : decode_json_text(call, call.text(0)).value_or(Value());
  if (array.kind() != serde::Kind::array) return Value::boolean(false);
  const Value wanted = comparable(call[1]);
  for (const Value item : array.items()) {
    if (equal_values(comparable(item), wanted)) return Value::boolean(true);
  }
  return Value::boolean(false);
}

Value json_concat(FunctionCall& call) {
  const auto parts = call.arena().values(call.size());
  bool objects = true;
  for (size_t i = 0; i < parts.size(); ++i) {
    parts[i] = Value::string(compact_json(call, i));
    objects = objects && parts[i].as_string().starts_with('{');
  }
  ValueList all(call.context());
  for (Value& part : parts) {
    const bool opened = objects || part.as_string().starts_with('[');
    for (const Value child : opened ? json_children(call, part.as_string()) : std::span<Value>(&part, 1))
      all.add(child);
  }
  if (call.context().failed()) return {};
  const auto items = (objects ? make_map(all.values(), call.arena()) : Value::array(all.values())).items();
  std::string& out = call.cache<JsonCache>().out.assign(1, objects ? '{' : '[');
  for (size_t i = 0; i < items.size(); ++i) {
    if (i > 0) out += ',';
    if (objects) serde::append_json_string(items[i++].as_string(), out);
    out.append(objects ? ":" : "").append(items[i].as_string());
  }
  return call.copy_result(out.append(objects ? "}" : "]"));
}

/// A value that needs no schema to be written: dates and keys are strings, and a STRUCT is a map.
Value self_describing(const SqlType& type, Value value, RowContext& context) {
  if (type.is_temporal()) return cast_value(value, type, TypeId::string, context);
  if (value.is_null() || !type.is_nested()) return value;
  const bool named = type.id() == TypeId::structure;
  const auto items = context.arena.values(value.items().size() * (named ? 2 : 1));
  for (size_t i = 0, filled = 0; i < value.items().size(); ++i) {
    if (named) items[filled++] = Value::string(type.fields()[i].name);
    items[filled++] = type.id() == TypeId::map && i % 2 == 0
                          ? cast_value(value[i], type.key(), TypeId::string, context)
                          : self_describing(type.type_of_item(i), value[i], context);
  }
  return type.id() == TypeId::array ? Value::array(items) : Value::map(items);
}

Value to_json_string(FunctionCall& call) {
  const SqlType& type = call.binding().types[0];
  if (!call.context().charge(text_cost(type, call[0]))) return {};
  std::string& out = call.buffer();
  const Status written = serde::append_json(self_describing(type, call[0], call.context()), out);
  if (!written) call.fail(written.error().message);
  return call.copy_result(out);
}

}  // namespace

void add_json_functions(FunctionRegistry& registry) {
  const FunctionGroup json{registry, "JSON"};
  json.add("EXTRACTJSONFIELD(json STRING, path STRING) STRING",
           "The value at a path such as $.a[0].b: a string without its quotes, anything else as JSON. NULL "
           "if the value is missing or null.",
           extract_json_field);
  json.add("IS_JSON_STRING(text STRING) BOOLEAN", "Whether the text is JSON; false for NULL.",
           {.body = is_json_string, .takes_null = true});
  json.add("JSON_ARRAY_CONTAINS(json STRING, item SCALAR) BOOLEAN",
           "Whether the text is an array with this item, which can be NULL.",
           {.body = json_array_contains, .takes_null = true});
  json.add("JSON_ARRAY_LENGTH(json STRING) INTEGER", "The number of items; NULL unless it is an array.",
           json_array_length);
  json.add("JSON_ITEMS(json STRING) ARRAY<STRING>", "Each item as JSON; NULL unless it is an array.",
           json_items);
  json.add("JSON_KEYS(json STRING) ARRAY<STRING>", "The names of the members; NULL unless it is an object.",
           [](FunctionCall& call) { return map_column(json_records(call), 0, call.arena()); });
  json.add("JSON_RECORDS(json STRING) MAP<STRING, STRING>",
           "Each member as JSON; NULL unless it is an object.", json_records);
  json.add("JSON_CONCAT(first STRING, others STRING...) STRING",
           "Merges objects; the last member of a name wins. Any other arguments give one array.",
           json_concat);
  json.add("TO_JSON_STRING(value ANY) STRING",
           "The value as JSON, also NULL. Dates and times become ISO 8601 strings, bytes base64.",
           {.body = to_json_string, .takes_null = true});
}

}  // namespace millrace::sql
