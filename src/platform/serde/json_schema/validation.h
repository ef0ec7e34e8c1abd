// Validates a JSON value. The content keywords are annotations, as all drafts allow.
#pragma once

#include "platform/serde/json_schema/graph.h"

namespace millrace::serde::json_schema {

/// A property with a default that an object lacks.
struct MissingProperty {
  std::vector<size_t> object;  ///< the positions of the members and items that lead to it
  std::string_view name;
  Value value;
};

/// INVALID_RECORD with the field and the keyword. The work is bounded by a linear function of the number of
/// subschemas and `text_bytes`, the size of the value as JSON; a value that needs more is refused.
/// With `missing` it works as Confluent's REST proxy does, up to draft 7: it also checks "format", and lists there
/// the defaults to add.
Status validate_instance(const Graph& graph, Value instance, size_t text_bytes,
                         std::vector<MissingProperty>* missing = nullptr);

}  // namespace millrace::serde::json_schema
