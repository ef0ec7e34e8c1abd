#include "server/dev/embedded_cluster.h"

#include <fmt/format.h>
#include <netinet/in.h>
#include <pthread.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <utility>

#include "io/posix_host.h"
#include "io/posix_random.h"
#include "net/socket.h"

namespace millrace::server {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr milliseconds kAskStep{20};
constexpr milliseconds kViewTimeout{1'000};
// Distance from a broker's client port to the port on which the other brokers reach it.
constexpr int kInternalPortDistance = 10'000;
// Below the range from which the kernel chooses ports for outgoing connections: a broker's port must still be
// free when the broker starts again.
constexpr uint16_t kFreePortsFirst = 20'000;
constexpr uint16_t kFreePortsEnd = 32'000;
constexpr int kFreePortTries = 2'000;
constexpr const char* kHost = "127.0.0.1";
constexpr const char* kBothHosts = "localhost";  // 127.0.0.1 and ::1: clients may try either first
constexpr std::string_view kAdminListener = "admin.listener=";

// While this object exists, signals are blocked in this thread and in the threads it starts, so that the
// process's other threads receive them.
class SignalsBlocked {
 public:
  SignalsBlocked() {
    sigset_t all;
    sigfillset(&all);
    for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP}) sigdelset(&all, fault);
    pthread_sigmask(SIG_BLOCK, &all, &before_);
  }
  SignalsBlocked(const SignalsBlocked&) = delete;
  SignalsBlocked& operator=(const SignalsBlocked&) = delete;
  ~SignalsBlocked() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

 private:
  sigset_t before_{};
};

bool is_free(uint16_t port) {
  return net::open_listening_sockets({kBothHosts, port}, 1).ok();
}

Error no_state(int broker, BrokerState state) {
  return Error(ErrorCode::invalid_argument, fmt::format("broker {} is {}", broker, broker_state_name(state)));
}

}  // namespace

std::string_view broker_state_name(BrokerState state) {
  switch (state) {
    case BrokerState::stopped:
      return "stopped";
    case BrokerState::starting:
      return "starting";
    case BrokerState::running:
      return "running";
    case BrokerState::paused:
      return "paused";
  }
  return "?";
}

// One broker: its configuration in the cluster, and its node while it runs.
struct EmbeddedCluster::Slot {
  // Prefixes trace lines with the broker's name; drops them for a broker that was killed.
  class Sink final : public TraceSink {
   public:
    Sink(TraceSink* out, int id) : out_(out), prefix_(fmt::format("broker-{} ", id)) {}
    void write(TraceLevel level, std::string_view component, std::string_view message) override {
      if (out_ != nullptr && !silent) out_->write(level, prefix_ + std::string(component), message);
    }
    std::atomic<bool> silent{false};

   private:
    TraceSink* const out_;
    const std::string prefix_;
  };

  Slot(int number, TraceSink* out) : id(number), sink(out, number) {}

  const int id;
  uint16_t port = 0;
  uint16_t internal_port = 0;
  uint16_t admin_port = 0;
  std::string directory;
  Sink sink;
  Reach reach = Reach::everyone;
  bool paused = false;
  std::string error;

  std::unique_ptr<Node> node;
  std::thread starter;  // runs Node::start
  std::promise<Status> started;
  std::shared_future<Status> outcome;
  std::atomic<bool> give_up{false};

  BrokerState state() const {
    if (!node) return BrokerState::stopped;
    if (outcome.wait_for(milliseconds(0)) != std::future_status::ready) return BrokerState::starting;
    if (!outcome.get().ok()) return BrokerState::stopped;
    return paused ? BrokerState::paused : BrokerState::running;
  }
};

EmbeddedCluster::EmbeddedCluster(EmbeddedOptions options) : options_(std::move(options)) {}

EmbeddedCluster::~EmbeddedCluster() {
  (void)close();  // the brokers have logged any error
}

// --- start and stop of the cluster ---

Status EmbeddedCluster::prepare() {
  if (options_.brokers < 1 || options_.brokers > kEmbeddedBrokersMax) {
    return Error(ErrorCode::invalid_argument, fmt::format("{} brokers: the number must be from 1 to {}",
                                                          options_.brokers, kEmbeddedBrokersMax));
  }
  TRY(choose_directory());
  for (int id = 1; id <= options_.brokers; ++id) {
    slots_.push_back(std::make_unique<Slot>(id, options_.sink));
    slots_.back()->directory = fmt::format("{}/broker-{}", directory_, id);
  }
  return choose_ports();
}

