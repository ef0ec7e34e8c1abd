// The Parquet schema for a serde::Schema, and the splitting of rows into columns (Dremel's repetition and definition
// levels). Source: parquet-format's README.md and LogicalTypes.md.
//
//   decimal      INT32, INT64 or fixed bytes, by its precision. That is 38 if it is unknown or higher, because DuckDB
//                reads more digits as doubles and polars not at all. Text if the scale is unknown or above 38
//   enumeration  text; pyarrow reads ENUM as bytes
//   array, map   LIST and MAP with three levels
//   field id     Field::number, unless that is 0. An array or a map may have Schema::fields for the ids of its parts
//
// Each type has its logical type and, for old readers, its converted type.
#pragma once

#include "base/result.h"
#include "platform/serde/schema.h"

namespace millrace::connectors::parquet {

/// With the numbers of parquet.thrift.
enum class Physical : uint8_t {
  boolean = 0,
  int32 = 1,
  int64 = 2,
  float32 = 4,
  float64 = 5,
  bytes = 6,
  fixed = 7
};

struct Column {
  std::vector<std::string> path{};
  Physical physical = Physical::bytes;
  uint32_t fixed_bytes = 0;
  int32_t field_id = 0;
  serde::Schema type{};  ///< only the type, the logical type, and the precision and scale in the file
  uint8_t repetition_max = 0;
  uint8_t definition_max = 0;
};

/// One entry of a column.
struct Cell {
  uint32_t column = 0;
  uint8_t repetition = 0;
  uint8_t definition = 0;
  serde::Value
      value{};  ///< null, or a boolean, an integer, a real, a string or bytes, as the physical type needs
};

/// Readers return another time for one that is not within a day, or fail. Other types pass. Error: invalid_record.
Status check_time_of_day(serde::Logical logical, int64_t number);

class Layout {
 public:
  /// `schema` is a record, and must outlive the result. Error: invalid_record, for what Parquet lacks (records without
  /// fields, unions, Type::any), and for more than 10,000 fields, 60 levels or 2,048 bytes in the names of a path.
  static Result<Layout> of(const serde::Schema& schema);

  const std::vector<Column>& columns() const { return columns_; }
  /// FileMetaData.schema: the number of its elements, and their encoding.
  size_t element_count() const { return element_count_; }
  const std::string& elements() const { return elements_; }

  /// Replaces `cells`, which then refer to `row` and `arena`. Error: invalid_record.
  Status split(serde::Value row, serde::Arena& arena, std::vector<Cell>& cells) const;

 private:
  struct Node {
    const serde::Schema* schema = nullptr;  // not optional
    bool optional = false;
    uint8_t repetition = 0;  // of the entries of an array or a map
    uint32_t first_column = 0;
    uint32_t end_column = 0;
    std::vector<Node> children{};
    // For the short way of a scalar: its kind, or else null, and the range of an integer or an unscaled decimal.
    serde::Kind kind = serde::Kind::null;
    int64_t most = INT64_MAX;
  };

  Result<Node> add(const serde::Schema& schema, bool optional, int32_t field_id, Column place);
  Status add_children(Node& node, const Column& place);
  bool store_directly(const Node& node, serde::Value& value, serde::Arena& arena) const;
  size_t split_scalars(const Node& node, std::span<const serde::Value> fields, size_t first, const Cell& at,
                       serde::Arena& arena, std::vector<Cell>& cells) const;
  Status split(const Node& node, serde::Value value, Cell at, serde::Arena& arena,
               std::vector<Cell>& cells) const;

  Node root_;
  std::vector<Column> columns_;
  std::string elements_;
  size_t element_count_ = 0;
};

}  // namespace millrace::connectors::parquet
