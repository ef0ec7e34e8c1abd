#include "platform/sql/formats/foreign_schema.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "base/floor_division.h"
#include "base/strings/text.h"
#include "platform/serde/avro/names.h"
#include "platform/serde/decimal.h"
#include "platform/serde/hash_map_order.h"
#include "platform/serde/json/codec.h"
#include "platform/serde/protobuf/protobuf.h"
#include "platform/serde/scalar_text.h"
#include "platform/sql/expression/cast.h"
#include "platform/sql/expression/temporal.h"
#include "platform/sql/expression/values.h"

namespace millrace::sql {
namespace {

/// Connect's converters write some maps as an array of such records.
const serde::Schema* map_entry_of(const serde::Schema& schema) {
  if (schema.type != serde::Type::array) return nullptr;
  const serde::Schema& entry = schema.element->non_null();
  const bool is_pair = entry.type == serde::Type::record && entry.fields.size() == 2 &&
                       entry.fields[0].name == "key" && entry.fields[1].name == "value";
  return is_pair ? &entry : nullptr;
}

/// The name of a field. The branches of a union are named after their types, as in Connect.
std::string foreign_field_name(const serde::Schema& parent, const serde::Field& field) {
  if (parent.type == serde::Type::record) return field.name;
  const serde::Schema& branch = *field.schema;
  if (!branch.name.empty()) return branch.name.substr(branch.name.rfind('.') + 1);
  switch (branch.type) {
    case serde::Type::int32:
      return "int";
    case serde::Type::int64:
      return "long";
    case serde::Type::float32:
      return "float";
    case serde::Type::float64:
      return "double";
    default:
      return std::string(serde::type_name(branch.type));
  }
}

constexpr std::string_view kUnionFieldPrefixes[] = {"io.confluent.connect.json.OneOf.field.",
                                                    "connect_union_field_"};

/// The fields of a record as Connect groups them: first each oneof of Protobuf, as NAME_0, NAME_1, ... with the indexes
/// of its members; last the other fields, without a name.
std::vector<std::pair<std::string, std::vector<size_t>>> field_groups(const serde::Schema& schema) {
  std::vector<std::pair<std::string, std::vector<size_t>>> groups;
  std::vector<size_t> others;
  const std::string* open = nullptr;
  for (size_t i = 0; i < schema.fields.size(); ++i) {
    const std::string* quoted = serde::find_property(schema.fields[i].properties, "protobuf.oneof");
    if (quoted && quoted->size() < 2) quoted = nullptr;
    if (quoted && (!open || *open != *quoted))
      groups.push_back({fmt::format("{}_{}", quoted->substr(1, quoted->size() - 2), groups.size()), {}});
    (quoted ? groups.back().second : others).push_back(i);
    open = quoted;
  }
  groups.emplace_back("", std::move(others));
  return groups;
}

int64_t units_per_millisecond(serde::Logical logical) {
  using enum serde::Logical;
  if (logical == timestamp_nanos || logical == local_timestamp_nanos) return 1'000'000;
  return logical == time_micros || logical == timestamp_micros || logical == local_timestamp_micros ? 1000
                                                                                                    : 1;
}

SqlType infer_scalar_type(const serde::Schema& schema) {
  constexpr int32_t kUndeclaredPrecision = 64, kUndeclaredScale = 18;
  using serde::Logical;
  switch (schema.kind()) {
    case serde::Kind::boolean:
      return TypeId::boolean;
    case serde::Kind::real:
      return TypeId::real;
    case serde::Kind::bytes:
      return TypeId::bytes;
    case serde::Kind::decimal: {
      const int32_t scale = schema.scale ? std::max<int32_t>(*schema.scale, 0) : kUndeclaredScale;
      return SqlType::decimal(std::max(schema.precision > 0 ? schema.precision : kUndeclaredPrecision, scale),
                              scale);
    }
    case serde::Kind::integer:
      if (schema.logical == Logical::date) return TypeId::date;
      if (schema.logical == Logical::time_millis || schema.logical == Logical::time_micros)
        return TypeId::time;
      if (schema.logical >= Logical::timestamp_millis && schema.logical <= Logical::local_timestamp_nanos)
        return TypeId::timestamp;
      return schema.type == serde::Type::int64 ? TypeId::bigint : TypeId::integer;
    default:
      return TypeId::string;
  }
}

/// Whether the schema takes values of this type, as far as they are in its range.
bool takes_scalars_of(const SqlType& type, const serde::Schema& schema) {
  if (schema.type == serde::Type::any) return true;
  serde::SchemaPool pool;
  const serde::Kind kind = type.to_schema(pool)->non_null().kind();
  if (schema.type == serde::Type::variant) {  // as serde::branch_of()
    return std::ranges::any_of(schema.fields, [&](const serde::Field& branch) {
      return branch.schema->kind() == kind || branch.schema->type == serde::Type::any;
    });
  }
  return kind == schema.kind() || (kind == serde::Kind::integer && schema.kind() == serde::Kind::real);
}

/// Whether SchemaMapping::scalar_to_sql() accepts some values of the schema.
bool gives_scalars_of(const SqlType& type, const serde::Schema& schema) {
  if (type.id() == TypeId::string) return true;
  if (schema.kind() == serde::Kind::integer) return type.is_numeric() || type.is_temporal();
  return type.id() == infer_scalar_type(schema).id() ||
         (type.id() == TypeId::real && schema.kind() == serde::Kind::decimal);
}

bool has_same_values(const SqlType& type, const serde::Schema& schema) {
  using serde::Type;
  return (type.id() == TypeId::string && schema.type == Type::string) ||
         (type.id() == TypeId::integer && schema.type == Type::int32) ||
         (type.id() == TypeId::bigint && schema.type == Type::int64 &&
          schema.logical != serde::Logical::uint64) ||
         (type.id() == TypeId::real && schema.type == Type::float64) ||
         (type.id() == TypeId::boolean && schema.type == Type::boolean);
}

class TypeInference {
 public:
  TypeInference(serde::Format format, bool keep_case) : format_(format), keep_case_(keep_case) {}

