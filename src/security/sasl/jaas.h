// Reads the options of Java's login configuration, in which Kafka's users write names and passwords:
//
//   org.apache.kafka.common.security.plain.PlainLoginModule required username="ann" password="secret";
//
// The class name is only text: nothing is loaded by it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace millrace::security {

using JaasOptions = std::map<std::string, std::string, std::less<>>;

/// The value of sasl.jaas.config: one module, or nothing. Errors: invalid_config; the message quotes no input.
Result<JaasOptions> parse_jaas(std::string_view text);

/// A file with sections, `KafkaServer { MODULE... };`. Returns the first module in `section` whose class name
/// ends with `class_suffix` (no options if there is none), or nullopt if there is no such section. Errors as
/// parse_jaas().
Result<std::optional<JaasOptions>> parse_jaas_file(std::string_view text, std::string_view section,
                                                   std::string_view class_suffix);

}  // namespace millrace::security
