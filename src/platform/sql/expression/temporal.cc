#include "platform/sql/expression/temporal.h"

#include <fmt/format.h>

#include "base/floor_division.h"
#include "platform/serde/time/iso_time.h"

namespace millrace::sql {

int64_t convert_temporal(int64_t value, TypeId from, TypeId to) {
  if (from == to) return value;
  if (from == TypeId::date) return static_cast<int32_t>(value) * kDayMs;
  return to == TypeId::time ? floor_mod(value, kDayMs) : floor_div(value, kDayMs);
}

std::optional<int64_t> parse_temporal(TypeId type, std::string_view text) {
  constexpr std::string_view kDefaults = "1970-01-01T00:00";
  constexpr size_t kDateSize = 10;
  if (text.empty()) return std::nullopt;
  const size_t zone_at =
      std::min(text.find_first_of("Z+-", type == TypeId::time ? 0 : kDateSize), text.size());
  const std::string_view zone = text.substr(zone_at);

  fmt::memory_buffer full;
  if (type == TypeId::time) full.append(kDefaults.substr(0, kDateSize + 1));
  full.append(text.substr(0, zone_at));
  if (full.size() < kDefaults.size()) {
    const std::string_view missing = kDefaults.substr(full.size());
    if (missing.find_first_of("-T:") != 0) return std::nullopt;
    full.append(missing);
  }
  const size_t hour_at = kDateSize + 1;
  const std::string_view clock(full.data() + hour_at, full.size() - hour_at);
  const bool ends_day = clock.starts_with("24") && clock.find_first_not_of("0:.", 2) == clock.npos;
  if (ends_day) full[hour_at] = full[hour_at + 1] = '0';
  if (zone.size() == 3 || zone.size() == 5) {
    fmt::format_to(fmt::appender(full), "{}:{}", zone.substr(0, 3), zone.size() == 5 ? zone.substr(3) : "00");
  } else {
    full.append(zone);
  }
  const auto unix_ms = serde::parse_iso_time({full.data(), full.size()});
  if (!unix_ms) return std::nullopt;
  // A date is the one that is written, not that of the same instant in UTC.
  if (type == TypeId::date && zone_at > 0 && !zone.empty())
    return parse_temporal(type, text.substr(0, zone_at));
  return convert_temporal(*unix_ms + (ends_day ? kDayMs : 0), TypeId::timestamp, type);
}

void append_temporal(TypeId type, int64_t value, std::string& out) {
  serde::TimeText text;
  if (type == TypeId::date) {
    text.date(value);
  } else if (const serde::Time time = serde::Time::of(value, 1000); type == TypeId::timestamp) {
    text.timestamp(time, 3);
  } else {
    text.time(time.time_of_day(), time.nanos == 0 ? 0 : 3);
  }
  out += text.view();
}

}  // namespace millrace::sql
