// The topology of a Kafka Streams application (KIP-1071), and the tasks and internal topics that follow from it.
//
// A topology consists of subtopologies. Each reads source topics, which users create, and repartition topics, which other subtopologies write. It keeps its state in changelog topics. Repartition and changelog topics are "internal": the coordinator decides their number of partitions and has them created. A task is one partition number of one subtopology.
#pragma once

#include <functional>
#include <map>
#include <set>

#include "wire/messages/streams_group_heartbeat.h"
#include "wire/records/streams_group.h"

namespace millrace::group {

using Topology = wire::StreamsGroupTopologyValue;

inline constexpr size_t kSubtopologyIdBytesMax = 255;
inline constexpr int64_t kTasksMax =
    50'000;  // of one group; the records of an assignment must fit into a batch

struct TaskId {
  std::string subtopology;
  int32_t partition = 0;
  auto operator<=>(const TaskId&) const = default;
};
using TaskSet = std::set<TaskId>;

/// The tasks of one member. An active task processes records. A standby task keeps a copy of the state.
struct Tasks {
  TaskSet active{};
  TaskSet standby{};

  bool empty() const { return active.empty() && standby.empty(); }
  bool operator==(const Tasks&) const = default;
};

/// The status codes of a heartbeat's response.
enum class StreamsStatus : int8_t {
  missing_source_topics = 1,
  incorrectly_partitioned_topics = 2,
  missing_internal_topics = 3,
  shutdown_application = 4,
  assignment_delayed = 5,
  missing_client_tags = 6,  // only in version 1
};

/// A topology applied to the topics that exist.
struct TaskLayout {
  struct Subtopology {
    int32_t tasks = 0;
    bool stateful = false;
    std::vector<std::string> inputs{};  // source and repartition topics
  };
  /// By id. Empty while there is a problem.
  std::map<std::string, Subtopology> subtopologies;
  /// The number of partitions of each topic; for an internal topic the number that it must have.
  std::map<std::string, int32_t> partitions;
  /// The internal topics to create, with their number of partitions.
  std::vector<Topology::TopicInfo> missing_topics;
  /// Why no task can be assigned now; nullopt if the topics are ready.
  std::optional<StreamsStatus> problem;
  std::string problem_detail;
};

/// The number of partitions of a topic; 0 if it does not exist.
using PartitionsOfTopic = std::function<int32_t(const std::string& topic)>;

/// The topology of a heartbeat in the form in which it is stored.
Topology topology_of(const wire::StreamsGroupHeartbeatRequest::Topology& sent);

/// The source and repartition topics that a subtopology reads.
std::vector<std::string> inputs_of(const Topology::Subtopology& sub);

/// Errors: streams_invalid_topology, invalid_request (source topics given by a regular expression, which Kafka refuses, too).
Status check_topology(const Topology& topology);

/// `topology` must have passed check_topology().
TaskLayout lay_out(const Topology& topology, const PartitionsOfTopic& partitions_of);

}  // namespace millrace::group
