// The values of the keyword "format" that Confluent's REST proxy checks, with its idea of each.
#pragma once

#include "platform/serde/json_schema/graph.h"

namespace millrace::serde::json_schema {

/// True also for a format that is unknown in this draft. From 2019-09 on, "format" is only an annotation.
bool has_format(std::string_view text, std::string_view format, Draft draft);

}  // namespace millrace::serde::json_schema
