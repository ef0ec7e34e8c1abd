// Sizes, durations and counts as people write and read them. JSON output has plain numbers.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace millrace::cli {

/// Bytes from "4096", "10MB" or "1.5GiB", also with "/s". kB to TB are powers of 1000, KiB to TiB of 1024; the case
/// does not matter. Error: invalid_argument.
Result<int64_t> parse_size(std::string_view text);
/// "512 B", "1.5 KiB", "185 GiB".
std::string size_text(int64_t bytes);

/// Milliseconds from "250ms", "1.5h" or "1h30m". The units are ms, s, m or min, h, d and w. Error: invalid_argument.
Result<int64_t> parse_duration(std::string_view text);
/// "250ms", "7d", "1h30m": the largest unit and the next one. The rest is cut off.
std::string duration_text(int64_t ms);

/// A value for the broker: "7d" becomes "604800000" if the name of `key` says that it holds milliseconds. Values
/// without a unit, and those of other keys, are unchanged. Error: invalid_argument.
Result<std::string> without_unit(std::string_view key, std::string_view value);
/// A value for people: "604800000 (7d)". Unchanged if a unit would not help.
std::string with_unit(std::string_view key, std::string_view value);

/// "1000000" for "1,000,000", "1_000_000" or "01000000". Other text stays as it is.
std::string plain_number(std::string_view text);

/// "1 record", "2 records". `plural` is needed if it is not `noun` with an s.
template <class Number>
std::string counted(Number count, std::string_view noun, std::string_view plural = {}) {
  const std::string number = std::to_string(count) + " ";
  if (count == 1) return number + std::string(noun);
  return plural.empty() ? number + std::string(noun) + "s" : number + std::string(plural);
}
/// "1,2,3".
std::string comma_list(const std::vector<int32_t>& numbers);

}  // namespace millrace::cli
