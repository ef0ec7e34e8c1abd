// Asks several brokers at once, so that one that does not answer costs only its own part.
#pragma once

#include "client/ask_each.h"
#include "client/offsets.h"
#include "client/session.h"

namespace millrace::console {

/// As client::ask_each(). A page that is being closed needs no reason for the lack of answers.
template <class Request>
auto answers_of(client::Session& session, std::map<int32_t, Request> requests,
                int16_t version_max = INT16_MAX) {
  auto answers = client::ask_each(session, std::move(requests), version_max);
  return answers.ok() ? std::move(*answers) : std::map<int32_t, typename Request::Response>();
}

/// For each topic, a number for each partition by its id; -1: unknown.
using PartitionNumbers = std::map<std::string, std::vector<int64_t>>;

/// The offsets at `timestamp`, which can be client::kEarliest or client::kLatest. A time after all records gives
/// kNoLaterRecord.
PartitionNumbers offsets_of(client::Session& session, const std::vector<const client::TopicInfo*>& topics,
                            int64_t timestamp, bool read_committed = false);
inline constexpr int64_t kNoLaterRecord = INT64_MAX;

/// The bytes of the largest replica. All are unknown without Describe on the cluster.
PartitionNumbers sizes_of(client::Session& session, const client::ClusterView& view,
                          const std::vector<const client::TopicInfo*>& topics);

struct GroupEntry {
  std::string type;
  std::string state;
  std::string protocol_type;
  int32_t coordinator = -1;
};
struct GroupList {
  std::map<std::string, GroupEntry> groups;
  std::vector<int32_t> silent;  ///< brokers whose groups are missing
};
GroupList groups_of(client::Session& session, const client::ClusterView& view);

}  // namespace millrace::console
