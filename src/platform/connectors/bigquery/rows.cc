#include "platform/connectors/bigquery/rows.h"

#include <fmt/core.h>

#include <nlohmann/json.hpp>
#include <set>

#include "base/strings/text.h"
#include "platform/connectors/formats/record_json.h"
#include "platform/http/syntax.h"
#include "platform/serde/decimal.h"
#include "platform/serde/json/codec.h"

namespace millrace::connectors::bigquery {
namespace {

using serde::Json;
using serde::Kind;
using serde::Logical;
using serde::Type;

// BigQuery's limits for a table.
constexpr size_t kColumnsMax = 10'000;
constexpr int kLevelsMax = 15;

Error unfit(std::string message) {
  return {ErrorCode::invalid_record, std::move(message)};
}

/// The names of one level of a row.
struct Names {
  bool sanitizes;
  std::set<std::string> taken{};

  Result<std::string> add(std::string_view field) {
    std::string name = sanitizes ? sanitized(field) : std::string(field);
    if (!taken.insert(lower_case(name)).second)
      return unfit("two fields would be the column " + bounded_text(name));
    return name;
  }
};

/// Null for other types, and for nanoseconds, which BigQuery would cut off.
const char* temporal_type_of(const serde::Schema& schema) {
  using enum connect::TimeType::Kind;
  if (schema.logical == Logical::date) return "DATE";
  const std::optional<connect::TimeType> time = connect::time_type_of(&schema);
  if (!time || time->per_second > 1'000'000) return nullptr;
  return time->kind == time_of_day ? "TIME" : time->kind == instant ? "TIMESTAMP" : "DATETIME";
}

const char* type_of(const serde::Schema& schema) {
  if (const char* temporal = temporal_type_of(schema)) return temporal;
  const int scale = schema.scale.value_or(0);
  switch (schema.kind()) {
    case Kind::boolean:
      return "BOOLEAN";
    case Kind::integer:
      return "INTEGER";
    case Kind::real:
      return "FLOAT";
    case Kind::decimal:  // BigQuery would round the digits beyond the scale of the type
      if (scale > 38) return "STRING";
      return scale <= 9 && schema.precision > 0 && schema.precision <= 29 + scale ? "NUMERIC" : "BIGNUMERIC";
    case Kind::string:
      return "STRING";
    case Kind::bytes:
      return "BYTES";
    default:
      return "RECORD";
  }
}

Json column(std::string_view name, const char* type, const char* mode = "NULLABLE") {
  return {{"name", name}, {"type", type}, {"mode", mode}};
}

struct ColumnMaker {
  const RowFormat& format;
  size_t count = 0;

  Status add(const serde::Field& field, int level, Names& names, Json& columns) {
    if (++count > kColumnsMax || level > kLevelsMax)
      return unfit("the schema has too many fields or levels for BigQuery");
    const serde::Schema& outer = field.schema->non_null();
    const serde::Schema& schema = outer.type == Type::array ? outer.element->non_null() : outer;
    const auto repeats = [](const serde::Schema& s) { return s.type == Type::array || s.type == Type::map; };
    if (outer.type == Type::array && repeats(schema))
      return serde::in_field(field.name, unfit("BigQuery does not support arrays of arrays or of maps"));
    if (schema.type == Type::record && schema.fields.empty())
      return serde::in_field(field.name, unfit("BigQuery does not support a struct without fields"));
    TRY_ASSIGN(const std::string name, names.add(field.name));
    Json made = column(name, type_of(schema),
                       repeats(outer)                                    ? "REPEATED"
                       : format.all_nullable || field.schema->nullable() ? "NULLABLE"
                                                                         : "REQUIRED");
    Names inner{format.sanitizes};
    for (const serde::Field& each : schema.fields) TRY(add(each, level + 1, inner, made["fields"]));
    if (schema.type == Type::map) {
      TRY(add({"key", schema.key}, level + 1, inner, made["fields"]));
      TRY(add({"value", schema.element}, level + 1, inner, made["fields"]));
    }
    columns.push_back(std::move(made));
    return {};
  }
};

struct RowWriter {
  bool sanitizes;
  std::string out{};

