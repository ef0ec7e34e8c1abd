// Graph: the nodes of a topology. TopologyBuilder adds them, and each task makes its operators from them.
// Only for use inside this module.
#pragma once

#include <set>

#include "platform/streams/topology_builder.h"

namespace millrace::streams {

class Operator;
struct Setup;

/// Bounds the depth of the calls between operators.
inline constexpr size_t kNodesMax = 1000;

/// Nodes are indexes into Graph::nodes, where a node comes after all that it depends on.
struct ProcessorNode {
  struct Edge {
    size_t child;
    size_t side;  ///< the index of this node in the child's parents
  };

  std::string name{};
  std::vector<size_t> parents{};
  std::vector<Edge> children{};   ///< in the order in which they get a record
  std::vector<size_t> lookups{};  ///< tables that it reads without getting their updates
  std::function<std::unique_ptr<Operator>(const Setup&)> make{};
  std::optional<Source> source{};
  std::optional<size_t> topic{};       ///< of a source or sink
  std::optional<size_t> writer{};      ///< of the source of a repartition topic: the sink
  std::optional<size_t> moves_to{};    ///< of a source with a Placement: its repartition topic
  std::optional<size_t> moved_from{};  ///< of the source of that topic: the topic that had the records
  bool moves_records = false;          ///< false if an earlier source with the same Placement does it
  std::vector<size_t> stores{};        ///< indexes into Graph::stores
  size_t sub_topology = 0;

  // Properties of the output.
  Windows windows{};
  bool rekeyed = false;           ///< a record can be in another partition than its key
  bool needs_null_keys = false;   ///< it is, or leads to, a left or outer join of a stream
  bool sends_old_values = false;  ///< a child needs the row that an update replaces
  bool derived = false;           ///< a table whose rows follow from the parents' rows of the same key
  bool timed_by_end = false;      ///< a row's timestamp is the end of its window, whatever its store says
  std::set<size_t> inputs{};      ///< the topics whose partitioning it has
};

struct Graph {
  struct Store {
    StoreSpec spec;
    size_t node;
    size_t changelog;
    StoreLocation location{};
    bool is_table = false;  ///< a TableReader can read it
  };

  /// The new node has the key of its parents.
  size_t add(std::string_view kind, std::vector<size_t> parents, decltype(ProcessorNode::make) make);
  size_t add_source(size_t topic, Source source);
  /// `keep_partition`: writes to Record::partition instead of the partition of the key.
  size_t add_sink(size_t parent, size_t topic, Sink sink, bool keep_partition = false);
  /// A sink and a source of the internal topic APPLICATION-NAME. Returns the source.
  size_t add_round_trip(size_t parent, const std::string& name, const Formats& formats,
                        bool keep_partition = false);
  void add_store(size_t node, StoreSpec spec, const Formats& formats);
  /// The store of a StoredTable, of the kind that the node's windows need.
  void add_table_store(size_t node, const Materialized& store, bool time_ordered = false);
  size_t add_topic(Topic topic);
  /// APPLICATION-NAME.
  size_t add_repartition_topic(std::string_view name);
  std::string internal_name(std::string_view name) const;

  void request_old_values(size_t table);
  /// Checks that the keys can match, and records that the inputs must be co-partitioned.
  void join_keys(size_t left, size_t right);
  /// The first failure is the error of TopologyBuilder::build().
  void require(bool condition, std::string_view message);
  void require_durations(std::initializer_list<int64_t> durations_ms);

  std::string application_id{};
  std::vector<ProcessorNode> nodes{};
  std::vector<Topic> topics{};
  std::vector<Store> stores{};
  std::vector<std::set<size_t>> copartitioned{};
  std::set<size_t> lookup_topics{};     ///< the inputs of tables that are joined to streams
  std::set<size_t> versioned_topics{};  ///< those of them that are read ahead of the stream
  bool holds_time = false;              ///< see TopologyBuilder::hold_time()
  Status status{};
};

/// Cuts the graph into sub-topologies.
TopologyPtr make_topology(std::unique_ptr<Graph> graph);

}  // namespace millrace::streams
