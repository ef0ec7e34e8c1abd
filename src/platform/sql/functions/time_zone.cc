#include "platform/sql/functions/time_zone.h"

#include "base/strings/text.h"
#include "platform/serde/time/zone.h"

namespace millrace::sql {
namespace {

constexpr int32_t kOffsetPartSeconds[] = {3600, 60, 1};

std::optional<int32_t> whole_offset(std::string_view text) {
  const bool colons = text.contains(':');
  const auto offset = take_offset(text, {.parts_min = 1, .colons = colons, .short_hours = text.size() == 2});
  return text.empty() ? offset : std::nullopt;
}

cctz::time_point<cctz::seconds> time_point_of(int64_t unix_seconds) {
  return cctz::time_point<cctz::seconds>(cctz::seconds(unix_seconds));
}

}  // namespace

Result<TimeZone> TimeZone::find(std::string_view name) {
  TimeZone zone;
  zone.id_ = name;
  std::string_view rest = name;
  const bool prefixed = take_prefix(rest, "UTC") || take_prefix(rest, "GMT") || take_prefix(rest, "UT");
  if (name == "Z" || (prefixed && rest.empty())) return zone;
  if (const auto offset = whole_offset(rest)) {
    zone.fixed_offset_ = *offset;
    // The id is normalized as in Java's ZoneId: +2 becomes +02:00, and UTC+0 becomes UTC.
    zone.id_.resize(name.size() - rest.size());
    if (*offset != 0) append_offset(*offset, {}, zone.id_);
    if (zone.id_.empty()) zone.id_ += 'Z';
    return zone;
  }
  zone.region_ = serde::load_zone(zone.id_);
  if (zone.region_) return zone;
  return Error(
      ErrorCode::invalid_argument,
      serde::is_region("UTC")
          ? "unknown time zone: write a region such as 'Europe/London', 'UTC' or an offset such as '+02:00'"
          : "the time zone database is missing: install tzdata");
}

int32_t TimeZone::offset_at(int64_t unix_seconds) const {
  return region_ ? region_->lookup(time_point_of(unix_seconds)).offset : fixed_offset_;
}

std::string TimeZone::abbreviation_at(int64_t unix_seconds) const {
  if (!region_) return id_;
  const auto local = region_->lookup(time_point_of(unix_seconds));
  // For a zone without an abbreviation the database has a number such as +03.
  if (local.abbr[0] != '+' && local.abbr[0] != '-') return local.abbr;
  std::string text = "GMT";
  append_offset(local.offset, {}, text);
  return text;
}

int64_t TimeZone::to_unix_seconds(int64_t local_seconds) const {
  if (!region_) return local_seconds - fixed_offset_;
  const auto instants = region_->lookup(cctz::civil_second() + local_seconds);
  return std::max(instants.pre, instants.post).time_since_epoch().count();
}

void append_offset(int32_t offset, OffsetStyle style, std::string& out) {
  int32_t rest = std::abs(offset);
  rest -= rest % kOffsetPartSeconds[style.parts_max - 1];
  out += offset < 0 && rest != 0 ? '-' : '+';
  for (size_t i = 0; i < style.parts_max && (i < style.parts_min || rest != 0); ++i) {
    const int32_t part = rest / kOffsetPartSeconds[i];
    rest %= kOffsetPartSeconds[i];
    if (i > 0 && style.colons) out += ':';
    if (i > 0 || !style.short_hours || part >= 10) out += static_cast<char>('0' + part / 10);
    out += static_cast<char>('0' + part % 10);
  }
}

std::optional<int32_t> take_offset(std::string_view& text, OffsetStyle style) {
  if (!text.starts_with('+') && !text.starts_with('-')) return std::nullopt;
  const auto digit = [&](size_t i) { return i < text.size() && text[i] >= '0' && text[i] <= '9'; };
  int32_t seconds = 0;
  size_t end = 1;
  size_t parts = 0;
  for (; parts < style.parts_max; ++parts) {
    const size_t start = end + (parts > 0 && style.colons ? 1 : 0);
    const bool two_digits = digit(start + 1);
    if (!digit(start) || (start > end && text[end] != ':') ||
        (!two_digits && (parts > 0 || !style.short_hours)))
      break;
    const int32_t part = two_digits ? (text[start] - '0') * 10 + text[start + 1] - '0' : text[start] - '0';
    if (part > 59) break;
    seconds += part * kOffsetPartSeconds[parts];
    end = start + (two_digits ? 2 : 1);
  }
  if (parts < style.parts_min || seconds > kZoneOffsetSecondsMax) return std::nullopt;
  if (text[0] == '-') seconds = -seconds;
  text.remove_prefix(end);
  return seconds;
}

}  // namespace millrace::sql
