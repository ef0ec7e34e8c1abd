// The operators + - * / % on numbers.
#pragma once

#include "platform/sql/expression/context.h"

namespace millrace::sql {

enum class Arithmetic : uint8_t { add, subtract, multiply, divide, modulo };

/// The type of the result for two numeric types.
SqlType arithmetic_type(Arithmetic operation, const SqlType& a, const SqlType& b);
/// `a` and `b` are not NULL and are stored like values of `result`. A result that its type cannot hold fails,
/// and so does a division by zero.
Value calculate(Arithmetic operation, Value a, Value b, const SqlType& result, RowContext& context);
Value negate_number(Value number, const SqlType& type, RowContext& context);
Value zero_of(const SqlType& type);

}  // namespace millrace::sql
