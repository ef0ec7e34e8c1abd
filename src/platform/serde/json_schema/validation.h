// Validates a JSON value. "format" and the content keywords are annotations, as all drafts allow.
#pragma once

#include "platform/serde/json_schema/graph.h"

namespace millrace::serde::json_schema {

/// INVALID_RECORD with the field and the keyword. The work is bounded by a linear function of the number of
/// subschemas and `text_bytes`, the size of the value as JSON; a value that needs more is refused.
Status validate_instance(const Graph& graph, Value instance, size_t text_bytes);

}  // namespace millrace::serde::json_schema
