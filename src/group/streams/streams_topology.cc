#include "group/streams/streams_topology.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/strings/name_list.h"
#include "base/strings/topic_name.h"

namespace millrace::group {
namespace {

using SentTopology = wire::StreamsGroupHeartbeatRequest::Topology;
using PartitionCounts = std::map<std::string, int32_t>;

constexpr size_t kSubtopologiesMax = 1'000;
constexpr size_t kTopologyTopicsMax = 10'000;
constexpr size_t kNamesInStatusMax = 5;

Error bad_topology(std::string why) {
  return Error(ErrorCode::streams_invalid_topology, std::move(why));
}

std::vector<Topology::TopicInfo> stored_topics(
    const std::vector<wire::StreamsGroupHeartbeatRequest::TopicInfo>& sent) {
  std::vector<Topology::TopicInfo> topics;
  for (const auto& t : sent) {
    topics.push_back({t.name, t.partitions, t.replication_factor, {}});
    for (const auto& c : t.topic_configs) topics.back().topic_configs.push_back({c.key, c.value});
  }
  return topics;
}

int32_t task_count(const Topology::Subtopology& sub, PartitionCounts& counts) {
  int32_t most = 0;
  for (const auto& name : sub.source_topics) most = std::max(most, counts[name]);
  for (const auto& t : sub.repartition_source_topics) most = std::max(most, counts[t.name]);
  return most;
}

// A repartition topic without a fixed size gets a partition for each task of its largest writer. Its count stays 0 if no path leads to it from a topic of known size.
PartitionCounts count_input_partitions(const Topology& topology, const PartitionsOfTopic& partitions_of) {
  PartitionCounts counts;
  std::set<std::string> flexible;
  for (const auto& sub : topology.subtopologies) {
    for (const auto& name : sub.source_topics) counts[name] = partitions_of(name);
    for (const auto& t : sub.repartition_source_topics) {
      counts[t.name] = t.partitions;
      if (t.partitions == 0) flexible.insert(t.name);
    }
  }
  for (bool grown = true; std::exchange(grown, false);) {
    for (const auto& sub : topology.subtopologies) {
      const int32_t tasks = task_count(sub, counts);
      for (const auto& name : sub.repartition_sink_topics) {
        if (!flexible.contains(name) || counts[name] >= tasks) continue;
        counts[name] = tasks;
        grown = true;
      }
    }
  }
  return counts;
}

// Topics that are joined must have the same number of partitions. Repartition topics without a fixed size take that of the others.
Status copartition(const Topology::Subtopology& sub, const Topology::CopartitionGroup& joined,
                   PartitionCounts& counts) {
  std::vector<std::string> fixed;
  std::vector<std::string> flexible;
  for (const int16_t i : joined.source_topics) fixed.push_back(sub.source_topics[static_cast<size_t>(i)]);
  for (const int16_t i : joined.repartition_source_topics) {
    const auto& t = sub.repartition_source_topics[static_cast<size_t>(i)];
    (t.partitions > 0 ? fixed : flexible).push_back(t.name);
  }
  int32_t common = 0;
  for (const auto& name : fixed.empty() ? flexible : fixed) common = std::max(common, counts[name]);
  for (const auto& name : fixed) {
    if (counts[name] == common) continue;
    return bad_topology(
        fmt::format("The topics {} must be co-partitioned, but {} has {} partitions instead of {}.",
                    first_names(fixed, kNamesInStatusMax), name, counts[name], common));
  }
  for (const auto& name : flexible) counts[name] = common;
  return {};
}

Status count_tasks(const Topology& topology, TaskLayout& layout) {
  for (const auto& sub : topology.subtopologies) {
    for (const auto& joined : sub.copartition_groups) TRY(copartition(sub, joined, layout.partitions));
  }
  int64_t all = 0;
  for (const auto& sub : topology.subtopologies) {
    const int32_t tasks = task_count(sub, layout.partitions);
    layout.subtopologies[sub.subtopology_id] = {tasks, !sub.state_changelog_topics.empty(), inputs_of(sub)};
    all += tasks;
  }
  if (all > kTasksMax)
    return bad_topology(fmt::format("There would be {} tasks; the limit is {}.", all, kTasksMax));
  PartitionCounts changelogs;
  for (const auto& sub : topology.subtopologies) {
    for (const auto& t : sub.state_changelog_topics) {
      int32_t& count = changelogs[t.name];
      count = std::max(count, layout.subtopologies[sub.subtopology_id].tasks);
    }
  }
  layout.partitions.merge(changelogs);  // a source topic that also serves as a changelog keeps its count
  return {};
}

Status find_missing_topics(const Topology& topology, const PartitionsOfTopic& partitions_of,
                           TaskLayout& layout) {
  std::map<std::string, Topology::TopicInfo> missing;
  for (const auto& sub : topology.subtopologies) {
    for (const auto* topics : {&sub.repartition_source_topics, &sub.state_changelog_topics}) {
      for (const auto& t : *topics) {
        const int32_t found = partitions_of(t.name);
        const int32_t needed = layout.partitions[t.name];
        if (found == 0) {
          missing[t.name] = {t.name, needed, t.replication_factor, t.topic_configs};
        } else if (found != needed) {
          return bad_topology(
              fmt::format("The internal topic {} has {} partitions instead of {}.", t.name, found, needed));
        }
      }
    }
  }
  for (auto& [name, topic] : missing) layout.missing_topics.push_back(std::move(topic));
  return {};
}

// Adds the number of topic names to `named`.
Status check_subtopology(const Topology::Subtopology& sub, size_t& named) {
  if (sub.subtopology_id.size() > kSubtopologyIdBytesMax)
    return bad_topology("The id of a subtopology is too long.");
  if (!sub.source_topic_regex.empty())
    return Error(ErrorCode::invalid_request, "Source topics by pattern need group.protocol=classic.");
  std::vector<std::string> names = inputs_of(sub);
  names.insert(names.end(), sub.repartition_sink_topics.begin(), sub.repartition_sink_topics.end());
  for (const auto& t : sub.state_changelog_topics) {
    if (t.partitions != 0) return bad_topology("A changelog topic cannot have a fixed number of partitions.");
    names.push_back(t.name);
  }
  named += names.size();
  for (const auto& name : names) {
    if (name.empty() || name.size() > kTopicNameMax)
      return bad_topology("A topic name is empty or too long.");
  }
  const auto within = [&](const std::vector<int16_t>& indexes, size_t size) {
    named += indexes.size();
    return std::ranges::all_of(indexes, [&](int16_t i) { return static_cast<size_t>(i) < size; });
  };
  for (const auto& joined : sub.copartition_groups) {
    if (!within(joined.source_topics, sub.source_topics.size()) ||
        !within(joined.repartition_source_topics, sub.repartition_source_topics.size()))
      return bad_topology("A copartition group names a topic that its subtopology does not read.");
  }
  return {};
}

}  // namespace

Topology topology_of(const SentTopology& sent) {
  Topology topology;
  topology.epoch = sent.epoch;
  for (const auto& s : sent.subtopologies) {
    topology.subtopologies.push_back({s.subtopology_id,
                                      s.source_topics,
                                      s.source_topic_regex,
                                      stored_topics(s.state_changelog_topics),
                                      s.repartition_sink_topics,
                                      stored_topics(s.repartition_source_topics),
                                      {}});
    for (const auto& g : s.copartition_groups)
      topology.subtopologies.back().copartition_groups.push_back(
          {g.source_topics, g.source_topic_regex, g.repartition_source_topics});
  }
  return topology;
}

std::vector<std::string> inputs_of(const Topology::Subtopology& sub) {
  std::vector<std::string> names = sub.source_topics;
  for (const auto& t : sub.repartition_source_topics) names.push_back(t.name);
  return names;
}

Status check_topology(const Topology& topology) {
  std::set<std::string> ids;
  size_t named = 0;
  for (const auto& sub : topology.subtopologies) {
    TRY(check_subtopology(sub, named));
    if (!ids.insert(sub.subtopology_id).second) return bad_topology("Two subtopologies have the same id.");
    if (ids.size() > kSubtopologiesMax || named > kTopologyTopicsMax)
      return bad_topology(fmt::format("A topology may have {} subtopologies and name {} topics.",
                                      kSubtopologiesMax, kTopologyTopicsMax));
  }
  for (const auto& [name, count] : count_input_partitions(topology, [](const std::string&) { return 1; })) {
    if (count <= 0)
      return bad_topology(fmt::format("The number of partitions of {} cannot be derived.", name));
  }
  return {};
}

TaskLayout lay_out(const Topology& topology, const PartitionsOfTopic& partitions_of) {
  TaskLayout layout;
  std::vector<std::string> missing;
  layout.partitions = count_input_partitions(topology, [&](const std::string& name) {
    const int32_t count = partitions_of(name);
    if (count == 0) missing.push_back(name);
    return count;
  });
  if (!missing.empty()) {
    layout.problem = StreamsStatus::missing_source_topics;
    layout.problem_detail =
        fmt::format("Source topics do not exist: {}.", first_names(missing, kNamesInStatusMax));
    return layout;
  }
  Status fits = count_tasks(topology, layout);
  if (fits.ok()) fits = find_missing_topics(topology, partitions_of, layout);
  if (!fits.ok()) {
    layout.problem = StreamsStatus::incorrectly_partitioned_topics;
    layout.problem_detail = fits.error().message;
  } else if (!layout.missing_topics.empty()) {
    for (const auto& t : layout.missing_topics) missing.push_back(t.name);
    layout.problem = StreamsStatus::missing_internal_topics;
    layout.problem_detail =
        fmt::format("Internal topics do not exist yet: {}.", first_names(missing, kNamesInStatusMax));
  }
  if (layout.problem) layout.subtopologies.clear();
  return layout;
}

}  // namespace millrace::group
