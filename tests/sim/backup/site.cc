#include "site.h"

#include "io/copied_directory.h"

namespace millrace::sim {

Site::Site(StoreWorld& world, std::string name, NodePlan plan, int32_t count, Source source)
    : world_(world),
      name_(std::move(name)),
      clock_(world.scheduler),
      loop_(world.scheduler, &clock_),
      network_(world.networks_.emplace_back(world.scheduler, Dice(world.seed_, "network of " + name_))),
      host_(network_.add_host("clients", loop_)) {
  plan.seed = Dice(world.seed_, name_).next();
  plan.object_store = &world.store;
  options_.request_timeout_ms = 10'000;
  for (BrokerId id(1); id.v <= count; ++id) {
    plan.bootstrap.push_back({SimNode::host_name(id), SimNode::kInternalPort});
    options_.bootstrap.push_back({SimNode::host_name(id), SimNode::kClientPort});
  }
  for (plan.id = BrokerId(1); plan.id.v <= count; ++plan.id) {
    TraceSink* const sink = this;
    nodes.push_back(std::make_unique<SimNode>(world.scheduler, network_, plan, sink,
                                              world.verbose_ ? TraceLevel::info : TraceLevel::error));
    SimDisk& disk = nodes.back()->disk();
    if (source.original != nullptr)
      disk.restore(0, *source.original->nodes[nodes.size() - 1]->disk().copy(0));
    if (source.is_noticed) {
      const std::string path = io::join_path(nodes.back()->plan().log_dirs.front(), io::kCopiedFile);
      require(disk.replace_file(path, {}).ok(), "the copy cannot be marked");
    }
    nodes.back()->start();
  }
  new_client();
}

client::Client& Site::new_client() {
  return *clients_.emplace_back(std::make_unique<client::Client>(loop_, host_, clock_, options_));
}

bool Site::is_healthy() const {
  bool is_whole = std::ranges::all_of(nodes, [](const auto& node) {
    return node->state() == SimNode::State::serving && node->view().live_broker(node->id()) != nullptr;
  });
  if (!is_whole) return false;
  image()->topics().for_each([&](const std::string&, const meta::TopicRef& topic) {
    for (const meta::Partition& p : topic->partitions)
      is_whole = is_whole && p.isr.size() == p.replicas.size();
  });
  return is_whole;
}

void Site::restart(size_t node) {
  world_.say(fmt::format("{}: node {} is killed", name_, node + 1));
  nodes[node]->kill();
  nodes[node]->start();
  world_.await("a restart", [this] { return is_healthy(); });
}

void Site::kill() {
  host_.kill();
  loop_.kill();
  stop_nodes();
}

void Site::stop_nodes() {
  for (const auto& node : nodes) node->kill();
}

void Site::start_nodes() {
  for (const auto& node : nodes) node->start();
  world_.await("a restart", [this] { return is_healthy(); });
}

Status Site::block(const std::function<void(std::function<void()>)>& start, bool) {
  const auto has_ended = std::make_shared<bool>(false);
  loop_.post([&start, has_ended] { start([has_ended] { *has_ended = true; }); });
  while (!*has_ended) world_.step();
  return {};
}

void Site::write(TraceLevel, std::string_view component, std::string_view message) {
  world_.say(fmt::format("  {} {}: {}", name_, component, message));
}

StoreWorld::~StoreWorld() {
  for (Site& site : sites_) site.kill();
  scheduler.clear();  // timers hold streams, which must not outlive the network
  for (Site& site : sites_) site.nodes.clear();
}

Site& StoreWorld::add_site(std::string name, const NodePlan& plan, int32_t nodes, Site::Source source) {
  Site& site = sites_.emplace_back(*this, std::move(name), plan, nodes, source);
  await("a cluster to start", [&] { return site.is_healthy(); });
  return site;
}

void StoreWorld::step() {
  constexpr int64_t kStepUs = 1'000;
  scheduler.run_until(scheduler.now_us() + kStepUs);
  for (const Site& site : sites_) {
    for (const auto& node : site.nodes) {
      if (const std::string why = node->reap(); !why.empty())
        require(false, site.name() + ": a node has ended: " + why);
    }
  }
}

void StoreWorld::pass(int64_t ms) {
  for (const int64_t until_us = scheduler.now_us() + ms * 1'000; scheduler.now_us() < until_us;) step();
}

void StoreWorld::await(std::string_view what, const std::function<bool()>& is_done) {
  constexpr int64_t kPatienceUs = 120'000'000;
  for (const int64_t deadline_us = scheduler.now_us() + kPatienceUs; !is_done(); pass(100))
    require(scheduler.now_us() < deadline_us, fmt::format("liveness: waited in vain for {}", what));
}

}  // namespace millrace::sim
