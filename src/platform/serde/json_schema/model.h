// Between JSON Schema and the data model, with the annotations of Connect's converter ("connect.type" and
// others). docs/reference/json-schema.md has the table.
#pragma once

#include "base/result.h"
#include "platform/serde/schema.h"

namespace millrace::serde::json_schema {

struct Graph;

/// What has no exact counterpart becomes Type::any.  LIMIT_EXCEEDED if "allOf"
/// and "$ref" multiply the schema too much.
Result<const Schema*> to_model(const Graph& graph, SchemaPool& pool);

/// A schema of draft 7 for what json_encoder(schema) writes.
std::string from_model(const Schema& schema);

}  // namespace millrace::serde::json_schema
