// Functions of JSON in strings. Results are cut out of the text, so that numbers keep all their digits.
#include <cmath>
#include "base/strings/text.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json/tokens.h"
#include "platform/sql/expression/cast.h"
#include "platform/sql/expression/decimals.h"
#include "platform/sql/expression/values.h"
#include "platform/sql/functions/built_in.h"

namespace millrace::sql {

/// The latest results of a row's JSON functions, so that several functions on one text parse it once. The texts of
/// a row do not change, so their addresses identify them.
struct ParsedJson {
  enum class Form : uint8_t { compact, compact_with_plain_numbers, children };
  struct Entry {
    std::string_view text{};
    Form form = Form::compact;
    Value result{};
  };

  /// `parse` gives NULL if it fails.
  template <class Parse>
  static Value remember(RowContext& row, std::string_view text, Form form, const Parse& parse) {
    if (row.parsed_json == nullptr)
      row.parsed_json = new (row.arena.values(sizeof(ParsedJson) / sizeof(Value) + 1).data()) ParsedJson();
    auto& latest = row.parsed_json->entries;
    auto found = std::ranges::find_if(latest, [&](const Entry& entry) {
      return entry.text.data() == text.data() && entry.text.size() == text.size() && entry.form == form &&
             !entry.result.is_null();
    });
    if (found == latest.end()) *--found = {text, form, parse()};
    std::rotate(latest.begin(), found, std::next(found));
    return latest.front().result;
  }

