// Unix milliseconds as ISO 8601 text.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace millrace::serde {

/// From "2026-11-21" to "2026-11-21T13:45:00.123456+01:00". The default zone is UTC.
std::optional<int64_t> parse_iso_time(std::string_view text);
/// "2026-11-21T13:45:00.123Z", or the number itself after the year 9999. `unix_ms` is not negative.
std::string iso_time(int64_t unix_ms);

}  // namespace millrace::serde