Status EmbeddedCluster::open(milliseconds timeout, const std::function<bool()>& give_up) {
  const std::lock_guard lock(mutex_);
  if (slots_.empty()) TRY(prepare());
  const auto until = steady_clock::now() + timeout;
  for (const auto& slot : slots_) TRY(launch(*slot));
  for (const auto& slot : slots_) {
    if (Status s = wait_served(*slot, until, give_up); !s.ok()) {
      if (s.code() == ErrorCode::cancelled) return s;
      return Error(s.code(), fmt::format("{} (broker {})", s.error().message, slot->id));
    }
  }
  return {};
}

Status EmbeddedCluster::choose_directory() {
  if (options_.directory.empty()) {
    const std::string place = io::environment_text("TMPDIR");
    std::string pattern = (place.empty() ? "/tmp" : place) + "/millrace-dev-XXXXXX";
    if (::mkdtemp(pattern.data()) == nullptr)
      return Error(ErrorCode::io_error, pattern + ": cannot create a temporary directory");
    directory_ = pattern;
    temporary_ = true;
    return {};
  }
  std::error_code failed;
  std::filesystem::create_directories(options_.directory, failed);
  if (failed) return Error(ErrorCode::io_error, options_.directory + ": " + failed.message());
  directory_ = std::filesystem::canonical(options_.directory, failed).string();
  if (failed) return Error(ErrorCode::io_error, options_.directory + ": " + failed.message());
  const std::string beyond = fmt::format("{}/broker-{}", directory_, options_.brokers + 1);
  if (std::filesystem::exists(beyond, failed)) {
    return Error(
        ErrorCode::invalid_argument,
        fmt::format("{} exists: start at least as many brokers as have data in {}", beyond, directory_));
  }
  return {};
}

Status EmbeddedCluster::choose_ports() {
  io::PosixRandom random;
  std::vector<uint16_t> taken;
  const auto any = [&]() -> Result<uint16_t> {
    for (int i = 0; i < kFreePortTries; ++i) {
      const auto port =
          static_cast<uint16_t>(kFreePortsFirst + random.next_u64() % (kFreePortsEnd - kFreePortsFirst));
      if (std::ranges::contains(taken, port) || !is_free(port)) continue;
      taken.push_back(port);
      return port;
    }
    return Error(ErrorCode::limit_exceeded, "no free port was found");
  };
  for (const auto& slot : slots_) {
    const int number = options_.port == 0 ? 0 : options_.port + slot->id - 1;
    if (number > UINT16_MAX) {
      return Error(ErrorCode::invalid_argument,
                   fmt::format("port {}: there are no ports above {}", number, UINT16_MAX));
    }
    slot->port = static_cast<uint16_t>(number);
    taken.push_back(slot->port);
    if (number == 0) {
      TRY_ASSIGN(slot->port, any());
    }
  }
  for (const auto& slot : slots_) {
    const int above = slot->port + kInternalPortDistance;
    if (options_.port != 0 && above <= UINT16_MAX && is_free(static_cast<uint16_t>(above))) {
      slot->internal_port = static_cast<uint16_t>(above);
    } else {
      TRY_ASSIGN(slot->internal_port, any());
    }
    taken.push_back(slot->internal_port);
  }
  for (const auto& slot : slots_) {
    for (int port = options_.admin_port; port != 0 && port <= UINT16_MAX && slot->admin_port == 0; ++port) {
      const auto next = static_cast<uint16_t>(port);
      if (!std::ranges::contains(taken, next) && is_free(next)) slot->admin_port = next;
    }
    taken.push_back(slot->admin_port);
  }
  return {};
}

