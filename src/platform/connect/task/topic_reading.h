// Reads parts of topics once, outside any group.
#pragma once

#include "platform/blocking/consumer.h"

namespace millrace::connect {

using TopicOffsets = blocking::Consumer::Offsets;
using VisitRecord = std::function<Status(const client::TopicPartition&, const client::FetchedRecord&)>;

/// The offsets at `which` (client::kEarliest or kLatest) of `topics`, or of all that are not internal. Topics that do not
/// exist have no partitions.
Result<TopicOffsets> topic_bounds(blocking::Session& session,
                                  const std::optional<std::vector<std::string>>& topics, int64_t which,
                                  bool only_committed);

/// Visits the records from `next` up to `ends`, and moves `next` there. `after_poll` also runs if no record has come.
Status read_topics(blocking::Session& session, TopicOffsets& next, const TopicOffsets& ends,
                   bool only_committed, const VisitRecord& visit, const std::function<Status()>& after_poll);

}  // namespace millrace::connect