  Status write(connect::Datum datum, int depth) {
    TRY(enter_part(datum, depth, out.size()));
    const Kind kind = datum.value.kind();
    if (kind == Kind::integer) return write_integer(datum);
    if (kind == Kind::decimal) return write_text(serde::decimal_to_text(datum.value));
    if (kind == Kind::array || (kind == Kind::map && datum.schema != nullptr))
      return write_repeated(datum, depth);
    if (kind != Kind::record && kind != Kind::map) return append_plain_json(datum, out);
    Names names{sanitizes};
    out += '{';
    TRY(write_members(datum, names, depth));
    out += '}';
    return {};
  }

  Status write_members(connect::Datum object, Names& names, int depth) {
    for (size_t i = 0; i < object.value.items().size(); ++i) {
      const serde::Value field =
          object.schema != nullptr ? serde::Value::string(object.schema->fields[i].name) : object.value[i++];
      if (field.kind() != Kind::string) return unfit("a map without a schema needs strings as keys");
      TRY_ASSIGN(const std::string name, names.add(field.as_string()));
      TRY(write_member(name, part_at(object, i), depth));
    }
    return {};
  }

  /// A null is left out, because a REPEATED column refuses it.
  Status write_member(std::string_view name, connect::Datum datum, int depth) {
    if (datum.value.is_null()) return {};
    write_name(name);
    const Status status = write(datum, depth + 1);
    return status ? status : serde::in_field(bounded_text(name), status.error());
  }

  void write_name(std::string_view name) {
    out.append(out.back() == '{' ? "" : ",").append(json_quoted(name)) += ':';
  }

  Status write_repeated(connect::Datum whole, int depth) {
    out += '[';
    for (size_t i = 0; i < whole.value.items().size(); ++i) {
      if (i > 0) out += ',';
      if (whole.value.kind() == Kind::array) {
        TRY(whole.value[i].is_null() ? unfit("an array of BigQuery cannot hold null")
                                     : write(part_at(whole, i), depth + 1));
        continue;
      }
      out += '{';
      TRY(write_member("key", part_at(whole, i), depth));
      TRY(write_member("value", part_at(whole, ++i), depth));
      out += '}';
    }
    out += ']';
    return {};
  }

  Status write_integer(connect::Datum datum) {
    constexpr int64_t kExactMax = int64_t{1} << 53;  // the service reads a JSON number as a double
    const int64_t number = datum.value.as_integer();
    if (datum.schema == nullptr || temporal_type_of(*datum.schema) == nullptr)
      return number > -kExactMax && number < kExactMax ? append_plain_json(datum, out)
                                                       : write_text(std::to_string(number));
    const std::string text = iso_text(connect::logical_of(*datum.schema), number);
    return text.empty() ? unfit("the time is not within a day") : write_text(text);
  }

