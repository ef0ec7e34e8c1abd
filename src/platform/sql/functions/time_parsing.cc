// Reading text by a TimePattern.
#include <fmt/core.h>

#include <algorithm>
#include <charconv>
#include <span>

#include "base/strings/text.h"
#include "platform/serde/time/zone.h"
#include "platform/sql/functions/time_pattern.h"

namespace millrace::sql {
namespace {

struct ZoneAbbreviations {
  char standard[5];
  char daylight[5];
  int32_t minutes;  // of standard time, east of UTC; daylight saving time has 60 more
};

// Abbreviations are ambiguous, so the tz database has no such table.
constexpr ZoneAbbreviations kZoneAbbreviations[] = {
    {"EST", "EDT", -300},   {"CST", "CDT", -360},  {"MST", "MDT", -420}, {"PST", "PDT", -480},
    {"AKST", "AKDT", -540}, {"AST", "ADT", -240},  {"HST", "", -600},    {"", "BST", 0},
    {"WET", "WEST", 0},     {"CET", "CEST", 60},   {"EET", "EEST", 120}, {"MSK", "", 180},
    {"SAST", "", 120},      {"IST", "", 330},      {"SGT", "", 480},     {"HKT", "", 480},
    {"JST", "", 540},       {"KST", "", 540},      {"AWST", "", 480},    {"ACST", "ACDT", 570},
    {"AEST", "AEDT", 600},  {"NZST", "NZDT", 720},
};

/// A copy is the state to which a failed optional section returns.
struct TimeReader {
  std::string_view rest{};
  TimeFields fields{};
  std::optional<int32_t> zone_offset{};
  std::optional<TimeZone> zone{};

  Result<LocalTime> read_whole(std::span<const PatternElement> elements) {
    const size_t size = rest.size();
    if (!read_section(elements) || !rest.empty())
      return Error(ErrorCode::invalid_argument,
                   fmt::format("the text does not match the pattern at index {}", size - rest.size()));
    if (const std::optional<LocalTime> time = fields.resolve()) return *time;
    return Error(ErrorCode::invalid_argument,
                 "a field of the date or time is out of range or contradicts another");
  }

  bool read_section(std::span<const PatternElement> elements) {
    for (size_t i = 0; i < elements.size(); i += 1 + elements[i].children) {
      const PatternElement& element = elements[i];
      if (element.kind == PatternElement::Kind::optional) {
        TimeReader attempt = *this;
        if (attempt.read_section(elements.subspan(i + 1, element.children))) *this = std::move(attempt);
      } else if (!(element.padding > 0 ? read_padded(element) : read(element))) {
        return false;
      }
    }
    return true;
  }

  bool read_padded(const PatternElement& element) {
    const std::string_view all = rest;
    rest = all.substr(0, element.padding);
    rest.remove_prefix(std::min(rest.find_first_not_of(' '), rest.size()));
    const bool matched = all.size() >= element.padding && read(element) && rest.empty();
    rest = all.substr(matched ? element.padding : 0);
    return matched;
  }

  bool read(const PatternElement& element) {
    using enum PatternElement::Kind;
    switch (element.kind) {
      case literal:
        return accept(element.text);
      case name:
        return read_name(element);
      case offset:
        return read_offset(element);
      case zone_id:
        return read_zone();
      case zone_name:
        return read_abbreviation() || read_zone();
      default:
        return read_number(element);
    }
  }

  bool accept(std::string_view expected) {
    const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
    if (expected.empty() || !std::ranges::equal(rest.substr(0, expected.size()), expected, {}, lower, lower))
      return false;
    rest.remove_prefix(expected.size());
    return true;
  }

