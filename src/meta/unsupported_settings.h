// Settings that ask for a feature which Millrace does not have, and on which a user's data could depend. They
// are rejected when they are set. Values that the metadata already store are not checked.
#pragma once

#include <string_view>

#include "base/result.h"

namespace millrace::meta {

/// `key` is a topic key or a broker key. Kafka's default passes for every key. Error: invalid_config, with a
/// message that says what is missing.
Status check_supported(std::string_view key, std::string_view value);

}  // namespace millrace::meta
