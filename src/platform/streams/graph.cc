#include "platform/streams/graph.h"

#include <fmt/format.h>

#include <algorithm>

namespace millrace::streams {
namespace {

std::map<std::string, std::string> changelog_configs_of(const StoreSpec& spec) {
  std::map<std::string, std::string> configs{{"cleanup.policy", "compact"},
                                             {"message.timestamp.type", "CreateTime"}};
  if (spec.retention_ms != INT64_MAX) {
    configs["cleanup.policy"] = spec.retain_duplicates ? "delete" : "compact,delete";
    configs["retention.ms"] = configs["retention.bytes"] = "-1";  // see ChangelogRetention
  }
  return configs;
}

StoreKind store_kind_for(const Windows& windows) {
  if (windows.kind == WindowKind::none) return StoreKind::key_value;
  return windows.kind == WindowKind::session ? StoreKind::session : StoreKind::window;
}

}  // namespace

size_t Graph::add(std::string_view kind, std::vector<size_t> parents, decltype(ProcessorNode::make) make) {
  const size_t index = nodes.size();
  require(index < kNodesMax, "the topology has too many operators");
  ProcessorNode node{
      .name = fmt::format("{}-{}", kind, index), .parents = std::move(parents), .make = std::move(make)};
  for (size_t side = 0; side < node.parents.size(); ++side) {
    ASSERT(node.parents[side] < index);
    ProcessorNode& parent = nodes[node.parents[side]];
    parent.children.push_back({index, side});
    if (side == 0) node.windows = parent.windows;
    require(store_kind_for(node.windows) == store_kind_for(parent.windows),
            "the inputs of an operator have different kinds of windows");
    node.rekeyed = node.rekeyed || parent.rekeyed;
    node.inputs.insert(parent.inputs.begin(), parent.inputs.end());
  }
  nodes.push_back(std::move(node));
  return index;
}

// Its records never expire. Its readers delete them after a commit (TaskSet::purge()).
size_t Graph::add_repartition_topic(std::string_view name) {
  return add_topic({.name = internal_name(name),
                    .role = TopicRole::repartition,
                    .configs = {{"cleanup.policy", "delete"},
                                {"message.timestamp.type", "CreateTime"},
                                {"retention.ms", "-1"},
                                {"segment.bytes", "52428800"}}});
}

size_t Graph::add_round_trip(size_t parent, const std::string& name, const Formats& formats,
                             bool keep_partition) {
  const size_t topic = add_repartition_topic(name);
  require(formats.key && formats.value, fmt::format("topic {} needs formats", name));
  const size_t sink = add_sink(parent, topic, {.formats = formats}, keep_partition);
  const size_t source = add_source(topic, {.formats = formats, .windows = nodes[parent].windows});
  nodes[source].writer = sink;
  return source;
}

void Graph::add_store(size_t node, StoreSpec spec, const Formats& formats) {
  require(!spec.name.empty(), "a store needs a name");
  require(formats.key && formats.value, fmt::format("store {} needs formats", spec.name));
  if (!status) return;
  const size_t changelog = add_topic({.name = internal_name(spec.name + "-changelog"),
                                      .role = TopicRole::changelog,
                                      .configs = changelog_configs_of(spec)});
  nodes[node].stores.push_back(stores.size());
  stores.push_back({std::move(spec), node, changelog});
}

void Graph::add_table_store(size_t node, const Materialized& store, bool time_ordered) {
  const Windows& windows = nodes[node].windows;
  StoreSpec spec{.name = store.name, .kind = store_kind_for(windows), .time_ordered = time_ordered};
  if (spec.kind != StoreKind::key_value && windows.retention_ms > 0) spec.retention_ms = windows.retention_ms;
  add_store(node, std::move(spec), store.formats);
  if (status) stores.back().is_table = true;
}

size_t Graph::add_topic(Topic topic) {
  require(!topic.name.empty(), "a topic needs a name");
  for (size_t i = 0; i < topics.size(); ++i) {
    if (topics[i].name != topic.name) continue;
    require(topics[i].role == TopicRole::external && topic.role == TopicRole::external,
            fmt::format("the internal topic {} is used twice", topic.name));
    return i;
  }
  topics.push_back(std::move(topic));
  return topics.size() - 1;
}

std::string Graph::internal_name(std::string_view name) const {
  return fmt::format("{}-{}", application_id, name);
}

void Graph::request_old_values(size_t table) {
  ProcessorNode& node = nodes[table];
  // A derived table computes its old value from those of its parents.
  if (std::exchange(node.sends_old_values, true) || !node.derived) return;
  for (const size_t parent : node.parents) request_old_values(parent);
}

// Topics that are joined, directly or through other joins, form one group with the same number of partitions.
void Graph::join_keys(size_t left, size_t right) {
  require(store_kind_for(nodes[left].windows) == store_kind_for(nodes[right].windows),
          "the sides of a join have different kinds of windows");
  std::set<size_t> group = nodes[left].inputs;
  group.insert(nodes[right].inputs.begin(), nodes[right].inputs.end());
  std::erase_if(copartitioned, [&](const std::set<size_t>& other) {
    if (std::ranges::none_of(other, [&](size_t topic) { return group.contains(topic); })) return false;
    group.insert(other.begin(), other.end());
    return true;
  });
  if (group.size() > 1) copartitioned.push_back(std::move(group));
}

void Graph::require(bool condition, std::string_view message) {
  if (!condition && status) status = Error(ErrorCode::invalid_argument, std::string(message));
}

void Graph::require_durations(std::initializer_list<int64_t> durations_ms) {
  for (const int64_t duration_ms : durations_ms) {
    require(duration_ms >= 0 && duration_ms <= kDurationMsMax,
            fmt::format("the duration {} ms is out of range", duration_ms));
  }
}

// The other functions of the builder are in operators/, each beside its operator.

TopologyBuilder::TopologyBuilder(std::string application_id) : graph_(std::make_unique<Graph>()) {
  graph_->application_id = std::move(application_id);
}

TopologyBuilder::~TopologyBuilder() = default;

void TopologyBuilder::hold_time() {
  ASSERT(graph_->nodes.empty());
  graph_->holds_time = true;
}

Result<TopologyPtr> TopologyBuilder::build() {
  ASSERT(graph_ != nullptr);
  std::vector<ProcessorNode>& nodes = graph_->nodes;
  graph_->require(!nodes.empty(), "the topology has no source");
  TRY(graph_->status);
  // A parent has a lower index than its children, so one backward pass reaches all nodes upstream.
  for (size_t i = nodes.size(); i-- > 0;) {
    if (!nodes[i].needs_null_keys) continue;
    for (const size_t parent : nodes[i].parents) nodes[parent].needs_null_keys = true;
    if (nodes[i].writer) nodes[*nodes[i].writer].needs_null_keys = true;
  }
  return make_topology(std::move(graph_));
}

}  // namespace millrace::streams
