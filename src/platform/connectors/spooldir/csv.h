// Splits CSV (RFC 4180 and its common dialects) into rows and cells. Unlike serde/delimited.h it reads a stream, in
// which the end of a row and the number of columns are not known beforehand.
#pragma once

#include <optional>

#include "base/result.h"
#include "platform/serde/arena.h"

namespace millrace::connectors::spooldir {

inline constexpr size_t kColumnsMax = 4096;

struct CsvStyle {
  std::string separator = ",";  ///< one character, in UTF-8
  std::optional<char> quote = '"';
  std::optional<char> escape{};  ///< of the quote and of itself; before any other character it is kept
  bool space_before_quote = false;
  bool empty_is_null = false;
  bool empty_quotes_are_null = false;
};

/// Reads the row at the start of `text`, which ends with LF, CR LF or CR, and returns its size; 0 if it may continue after
/// `text`, which `at_end` rules out. The cells are null or strings in `arena`; an empty line has none. Error:
/// invalid_record.
Result<size_t> split_row(std::string_view text, bool at_end, const CsvStyle& style, serde::Arena& arena,
                         std::vector<serde::Value>& cells);

}  // namespace millrace::connectors::spooldir
