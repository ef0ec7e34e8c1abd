// Decodes the records of `__consumer_offsets`, `__transaction_state` and `__share_group_state` to JSON: keys begin with their type,
// values with their version (Kafka's own schemas).
#pragma once

#include "cli/output/json.h"
#include "record/record.h"

namespace millrace::cli {

/// {"kind", "key": {...}, "value": {...} or null for a tombstone}. If a record cannot be decoded, "kind" is
/// "unknown" or there is an "error" field, so that a dump continues.
Json decode_offsets_record(const record::OptionalBytes& key, const record::OptionalBytes& value);
Json decode_transaction_record(const record::OptionalBytes& key, const record::OptionalBytes& value);
Json decode_share_record(const record::OptionalBytes& key, const record::OptionalBytes& value);

}  // namespace millrace::cli
