// The partition of `__consumer_offsets`, and so the coordinator, that a group belongs to.
#pragma once

#include <cstdint>
#include <string_view>

namespace millrace::group {

/// abs(java_string_hash()) % partitions, where abs(INT32_MIN) is 0 (Kafka's Utils.abs). `partitions` > 0.
int32_t partition_for(std::string_view group_id, int32_t partitions);

}  // namespace millrace::group
