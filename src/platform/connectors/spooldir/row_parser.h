// Turns the text of one file after another into records, for each of the formats.
#pragma once

#include "platform/connectors/spooldir/columns.h"
#include "platform/connectors/spooldir/csv.h"
#include "platform/connectors/spooldir/spooldir.h"

namespace millrace::connectors::spooldir {

class RowParser {
 public:
  struct Row {
    size_t bytes = 0;         ///< 0: more text is needed
    bool has_record = false;  ///< false for a header or an empty line
  };

  explicit RowParser(Format format, connect::Context& context) : format_(format), context_(context) {}
  /// Error: wrong_setting().
  Status configure(const service::Options& options);

  void begin_file();
  std::string mismatch() const { return columns_ ? columns_->mismatch() : ""; }
  /// Whether the start of the file is still needed. After that, reading may continue at any row.
  bool needs_head() const { return lines_left_ > 0 || (format_ == Format::csv && names_.empty()); }
  /// Reads the first row of `text`, which is not empty. The record refers only to `arena`. Error: invalid_record.
  Result<Row> parse(std::string_view text, bool at_end, serde::Arena& arena, connect::Record& record);

 private:
  Result<Row> parse_csv(std::string_view text, bool at_end, serde::Arena& arena, connect::Record& record);
  Status parse_json(std::string_view text, serde::Arena& arena, connect::Record& record);
  Status learn_members(std::string_view text, serde::Arena& arena);
  Status read_first_row(std::string_view row);
  Status check_row_after_header() const;

  const Format format_;
  connect::Context& context_;
  const serde::Schema* const string_ = context_.schemas().primitive(serde::Type::string);
  std::optional<Columns> columns_;
  CsvStyle style_;
  bool has_header_ = false;
  bool ignores_case_ = false;
  bool generates_ = false;
  bool may_have_title_ = false;
  int64_t skipped_lines_ = 0;
  std::unique_ptr<serde::Decoder> any_json_;
  // Of the current file.
  int64_t lines_left_ = 0;
  std::vector<std::string> names_;
  size_t named_columns_ = 0;  // up to the last one that has a name in the header
  bool follows_header_ = false;
  std::unique_ptr<serde::Decoder> json_cells_;
  std::vector<serde::Value> cells_;
};

}  // namespace millrace::connectors::spooldir
