#include "platform/connectors/parquet/layout.h"

#include <algorithm>
#include <cmath>

#include "base/binary/endian.h"
#include "base/binary/short_bytes.h"
#include "base/strings/utf8.h"
#include "platform/connect/api/schemas.h"
#include "platform/connectors/parquet/thrift.h"
#include "platform/serde/codec.h"
#include "platform/serde/decimal.h"

namespace millrace::connectors::parquet {
namespace {

using serde::Logical;
using serde::Type;
using serde::Value;

constexpr int32_t kPrecisionMax = 38;
constexpr size_t kElementsMax = 10'000;
constexpr size_t kPathLengthMax = 60;
/// Each column repeats the names above it, in memory and for each row group.
constexpr size_t kPathBytesMax = 2048;
/// A null in a list has a cell in each column below it, so the size of a value does not bound their number.
constexpr size_t kRowCellsMax = 4'000'000;

enum Repetition : uint8_t { kRequired, kOptional, kRepeated };

/// The numbers of ConvertedType and of the member of the union LogicalType; -1 for none.
struct Annotation {
  int converted = -1;
  int logical = -1;
  int unit = 0;  // of a time: 1 for milliseconds, 2 for microseconds, 3 for nanoseconds
  bool utc = true;
  int8_t bits = 0;  // of an integer
};

Annotation annotation_of(const serde::Schema& type) {
  switch (type.logical) {
    case Logical::decimal:
      return {5, 5};
    case Logical::date:
      return {6, 6};
    case Logical::time_millis:
      return {7, 7, 1};
    case Logical::time_micros:
      return {8, 7, 2, false};
    case Logical::timestamp_millis:
      return {9, 8, 1};
    case Logical::timestamp_micros:
      return {10, 8, 2};
    case Logical::timestamp_nanos:
      return {-1, 8, 3};
    case Logical::local_timestamp_millis:
      return {9, 8, 1, false};
    case Logical::local_timestamp_micros:
      return {10, 8, 2, false};
    case Logical::local_timestamp_nanos:
      return {-1, 8, 3, false};
    case Logical::uuid:
      if (type.type == Type::fixed) return {-1, 14};
      break;
    case Logical::uint64:
      return {.converted = 14, .logical = 10, .bits = 64};
    default:
      break;
  }
  switch (type.type) {
    case Type::string:
    case Type::enumeration:
      return {0, 1};
    case Type::map:
      return {1, 2};
    case Type::array:
      return {3, 3};
    case Type::int8:
      return {.converted = 15, .logical = 10, .bits = 8};
    case Type::int16:
      return {.converted = 16, .logical = 10, .bits = 16};
    default:
      return {};
  }
}

/// Fields 6 to 10 of a SchemaElement.
void annotate(ThriftStruct& element, const serde::Schema& type, int32_t field_id) {
  const Annotation annotation = annotation_of(type);
  const bool decimal = type.logical == Logical::decimal;
  if (annotation.converted >= 0) element.i32(6, annotation.converted);
  if (decimal) {
    element.i32(7, *type.scale);
    element.i32(8, type.precision);
  }
  if (field_id != 0) element.i32(9, field_id);
  if (annotation.logical < 0) return;
  ThriftStruct choice = element.child(10);
  ThriftStruct logical = choice.child(annotation.logical);
  if (decimal) {
    logical.i32(1, *type.scale);
    logical.i32(2, type.precision);
  } else if (annotation.unit != 0) {
    logical.boolean(1, annotation.utc);
    logical.child(2).child(annotation.unit);
  } else if (annotation.bits != 0) {
    logical.i8(1, annotation.bits);
    logical.boolean(2, type.logical != Logical::uint64);
  }
}

void set_decimal_type(const serde::Schema& schema, Column& column) {
  if (!schema.scale || *schema.scale > kPrecisionMax) {
    column.type = {.type = Type::string};
    return;
  }
  const int16_t scale = std::max<int16_t>(*schema.scale, 0);
  const bool known = schema.precision > 0 && *schema.scale >= 0;
  const int32_t precision =
      known ? std::clamp<int32_t>(schema.precision, scale, kPrecisionMax) : kPrecisionMax;
  column.type = {.type = Type::bytes, .logical = Logical::decimal, .precision = precision, .scale = scale};
  column.physical = precision <= 9 ? Physical::int32 : precision <= 18 ? Physical::int64 : Physical::fixed;
  // The fewest bytes for the digits and a sign, as Iceberg demands.
  if (precision > 18)
    column.fixed_bytes = static_cast<uint32_t>(std::ceil((precision * std::log2(10) + 1) / 8));
}

Status set_type(const serde::Schema& schema, Column& column) {
  if (schema.logical == Logical::decimal) {
    set_decimal_type(schema, column);
    return {};
  }
  column.type = {.type = schema.type, .logical = connect::logical_of(schema)};
  switch (schema.type) {
    case Type::boolean:
      column.physical = Physical::boolean;
      break;
    case Type::int8:
    case Type::int16:
    case Type::int32:
      column.physical = Physical::int32;
      break;
    case Type::int64:
      column.physical = Physical::int64;
      break;
    case Type::float32:
      column.physical = Physical::float32;
      break;
    case Type::float64:
      column.physical = Physical::float64;
      break;
    case Type::string:
    case Type::enumeration:
    case Type::bytes:
      break;
    case Type::fixed:
      column.physical = Physical::fixed;
      column.fixed_bytes = schema.size;
      break;
    default:
      return Error(ErrorCode::invalid_record,
                   "Parquet has no type for " + std::string(type_name(schema.type)));
  }
  return {};
}

Result<Value> stored_decimal(const Column& column, Value decimal, serde::Arena& arena) {
  if (column.type.type == Type::string) return arena.string(serde::decimal_to_text(decimal));
  TRY_ASSIGN(decimal, serde::fit_decimal(column.type, decimal, arena));
  if (column.physical != Physical::fixed) return Value::integer(decimal.unscaled());
  const ByteView shortest = serde::decimal_to_bytes(decimal, arena);
  const MutableByteView padded = arena.allocate(column.fixed_bytes);
  std::ranges::fill(padded, shortest[0] & 0x80 ? uint8_t{0xff} : uint8_t{0});
  std::ranges::copy(shortest, padded.last(shortest.size()).begin());
  return Value::bytes(padded);
}

int64_t largest_number(const serde::Schema& type) {
  if (type.logical == Logical::decimal && type.precision <= 18) {
    int64_t nines = 0;
    for (int32_t digit = 0; digit < type.precision; ++digit) nines = nines * 10 + 9;
    return nines;
  }
  if (type.type == Type::int8) return INT8_MAX;
  return type.type == Type::int16 ? INT16_MAX : type.type == Type::int32 ? INT32_MAX : INT64_MAX;
}

bool is_time_of_day(Logical logical) {
  return logical == Logical::time_millis || logical == Logical::time_micros;
}

}  // namespace

Status check_time_of_day(Logical logical, int64_t number) {
  if (!is_time_of_day(logical) ||
      (number >= 0 && number < (logical == Logical::time_millis ? 86'400'000 : 86'400'000'000)))
    return {};
  return Error(ErrorCode::invalid_record, "the time is not within a day");
}

Result<Layout> Layout::of(const serde::Schema& schema) {
  ASSERT(schema.type == Type::record);
  Layout layout;
  TRY_ASSIGN(layout.root_, layout.add(schema, false, 0, {}));
  return layout;
}

Result<Layout::Node> Layout::add(const serde::Schema& schema, bool optional, int32_t field_id, Column place) {
  if (++element_count_ > kElementsMax || place.path.size() > kPathLengthMax)
    return Error(ErrorCode::invalid_record, "the schema has too many fields or levels for Parquet");
  Node node{.schema = &schema.non_null(),
            .optional = optional,
            .first_column = static_cast<uint32_t>(columns_.size())};
  const Type type = node.schema->type;
  const bool group = type == Type::record || type == Type::array || type == Type::map;
  if (optional) ++place.definition_max;
  if (!group) TRY(set_type(*node.schema, place));
  {
    ThriftStruct element(elements_);
    if (!group) element.i32(1, static_cast<int32_t>(place.physical));
    if (place.physical == Physical::fixed) element.i32(2, static_cast<int32_t>(place.fixed_bytes));
    if (!place.path.empty()) element.i32(3, optional ? kOptional : kRequired);
    element.binary(4, place.path.empty() ? "schema" : place.path.back());
    if (group) element.i32(5, type == Type::record ? static_cast<int32_t>(node.schema->fields.size()) : 1);
    annotate(element, group ? *node.schema : place.type, field_id);
  }
  if (group) {
    TRY(add_children(node, place));
  } else {
    if (type != Type::fixed && !is_time_of_day(place.type.logical) &&
        place.type.kind() == node.schema->kind())
      node.kind = place.type.kind();
    node.most = largest_number(place.type);
    place.field_id = field_id;
    columns_.push_back(std::move(place));
  }
  node.end_column = static_cast<uint32_t>(columns_.size());
  ASSERT(node.first_column < node.end_column);
  return node;
}

Status Layout::add_children(Node& node, const Column& place) {
  const serde::Schema& schema = *node.schema;
  Column inner = place;
  const auto add_child = [&](const std::string& name, const serde::Schema& type, bool optional,
                             int32_t id) -> Status {
    size_t path_bytes = name.size();
    for (const std::string& above : inner.path) path_bytes += above.size();
    if (path_bytes > kPathBytesMax)
      return Error(ErrorCode::invalid_record,
                   "the name of a field, with those above it, is too long for Parquet");
    Column child = inner;
    child.path.push_back(name);
    Result<Node> added = add(type, optional, id, std::move(child));
    if (!added) return serde::in_field(name, added.error());
    node.children.push_back(std::move(*added));
    return {};
  };
  if (schema.type == Type::record) {
    if (schema.fields.empty())
      return Error(ErrorCode::invalid_record, "Parquet does not support a struct without fields");
    for (const serde::Field& field : schema.fields)
      TRY(add_child(field.name, *field.schema, field.schema->nullable(), field.number));
    return {};
  }
  const bool map = schema.type == Type::map;
  inner.path.emplace_back(map ? "key_value" : "list");
  ++inner.definition_max;
  node.repetition = ++inner.repetition_max;
  ++element_count_;
  {
    ThriftStruct element(elements_);
    element.i32(3, kRepeated);
    element.binary(4, inner.path.back());
    element.i32(5, map ? 2 : 1);
  }
  const bool has_ids = !schema.fields.empty();
  if (map) TRY(add_child("key", *schema.key, false, has_ids ? schema.fields.front().number : 0));
  return add_child(map ? "value" : "element", *schema.element, schema.element->nullable(),
                   has_ids ? schema.fields.back().number : 0);
}

Status Layout::split(Value row, serde::Arena& arena, std::vector<Cell>& cells) const {
  cells.clear();
  // Most rows have only scalars.
  if (row.kind() == serde::Kind::record && row.items().size() == root_.children.size() &&
      element_count_ == columns_.size() + 1) {
    if (split_scalars(root_, row.items(), 0, {}, arena, cells) == columns_.size()) return {};
    cells.clear();
  }
  return split(root_, row, {}, arena, cells);
}

/// The usual scalars. False leaves `value` to the complete checks.
bool Layout::store_directly(const Node& node, Value& value, serde::Arena& arena) const {
  const serde::Kind kind = value.kind();
  if (kind == serde::Kind::null) return node.optional && node.children.empty();
  if (kind != node.kind) return false;
  if (kind == serde::Kind::integer)
    return value.as_integer() <= node.most && value.as_integer() >= -node.most;
  if (kind == serde::Kind::string) return is_ascii(value.as_string()) || is_utf8(value.as_bytes());
  if (kind != serde::Kind::decimal) return true;
  const Column& column = columns_[node.first_column];
  if (value.is_wide_decimal() || value.scale() != column.type.scale) return false;
  const int64_t unscaled = value.unscaled();
  if (unscaled > node.most || unscaled < -node.most) return false;
  value = Value::integer(unscaled);
  if (column.physical == Physical::fixed) {
    const MutableByteView wide = arena.allocate(16);
    store_be(wide.data(), unscaled >> 63);
    store_be(wide.data() + 8, unscaled);
    value = Value::bytes(wide.last(column.fixed_bytes));
  }
  return true;
}

/// Returns the index of the first field that it has not taken.
[[gnu::flatten]] size_t Layout::split_scalars(const Node& node, std::span<const Value> fields, size_t first,
                                              const Cell& at, serde::Arena& arena,
                                              std::vector<Cell>& cells) const {
  const uint8_t repetition = at.repetition, definition = at.definition;
  for (const Node* child = node.children.data() + first; first < fields.size(); ++first, ++child) {
    Value value = fields[first];
    if (!store_directly(*child, value, arena)) break;
    Cell& cell = cells.emplace_back();
    cell.column = child->first_column;
    cell.repetition = repetition;
    cell.definition = static_cast<uint8_t>(definition + (child->optional && !value.is_null()));
    cell.value = value;
  }
  return first;
}

Status Layout::split(const Node& node, Value value, Cell at, serde::Arena& arena,
                     std::vector<Cell>& cells) const {
  if (cells.size() > kRowCellsMax)
    return Error(ErrorCode::invalid_record, "the row has too many values for Parquet");
  // A null or an empty collection has one entry in each column below it.
  const auto end_here = [&] {
    for (at.column = node.first_column; at.column < node.end_column; ++at.column) cells.push_back(at);
    return Status();
  };
  if (value.is_null() && node.optional) return end_here();
  TRY(serde::check_shape(*node.schema, value));
  if (node.optional) ++at.definition;
  if (node.children.empty()) {
    at.column = node.first_column;
    at.value = value;
    if (value.kind() == serde::Kind::decimal) {
      TRY_ASSIGN(at.value, stored_decimal(columns_[at.column], value, arena));
    }
    if (value.kind() == serde::Kind::integer)
      TRY(check_time_of_day(columns_[at.column].type.logical, value.as_integer()));
    // Readers refuse the whole file for one such string.
    if (value.kind() == serde::Kind::string && !is_utf8(value.as_bytes()))
      return Error(ErrorCode::invalid_record, "the text is not UTF-8");
    cells.push_back(at);
    return {};
  }
  const std::span<const Value> items = value.items();
  if (node.schema->type == Type::record) {
    for (size_t i = 0; (i = split_scalars(node, items, i, at, arena, cells)) < items.size(); ++i) {
      if (Status status = split(node.children[i], items[i], at, arena, cells); !status)
        return serde::in_field(node.schema->fields[i].name, status.error());
    }
    return {};
  }
  if (items.empty()) return end_here();
  ++at.definition;
  for (size_t i = 0; i < items.size(); ++i) {
    if (i == node.children.size()) at.repetition = node.repetition;
    TRY(split(node.children[i % node.children.size()], items[i], at, arena, cells));
  }
  return {};
}

}  // namespace millrace::connectors::parquet
