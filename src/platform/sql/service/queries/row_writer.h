// The response to a query, in one of ksqlDB's layouts. Each message is a piece of its own, because some clients
// parse every HTTP chunk alone.
#pragma once

#include "platform/sql/catalog/catalog.h"
#include "platform/sql/formats/row_codec.h"
#include "platform/sql/service/errors.h"
#include "platform/sql/service/jobs.h"

namespace millrace::sql {

enum class RowLayout : uint8_t {
  // {"queryId":...,"columnNames":...}, then an array for each row. Without tombstones.
  plain_lines,
  plain_array,
  // {"header":...}, then {"row":...} for each row, then {"finalMessage":...} or {"errorMessage":...}.
  tagged_lines,
  tagged_array,
  protobuf,  ///< as tagged_array, with each row as a Protobuf message in base64
  websocket,
};

/// The entities SchemaInfo and FieldInfo.
Json type_json(const SqlType& type);
Json fields_json(std::span<const Column> columns);
std::vector<SqlField> fields_of_columns(std::span<const Column> columns);

/// For one thread at a time. Until the response has begun, a failure is reported by the HTTP status.
class RowWriter {
 public:
  RowWriter(Job& job, RowLayout layout, http::Response head)
      : job_(job), layout_(layout), head_(std::move(head)) {}

  /// For SELECT. Without it the response consists of lines of text. `from_end`: old records give no rows.
  Status describe(const std::string& query_id, const std::vector<Column>& columns, bool from_end);
  void set_limit(std::optional<int64_t> limit) { rows_left_ = limit.value_or(INT64_MAX); }
  /// For a pull query on a table, before describe(): an array has no final message.
  void end_with_last_row() {
    ends_with_row_ = layout_ == RowLayout::tagged_array || layout_ == RowLayout::protobuf;
  }
  /// Sends the header unless that has happened.
  void begin();
  /// Waits while the client is behind. The limit or an error stops the job; later rows are ignored.
  void row(std::span<const Value> values, bool tombstone);
  /// As row(), for PRINT. `text` is UTF-8.
  void line(std::string text, bool counts);
  /// For a record that could not be read. The final message has their number. From any thread.
  void count_skipped() { ++skipped_; }
  /// Keeps proxies from closing a quiet response, if the layout allows empty lines. From any thread.
  void keep_alive();
  void finish(const Status& outcome);

 private:
  bool plain() const { return layout_ == RowLayout::plain_lines || layout_ == RowLayout::plain_array; }
  bool in_array() const;
  std::string framed(std::string message) const;
  Status encode(std::span<const Value> values, std::string& out);
  void count_row();

  Job& job_;
  const RowLayout layout_;
  http::Response head_;
  std::vector<SqlField> fields_;  // empty for text
  std::unique_ptr<RowCodec> protobuf_;
  int64_t rows_left_ = INT64_MAX;
  bool ends_with_row_ = false;
  std::atomic<bool> begun_{false};
  std::atomic<int64_t> skipped_{0};
};

}  // namespace millrace::sql
