// Where the records of partitions start and end, and the deletion of the oldest ones.
#pragma once

#include "client/offsets.h"
#include "client/session.h"

namespace millrace::client {

/// The start (`which` is kEarliest) or the end (kLatest) of each partition. `timeout_ms` 0 is the session's.
/// Errors: that of the first partition without an offset, and those of list_offsets().
Result<std::map<TopicPartition, int64_t>> log_offsets(Session& session, const Partitions& partitions,
                                                      int64_t which, bool read_committed = false,
                                                      int64_t timeout_ms = 0);
/// The same for one partition; its end is the high watermark.
Result<int64_t> log_offset(Session& session, const TopicPartition& where, int64_t which);

/// A copy of the batch that has `offset`, or of the next one if compaction has removed that. It may be a control
/// batch, or belong to an aborted transaction. Empty at the high watermark. Errors: offset_out_of_range, and the
/// leader's other codes. Further batches follow as far as `bytes_max` allows; the last of them may be incomplete.
Result<Bytes> batch_at(Session& session, const TopicPartition& where, int64_t offset, int32_t bytes_max = 1);
/// The same for callers that cannot block.
void batch_at(Client& client, const TopicPartition& where, int64_t offset, int32_t bytes_max,
              Done<Bytes> done);

/// Deletes the records before `offset`, or all with kLatest (KIP-107). Returns the new log start offset. Errors:
/// offset_out_of_range, and the leader's other codes.
Result<int64_t> delete_records(Session& session, const TopicPartition& where, int64_t offset);
/// As delete_records(), but sends the request once and ignores the response.
void purge_records(Session& session, const TopicPartition& where, int64_t offset);

}  // namespace millrace::client
