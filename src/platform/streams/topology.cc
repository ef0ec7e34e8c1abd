#include "platform/streams/topology.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "platform/streams/graph.h"

namespace millrace::streams {
namespace {

/// Nodes are in one sub-topology if they pass records, read each other's stores or read the same topic.
/// Returns the number of sub-topologies.
size_t number_sub_topologies(std::vector<ProcessorNode>& nodes) {
  std::vector<size_t> link(nodes.size());  // union-find; the root of a set is its first node
  std::iota(link.begin(), link.end(), size_t{0});
  const auto root = [&](size_t node) {
    while (link[node] != node) node = link[node];
    return node;
  };
  const auto unite = [&](size_t a, size_t b) {
    link[std::max(root(a), root(b))] = std::min(root(a), root(b));
  };
  std::map<size_t, size_t> first_source;
  for (size_t i = 0; i < nodes.size(); ++i) {
    for (const size_t parent : nodes[i].parents) unite(i, parent);
    for (const size_t table : nodes[i].lookups) unite(i, table);
    if (nodes[i].source) unite(i, first_source.emplace(*nodes[i].topic, i).first->second);
  }
  size_t count = 0;
  for (size_t i = 0; i < nodes.size(); ++i) {
    nodes[i].sub_topology = root(i) == i ? count++ : nodes[root(i)].sub_topology;
  }
  return count;
}

/// Gives all topics of a group the count that some of them have already.
Status spread_fixed_count(const std::vector<Topic>& topics, const std::vector<size_t>& group,
                          std::vector<int32_t>& counts) {
  const auto fixed = std::ranges::find_if(group, [&](size_t t) { return counts[t] > 0; });
  if (fixed == group.end()) return {};
  for (const size_t topic : group) {
    if (counts[topic] > 0 && counts[topic] != counts[*fixed]) {
      return Error(
          ErrorCode::invalid_partitions,
          fmt::format("joined topics need the same number of partitions, but {} has {} and {} has {}; "
                      "repartition one of them",
                      topics[*fixed].name, counts[*fixed], topics[topic].name, counts[topic]));
    }
    counts[topic] = counts[*fixed];
  }
  return {};
}

/// Raises the counts that are not fixed until nothing changes. A sub-topology can read its own output.
void derive_open_counts(const Topology& topology, PartitionCounts& counts) {
  const std::vector<int32_t> fixed = counts.topics;
  const auto greatest = [&](const std::vector<size_t>& topics) {
    int32_t count = 0;
    for (const size_t topic : topics) count = std::max(count, counts.topics[topic]);
    return count;
  };
  const auto raise_to = [&](const std::vector<size_t>& topics, int32_t count) {
    for (const size_t topic : topics) {
      if (fixed[topic] > 0 || topology.topics[topic].role == TopicRole::external) continue;
      counts.topics[topic] = std::max(counts.topics[topic], count);
    }
  };
  for (std::vector<int32_t> before; before != counts.topics;) {
    before = counts.topics;
    counts.tasks.clear();
    for (const SubTopology& sub : topology.sub_topologies) {
      counts.tasks.push_back(greatest(sub.inputs));
      raise_to(sub.outputs, counts.tasks.back());
      // Partitions that are added to a moved input get tasks without state.
      std::vector<size_t> keyed = sub.inputs;
      std::erase_if(keyed, [&](size_t topic) { return std::ranges::contains(sub.moved, topic); });
      raise_to(sub.changelogs, greatest(keyed));
    }
    for (const auto& group : topology.copartitioned) raise_to(group, greatest(group));
  }
}

std::string describe_node(const Graph& graph, const ProcessorNode& node) {
  const auto append = [](std::string& list, const std::string& name) {
    list.append(list.empty() ? "" : ", ").append(name);
  };
  std::string stores, children, parents;
  for (const size_t store : node.stores) append(stores, graph.stores[store].spec.name);
  for (size_t table : node.lookups) {
    while (graph.nodes[table].stores.empty()) table = graph.nodes[table].parents.front();
    append(stores, graph.stores[graph.nodes[table].stores.front()].spec.name);
  }
  for (const ProcessorNode::Edge& edge : node.children) append(children, graph.nodes[edge.child].name);
  for (const size_t parent : node.parents) append(parents, graph.nodes[parent].name);
  if (children.empty()) append(children, "none");
  if (!node.topic) {
    return fmt::format("    Processor: {} (stores: [{}])\n      --> {}\n      <-- {}\n", node.name, stores,
                       children, parents);
  }
  const std::string& topic = graph.topics[*node.topic].name;
  if (node.source)
    return fmt::format("    Source: {} (topics: [{}])\n      --> {}\n", node.name, topic, children);
  return fmt::format("    Sink: {} (topic: {})\n      <-- {}\n", node.name, topic, parents);
}

}  // namespace

TopologyPtr make_topology(std::unique_ptr<Graph> graph) {
  auto topology = std::make_shared<Topology>();
  topology->application_id = graph->application_id;
  topology->topics = graph->topics;
  topology->holds_time = graph->holds_time;
  topology->sub_topologies.resize(number_sub_topologies(graph->nodes));
  for (const ProcessorNode& node : graph->nodes) {
    SubTopology& sub = topology->sub_topologies[node.sub_topology];
    std::vector<size_t>& topics = node.source ? sub.inputs : sub.outputs;
    if (node.topic && !std::ranges::contains(topics, *node.topic)) topics.push_back(*node.topic);
    if (node.moves_to && !std::ranges::contains(sub.outputs, *node.moves_to)) {
      sub.outputs.push_back(*node.moves_to);
      sub.moved.push_back(*node.topic);
    }
    for (const size_t index : node.stores) {
      Graph::Store& store = graph->stores[index];
      store.location = {node.sub_topology, sub.stores.size()};
      sub.stores.push_back(store.spec);
      sub.changelogs.push_back(store.changelog);
    }
  }
  for (const auto& group : graph->copartitioned)
    topology->copartitioned.emplace_back(group.begin(), group.end());
  topology->graph = std::move(graph);
  return topology;
}

Result<PartitionCounts> Topology::partition_counts(const std::map<std::string, int32_t>& external) const {
  PartitionCounts counts;
  for (const Topic& topic : topics) {
    const bool is_open = topic.role != TopicRole::changelog && topic.partitions == 0;
    const auto given = is_open ? external.find(topic.name) : external.end();
    counts.topics.push_back(given == external.end() ? topic.partitions : given->second);
  }
  for (const SubTopology& sub : sub_topologies) {
    for (const size_t input : sub.inputs) {
      if (topics[input].role != TopicRole::external || counts.topics[input] > 0) continue;
      return Error(ErrorCode::unknown_topic_or_partition,
                   fmt::format("the input topic {} does not exist", topics[input].name));
    }
  }
  for (const auto& group : copartitioned) TRY(spread_fixed_count(topics, group, counts.topics));
  derive_open_counts(*this, counts);
  return counts;
}

std::optional<size_t> Topology::find_topic(std::string_view name) const {
  for (size_t i = 0; i < topics.size(); ++i) {
    if (topics[i].name == name) return i;
  }
  return std::nullopt;
}

std::optional<StoreLocation> Topology::find_store(std::string_view name) const {
  for (const Graph::Store& store : graph->stores) {
    if (store.spec.name == name) return store.location;
  }
  return std::nullopt;
}

std::string Topology::describe() const {
  std::string text = "Topologies:\n";
  for (size_t sub = 0; sub < sub_topologies.size(); ++sub) {
    text += fmt::format("   Sub-topology: {}\n", sub);
    for (const ProcessorNode& node : graph->nodes) {
      if (node.sub_topology == sub) text += describe_node(*graph, node);
    }
    text += '\n';
  }
  return text;
}

}  // namespace millrace::streams
