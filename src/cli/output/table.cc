#include "cli/output/table.h"

#include <algorithm>

#include "base/assert.h"
#include "cli/output/json.h"
#include "cli/units.h"

namespace millrace::cli {
namespace {

constexpr size_t kGap = 2;

std::string cell_text(const Cell& cell, Column::Unit unit) {
  if (const auto* b = std::get_if<bool>(&cell)) return *b ? "yes" : "no";
  if (const auto* n = std::get_if<int64_t>(&cell)) {
    if (unit == Column::Unit::none) return std::to_string(*n);
    return unit == Column::Unit::bytes ? size_text(*n) : duration_text(*n);
  }
  if (const auto* s = std::get_if<std::string>(&cell)) return printable(*s);
  return "-";
}

}  // namespace

void Table::add(std::vector<Cell> row) {
  ASSERT(row.size() == columns_.size());
  rows_.push_back(std::move(row));
}

void Table::sort_descending(std::string_view field) {
  const auto column =
      static_cast<size_t>(std::ranges::find(columns_, field, &Column::field) - columns_.begin());
  ASSERT(column < columns_.size());
  std::ranges::stable_sort(rows_, std::greater(), [column](const std::vector<Cell>& row) {
    const auto* number = std::get_if<int64_t>(&row[column]);
    return number == nullptr ? INT64_MIN : *number;
  });
}

std::string Table::text() const {
  std::vector<size_t> widths;
  std::vector<bool> right;
  for (size_t c = 0; c < columns_.size(); ++c) {
    size_t width = display_width(columns_[c].title);
    bool number = false;
    bool other = false;
    for (const auto& row : rows_) {
      width = std::max(width, display_width(cell_text(row[c], columns_[c].unit)));
      number = number || std::holds_alternative<int64_t>(row[c]);
      other = other || std::holds_alternative<std::string>(row[c]) || std::holds_alternative<bool>(row[c]);
    }
    widths.push_back(width);
    right.push_back(number && !other);
  }
  std::string out;
  const auto line = [&](const std::vector<std::string>& cells) {
    std::string text;
    for (size_t c = 0; c < cells.size(); ++c) {
      const std::string pad(widths[c] - display_width(cells[c]), ' ');
      if (c > 0) text.append(kGap, ' ');
      text += right[c] ? pad + cells[c] : cells[c] + pad;
    }
    text.erase(text.find_last_not_of(' ') + 1);
    out += text + "\n";
  };
  std::vector<std::string> cells;
  for (const Column& c : columns_) cells.push_back(c.title);
  line(cells);
  for (const auto& row : rows_) {
    cells.clear();
    for (size_t c = 0; c < row.size(); ++c) cells.push_back(cell_text(row[c], columns_[c].unit));
    line(cells);
  }
  return out;
}

std::string Table::json() const {
  return render_json(json_of(*this));
}

Status print_table(const Table& table, Output output, std::string_view if_empty) {
  if (table.size() > 0 || output == Output::json) return print(table.render(output));
  complain(if_empty);
  return {};
}

}  // namespace millrace::cli
