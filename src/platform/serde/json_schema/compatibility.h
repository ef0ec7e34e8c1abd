// Whether a reader's JSON Schema accepts the data of a writer's, by the rules and under the rule names of
// Confluent's registry. The rules compare keyword by keyword; docs/reference/json-schema.md says what they miss.
#pragma once

#include "platform/serde/json_schema/graph.h"

namespace millrace::serde::json_schema {

/// The registry's compatibilityPolicy. `lenient` assumes that data has only the declared properties.
enum class Policy : uint8_t { strict, lenient };

/// At most 100. The work is bounded; schemas that need more get the rule SCHEMA_TOO_COMPLEX.
std::vector<Incompatibility> compare_schemas(const Graph& writer, const Graph& reader, Policy policy);

}  // namespace millrace::serde::json_schema
