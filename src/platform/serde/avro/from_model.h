// An Avro schema for a Schema of any origin, such as the columns of a table.
#pragma once

#include "platform/serde/codec.h"

namespace millrace::serde::avro {

/// `name` with '_' for each character that Avro forbids in a name. The result is also a Protobuf identifier.
std::string legal_name(std::string_view name);

/// The Values of `model` are also Values of the result. Types without a name are called `name`, `name`2, ...
/// Characters that Avro forbids in the names of types and fields become '_'. Optional fields default to null.
/// Fails for what Avro lacks: Type::any, maps whose keys are not strings, decimals without a scale, and
/// variants with two branches of one type.
Result<std::string> schema_text_from_model(const Schema& model, std::string_view name);

}  // namespace millrace::serde::avro
