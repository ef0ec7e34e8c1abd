#include "broker/broker.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <utility>

#include "broker/cluster/automatic_topics.h"
#include "broker/cluster/clock_record.h"
#include "broker/cluster/cluster_clock.h"
#include "broker/cluster/controller_channel.h"
#include "broker/cluster/membership.h"
#include "broker/cluster/producer_ids.h"
#include "broker/cluster/reachability.h"
#include "broker/cluster/replication.h"
#include "broker/cluster/safe_stop.h"
#include "broker/forwarding.h"
#include "broker/groups/coordinators.h"
#include "broker/housekeeping.h"
#include "broker/image_applier.h"
#include "broker/mirror/mirrors.h"
#include "broker/monitoring/broker_metrics.h"
#include "broker/quorum/generations.h"
#include "broker/quorum/quorum.h"
#include "broker/quorum/quorum_identity.h"
#include "broker/request/broker_requests.h"
#include "broker/request/handler_context.h"
#include "broker/request/view_publisher.h"
#include "broker/shares/dead_letter_tally.h"
#include "broker/storage/partition_host.h"
#include "broker/storage/replica_moves.h"
#include "broker/tiering/tiering.h"
#include "log/directory/directory_record.h"

namespace millrace::broker {
namespace {

constexpr size_t kClosersMax = 16;  // partitions closed at a time: their syncs share file system commits
constexpr int64_t kWaitingCheckMs = 5'000;
constexpr int64_t kWaitingRepeatMs = 60'000;
// For fewer logs it is not worth waiting for all that other programs have written to the file system.
constexpr size_t kWriteBackLogsMin = 100;

// Runs `job` for 0 to count - 1, then `done` on the control loop. The sync lane has the most threads, and no
// request needs them during a stop.
void run_in_parallel(const BrokerEnvironment& env, size_t count, const std::function<void(size_t)>& job,
                     const std::function<void()>& done) {
  const auto next = std::make_shared<std::atomic<size_t>>(0);
  const size_t workers = std::clamp<size_t>(count, 1, kClosersMax);
  const auto running = std::make_shared<size_t>(workers);
  for (size_t w = 0; w < workers; ++w) {
    env.disk->run_in(
        io::Lane::sync, *env.control_loop,
        [next, count, job] {
          for (size_t i = (*next)++; i < count; i = (*next)++) job(i);
        },
        [running, done] {
          if (--*running == 0) done();
        });
  }
}

partition::ReplicaFetcher::Settings fetcher_settings(const BrokerConfig& config, const meta::Image& image) {
  partition::ReplicaFetcher::Settings s;
  s.wait_max_ms = config.setting_int(image, "replica.fetch.wait.max.ms");
  s.bytes_min = static_cast<int32_t>(config.setting_int(image, "replica.fetch.min.bytes"));
  s.response_bytes_max = static_cast<int32_t>(config.setting_int(image, "replica.fetch.response.max.bytes"));
  s.partition_bytes_max = static_cast<int32_t>(config.setting_int(image, "replica.fetch.max.bytes"));
  s.backoff_ms = config.setting_int(image, "replica.fetch.backoff.ms");
  s.socket_timeout_ms = config.setting_int(image, "replica.socket.timeout.ms");
  return s;
}

}  // namespace

// The partitions that stop() closes.
struct Broker::Closing {
  std::vector<PartitionRef> partitions;
  std::vector<Status> outcomes;     // as partitions
  std::atomic<size_t> unsynced{0};  // logs that have something to sync
  std::function<void(Status)> done;
};

Broker::Broker(BrokerEnvironment environment, BrokerConfig config)
    : env_(std::move(environment)), config_(std::move(config)), trace_(env_.trace.named("broker")) {
  ASSERT(!env_.loops.empty() && env_.control_loop != nullptr && config_.settings != nullptr);
  clock_ = std::make_unique<ClusterClock>(*env_.clock, config_.setting_int({}, "clock.skew.max.ms"), trace_);
  env_.clock = env_.cluster_clock = clock_.get();
  clock_record_ = std::make_unique<ClockRecord>(env_, config_);
  views_ = std::make_unique<ViewPublisher>([this] {
    if (ready_ && membership_->serves()) started({});
  });
  host_ = std::make_unique<PartitionHost>(
      *env_.disk, *env_.clock, *env_.random, env_.trace.named("storage"),
      [this](const std::string& path, const Error& error) { on_storage_failure(path, error); });
  build_metadata_parts();
  host_->data_directories().set_loop(*env_.control_loop);
  host_->set_lease(membership_->lease());
  build_replication();
  build_moves();

  ImageApplier::Events events;
  events.on_begin = [this](const meta::Image& image) {
    context_->leader_throttle().set_rate(config_.setting_int(image, "leader.replication.throttled.rate"));
    replication_->throttle().set_rate(config_.setting_int(image, "follower.replication.throttled.rate"));
  };
  events.on_applied = [this](const std::vector<Uuid>& topics) {
    housekeeping_->on_applied(topics);
    membership_->on_applied(topics);
    wake_mirrors();
  };
  events.on_restore = [this](const meta::TierKey& partition) { tiering_->restore(partition); };
  applier_ = std::make_unique<ImageApplier>(env_, config_, *views_, *host_, *peers_, *membership_,
                                            *replication_, *moves_, std::move(events));
  tiering_ = std::make_unique<Tiering>(env_, config_, *views_, *controller_, *peers_, *applier_,
                                       *membership_->lease());
  env_.remote = tiering_->remote();
  housekeeping_ = std::make_unique<Housekeeping>(env_, config_, *views_, *host_, *applier_, *moves_,
                                                 *tiering_, membership_->lease());
  context_ = std::make_unique<HandlerContext>(env_, config_, *views_, *host_, *quorum_, *controller_,
                                              *automatic_topics_, *producer_ids_, *replication_, *moves_,
                                              *housekeeping_, *tiering_, *membership_->lease());

  clock_->register_metrics(*env_.metrics);
  register_partition_metrics(env_, config_, *views_);
  register_cluster_metrics(*env_.metrics, config_, *views_);
  register_quorum_metrics(*env_.metrics, *quorum_, *ledger_);
  register_storage_metrics(*env_.metrics, config_, *host_);
  for (io::Loop* loop : env_.loops)
    views_->add_loop(*loop, *context_).metrics = register_loop_metrics(*env_.metrics);
  const auto mirrors = std::make_shared<Mirrors>(loop_state(env_.loops.size() - 1));
  for (size_t i = 0; i < env_.loops.size(); ++i) loop_state(i).mirrors = mirrors;
}

Broker::~Broker() {
  // If the broker was never stopped, callbacks that wait for a peer are called now, while all members exist.
  begin_stop();
  identity_->stop();  // answers that arrive now are ignored
  peers_->close();
  env_.disk->watch_failures(nullptr);
}

// The metadata log, and the parts that send requests to the controller.
void Broker::build_metadata_parts() {
  peers_ = std::make_unique<Peers>(
      Peers::Environment{env_.control_loop, env_.network, env_.clock, env_.trace.named("peers"), env_.login,
                         config_.quorum_request_timeout_ms / 2, config_.quorum_retry_backoff_ms},
      config_.node_id);
  ledger_ =
      std::make_unique<MetadataLedger>(MetadataLedger::Environment{env_.control_loop, env_.disk, env_.clock,
                                                                   env_.random, env_.trace.named("metadata")},
                                       *peers_);
  identity_ = std::make_unique<QuorumIdentity>(env_, config_, *host_, *peers_, *ledger_);
  generations_ = std::make_unique<Generations>(env_, config_, host_->data_directories());
  quorum_ = std::make_unique<Quorum>(env_, config_, *identity_, *peers_, *ledger_, *generations_);
  auto_join_ = std::make_unique<AutoJoin>(env_, config_, *quorum_, *ledger_);
  safe_stop_ = std::make_unique<SafeStop>(env_, config_, *quorum_, *ledger_, *auto_join_);
  controller_ =
      std::make_unique<ControllerChannel>(*env_.control_loop, config_.node_id, *peers_, *ledger_, *quorum_);
  forwarding_ = std::make_unique<Forwarding>(env_, config_, *views_, *peers_, *ledger_, *quorum_);

  BrokerRegistration::Events events;
  events.on_registered = [this](BrokerEpoch epoch, bool first) { on_registered(epoch, first); };
  events.on_started = [this](Status status) { started(std::move(status)); };
  membership_ = std::make_unique<BrokerRegistration>(env_, config_, *views_, *host_, *ledger_, *identity_,
                                                     quorum_->discovery(), *controller_, std::move(events));
  reachability_ =
      std::make_unique<Reachability>(env_, config_, *views_, *ledger_, *controller_, *membership_);
  peers_->on_news([this](BrokerId node, link::PeerNews news) {
    reachability_->on_quorum_news(node, news, peers_->address_of(node));
  });
  automatic_topics_ = std::make_unique<AutomaticTopics>(env_, config_, *views_, *controller_);
  producer_ids_ = std::make_unique<ProducerIds>(config_.node_id, *controller_);
}

void Broker::build_replication() {
  Replication::Environment e;
  e.loop = env_.control_loop;
  e.data_loops = env_.loops;
  e.network = env_.network;
  e.login = env_.login;
  e.disk = env_.disk;
  e.clock = env_.clock;
  e.trace = env_.trace.named("replication");
  e.self = config_.node_id;
  e.quorum = [this] { return quorum_->settled_id(); };
  e.address = [this](BrokerId broker) -> std::optional<io::Endpoint> {
    if (!config_.internal) return std::nullopt;
    const meta::Endpoint* at = endpoint_of(views_->image(), broker, config_.internal->name);
    return at == nullptr ? std::nullopt : std::optional(io::Endpoint{at->host, at->port});
  };
  e.throttle = std::make_shared<partition::ReplicationThrottle>();
  e.settings = [this] { return fetcher_settings(config_, views_->image()); };
  e.broker_count = [this] { return views_->image().brokers().size(); };
  e.on_news = [this](BrokerId node, link::PeerNews news) { reachability_->on_peer_news(node, news); };
  e.alter = [this](control::AlterPartition request,
                   std::function<void(Result<control::AlterPartitionReply>)> done) {
    controller_->ask_from(*env_.control_loop, std::move(request), std::move(done));
  };
  replication_ = std::make_unique<Replication>(std::move(e));
}

void Broker::build_moves() {
  ReplicaMoves::Environment e;
  e.loop = env_.control_loop;
  e.disk = env_.disk;
  e.clock = env_.clock;
  e.random = env_.random;
  e.trace = env_.trace.named("storage");
  e.host = host_.get();
  e.bytes_per_second_max = [this] {
    return config_.setting_int(views_->image(), "replica.alter.log.dirs.io.max.bytes.per.second");
  };
  e.busy = [this] { return applier_->changing(); };
  e.on_exchanged = [this] { applier_->resume(); };
  e.on_moved = [this](const PartitionRef& partition) {
    housekeeping_->request_checkpoint();
    applier_->on_moved(*partition);
  };
  moves_ = std::make_unique<ReplicaMoves>(std::move(e));
}

const std::string& Broker::cluster_id() const {
  return host_->data_directories().cluster_id();
}

LoopState& Broker::loop_state(size_t loop_index) {
  return views_->loop_state(loop_index);
}

// --- start ---

void Broker::start(std::function<void(Status)> ready) {
  env_.control_loop->post([this, ready = std::move(ready)]() mutable {
    ready_ = std::move(ready);
    if (config_.has_peers()) report_waiting({}, 0);
    struct Found {
      Status status;
      QuorumIdentity::Stored stored;
      std::optional<ledger::GenerationFile> generation;
    };
    auto found = std::make_shared<Found>();
    run_at_start(
        [this, found] {
          found->status = [&]() -> Status {
            TRY(log::check_recorded_directories(*env_.disk, config_.log_dirs_record, config_.log_dirs));
            TRY(identity_->check(found->stored));
            TRY_ASSIGN(found->generation, read_generation(*env_.disk, config_.log_dirs));
            const Status opened = host_->data_directories().open(
                {config_.log_dirs, config_.cluster_id, config_.node_id, config_.write_path});
            env_.disk->watch_failures(
                [this](const std::string& path, const Error& error) { on_storage_failure(path, error); });
            TRY(opened);
            clock_record_->read();
            return identity_->load(found->stored);
          }();
        },
        [this, found] {
          identity_->adopt(std::move(found->stored));
          generations_->adopt(std::move(found->generation), identity_->process());
          on_directories_open(found->status);
        });
  });
}

// Runs a job of start() on the pool. stop() waits for its end: what is being opened cannot be closed.
void Broker::run_at_start(std::function<void()> job, std::function<void()> then) {
  starting_job_ = true;
  env_.disk->run(*env_.control_loop, std::move(job), [this, then = std::move(then)] {
    starting_job_ = false;
    if (stop_wanted_) return std::exchange(stop_wanted_, nullptr)();
    then();
  });
}

void Broker::on_directories_open(const Status& status) {
  if (!status.ok()) return started(status);
  clock_record_->start();
  if (const Status prepared = identity_->prepare(); !prepared.ok()) return started(prepared);
  identity_->find([this](const Status& found) { on_identity_found(found); });
}

void Broker::on_identity_found(const Status& status) {
  if (!status.ok()) return started(status);
  const auto start_log = [this] { quorum_->start(); };
  // What the other nodes know may still refuse a node that has an identity, so its files stay as they are until then.
  if (identity_->recorded()) return discover([this, start_log] { recover(start_log); });
  recover([this, start_log] { discover(start_log); });
}

void Broker::recover(std::function<void()> then) {
  auto written = std::make_shared<Status>();
  run_at_start(
      [this, written, recorded = identity_->recorded()] {
        *written = host_->recover_directories();
        if (written->ok())
          *written = log::record_directories(*env_.disk, config_.log_dirs_record, config_.log_dirs);
        // After a crash the next start must not take the logs for cleanly closed.
        if (written->ok()) *written = host_->data_directories().begin_serving();
        if (written->ok() && !recorded) *written = identity_->record();
      },
      [this, written, then = std::move(then)] {
        if (!written->ok()) return started(*written);
        housekeeping_->watch_disks(
            [this](const std::string& path, const Error& error) { on_storage_failure(path, error); });
        then();
      });
}

void Broker::discover(std::function<void()> then) {
  Quorum::Events events;
  events.on_cleared = std::move(then);
  events.on_committed = [this](std::shared_ptr<const meta::Image> image, meta::Delta delta,
                               std::function<void()> published) {
    applier_->on_committed(std::move(image), std::move(delta), std::move(published));
  };
  events.on_leader = [this](BrokerId leader) { on_leader(leader); };
  events.on_failure = [this](const Error& why) { started(why); };
  quorum_->discover(std::move(events));
}

void Broker::on_leader(BrokerId leader) {
  auto view = std::make_shared<View>(views_->newest());
  view->controller = leader;
  safe_stop_->on_leader();
  leader_changed_ms_ = env_.clock->now().mono_ms;
  views_->publish(std::move(view));
  if (config_.is_broker) {
    membership_->on_leader(leader);
  } else if (leader != kNoBroker) {
    started({});
  }
  reachability_->report_refusals();
}

void Broker::on_registered(BrokerEpoch epoch, bool first) {
  identity_->note_registered();
  producer_ids_->set_broker_epoch(epoch);
  replication_->set_broker_epoch(epoch);
  if (!first) return;
  host_->recorded().forget_manifests();
  housekeeping_->start();
  tiering_->start();
  wake_mirrors();
}

// The metadata may be old until this broker has registered.
void Broker::wake_mirrors() {
  if (!views_->image().mirrors().empty() && membership_->is_registered(views_->image()))
    loop_state(0).mirrors->wake();
}

void Broker::started(Status status) {
  if (!ready_) return;
  if (status.ok()) auto_join_->start();
  std::exchange(ready_, nullptr)(std::move(status));
}

std::string Broker::waiting_for() const {
  if (!ready_) return {};
  if (starting_job_) return "its data directories (log.dirs)";
  const std::string quorum = quorum_->waiting_for();
  return quorum.empty() ? membership_->waiting_for() : quorum;
}

std::string Broker::missing_for_readiness() const {
  if (std::string vote = auto_join_->missing_vote(); !vote.empty()) return vote;
  if (config_.is_broker && !membership_->serves()) return "this broker is fenced";
  std::string first;
  size_t count = 0;
  views_->image().topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
    for (int32_t i = 0; const meta::Partition& p : topic->partitions) {
      const int32_t number = i++;
      const bool is_assigned = std::ranges::contains(p.replicas, config_.node_id) &&
                               !std::ranges::contains(p.adding_replicas, config_.node_id);
      if (!is_assigned || p.leader == kNoBroker || std::ranges::contains(p.isr, config_.node_id)) continue;
      if (count++ == 0) first = fmt::format("{}-{}", name, number);
    }
  });
  if (count == 0) return {};
  return fmt::format("this broker is not yet in the ISR of {}{}", first,
                     count > 1 ? fmt::format(" and {} more", count - 1) : "");
}

