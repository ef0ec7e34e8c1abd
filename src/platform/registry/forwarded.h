// A change as one instance passes it to the writer, after it has checked the caller's rights.
//
// The body has one percent-encoded line for each of: the endpoint's method and path, the subject, the principal,
// the target, and the parameters of the path and of the query (NAME=VALUE&...). The caller's body follows.
#pragma once

#include "platform/registry/endpoints.h"

namespace millrace::registry {

struct Forwarded {
  const Endpoint* endpoint = nullptr;
  std::string subject{};    ///< for which the rights were checked
  http::Request request{};  ///< without headers and credentials
};

std::string encode_forwarded(const Endpoint& endpoint, std::string_view subject,
                             const http::Request& request);
/// nullopt if the endpoint is not a known change.
std::optional<Forwarded> decode_forwarded(std::string_view body);

}  // namespace millrace::registry
