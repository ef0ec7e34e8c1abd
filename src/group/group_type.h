// The protocols of groups. A group id belongs to one of them at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace millrace::group {

/// consumer: KIP-848. share: KIP-932. streams: KIP-1071.
enum class GroupType : uint8_t { classic, consumer, share, streams };
inline constexpr size_t kGroupTypes = 4;

/// As in ListGroups.
constexpr std::string_view type_name(GroupType type) {
  constexpr std::string_view kNames[kGroupTypes] = {"classic", "consumer", "share", "streams"};
  return kNames[static_cast<size_t>(type)];
}

}  // namespace millrace::group
