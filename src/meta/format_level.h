// The levels of the feature "millrace.version", which says what the nodes of a cluster may write. A new
// cluster begins at the highest level. An upgraded cluster keeps its level, and can go back to the previous
// release, until the operator raises the level (docs/operating/upgrades.md).
#pragma once

#include <cstdint>
#include <string_view>

namespace millrace::meta {

inline constexpr std::string_view kFormatFeature = "millrace.version";

inline constexpr int16_t kFormatFirst = 0;
inline constexpr int16_t kFormatSecurity = 1;   // adds ACLs, SCRAM credentials, delegation tokens and quotas
inline constexpr int16_t kFormatTiering = 2;    // adds tiered storage, backups and mirrors
inline constexpr int16_t kFormatTimelines = 3;  // adds timelines, loans and the age of a backup
inline constexpr int16_t kFormatTeams = 3;      // adds roles, second passwords and delayed delivery
inline constexpr int16_t kFormatLatest = kFormatTimelines;

}  // namespace millrace::meta
