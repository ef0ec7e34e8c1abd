// Compares a mirror's copy with its source, byte by byte, and decides whether a promotion may begin.
#pragma once

#include "client/admin/mirrors/mirrors.h"
#include "client/topic_partition.h"

namespace millrace::client {

/// Gets the partition before each read of it. If it returns false, the comparison ends with the error cancelled.
using ComparisonProgress = std::function<bool(const TopicPartition&)>;

/// One partition in one of the clusters.
struct ComparedLog {
  Session& session;
  TopicPartition where;
  std::string mirror{};  ///< if it is set, the brokers of `session` read this mirror's source
};

struct PartitionComparison {
  int64_t begin = 0;
  int64_t end = 0;
  int64_t next = 0;       // the offsets before it are done
  int64_t uncopied = 0;   // offsets after `end`
  int64_t equal = 0;      // these two count batches
  int64_t compacted = 0;  // on at least one side, so that they cannot be compared
};

Result<bool> is_compacted_topic(Session& session, const std::string& topic);
/// Compares the batches that both clusters have. The error is corrupt if they differ.
Status compare_partition(const ComparedLog& source, Session& copy, bool compacts,
                         const ComparisonProgress& progress, PartitionComparison& out);

struct PromotionChecks {
  bool compares_records = true;
  bool compares_users = true;
};

/// Fails if this promotion would leave out a topic or a user, or make a wrong copy writable. Changes nothing.
Status check_promotion(Session& session, const wire::MirrorRequest& request, PromotionChecks checks,
                       const ComparisonProgress& progress);
Error not_promotable(const wire::MirrorResponse::TopicStatus& topic);

}  // namespace millrace::client
