// JSON without a schema has no decimals, so a converter reads every number with a fraction as a double.
#pragma once

#include <fmt/format.h>

#include <charconv>

namespace millrace::connectors {

/// A double keeps 15 digits of a number. If it needs more, the converter may have changed them.
inline bool may_be_rounded(double number) {
  const std::string text = fmt::format("{:.15g}", number);
  double shortened = 0;
  std::from_chars(text.data(), text.data() + text.size(), shortened);
  return shortened != number;
}

inline constexpr char kInexactNumber[] =
    "without a schema this number is not exact beyond 15 digits; send it as a string";

}  // namespace millrace::connectors
