#include "platform/sql/syntax/position.h"

#include <fmt/core.h>

namespace millrace::sql {

Error error_at(Position position, std::string_view message) {
  if (position.line == 0) return {ErrorCode::invalid_argument, std::string(message)};
  return {ErrorCode::invalid_argument,
          fmt::format("line {}:{}: {}", position.line, position.column, message)};
}

}  // namespace millrace::sql
