// The entities with which POST /ksql answers, as text for people.
#pragma once

#include "cli/sql/grid.h"
#include "platform/serde/json/document.h"

namespace millrace::cli {

/// Any JSON is safe. An entity of an unknown type is shown as JSON.
std::string entity_text(const serde::Json& entity, GridStyle style);
/// The names of the streams, tables, columns, queries, functions and topics in a list of entities.
std::vector<std::string> entity_names(const serde::Json& entities);
/// The member at a path such as "status.state": a string without quotes, an array as "a, b". Empty if absent.
std::string text_at(const serde::Json& json, std::string_view path);

}  // namespace millrace::cli
