// Compares the tables of a JDBC sink with its records, for `millrace connect verify`.
#pragma once

#include "platform/connect/api/verifier.h"
#include "platform/connectors/jdbc/sink_settings.h"

namespace millrace::connectors::jdbc {

/// Both connect. `context` must outlive their results.
Result<std::unique_ptr<connect::SinkTask>> make_sink_task(SinkSettings settings,
                                                          connect::SinkContext& context);
/// Error: also invalid_config, for a sink without a key or one that only updates.
Result<std::unique_ptr<connect::SinkVerifier>> make_sink_verifier(SinkSettings settings,
                                                                  connect::SinkContext& context);

}  // namespace millrace::connectors::jdbc