// Also logs why a node that serves has no leader of the metadata log.
void Broker::report_waiting(const std::string& reported, int64_t reported_ms) {
  env_.control_loop->call_after(kWaitingCheckMs, [this, reported, reported_ms] {
    if (stopping_) return;
    const std::string text = ready_ ? waiting_for() : quorum_->waiting_for();
    const int64_t now_ms = env_.clock->now().mono_ms;
    if (text == reported && now_ms - reported_ms < kWaitingRepeatMs)
      return report_waiting(reported, reported_ms);
    if (!text.empty()) trace_.warn("waiting for {}", text);
    report_waiting(text, now_ms);
  });
}

// --- failures of the storage ---

void Broker::on_storage_failure(const std::string& path, const Error& error) {
  const std::shared_ptr<partition::DirectoryState> state = host_->data_directories().state_of(path);
  if (state != nullptr && state->confine(path, error)) return;  // the next heartbeat reports the replica
  // From here on nothing in the directory is appended or acknowledged; the rest is cleanup.
  if (state == nullptr || !state->fail(error)) return;
  trace_.error("{} is offline: {}", state->path(), error.message);
  env_.control_loop->post([this, state] { take_offline(state->path()); });
}

// A failed directory is never written again: every partition in it stops, and so do their coordinators.
void Broker::take_offline(const std::string& directory) {
  for (const PartitionRef& p : views_->newest().hosted_partitions()) {
    if (p->directory() == directory) p->stop(ErrorCode::kafka_storage_error);
  }
  stop_coordinators(views_->newest(), directory);
  const auto& states = host_->data_directories().states();
  if (states.front()->failed()) ledger_->abandon(states.front()->usable().error());
  const bool all = std::ranges::all_of(states, [](const auto& s) { return s->failed(); });
  if (all && !stopping_ && env_.on_all_directories_failed)
    std::exchange(env_.on_all_directories_failed, nullptr)();
}

