// Where the last records of partitions begin. Transaction markers, aborted records and compaction leave offsets without a record.
#pragma once

#include <map>

#include "client/session.h"
#include "client/topic_partition.h"

namespace millrace::cli {

using PartitionPositions = std::map<client::TopicPartition, int64_t>;

/// For each partition, the offset from which a consumer gets `count` records before `ends`; its start if it has fewer.
Result<PartitionPositions> start_of_last_records(client::Session& session, const PartitionPositions& starts,
                                                 PartitionPositions ends, int64_t count, bool read_committed);

}  // namespace millrace::cli
