// JSON values as JSON Schema sees them: 1 equals 1.0, and the members of an object have no order.
// The Values are those of schemaless_json_decoder().
#pragma once

#include <string>
#include <vector>

#include "platform/serde/value.h"

namespace millrace::serde::json_schema {

/// A set of the values of the keyword "type".
using Types = unsigned;
inline constexpr Types kNull = 1, kBoolean = 2, kInteger = 4, kFraction = 8, kString = 16, kArray = 32,
                       kObject = 64;
inline constexpr Types kNumber = kInteger | kFraction, kAllTypes = 127;

/// 0 for an unknown name.
Types types_from_name(std::string_view name);
/// "null or string"
std::string types_text(Types types);
/// Exactly one bit.
Types type_of(Value value);

struct Member {
  std::string_view name;
  const Value* value;
};

/// Sorted by name. The last of equal names wins.
std::vector<Member> sorted_members(Value object);
/// The value in the result of sorted_members(), or nullptr.
const Value* find_sorted(const std::vector<Member>& members, std::string_view name);

/// Exact for all 64-bit integers.
long double number_of(Value number);
/// Calculates with decimal digits, so 0.3 is a multiple of 0.1. `divisor` is positive.
bool is_multiple(Value number, Value divisor);

/// An estimate of the work of reading or printing all of the value; 1 for a small scalar.
size_t weight_of(Value value);

/// The JSON of a scalar.
std::string text_of(Value value);
/// Compact JSON with sorted members.
std::string sorted_text_of(Value value);
/// Compact JSON that is the same exactly for equal values.
std::string identity_of(Value value);

}  // namespace millrace::serde::json_schema
