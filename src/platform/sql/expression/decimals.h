// Exact arithmetic on DECIMAL values, with the results of Java's BigDecimal. Arguments are not NULL. Numbers
// of up to 18 digits need no allocation. A result of more than about 1,000 digits fails the context.
#pragma once

#include "platform/sql/expression/context.h"

namespace millrace::sql {

enum class Rounding : uint8_t {
  down,  ///< toward zero
  floor,
  ceiling,
  half_up,  ///< to the nearest; a tie away from zero
};

int compare_decimals(Value a, Value b);

Value add_decimals(Value a, Value b, RowContext& context);
Value subtract_decimals(Value a, Value b, RowContext& context);
Value multiply_decimals(Value a, Value b, RowContext& context);
// For these two, `b` is not zero.
/// Rounds half up.
Value divide_decimals(Value a, Value b, int32_t scale, RowContext& context);
/// Has the sign of `a`.
Value decimal_remainder(Value a, Value b, RowContext& context);

/// Keeps at most `places` digits after the point; a negative number rounds to tens, hundreds and so on.
Value round_decimal(Value decimal, int64_t places, Rounding rounding, RowContext& context);
bool fits_precision(Value decimal, int32_t digits);
/// Rounds half up to the scale of `type`, and fails if its precision is exceeded. NULL stays NULL.
Value to_decimal_type(Value decimal, const SqlType& type, RowContext& context);
/// The narrowest type that holds the number with its scale.
SqlType type_of_decimal(Value decimal);

double decimal_to_real(Value decimal);
/// The shortest decimal that reads back as `number`. Fails for NaN and infinity.
Value real_to_decimal(double number, RowContext& context);

}  // namespace millrace::sql