  /// TypeId::null stands for what SQL cannot hold.
  Result<SqlType> of(const serde::Schema& declared) {
    const serde::Schema& schema = declared.non_null();
    if (++visited_ > kVisitsMax || open_.size() > serde::kValueDepthMax)
      return Error(ErrorCode::invalid_argument, "the schema is too large");
    // A type that contains itself has no SQL type. The field that closes the cycle is left out.
    if (schema.type == serde::Type::null || std::ranges::contains(open_, &schema)) return SqlType();
    open_.push_back(&schema);
    Result<SqlType> type = describe(schema);
    open_.pop_back();
    return type;
  }

 private:
  static constexpr size_t kVisitsMax = 20'000;
  static constexpr size_t kNameBytesMax = 1 << 20;

  Result<SqlType> describe(const serde::Schema& schema) {
    const serde::Schema* entry = map_entry_of(schema);
    // For inference the shape is not enough, because a user's own record can have the same two fields.
    if (entry &&
        (entry->name.ends_with("Entry") || serde::find_property(entry->properties, "connect.internal.type") ||
         serde::find_property(schema.properties, "connect.type")))
      return map_of(*entry->fields[0].schema, *entry->fields[1].schema);
    if (schema.type == serde::Type::map) return map_of(*schema.key, *schema.element);
    if (schema.type == serde::Type::array) {
      TRY_ASSIGN(const SqlType element, of(*schema.element));
      return element.id() == TypeId::null ? element : SqlType::array(element);
    }
    if (schema.type == serde::Type::record || schema.type == serde::Type::variant) return struct_of(schema);
    // TIME and TIMESTAMP would lose digits, or give a local time a zone. ksqlDB has BIGINT, too.
    const SqlType type = infer_scalar_type(schema);
    const bool exact = schema.logical == serde::Logical::date ||
                       schema.logical == serde::Logical::time_millis ||
                       schema.logical == serde::Logical::timestamp_millis;
    return format_ == serde::Format::avro && type.is_temporal() && !exact ? SqlType(TypeId::bigint) : type;
  }

