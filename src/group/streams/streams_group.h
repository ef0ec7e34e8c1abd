// The state of a streams group (KIP-1071), and the steps by which a member reaches its target assignment. The member first gives up the tasks that it loses, and confirms that. It then enters the target's epoch, and gets each new task as soon as that task is free. So a task is never active on two members, and no process has two copies of it.
#pragma once

#include "group/heartbeat_group.h"
#include "group/streams/streams_topology.h"

namespace millrace::group {

/// The tasks that a member may be running now.
struct CurrentTasks {
  enum class State : int8_t { stable = 1, unrevoked = 2, unreleased = 3 };  // as in Kafka's record

  State state = State::stable;
  Tasks assigned;
  Tasks revoking;                          // taken away, but the member has not confirmed that yet
  std::map<TaskId, int32_t> active_since;  // the member epoch in which each active task of both was assigned
  bool operator==(const CurrentTasks&) const = default;
};

struct StreamsMember : HeartbeatMember {
  wire::StreamsGroupMemberMetadataValue metadata;
  Tasks target;
  CurrentTasks current;
  std::optional<int64_t> unreported_since_ms;  // monotonic; set until a heartbeat lists the assigned tasks
};

/// What a target assignment depends on, apart from the members. A change increases the group epoch.
struct AssignmentInputs {
  int64_t metadata_hash = 0;
  int32_t validated_topology_epoch = -1;  // -1: the topics are not ready
  int32_t standby_replicas = 0;
  std::string
      rack_tags{};  // the keys of the client tags over which standby tasks are spread, with commas between them
  bool operator==(const AssignmentInputs&) const = default;
};

/// What follows from a topology, the cluster's metadata and the group's configuration.
struct StreamsPlan {
  TaskLayout layout;
  AssignmentInputs inputs;
  int32_t initial_delay_ms = 0;
  uint64_t cluster_version = 0;  // of the ShardContext when the plan was made
};

struct StreamsGroup : HeartbeatGroup {
  std::map<std::string, StreamsMember> members;
  Topology topology;
  /// The processors of the topology, for tools: an encoded StreamsGroupTopologyDescriptionUpdateRequest, or empty. It is stored in the topology's record.
  Bytes description;
  AssignmentInputs inputs;    // of the group epoch
  int64_t first_join_ms = 0;  // wall clock; when the empty group got a member

  // Indexes.
  std::map<std::string, std::string> subtopology_of;  // by input topic
  std::map<TaskId, std::set<std::string>> holders;  // the members that have the task among their CurrentTasks

  // In memory only.
  StreamsPlan plan;
  int64_t next_creation_ms = 0;  // monotonic; missing topics are not requested again before this time
  std::optional<std::string> shutdown_by;  // the member that asked all to stop; reset when no member runs
  int64_t next_description_ms = 0;  // monotonic; no member is asked for the description before this time

  /// False if there are only static members that have left.
  bool has_running_members() const;
  /// The id of the member with this instance id, or nullptr.
  const std::string* static_member(const std::optional<std::string>& instance_id) const;

  void set_topology(Topology changed);
  /// The member must exist.
  void set_current(const std::string& member_id, CurrentTasks current);
  /// The member's next step towards `target`. It enters `target_epoch` unless the new state is `unrevoked`. `owned`: the tasks that its heartbeat reports, if any.
  CurrentTasks reconcile(const StreamsMember& member, const Tasks& target, int32_t target_epoch,
                         const std::optional<Tasks>& owned) const;
};

/// Reads a list of the TaskIds of any message or record.
template <class TaskIds>
TaskSet task_set(const std::vector<TaskIds>& list) {
  TaskSet tasks;
  for (const TaskIds& ids : list) {
    for (const int32_t partition : ids.partitions) tasks.insert({ids.subtopology_id, partition});
  }
  return tasks;
}

/// The reverse of task_set().
template <class TaskIds>
void list_tasks(const TaskSet& tasks, std::vector<TaskIds>& list) {
  for (const TaskId& task : tasks) {
    if (list.empty() || list.back().subtopology_id != task.subtopology)
      list.emplace_back().subtopology_id = task.subtopology;
    list.back().partitions.push_back(task.partition);
  }
}

}  // namespace millrace::group
