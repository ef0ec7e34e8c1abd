// JSON documents whose numbers keep their digits.
#pragma once

#include "platform/serde/json/document.h"

namespace millrace::serde {

/// As parse_json(), but a number that is no 64-bit integer becomes a binary value that has its text.
Result<Json> parse_exact(std::string_view text);

}  // namespace millrace::serde
