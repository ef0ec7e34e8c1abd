// A small table, printed as aligned columns or as a JSON array of objects. Numbers are right-aligned, nothing
// is wrapped or truncated.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "cli/output/terminal.h"

namespace millrace::cli {

/// monostate is an empty cell: "-" in text, null in JSON.
using Cell = std::variant<std::monostate, bool, int64_t, std::string>;

struct Column {
  enum class Unit : uint8_t { none, bytes, ms };

  std::string field;       // name in JSON; must not change
  std::string title;       // heading in text
  Unit unit = Unit::none;  // of numbers: text shows "185 GiB" or "1h30m", JSON the number
};

class Table {
 public:
  explicit Table(std::vector<Column> columns) : columns_(std::move(columns)) {}

  /// Adds a row, which must have one cell per column (asserted).
  void add(std::vector<Cell> row);
  /// Puts the rows with the largest numbers in this column first, and those without one last.
  void sort_descending(std::string_view field);
  size_t size() const { return rows_.size(); }

  std::string text() const;
  /// A JSON array, indented, with a line end.
  std::string json() const;
  std::string render(Output output) const { return output == Output::json ? json() : text(); }

  const std::vector<Column>& columns() const { return columns_; }
  const std::vector<std::vector<Cell>>& rows() const { return rows_; }

 private:
  std::vector<Column> columns_;
  std::vector<std::vector<Cell>> rows_;
};

/// Prints the table. In text output, a complaint with `if_empty` replaces an empty table.
Status print_table(const Table& table, Output output, std::string_view if_empty);

}  // namespace millrace::cli
