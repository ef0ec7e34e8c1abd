// CAST: conversions between SQL types.
#pragma once

#include "platform/sql/expression/context.h"

namespace millrace::sql {

bool can_cast(const SqlType& from, const SqlType& to);
/// Needs can_cast(). Text that does not parse and a DECIMAL that overflows fail the context.
Value cast_value(Value value, const SqlType& from, const SqlType& to, RowContext& context);
/// The standard alphabet; the padding is optional. NULL if the text is not valid.
Value bytes_of_base64(std::string text, Arena& arena);
/// Reads true, yes, false, no and their prefixes, in any case.
std::optional<bool> parse_boolean(std::string_view text);
/// As in Java: toward zero and limited to the range of `target` (integer or bigint). NaN is 0.
int64_t truncate_real(double number, TypeId target);
/// The low 32 bits if `target` is TypeId::integer: integers wrap around, as in Java.
inline Value wrap_integer(uint64_t bits, TypeId target) {
  return Value::integer(target == TypeId::integer ? static_cast<int32_t>(bits) : static_cast<int64_t>(bits));
}

}  // namespace millrace::sql
