// Compares the tables of an Iceberg sink with its records, for `millrace connect verify`.
#pragma once

#include "platform/connect/api/verifier.h"
#include "platform/connectors/iceberg/settings.h"

namespace millrace::connectors::iceberg {

/// Both connect to the catalog. `context` must outlive their results.
Result<std::unique_ptr<connect::SinkTask>> make_task(Settings settings, connect::SinkContext& context);
/// Error: also invalid_config, for a sink that only appends.
Result<std::unique_ptr<connect::SinkVerifier>> make_verifier(Settings settings,
                                                             connect::SinkContext& context);

}  // namespace millrace::connectors::iceberg
