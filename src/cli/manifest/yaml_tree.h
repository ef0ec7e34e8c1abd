// YAML 1.1 or JSON as a tree whose scalars are all strings, so that `no` and `1.10` stay as they were written.
#pragma once

#include "base/result.h"
#include "cli/output/json.h"

namespace millrace::cli {

/// Error: invalid_argument. It is also returned for a repeated key, a null, a tag and a second document.
Result<Json> parse_yaml(std::string_view text);
/// `tree` has objects, arrays, strings and numbers. Error: invalid_argument, if a string is not UTF-8.
Result<std::string> render_yaml(const Json& tree);

}  // namespace millrace::cli