std::string Broker::health_problem() const {
  std::string text;
  for (const auto& state : host_->data_directories().states()) {
    if (state->failed()) text += (text.empty() ? "" : "; ") + state->usable().error().message;
  }
  if (!ledger_->failure().empty())
    text += (text.empty() ? "" : "; ") + ("the metadata log failed: " + ledger_->failure());
  return text;
}

std::string Broker::offline_partitions() const {
  struct Names {
    std::string_view what;
    std::vector<std::string> first{};
    size_t count = 0;
  };
  constexpr size_t kNamedMax = 10;
  Names unusable{"missing or damaged on this broker, whose log says why"}, leaderless{"without a leader"},
      full{"not led until this broker has more disk space; its log says how much"};
  const View& view = views_->newest();
  view.image->topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
    for (int32_t i = 0; const meta::Partition& state : topic->partitions) {
      const int32_t number = i++;
      if (!std::ranges::contains(state.replicas, config_.node_id)) continue;
      const PartitionRef* hosted = view.partition(topic->id, number);
      const bool is_usable = hosted != nullptr && !(*hosted)->damaged();
      const bool lacks_room = is_usable && (*hosted)->as_leader().lacks_room();
      if (is_usable && !lacks_room && state.leader != kNoBroker) continue;
      Names& names = !is_usable ? unusable : lacks_room ? full : leaderless;
      if (++names.count <= kNamedMax) names.first.push_back(fmt::format("{}-{}", name, number));
    }
  });
  std::vector<std::string> parts;
  for (const Names& names : {unusable, full, leaderless}) {
    if (names.count == 0) continue;
    parts.push_back(
        fmt::format("{}: {}{}", names.what, fmt::join(names.first, ", "),
                    names.count > kNamedMax ? fmt::format(" and {} more", names.count - kNamedMax) : ""));
  }
  return fmt::format("{}", fmt::join(parts, "; "));
}

