#include "platform/sql/expression/type.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "platform/serde/decimal.h"
#include "platform/sql/syntax/ast.h"
#include "platform/sql/syntax/lexer.h"

namespace millrace::sql {
namespace {

constexpr size_t kTypeDepthMax = 50;
constexpr size_t kTypeSizeMax = 10'000;
constexpr size_t kMergedFieldsMax = 250;

TypeId type_id_of(ast::TypeKind kind) {
  using enum TypeId;
  constexpr TypeId kIds[] = {boolean, integer, bigint,    real,  decimal, string,   bytes,
                             date,    time,    timestamp, array, map,     structure};
  static_assert(std::size(kIds) == static_cast<size_t>(ast::TypeKind::custom));
  return kIds[static_cast<size_t>(kind)];
}

const serde::Schema* required_schema(const SqlType& type, serde::SchemaPool& pool) {
  using serde::Logical, serde::Type;
  switch (type.id()) {
    case TypeId::null:
      return pool.primitive(Type::null);
    case TypeId::boolean:
      return pool.primitive(Type::boolean);
    case TypeId::integer:
      return pool.primitive(Type::int32);
    case TypeId::bigint:
      return pool.primitive(Type::int64);
    case TypeId::decimal:
      return pool.decimal(type.precision(), static_cast<int16_t>(type.scale()));
    case TypeId::real:
      return pool.primitive(Type::float64);
    case TypeId::string:
      return pool.primitive(Type::string);
    case TypeId::bytes:
      return pool.primitive(Type::bytes);
    case TypeId::date:
      return pool.primitive(Type::int32, Logical::date);
    case TypeId::time:
      return pool.primitive(Type::int32, Logical::time_millis);
    case TypeId::timestamp:
      return pool.primitive(Type::int64, Logical::timestamp_millis);
    case TypeId::array:
      return pool.array(type.element().to_schema(pool));
    case TypeId::map: {
      const serde::Schema* key = required_schema(type.key(), pool);
      return pool.map(key, type.element().to_schema(pool));
    }
    case TypeId::structure:
      break;
  }
  std::vector<serde::Field> fields;
  for (const SqlField& field : type.fields())
    fields.push_back({.name = field.name, .schema = field.type.to_schema(pool), .default_value = Value()});
  return pool.record("", std::move(fields));
}

// STRUCTs are merged by name, into the union of their fields. The parts of an ARRAY or a MAP match by
// position.
std::optional<SqlType> common_nested_type(const SqlType& a, const SqlType& b) {
  const bool by_name = a.id() == TypeId::structure;
  if (by_name && std::max(a.size(), b.size()) > 1 + kMergedFieldsMax) return std::nullopt;
  std::vector<SqlField> fields(a.fields().begin(), a.fields().end());
  for (size_t i = 0; i < b.fields().size(); ++i) {
    const SqlField& field = b.fields()[i];
    if (const auto place = by_name ? a.find(field.name) : i) {
      const auto common = common_type(fields[*place].type, field.type);
      if (!common) return std::nullopt;
      fields[*place].type = *common;
    } else {
      fields.push_back(field);
    }
  }
  return a.with_fields(std::move(fields));
}

}  // namespace

struct SqlType::Parts {
  std::vector<SqlField> fields;
  std::map<std::string_view, size_t> places;
  size_t depth = 1;
  size_t size = 1;
};

SqlType SqlType::decimal(int32_t digits, int32_t places) {
  SqlType type(TypeId::decimal);
  type.precision_ = digits;
  type.scale_ = places;
  return type;
}

SqlType SqlType::array(SqlType items) {
  return SqlType(TypeId::array).with_fields({{.type = std::move(items)}});
}

SqlType SqlType::map(SqlType keys, SqlType values) {
  return SqlType(TypeId::map).with_fields({{.type = std::move(keys)}, {.type = std::move(values)}});
}

SqlType SqlType::structure(std::vector<SqlField> members) {
  return SqlType(TypeId::structure).with_fields(std::move(members));
}

SqlType SqlType::with_fields(std::vector<SqlField> members) const {
  ASSERT(is_nested());
  auto parts = std::make_shared<Parts>();
  parts->fields = std::move(members);
  for (size_t i = 0; i < parts->fields.size(); ++i) {
    const SqlField& field = parts->fields[i];
    if (id_ == TypeId::structure) parts->places.emplace(field.name, i);
    if (field.type.parts_) parts->depth = std::max(parts->depth, field.type.parts_->depth + 1);
    // Types share their parts, so a few statements can describe a huge one. The size is that of the expanded
    // type, with long names counted as several fields.
    parts->size += field.type.size() + field.name.size() / 64;
  }
  SqlType type(id_);
  type.parts_ = std::move(parts);
  return type;
}

const SqlType& SqlType::key() const {
  ASSERT(id_ == TypeId::map);
  return parts_->fields.front().type;
}

const SqlType& SqlType::element() const {
  ASSERT(id_ == TypeId::array || id_ == TypeId::map);
  return parts_->fields.back().type;
}

std::span<const SqlField> SqlType::fields() const {
  if (!parts_) return {};
  return parts_->fields;
}

const SqlType& SqlType::type_of_item(size_t index) const {
  ASSERT(!fields().empty());
  // The items of a MAP alternate between key and value; those of an ARRAY all have its one type.
  return fields()[index % fields().size()].type;
}

std::optional<size_t> SqlType::find(std::string_view field_name) const {
  if (!parts_) return std::nullopt;
  const auto found = parts_->places.find(field_name);
  if (found == parts_->places.end()) return std::nullopt;
  return found->second;
}

bool SqlType::contains(TypeId wanted) const {
  for (const SqlField& field : fields()) {
    if (field.type.contains(wanted)) return true;
  }
  return id_ == wanted;
}

size_t SqlType::size() const {
  return parts_ ? parts_->size : 1;
}

Status SqlType::check_limits() const {
  if (precision_ > serde::kDecimalDigitsMax)
    return error_at(
        {}, fmt::format("a DECIMAL has at most {} digits, not {}", serde::kDecimalDigitsMax, precision_));
  if (parts_ && (parts_->depth > kTypeDepthMax || parts_->size > kTypeSizeMax))
    return error_at({},
                    fmt::format("a type has at most {} levels and {} fields", kTypeDepthMax, kTypeSizeMax));
  return {};
}

std::string SqlType::to_string() const {
  if (id_ == TypeId::decimal) return fmt::format("DECIMAL({}, {})", precision_, scale_);
  std::string text(type_name(id_));
  if (!is_nested()) return text;
  text += '<';
  for (const SqlField& field : fields()) {
    if (&field != fields().data()) text += ", ";
    if (id_ == TypeId::structure) text += in_quotes(field.name, '`') + " ";
    text += field.type.to_string();
  }
  text += '>';
  return text;
}

const serde::Schema* SqlType::to_schema(serde::SchemaPool& pool) const {
  return pool.optional(required_schema(*this, pool));
}

bool SqlType::operator==(const SqlType& other) const {
  return id_ == other.id_ && precision_ == other.precision_ && scale_ == other.scale_ &&
         (parts_ == other.parts_ || std::ranges::equal(fields(), other.fields()));
}

std::string_view type_name(TypeId id) {
  static constexpr char kNames[][10] = {"NULL",      "BOOLEAN", "INTEGER", "BIGINT", "DECIMAL",
                                        "DOUBLE",    "STRING",  "BYTES",   "DATE",   "TIME",
                                        "TIMESTAMP", "ARRAY",   "MAP",     "STRUCT"};
  return kNames[static_cast<size_t>(id)];
}

Result<SqlType> resolve_type(const ast::Type& type, const CustomTypes& custom_types) {
  if (type.kind == ast::TypeKind::custom) {
    if (const SqlType* found = custom_types ? custom_types(type.name) : nullptr) return *found;
    return error_at(
        type.position,
        fmt::format("unknown type {}; the types are BOOLEAN, INT, BIGINT, DOUBLE, DECIMAL, STRING, BYTES, "
                    "DATE, TIME, TIMESTAMP, ARRAY, MAP, STRUCT and those of SHOW TYPES",
                    type.name));
  }
  SqlType resolved(type_id_of(type.kind));
  if (resolved.id() == TypeId::decimal) resolved = SqlType::decimal(type.precision, type.scale);
  if (resolved.is_nested()) {
    std::vector<SqlField> fields(type.arguments.size());
    for (size_t i = 0; i < fields.size(); ++i) {
      if (resolved.id() == TypeId::structure) fields[i].name = type.field_names[i];
      TRY_ASSIGN(fields[i].type, resolve_type(type.arguments[i], custom_types));
    }
    resolved = resolved.with_fields(std::move(fields));
  }
  if (const Status fits = resolved.check_limits(); !fits)
    return error_at(type.position, fits.error().message);
  return resolved;
}

std::optional<SqlType> common_type(const SqlType& a, const SqlType& b) {
  // TypeId lists the numeric types from narrow to wide, and DATE before TIMESTAMP. So `b` is the wider one
  // below.
  if (a.id() > b.id()) return common_type(b, a);
  if (a.id() == TypeId::null || a == b) return b;
  if (a.is_numeric() && b.id() == TypeId::decimal) {
    const SqlType other = as_decimal_type(a);
    // The larger number of digits on each side of the point.
    const int32_t scale = std::max(other.scale(), b.scale());
    const int32_t whole = std::max(other.precision() - other.scale(), b.precision() - b.scale());
    return SqlType::decimal(std::min(whole + scale, serde::kDecimalDigitsMax), scale);
  }
  if ((a.is_numeric() && b.is_numeric()) || (a.id() == TypeId::date && b.id() == TypeId::timestamp)) return b;
  if (a.id() == b.id() && a.is_nested()) return common_nested_type(a, b);
  return std::nullopt;
}

// 10 and 19 are the digits of the largest INTEGER and BIGINT.
SqlType as_decimal_type(const SqlType& type) {
  if (type.id() == TypeId::integer) return SqlType::decimal(10, 0);
  return type.id() == TypeId::bigint ? SqlType::decimal(19, 0) : type;
}

}  // namespace millrace::sql
