// The resource types and operations of the requests for configurations (KIP-133, KIP-339).
#pragma once

#include <cstdint>

namespace millrace::client {

inline constexpr int8_t kTopicResource = 2;
inline constexpr int8_t kBrokerResource = 4;
inline constexpr int8_t kLoggerResource = 8;
inline constexpr int8_t kGroupResource = 32;
inline constexpr int8_t kSetOperation = 0;
inline constexpr int8_t kDeleteOperation = 1;

}  // namespace millrace::client
