// Schema: the type of a Value, for all formats. See docs/internals/data-model.md.
//
// Schemas form a graph that can have cycles through records. A SchemaPool owns the nodes. A finished graph is
// immutable and can be shared by threads.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "platform/serde/arena.h"

namespace millrace::serde {

enum class Type : uint8_t {
  null,
  boolean,
  int8,  ///< all widths are Kind::integer
  int16,
  int32,
  int64,
  float32,  ///< both widths are Kind::real
  float64,
  string,
  bytes,
  fixed,        ///< Kind::bytes of Schema::size bytes
  enumeration,  ///< Kind::string, the symbol; a Protobuf number without a symbol is Kind::integer
  array,
  map,
  record,
  /// A union. Null is always plain null. If only one branch is not null (an optional type), its values are
  /// plain, too. Otherwise they are Kind::variant with the index into Schema::fields.
  variant,
  any,  ///< no schema; a JSON object is a Kind::map with string keys
};

/// The meaning of a type. Only `decimal` changes the Kind of the values.
enum class Logical : uint8_t {
  none,
  decimal,      ///< bytes or fixed; Kind::decimal
  uuid,         ///< string, or fixed of 16 bytes
  date,         ///< int32, days since 1970-01-01
  time_millis,  ///< int32, since midnight
  time_micros,  ///< int64, as are all timestamps
  timestamp_millis,
  timestamp_micros,
  timestamp_nanos,
  local_timestamp_millis,
  local_timestamp_micros,
  local_timestamp_nanos,
  duration,  ///< fixed of 12 bytes: months, days, milliseconds
  uint64,    ///< int64 that holds the bits of an unsigned number
};

/// An attribute that the model does not interpret, such as "connect.version" or a Protobuf option.
struct Property {
  std::string name;
  std::string json;
};

struct Schema;

/// A field of a record, a branch of a variant or a symbol of an enumeration.
struct Field {
  std::string name{};              ///< can be empty for a branch
  const Schema* schema = nullptr;  ///< nullptr for a symbol
  std::optional<Value> default_value{};
  int32_t number = 0;  ///< Protobuf's field or enum number
  std::optional<std::string> doc{};
  std::vector<std::string> aliases{};
  std::vector<Property> properties{};
  bool omit_null = false;  ///< JSON has no member for null, because its schema would not allow the value
};

struct Schema {
  Type type = Type::null;
  Logical logical = Logical::none;
  std::string name{};  ///< with the namespace: "com.example.Order"; can be empty
  std::vector<Field> fields{};
  const Schema* key = nullptr;      ///< of a map
  const Schema* element = nullptr;  ///< the items of an array, the values of a map
  uint32_t size = 0;                ///< of a fixed, in bytes
  int32_t precision = 0;            ///< of a decimal, in digits; 0 is unlimited
  std::optional<int16_t> scale{};   ///< of a decimal; if absent, each value has its own
  /// The symbol that replaces unknown symbols, or Connect's default of a schema that is not a field's.
  std::optional<Value> default_value{};
  std::optional<std::string> doc{};
  std::vector<std::string> aliases{};  ///< with their namespaces
  std::vector<Property> properties{};

  /// The index into `fields`. Linear: resolve names once, not for each record.
  std::optional<size_t> find(std::string_view field_name) const;
  /// Whether null is a value of this type.
  bool nullable() const;
  /// T for a variant whose only branch besides null is T; otherwise this schema.
  const Schema& non_null() const;
  /// The Kind of the values; null for Type::any.
  Kind kind() const;
};

std::string_view type_name(Type type);
/// Whether `number` is in the range of the integer type.
bool in_range(Type type, int64_t number);
/// The JSON text of a property, or nullptr.
const std::string* find_property(const std::vector<Property>& properties, std::string_view name);

/// The value of `variant` that has `content` in this branch: plain or Kind::variant (see Type::variant).
Value in_branch(const Schema& variant, size_t branch, Value content, Arena& arena);
/// The reverse. A plain value belongs to the first branch of its Kind.
std::optional<size_t> branch_of(const Schema& variant, Value value);

/// Owns Schemas and their default values. Addresses are stable, also when the pool is moved.
class SchemaPool {
 public:
  /// The node can be completed later, which is how a cycle is built.
  Schema* add(Schema schema);

  /// A shared node without attributes.
  const Schema* primitive(Type type, Logical logical = Logical::none);
  const Schema* decimal(int32_t precision, std::optional<int16_t> scale);
  const Schema* array(const Schema* element);
  const Schema* map(const Schema* key, const Schema* element);
  const Schema* record(std::string name, std::vector<Field> fields);
  /// `schema` if it is nullable; otherwise a variant of null and `schema` (or its branches).
  const Schema* optional(const Schema* schema);

  Arena& arena() { return arena_; }

 private:
  std::vector<std::unique_ptr<Schema>> nodes_;
  std::vector<const Schema*> primitives_;
  Arena arena_;
};

}  // namespace millrace::serde
