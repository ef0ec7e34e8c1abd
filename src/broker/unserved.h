// Answers to requests whose layout is known but which are not served. An error response is better than
// closing the connection, which clients treat as a broker failure and retry.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "wire/api_table.h"

namespace millrace::broker {

/// The body of a response with UNSUPPORTED_VERSION. Nullopt if the response of this version has no field for the error, or if the
/// version is not known here.
std::optional<Bytes> answer_unserved(const wire::ApiInfo& api, int16_t version, MutableByteView body);

}  // namespace millrace::broker
