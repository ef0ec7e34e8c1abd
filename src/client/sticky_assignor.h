// The "cooperative-sticky" assignor (KIP-429). Members keep their partitions unless another subscriber of the
// topic has at least two partitions fewer. A partition that moves is left out of the result: its owner gives
// it up and joins again, and the next rebalance assigns it.
#pragma once

#include "client/range_assignor.h"

namespace millrace::client {

inline constexpr const char* kCooperativeProtocol = "cooperative-sticky";

/// Arguments and result as for assign_range(). Of two claims to a partition, that of the later generation counts.
Assignment assign_cooperative(const std::vector<MemberSubscription>& members,
                              const std::map<std::string, int32_t>& partition_counts);

}  // namespace millrace::client