  bool read_number(const PatternElement& element) {
    const bool plus_if_wide = element.sign == PatternElement::Sign::if_negative_or_wide;
    const bool minus = element.sign != PatternElement::Sign::never && accept("-");
    const bool plus = plus_if_wide && !minus && accept("+");
    // All digits of a run of numbers are counted, and those of the following fields are then given back.
    const size_t limit = std::min(rest.size(), element.digits_max + element.digits_after);
    size_t size = 0;
    while (size < limit && rest[size] >= '0' && rest[size] <= '9') ++size;
    if (size < element.letters + element.digits_after) return false;
    size -= element.digits_after;
    int64_t value = 0;
    if (std::from_chars(rest.data(), rest.data() + size, value).ec != std::errc()) return false;
    // As in Java's strict parsing: no -0, and a year has a plus sign exactly if it is wider than its pattern.
    if (minus ? value == 0 : plus_if_wide && plus != (size > element.letters)) return false;
    rest.remove_prefix(size);
    if (element.kind == PatternElement::Kind::short_year) value += 2000;
    for (; element.kind == PatternElement::Kind::fraction && size < 9; ++size) value *= 10;
    return fields.set(element.field, minus ? -value : value);
  }

  bool read_name(const PatternElement& element) {
    // No field with names has a value above 12. For a value without a name, accept() fails.
    for (int64_t value = 12; value >= 0; --value) {
      if (accept(element.name_of(value))) return fields.set(element.field, value);
    }
    return false;
  }

  bool read_offset(const PatternElement& element) {
    const bool prefixed = element.text == "GMT";
    if (prefixed && !accept(element.text)) return false;
    const std::optional<int32_t> offset = take_offset(rest, element.style);
    if (!offset && !prefixed && !accept(element.text)) return false;
    // A pattern can have several offsets; they must agree.
    if (!zone_offset) zone_offset = offset.value_or(0);
    return zone_offset == offset.value_or(0);
  }

  bool read_zone() {
    const std::string_view start = rest;
    const bool prefixed = accept("UTC") || accept("GMT") || accept("UT");
    if (take_offset(rest, {}) || prefixed)
      return set_zone(upper_case(start.substr(0, start.size() - rest.size())));
    const std::string_view region = serde::region_prefix(rest);
    return !region.starts_with('+') && !region.starts_with('-') && set_zone(region) && accept(region);
  }

  bool read_abbreviation() {
    const size_t size = serde::region_prefix(rest).size();
    const auto accept_whole = [&](std::string_view word) { return word.size() == size && accept(word); };
    for (const ZoneAbbreviations& entry : kZoneAbbreviations) {
      const bool standard = accept_whole(entry.standard);
      if (!standard && !accept_whole(entry.daylight)) continue;
      if (!zone_offset) zone_offset = 60 * (entry.minutes + (standard ? 0 : 60));
      return true;
    }
    return false;
  }

  bool set_zone(std::string_view id) {
    Result<TimeZone> found = TimeZone::find(id);
    if (found.ok()) zone = std::move(*found);
    return found.ok();
  }
};

}  // namespace

Result<int64_t> TimePattern::parse_timestamp(std::string_view text, const TimeZone& zone) const {
  TimeReader reader{text};
  TRY_ASSIGN(const LocalTime time, reader.read_whole(elements_));
  // An offset in the text wins over a zone in the text, and that over the caller's zone.
  const int64_t seconds = reader.zone_offset
                              ? time.seconds() - *reader.zone_offset
                              : (reader.zone ? *reader.zone : zone).to_unix_seconds(time.seconds());
  if (std::abs(seconds) >= INT64_MAX / 1000)
    return Error(ErrorCode::invalid_argument, "the year is out of range");
  return seconds * 1000 + time.nanos / 1'000'000;
}

Result<int64_t> TimePattern::parse_date(std::string_view text) const {
  TimeReader reader{text};
  TRY_ASSIGN(const LocalTime time, reader.read_whole(elements_));
  if (reader.fields.has_time())
    return Error(ErrorCode::invalid_argument, "the pattern has a time of day: use PARSE_TIMESTAMP");
  const int64_t days = time.seconds() / 86'400;
  if (!std::in_range<int32_t>(days)) return Error(ErrorCode::invalid_argument, "the year is out of range");
  return days;
}

Result<int64_t> TimePattern::parse_time(std::string_view text) const {
  TimeReader reader{text};
  TRY_ASSIGN(const LocalTime time, reader.read_whole(elements_));
  if (reader.fields.has_date())
    return Error(ErrorCode::invalid_argument, "the pattern has a date: use PARSE_TIMESTAMP");
  return time.get(TimeField::milli_of_day);
}

}  // namespace millrace::sql
