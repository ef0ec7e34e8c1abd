#include "platform/sql/expression/arithmetic.h"

#include <cmath>

#include "platform/sql/expression/cast.h"
#include "platform/sql/expression/decimals.h"

namespace millrace::sql {
namespace {

uint64_t calculate_bits(Arithmetic operation, int64_t a, int64_t b) {
  // Integers wrap around as in Java. In C++ only unsigned overflow is defined.
  const auto x = static_cast<uint64_t>(a), y = static_cast<uint64_t>(b);
  if (operation == Arithmetic::add) return x + y;
  if (operation == Arithmetic::subtract) return x - y;
  if (operation == Arithmetic::multiply) return x * y;
  // The processor traps on the lowest number divided by -1.
  if (b == -1) return operation == Arithmetic::divide ? 0 - x : 0;
  return static_cast<uint64_t>(operation == Arithmetic::divide ? a / b : a % b);
}

double calculate_real(Arithmetic operation, double a, double b) {
  if (operation == Arithmetic::add) return a + b;
  if (operation == Arithmetic::subtract) return a - b;
  if (operation == Arithmetic::multiply) return a * b;
  return operation == Arithmetic::divide ? a / b : std::fmod(a, b);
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
  if (result.id() == TypeId::real) return Value::real(calculate_real(operation, a.as_real(), b.as_real()));
  const bool exact = result.id() == TypeId::decimal;
  if (operation >= Arithmetic::divide &&
      (exact ? !b.is_wide_decimal() && b.unscaled() == 0 : b.as_integer() == 0))
    return context.fail("division by zero");
  if (exact)
    return to_decimal_type(calculate_decimal(operation, a, b, result.scale(), context), result, context);
  return wrap_integer(calculate_bits(operation, a.as_integer(), b.as_integer()), result.id());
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
