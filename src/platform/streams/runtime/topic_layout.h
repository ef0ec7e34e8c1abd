// The topics of a topology as they exist in the cluster, and the tasks that follow from them.
#pragma once

#include "base/uuid.h"
#include "client/topic_partition.h"
#include "platform/streams/runtime/application_options.h"
#include "platform/streams/runtime/assignor.h"
#include "platform/streams/topology.h"

namespace millrace::client {
class Session;
}

namespace millrace::streams {

struct TopicLayout {
  std::vector<int32_t> partitions{};  ///< for each of Topology::topics
  std::vector<Uuid> ids{};            ///< likewise
  TaskIds tasks{};
  bool operator==(const TopicLayout&) const = default;

  /// Creates the missing internal topics, unless the application is transient. Errors: invalid_partitions (an
  /// internal topic does not fit the inputs), unknown_topic_or_partition (also for a changelog that is missing
  /// after a commit), those of Topology::partition_counts() and of the requests.
  static Result<TopicLayout> establish(client::Session& session, const Topology& topology,
                                       const ApplicationOptions& options);
  /// The partitions that a task reads. Merged topics can have fewer partitions than there are tasks.
  client::Partitions inputs(const Topology& topology, TaskId task) const;
  /// True for the task of a partition that was added to a moved input. It only passes records on.
  bool lacks_state(const Topology& topology, TaskId task) const;
  /// Asks whether an input has got more partitions.
  Result<bool> has_grown(client::Session& session, const Topology& topology) const;

  /// A task commits its start offsets before it writes. So records in an internal topic, without offsets of the
  /// task that wrote them, show that these were lost. Errors: offset_out_of_range, and those of the requests.
  Status check_offsets_not_lost(client::Session& session, const Topology& topology) const;
  /// Of the ids of the changelogs and repartition topics that the sub-topology writes; 0 if there are none.
  int64_t internal_checksum(const Topology& topology, const SubTopology& sub) const;
  /// The committed offsets must belong to these internal topics, and have no kBeyondEndMark. Errors: unknown_topic_id,
  /// offset_beyond_end(), and those of the requests.
  Status check_committed_offsets(client::Session& session, const Topology& topology) const;
  /// Asks whether the topics still have these ids. Errors: as above, and unknown_topic_or_partition.
  Status check_current(client::Session& session, const Topology& topology) const;
};

using Offsets = std::map<client::TopicPartition, int64_t>;

/// The last stable offsets if `read_committed`, else the high watermarks. Fails if any partition does.
Result<Offsets> end_offsets(client::Session& session, const client::Partitions& partitions,
                            bool read_committed);
/// An error that no retry mends. `what` is followed by the advice to create the query again.
Error lasting_error(ErrorCode code, std::string_view what);
/// For an input that has lost records which the query had read. Code: offset_out_of_range.
Error offset_beyond_end(const Topology& topology, const client::TopicPartition& input, int64_t offset);
/// The log start offsets. Fails if any partition does.
Result<Offsets> start_offsets(client::Session& session, const client::Partitions& partitions);

}  // namespace millrace::streams