std::string Broker::refused_writes() const {
  return housekeeping_->refused_writes();
}

std::string Broker::suspended_deletion() const {
  return clock_->problem().empty() ? housekeeping_->differing_defaults() : clock_->problem();
}

std::vector<std::string> Broker::dead_letter_warnings() const {
  return context_->dead_letters().warnings(views_->image());
}

std::string Broker::tiering_problem() const {
  return tiering_->problem();
}

std::vector<std::string> Broker::mirror_problems() const {
  return views_->loop_state(0).mirrors->problems();
}

std::optional<Broker::NoController> Broker::no_controller() const {
  const int64_t now_ms = env_.clock->now().mono_ms;
  const int64_t session_ms = config_.setting_int(views_->image(), "broker.session.timeout.ms");
  const partition::Lease& lease = *membership_->lease();
  const bool leaderless = views_->newest().controller == kNoBroker;
  const bool lost =
      config_.is_broker ? lease.session_over(now_ms) : leaderless && now_ms - leader_changed_ms_ > session_ms;
  if (ready_ || !lost) return std::nullopt;
  NoController out;
  out.is_left_behind = membership_->is_left_behind();
  out.leads = config_.is_broker && !lease.aside();
  const std::string obstacle = quorum_->waiting_for();
  out.reason = fmt::format(
      "this node has had no controller for more than {} ms (broker.session.timeout.ms): {}", session_ms,
      !obstacle.empty()
          ? "it waits for " + obstacle
          : fmt::format("node {} has not answered its heartbeats, or the metadata are not applied yet",
                        views_->newest().controller.v));
  return out;
}

