#include "platform/connectors/web/json_value.h"

#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors::web {
namespace {

using serde::Value;

Result<Value> value_of(const serde::Json& json, serde::Arena& arena) {
  if (json.is_boolean()) return Value::boolean(json.get<bool>());
  if (json.is_string()) return arena.string(json.get_ref<const std::string&>());
  if (json.is_number_unsigned() && json.get<uint64_t>() > INT64_MAX)
    return serde::decimal_from_text(std::to_string(json.get<uint64_t>()), arena);
  if (json.is_number_integer()) return Value::integer(json.get<int64_t>());
  if (json.is_binary()) {
    const std::string_view text = as_text(json.get_binary());
    if (!serde::fits_double(text)) return serde::decimal_from_text(text, arena);
    return Value::real(parse_real<double>(text).value_or(0));
  }
  if (json.is_null()) return Value();
  const std::span<Value> items = arena.values(json.size() * (json.is_object() ? 2 : 1));
  Value* next = items.data();
  for (auto item = json.begin(); item != json.end(); ++item) {
    if (json.is_object()) *next++ = arena.string(item.key());
    TRY_ASSIGN(*next++, value_of(*item, arena));
  }
  return json.is_object() ? Value::map(items) : Value::array(items);
}

}  // namespace

Result<Value> parse_value(std::string_view text, serde::Arena& arena) {
  TRY_ASSIGN(const serde::Json json, serde::parse_exact(text));
  return value_of(json, arena);
}

Value value_at(Value root, std::string_view pointer) {
  while (take_prefix(pointer, "/")) {
    std::string name;
    while (!pointer.empty() && pointer[0] != '/') {
      const bool is_escape = pointer.starts_with("~0") || pointer.starts_with("~1");
      name += pointer.starts_with("~1") ? '/' : pointer[0];
      pointer.remove_prefix(is_escape ? 2 : 1);
    }
    const Value* found = root.kind() == serde::Kind::map ? root.find(name) : nullptr;
    const size_t index = parse_integer<size_t>(name).value_or(SIZE_MAX);
    if (root.kind() == serde::Kind::array && index < root.items().size()) found = &root.items()[index];
    if (found == nullptr) return {};
    root = *found;
  }
  return root;
}

}  // namespace millrace::connectors::web