// The defaults for a cluster on one machine take the place of a properties file, so the environment and the
// user's settings override them. The keys that identify this broker (id, directory, ports) override the
// environment; only the user's settings override them.
Result<ServerConfig> EmbeddedCluster::config_of(const Slot& slot) const {
  const int count = options_.brokers;
  const int replicas = std::min(count, 3);
  const unsigned cores = io::PosixHost().cores();
  const std::string defaults = fmt::format(
      "default.replication.factor={}\n"
      "offsets.topic.replication.factor={}\n"
      "offsets.topic.num.partitions=8\n"
      "auto.create.topics.enable=true\n"
      "group.initial.rebalance.delay.ms=0\n"
      "loops={}\n",
      replicas, replicas, std::max(cores / static_cast<unsigned>(count), 1U));
  ConfigInputs inputs;
  inputs.file_name = "the defaults of a development cluster";
  inputs.file_text = defaults;
  inputs.environment = options_.environment;
  std::vector<std::string>& s = inputs.settings;
  s.push_back(fmt::format("node.id={}", slot.id));
  s.push_back("process.roles=broker,controller");
  s.push_back(fmt::format("log.dirs={}", slot.directory));
  s.push_back(slot.admin_port == 0 ? std::string(kAdminListener)
                                   : fmt::format("{}{}:{}", kAdminListener, kBothHosts, slot.admin_port));
  std::string listeners = fmt::format("listeners=PLAINTEXT://{}:{}", kBothHosts, slot.port);
  if (count > 1) {
    std::string voters;
    for (const auto& other : slots_) {
      voters += fmt::format("{}{}@{}:{}", voters.empty() ? "" : ",", other->id, kHost, other->internal_port);
    }
    listeners += fmt::format(",CONTROLLER://{}:{}", kHost, slot.internal_port);
    s.push_back("controller.listener.names=CONTROLLER");
    s.push_back("controller.quorum.voters=" + voters);
  }
  s.push_back(std::move(listeners));
  s.insert(s.end(), options_.settings.begin(), options_.settings.end());
  TRY_ASSIGN(ServerConfig config, load_config(inputs));
  // If the user's settings give one admin address for all brokers, broker 2 uses the next port, and so on.
  const bool own_admin = std::ranges::any_of(
      options_.settings, [](const std::string& o) { return o.starts_with(kAdminListener); });
  if (own_admin && config.admin_listener && config.admin_listener->port != 0)
    config.admin_listener->port = static_cast<uint16_t>(config.admin_listener->port + slot.id - 1);
  return config;
}

Status EmbeddedCluster::launch(Slot& slot) {
  TRY_ASSIGN(ServerConfig config, config_of(slot));
  SharedProcess shared_process;
  shared_process.nodes = slots_.size();
  shared_process.gated = true;
  shared_process.reach = slot.reach;
  const SignalsBlocked blocked;
  slot.sink.silent = false;
  slot.paused = false;
  slot.error.clear();
  slot.give_up = false;
  slot.node = std::make_unique<Node>(std::move(config), &slot.sink, nullptr, shared_process);
  slot.started = {};
  slot.outcome = slot.started.get_future().share();
  slot.starter = std::thread(
      [&slot] { slot.started.set_value(slot.node->start([&slot] { return slot.give_up.load(); })); });
  return {};
}

Status EmbeddedCluster::wait_served(Slot& slot, steady_clock::time_point until,
                                    const std::function<bool()>& give_up) {
  while (slot.outcome.wait_for(kAskStep) != std::future_status::ready) {
    if (give_up && give_up()) return Error(ErrorCode::cancelled, "stopped before it was ready");
    if (steady_clock::now() >= until)
      return Error(ErrorCode::timed_out, "not ready yet; the broker is still starting");
  }
  const Status status = slot.outcome.get();
  if (!status.ok()) {
    slot.error = status.error().message;
    (void)take_down(slot, false);
  }
  return status;
}

Status EmbeddedCluster::close() {
  const std::lock_guard lock(mutex_);
  // All at the same time: each broker moves its partitions' leadership to others that still run.
  std::vector<std::future<Status>> ends;
  for (const auto& slot : slots_) {
    if (!slot->node) continue;
    if (std::exchange(slot->paused, false)) slot->node->resume();
    slot->node->set_reach(Reach::everyone);
  }
  for (const auto& slot : slots_) {
    ends.push_back(std::async(std::launch::async, [this, s = slot.get()] { return take_down(*s, false); }));
  }
  Status status;
  for (std::future<Status>& end : ends) {
    if (Status s = end.get(); !s.ok()) status = s;
  }
  slots_.clear();
  if (temporary_) {
    std::error_code failed;
    std::filesystem::remove_all(directory_, failed);
    if (failed) status = Error(ErrorCode::io_error, directory_ + ": " + failed.message());
    temporary_ = false;
  }
  return status;
}

// --- one broker ---

