// Reads the captured tables for `millrace connect verify`, as a snapshot that no stream follows.
#pragma once

#include "platform/connect/api/verifier.h"
#include "platform/connectors/cdc/change_log.h"

namespace millrace::connectors::cdc {

/// In the settings of a verifier, this key has the snapshot.mode of the connector.
inline constexpr const char* kVerifiedSnapshotMode = "verified.snapshot.mode";

/// `options` are those of `table`. `product` and `context` must outlive the result.
Result<std::unique_ptr<connect::SourceVerifier>> make_verifier(const Product& product,
                                                               service::OptionTable table,
                                                               const service::Options& options,
                                                               connect::SourceContext& context);

}  // namespace millrace::connectors::cdc
