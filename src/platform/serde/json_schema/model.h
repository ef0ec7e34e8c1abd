// From JSON Schema to the data model, with the annotations of Connect's converter ("connect.type" and
// others). docs/reference/json-schema.md has the table.
#pragma once

#include "base/result.h"
#include "platform/serde/schema.h"

namespace millrace::serde::json_schema {

struct Graph;

/// What has no exact counterpart becomes Type::any.  LIMIT_EXCEEDED if "allOf"
/// and "$ref" multiply the schema too much.
Result<const Schema*> to_model(const Graph& graph, SchemaPool& pool);

}  // namespace millrace::serde::json_schema
