// DATE, TIME and TIMESTAMP: conversions among them, and their ISO 8601 text in UTC.
#pragma once

#include "platform/sql/expression/type.h"

namespace millrace::sql {

inline constexpr int64_t kDayMs = 86'400'000;

/// From a TIMESTAMP to its DATE or TIME, or from a DATE to its midnight.
int64_t convert_temporal(int64_t value, TypeId from, TypeId to);
/// Parts can be left out from the right: "2026-01", "12:30". A TIMESTAMP can end with Z, +01, +0100 or +01:00.
std::optional<int64_t> parse_temporal(TypeId type, std::string_view text);
/// "2026-01-31", "12:30:00" (with milliseconds only if they are not 0), "2026-01-31T12:30:00.000".
void append_temporal(TypeId type, int64_t value, std::string& out);

}  // namespace millrace::sql
