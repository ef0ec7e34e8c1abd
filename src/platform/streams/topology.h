// Topology: an immutable graph of operators, cut into sub-topologies at its repartition topics. A Task runs one
// sub-topology for one partition of each of its inputs. Threads can share a Topology.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "platform/streams/state/store.h"
#include "platform/streams/windows.h"

namespace millrace::streams {

struct Graph;

enum class TopicRole : uint8_t { external, repartition, changelog };

struct Topic {
  std::string name{};
  TopicRole role = TopicRole::external;
  std::map<std::string, std::string> configs{};  ///< for creating an internal topic
  int32_t partitions = 0;                        ///< of a repartition topic, if the application chose them
};

/// Topics are indexes into Topology::topics.
struct SubTopology {
  std::vector<size_t> inputs{};
  std::vector<size_t> outputs{};  ///< without the changelogs
  std::vector<StoreSpec> stores{};
  std::vector<size_t> changelogs{};  ///< one for each store
  std::vector<size_t> moved{};  ///< the inputs whose records go to the tasks of their keys: Source::placement
};

struct PartitionCounts {
  std::vector<int32_t> topics;  ///< for each topic; 0 for an output topic that was not given
  std::vector<int32_t> tasks;   ///< for each sub-topology: the greatest count of its inputs
};

struct StoreLocation {
  size_t sub_topology = 0;
  size_t store = 0;  ///< index into SubTopology::stores
};

struct Topology {
  std::string application_id{};
  std::vector<Topic> topics{};
  std::vector<SubTopology> sub_topologies{};
  /// Disjoint sets of topics that are joined, and therefore need the same number of partitions.
  std::vector<std::vector<size_t>> copartitioned{};
  bool holds_time = false;  ///< see TopologyBuilder::hold_time()
  std::shared_ptr<const Graph> graph{};

  /// Derives the counts of the internal topics from those of the external ones. A repartition topic keeps a
  /// count that is given, or gets that of the topics that it is joined with, else that of the tasks that write it. Errors:
  /// UNKNOWN_TOPIC_OR_PARTITION (an input is missing), INVALID_PARTITIONS (joined topics differ).
  Result<PartitionCounts> partition_counts(const std::map<std::string, int32_t>& external) const;
  std::optional<size_t> find_topic(std::string_view name) const;
  std::optional<StoreLocation> find_store(std::string_view name) const;
  /// In the layout of Kafka Streams' TopologyDescription, which visualizers read.
  std::string describe() const;
};

using TopologyPtr = std::shared_ptr<const Topology>;

}  // namespace millrace::streams
