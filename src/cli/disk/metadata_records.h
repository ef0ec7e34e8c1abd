// The entries of the metadata log (`__cluster_metadata`) as JSON.
#pragma once

#include "cli/output/json.h"
#include "record/record.h"

namespace millrace::cli {

/// {"kind": "payload", "records": [{"type", ...}]}, {"kind": "no_op"} or {"kind": "membership", ...}. If the
/// entry cannot be decoded, "kind" is "unknown" or there is an "error" field, so that a dump continues.
Json decode_metadata_entry(const record::OptionalBytes& key, const record::OptionalBytes& value);

}  // namespace millrace::cli