Result<EmbeddedCluster::Slot*> EmbeddedCluster::find(int broker) {
  if (broker < 1 || broker > brokers()) {
    return Error(ErrorCode::invalid_argument,
                 fmt::format("there is no broker {}: the brokers are 1 to {}", broker, brokers()));
  }
  return slots_[static_cast<size_t>(broker - 1)].get();
}

Status EmbeddedCluster::take_down(Slot& slot, bool killing) {
  if (!slot.node) return {};
  if (killing) {
    slot.sink.silent = true;
    slot.node->kill();
  }
  slot.give_up = true;  // cancels a start() that is still running
  if (std::exchange(slot.paused, false)) slot.node->resume();
  if (slot.starter.joinable()) slot.starter.join();
  Status status;
  if (slot.outcome.get().ok()) status = slot.node->stop();
  slot.node.reset();
  return killing ? Status() : status;
}

Status EmbeddedCluster::start(int broker, milliseconds timeout) {
  const std::lock_guard lock(mutex_);
  TRY_ASSIGN(Slot* const slot, find(broker));
  const BrokerState state = slot->state();
  if (state == BrokerState::running || state == BrokerState::paused) return no_state(broker, state);
  if (state == BrokerState::stopped) {
    TRY(take_down(*slot, false));  // the node of a start that failed
    TRY(launch(*slot));
  }
  // Without a quorum, or while isolated, the broker cannot serve until another command changes that: do not
  // wait.
  if (!has_quorum() || slot->reach != Reach::everyone) return {};
  return wait_served(*slot, steady_clock::now() + timeout, nullptr);
}

// Whether a majority of the brokers run and are not isolated.
bool EmbeddedCluster::has_quorum() const {
  const auto counts = [](const std::unique_ptr<Slot>& s) {
    const BrokerState state = s->state();
    return s->reach == Reach::everyone && (state == BrokerState::running || state == BrokerState::starting);
  };
  return 2 * std::ranges::count_if(slots_, counts) > static_cast<ptrdiff_t>(slots_.size());
}

Status EmbeddedCluster::kill(int broker) {
  const std::lock_guard lock(mutex_);
  TRY_ASSIGN(Slot* const slot, find(broker));
  if (slot->state() == BrokerState::stopped) return no_state(broker, BrokerState::stopped);
  return take_down(*slot, true);
}

Status EmbeddedCluster::stop(int broker) {
  const std::lock_guard lock(mutex_);
  TRY_ASSIGN(Slot* const slot, find(broker));
  if (slot->state() == BrokerState::stopped || slot->state() == BrokerState::paused)
    return no_state(broker, slot->state());
  return take_down(*slot, false);
}

Status EmbeddedCluster::pause(int broker) {
  const std::lock_guard lock(mutex_);
  TRY_ASSIGN(Slot* const slot, find(broker));
  if (slot->state() != BrokerState::running) return no_state(broker, slot->state());
  slot->node->pause();
  slot->paused = true;
  return {};
}

Status EmbeddedCluster::resume(int broker) {
  const std::lock_guard lock(mutex_);
  TRY_ASSIGN(Slot* const slot, find(broker));
  if (slot->state() != BrokerState::paused) return no_state(broker, slot->state());
  slot->paused = false;
  slot->node->resume();
  return {};
}

Status EmbeddedCluster::isolate(int broker, bool clients) {
  const std::lock_guard lock(mutex_);
  TRY_ASSIGN(Slot* const slot, find(broker));
  slot->reach = clients ? Reach::nobody : Reach::clients;
  if (slot->node) slot->node->set_reach(slot->reach);
  return {};
}

Status EmbeddedCluster::heal(int broker) {
  const std::lock_guard lock(mutex_);
  TRY_ASSIGN(Slot* const slot, find(broker));
  slot->reach = Reach::everyone;
  if (slot->node) slot->node->set_reach(slot->reach);
  return {};
}

// --- queries ---

std::string EmbeddedCluster::bootstrap_servers() const {
  std::string text;
  for (const auto& slot : slots_) text += fmt::format("{}{}:{}", text.empty() ? "" : ",", kHost, slot->port);
  return text;
}

std::vector<std::string> EmbeddedCluster::admin_addresses() {
  const std::lock_guard lock(mutex_);
  std::vector<std::string> all;
  for (const auto& slot : slots_) {
    if (slot->state() != BrokerState::running) continue;
    if (const std::optional<io::Endpoint> at = slot->node->admin_at())
      all.push_back(HostPort{at->host, at->port}.to_string());
  }
  return all;
}

