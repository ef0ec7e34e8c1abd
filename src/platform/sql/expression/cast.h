// CAST: conversions between SQL types.
#pragma once

#include "platform/sql/expression/context.h"

namespace millrace::sql {

bool can_cast(const SqlType& from, const SqlType& to);
/// Needs can_cast(). Text that does not parse and a number that does not fit fail the context.
Value cast_value(Value value, const SqlType& from, const SqlType& to, RowContext& context);
/// The standard alphabet; the padding is optional. NULL if the text is not valid.
Value bytes_of_base64(std::string text, Arena& arena);
/// Reads true, yes, false, no and their prefixes, and on, off, 1 and 0, in any case.
std::optional<bool> parse_boolean(std::string_view text);
[[gnu::cold, gnu::noinline]] Value fail_out_of_range(TypeId type, RowContext& context);
/// Fails unless `type`, which is integer or bigint, holds the number.
inline Value checked_integer(int64_t number, TypeId type, RowContext& context) {
  if (type == TypeId::integer && static_cast<int32_t>(number) != number)
    return fail_out_of_range(type, context);
  return Value::integer(number);
}

}  // namespace millrace::sql
