// Records with schemas for `produce` and `consume`: the user writes and reads JSON.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "cli/context.h"
#include "platform/registry/client/json_lines.h"

namespace millrace::cli {

struct RecordSchemas {
  // A file, a schema id, or "registry". Empty: plain bytes, except for values if `format` is set.
  std::string key{};
  std::string value{};
  std::optional<serde::Format> format{};  // of values
  std::string message{};                  // of values in Protobuf; empty: the first of the schema
  bool convert = false;                   // a copy may get another schema than its original

  bool for_keys() const { return !key.empty() && key != "none"; }
  bool for_values() const { return !value.empty() || format.has_value(); }
};

using RecordHeaders = decltype(client::ProducerRecord::headers);
/// Whether a header, or the first bytes of `data`, seem to hold the id of a schema.
bool names_a_schema(const std::optional<Bytes>& data, const RecordHeaders& headers, serde::RecordPart part);

/// Replaces the JSON in a record by its encoding. `line` is null, or the record as `consume --json` prints it; such a
/// record must keep its schema, message, fields and digits. Error: invalid_argument.
using RecordEncoder = std::function<Status(client::ProducerRecord&, const registry::JsonLine* line)>;
/// Registers schema files under the topic's subjects. "registry" selects the latest version.
Result<RecordEncoder> make_record_encoder(const RecordSchemas& schemas, const std::string& topic,
                                          const CommandContext& context);

/// Replaces key and value by JSON. Errors: invalid_record, and those of the registry.
using RecordDecoder = std::function<Result<registry::JsonParts>(client::ConsumedRecord&)>;
/// Each record is read with the schema that it names. A file or an id applies to records that name none.
Result<RecordDecoder> make_record_decoder(const RecordSchemas& schemas, const CommandContext& context);

}  // namespace millrace::cli
