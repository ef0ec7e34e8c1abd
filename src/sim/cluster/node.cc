#include "sim/cluster/node.h"
#include "broker/cluster/safe_stop.h"
#include "broker/storage/partition_host.h"

#include <algorithm>

namespace millrace::sim {

namespace {

constexpr size_t kConnectionsMax = 1'000;
constexpr std::string_view kClientListener = "PLAINTEXT";
constexpr std::string_view kInternalListener = "CONTROLLER";

std::string directory_path(BrokerId id, size_t index) {
  return "/" + SimNode::host_name(id) + "/d" + std::to_string(index);
}

NodePlan completed(NodePlan plan) {
  if (plan.host.empty()) plan.host = SimNode::host_name(plan.id);
  if (plan.advertised_host.empty()) plan.advertised_host = plan.host;
  for (size_t i = plan.log_dirs.size(); i < plan.directories; ++i)
    plan.log_dirs.push_back(directory_path(plan.id, i));
  return plan;
}

meta::Endpoint endpoint_named(std::string_view listener, const std::string& host, uint16_t port) {
  meta::Endpoint e;
  e.name = listener;
  e.host = host;
  e.port = port;
  e.protocol = meta::SecurityProtocol::plaintext;
  return e;
}

}  // namespace

SimNode::SimNode(Scheduler& scheduler, SimNetwork& network, NodePlan plan, TraceSink* sink, TraceLevel level)
    : scheduler_(scheduler),
      plan_(completed(std::move(plan))),
      trace_(sink, plan_.host, level),
      clock_(scheduler),
      random_(Dice(plan_.seed, "random-" + plan_.host)),
      control_(scheduler, &clock_),
      disk_(scheduler, Dice(plan_.seed, "disk-" + plan_.host)),
      host_(&network.add_host(plan_.host, control_)) {
  for (size_t i = 0; i < plan_.data_loops; ++i)
    loops_.push_back(std::make_unique<NodeLoop>(scheduler, &clock_));
  for (size_t i = 0; i < plan_.directories; ++i) disk_.add_device(directory_path(plan_.id, i));
}

std::string SimNode::metadata_path() const {
  return io::join_path(directory_path(plan_.id, 0), std::string(broker::kMetadataTopic) + "-0");
}

SimNode::~SimNode() {
  if (process_) kill();
}

std::vector<NodeLoop*> SimNode::all_loops() {
  std::vector<NodeLoop*> all{&control_};
  for (const auto& loop : loops_) all.push_back(loop.get());
  return all;
}

broker::BrokerConfig SimNode::config() const {
  broker::BrokerConfig c;
  c.node_id = plan_.id;
  c.log_dirs = plan_.log_dirs;
  c.is_broker = plan_.is_broker;
  c.is_controller = plan_.is_controller;
  if (c.is_broker) c.advertised = {endpoint_named(kClientListener, plan_.advertised_host, plan_.client_port)};
  c.voters = plan_.voters;
  c.bootstrap = plan_.bootstrap;
  c.internal = endpoint_named(kInternalListener, plan_.advertised_host, plan_.internal_port);
  c.election_timeout_ms = plan_.election_timeout_ms;
  c.metadata_append_bytes = plan_.metadata_append_bytes;
  c.settings = plan_.settings;
  c.rack = plan_.rack;
  c.metadata_log = plan_.metadata_log;
  c.segment_bytes = plan_.segment_bytes;
  c.tier_sizes = plan_.tier_sizes;
  c.write_path = plan_.write_path.options;
  return c;
}

void SimNode::start() {
  ASSERT(state_ == State::dead && process_ == nullptr);
  ++life_;
  disk().direct_writes = plan_.write_path.direct_writes;
  started_us_ = scheduler_.now_us();
  state_ = State::starting;
  over_ = false;
  died_of_.clear();
  make_process();
  listen();
  process_->server->broker().start([this](const Status& status) { on_ready(status); });
}

void SimNode::make_process() {
  process_ = std::make_unique<Process>();
  request_memories_.push_back(std::make_unique<link::RequestMemory>(plan_.request_bytes_max));
  Process& p = *process_;
  broker::BrokerEnvironment e;
  for (const auto& loop : loops_) e.loops.push_back(loop.get());
  e.control_loop = &control_;
  e.disk = &disk_;
  e.object_store = plan_.object_store;
  e.network = host_;
  e.clock = &clock_;
  e.random = &random_;
  e.host = this;
  e.metrics = &p.metrics;
  e.trace = trace_;
  e.on_all_directories_failed = [this] {
    over_ = true;
    died_of_ = "every data directory failed";
  };
  broker::BrokerServer::Options o;
  o.connections_max = o.internal_connections_max = kConnectionsMax;
  o.request_memory = request_memories_.back().get();
  o.next_loop = [this]() -> io::Loop& { return *loops_[next_loop_++ % loops_.size()]; };
  o.trace = trace_;
  p.server = std::make_unique<broker::BrokerServer>(std::move(e), std::move(o));
  p.server->make_broker(config());
}

void SimNode::listen() {
  broker::BrokerServer& server = *process_->server;
  const Status clients =
      plan_.is_broker ? server.listen(std::string(kClientListener), {plan_.host, plan_.client_port}, *host_)
                      : Status();
  const Status nodes =
      server.listen_internal(std::string(kInternalListener), {plan_.host, plan_.internal_port}, *host_);
  ASSERT(clients.ok() && nodes.ok());
}

void SimNode::on_ready(const Status& status) {
  if (!runs()) return;
  if (!status.ok()) {
    over_ = true;
    died_of_ = "start: " + status.error().message;
    return;
  }
  if (state_ != State::starting) return;
  state_ = State::serving;
  process_->server->serve();
}

void SimNode::stop() {
  ASSERT(runs());
  state_ = State::leaving;
  process_->server->broker().leave([this] { on_left(); });
}

void SimNode::stop_when_safe() {
  control_.post([this] { broker().safe_stop().await_permission([this] { stop(); }); });
}

void SimNode::on_left() {
  if (state_ != State::leaving) return;
  broker::BrokerServer& server = *process_->server;
  server.close_listeners();
  for (size_t i = 0; i < loops_.size(); ++i) {
    loops_[i]->post([&server, i] { server.close_connections(i); });
  }
  server.close_internal_connections();
  server.broker().stop([this](const Status& status) {
    if (state_ != State::leaving) return;
    over_ = true;
    if (!status.ok()) died_of_ = "stop: " + status.error().message;
  });
}

std::string SimNode::reap() {
  if (runs() && disk_.power_is_out()) {
    power_off();
    return "power failed in the midst of writing";
  }
  if (!over_ || !runs()) return {};
  std::string why = died_of_.empty() ? std::string("stopped") : died_of_;
  kill();
  return why;
}

void SimNode::drop_process() {
  if (runs() && before_end) before_end();
  state_ = State::dead;  // callbacks from destructors are ignored
  for (NodeLoop* loop : all_loops()) loop->kill();
  process_.reset();
  // Drops what the destructors posted.
  for (NodeLoop* loop : all_loops()) loop->kill();
  paused_ = false;
  over_ = false;
  disk_.hold(false);
}

void SimNode::kill() {
  if (!process_) return;
  host_->kill();
  disk_.kill_process();
  drop_process();
}

void SimNode::power_off() {
  host_->off();
  disk_.kill_process();
  if (process_) drop_process();
  disk_.power_cycle();
  state_ = State::off;
}

void SimNode::power_on() {
  ASSERT(state_ == State::off);
  host_->on();
  state_ = State::dead;
}

void SimNode::pause() {
  if (!runs() || paused_) return;
  paused_ = true;
  for (NodeLoop* loop : all_loops()) loop->pause();
  disk_.hold(true);
}

void SimNode::resume() {
  if (!paused_) return;
  paused_ = false;
  for (NodeLoop* loop : all_loops()) loop->resume();
  disk_.hold(false);
}

std::shared_ptr<const meta::Image> newest_image(const std::vector<std::unique_ptr<SimNode>>& nodes) {
  std::shared_ptr<const meta::Image> newest;
  for (const auto& node : nodes) {
    if (!node->runs()) continue;
    const std::shared_ptr<const meta::Image>& image = node->view().image;
    if (image && (!newest || image->applied_index() > newest->applied_index())) newest = image;
  }
  return newest;
}

}  // namespace millrace::sim
