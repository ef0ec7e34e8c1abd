#include "platform/sql/expression/cast.h"

#include <fmt/format.h>

#include <charconv>
#include <cmath>

#include "base/strings/text.h"
#include "platform/serde/decimal.h"
#include "platform/sql/expression/decimals.h"
#include "platform/sql/expression/temporal.h"
#include "platform/sql/expression/unicode.h"
#include "platform/sql/expression/values.h"
#include "security/crypto.h"

namespace millrace::sql {
namespace {

Value cast_number(Value number, const SqlType& to, RowContext& context) {
  if (number.kind() == serde::Kind::real) {
    if (to.id() == TypeId::decimal)
      return to_decimal_type(real_to_decimal(number.as_real(), context), to, context);
    const double whole = std::nearbyint(number.as_real());
    if (!(whole >= -0x1p63 && whole < 0x1p63)) return fail_out_of_range(to.id(), context);
    return checked_integer(static_cast<int64_t>(whole), to.id(), context);
  }
  if (number.kind() == serde::Kind::integer) {
    if (to.id() == TypeId::real) return Value::real(static_cast<double>(number.as_integer()));
    if (to.id() != TypeId::decimal) return checked_integer(number.as_integer(), to.id(), context);
    number = Value::decimal(number.as_integer(), 0);
  }
  if (to.id() == TypeId::decimal) return to_decimal_type(number, to, context);
  if (to.id() == TypeId::real) {
    const double real = decimal_to_real(number);
    return std::isinf(real) ? fail_out_of_range(to.id(), context) : Value::real(real);
  }
  const Value whole = to_decimal_type(number, SqlType::decimal(serde::kDecimalDigitsMax, 0), context);
  if (whole.is_null() || whole.is_wide_decimal()) return fail_out_of_range(to.id(), context);
  return checked_integer(whole.unscaled(), to.id(), context);
}

/// NULL if `text` is no value of the type.
Value read_as(std::string_view text, const SqlType& to, RowContext& context) {
  if (to.id() == TypeId::boolean) {
    const std::optional<bool> truth = parse_boolean(text);
    return truth ? Value::boolean(*truth) : Value();
  }
  if (to.id() == TypeId::bytes) return bytes_of_base64(std::string(text), context.arena);
  if (to.is_temporal()) {
    const auto parsed = parse_temporal(to.id(), text);
    return parsed ? Value::integer(*parsed) : Value();
  }
  if (to.id() == TypeId::decimal) {
    const auto parsed = serde::decimal_from_text(text, context.arena);
    return parsed ? to_decimal_type(*parsed, to, context) : Value();
  }
  // from_chars() takes no plus sign. Removing it from "+-1" would make that valid.
  if (!text.starts_with("+-")) take_prefix(text, "+");
  const char* end = text.data() + text.size();
  if (to.id() == TypeId::real) {
    double number = 0;
    const auto read = std::from_chars(text.data(), end, number);
    return read.ec == std::errc() && read.ptr == end ? Value::real(number) : Value();
  }
  int64_t number = 0;
  const auto read = std::from_chars(text.data(), end, number);
  const bool fits = read.ec == std::errc() && (to.id() == TypeId::bigint || std::in_range<int32_t>(number));
  return fits && read.ptr == end ? Value::integer(number) : Value();
}

/// The index of the item or field of `from` that becomes number `index` of `to`.
std::optional<size_t> source_of_item(const SqlType& from, const SqlType& to, size_t index) {
  return to.id() == TypeId::structure ? from.find(to.fields()[index].name) : index;
}

Value cast_nested(Value value, const SqlType& from, const SqlType& to, RowContext& context) {
  const size_t count = to.id() == TypeId::structure ? to.fields().size() : value.items().size();
  if (!context.charge(count * sizeof(Value))) return {};
  const auto items = context.arena.values(count);
  for (size_t i = 0; i < count && !context.failed(); ++i) {
    if (const auto source = source_of_item(from, to, i))
      items[i] = cast_value(value[*source], from.type_of_item(*source), to.type_of_item(i), context);
  }
  if (to.id() == TypeId::map) return make_map(items, context.arena);
  return to.id() == TypeId::array ? Value::array(items) : Value::record(items);
}

}  // namespace

bool can_cast(const SqlType& from, const SqlType& to) {
  if (from.id() == TypeId::null || from == to) return true;
  if (to.id() == TypeId::string) return from.id() != TypeId::bytes;
  if (from.id() == TypeId::string) return to.id() != TypeId::null && !to.is_nested();
  if (from.is_numeric()) return to.is_numeric();
  if (from.id() == TypeId::timestamp) return to.is_temporal();
  if (from.id() == TypeId::date) return to.id() == TypeId::timestamp;
  if (from.id() != to.id()) return false;
  for (size_t i = 0; i < to.fields().size(); ++i) {
    const auto source = source_of_item(from, to, i);
    if (source && !can_cast(from.type_of_item(*source), to.type_of_item(i))) return false;
  }
  return true;
}

Value cast_value(Value value, const SqlType& from, const SqlType& to, RowContext& context) {
  if (value.is_null()) return value;
  if (to.is_nested()) return cast_nested(value, from, to, context);
  if (from.id() == to.id() && to.id() != TypeId::decimal) return value;
  if (to.id() == TypeId::string) {
    if (!context.charge(text_cost(from, value))) return {};
    std::string text;
    append_value_text(from, value, text);
    return context.arena.string(text);
  }
  if (from.is_numeric()) return cast_number(value, to, context);
  if (from.is_temporal()) {
    const int64_t converted = convert_temporal(value.as_integer(), from.id(), to.id());
    if (to.id() != TypeId::date || std::in_range<int32_t>(converted)) return Value::integer(converted);
  } else if (const Value read = read_as(trim_controls(value.as_string()), to, context); !read.is_null()) {
    return read;
  }
  return context.fail(fmt::format("the {} is not a valid {}", from.to_string(), to.to_string()));
}

Value bytes_of_base64(std::string text, Arena& arena) {
  while (text.size() % 4 != 0) text += '=';
  const auto bytes = security::from_base64(text);
  return bytes ? arena.bytes(*bytes) : Value();
}

std::optional<bool> parse_boolean(std::string_view text) {
  // One character more than the longest word, so that a longer text matches none.
  const std::string word = lower_case(text.substr(0, sizeof("false")));
  const auto abbreviates = [&](std::string_view full) { return !word.empty() && full.starts_with(word); };
  if (abbreviates("true") || abbreviates("yes") || word == "on" || word == "1") return true;
  if (abbreviates("false") || abbreviates("no") || word == "off" || word == "0") return false;
  return std::nullopt;
}

Value fail_out_of_range(TypeId type, RowContext& context) {
  return context.fail(fmt::format("the number does not fit {}{}", type_name(type),
                                  type == TypeId::integer ? "; compute it as a BIGINT" : ""));
}

}  // namespace millrace::sql