// --- stop ---

void Broker::leave(std::function<void()> done) {
  env_.control_loop->post([this, done = std::move(done)]() mutable {
    if (!membership_->can_leave()) return quorum_->hand_over(std::move(done));
    membership_->leave([this, done = std::move(done)]() mutable {
      // Other brokers lead the partitions now. They should get this change before the metadata log changes
      // its leader, because the next election may take long.
      if (!ledger_->leading()) return done();
      forwarding_->when_others_published(ledger_->committed(), [this, done = std::move(done)]() mutable {
        quorum_->hand_over(std::move(done));
      });
    });
  });
}

void Broker::stop(std::function<void(Status)> done) {
  env_.control_loop->post([this, done = std::move(done)] {
    if (stopping_) return;
    begin_stop();
    stop_wanted_ = [this, done] { applier_->stop([this, done] { stop_all(done); }); };
    if (!starting_job_) std::exchange(stop_wanted_, nullptr)();
  });
}

// The parts accept no new work. stop_all() follows when nothing is being opened any more.
void Broker::begin_stop() {
  stopping_ = true;
  quorum_->begin_stop();
  clock_record_->begin_stop();
  auto_join_->begin_stop();
  safe_stop_->begin_stop();
  controller_->begin_stop();
  forwarding_->begin_stop();
  membership_->begin_stop();
  reachability_->begin_stop();
  automatic_topics_->begin_stop();
  housekeeping_->begin_stop();
  tiering_->begin_stop();
}

