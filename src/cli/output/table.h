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
  std::string field;  // name in JSON; must not change
  std::string title;  // heading in text
};

class Table {
 public:
  explicit Table(std::vector<Column> columns) : columns_(std::move(columns)) {}

  /// Adds a row, which must have one cell per column (asserted).
  void add(std::vector<Cell> row);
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

}  // namespace millrace::cli
