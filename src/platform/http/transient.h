// Which failures of a request may pass.
#pragma once

#include <string>

#include "base/error.h"

namespace millrace::http {

/// An error of Client::send() with the code `closed`, which callers retry, unless the settings or TLS are at fault.
inline Error transport_error(const Error& error, std::string_view server = "the server") {
  // libcurl's words for a handshake that breaks off, as when a proxy restarts. A refused certificate has others.
  const bool is_cut_off = error.message == "SSL connect error";
  const bool lasting = (error.code == ErrorCode::permission_denied && !is_cut_off) ||
                       error.code == ErrorCode::invalid_argument || error.code == ErrorCode::invalid_config ||
                       error.code == ErrorCode::not_found;
  return {lasting ? error.code : ErrorCode::closed,
          "no answer from " + std::string(server) + ": " + error.message};
}

/// Whether the same request may succeed later.
inline bool is_transient_status(int64_t status) {
  return status == 408 || status == 429 || (status >= 500 && status != 501);
}

}  // namespace millrace::http
