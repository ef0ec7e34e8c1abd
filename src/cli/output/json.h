// The tool's JSON output: fields are in a fixed order, invalid UTF-8 is replaced, and a newline is appended.
// Include this from .cc files only (the library's header is slow to compile).
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "cli/output/table.h"

namespace millrace::cli {

using Json = nlohmann::ordered_json;

/// Renders `json` with indentation.
std::string render_json(const Json& json);
/// Renders `json` on one line.
std::string render_json_line(const Json& json);
Json json_of(const Table& table);

}  // namespace millrace::cli
