#include "cli/units.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <span>

#include "base/strings/text.h"

namespace millrace::cli {
namespace {

struct NamedUnit {
  std::string_view name;
  int64_t scale = 1;
};

constexpr NamedUnit kSizeUnits[] = {{"", 1},
                                    {"b", 1},
                                    {"kb", 1'000},
                                    {"mb", 1'000'000},
                                    {"gb", 1'000'000'000},
                                    {"tb", 1'000'000'000'000},
                                    {"kib", int64_t{1} << 10},
                                    {"mib", int64_t{1} << 20},
                                    {"gib", int64_t{1} << 30},
                                    {"tib", int64_t{1} << 40}};
// duration_text() uses the first five.
constexpr NamedUnit kTimeUnits[] = {{"d", 86'400'000}, {"h", 3'600'000}, {"m", 60'000},     {"s", 1'000},
                                    {"ms", 1},         {"min", 60'000},  {"w", 604'800'000}};
// The last word of a configuration key.
constexpr NamedUnit kKeyEndings[] = {
    {".ms", 1}, {".seconds", 1'000}, {".secs", 1'000}, {".minutes", 60'000}, {".hours", 3'600'000}};

std::string_view take_while(std::string_view& text, std::string_view characters) {
  const std::string_view taken = text.substr(0, text.find_first_not_of(characters));
  text.remove_prefix(taken.size());
  return taken;
}

/// Removes one number with its unit from `text`, which is in lower case. A fraction of the smallest unit is cut off.
std::optional<int64_t> take_quantity(std::string_view& text, std::span<const NamedUnit> units) {
  constexpr std::string_view kDigits = "0123456789";
  constexpr size_t kDecimalsMax = 6;  // so that their product with a scale fits
  const auto whole = parse_integer(take_while(text, kDigits));
  const std::string_view decimals = take_prefix(text, ".") ? take_while(text, kDigits) : "";
  take_prefix(text, " ");
  const auto unit =
      std::ranges::find(units, take_while(text, "abcdefghijklmnopqrstuvwxyz"), &NamedUnit::name);
  if (!whole || unit == units.end() || decimals.size() > kDecimalsMax) return std::nullopt;
  if (*whole >= INT64_MAX / unit->scale) return std::nullopt;
  int64_t fraction = parse_integer(decimals).value_or(0) * unit->scale;
  for (size_t i = 0; i < decimals.size(); ++i) fraction /= 10;
  return *whole * unit->scale + fraction;
}

bool holds_bytes(std::string_view key) {
  return key.contains("bytes") || key.ends_with("byte_rate") || key.ends_with("throttled.rate") ||
         key.ends_with("buffer.size") || key.ends_with("receive.size");
}

/// The milliseconds that a 1 stands for; 0 if the key holds no duration.
int64_t time_scale_of(std::string_view key) {
  for (const NamedUnit& ending : kKeyEndings) {
    if (key.ends_with(ending.name)) return ending.scale;
  }
  return 0;
}

}  // namespace

std::string plain_number(std::string_view text) {
  std::string_view rest = text;
  std::string digits = take_prefix(rest, "-") ? "-" : "";
  const std::string_view first = take_while(rest, "0123456789");
  digits += first;
  // Only groups of three: "1,5" may be a decimal or a list.
  while (!first.empty() && first.size() <= 3 && (take_prefix(rest, ",") || take_prefix(rest, "_"))) {
    const std::string_view group = take_while(rest, "0123456789");
    if (group.size() != 3) return std::string(text);
    digits += group;
  }
  const auto number = parse_integer(digits);
  return number && rest.empty() ? std::to_string(*number) : std::string(text);
}

Result<int64_t> parse_size(std::string_view text) {
  const std::string lower = lower_case(plain_number(text));
  std::string_view rest = lower;
  const auto bytes = take_quantity(rest, kSizeUnits);
  if (bytes && (rest.empty() || rest == "/s")) return *bytes;
  return Error(
      ErrorCode::invalid_argument,
      fmt::format("\"{}\" is not a size: use bytes, kB, MB, GB or TB (powers of 1000), or KiB, MiB, GiB "
                  "or TiB (powers of 1024)",
                  text));
}

std::string size_text(int64_t bytes) {
  if (bytes < 1024) return fmt::format("{} B", bytes);
  constexpr std::string_view kPrefixes = "KMGTPE";
  double number = static_cast<double>(bytes) / 1024;
  size_t prefix = 0;
  for (; number >= 1023.5; ++prefix) number /= 1024;
  return fmt::format("{:.{}f} {}iB", number, number < 9.95 ? 1 : 0, kPrefixes[prefix]);
}

Result<int64_t> parse_duration(std::string_view text) {
  const std::string lower = lower_case(text);
  std::string_view rest = lower;
  int64_t sum = 0;
  do {
    const auto part = take_quantity(rest, kTimeUnits);
    // "1M" may mean a month or a million.
    if (!part || *part > INT64_MAX - sum || text.ends_with('M')) {
      return Error(
          ErrorCode::invalid_argument,
          fmt::format("\"{}\" is not a duration such as 7d or 1h30m: the units are ms, s, m, h, d and w",
                      text));
    }
    sum += *part;
  } while (!rest.empty());
  return sum;
}

std::string duration_text(int64_t ms) {
  for (size_t i = 0; kTimeUnits[i].scale > 1; ++i) {
    const NamedUnit& unit = kTimeUnits[i];
    if (ms < unit.scale) continue;
    const int64_t rest = ms % unit.scale / kTimeUnits[i + 1].scale;
    return fmt::format("{}{}{}", ms / unit.scale, unit.name,
                       rest == 0 ? "" : fmt::format("{}{}", rest, kTimeUnits[i + 1].name));
  }
  return fmt::format("{}ms", ms);
}

Result<std::string> without_unit(std::string_view key, std::string_view value) {
  const auto is_digit = [](char c) { return c >= '0' && c <= '9'; };
  const std::string_view text = trim(value);
  const int64_t scale = time_scale_of(key);
  if (text.empty() || !is_digit(text.front()) || (scale == 0 && !holds_bytes(key))) return std::string(value);
  if (is_digit(text.back())) return plain_number(value);
  const Result<int64_t> number = scale == 0 ? parse_size(text) : parse_duration(text);
  if (!number.ok()) return Error(number.code(), fmt::format("{}: {}", key, number.error().message));
  if (scale == 0) return std::to_string(*number);
  if (*number % scale != 0) {
    return Error(ErrorCode::invalid_argument,
                 fmt::format("{}: {} is not a multiple of {}", key, text, duration_text(scale)));
  }
  return std::to_string(*number / scale);
}

std::string with_unit(std::string_view key, std::string_view value) {
  // The largest numbers mean "no limit".
  const int64_t number = parse_integer(value, 0, INT64_MAX / 3'600'000).value_or(0);
  const int64_t scale = time_scale_of(key);
  if (scale > 0 && number * scale >= 1000)
    return fmt::format("{} ({})", value, duration_text(number * scale));
  if (!holds_bytes(key) || number < 1024) return std::string(value);
  if (number % 1'000'000 != 0 || number % (1 << 20) == 0)
    return fmt::format("{} ({})", value, size_text(number));
  // This was written in powers of 1000.
  const bool giga = number % 1'000'000'000 == 0;
  return fmt::format("{} ({} {}B)", value, number / (giga ? 1'000'000'000 : 1'000'000), giga ? 'G' : 'M');
}

std::string comma_list(const std::vector<int32_t>& numbers) {
  return fmt::format("{}", fmt::join(numbers, ","));
}

}  // namespace millrace::cli
