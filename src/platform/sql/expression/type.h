// SqlType: the type of a column or an expression. NULL is a value of every type.
//
// Values are serde::Values. DATE (days since 1970), TIME (milliseconds of the day) and TIMESTAMP (Unix
// milliseconds) are integers; a STRUCT is a record; a DECIMAL has the scale of its type (except after
// compile_result()).
#pragma once

#include <functional>
#include <memory>

#include "base/result.h"
#include "platform/serde/schema.h"

namespace millrace::sql {

namespace ast {
struct Type;
}

using serde::Arena;
using serde::Value;

enum class TypeId : uint8_t {
  null,  ///< of the literal NULL, which fits every other type
  boolean,
  integer,  ///< the four numeric types are in the order of widening
  bigint,
  decimal,
  real,  ///< DOUBLE
  string,
  bytes,
  date,
  time,
  timestamp,
  array,
  map,
  structure,
};

struct SqlField;

/// Immutable and cheap to copy.
class SqlType {
 public:
  /// A type without parameters.
  SqlType(TypeId simple = TypeId::null) : id_(simple) {}
  static SqlType decimal(int32_t digits, int32_t places);
  static SqlType array(SqlType items);
  static SqlType map(SqlType keys, SqlType values);
  static SqlType structure(std::vector<SqlField> members);

  TypeId id() const { return id_; }
  bool is_numeric() const { return id_ >= TypeId::integer && id_ <= TypeId::real; }
  bool is_temporal() const { return id_ >= TypeId::date && id_ <= TypeId::timestamp; }
  bool is_nested() const { return id_ >= TypeId::array; }
  int32_t precision() const { return precision_; }
  int32_t scale() const { return scale_; }
  const SqlType& key() const;
  /// The items of an ARRAY, the values of a MAP.
  const SqlType& element() const;
  /// The fields of a STRUCT. An ARRAY has one without a name, a MAP two, other types none.
  std::span<const SqlField> fields() const;
  /// The type of Value::items()[index] in a value of this nested type.
  const SqlType& type_of_item(size_t index) const;
  std::optional<size_t> find(std::string_view field_name) const;
  /// The same kind of nested type with other fields().
  SqlType with_fields(std::vector<SqlField> members) const;
  /// Whether this type or one inside it is `wanted`. A column cannot contain TypeId::null.
  bool contains(TypeId wanted) const;
  /// The number of types in this one, at all levels; a long field name counts as several.
  size_t size() const;
  /// Refuses more than 50 levels, a size() of 10,000, or 1,000 digits. Types share their parts, so a short
  /// statement could otherwise describe a huge one.
  Status check_limits() const;

  /// "MAP<STRING, DECIMAL(4, 2)>", "STRUCT<`A` INTEGER>"; parse_type() reads it.
  std::string to_string() const;
  /// Optional at all levels, except for the keys of maps.
  const serde::Schema* to_schema(serde::SchemaPool& pool) const;

  bool operator==(const SqlType& other) const;

 private:
  struct Parts;

  TypeId id_;
  int32_t precision_ = 0;
  int32_t scale_ = 0;
  std::shared_ptr<const Parts> parts_;
};

struct SqlField {
  std::string name{};
  SqlType type{};

  bool operator==(const SqlField&) const = default;
};

/// "INTEGER", "DOUBLE", "STRUCT".
std::string_view type_name(TypeId id);

/// Finds a type of CREATE TYPE, or returns nullptr.
using CustomTypes = std::function<const SqlType*(std::string_view name)>;
Result<SqlType> resolve_type(const ast::Type& type, const CustomTypes& custom_types = {});

/// The narrowest type to which both widen: INTEGER, BIGINT, DECIMAL, DOUBLE; DATE, TIMESTAMP. Nested types
/// widen by their parts, and two STRUCTs with up to 250 fields give one with the fields of both.
std::optional<SqlType> common_type(const SqlType& a, const SqlType& b);
/// The DECIMAL that holds every INTEGER or BIGINT. Other types are unchanged.
SqlType as_decimal_type(const SqlType& type);

}  // namespace millrace::sql
