// Converts a value to another version of its schema, for schema.compatibility.
#pragma once

#include "platform/serde/schema.h"

namespace millrace::connectors::s3 {

/// Fields are matched by name. One that `from` lacks gets its default, or null; one that `to` lacks is left out. Numbers
/// may become wider. Nothing if the value does not fit `to`, would have a million fields, or has a field that a
/// newer version may have renamed.
/// The result refers to `value`, `to` and `arena`.
std::optional<serde::Value> project(const serde::Schema& from, const serde::Schema& to, serde::Value value,
                                    serde::Arena& arena);

}  // namespace millrace::connectors::s3
