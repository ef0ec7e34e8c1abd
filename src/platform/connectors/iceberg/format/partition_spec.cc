#include "platform/connectors/iceberg/format/partition_spec.h"

#include <cctz/civil_time.h>
#include <fmt/format.h>
#include <re2/re2.h>

#include <nlohmann/json.hpp>
#include "base/binary/byte_reader.h"
#include "base/floor_division.h"
#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "platform/connectors/formats/avro_file.h"
#include "platform/connectors/parquet/encoding.h"
#include "platform/serde/decimal.h"

namespace millrace::connectors::iceberg {
namespace {

using serde::Value;

constexpr std::string_view kTransformNames[] = {"identity", "year",   "month",    "day",
                                                "hour",     "bucket", "truncate", "void"};
constexpr int64_t kFirstPartitionFieldId = 1000;
constexpr int64_t kHourMicros = 3'600'000'000;

bool set_transform(std::string_view name, std::string_view parameter, PartitionField& field) {
  const auto* found = std::ranges::find(kTransformNames, name);
  field.transform = static_cast<Transform>(found - kTransformNames);
  field.parameter = parse_integer<int32_t>(parameter, 1).value_or(0);
  return found != std::end(kTransformNames) &&
         (field.parameter > 0) == (name == "bucket" || name == "truncate");
}

const Field* find_by_id(const Field& parent, int64_t id, std::vector<size_t>& path) {
  for (size_t i = 0; parent.type == Type::structure && i < parent.children.size(); ++i) {
    path.push_back(i);
    const Field& child = parent.children[i];
    if (const Field* found = child.id == id ? &child : find_by_id(child, id, path)) return found;
    path.pop_back();
  }
  return nullptr;
}

/// Sets the path and the types. False if the transform does not apply to the column.
bool resolve_source(const Field& row, PartitionField& field) {
  using enum Type;
  const Field* column = find_by_id(row, field.source_id, field.path);
  if (column == nullptr) return field.transform == Transform::always_null;
  const Type type = field.source = column->type;
  const bool is_instant = type == timestamp || type == timestamptz;
  const bool can_be_cut = type == int32 || type == int64 || type == string || type == binary;
  const bool is_plain = can_be_cut || is_instant || type == date || type == Type::time;
  if (field.transform == Transform::bucket)
    return is_plain || type == uuid || type == fixed || type == decimal;
  if (field.transform == Transform::hour) return is_instant;
  if (field.transform == Transform::day) field.result = date;
  if (field.transform >= Transform::year && field.transform <= Transform::day)
    return is_instant || type == date;
  field.result = type;
  return field.transform == Transform::truncate ? can_be_cut : is_plain || type == boolean;
}

/// MurmurHash3 for x86, 32 bits, with the seed 0.
uint32_t murmur3(std::string_view bytes) {
  uint32_t hash = 0;
  for (ByteReader input{bytes}; !input.at_end();) {
    const size_t size = std::min<size_t>(input.rest().size(), 4);
    hash ^= std::rotl(static_cast<uint32_t>(input.little_endian(size)) * 0xcc9e2d51u, 15) * 0x1b873593u;
    if (size == 4) hash = std::rotl(hash, 13) * 5 + 0xe6546b64u;
  }
  hash ^= static_cast<uint32_t>(bytes.size());
  hash = (hash ^ hash >> 16) * 0x85ebca6bu;
  hash = (hash ^ hash >> 13) * 0xc2b2ae35u;
  return hash ^ hash >> 16;
}

/// Null if the result is below the smallest number.
Value truncated(Value value, int32_t width) {
  if (value.kind() == serde::Kind::integer) {
    int64_t cut = 0;
    return __builtin_mul_overflow(floor_div(value.as_integer(), width), width, &cut) ? Value()
                                                                                     : Value::integer(cut);
  }
  const ByteView bytes = value.as_bytes();
  size_t end = 0;
  for (; end < bytes.size(); ++end) {
    const bool continues = value.kind() == serde::Kind::string && (bytes[end] & 0xc0) == 0x80;
    if (!continues && width-- == 0) break;
  }
  return Value::bytes(bytes.first(end));
}

Value transformed(const PartitionField& field, Value value, serde::Arena& arena) {
  if (field.transform == Transform::identity) return value;
  if (field.transform == Transform::truncate) return truncated(value, field.parameter);
  if (field.transform == Transform::bucket) {
    if (value.kind() == serde::Kind::decimal) value = Value::bytes(serde::decimal_to_bytes(value, arena));
    if (value.kind() == serde::Kind::integer) value = arena.string(parquet::plain_of(value.as_integer()));
    return Value::integer(int64_t{murmur3(value.as_string()) & INT32_MAX} % field.parameter);
  }
  if (field.transform == Transform::hour) return Value::integer(floor_div(value.as_integer(), kHourMicros));
  const int64_t days = floor_div(value.as_integer(), field.source == Type::date ? 1 : 24 * kHourMicros);
  if (field.transform == Transform::day) return Value::integer(days);
  const cctz::civil_day day = cctz::civil_day(1970, 1, 1) + days;
  const int64_t years = day.year() - 1970;
  return Value::integer(field.transform == Transform::year ? years : years * 12 + day.month() - 1);
}

}  // namespace

Result<PartitionSpec> PartitionSpec::parse_setting(std::string_view text) {
  const RE2 call(R"( *(\w+?)s?\( *([^(),]+?) *(?:, *(\d+) *)?\) *(?:,|$))"),
      column(R"( *([^(),]+?) *(?:,|$))");
  PartitionSpec spec;
  for (re2::StringPiece rest(text.data(), text.size()); !rest.empty();) {
    PartitionField& field = spec.fields.emplace_back();
    std::string transform, parameter;
    if (RE2::Consume(&rest, column, &field.name)) continue;
    if (!RE2::Consume(&rest, call, &transform, &field.name, &parameter) ||
        !set_transform(transform, parameter, field))
      return Error(
          ErrorCode::invalid_config,
          "expected columns, or year(c), month(c), day(c), hour(c), bucket(c, 16) or truncate(c, 4)");
  }
  return spec;
}

Status PartitionSpec::choose_columns(const Field& row, bool ignore_case) {
  for (int64_t next_id = kFirstPartitionFieldId; PartitionField& field : fields) {
    const Field* column = &row;
    for (std::string_view rest = field.name; column != nullptr && !rest.empty();) {
      const std::optional<size_t> index = column->find(take_until(rest, '.'), ignore_case);
      column = index ? &column->children[*index] : nullptr;
    }
    field.id = next_id++;
    field.source_id = column != nullptr ? column->id : 0;
    const std::string_view transform = kTransformNames[static_cast<size_t>(field.transform)];
    if (!resolve_source(row, field)) {
      return Error(ErrorCode::invalid_config,
                   fmt::format("the table cannot be partitioned by {}({}): {}. Correct partition-by, or "
                               "create the table yourself",
                               transform, field.name,
                               column != nullptr ? "the field's type is " + column->type_name()
                                                 : "the record has no such field"));
    }
    if (field.transform != Transform::identity)
      field.name.append("_").append(transform == "truncate" ? "trunc" : transform);
  }
  return {};
}

Result<PartitionSpec> PartitionSpec::parse(const serde::Json& spec, const Field& row) {
  PartitionSpec out{serde::integer_member(spec, "spec-id").value_or(0)};
  for (const serde::Json& json : elements_of(spec, "fields")) {
    PartitionField field{
        serde::text_member(json, "name"),
        serde::integer_member(json, "field-id").value_or(kFirstPartitionFieldId + std::ssize(out.fields)),
        serde::integer_member(json, "source-id").value_or(0)};
    const std::string text = serde::text_member(json, "transform");
    std::string_view rest = text;
    const std::string_view name = take_until(rest, '[');
    if (!set_transform(name, take_until(rest, ']'), field) || !resolve_source(row, field))
      return bad_metadata(
          fmt::format("{} is not supported for the column of the partition field {}", text, field.name));
    out.fields.push_back(std::move(field));
  }
  return out;
}

std::string PartitionSpec::print_fields() const {
  std::vector<std::string> parts;
  for (const PartitionField& field : fields) {
    parts.push_back(fmt::format(
        R"({{"name":{},"transform":"{}{}","source-id":{},"field-id":{}}})", json_quoted(field.name),
        kTransformNames[static_cast<size_t>(field.transform)],
        field.parameter > 0 ? fmt::format("[{}]", field.parameter) : "", field.source_id, field.id));
  }
  return fmt::format("[{}]", fmt::join(parts, ","));
}

Status PartitionSpec::partition_of(Value row, serde::Arena& arena, std::string& out) const {
  out.clear();
  for (const PartitionField& field : fields) {
    Value value = field.transform == Transform::always_null ? Value() : row;
    for (const size_t index : field.path) value = value.is_null() ? value : value[index];
    if (!value.is_null()) {
      value = transformed(field, value, arena);
      if (value.is_null() || (field.result == Type::int32 && !std::in_range<int32_t>(value.as_integer())))
        return Error(ErrorCode::invalid_record,
                     "the value is out of range for the partition field " + field.name);
    }
    append_partition_value(value, out);
  }
  return {};
}

void append_partition_value(Value value, std::string& partition) {
  using enum serde::Kind;
  const serde::Kind kind = value.kind();
  append_avro_long(kind == boolean || kind == integer || kind == string || kind == bytes ? 1 : 0, partition);
  if (kind == boolean) partition += static_cast<char>(value.as_boolean());
  if (kind == integer) append_avro_long(value.as_integer(), partition);
  if (kind == string || kind == bytes) append_avro_bytes(value.as_string(), partition);
}

}  // namespace millrace::connectors::iceberg
