// Tags in a schema's text, such as PII on a field. Clients select by them the fields that a rule applies to.
#pragma once

#include <string>
#include <vector>

#include "platform/serde/json/document.h"

namespace millrace::serde {

struct TaggedEntity {
  std::string path;  ///< names separated by dots; docs/reference/registry-api.md has the form for each format
  bool is_field;     ///< else a record
  std::vector<std::string> tags;
};

struct TagChange {
  TaggedEntity entity;
  bool adds;  ///< else it removes the tags

  /// Keeps the order of `tags`.
  void apply(std::vector<std::string>& tags) const;
  /// For an object of Avro or JSON Schema.
  void apply(Json& object) const;
  /// INVALID_ARGUMENT, for a path that the schema lacks.
  Error no_such_entity() const;
};

/// The member of an object of Avro or JSON Schema that has its tags.
inline constexpr std::string_view kTagsMember = "confluent:tags";
/// The strings of that member; `list` can be null.
std::vector<std::string> tags_in(const Json* list);

}  // namespace millrace::serde
