#include "platform/connectors/spooldir/row_parser.h"

#include "base/strings/utf8.h"
#include "platform/connect/converters/datum.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/json/repair.h"

namespace millrace::connectors::spooldir {

using connect::converters::bad_record;
using serde::Value;

Status RowParser::configure(const service::Options& options) {
  is_latin1_ = options.text("file.charset") == "ISO-8859-1";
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
  for (const char* key : {"csv.separator.char", "csv.quote.char", "csv.escape.char"}) {
    if (options.number(key) == '\n' || options.number(key) == '\r')
      return connect::wrong_setting(key, "it cannot be a line break");
  }
  const std::string nulls = options.text("csv.null.field.indicator");
  style_ = {.separator = static_cast<char>(options.number("csv.separator.char")),
            .quote = static_cast<char>(options.number("csv.quote.char")),
            .escape = static_cast<char>(options.number("csv.escape.char")),
            .space_before_quote = options.flag("csv.ignore.leading.whitespace"),
            .empty_is_null = nulls == "BOTH" || nulls == "EMPTY_SEPARATORS",
            .empty_quotes_are_null = nulls == "BOTH" || nulls == "EMPTY_QUOTES"};
  if (options.flag("csv.rfc.4180.parser.enabled") || style_.escape == '\0' || style_.escape == style_.quote)
    style_.escape.reset();
  if (options.flag("csv.ignore.quotations")) style_.quote.reset();
  if (style_.separator == style_.quote || style_.separator == style_.escape)
    return connect::wrong_setting("csv.separator.char",
                                  "it must differ from the quote and the escape character");
  return {};
}

void RowParser::begin_file() {
  lines_left_ = skipped_lines_;
  names_.clear();
  json_cells_.reset();
}

Result<RowParser::Row> RowParser::parse(std::string_view text, bool at_end, serde::Arena& arena,
                                        connect::Record& record) {
  if (lines_left_ > 0) {  // they end as rows of CSV do: with CR, LF or both
    const size_t end = std::min(text.find_first_of("\r\n"), text.size());
    if (end + 1 >= text.size() && !at_end) return Row();
    --lines_left_;
    return Row{std::min(end + (text.substr(end, 2) == "\r\n" ? 2 : 1), text.size())};
  }
  if (format_ == Format::lines) {
    std::string_view line = text.substr(0, text.find('\n'));
    if (line.size() == text.size() && !at_end) return Row();
    const size_t bytes = std::min(line.size() + 1, text.size());
    if (line.ends_with('\r')) line.remove_suffix(1);
    TRY_ASSIGN(const Value value, decoded(arena.string(line).as_string(), arena));
    record.value = {string_, value};
    return Row{bytes, true};
  }
  if (format_ == Format::csv) return parse_csv(text, at_end, arena, record);
  if (const size_t space = text.find_first_not_of(" \t\r\n"); space > 0)
    return Row{std::min(space, text.size())};
  const size_t bytes = serde::end_of_first_value(text);
  if (bytes == text.size() && !at_end) return Row();
  TRY_ASSIGN(const Value json, decoded(arena.string(text.substr(0, bytes)).as_string(), arena));
  if (const Status parsed = parse_json(json.as_string(), arena, record); !parsed.ok())
    return bad_record("{}", parsed.error().message);
  return Row{bytes, true};
}

Result<RowParser::Row> RowParser::parse_csv(std::string_view text, bool at_end, serde::Arena& arena,
                                            connect::Record& record) {
  TRY_ASSIGN(const size_t bytes, split_row(text, at_end, style_, arena, cells_));
  // With a single column, an empty line is a row.
  if (cells_.empty() && names_.size() == 1)
    cells_.push_back(style_.empty_is_null ? Value() : Value::string(""));
  if (bytes == 0 || cells_.empty()) return Row{bytes};
  for (Value& cell : cells_) {
    if (cell.is_null()) continue;
    TRY_ASSIGN(cell, decoded(cell.as_string(), arena));
  }
  if (names_.empty()) {
    for (const Value cell : cells_) {
      const bool is_named = has_header_ && !cell.is_null() && !cell.as_string().empty();
      names_.push_back(is_named ? std::string(cell.as_string())
                                : fmt::format("column{:02}", names_.size() + 1));
    }
    if (!has_header_ && !generates_) names_ = columns_->declared();
    TRY(columns_->set_names(names_, ignores_case_));
    if (has_header_) return Row{bytes};
  }
  if (cells_.size() != names_.size())
    return bad_record("it has {} columns instead of {}", cells_.size(), names_.size());
  TRY(columns_->fill(cells_, arena, record));
  return Row{bytes, true};
}

Status RowParser::parse_json(std::string_view text, serde::Arena& arena, connect::Record& record) {
  if (!columns_) {
    TRY(any_json_->decode(as_bytes(text), arena));
    record.value = {string_, Value::string(text)};
    return {};
  }
  if (!text.starts_with('{')) return bad_record("it is not a JSON object");
  if (generates_) {  // a member that first appears in a later row extends the schema
    TRY_ASSIGN(const Value object, any_json_->decode(as_bytes(text), arena));
    for (size_t i = 0; i < object.items().size(); i += 2) {
      if (std::ranges::find(names_, object[i].as_string()) != names_.end()) continue;
      if (names_.size() == kColumnsMax) return bad_record("the objects have too many different members");
      names_.emplace_back(object[i].as_string());
      json_cells_.reset();
    }
  }
  if (!json_cells_) {
    if (!generates_) names_ = columns_->declared();
    TRY(columns_->set_names(names_, false));
    json_cells_ =
        serde::json_decoder(*struct_of_strings("", names_, context_.schemas()), {}, {.coerce = true});
  }
  TRY_ASSIGN(const Value cells, json_cells_->decode(as_bytes(text), arena));
  if (std::ranges::all_of(cells.items(), &Value::is_null)) {
    TRY_ASSIGN(const Value object, any_json_->decode(as_bytes(text), arena));
    const auto is_member = [&](const std::string& name) { return object.find(name) != nullptr; };
    if (!object.items().empty() && std::ranges::none_of(names_, is_member))
      return bad_record("no member has the name of a field of value.schema");
  }
  return columns_->fill(cells.items(), arena, record);
}

Result<Value> RowParser::decoded(std::string_view text, serde::Arena& arena) const {
  if (!is_latin1_) {
    if (is_utf8(as_bytes(text))) return Value::string(text);
    return bad_record("it is not UTF-8; see file.charset");
  }
  std::string utf8;
  for (const uint8_t byte : as_bytes(text)) append_code_point(byte, utf8);
  return arena.string(utf8);
}

}  // namespace millrace::connectors::spooldir
