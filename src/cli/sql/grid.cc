#include "cli/sql/grid.h"

#include <algorithm>

#include "cli/output/terminal.h"

namespace millrace::cli {
namespace {

constexpr size_t kColumnWidthMin = 4;
constexpr size_t kBorderWidth = 3;  // " | "
constexpr std::string_view kEllipsis = "...";

size_t width_of(std::string_view cell) {
  return display_width(printable(cell));
}

}  // namespace

Grid::Grid(GridRow titles, std::vector<size_t> wanted, GridStyle style)
    : titles_(std::move(titles)), widths_(std::move(wanted)), style_(style) {
  widths_.resize(titles_.size());
  for (size_t i = 0; i < widths_.size(); ++i) {
    const size_t width =
        style_.column_width > 0 ? style_.column_width : std::max(widths_[i], width_of(titles_[i]));
    widths_[i] = std::max(width, kColumnWidthMin);
  }
  if (style_.line_width == 0 || style_.column_width > 0) return;
  for (size_t cap = style_.line_width; cap >= kColumnWidthMin; --cap) {
    size_t total = 1;
    for (size_t& width : widths_) {
      width = std::min(width, cap);
      total += width + kBorderWidth;
    }
    if (total <= style_.line_width) break;
  }
}

std::string Grid::render(const GridRow& titles, const std::vector<GridRow>& rows, GridStyle style) {
  std::vector<size_t> wanted(titles.size());
  for (const GridRow& cells : rows) {
    for (size_t i = 0; i < std::min(cells.size(), wanted.size()); ++i)
      wanted[i] = std::max(wanted[i], width_of(cells[i]));
  }
  const Grid grid(titles, wanted, style);
  std::string out = grid.head();
  for (const GridRow& cells : rows) out += grid.row(cells);
  return rows.empty() ? out : out.append(grid.rule());
}

std::string Grid::head() const {
  return rule().append(row(titles_)).append(rule());
}

std::string Grid::row(GridRow cells) const {
  const bool unlimited = style_.line_width == 0 && style_.column_width == 0;
  cells.resize(widths_.size());
  std::vector<std::string_view> rests;
  for (size_t i = 0; i < cells.size(); ++i) {
    std::string& cell = cells[i];
    cell = printable(cell);
    if (!unlimited && !style_.wrap && width_of(cell) > widths_[i])
      cell.erase(fitting_prefix(cell, widths_[i] - kEllipsis.size()).bytes).append(kEllipsis);
    rests.emplace_back(cell);
  }
  std::string out;
  do {
    for (size_t i = 0; i < rests.size(); ++i) {
      const TextPrefix part = fitting_prefix(rests[i], unlimited ? SIZE_MAX : widths_[i]);
      out.append("| ")
          .append(rests[i].substr(0, part.bytes))
          .append(widths_[i] - std::min(part.width, widths_[i]) + 1, ' ');
      rests[i].remove_prefix(part.bytes);
    }
    out += "|\n";
  } while (std::ranges::any_of(rests, [](std::string_view rest) { return !rest.empty(); }));
  return out;
}

std::string Grid::rule() const {
  std::string out;
  for (const size_t width : widths_) out.append("+").append(width + kBorderWidth - 1, '-');
  return out + "+\n";
}

}  // namespace millrace::cli
