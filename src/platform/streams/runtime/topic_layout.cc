#include "platform/streams/runtime/topic_layout.h"

#include "base/binary/crc32c.h"
#include "client/admin/groups/group_changes.h"
#include "client/admin/groups/group_description.h"
#include "client/admin/topics/configs.h"
#include "client/admin/topics/records.h"
#include "client/admin/topics/topics.h"
#include "platform/blocking/session.h"
#include "platform/streams/runtime/application.h"
#include "platform/streams/runtime/committed_state.h"

namespace millrace::streams {
namespace {

Status create_internal_topic(client::Session& session, const Topic& topic, int32_t partitions,
                             const ApplicationOptions& options) {
  client::NewTopic wanted{topic.name, partitions, static_cast<int16_t>(options.replication_factor),
                          topic.configs};
  // The topology's own keys win, because another retention or cleanup policy would lose state.
  wanted.configs.insert(options.topic_configs.begin(), options.topic_configs.end());
  // A moved record is larger than it was in its input, and a state can be much larger than its result.
  wanted.configs.emplace("max.message.bytes", "67108864");
  const Status created = client::create_topic(session, wanted);
  if (created.ok() || created.code() == ErrorCode::topic_already_exists) return {};
  return Error(created.code(),
               fmt::format("topic {} cannot be created: {}", topic.name, created.error().message));
}

Result<client::GroupOffsets> committed_offsets(client::Session& session, const Topology& topology) {
  Result<client::GroupOffsets> committed = client::committed_of(session, topology.application_id);
  if (committed.code() == ErrorCode::group_id_not_found) return client::GroupOffsets();
  if (committed.ok()) std::erase_if(*committed, [](const auto& entry) { return entry.second.offset < 0; });
  return committed;
}

std::vector<size_t> internal_outputs(const Topology& topology, const SubTopology& sub) {
  std::vector<size_t> topics = sub.changelogs;
  std::ranges::copy_if(sub.outputs, std::back_inserter(topics),
                       [&](size_t topic) { return topology.topics[topic].role == TopicRole::repartition; });
  return topics;
}

Error offset_error(const Topology& topology, const client::TopicPartition& input, const std::string& what) {
  Error error =
      lasting_error(ErrorCode::offset_out_of_range, what + ", so records could be skipped or count twice");
  error.message += fmt::format(
      "; or choose where it continues, for example with `millrace group reset-offsets {} --topic {} "
      "--to-latest --execute`",
      topology.application_id, input.topic);
  return error;
}

// With a new changelog, the tasks would continue from their committed offsets with empty state.
Status check_state_not_lost(client::Session& session, const Topology& topology, const Topic& missing) {
  if (missing.role != TopicRole::changelog) return {};
  TRY_ASSIGN(const auto committed, committed_offsets(session, topology));
  if (committed.empty()) return {};
  const Result<client::TopicInfo> again =
      session.topic(missing.name);  // another instance may have been faster
  if (again.ok()) return {};
  if (again.code() != ErrorCode::unknown_topic_or_partition) return again.error();
  return lasting_error(again.code(), fmt::format("topic {} is missing, so the state is lost", missing.name));
}

}  // namespace

Result<TopicLayout> TopicLayout::establish(client::Session& session, const Topology& topology,
                                           const ApplicationOptions& options) {
  std::vector<std::string> names;
  for (const Topic& topic : topology.topics) {
    if (topic.role == TopicRole::external || !options.transient) names.push_back(topic.name);
  }
  TRY_ASSIGN(const client::ClusterView view, session.metadata(names));
  std::map<std::string, int32_t> external;
  for (const Topic& topic : topology.topics) {
    if (topic.role != TopicRole::external) continue;
    TRY_ASSIGN(const client::TopicInfo info, session.topic(topic.name));
    if (info.partitions.empty())
      return Error(ErrorCode::leader_not_available, topic.name + " has no partitions");
    external[topic.name] = static_cast<int32_t>(info.partitions.size());
  }
  // Keys cannot follow a repartition topic to more partitions, so it stays as it is when an input grows.
  std::map<std::string, int32_t> existing = external;
  for (const Topic& topic : topology.topics) {
    const client::TopicInfo* info = options.transient ? nullptr : view.topic(topic.name);
    if (info != nullptr) existing.emplace(topic.name, static_cast<int32_t>(info->partitions.size()));
  }
  Result<PartitionCounts> derived = topology.partition_counts(existing);
  if (!derived) derived = topology.partition_counts(external);  // then an internal topic is named below
  TRY_ASSIGN(const PartitionCounts counts, std::move(derived));
  TopicLayout out{counts.topics, std::vector<Uuid>(counts.topics.size()), {}};
  for (size_t i = 0; i < topology.topics.size(); ++i) {
    const Topic& topic = topology.topics[i];
    if (topic.role != TopicRole::external) {
      if (options.transient) continue;
      if (view.topic(topic.name) == nullptr) {
        TRY(check_state_not_lost(session, topology, topic));
        TRY(create_internal_topic(session, topic, counts.topics[i], options));
      }
    }
    TRY_ASSIGN(const client::TopicInfo info, session.topic(topic.name));
    out.ids[i] = info.id;
    if (std::ssize(info.partitions) == counts.topics[i]) continue;
    return lasting_error(ErrorCode::invalid_partitions,
                         fmt::format("topic {} has {} partitions, but the inputs require {}, and state "
                                     "cannot follow keys to other partitions",
                                     topic.name, info.partitions.size(), counts.topics[i]));
  }
  for (size_t sub = 0; sub < counts.tasks.size(); ++sub) {
    for (int32_t p = 0; p < counts.tasks[sub]; ++p) out.tasks.insert({sub, p});
  }
  return out;
}

client::Partitions TopicLayout::inputs(const Topology& topology, TaskId task) const {
  client::Partitions out;
  for (const size_t topic : topology.sub_topologies[task.sub_topology].inputs) {
    if (task.partition < partitions[topic]) out.push_back({topology.topics[topic].name, task.partition});
  }
  return out;
}

bool TopicLayout::lacks_state(const Topology& topology, TaskId task) const {
  const std::vector<size_t>& changelogs = topology.sub_topologies[task.sub_topology].changelogs;
  return !changelogs.empty() && task.partition >= partitions[changelogs[0]];
}

Result<bool> TopicLayout::has_grown(client::Session& session, const Topology& topology) const {
  std::vector<std::string> names;
  for (const Topic& topic : topology.topics) {
    if (topic.role == TopicRole::external) names.push_back(topic.name);
  }
  TRY_ASSIGN(const client::ClusterView view, session.metadata(names));
  return std::ranges::any_of(names, [&](const std::string& name) {
    const client::TopicInfo* topic = view.topic(name);
    return topic != nullptr && std::ssize(topic->partitions) > partitions[*topology.find_topic(name)];
  });
}

Status TopicLayout::check_offsets_not_lost(client::Session& session, const Topology& topology) const {
  client::Partitions internal;
  for (size_t i = 0; i < topology.topics.size(); ++i) {
    if (topology.topics[i].role == TopicRole::external) continue;
    for (int32_t p = 0; p < partitions[i]; ++p) internal.push_back({topology.topics[i].name, p});
  }
  // The ends are read first, because other instances may be starting.
  TRY_ASSIGN(Offsets written, end_offsets(session, internal, false));
  std::erase_if(written, [](const auto& end) { return end.second == 0; });
  if (written.empty()) return {};
  TRY_ASSIGN(const auto committed, committed_offsets(session, topology));

  const auto lost = [&](const client::TopicPartition& input) {
    return offset_error(topology, input,
                        fmt::format("the query has state, but its offset in {} has expired or was deleted",
                                    client::to_string(input)));
  };
  std::set<std::string> written_topics;
  std::set<std::string> committed_topics;
  for (const auto& [where, end] : written) written_topics.insert(where.topic);
  for (const auto& [where, at] : committed) committed_topics.insert(where.topic);
  for (const TaskId task : tasks) {
    const SubTopology& sub = topology.sub_topologies[task.sub_topology];
    const bool has_state = std::ranges::any_of(sub.changelogs, [&](size_t topic) {
      return written.contains({topology.topics[topic].name, task.partition});
    });
    const client::Partitions read = inputs(topology, task);
    for (const client::TopicPartition& input : read) {
      // A moved input can get a partition for a task that has state already.
      const bool is_new = std::ranges::contains(sub.moved, *topology.find_topic(input.topic)) &&
                          committed.contains({input.topic, 0});
      if (has_state && !is_new && !committed.contains(input)) return lost(input);
    }
    // Any task of the sub-topology may have written a repartition topic.
    const auto is_written = [&](size_t topic) {
      return written_topics.contains(topology.topics[topic].name);
    };
    if (sub.inputs.size() == 1 && std::ranges::any_of(sub.outputs, is_written) &&
        !committed_topics.contains(read[0].topic))
      return lost(read[0]);
  }
  return {};
}

int64_t TopicLayout::internal_checksum(const Topology& topology, const SubTopology& sub) const {
  uint32_t checksum = 0;
  for (const size_t topic : internal_outputs(topology, sub)) checksum = crc32c(ids[topic].bytes, checksum);
  return checksum;
}

Status TopicLayout::check_committed_offsets(client::Session& session, const Topology& topology) const {
  TRY_ASSIGN(const client::GroupOffsets committed, committed_offsets(session, topology));
  for (const TaskId task : tasks) {
    const SubTopology& sub = topology.sub_topologies[task.sub_topology];
    const std::vector<size_t> written = internal_outputs(topology, sub);
    for (const client::TopicPartition& input : inputs(topology, task)) {
      if (!committed.contains(input)) continue;
      const client::CommittedOffset& at = committed.at(input);
      if (at.metadata.starts_with(kBeyondEndMark)) return offset_beyond_end(topology, input, at.offset);
      const auto state = CommittedState::decode(at.metadata);
      if (written.empty() || !state || state->topics == internal_checksum(topology, sub)) continue;
      std::vector<std::string> names;
      for (const size_t topic : written) names.push_back(topology.topics[topic].name);
      return lasting_error(
          ErrorCode::unknown_topic_id,
          fmt::format("topic {} was created again, and its records are lost", fmt::join(names, " or ")));
    }
  }
  return {};
}

Status TopicLayout::check_current(client::Session& session, const Topology& topology) const {
  std::vector<std::string> names;
  for (const Topic& topic : topology.topics) names.push_back(topic.name);
  TRY_ASSIGN(const client::ClusterView view, session.metadata(names));
  for (size_t i = 0; i < names.size(); ++i) {
    const client::TopicInfo* topic = view.topic(names[i]);
    if (topic == nullptr)
      return Error(ErrorCode::unknown_topic_or_partition, fmt::format("topic {} is missing", names[i]));
    if (topic->id != ids[i])
      return Error(ErrorCode::unknown_topic_id, fmt::format("topic {} was created again", names[i]));
  }
  return {};
}

Result<Offsets> end_offsets(client::Session& session, const client::Partitions& partitions,
                            bool read_committed) {
  return client::log_offsets(session, partitions, client::kLatest, read_committed);
}

Error lasting_error(ErrorCode code, std::string_view what) {
  return Error(
      code,
      fmt::format("{}. Drop the query's stream or table with DELETE TOPIC (for INSERT INTO, only TERMINATE "
                  "the query, because its target can have other writers), and create it again "
                  "(docs/operating/sql-scaling.md, \"Creating a query again\")",
                  what));
}

Error offset_beyond_end(const Topology& topology, const client::TopicPartition& input, int64_t offset) {
  return offset_error(topology, input,
                      fmt::format("{} ended before offset {}, up to which the query had read",
                                  client::to_string(input), offset));
}

Result<Offsets> start_offsets(client::Session& session, const client::Partitions& partitions) {
  return client::log_offsets(session, partitions, client::kEarliest, false);
}

// The group goes first: its deletion fails while an instance still runs, and then no topic is deleted.
Status delete_from_cluster(blocking::Session& session, const Topology& topology) {
  (void)client::remove_static_members(session,
                                      topology.application_id);  // the next request fails if any is left
  const Status group = client::delete_group(session, topology.application_id);
  if (group.code() != ErrorCode::group_id_not_found) TRY(group);
  std::vector<std::string> names;
  for (const Topic& topic : topology.topics) {
    if (topic.role != TopicRole::external) names.push_back(topic.name);
  }
  TRY_ASSIGN(const client::ClusterView view, session.metadata(names));
  for (const std::string& name : names) {
    if (view.topic_error(name) == ErrorCode::unknown_topic_or_partition) continue;
    const Status deleted = client::delete_topic(session, name);
    if (deleted.code() != ErrorCode::unknown_topic_or_partition) TRY(deleted);
  }
  return {};
}

}  // namespace millrace::streams
