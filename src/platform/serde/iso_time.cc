#include "platform/serde/iso_time.h"

#include <fmt/format.h>

#include <ctime>

namespace millrace::serde {
namespace {

/// Removes exactly `digits` digits from the front of `text` and returns their value; nullopt: they are not
/// there.
std::optional<int> take_fixed_digits(std::string_view& text, size_t digits) {
  if (text.size() < digits) return std::nullopt;
  int out = 0;
  for (size_t i = 0; i < digits; ++i) {
    if (text[i] < '0' || text[i] > '9') return std::nullopt;
    out = out * 10 + (text[i] - '0');
  }
  text.remove_prefix(digits);
  return out;
}

bool take_mark(std::string_view& text, char c) {
  if (text.empty() || text.front() != c) return false;
  text.remove_prefix(1);
  return true;
}

}  // namespace

std::optional<int64_t> parse_iso_time(std::string_view text) {
  std::tm t{};
  const auto year = take_fixed_digits(text, 4);
  if (!year || !take_mark(text, '-')) return std::nullopt;
  const auto month = take_fixed_digits(text, 2);
  if (!month || !take_mark(text, '-')) return std::nullopt;
  const auto day = take_fixed_digits(text, 2);
  if (!day || *month < 1 || *month > 12 || *day < 1 || *day > 31) return std::nullopt;
  t.tm_year = *year - 1900;
  t.tm_mon = *month - 1;
  t.tm_mday = *day;
  int64_t ms = 0;
  int64_t zone_minutes = 0;
  if (take_mark(text, 'T') || take_mark(text, ' ')) {
    const auto hour = take_fixed_digits(text, 2);
    if (!hour || !take_mark(text, ':')) return std::nullopt;
    const auto minute = take_fixed_digits(text, 2);
    if (!minute || *hour > 23 || *minute > 59) return std::nullopt;
    t.tm_hour = *hour;
    t.tm_min = *minute;
    if (take_mark(text, ':')) {
      const auto second = take_fixed_digits(text, 2);
      if (!second || *second > 59) return std::nullopt;
      t.tm_sec = *second;
      if (take_mark(text, '.')) {
        int weight = 100;
        for (; const auto digit = take_fixed_digits(text, 1); weight /= 10) ms += int64_t{*digit} * weight;
        if (weight == 100) return std::nullopt;
      }
    }
    if (!text.empty() && (text.front() == '+' || text.front() == '-')) {
      const int sign = text.front() == '+' ? 1 : -1;
      text.remove_prefix(1);
      const auto hours = take_fixed_digits(text, 2);
      if (!hours || !take_mark(text, ':')) return std::nullopt;
      const auto minutes = take_fixed_digits(text, 2);
      if (!minutes || *hours > 14 || *minutes > 59) return std::nullopt;
      zone_minutes = sign * (int64_t{*hours} * 60 + *minutes);
    } else {
      (void)take_mark(text, 'Z');
    }
  }
  if (!text.empty()) return std::nullopt;
  const int day_before = t.tm_mday;
  const std::time_t seconds = ::timegm(&t);
  if (t.tm_mday != day_before) return std::nullopt;  // the 31st of a month that has 30 days
  return (static_cast<int64_t>(seconds) - zone_minutes * 60) * 1000 + ms;
}

std::string iso_time(int64_t unix_ms) {
  const std::time_t seconds = unix_ms / 1000;
  std::tm t{};
  if (::gmtime_r(&seconds, &t) == nullptr || t.tm_year > 8099) return std::to_string(unix_ms);
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", t.tm_year + 1900, t.tm_mon + 1, t.tm_mday,
                     t.tm_hour, t.tm_min, t.tm_sec, unix_ms % 1000);
}

}  // namespace millrace::serde
