// Reads a record from the JSON that `millrace consume --json` and the console's export write.
// docs/guides/command-line.md has its fields.
#pragma once

#include <functional>

#include "client/producer.h"
#include "platform/serde/framing.h"
#include "platform/serde/json_document.h"

namespace millrace::registry {

/// Gives the bytes of a key or value whose encoding is "schema", from its JSON text.
using SchemaEncoder = std::function<Result<Bytes>(serde::RecordPart, std::string_view json)>;

/// Only "value" is required; topic and offset are not used. Errors: invalid_argument, also for an unknown field,
/// and those of `by_schema`.
Result<client::ProducerRecord> record_of_json(const serde::Json& object, const SchemaEncoder& by_schema = {});

}  // namespace millrace::registry
