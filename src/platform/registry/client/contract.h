// The metadata and the rule set of a schema (Confluent's "data contract"). The registry stores and merges
// them; clients execute the rules. Both are JSON objects as text; the empty text means that there is none.
#pragma once

#include <string>
#include <vector>

#include "platform/serde/json/document.h"

namespace millrace::registry {

/// One spelling for equal values: members in a fixed order, sets and maps sorted, no nulls. The argument can
/// be null. Error: invalid_argument.
Result<std::string> canonical_metadata(const serde::Json* metadata);
Result<std::string> canonical_rule_set(const serde::Json* rule_set);

// The arguments of the remaining functions are canonical.

/// The rules for a rule set in a request, which stored ones may break. Error: invalid_argument.
Status check_rules(const std::string& rule_set);
std::string without_rules(const std::string& rule_set, const std::vector<std::string>& names);
/// Tags, properties and rules of `over` replace those of `base` that have the same name.
std::string merge_metadata(const std::string& base, const std::string& over);
std::string merge_rule_sets(const std::string& base, const std::string& over);
/// Appends the bytes that metadata or a rule set contributes to a schema's GUID.
void append_guid_input(const std::string& contract, std::string& out);

/// The property that holds the schema's version number.
inline constexpr std::string_view kVersionProperty = "confluent:version";
std::optional<std::string> property_of(const std::string& metadata, std::string_view name);
std::string with_version_property(const std::string& metadata, int32_t version);

/// An empty object if `text` is not a JSON object.
serde::Json object_of(std::string_view text);

}  // namespace millrace::registry