  std::array<Entry, 8> entries{};  ///< the most recently used one first
};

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

/// Writes a number as Java's BigDecimal does: 1e3 is 1E+3, or 1000 if `plain`, and zero has no sign.
void append_json_number(FunctionCall& call, std::string_view text, bool plain, std::string& out) {
  const bool usual =
      text.find_first_of("eE") == text.npos && !text.starts_with("-0") && !text.starts_with("0.000000");
  const Result<Value> number = usual ? Value() : serde::decimal_from_text(text, call.arena());
  if (usual || !number || !call.context().charge(static_cast<size_t>(std::abs(number->scale())))) {
    out += text;
    return;
  }
  out += plain ? serde::decimal_to_text(*number) : serde::java_decimal_text(*number);
}

Value compacted_json(FunctionCall& call, std::string_view json, bool plain_numbers) {
  if (!decode_json_text(call, json)) return call.fail("the text is not valid JSON");
  std::string& out = call.cache<JsonCache>().out;
  out.clear();
  while (!json.empty()) {
    const std::string_view token = serde::take_json_token(json);
    if (serde::json_number_size(token) > 0) {
      append_json_number(call, token, plain_numbers, out);
    } else if (!token.contains('\\')) {
      out += token;
    } else if (const auto text = decode_json_text(call, token)) {
      serde::append_json_string(text->as_string(), out);
    }
  }
  return call.context().failed() ? Value() : call.arena().string(out);
}

/// The argument as Jackson would write it again: without white space and needless escapes. Invalid JSON fails the
/// call and gives the empty text.
std::string_view compact_json(FunctionCall& call, size_t argument, bool plain_numbers = false) {
  using enum ParsedJson::Form;
  const std::string_view json = call.text(argument);
  const Value text =
      ParsedJson::remember(call.context(), json, plain_numbers ? compact_with_plain_numbers : compact,
                           [&] { return compacted_json(call, json, plain_numbers); });
  return text.is_null() ? "" : text.as_string();
}

/// The content of a JSON string; other JSON is unchanged.
Value unquote_json(FunctionCall& call, std::string_view json) {
  if (!json.starts_with('"')) return Value::string(json);
  if (!json.contains('\\')) return Value::string(json.substr(1, json.size() - 2));
  return decode_json_text(call, json).value_or(Value());
}

/// The texts of the items of a compact array, or the names and texts of the members of an object.
std::span<const Value> json_children(FunctionCall& call, std::string_view json) {
  return items_or_none(ParsedJson::remember(call.context(), json, ParsedJson::Form::children, [&] {
    ValueList children(call.context());
    serde::JsonChildren parts(json);
    for (std::string_view name, text; parts.next(name, text);) {
      if (!name.empty()) children.add(unquote_json(call, name));
      children.add(Value::string(text));
    }
    return call.context().failed() ? Value() : Value::array(children.values());
  }));
}

/// As unquote_json(), but JSON's null is NULL.
Value json_as_text(FunctionCall& call, std::string_view json) {
  return json == "null" ? Value() : unquote_json(call, json);
}

/// Removes .name, [0] or ['name'] from a JSONPath and returns the name or index; NULL if it is malformed.
Value take_path_step(FunctionCall& call, std::string_view& path) {
  if (!take_prefix(path, "[")) {
    take_prefix(path, ".");
    if (path.starts_with('[')) return take_path_step(call, path);
    const std::string_view name = path.substr(0, path.find_first_of(".["));
    path.remove_prefix(name.size());
    return name.empty() || name == "*" ? Value() : Value::string(name);
  }
  Value step;
  if (path.starts_with('"')) {
    const std::string_view quoted = serde::take_json_token(path);
    if (quoted.size() > 1) step = unquote_json(call, quoted);
  } else if (take_prefix(path, "'")) {
    step = Value::string(take_until(path, '\''));
  } else if (const std::string_view name = path.substr(0, path.find_first_of("]*:,?")); !name.empty()) {
    step = Value::string(name);
    path.remove_prefix(name.size());
  }
  return take_prefix(path, "]") ? step : Value();
}

Value extract_json_field(FunctionCall& call) {
  std::string_view json = compact_json(call, 0), path = call.text(1);
  take_prefix(path, "$");
  while (!path.empty()) {
    const Value step = take_path_step(call, path);
    if (step.is_null()) return call.fail("the path must have a form like $.a[0]['b c']");
    if (json.starts_with('{')) {
      const Value* member = find_in_map(json_children(call, json), step);
      if (member == nullptr) return {};
      json = member->as_string();
      continue;
    }
    if (!json.starts_with('[')) return {};
    const auto items = json_children(call, json);
    const size_t index = parse_integer<size_t>(step.as_string()).value_or(items.size());
    if (index >= items.size()) return {};
    json = items[index].as_string();
  }
  return json_as_text(call, json);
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
  return json.starts_with('{') ? make_map(call.arena().copy(json_children(call, json)), call.arena())
                               : Value();
}

Value json_members_unquoted(FunctionCall& call) {
  const Value members = json_records(call);
  if (members.is_null()) return members;
  const auto entries = call.arena().copy(members.items());
  for (size_t i = 1; i < entries.size(); i += 2) entries[i] = json_as_text(call, entries[i].as_string());
  return Value::map(entries);
}

Value is_json_string(FunctionCall& call) {
  const Value text = ParsedJson::remember(call.context(), call.text(0), ParsedJson::Form::compact,
                                          [&] { return compacted_json(call, call.text(0), false); });
  if (text.is_null()) call.context().recover();
  return Value::boolean(!text.is_null());
}

Value json_array_contains(FunctionCall& call) {
  const auto comparable = [&](Value value) {
    if (value.kind() == serde::Kind::integer) return Value::decimal(value.as_integer(), 0);
    const bool finite = value.kind() == serde::Kind::real && std::isfinite(value.as_real());
    return finite ? real_to_decimal(value.as_real(), call.context()) : value;
  };
  if (call[0].is_null()) return {};
  const Value array = decode_json_text(call, call.text(0)).value_or(Value());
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
    parts[i] = Value::string(compact_json(call, i, true));
    objects = objects && parts[i].as_string().starts_with('{');
  }
  if (parts.size() == 1 && !objects) return parts[0];
  ValueList all(call.context());
  for (Value& part : parts) {
    const bool opened = objects || part.as_string().starts_with('[');
    for (const Value child :
         opened ? json_children(call, part.as_string()) : std::span<const Value>(&part, 1))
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
/// Maps are sorted by key.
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
  if (type.id() == TypeId::array) return Value::array(items);
  const auto entries = entries_of(Value::map(items), context.arena);
  sort_values(entries);
  const auto sorted = context.arena.values(items.size());
  for (size_t i = 0; i < sorted.size(); ++i) sorted[i] = entries[i / 2][i % 2];
  return Value::map(sorted);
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
  json.add("IS_JSON_STRING(text STRING) BOOLEAN", "Whether the text is one JSON value.", is_json_string);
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
           "The members: strings without their quotes, others as JSON. NULL unless it is an object.",
           json_members_unquoted);
  json.add("JSON_CONCAT(first STRING, others STRING...) STRING",
           "Merges objects; the last member of a name wins. Any other arguments give one array.",
           json_concat);
  json.add("TO_JSON_STRING(value ANY) STRING",
           "The value as JSON, also NULL, with members sorted by name. Dates and times become ISO 8601 "
           "strings, bytes base64.",
           {.body = to_json_string, .takes_null = true});
}

}  // namespace millrace::sql
