// The largest number of brokers in one process.
#pragma once

namespace millrace::server {

inline constexpr int kEmbeddedBrokersMax = 9;

}  // namespace millrace::server
