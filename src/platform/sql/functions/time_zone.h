// Time zones by the ids of java.time.ZoneId, with the rules of the system's tz database.
#pragma once

#include <cctz/time_zone.h>

#include <optional>

#include "base/result.h"

namespace millrace::sql {

inline constexpr int32_t kZoneOffsetSecondsMax = 18 * 3600;

/// Times are in seconds since 1970. Offsets are in seconds east of UTC. The default is UTC.
class TimeZone {
 public:
  /// "Europe/London", "UTC", "Z", "+02:00", "GMT-8". The first use of a region reads its file.
  /// Error: invalid_argument.
  static Result<TimeZone> find(std::string_view name);

  /// Normalized: "GMT-08:00".
  const std::string& id() const { return id_; }
  int32_t offset_at(int64_t unix_seconds) const;
  /// "BST"; "GMT-03:00" where the database has no abbreviation.
  std::string abbreviation_at(int64_t unix_seconds) const;
  /// A local time that is skipped or repeated is the later of its two instants, as in PostgreSQL.
  int64_t to_unix_seconds(int64_t local_seconds) const;

 private:
  std::string id_ = "UTC";
  std::optional<cctz::time_zone> region_;
  int32_t fixed_offset_ = 0;
};

/// How an offset is written. Its parts are hours, minutes and seconds.
struct OffsetStyle {
  uint8_t parts_min = 2;  ///< further parts are written unless they are zero
  uint8_t parts_max = 3;
  bool colons = true;
  bool short_hours = false;  ///< "+8"
};

void append_offset(int32_t offset, OffsetStyle style, std::string& out);
/// Removes an offset from the start of `text`, if there is one.
std::optional<int32_t> take_offset(std::string_view& text, OffsetStyle style);
}  // namespace millrace::sql
