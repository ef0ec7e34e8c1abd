#include "platform/sql/expression/arithmetic.h"

#include <cmath>

#include "platform/sql/expression/cast.h"
#include "platform/sql/expression/decimals.h"

namespace millrace::sql {
namespace {

/// The divisor is not zero.
Value calculate_integer(Arithmetic operation, int64_t a, int64_t b, TypeId type, RowContext& context) {
  int64_t result = 0;
  bool overflows = false;
  if (operation == Arithmetic::add) {
    overflows = __builtin_add_overflow(a, b, &result);
  } else if (operation == Arithmetic::subtract) {
    overflows = __builtin_sub_overflow(a, b, &result);
  } else if (operation == Arithmetic::multiply) {
    overflows = __builtin_mul_overflow(a, b, &result);
  } else if (b != -1) {  // the processor traps on the lowest number divided by -1
    result = operation == Arithmetic::divide ? a / b : a % b;
  } else if (operation == Arithmetic::divide) {
    overflows = __builtin_mul_overflow(a, b, &result);
  }
  return overflows ? fail_out_of_range(type, context) : checked_integer(result, type, context);
}

Value calculate_real(Arithmetic operation, double a, double b, RowContext& context) {
  if (operation >= Arithmetic::divide && b == 0 && !std::isnan(a)) return context.fail("division by zero");
  const double result = operation == Arithmetic::add        ? a + b
                        : operation == Arithmetic::subtract ? a - b
                        : operation == Arithmetic::multiply ? a * b
                        : operation == Arithmetic::divide   ? a / b
                                                            : std::fmod(a, b);
  const bool vanishes = result == 0 && a != 0 && b != 0 &&
                        (operation == Arithmetic::multiply || operation == Arithmetic::divide);
  if ((std::isinf(result) || vanishes) && std::isfinite(a) && std::isfinite(b))
    return fail_out_of_range(TypeId::real, context);
  return Value::real(result);
}

Value calculate_decimal(Arithmetic operation, Value a, Value b, int32_t scale, RowContext& context) {
  if (operation == Arithmetic::add) return add_decimals(a, b, context);
  if (operation == Arithmetic::subtract) return subtract_decimals(a, b, context);
  if (operation == Arithmetic::multiply) return multiply_decimals(a, b, context);
  return operation == Arithmetic::divide ? divide_decimals(a, b, scale, context)
                                         : decimal_remainder(a, b, context);
}

}  // namespace

SqlType arithmetic_type(Arithmetic operation, const SqlType& a, const SqlType& b) {
  if (const TypeId wider = std::max(a.id(), b.id()); wider != TypeId::decimal) return wider;
  const SqlType x = as_decimal_type(a), y = as_decimal_type(b);
  const int32_t x_whole = x.precision() - x.scale(), y_whole = y.precision() - y.scale();
  int32_t scale = std::max(x.scale(), y.scale());
  int32_t whole = std::max(x_whole, y_whole) + 1;
  if (operation == Arithmetic::multiply) {
    scale = x.scale() + y.scale();
    whole = x_whole + y_whole + 1;
  } else if (operation == Arithmetic::divide) {
    scale = std::max(6, x.scale() + y.precision() + 1);
    whole = x_whole + y.scale();
  } else if (operation == Arithmetic::modulo) {
    whole = std::min(x_whole, y_whole);
  }
  return SqlType::decimal(whole + scale, scale);
}

Value calculate(Arithmetic operation, Value a, Value b, const SqlType& result, RowContext& context) {
  if (result.id() == TypeId::real) return calculate_real(operation, a.as_real(), b.as_real(), context);
  const bool exact = result.id() == TypeId::decimal;
  if (operation >= Arithmetic::divide &&
      (exact ? !b.is_wide_decimal() && b.unscaled() == 0 : b.as_integer() == 0))
    return context.fail("division by zero");
  if (exact)
    return to_decimal_type(calculate_decimal(operation, a, b, result.scale(), context), result, context);
  return calculate_integer(operation, a.as_integer(), b.as_integer(), result.id(), context);
}

Value negate_number(Value number, const SqlType& type, RowContext& context) {
  if (type.id() == TypeId::real) return Value::real(-number.as_real());
  return calculate(Arithmetic::subtract, zero_of(type), number, type, context);
}

Value zero_of(const SqlType& type) {
  if (type.id() == TypeId::decimal) return Value::decimal(0, static_cast<int16_t>(type.scale()));
  return type.id() == TypeId::real ? Value::real(0) : Value::integer(0);
}

}  // namespace millrace::sql
