// Mapping: turns the values of one schema into those of another, where one of the two is Connect's and the other is
// that of a format. Names are resolved once. Parts that are stored alike in both are not copied.
//
//   a format's               Connect's
//   union                    struct with an optional field for each branch that is not null
//   the members of a oneof   such a struct, as one field
//   array of {key, value}    map
//   enum, fixed              string, bytes
//   anything                 a string named kJsonTextName that holds the JSON text (only in this direction)
#pragma once

#include "platform/connect/converters/datum.h"

namespace millrace::connect::converters {

// The names of the structs that stand for unions, as Confluent's converters have them.
inline constexpr std::string_view kAvroUnionName = "io.confluent.connect.avro.Union";
inline constexpr std::string_view kJsonUnionName = "io.confluent.connect.json.OneOf";
inline constexpr std::string_view kProtobufUnionPrefix = "io.confluent.connect.protobuf.Union.";

/// Protobuf cannot tell a null array or map from an empty one. So the boolean field NAME__is_null may follow NAME.
inline constexpr std::string_view kNullMarkSuffix = "__is_null";
/// The place in `record` of the array or map that `field` marks, if it is such a mark.
std::optional<size_t> marked_by(const Schema& record, const serde::Field& field);

/// A name for Avro or Protobuf as Confluent's scrub.invalid.names makes it: `a b` is `a_b`, `a$` is `a_24`, and
/// `1a` is `x1a`. A valid name is unchanged.
std::string scrubbed_name(std::string_view name);

class Mapping {
 public:
  /// The schemas must outlive the result. With `replace_null`, null becomes the default of `to` also where `to`
  /// allows null. Error: invalid_record, also if `to` has no place for a field of `from`.
  static Result<Mapping> compile(const Schema& from, const Schema& to, bool replace_null = false);
  /// Afterwards a null is an error where it would have become the default of a field.
  void reject_lost_nulls();
  /// Afterwards a time is an error if it would lose its microseconds.
  void reject_lost_microseconds();

  /// `value` must fit `from`. Error: invalid_record.
  Result<Value> apply(Value value, Arena& arena) const {
    if (unchanged_) return value;
    return convert(value, arena);
  }

 private:
  enum class Step : uint8_t {
    keep,
    narrow,  ///< an integer, whose range is checked
    multiply,
    divide,
    divide_exactly,
    to_real,
    to_decimal,
    to_bytes,
    to_symbol,
    to_json,
    to_null_mark,
    items,
    entries_to_map,
    map_to_entries,
    fields,
    oneof,  ///< as `fields`, but null if all of them are
    union_to_struct,
    struct_to_union,
    to_branch,
  };
  static constexpr size_t kAbsent = SIZE_MAX;
  static constexpr size_t kWhole = SIZE_MAX - 1;

  class Compiler;

  Result<Value> convert(Value value, Arena& arena) const;
  Result<Value> convert_items(std::span<const Value> items, Arena& arena) const;
  Result<Value> convert_fields(Value record, Arena& arena) const;

  const Schema* from_ = nullptr;  // not optional, as is `to_`
  const Schema* to_ = nullptr;
  Step step_ = Step::keep;
  bool unchanged_ = false;
  std::optional<Value> for_null_;  // none: null is an error
  std::vector<Mapping> children_;
  // For a child: the field or branch of the other side, and the member if that field is the struct of a oneof.
  size_t index_ = kAbsent;
  size_t member_ = kAbsent;
  size_t null_mark_ = kAbsent;  // the field of the format's record that says whether this one is null
  bool is_marked_ = false;      // a later child writes that field
};

}  // namespace millrace::connect::converters
