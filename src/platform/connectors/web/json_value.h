// JSON from a server or a sender as the Value of a record without a schema.
#pragma once

#include "base/result.h"
#include "platform/serde/arena.h"

namespace millrace::connectors::web {

/// A number that a double would round becomes a decimal. The result refers only to `arena`. Errors: those of
/// serde::parse_json() with its default limits, and invalid_record.
Result<serde::Value> parse_value(std::string_view text, serde::Arena& arena);

/// What a JSON pointer (RFC 6901) names; null if there is nothing.
serde::Value value_at(serde::Value root, std::string_view pointer);

}  // namespace millrace::connectors::web
