// Requests between the instances of a service. Their addresses come from a topic or a group, so a request never
// carries a caller's password or token. It is signed with a shared secret instead, for one URL and five minutes.
#pragma once

#include "platform/http/message.h"

namespace millrace::service {

/// Carries the id of the sender's cluster. A mirrored or restored cluster has the secret and the addresses of the original one, whose
/// instances may still be running.
inline constexpr char kClusterHeader[] = "x-millrace-cluster";

/// The header for a POST of `body` to `url`: the time, and an HMAC-SHA256 of all three.
http::Fields::value_type signature_header(std::string_view secret, int64_t wall_ms, std::string_view url,
                                          std::string_view body);
/// `own_url` is the address that this instance has announced. False if `secret` is empty.
bool is_signed(const http::Request& request, std::string_view secret, int64_t wall_ms,
               const std::string& own_url);

}  // namespace millrace::service
