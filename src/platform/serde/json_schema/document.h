// A JSON Schema or a record as a document whose numbers keep their digits: its texts, and the tags of a schema.
#pragma once

#include "platform/serde/json/document.h"
#include "platform/serde/tags.h"

namespace millrace::serde::json_schema {

/// Compact JSON as Confluent's registry stores it: a number has the digits and the notation of Java's BigDecimal.
std::string exact_text(const Json& document, bool sorted);

/// A path has the kinds of the subschemas and the names of the properties: "object.lines.array.object.price".
std::vector<TaggedEntity> tags_of(const Json& schema);
/// Error: INVALID_ARGUMENT.
Status change_tags(Json& schema, const TagChange& change);

}  // namespace millrace::serde::json_schema
