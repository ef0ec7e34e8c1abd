// Tables with borders that fit a terminal. Unlike cli/output/table.h, rows can be printed as they arrive.
#pragma once

#include <string>
#include <vector>

namespace millrace::cli {

/// Widths are in columns of the terminal.
struct GridStyle {
  size_t line_width = 0;    ///< 0: unlimited, and a long cell shifts the rest of its row
  size_t column_width = 0;  ///< 0: by the content
  bool wrap = true;         ///< otherwise a long cell ends with "..."
};

using GridRow = std::vector<std::string>;

class Grid {
 public:
  /// `wanted` has the widest expected cell for each title. The widest columns shrink until a line fits.
  Grid(GridRow titles, std::vector<size_t> wanted, GridStyle style);
  /// A complete table.
  static std::string render(const GridRow& titles, const std::vector<GridRow>& rows, GridStyle style);

  std::string head() const;
  /// Control characters are escaped.
  std::string row(GridRow cells) const;
  std::string rule() const;

 private:
  GridRow titles_;
  std::vector<size_t> widths_;
  GridStyle style_;
};

}  // namespace millrace::cli