  Status write_text(std::string_view text) {
    append_json_string(text, out);
    return {};
  }
};

std::string folded_name(const Json& column) {
  return lower_case(serde::text_member(column, "name"));
}

}  // namespace

std::string sanitized(std::string_view name) {
  std::string out(!name.empty() && name[0] >= '0' && name[0] <= '9' ? "_" : "");
  for (const char c : name) {
    if ((c & 0xc0) != 0x80)
      out += http::is_alphanumeric_or(c, "") ? c : '_';  // one for each character of UTF-8
  }
  return out;
}

Result<Json> RowFormat::columns_of(const connect::Record& record) const {
  ColumnMaker maker{*this};
  Names names{sanitizes};
  Json columns = Json::array();
  for (const serde::Field& field : record.value.schema->non_null().fields)
    TRY(maker.add(field, 1, names, columns));
  if (!key_column.empty() && record.key.schema != nullptr) {
    TRY(maker.add({key_column, record.key.schema}, 1, names, columns));
    if (columns.back()["mode"] == "REQUIRED") columns.back()["mode"] = "NULLABLE";
  }
  if (!origin_column.empty()) {
    TRY_ASSIGN(const std::string name, names.add(origin_column));
    columns.emplace_back(column(name, "RECORD"))["fields"] = {
        column("topic", "STRING"), column("partition", "INTEGER"), column("offset", "INTEGER"),
        column("insertTime", "TIMESTAMP")};
  }
  return columns;
}

Result<std::string> RowFormat::row_of(const connect::Record& record, int64_t wall_ms) const {
  connect::Datum value = record.value;
  TRY(enter_part(value, 0, 0));
  if (value.value.kind() != (value.schema != nullptr ? Kind::record : Kind::map))
    return unfit(
        fmt::format("the value is {}, but a row is a struct. Use a converter that parses it, or HoistField",
                    kind_name(value.value.kind())));
  RowWriter writer{sanitizes, "{"};
  Names names{sanitizes};
  TRY(writer.write_members(value, names, 0));
  if (!key_column.empty()) {
    if (value.schema != nullptr && record.key.schema == nullptr && !record.key.value.is_null())
      return unfit("the value has a schema, so kafkaKeyFieldName needs one for the key, too");
    TRY_ASSIGN(const std::string name, names.add(key_column));
    TRY(writer.write_member(name, record.key, 0));
  }
  if (!origin_column.empty()) {
    TRY_ASSIGN(const std::string name, names.add(origin_column));
    writer.write_name(name);
    writer.out += fmt::format(R"({{"topic":{},"partition":{},"offset":"{}","insertTime":"{}"}})",
                              json_quoted(record.origin.where->topic), record.origin.where->partition,
                              record.origin.fetched->offset, iso_text(Logical::timestamp_millis, wall_ms));
  }
  return std::move(writer.out) + '}';
}

ColumnDoubts doubts_of(const Json& columns) {
  ColumnDoubts all{.ignores_case = true};
  for (const Json& each : columns) {
    const Json* inner = serde::find_member(each, "fields");
    ColumnDoubts own = inner != nullptr ? doubts_of(*inner) : ColumnDoubts();
    own.name = folded_name(each);
    const std::string type = serde::text_member(each, "type");
    if (type.starts_with("TIME") || type.starts_with("DATE")) own.kind = ColumnDoubts::Kind::time;
    if (type.ends_with("NUMERIC") || type.starts_with("FLOAT")) own.kind = ColumnDoubts::Kind::fraction;
    all.add(std::move(own));
  }
  return all;
}

std::string widen(Json& columns, const Json& wanted, bool relaxes) {
  const auto is_required = [](const Json& each) { return serde::string_member(each, "mode") == "REQUIRED"; };
  if (!columns.is_array()) columns = Json::array();
  std::map<std::string, const Json*> missing;
  for (const Json& each : wanted) missing[folded_name(each)] = &each;
  std::string added;
  for (Json& own : columns) {
    const auto match = missing.extract(folded_name(own));
    if (relaxes && is_required(own) && !(match && is_required(*match.mapped()))) own["mode"] = "NULLABLE";
    const Json* inner = match ? serde::find_member(*match.mapped(), "fields") : nullptr;
    if (inner == nullptr || serde::find_member(own, "fields") == nullptr) continue;
    if (const std::string name = widen(own["fields"], *inner, relaxes); !name.empty())
      added = folded_name(own) + "." + name;
  }
  for (const Json& each : wanted) {
    if (!missing.contains(folded_name(each))) continue;
    added = folded_name(each);
    // The rows that are there have no value for it.
    if (Json& own = columns.emplace_back(each); is_required(own)) own["mode"] = "NULLABLE";
  }
  return added;
}

}  // namespace millrace::connectors::bigquery