  Result<SqlType> map_of(const serde::Schema& keys, const serde::Schema& values) {
    TRY_ASSIGN(const SqlType key, of(keys));
    TRY_ASSIGN(const SqlType element, of(values));
    return key.id() == TypeId::null || element.id() == TypeId::null || key.is_nested()
               ? SqlType()
               : SqlType::map(TypeId::string, element);
  }

  Result<SqlType> struct_of(const serde::Schema& schema) {
    const bool numbered = schema.type == serde::Type::variant && format_ == serde::Format::json_schema;
    std::vector<SqlField> fields;
    for (const auto& [oneof, indexes] : field_groups(schema)) {
      std::vector<SqlField> members;
      for (const size_t index : indexes) {
        TRY_ASSIGN(const SqlType type, of(*schema.fields[index].schema));
        TRY(add_field(numbered ? fmt::format("{}{}", kUnionFieldPrefixes[0], fields.size())
                               : foreign_field_name(schema, schema.fields[index]),
                      type, oneof.empty() ? fields : members));
      }
      if (members.empty()) continue;
      TRY_ASSIGN(const SqlType group, in_final_case(std::move(members)));
      TRY(add_field(oneof, group, fields));
    }
    const auto is_indexed = [](const serde::Field& field) {
      return serde::find_property(field.properties, "connect.index") != nullptr;
    };
    if (format_ != serde::Format::json_schema || numbered || std::ranges::any_of(schema.fields, is_indexed))
      return in_final_case(std::move(fields));
    // The order decides the schemas of the queries that select all columns.
    std::vector<SqlField> ordered;
    for (const size_t index : serde::property_order(fields)) ordered.push_back(fields[index]);
    return in_final_case(std::move(ordered));
  }

  Result<SqlType> in_final_case(std::vector<SqlField> fields) const {
    std::set<std::string_view> names;
    for (SqlField& field : fields) {
      if (!keep_case_) field.name = upper_case(field.name);
      if (!names.insert(field.name).second)
        return Error(ErrorCode::invalid_argument, fmt::format("two fields would be named `{}`", field.name));
    }
    return SqlType::structure(std::move(fields));
  }

  Status add_field(std::string name, const SqlType& type, std::vector<SqlField>& fields) {
    name_bytes_ += name.size();
    if (name_bytes_ > kNameBytesMax) return Error(ErrorCode::invalid_argument, "the schema is too large");
    if (type.id() != TypeId::null && !name.empty()) fields.push_back({std::move(name), type});
    return {};
  }

