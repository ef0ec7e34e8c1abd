#include "platform/connectors/spooldir/csv.h"

#include <utility>

namespace millrace::connectors::spooldir {
namespace {

bool is_separator(std::string_view text, size_t at, const CsvStyle& style) {
  return text[at] == style.separator.front() && text.substr(at).starts_with(style.separator);
}

bool ends_cell(std::string_view text, size_t at, const CsvStyle& style) {
  return is_separator(text, at, style) || text[at] == '\n' || text[at] == '\r';
}

/// The position of the next character that may be a quote, an escape or the end of a cell.
size_t skip_plain(std::string_view text, size_t at, const CsvStyle& style) {
  const char separator = style.separator.front(), quote = style.quote.value_or('\n'),
             escape = style.escape.value_or('\n');
  for (; at < text.size(); ++at) {
    const char c = text[at];
    if (c == separator || c == quote || c == escape || c == '\n' || c == '\r') break;
  }
  return at;
}

/// Reads from `at`, and returns the position of the closing quote or of the cell's end.
size_t read_cell(std::string_view text, size_t at, bool quoted, const CsvStyle& style, std::string& cell) {
  for (cell.clear();; ++at) {
    const size_t plain = std::exchange(at, skip_plain(text, at, style));
    cell.append(text.substr(plain, at - plain));
    if (at == text.size()) return at;
    const char c = text[at];
    const char next = at + 1 < text.size() ? text[at + 1] : '\n';
    const bool is_quote = quoted && c == style.quote;
    if (is_quote ? next == c : c == style.escape && (next == c || next == style.quote)) {
      ++at;
    } else if (quoted ? is_quote : ends_cell(text, at, style)) {
      return at;
    }
    cell += text[at];
  }
}

}  // namespace

Result<size_t> split_row(std::string_view text, bool at_end, const CsvStyle& style, serde::Arena& arena,
                         std::vector<serde::Value>& cells) {
  ASSERT(style.quote != '\n' && style.escape != '\n');
  cells.clear();
  std::string cell;
  size_t at = 0;
  for (;; at += style.separator.size()) {
    const size_t first =
        style.space_before_quote && style.separator != " " ? text.find_first_not_of(' ', at) : at;
    const bool quoted = first < text.size() && text[first] == style.quote;
    at = read_cell(text, quoted ? first + 1 : at, quoted, style, cell) + (quoted ? 1 : 0);
    if (at >= text.size() && !at_end) return size_t{0};
    if (at > text.size()) return Error(ErrorCode::invalid_record, "a quote is not closed");
    if (at < text.size() && !ends_cell(text, at, style))
      return Error(ErrorCode::invalid_record, "text follows a closing quote; check csv.separator.char");
    if (cells.size() == kColumnsMax) return Error(ErrorCode::invalid_record, "there are too many columns");
    const bool is_null = cell.empty() && (quoted ? style.empty_quotes_are_null : style.empty_is_null);
    cells.push_back(is_null ? serde::Value() : arena.string(cell));
    if (at == text.size() || !is_separator(text, at, style)) break;
  }
  if (at == 0) cells.clear();
  const std::string_view end = text.substr(at, 2);
  if (end == "\r" && !at_end) return size_t{0};
  if (end.empty()) return at;
  return at + (end == "\r\n" ? 2 : 1);
}

}  // namespace millrace::connectors::spooldir
