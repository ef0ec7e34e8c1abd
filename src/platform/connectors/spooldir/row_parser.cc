#include "platform/connectors/spooldir/row_parser.h"

#include <ranges>
#include "base/strings/utf8.h"
#include "platform/connect/converters/datum.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json/repair.h"

#include "base/strings/text.h"
#include "base/strings/text_decoder.h"

namespace millrace::connectors::spooldir {

using connect::converters::bad_record;
using serde::Value;

namespace {

constexpr int kRowsBelowTitleMax = 20;

/// A usual separator that splits `row` into at least as many columns as that of `style`, which gives `columns`.
std::optional<char32_t> other_separator(std::string_view row, size_t columns, const CsvStyle& style) {
  for (const char32_t code : std::u32string_view(U",;\t|^~\u00a6\x01\x1f")) {
    std::string other;
    append_code_point(code, other);
    size_t count = 0;
    bool is_quoted = false;
    for (size_t at = 0; at < row.size(); ++at) {
      is_quoted ^= row[at] == style.quote;
      count += !is_quoted && row.substr(at).starts_with(other) ? 1U : 0U;
    }
    if (other != style.separator && count > 0 && count + 1 >= columns) return code;
  }
  return std::nullopt;
}

bool begins_with_digit(Value cell) {
  const std::string_view text = cell.is_null() ? "" : trim(cell.as_string());
  return text.find_first_of("0123456789") == (text.starts_with('-') ? 1U : 0U);
}

/// A title can fill as many cells as the table. The row below it is then all words, also in a column of numbers.
Status check_for_second_header(std::string_view rest, bool at_end, const CsvStyle& style,
                               serde::Arena& arena) {
  std::vector<Value> cells;
  std::vector<bool> is_numeric;
  int below = 0;
  for (; below <= kRowsBelowTitleMax && !rest.empty();) {
    const Result<size_t> bytes = split_row(rest, at_end, style, arena, cells);
    if (!bytes.ok() || *bytes == 0) break;
    rest.remove_prefix(*bytes);
    if (cells.empty()) continue;
    if (below++ == 0) {
      const auto is_word = [](Value cell) {
        return !cell.is_null() && !cell.as_string().empty() && !begins_with_digit(cell);
      };
      if (!std::ranges::all_of(cells, is_word)) return {};
      is_numeric.assign(cells.size(), true);
      continue;
    }
    for (size_t i = 0; i < std::min(cells.size(), is_numeric.size()); ++i)
      is_numeric[i] = is_numeric[i] && begins_with_digit(cells[i]);
  }
  if (below < 2 || !std::ranges::contains(is_numeric, true)) return {};
  return bad_record(
      "the row below it looks like the header: set csv.skip.lines if this is a title, or csv.skip.lines=0 if "
      "it is the header");
}

/// A header of one column is often a title, and more lines of text may stand between it and the table.
Status check_one_column(std::string_view rest, bool at_end, const CsvStyle& style, serde::Arena& arena) {
  const auto has_value = [](Value cell) { return !cell.is_null() && !cell.as_string().empty(); };
  std::vector<Value> cells;
  for (int below = 1; below <= kRowsBelowTitleMax && !rest.empty(); ++below) {
    const Result<size_t> bytes = split_row(rest, at_end, style, arena, cells);
    if (!bytes.ok() || *bytes == 0) break;
    if (std::ranges::any_of(cells | std::views::drop(1), has_value) ||
        other_separator(rest.substr(0, *bytes), 1, style))
      return bad_record(
          "it names one column, but a row below it has several: set csv.skip.lines if it is a title, or "
          "csv.separator.char=0 if there is only one column");
    rest.remove_prefix(*bytes);
  }
  return {};
}

}  // namespace

Status RowParser::configure(const service::Options& options) {
  if (const auto decoder = TextDecoder::of(options.text("file.charset")); !decoder.ok())
    return connect::wrong_setting("file.charset", decoder.error().message);
  any_json_ = serde::schemaless_json_decoder();
  if (format_ == Format::lines || format_ == Format::schemaless_json)
    return options.text("timestamp.mode") == "FIELD"
               ? connect::wrong_setting("timestamp.mode", "FIELD needs a class with schemas")
               : Status();
  TRY_ASSIGN(columns_, Columns::of(options, context_));
  generates_ = columns_->declared().empty();
  if (format_ != Format::csv) return {};
  has_header_ = options.flag("csv.first.row.as.header");
  ignores_case_ = !options.flag("csv.case.sensitive.field.names");
  skipped_lines_ = options.number("csv.skip.lines");
  may_have_title_ = !options.is_set("csv.skip.lines");
  for (const char* key : {"csv.separator.char", "csv.quote.char", "csv.escape.char"}) {
    if (options.number(key) == '\n' || options.number(key) == '\r')
      return connect::wrong_setting(key, "it cannot be a line break");
  }
  const std::string nulls = options.text("csv.null.field.indicator");
  std::string separator;
  append_code_point(static_cast<char32_t>(options.number("csv.separator.char")), separator);
  style_ = {.separator = separator,
            .quote = static_cast<char>(options.number("csv.quote.char")),
            .escape = static_cast<char>(options.number("csv.escape.char")),
            .space_before_quote = options.flag("csv.ignore.leading.whitespace"),
            .empty_is_null = nulls == "BOTH" || nulls == "EMPTY_SEPARATORS",
            .empty_quotes_are_null = nulls == "BOTH" || nulls == "EMPTY_QUOTES"};
  if (options.flag("csv.rfc.4180.parser.enabled") || style_.escape == '\0' || style_.escape == style_.quote)
    style_.escape.reset();
  if (options.flag("csv.ignore.quotations")) style_.quote.reset();
  if (separator.front() == style_.quote || separator.front() == style_.escape)
    return connect::wrong_setting("csv.separator.char",
                                  "it must differ from the quote and the escape character");
  return {};
}

void RowParser::begin_file() {
  lines_left_ = skipped_lines_;
  names_.clear();
  json_cells_.reset();
  follows_header_ = false;
}

Result<RowParser::Row> RowParser::parse(std::string_view text, bool at_end, serde::Arena& arena,
                                        connect::Record& record) {
  if (lines_left_ > 0 || format_ == Format::lines) {  // they end as rows of CSV do: with CR, LF or both
    const auto end = static_cast<size_t>(
        std::ranges::find_if(text, [](char c) { return c == '\n' || c == '\r'; }) - text.begin());
    if (!at_end && (end == text.size() || text.substr(end) == "\r")) return Row();
    const size_t bytes = std::min(end + (text.substr(end, 2) == "\r\n" ? 2 : 1), text.size());
    if (lines_left_ > 0) {
      --lines_left_;
      return Row{bytes};
    }
    record.value = {string_, arena.string(text.substr(0, end))};
    return Row{bytes, true};
  }
  if (format_ == Format::csv) return parse_csv(text, at_end, arena, record);
  if (const size_t space = text.find_first_not_of(" \t\r\n"); space > 0)
    return Row{std::min(space, text.size())};
  const size_t bytes = serde::end_of_first_value(text);
  if (bytes == text.size() && !at_end) return Row();
  const Value json = arena.string(text.substr(0, bytes));
  if (const Status parsed = parse_json(json.as_string(), arena, record); !parsed.ok())
    return bad_record("{}", parsed.error().message);
  return Row{bytes, true};
}

Result<RowParser::Row> RowParser::parse_csv(std::string_view text, bool at_end, serde::Arena& arena,
                                            connect::Record& record) {
  TRY_ASSIGN(const size_t bytes, split_row(text, at_end, style_, arena, cells_));
  if (bytes == 0 || cells_.empty()) return Row{bytes};
  const std::string_view row = text.substr(0, bytes);
  // Spreadsheets write an empty row as separators alone.
  const auto is_blank = [](Value cell) { return cell.is_null() || trim(cell.as_string()).empty(); };
  if (std::ranges::all_of(cells_, is_blank) && !(style_.quote && row.contains(*style_.quote)))
    return Row{bytes};
  if (names_.empty()) {
    // Excel's way to name the separator.
    if (std::string_view named = row.substr(0, row.find_first_of("\r\n"));
        take_prefix(named, "sep=") && named.size() == 1) {
      if (named == style_.separator) return Row{bytes};
      return bad_record("it names the separator {:?}: set csv.separator.char={}", named[0], int{named[0]});
    }
    TRY(read_first_row(row));
    if (has_header_ && generates_ && may_have_title_ && named_columns_ > 1)
      TRY(check_for_second_header(text.substr(bytes), at_end, style_, arena));
    if (has_header_ && generates_ && named_columns_ == 1 && style_.separator.front() != '\0')
      TRY(check_one_column(text.substr(bytes), at_end, style_, arena));
    if (has_header_) return Row{bytes};
  }
  if (std::exchange(follows_header_, false)) TRY(check_row_after_header());
  if (cells_.size() != names_.size())
    return bad_record("it has {} columns instead of {}", cells_.size(), names_.size());
  TRY(columns_->fill(cells_, arena, record));
  return Row{bytes, true};
}

Status RowParser::read_first_row(std::string_view row) {
  const bool may_have_other_separator =
      (has_header_ || cells_.size() == 1) && style_.separator.front() != '\0';
  if (const auto other = other_separator(row, cells_.size(), style_); other && may_have_other_separator)
    return bad_record(
        "its columns seem to have another separator: set csv.separator.char={}, or 0 if there is only one "
        "column",
        uint32_t{*other});
  std::vector<std::string> texts;
  for (const Value cell : cells_) texts.emplace_back(cell.is_null() ? "" : trim(cell.as_string()));
  if (!has_header_ && !generates_) {
    names_ = columns_->declared();
    if (std::ranges::is_permutation(texts, names_, {}, loose_name, loose_name))
      return bad_record("it has the names of the columns: set csv.first.row.as.header=true");
  }
  for (size_t i = 0; i < texts.size() && (has_header_ || generates_); ++i) {
    const bool is_named = has_header_ && !texts[i].empty();
    names_.push_back(is_named ? texts[i] : fmt::format("column{:02}", i + 1));
    if (is_named) named_columns_ = i + 1;
  }
  follows_header_ = has_header_;
  const Status named = columns_->set_names(names_, ignores_case_);
  if (named.ok()) return {};
  return bad_record("{}; check csv.separator.char and csv.skip.lines", named.error().message);
}

// A title is shorter than the header below it, or is filled up with empty cells.
Status RowParser::check_row_after_header() const {
  const auto has_value = [](Value cell) { return !cell.is_null() && !cell.as_string().empty(); };
  if (std::ranges::none_of(cells_ | std::views::drop(named_columns_), has_value)) return {};
  return bad_record(
      "it has {} columns, but the header names {}; if the header is a title, set csv.skip.lines",
      cells_.size(), named_columns_);
}

// A member that first appears in a later row extends a generated schema, and is reported as left out of a declared one.
Status RowParser::learn_members(std::string_view text, serde::Arena& arena) {
  TRY_ASSIGN(const Value object, any_json_->decode(as_bytes(text), arena));
  const size_t known = names_.size();
  const std::vector<std::string> fields = columns_->declared();
  const auto is_member = [&](const std::string& name) { return object.find(name) != nullptr; };
  for (size_t i = 0; i < object.items().size(); i += 2) {
    const std::string_view member = object[i].as_string();
    if (std::ranges::contains(names_, member)) continue;
    if (const auto field = std::ranges::find(fields, loose_name(member), loose_name);
        field != fields.end() && !is_member(*field))
      return bad_record("the member '{}' is spelled '{}' in the schema", bounded_text(member), *field);
    if (names_.size() < kColumnsMax) {
      names_.emplace_back(member);
    } else if (generates_) {
      return bad_record("the objects have too many different members");
    }
  }
  if (!generates_ && !object.items().empty() && std::ranges::none_of(fields, is_member))
    return bad_record("no member has the name of a field of value.schema");
  if (json_cells_ && names_.size() == known) return {};
  TRY(columns_->set_names(names_, false));
  json_cells_ = serde::json_decoder(*struct_of_strings("", names_, context_.schemas()), {}, {.coerce = true});
  return {};
}

Status RowParser::parse_json(std::string_view text, serde::Arena& arena, connect::Record& record) {
  if (!columns_) {
    TRY(any_json_->decode(as_bytes(text), arena));
    record.value = {string_, Value::string(text)};
    return {};
  }
  if (!text.starts_with('{'))
    return bad_record("it is not a JSON object{}",
                      text.starts_with('[') ? "; `jq -c '.[]'` splits an array" : "");
  if (!json_cells_) names_ = columns_->declared();
  if (generates_ || !json_cells_) TRY(learn_members(text, arena));
  TRY_ASSIGN(const Value cells, json_cells_->decode(as_bytes(text), arena));
  // A field may be null because its member is spelled differently.
  if (!generates_ && std::ranges::any_of(cells.items(), &Value::is_null)) TRY(learn_members(text, arena));
  return columns_->fill(cells.items(), arena, record);
}

}  // namespace millrace::connectors::spooldir
