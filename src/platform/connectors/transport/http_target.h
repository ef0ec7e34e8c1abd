// What the connectors that call an HTTP server have in common.
#pragma once

#include "platform/connect/api/proxy.h"
#include "platform/http/transient.h"

namespace millrace::connectors {

/// Kafka's `ssl.*` keys behind `prefix`. Errors: wrong_setting(), also for a file that the worker does not allow.
Result<security::TlsConfig> tls_of(const service::Options& options, std::string_view prefix,
                                   connect::Context& context);

using http::is_transient_status;
using http::transport_error;

/// The pause after the failed attempt 0, 1, ...: it doubles up to 10 s.
inline int64_t backoff_ms(int64_t first_ms, int64_t attempt) {
  return std::max(first_ms, std::min<int64_t>(first_ms << std::min<int64_t>(attempt, 16), 10'000));
}

}  // namespace millrace::connectors