std::vector<BrokerReport> EmbeddedCluster::report() {
  const std::lock_guard lock(mutex_);
  std::vector<BrokerReport> all;
  for (const auto& slot : slots_) {
    BrokerReport r;
    r.id = slot->id;
    r.state = slot->state();
    r.reach = slot->reach;
    r.address = {kHost, slot->port};
    r.directory = slot->directory;
    r.error = slot->error;
    if (slot->node && r.state == BrokerState::stopped) r.error = slot->outcome.get().error().message;
    const View view = r.state == BrokerState::running ? slot->node->view(kViewTimeout) : nullptr;
    if (view) {
      const BrokerId self{slot->id};
      r.controller = view->controller == self;
      view->image->topics().for_each([&](const std::string&, const meta::TopicRef& topic) {
        for (const auto& p : topic->partitions) {
          r.leads += p.leader == self ? size_t{1} : size_t{0};
          r.hosts += static_cast<size_t>(std::count(p.replicas.begin(), p.replicas.end(), self));
        }
      });
    }
    all.push_back(std::move(r));
  }
  return all;
}

std::vector<std::pair<int, EmbeddedCluster::View>> EmbeddedCluster::views() {
  std::vector<std::pair<int, View>> found;
  for (const auto& slot : slots_) {
    if (slot->state() != BrokerState::running || slot->reach != Reach::everyone) continue;
    found.emplace_back(slot->id, slot->node->view(kViewTimeout));
  }
  return found;
}

std::optional<int> EmbeddedCluster::controller() {
  const std::lock_guard lock(mutex_);
  for (const auto& [id, view] : views()) {
    if (view && view->controller == BrokerId{id}) return id;
  }
  return std::nullopt;
}

std::optional<int> EmbeddedCluster::leader(const std::string& topic, int partition) {
  const std::lock_guard lock(mutex_);
  for (const auto& [id, view] : views()) {
    const meta::Topic* t = view ? view->image->topic(topic) : nullptr;
    if (t == nullptr || partition < 0 || static_cast<size_t>(partition) >= t->partitions.size()) continue;
    const BrokerId leader = t->partitions[static_cast<size_t>(partition)].leader;
    // Only the leader's own view counts: the other brokers' views may still be older.
    if (leader == BrokerId{id}) return id;
  }
  return std::nullopt;
}

// What wait_until_ready() still waits for; empty: nothing.
std::string EmbeddedCluster::missing() {
  const auto all = views();
  for (const auto& slot : slots_) {
    if (slot->state() == BrokerState::starting) return fmt::format("broker {} is not ready yet", slot->id);
  }
  if (all.empty()) return "no broker runs";
  std::vector<BrokerId> live;
  for (const auto& [id, view] : all) live.push_back(BrokerId{id});
  const auto lives = [&](BrokerId id) { return std::ranges::contains(live, id); };
  for (const auto& [id, view] : all) {
    if (!view) return fmt::format("broker {} does not answer", id);
    for (const BrokerId other : live) {
      const meta::Broker* b = view->image->broker(other);
      if (b == nullptr || b->fenced) return fmt::format("broker {} does not know broker {} yet", id, other.v);
    }
    std::string what;
    view->image->topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
      for (size_t i = 0; i < topic->partitions.size() && what.empty(); ++i) {
        const meta::Partition& p = topic->partitions[i];
        if (!lives(p.leader)) what = fmt::format("{}-{} has no leader", name, i);
        for (const BrokerId replica : p.replicas) {
          if (lives(replica) && !std::ranges::contains(p.isr, replica))
            what = fmt::format("{}-{}: broker {} is not in sync", name, i, replica.v);
        }
      }
    });
    if (!what.empty()) return what;
  }
  return {};
}

Status EmbeddedCluster::wait_until_ready(milliseconds timeout) {
  const auto until = steady_clock::now() + timeout;
  for (;;) {
    std::string what;
    {
      const std::lock_guard lock(mutex_);
      what = missing();
    }
    if (what.empty()) return {};
    if (steady_clock::now() >= until) return Error(ErrorCode::timed_out, what);
    std::this_thread::sleep_for(kAskStep);
  }
}

}  // namespace millrace::server
