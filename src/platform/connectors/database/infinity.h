// The infinite dates and times of PostgreSQL.
#pragma once

#include <cstdint>

namespace millrace::connectors::database {

/// PostgreSQL's `infinity` and `-infinity` in milliseconds, as its Java driver has them.
inline constexpr int64_t kInfinityMs = 9'223'372'036'825'200'000;
inline constexpr int64_t kMinusInfinityMs = -9'223'372'036'832'400'000;
/// Debezium has this for the date `infinity`, and less than its negative for `-infinity`. No finite date is so far away.
inline constexpr int64_t kInfinityDays = 2'146'033'979;

}  // namespace millrace::connectors::database
