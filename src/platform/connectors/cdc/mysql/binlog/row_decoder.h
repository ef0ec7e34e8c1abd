// The rows of a rows event. An image is a bit for each present column that says whether it is NULL, and then the
// other values. An update has two images.
#pragma once

#include "platform/connectors/cdc/mysql/binlog/event.h"

namespace millrace::connectors::cdc::mysql {

/// For one table map.
class RowDecoder {
 public:
  struct Decoded {
    Change::Operation operation{};
    Row before{};
    Row after{};
    bool is_history = false;         ///< of a table with system versioning: its present rows have not changed
    bool changes_reference = false;  ///< an update has changed a column with ColumnFormat::is_referenced
  };

  /// Error: invalid_record, if a column has a type that is not known or does not fit `table`.
  static Result<RowDecoder> make(const TableMap& map, std::shared_ptr<const PreparedTable> table);

  const PreparedTable& table() const { return *table_; }
  /// Must precede decode(). Error: invalid_record; not_found if the event lacks a captured column.
  Status check(const RowsEvent& event) const;
  /// Takes one row from `rows`, to which the result refers. Error: invalid_record, with the column's name.
  Result<Decoded> decode(const RowsEvent& event, ByteReader& rows, Arena& arena);

 private:
  enum class Encoding : uint8_t {
    integer,
    float32,
    float64,
    decimal,
    year,
    date,
    time,
    datetime,
    timestamp,
    old_time,
    old_datetime,
    old_timestamp,
    labels,
    bytes,
    compressed,
    json,
  };
  struct Column {
    Encoding encoding{};
    bool has_length = false;
    uint16_t size = 0;  // of the value, or of its length
    uint8_t precision = 0;
    uint8_t digits = 0;                    // after the point
    ByteView first_image{};                // of a JSON value, which a partial update changes
    std::optional<ByteView> referenced{};  // in the first image; nothing if it is NULL or missing there
  };
  struct Image {
    std::span<Value> values{};
    bool is_history = false;
    bool changes_reference = false;
  };

  static std::optional<Column> column_of(MappedColumn mapped, const ColumnFormat& format);
  /// `first` is null for the first image.
  Result<Image> decode_image(const RowsEvent& event, const Image* first, ByteReader& rows, Arena& arena);
  Result<Value> decode_value(const Column& column, const ColumnFormat& format, ByteView data, Arena& arena);
  Result<Value> json_value(ByteView document, ByteView changes, Arena& arena);

  std::shared_ptr<const PreparedTable> table_;
  std::vector<Column> columns_;
  size_t json_count_ = 0;
  std::string json_text_;
};

}  // namespace millrace::connectors::cdc::mysql
