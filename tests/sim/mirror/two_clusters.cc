#include "two_clusters.h"

#include <fmt/format.h>

namespace millrace::sim {

void expect(bool holds, const std::string& rule) {
  if (!holds) throw std::runtime_error(rule);
}

TwoClusters::Cluster::Cluster(TwoClusters& world, int32_t first_id) : world_(world) {
  NodePlan plan;
  plan.seed = world.seed_;
  plan.data_loops = 1 + world.dice_.index(2);
  plan.segment_bytes = static_cast<int32_t>(world.dice_.between(2'048, 8'192));
  plan.write_path.options = {.journal = {.file_bytes = 1 << 18}, .tail_buffer = {.bytes = 0}, .appends = {}};
  plan.settings = std::make_shared<const meta::ConfigValues>(meta::ConfigValues{
      {"default.replication.factor", "3"},
      {"offsets.topic.num.partitions", "1"},
      {"transaction.state.log.num.partitions", "1"},
      {"broker.session.timeout.ms", "3000"},
      {"broker.heartbeat.interval.ms", "500"},
      {"replica.lag.time.max.ms", "3000"},
      {"log.cleaner.backoff.ms", "500"},
      {"log.initial.task.delay.ms", "0"},
      {"auto.create.topics.enable", "false"},
      {"max.incremental.fetch.session.cache.slots", world.dice_.percent(20) ? "0" : "100"}});
  for (int32_t id = first_id; id < first_id + 3; ++id)
    plan.bootstrap.push_back({SimNode::host_name(BrokerId(id)), SimNode::kInternalPort});
  for (int32_t id = first_id; id < first_id + 3; ++id) {
    plan.id = BrokerId(id);
    TraceSink* const sink = &world;
    nodes.push_back(std::make_unique<SimNode>(world.scheduler_, world.network_, plan, sink,
                                              world.verbose_ ? TraceLevel::info : TraceLevel::error));
    nodes.back()->start();
  }
  client_ = new_client();
}

std::unique_ptr<client::Client> TwoClusters::Cluster::new_client() const {
  client::ClientOptions options;
  options.request_timeout_ms = 5'000;
  for (const auto& node : nodes) options.bootstrap.push_back({node->plan().host, SimNode::kClientPort});
  return std::make_unique<client::Client>(world_.loop_, world_.host_, world_.clock_, options);
}

bool TwoClusters::Cluster::is_healthy() const {
  const auto image = newest_image(nodes);
  bool is_whole = std::ranges::all_of(nodes, [&](const auto& node) {
    return node->state() == SimNode::State::serving &&
           node->view().image->applied_index() == image->applied_index() &&
           node->view().live_broker(node->id()) != nullptr;
  });
  if (!is_whole) return false;
  image->topics().for_each([&](const std::string&, const meta::TopicRef& topic) {
    for (const meta::Partition& p : topic->partitions)
      is_whole = is_whole && p.isr.size() == p.replicas.size();
  });
  return is_whole;
}

Status TwoClusters::Cluster::block(const std::function<void(std::function<void()>)>& start, bool) {
  const auto has_ended = std::make_shared<bool>(false);
  world_.loop_.post([&start, has_ended] { start([has_ended] { *has_ended = true; }); });
  while (!*has_ended) world_.step();
  return {};
}

TwoClusters::~TwoClusters() {
  host_.kill();
  loop_.kill();
  for (Cluster* cluster : {&source, &target}) {
    for (const auto& node : cluster->nodes) node->kill();
  }
  scheduler_.clear();  // timers hold streams, which must not outlive the network
}

void TwoClusters::write(TraceLevel, std::string_view component, std::string_view message) {
  if (verbose_) fmt::print("{:7} ms {}: {}\n", scheduler_.now_us() / 1'000, component, message);
}

void TwoClusters::step() {
  constexpr int64_t kStepUs = 5'000;
  scheduler_.run_until(scheduler_.now_us() + kStepUs);
  for (size_t i = 0; Cluster* cluster : {&source, &target}) {
    for (const auto& node : cluster->nodes) {
      if (const std::string why = node->reap(); !why.empty())
        expect(false, fmt::format("node {} has ended: {}", node->id().v, why));
    }
    Fault& fault = faults_[i++];
    if (has_faults_ && scheduler_.now_us() < fault.next_us) continue;
    if (fault.repair) {
      std::exchange(fault.repair, nullptr)();
    } else if (has_faults_) {
      fault.repair = harm(*cluster);
    }
    if (has_faults_) fault.next_us = scheduler_.now_us() + dice_.skewed(300'000, 10'000'000);
  }
}

std::function<void()> TwoClusters::harm(Cluster& cluster) {
  SimNode& node = *cluster.nodes[dice_.index(cluster.nodes.size())];
  const auto note = [&](std::string_view what) { say(fmt::format("node {} {}", node.id().v, what)); };
  switch (dice_.below(5)) {
    case 0:
      note("is killed");
      node.kill();
      return [&node] { node.start(); };
    case 1:
      note("loses its power");
      node.power_off();
      return [&node] {
        node.power_on();
        node.start();
      };
    case 2:
      note("is paused");
      node.pause();
      return [&node] { node.resume(); };
    default:
      const Cluster& from = dice_.percent(50) ? source : target;
      note(&from == &source ? "is cut off from the source" : "is cut off from the target");
      cut(node, from, true);
      return [this, &node, &from, is_own = &from == &cluster] { cut(node, from, are_apart_ && !is_own); };
  }
}

void TwoClusters::cut(SimNode& node, const Cluster& from, bool apart) {
  for (const auto& other : from.nodes) {
    if (other.get() == &node) continue;
    for (const auto& [a, b] : {std::pair(&node, other.get()), std::pair(other.get(), &node)})
      apart ? network_.block(a->host(), b->host()) : network_.unblock(a->host(), b->host());
  }
}

void TwoClusters::separate(bool apart) {
  are_apart_ = apart;
  for (const auto& node : source.nodes) cut(*node, target, apart);
}

void TwoClusters::pass(int64_t ms) {
  for (const int64_t until_us = scheduler_.now_us() + ms * 1'000; scheduler_.now_us() < until_us;) step();
}

void TwoClusters::await(std::string_view what, const std::function<bool()>& is_done) {
  constexpr int64_t kPatienceUs = 120'000'000;
  for (const int64_t deadline_us = scheduler_.now_us() + kPatienceUs; !is_done(); pass(200))
    expect(scheduler_.now_us() < deadline_us, fmt::format("liveness: waited in vain for {}", what));
}

void TwoClusters::end_faults() {
  has_faults_ = false;
  step();
  await("both clusters to be healthy", [this] { return source.is_healthy() && target.is_healthy(); });
}

}  // namespace millrace::sim
