// The parts of a struct, a map or an array, for code that treats them alike, with or without a schema.
#pragma once

#include "platform/connect/api/record.h"

namespace millrace::connect {

struct Member {
  std::string_view name;
  Datum datum;
};

/// The fields of a struct, or the entries of a map whose keys are all strings. Any other value has no members.
/// It is a view of `object`. To find one member by its name, use member_of().
class Members {
 public:
  explicit Members(Datum object)
      : schema_(object.schema == nullptr ? nullptr : &object.schema->non_null()),
        is_map_(object.value.kind() == serde::Kind::map) {
    if (!is_map_ && (object.value.kind() != serde::Kind::record || schema_ == nullptr)) return;
    const std::span<const serde::Value> items = object.value.items();
    for (size_t i = 0; is_map_ && i < items.size(); i += 2) {
      if (items[i].kind() != serde::Kind::string) return;
    }
    items_ = items;
    is_object_ = true;
  }

  /// Whether the value is such a struct or map, which can be empty.
  bool is_object() const { return is_object_; }
  size_t size() const { return is_map_ ? items_.size() / 2 : items_.size(); }
  Member operator[](size_t i) const {
    if (!is_map_) return {schema_->fields[i].name, {schema_->fields[i].schema, items_[i]}};
    return {items_[2 * i].as_string(), {schema_ == nullptr ? nullptr : schema_->element, items_[2 * i + 1]}};
  }

 private:
  const serde::Schema* schema_;
  bool is_map_;
  bool is_object_ = false;
  std::span<const serde::Value> items_;
};

/// The schema of Value::items()[index] in a record, an array or a map, whose keys and values alternate. `schema` is
/// that of the whole value and is not optional. The result is null if `schema` is null.
inline const serde::Schema* item_schema(const serde::Schema* schema, serde::Kind kind, size_t index) {
  if (schema == nullptr) return nullptr;
  if (kind == serde::Kind::record) return schema->fields[index].schema;
  return kind == serde::Kind::map && index % 2 == 0 ? schema->key : schema->element;
}

/// Empty unless `object` has that member and it is a string.
inline std::string_view text_member_of(Datum object, std::string_view name) {
  const serde::Value value = member_of(object, name).value_or(Datum()).value;
  return value.kind() == serde::Kind::string ? value.as_string() : "";
}

}  // namespace millrace::connect
