// Scalars as text without quotes, as JSON and delimited records have them. Bytes are base64.
#pragma once

#include <string>

#include "platform/serde/codec.h"

namespace millrace::serde {

/// The result does not refer to `text`. INVALID_RECORD if the text is no value of the type.
Result<Value> scalar_from_text(const Schema& schema, std::string_view text, Arena& arena);
/// Appends nothing for null and for values with elements.
void append_scalar(const Schema& schema, Value value, std::string& out);
/// Like Java's Double.toString(), or Float.toString() for Type::float32.
void append_real(double number, Type type, std::string& out);

}  // namespace millrace::serde
