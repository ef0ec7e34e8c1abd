#include "platform/connectors/iceberg/evolution.h"

#include "base/strings/utf8.h"
#include "platform/connect/api/change_event.h"
#include "platform/connect/api/schemas.h"
#include "platform/serde/decimal.h"

namespace millrace::connectors::iceberg {
namespace {

using connect::Datum;
using serde::Kind;

constexpr int16_t kDecimalDigits = 38;
/// More than parquet::Layout accepts. It bounds the time for a record with very many members.
constexpr size_t kStructFieldsMax = 10'001;

std::optional<Type> type_for(Datum datum) {
  if (const std::optional<Type> named = meaning_of(datum.schema).type) return named;
  const serde::Schema* schema = datum.schema != nullptr ? &datum.schema->non_null() : nullptr;
  switch (schema != nullptr ? schema->kind() : datum.value.kind()) {
    case Kind::boolean:
      return Type::boolean;
    case Kind::integer:
      return schema == nullptr || schema->type == serde::Type::int64 ? Type::int64 : Type::int32;
    case Kind::real:
      return schema == nullptr || schema->type == serde::Type::float64 ? Type::float64 : Type::float32;
    case Kind::decimal:
      return serde::is_printed_double(schema, datum.value) ? Type::float64 : Type::decimal;
    case Kind::string:
      return Type::string;
    case Kind::bytes:
      return Type::binary;
    case Kind::array:
      return Type::list;
    case Kind::map:
      return schema != nullptr ? Type::map : Type::structure;
    case Kind::record:
      return Type::structure;
    default:
      return std::nullopt;
  }
}

class Widening {
 public:
  explicit Widening(const ColumnRules& rules) : rules_(rules) {}

  /// A field that is added to an existing struct must be optional.
  void widen_struct(Field& field, Datum datum) const {
    const bool is_new = field.children.empty();
    std::vector<bool> present(field.children.size());
    const auto visit = [&](std::string_view name, Datum member) {
      if (field.children.size() >= kStructFieldsMax) return;
      const std::optional<size_t> index = field.find(name, rules_.ignore_case);
      if (index && *index < present.size()) present[*index] = true;
      widen_child(field, index.value_or(field.children.size()), name, member, is_new);
    };
    const serde::Schema* schema = datum.schema != nullptr ? &datum.schema->non_null() : nullptr;
    if (schema != nullptr && schema->type == serde::Type::record) {
      for (const serde::Field& member : schema->fields) visit(member.name, {member.schema});
    } else if (datum.value.kind() == Kind::map) {
      const std::span<const serde::Value> items = datum.value.items();
      for (size_t i = 0; i < items.size(); i += 2) {
        if (items[i].kind() == Kind::string)
          visit(items[i].as_string(), {schema != nullptr ? schema->element : nullptr, items[i + 1]});
      }
    }
    for (size_t i = 0; i < present.size(); ++i) {
      if (!present[i] && !field.children[i].identifies) field.children[i].required = false;
    }
  }

 private:
  void widen_child(Field& parent, size_t index, std::string_view name, Datum datum,
                   bool may_be_required) const {
    const std::optional<Type> type = type_for(datum);
    if (index >= parent.children.size()) {
      if (!type || index > parent.children.size() || name.empty() || !is_utf8(as_bytes(name))) return;
      Field& added = parent.children.emplace_back(Field{.name = std::string(name), .type = *type});
      added.required = may_be_required && !rules_.force_optional && datum.schema != nullptr;
      if (type == Type::decimal) {
        added.size = kDecimalDigits;
        added.scale = std::max<int16_t>(
            0, datum.schema != nullptr ? datum.schema->non_null().scale.value_or(0) : datum.value.scale());
        if (added.scale > kDecimalDigits) added.type = Type::string;
      }
    }
    Field& field = parent.children[index];
    if (!field.identifies && (datum.schema != nullptr ? datum.schema->nullable() : datum.value.is_null()))
      field.required = false;
    if (parent.type == Type::map && index == 0) field.required = true;
    if (type) widen_type(field, *type, datum);
    // Parquet has no empty groups.
    if (field.id == 0 && field.type >= Type::structure &&
        field.children.size() < (field.type == Type::map ? 2 : 1))
      parent.children.pop_back();
  }

  void widen_type(Field& field, Type type, Datum datum) const {
    const serde::Schema* schema = datum.schema != nullptr ? &datum.schema->non_null() : nullptr;
    if (field.type == Type::int32 && type == Type::int64 &&
        (schema != nullptr || !std::in_range<int32_t>(datum.value.as_integer())))
      field.type = type;
    // The second case is a new list such as [1, 2.5].
    if (type == Type::float64 &&
        (schema != nullptr ? field.type == Type::float32 : field.id == 0 && field.type == Type::int64))
      field.type = type;
    if (field.type != type) return;
    if (type == Type::decimal && schema != nullptr)
      field.size = std::clamp<int32_t>(schema->precision, field.size, kDecimalDigits);
    if (type == Type::structure) widen_struct(field, datum);
    if (type == Type::map) {
      if (field.children.empty()) widen_child(field, 0, "key", {schema->key}, true);
      widen_child(field, 1, "value", {schema->element}, true);
    }
    if (type != Type::list) return;
    if (schema != nullptr) return widen_child(field, 0, "element", {schema->element}, true);
    for (const serde::Value item : datum.value.items())
      widen_child(field, 0, "element", {nullptr, item}, false);
  }

  const ColumnRules& rules_;
};

}  // namespace

Meaning meaning_of(const serde::Schema* schema) {
  if (schema == nullptr) return {};
  const serde::Schema& type = schema->non_null();
  if (type.logical == serde::Logical::date || type.name == connect::kDebeziumDateName) return {Type::date};
  if (type.name == connect::kDebeziumZonedTimestampName) return {Type::timestamptz};
  if (const std::optional<connect::TimeType> time = connect::field_time_type(type)) {
    using enum connect::TimeType::Kind;
    // Format 2 has no nanoseconds, so a new column for them is a long.
    if (time->per_second > 1'000'000) return {Type::int64, time->per_second, time->kind == time_of_day};
    if (time->kind == time_of_day) return {Type::time, time->per_second, true};
    return {time->kind == instant ? Type::timestamptz : Type::timestamp, time->per_second};
  }
  if (type.name == "io.debezium.time.MicroDuration") return {Type::int64, 1'000'000, true};
  if (type.name == "io.debezium.data.VariableScaleDecimal")
    return {.type = Type::string, .has_own_scale = true};
  return {};
}

void widen(Field& row, Datum datum, const ColumnRules& rules) {
  Widening(rules).widen_struct(row, datum);
}

}  // namespace millrace::connectors::iceberg
