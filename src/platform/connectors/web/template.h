// A text of the settings with variables: "/orders/${key}".
#pragma once

#include <functional>

#include "platform/connect/api/record.h"

namespace millrace::connectors::web {

/// Where the values go. Each is escaped, so that it cannot change the structure around it.
enum class Place : uint8_t { text, url, json_string, slack_text, regex_replacement, json_replacement };

using Variables = std::function<Result<std::string>(std::string_view name)>;

/// Errors: those of `variables`, and invalid_record for a value that would name another path of a URL, such as "..".
Result<std::string> expand(std::string_view text, Place place, const Variables& variables);

/// With the variables `topic`, `key`, `value`, and paths of fields: `key.id`, `value.a.b` or `a.b`. Error:
/// invalid_record, also for a field that is missing, and in a URL for one that is null or empty.
Result<std::string> expand(std::string_view text, Place place, const connect::Record& record);

/// Strings and bytes as they are, other values as JSON. Error: invalid_record.
Result<std::string> text_of(connect::Datum datum);

/// The parts between the separators, also the empty ones; none for an empty text.
std::vector<std::string> split_at(std::string_view text, std::string_view separator);

}  // namespace millrace::connectors::web
