// The texts of an Avro schema.
#pragma once

#include "platform/serde/avro/parser.h"
#include "platform/serde/json/document.h"

namespace millrace::serde::avro {

/// What Confluent's registry stores: the text of Java's Schema.toString(), with imported types by name.
std::string registry_text(const Document& document);
/// The same with sorted aliases and properties, as for normalize=true.
std::string normalized_registry_text(const Document& document);
/// Either text with the definitions of the imported types. LIMIT_EXCEEDED if they are nested too deeply.
Result<std::string> resolved_text(const Document& document, bool normalize);
/// Compact JSON with Java's escapes and numbers.
std::string property_text(const Json& json);

}  // namespace millrace::serde::avro
