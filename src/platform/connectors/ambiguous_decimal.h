// Without a schema, the JSON converter writes a Decimal as the Base64 of its unscaled bytes.
#pragma once

#include "platform/connect/api/record.h"

namespace millrace::connectors {

/// For a value that goes to a decimal column. Error: invalid_record, if it is a number and Base64 alike.
inline Status check_not_base64_decimal(connect::Datum datum) {
  if (datum.schema != nullptr || datum.value.kind() != serde::Kind::string) return {};
  const std::string_view text = datum.value.as_string();
  if (text.empty() || text.size() % 4 != 0 ||
      text.find_first_not_of("0123456789+eE") != std::string_view::npos)
    return {};
  return Error(
      ErrorCode::invalid_record,
      "this text has no schema, so it can be a number or the Base64 of a Decimal; write the topic with a "
      "converter that keeps schemas, or with decimal.format=NUMERIC");
}

}  // namespace millrace::connectors
