#include "platform/sql/expression/context.h"

namespace millrace::sql {

Value RowContext::fail(std::string_view message) {
  if (!failed()) error_ = std::make_unique<std::string>(message);
  return {};
}

void RowContext::recover() {
  constexpr size_t kFailureCost = 512;  // for its message; a lambda can fail for each item
  if (exhausted_) return;
  error_.reset();
  charge(kFailureCost);
}

bool RowContext::charge_for_content(Value value) {
  constexpr size_t kWideDecimalByteCost = 64;  // its arithmetic and its text are quadratic
  switch (value.kind()) {
    case serde::Kind::string:
    case serde::Kind::bytes:
      return charge(sizeof(Value) + value.as_bytes().size());
    case serde::Kind::array:
    case serde::Kind::map:
    case serde::Kind::record:
      for (const Value item : value.items()) {
        if (!charge_for(item)) return false;
      }
      return charge(sizeof(Value));
    default:
      return charge(value.is_wide_decimal() ? kWideDecimalByteCost * value.as_bytes().size() : sizeof(Value));
  }
}

Error RowContext::take_error() {
  exhausted_ = false;
  const auto message = std::move(error_);
  return {ErrorCode::invalid_record, std::move(*message)};
}

bool RowContext::exhaust() {
  if (!std::exchange(exhausted_, true)) error_.reset();  // TRY() might have forgotten that failure
  fail("the expressions need too much time or memory for this row");
  return false;
}

}  // namespace millrace::sql
