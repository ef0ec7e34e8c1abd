// Reads a small document by HTTPS. libcurl is loaded by the first call: it brings some thirty libraries with
// it, which a broker that never calls this should not pay for.
#pragma once

#include <atomic>
#include <string>

#include "base/result.h"

namespace millrace::server {

/// Blocks for at most 10 seconds, or about one second after `cancelled` is set. Verifies the server with the
/// PEM file `ca_path`, or with the system's authorities if that is empty. Follows no redirects and accepts at
/// most 1 MiB. Errors: not_found (libcurl is not installed), io_error.
Result<std::string> https_get(const std::string& url, const std::string& ca_path,
                              const std::atomic<bool>& cancelled);

}  // namespace millrace::server
