// The text that dump_exact() writes for a user's JSON, without building the document: no white space, no needless
// escapes, numbers as they were typed, and only the last of equal keys.
#pragma once

#include "platform/serde/json/document.h"

namespace millrace::serde {

/// Errors: those of parse_exact(); `out` is then unchanged.
Status append_exact_json(std::string_view text, std::string& out,
                         const JsonLimits& limits = {.members_max = 1'000'000});

/// Appends the content of a string that is given with its quotes. False if an escape is invalid.
bool append_unquoted_json(std::string_view quoted, std::string& out);

}  // namespace millrace::serde
