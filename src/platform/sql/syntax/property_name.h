// The spellings of a property of the streams runtime, which the server and the shell must treat alike.
#pragma once

#include <string_view>

#include "base/strings/text.h"

namespace millrace::sql {

inline constexpr std::string_view kRuntimePrefix = "ksql.streams.";

/// `name` without its optional prefixes: kRuntimePrefix, then "consumer." or "producer.".
inline std::string_view property_stem(std::string_view name) {
  take_prefix(name, kRuntimePrefix);
  if (!take_prefix(name, "consumer.")) take_prefix(name, "producer.");
  return name;
}

}  // namespace millrace::sql
