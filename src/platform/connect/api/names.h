// Names of a database as names of topics, schemas and fields, by Debezium's rules.
#pragma once

#include <string>

namespace millrace::connect {

/// With `_` for each character that the name of a topic cannot have. With `escapes`, they and `_` become `_uXXXX`.
std::string topic_name_of(std::string_view name, bool escapes = false);

/// A name that Avro allows. `mode` is "none", "avro" (other characters become `_`) or "avro_unicode" (they and `_` become
/// `_uXXXX`). With `has_parts`, dots stay, and each part is such a name.
std::string adjusted_name(std::string_view name, std::string_view mode, bool has_parts);

}  // namespace millrace::connect