  const serde::Format format_;
  const bool keep_case_;
  std::vector<const serde::Schema*> open_;
  size_t visited_ = 0;
  size_t name_bytes_ = 0;
};

}  // namespace

Result<std::vector<int32_t>> message_path(const serde::ParsedSchema& schema, const std::string& name) {
  if (name.empty() || schema.format() != serde::Format::protobuf) return std::vector<int32_t>();
  return serde::protobuf_message_path(schema, name);
}

Result<SqlType> infer_type(const serde::Schema& schema, serde::Format format, bool keep_case) {
  TRY_ASSIGN(SqlType type, TypeInference(format, keep_case).of(schema));
  if (type.id() == TypeId::null) return Error(ErrorCode::invalid_argument, "SQL has no such type");
  TRY(type.check_limits());
  return type;
}

bool is_json_union(const SqlType& type) {
  return !type.fields().empty() && std::ranges::any_of(kUnionFieldPrefixes, [&](std::string_view prefix) {
    return std::ranges::all_of(type.fields(),
                               [&](const SqlField& field) { return field.name.starts_with(prefix); });
  });
}

SchemaMapping::SchemaMapping(SqlType type, const serde::Schema& schema)
    : type_(std::move(type)), schema_(&schema.non_null()) {
  const serde::Schema* entry = map_entry_of(*schema_);
  if (type_.id() == TypeId::array && schema_->type == serde::Type::array) {
    parts_.emplace_back(type_.element(), *schema_->element);
  } else if (type_.id() == TypeId::map && (entry || schema_->type == serde::Type::map)) {
    parts_.emplace_back(type_.key(), entry ? *entry->fields[0].schema : *schema_->key);
    parts_.emplace_back(type_.element(), entry ? *entry->fields[1].schema : *schema_->element);
  } else if (type_.id() == TypeId::structure &&
             (schema_->type == serde::Type::record || schema_->type == serde::Type::variant)) {
    match_fields();
  }
}

void SchemaMapping::match_fields() {
  std::map<std::string, size_t> indexes;
  // A field is found by its exact name, or else without regard to case and to characters that Avro forbids.
  const auto add = [&](const std::string& name, size_t index) {
    indexes[name] = index;
    indexes.try_emplace(upper_case(serde::avro::legal_name(name)), index);
  };
  for (const auto& [oneof, members] : field_groups(*schema_)) {
    if (!oneof.empty()) add(oneof, kOneof);
  }
  for (size_t i = 0, branch = 0; i < schema_->fields.size(); ++i) {
    add(foreign_field_name(*schema_, schema_->fields[i]), i);
    if (schema_->type != serde::Type::variant || schema_->fields[i].schema->type == serde::Type::null)
      continue;
    for (const std::string_view prefix : kUnionFieldPrefixes) add(fmt::format("{}{}", prefix, branch), i);
    ++branch;
  }
  for (size_t i = 0; i < type_.fields().size(); ++i) {
    const SqlField& field = type_.fields()[i];
    auto found = indexes.find(field.name);
    if (found == indexes.end()) found = indexes.find(upper_case(serde::avro::legal_name(field.name)));
    if (found == indexes.end() || (found->second == kOneof && field.type.id() != TypeId::structure)) continue;
    SchemaMapping& part = parts_.emplace_back(
        field.type, found->second == kOneof ? *schema_ : *schema_->fields[found->second].schema);
    part.same_values_ = has_same_values(field.type, *part.schema_) && schema_->type == serde::Type::record;
    part.sql_index_ = i;
    part.schema_index_ = found->second;
  }
}

bool SchemaMapping::is_identity() const {
  return schema_->type == serde::Type::record && type_.id() == TypeId::structure &&
         parts_.size() == schema_->fields.size() && parts_.size() == type_.fields().size() &&
         std::ranges::all_of(parts_, [](const SchemaMapping& part) {
           return part.same_values_ && part.sql_index_ == part.schema_index_;
         });
}

bool SchemaMapping::complete() const {
  if (!type_.is_nested()) return schema_->type == serde::Type::variant || takes_scalars_of(type_, *schema_);
  return parts_.size() == type_.fields().size() && std::ranges::all_of(parts_, &SchemaMapping::complete);
}

bool SchemaMapping::reshapes() const {
  const serde::Type other = type_.id() == TypeId::map ? serde::Type::array : serde::Type::variant;
  return (schema_->type == other && !parts_.empty()) || std::ranges::any_of(parts_, &SchemaMapping::reshapes);
}

std::string SchemaMapping::unfilled_field() const {
  const bool is_struct = type_.id() == TypeId::structure;
  std::vector<bool> filled(schema_->fields.size());
  for (const SchemaMapping& part : parts_) {
    if (part.schema_index_ == kOneof) continue;
    if (const std::string inner = part.unfilled_field(); !inner.empty())
      return is_struct ? fmt::format("{}.{}", type_.fields()[part.sql_index_].name, inner) : inner;
    if (is_struct) filled[part.schema_index_] = true;
  }
  for (size_t i = 0; schema_->type == serde::Type::record && i < filled.size(); ++i) {
    const serde::Field& field = schema_->fields[i];
    if (!filled[i] && !field.schema->nullable() && field.default_value.value_or(Value()).is_null())
      return field.name;
  }
  return "";
}

Status SchemaMapping::check_types(Use use) const {
  const bool is_struct = type_.id() == TypeId::structure;
  for (const SchemaMapping& part : parts_) {
    if (const Status inner = part.check_types(use); !inner.ok())
      return is_struct ? serde::in_field(type_.fields()[part.sql_index_].name, inner.error()) : inner.error();
  }
  const serde::Type given = schema_->type;
  const bool any_branch = given == serde::Type::variant && (use == Use::read || type_.is_nested());
  if (!parts_.empty() || any_branch || given == serde::Type::any || given == serde::Type::null) return {};
  const bool fits = type_.is_nested()  ? is_struct && given == serde::Type::record
                    : use == Use::read ? gives_scalars_of(type_, *schema_)
                                       : takes_scalars_of(type_, *schema_);
  return fits ? Status() : mismatch();
}

int64_t SchemaMapping::time_units(std::string_view field_name) const {
  for (const SchemaMapping& part : parts_) {
    if (type_.fields()[part.sql_index_].name == field_name)
      return units_per_millisecond(part.schema_->logical);
  }
  return units_per_millisecond(schema_->logical);
}

serde::Projection SchemaMapping::projection(const std::vector<bool>& wanted) const {
  serde::Projection selected;
  if (wanted.empty() || type_.id() != TypeId::structure || schema_->type != serde::Type::record)
    return selected;
  selected.fields.emplace_back();  // an empty list would select everything
  for (const SchemaMapping& part : parts_) {
    if (!wanted[part.sql_index_]) continue;
    if (part.schema_index_ == kOneof) return {};
    selected.fields.push_back({.name = schema_->fields[part.schema_index_].name});
  }
  return selected;
}

Error SchemaMapping::out_of_range() const {
  return {ErrorCode::invalid_record, fmt::format("the value would change between {} and the schema's {}",
                                                 type_name(type_.id()), serde::type_name(schema_->type))};
}

Error SchemaMapping::mismatch() const {
  return {ErrorCode::invalid_record, fmt::format("cannot convert between {} and the schema's {}",
                                                 type_name(type_.id()), serde::type_name(schema_->type))};
}

Result<std::span<Value>> SchemaMapping::convert_items(std::span<const Value> items, Direction direction,
                                                      Arena& arena) const {
  const std::span<Value> converted = arena.values(items.size());
  for (size_t i = 0; i < items.size(); ++i) {
    TRY_ASSIGN(converted[i], (parts_[i % parts_.size()].*direction)(items[i], arena));
  }
  return converted;
}

Result<Value> SchemaMapping::to_sql(Value value, Arena& arena) const {
  if (value.is_null()) return value;
  // A union that is not read as a STRUCT: each value is converted by the schema of its own branch.
  if (value.kind() == serde::Kind::variant && parts_.empty())
    return SchemaMapping(type_, *schema_->fields[value.branch()].schema).to_sql(value.content(), arena);
  if (!type_.is_nested()) return scalar_to_sql(value, arena);
  if (type_.id() == TypeId::structure) return struct_to_sql(value, arena);
  if (parts_.empty()) return mismatch();
  std::span<const Value> items = value.items();
  if (type_.id() == TypeId::map && value.kind() == serde::Kind::array) {
    const std::span<Value> pairs = arena.values(2 * items.size());
    size_t count = 0;
    for (const Value entry : items) {
      if (entry.is_null() || (entry[0].is_null() && type_.key().id() != TypeId::string)) continue;
      pairs[count++] = entry[0].is_null() ? Value::string("null") : entry[0];  // as in MAP()
      pairs[count++] = entry[1];
    }
    items = pairs.first(count);
  }
  TRY_ASSIGN(items, convert_items(items, &SchemaMapping::to_sql, arena));
  return type_.id() == TypeId::map ? Value::map(items) : Value::array(items);
}

Result<Value> SchemaMapping::struct_to_sql(Value value, Arena& arena) const {
  const bool is_union = value.kind() == serde::Kind::variant;
  if (!is_union && value.kind() != serde::Kind::record) return mismatch();
  const std::span<Value> fields = arena.values(type_.fields().size());
  for (const SchemaMapping& part : parts_) {
    if (part.same_values_) {
      fields[part.sql_index_] = value[part.schema_index_];
      continue;
    }
    if (is_union && value.branch() != part.schema_index_) continue;
    const bool is_oneof = part.schema_index_ == kOneof;
    const Result<Value> field = part.to_sql(is_oneof   ? value
                                            : is_union ? value.content()
                                                       : value[part.schema_index_],
                                            arena);
    if (!field) return serde::in_field(type_.fields()[part.sql_index_].name, field.error());
    if (!is_oneof || !std::ranges::all_of(field->items(), &Value::is_null)) fields[part.sql_index_] = *field;
  }
  return Value::record(fields);
}

Result<Value> SchemaMapping::scalar_to_sql(Value value, Arena& arena) const {
  const TypeId id = type_.id();
  const serde::Kind kind = value.kind();
  if ((id == TypeId::string && kind == serde::Kind::string) ||
      (id == TypeId::bytes && kind == serde::Kind::bytes) ||
      (id == TypeId::real && kind == serde::Kind::real) ||
      (id == TypeId::boolean && kind == serde::Kind::boolean))
    return value;
  if (id == TypeId::string) {
    std::string text;
    serde::append_scalar(*schema_, value, text);
    if (kind >= serde::Kind::array) TRY(serde::append_json(*schema_, value, text));
    return arena.string(text);
  }
  if (kind == serde::Kind::integer && schema_->logical == serde::Logical::uint64 && value.as_integer() < 0) {
    if (id != TypeId::decimal && id != TypeId::real) return out_of_range();
    TRY_ASSIGN(const Value exact,
               serde::decimal_from_text(std::to_string(static_cast<uint64_t>(value.as_integer())), arena));
    return scalar_to_sql(exact, arena);
  }
  if (id == TypeId::decimal && (kind == serde::Kind::decimal || kind == serde::Kind::integer)) {
    return serde::fit_decimal({.precision = type_.precision(), .scale = static_cast<int16_t>(type_.scale())},
                              kind == serde::Kind::integer ? Value::decimal(value.as_integer(), 0) : value,
                              arena);
  }
  if (id == TypeId::real && kind == serde::Kind::decimal)
    return serde::scalar_from_text({.type = serde::Type::float64}, serde::decimal_to_text(value), arena);
  if (kind != serde::Kind::integer || (!type_.is_numeric() && !type_.is_temporal())) return mismatch();
  int64_t number = value.as_integer();
  if (id == TypeId::real) return Value::real(static_cast<double>(number));
  if (type_.is_temporal()) {
    const int64_t units = units_per_millisecond(schema_->logical);
    number = floor_div(number, units);
    // A plain number counts in the unit of the column.
    if (const SqlType given = infer_scalar_type(*schema_); given.is_temporal() && given.id() != id) {
      if (!can_cast(given, type_)) return mismatch();
      number = convert_temporal(number, given.id(), id);
    }
  }
  if (id != TypeId::bigint && id != TypeId::timestamp && !serde::in_range(serde::Type::int32, number))
    return out_of_range();
  return Value::integer(number);
}

Result<Value> SchemaMapping::from_sql(Value value, Arena& arena) const {
  if (value.is_null()) return value;
  if (!type_.is_nested()) return scalar_from_sql(value, arena);
  if (type_.id() == TypeId::structure) return struct_from_sql(value, arena);
  if (parts_.empty()) return mismatch();
  TRY_ASSIGN(const std::span<Value> items, convert_items(value.items(), &SchemaMapping::from_sql, arena));
  if (type_.id() == TypeId::array) return Value::array(items);
  if (schema_->type == serde::Type::map) return Value::map(items);
  return Value::array(entries_of(Value::map(items), arena));
}

Result<Value> SchemaMapping::struct_from_sql(Value value, Arena& arena) const {
  const bool is_union = schema_->type == serde::Type::variant;
  if (!is_union && schema_->type != serde::Type::record) return mismatch();
  const std::span<Value> fields = arena.values(schema_->fields.size());
  for (size_t i = 0; i < fields.size(); ++i) fields[i] = schema_->fields[i].default_value.value_or(Value());
  TRY(fill_fields(value, fields, arena));
  if (!is_union) return Value::record(fields);
  // The first field that is not NULL chooses the branch of a union.
  for (const SchemaMapping& part : parts_) {
    if (part.schema_index_ != kOneof && !value[part.sql_index_].is_null())
      return arena.variant(part.schema_index_, fields[part.schema_index_]);
  }
  return Value();
}

Status SchemaMapping::fill_fields(Value value, std::span<Value> fields, Arena& arena) const {
  for (const SchemaMapping& part : parts_) {
    if (part.schema_index_ == kOneof) {
      if (!value[part.sql_index_].is_null()) TRY(part.fill_fields(value[part.sql_index_], fields, arena));
      continue;
    }
    const Result<Value> field = part.from_sql(value[part.sql_index_], arena);
    if (!field) return serde::in_field(type_.fields()[part.sql_index_].name, field.error());
    const serde::Schema& target = *schema_->fields[part.schema_index_].schema;
    if (!field->is_null() || target.nullable()) {
      fields[part.schema_index_] = *field;
    } else if (schema_->type == serde::Type::record && !part.type_.is_nested()) {
      // Protobuf has no NULL for an array or a map, which therefore stays empty.
      return serde::in_field(type_.fields()[part.sql_index_].name,
                             {ErrorCode::invalid_record,
                              "the schema has no NULL here; use COALESCE, or make "
                              "the field optional"});
    }
  }
  return {};
}

// The encoder checks the result against the schema.
Result<Value> SchemaMapping::scalar_from_sql(Value value, Arena& arena) const {
  // KAFKA and DELIMITED read any bytes as a STRING, but these formats need UTF-8.
  if (value.kind() == serde::Kind::string) value = Value::string(valid_utf8(value.as_string(), arena));
  if (schema_->type == serde::Type::variant) {
    const std::optional<size_t> branch = serde::branch_of(*schema_, value);
    if (!branch) return mismatch();
    return arena.variant(*branch, value);
  }
  if (value.kind() == serde::Kind::real && schema_->type == serde::Type::float32 &&
      std::isfinite(value.as_real()) &&
      std::abs(value.as_real()) > static_cast<double>(std::numeric_limits<float>::max()))
    return out_of_range();
  if (value.kind() != serde::Kind::integer) return value;
  int64_t number = value.as_integer();
  if (schema_->kind() == serde::Kind::real) {
    const int64_t exact_max = int64_t{1} << (schema_->type == serde::Type::float32 ? 24 : 53);
    if (number < -exact_max || number > exact_max) return out_of_range();
    return Value::real(static_cast<double>(number));
  }
  if (number < 0 && schema_->logical == serde::Logical::uint64) return out_of_range();
  if (const SqlType wanted = infer_scalar_type(*schema_);
      type_.is_temporal() && wanted.is_temporal() && wanted.id() != type_.id()) {
    if (type_.id() != TypeId::date || wanted.id() != TypeId::timestamp) return mismatch();
    number = convert_temporal(number, type_.id(), wanted.id());
  }
  if (type_.is_temporal() && __builtin_mul_overflow(number, units_per_millisecond(schema_->logical), &number))
    return mismatch();
  return Value::integer(number);
}

}  // namespace millrace::sql
