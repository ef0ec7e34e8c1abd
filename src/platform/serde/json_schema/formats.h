// The values of the keyword "format" that Confluent's REST proxy checks, with its idea of each.
#pragma once

#include "platform/serde/json_schema/graph.h"

namespace millrace::serde::json_schema {

/// True also for a format that is unknown in this draft. From 2019-09 on, "format" is only an annotation.
/// The format "regex" subtracts the memory of the compiled text, a measure of the work, from `regex_bytes_left`.
bool has_format(std::string_view text, std::string_view format, Draft draft, int64_t& regex_bytes_left);

}  // namespace millrace::serde::json_schema