void Broker::stop_all(std::function<void(Status)> done) {
  ready_ = nullptr;
  identity_->stop();
  membership_->stop();
  ledger_->stop();
  replication_->close();
  peers_->close();
  stop_coordinators(views_->newest());
  for (size_t i = 0; i < env_.loops.size(); ++i)
    env_.loops[i]->post([state = &loop_state(i)] {
      if (&state->mirrors->loop() == state->loop) state->mirrors->close();
      requests_of(*state).close();
    });
  for (const PartitionRef& p : views_->newest().hosted_partitions())
    p->stop(ErrorCode::not_leader_or_follower);
  housekeeping_->stop([this, done = std::move(done)]() mutable {
    moves_->stop([this, done = std::move(done)]() mutable { close_partitions(std::move(done)); });
  });
}

// A log needs about five syncs to close, and each would write a block or two. So all logs first write their files,
// and the file system writes these blocks together.
void Broker::close_partitions(std::function<void(Status)> done) {
  auto closing = std::make_shared<Closing>();
  closing->partitions = views_->newest().hosted_partitions();
  closing->outcomes.resize(closing->partitions.size());
  closing->done = std::move(done);
  const size_t count = closing->partitions.size();
  const auto close = [this, closing, count] {
    run_in_parallel(
        env_, count, [closing](size_t i) { closing->outcomes[i] = closing->partitions[i]->close(); },
        // A checkpoint that is running writes the same files, with older contents.
        [this, closing] { housekeeping_->after_checkpoint([this, closing] { finish_stop(closing); }); });
  };
  const auto write_back = [this, closing, close] {
    if (closing->unsynced < kWriteBackLogsMin || !env_.write_back) return close();
    std::vector<std::string> paths;
    for (const auto& state : host_->data_directories().states()) {
      if (!state->failed()) paths.push_back(state->path());
    }
    run_in_parallel(env_, paths.size(), [this, paths](size_t i) { env_.write_back(paths[i]); }, close);
  };
  run_in_parallel(
      env_, count,
      [closing](size_t i) { closing->unsynced += closing->partitions[i]->prepare_close() ? 1 : 0; },
      write_back);
}

