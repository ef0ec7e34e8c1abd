// An example value of a schema, for a person to edit.
#pragma once

#include "platform/serde/schema.h"

namespace millrace::serde {

/// Plain JSON (json/codec.h). Optional fields have a value, too, and times are `wall_ms`. Recursive and
/// very large schemas end in null and in empty collections.
std::string example_json(const Schema& schema, int64_t wall_ms);

}  // namespace millrace::serde
