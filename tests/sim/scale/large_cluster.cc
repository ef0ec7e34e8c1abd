#include "large_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <stdexcept>

#include "broker/quorum/metadata_ledger.h"
#include "record/builder.h"
#include "sim/clients/sent_batch.h"
#include "wire/messages/alter_partition_reassignments.h"
#include "wire/messages/create_topics.h"
#include "wire/messages/elect_leaders.h"
#include "wire/messages/produce.h"

namespace millrace::sim {
namespace {

constexpr int32_t kZones = 3;
constexpr size_t kPartitionsOfTopic = 100;
constexpr size_t kTopicsOfRequest = 50;
constexpr int32_t kTimeoutMs = 30'000;
constexpr int64_t kPatienceUs = 120'000'000;
constexpr int64_t kCheckEveryUs = 10'000;

void expect_success(std::string_view what, int16_t code) {
  if (code != 0) throw std::runtime_error(fmt::format("{}: {}", what, error_name(error_from_wire(code))));
}

}  // namespace

LargeCluster::LargeCluster(uint64_t seed, std::function<int64_t()> cpu_ns, bool verbose)
    : seed_(seed), verbose_(verbose) {
  scheduler_.cpu_ns = std::move(cpu_ns);
}

LargeCluster::~LargeCluster() {
  for (const auto& node : nodes_) node->kill();
  scheduler_.clear();  // timers hold streams, which must not outlive the network
}

void LargeCluster::write(TraceLevel, std::string_view component, std::string_view message) {
  if (message.ends_with("sent no heartbeat in time and was fenced")) ++expired_sessions_;
  if (verbose_) fmt::print(stderr, "{:9} ms {}: {}\n", now_us() / 1000, component, message);
}

void LargeCluster::await(std::string_view what, const std::function<bool()>& is_done) {
  for (const int64_t deadline_us = now_us() + kPatienceUs; !is_done();) {
    if (now_us() > deadline_us) throw std::runtime_error(fmt::format("waited in vain for {}", what));
    scheduler_.run_until(now_us() + kCheckEveryUs);
    for (const auto& node : nodes_) {
      if (const std::string why = node->reap(); !why.empty() && why != "stopped")
        throw std::runtime_error(fmt::format("node {} has ended: {}", node->id().v, why));
    }
  }
}

void LargeCluster::pass(int64_t seconds) {
  scheduler_.run_until(now_us() + seconds * 1'000'000);
}

void LargeCluster::await_partitions(std::string_view what, const PartitionCheck& check) {
  LogIndex checked(-1);
  await(what, [&] {
    const auto image = newest_image(nodes_);
    if (image->applied_index() == checked) return false;
    checked = image->applied_index();
    bool holds = true;
    image->topics().for_each([&](const std::string&, const meta::TopicRef& topic) {
      for (size_t i = 0; holds && i < topic->partitions.size(); ++i) holds = check(topic->partitions[i]);
    });
    return holds;
  });
  await("the metadata to reach all brokers", [&] {
    return std::ranges::none_of(nodes_, [&](const auto& node) {
      return node->runs() && node->view().image->applied_index() < checked;
    });
  });
}

void LargeCluster::await_health() {
  await("all brokers to serve", [this] {
    return std::ranges::all_of(nodes_,
                               [](const auto& node) { return node->state() == SimNode::State::serving; });
  });
  await_partitions("all replicas to be in sync", [](const meta::Partition& p) {
    return p.leader != kNoBroker && p.replicas.size() == kZones && p.isr.size() == kZones;
  });
}

SimNode& LargeCluster::controller() const {
  for (const auto& node : nodes_) {
    if (node->runs() && node->broker().ledger().leading()) return *node;
  }
  throw std::runtime_error("there is no active controller");
}

void LargeCluster::add_brokers(size_t count) {
  NodePlan plan;
  plan.seed = seed_;
  plan.settings = std::make_shared<const meta::ConfigValues>(meta::ConfigValues{
      {"min.insync.replicas", "2"},
      {"controlled.shutdown.wait.ms", "600000"},
      {"controller.quorum.auto.join.enable", "true"},
      {"auto.leader.rebalance.enable", "false"}});  // it would move leaders during write_everywhere()
  plan.request_bytes_max = size_t{256} << 20;
  // All disks are in the memory of this process.
  plan.metadata_log.trailing_entries = 100;
  plan.write_path.options = {.journal = {.file_bytes = 1 << 20}, .tail_buffer = {.bytes = 0}, .appends = {}};
  for (int32_t id = 0; id < kZones; ++id)
    plan.bootstrap.push_back({SimNode::host_name(BrokerId(id)), SimNode::kInternalPort});
  for (size_t i = 0; i < count; ++i) {
    plan.id = BrokerId(static_cast<int32_t>(nodes_.size()));
    plan.is_controller = plan.id.v < kZones;
    plan.rack = fmt::format("zone-{}", plan.id.v % kZones);
    TraceSink* const sink = this;
    nodes_.push_back(std::make_unique<SimNode>(scheduler_, network_, plan, sink, TraceLevel::warn));
    nodes_.back()->disk().keeps_durable_bytes = false;
    nodes_.back()->start();
  }
  await_health();
}

// Each request has its own client, so that the brokers have only each other's sockets afterwards.
template <class Request>
typename Request::Response LargeCluster::call(client::Target target, Request request, int16_t version_max) {
  client::ClientOptions options;
  options.bootstrap = {{SimNode::host_name(controller().id()), SimNode::kClientPort}};
  client::Client client(loop_, host_, clock_, options);
  std::optional<Result<typename Request::Response>> response;
  request.timeout_ms = kTimeoutMs;
  loop_.post([&] {
    client.call<Request>(target, std::move(request),
                         {.timeout_ms = kTimeoutMs, .version_max = version_max, .repeat_after_loss = false},
                         nullptr, [&](auto answer) { response = std::move(answer); });
  });
  await("a response", [&] { return response.has_value(); });
  host_.kill();
  loop_.kill();
  if (!response->ok()) throw std::runtime_error(response->error().message);
  return std::move(**response);
}

void LargeCluster::for_each_partition(
    const std::function<void(const meta::Topic&, int32_t, const meta::Partition&)>& visit) const {
  newest_image(nodes_)->topics().for_each([&](const std::string&, const meta::TopicRef& topic) {
    for (int32_t i = 0; const meta::Partition& p : topic->partitions) visit(*topic, i++, p);
  });
}

void LargeCluster::create_partitions(size_t count) {
  for (size_t created = 0; created < count;) {
    wire::CreateTopicsRequest request;
    for (; created < count && request.topics.size() < kTopicsOfRequest; created += kPartitionsOfTopic) {
      auto& topic = request.topics.emplace_back();
      topic.name = fmt::format("topic-{}", created / kPartitionsOfTopic);
      topic.num_partitions = static_cast<int32_t>(std::min(kPartitionsOfTopic, count - created));
      topic.replication_factor = kZones;
    }
    const auto response = call(client::Target::controller(), std::move(request));
    for (const auto& topic : response.topics) expect_success("creating " + topic.name, topic.error_code);
  }
  await_health();
}

void LargeCluster::write_everywhere() {
  record::BatchBuilder builder;
  builder.append(clock_.now().wall_ms, std::nullopt, as_bytes("record"));
  const Slice batch(builder.build());
  std::map<BrokerId, wire::ProduceRequest> requests;
  for_each_partition([&](const meta::Topic& topic, int32_t number, const meta::Partition& p) {
    auto& topics = requests[p.leader].topic_data;
    if (topics.empty() || topics.back().name != topic.name) topics.emplace_back().name = topic.name;
    auto& partition = topics.back().partition_data.emplace_back();
    partition.index = number;
    partition.records.payload.append(batch);
  });
  for (auto& [leader, request] : requests) {
    request.acks = -1;
    const auto response = call(client::Target::broker(leader.v), std::move(request), kLastProduceByName);
    for (const auto& topic : response.responses) {
      for (const auto& p : topic.partition_responses)
        expect_success("writing to " + topic.name, p.error_code);
    }
  }
  ++records_;
}

void LargeCluster::check_replicas() {
  for_each_partition([this](const meta::Topic& topic, int32_t number, const meta::Partition& p) {
    for (const BrokerId id : p.replicas) {
      const auto* replica = nodes_[static_cast<size_t>(id.v)]->view().partition(topic.id, number);
      if (replica == nullptr || (*replica)->usage().offsets.log_end != Offset(records_))
        throw std::runtime_error(fmt::format("{}-{} does not have its {} records on broker {}", topic.name,
                                             number, records_, id.v));
    }
  });
}

void LargeCluster::elect_preferred_leaders() {
  wire::ElectLeadersRequest request;
  request.topic_partitions.reset();
  await("the elections", [&] {  // each request elects a limited number
    const auto response = call(client::Target::controller(), request);
    expect_success("electing leaders", response.error_code);
    return response.replica_election_results.empty();
  });
  await_partitions("the preferred leaders",
                   [](const meta::Partition& p) { return p.leader == p.replicas.front(); });
}

client::Layout LargeCluster::layout() const {
  client::Layout layout;
  for (const auto& node : nodes_) layout.brokers[node->id().v].rack = *node->plan().rack;
  for_each_partition([&](const meta::Topic& topic, int32_t number, const meta::Partition& p) {
    layout.partitions.push_back({topic.name, number, {}});
    for (const BrokerId id : p.replicas) layout.partitions.back().replicas.push_back(id.v);
  });
  return layout;
}

void LargeCluster::move(std::span<const client::PartitionMove> moves) {
  wire::AlterPartitionReassignmentsRequest request;
  for (const client::PartitionMove& move : moves) {
    if (request.topics.empty() || request.topics.back().name != move.topic)
      request.topics.emplace_back().name = move.topic;
    auto& partition = request.topics.back().partitions.emplace_back();
    partition.partition_index = move.partition;
    partition.replicas = move.to;
  }
  const auto response = call(client::Target::controller(), std::move(request));
  expect_success("moving partitions", response.error_code);
  for (const auto& topic : response.responses) {
    for (const auto& p : topic.partitions) expect_success("moving " + topic.name, p.error_code);
  }
  await_health();
}

}  // namespace millrace::sim