// Called when every partition is closed.
void Broker::finish_stop(const std::shared_ptr<Closing>& closing) {
  auto status = std::make_shared<Status>();
  for (size_t i = 0; i < closing->outcomes.size(); ++i) {
    if (closing->outcomes[i].ok()) continue;
    trace_.error("{}: {}", closing->partitions[i]->name().text(), closing->outcomes[i].error().message);
    *status = closing->outcomes[i];
  }
  env_.disk->run(
      *env_.control_loop,
      [this, closing, status, begun = host_->recovered(), known = host_->recorded().checkpoints()] {
        // Without a quorum nothing was opened, and the next start must still count as the first.
        if (const Status s =
                begun ? host_->recorded().write_checkpoints(closing->partitions, known) : Status();
            !s.ok())
          *status = s;
        if (const Status s = ledger_->close(); !s.ok()) *status = s;
        // A broker that never registered has appended nothing: the epoch of the last clean stop is still
        // valid.
        const std::optional<BrokerEpoch> epoch = membership_->epoch().v >= 0
                                                     ? std::optional(membership_->epoch())
                                                     : host_->data_directories().clean_epoch();
        if (begun && status->ok() && epoch) *status = host_->write_clean_markers(closing->partitions, *epoch);
      },
      [closing, status] { closing->done(*status); });
}

}  // namespace millrace::broker
