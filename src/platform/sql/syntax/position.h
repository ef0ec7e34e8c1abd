// Places in the text of statements, and errors that name them.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/error.h"

namespace millrace::sql {

/// Both count from 1; a column is a Unicode code point. Line 0 means that a node was not parsed from text.
struct Position {
  uint32_t line = 0;
  uint32_t column = 0;
};

/// An invalid_argument error with the text "line 3:14: MESSAGE". Line 0 gives the message alone.
Error error_at(Position position, std::string_view message);

}  // namespace millrace::sql
