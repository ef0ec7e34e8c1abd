#include "broker/cluster/membership.h"

#include <algorithm>
#include <utility>

#include "broker/cluster/controller_channel.h"
#include "broker/quorum/discovery.h"
#include "broker/quorum/quorum_identity.h"
#include "broker/request/view_publisher.h"
#include "broker/storage/partition_host.h"
#include "control/features.h"
#include "meta/min_insync.h"
#include "meta/retention_defaults.h"

namespace millrace::broker {
namespace {

constexpr int64_t kLeaveTimeoutMs = 10'000;
constexpr int64_t kLeaseStepMs = 250;
constexpr int64_t kPauseMsMax = 2'000;
constexpr size_t kDamagedPerBeat = 1'000;

bool has_other_broker(const meta::Image& image, BrokerId self) {
  bool found = false;
  image.brokers().for_each([&](BrokerId id, const meta::BrokerRef&) { found = found || id != self; });
  return found;
}

// While a data directory is missing, a replica whose files are not found stays offline, because they may be
// in that directory. The controller does not expect this of a replica that it has recorded in another
// directory, and would elect it. So such replicas are reported, if another replica can lead instead.
void report_replicas_not_found(const View& view, control::RegisterBroker& request) {
  const meta::Broker* before = view.image->broker(request.id);
  const auto present = [&](const Uuid& directory) {
    return std::ranges::contains(request.log_dirs, directory);
  };
  if (before == nullptr || std::ranges::all_of(before->log_dirs, present)) return;
  const auto other = [&](BrokerId id) { return id != request.id; };
  view.image->topics().for_each([&](const std::string&, const meta::TopicRef& topic) {
    for (size_t i = 0; i < topic->partitions.size(); ++i) {
      const meta::Partition& p = topic->partitions[i];
      const PartitionId number(static_cast<int32_t>(i));
      if (!present(p.directory_of(request.id)) || view.partition(topic->id, number.v) != nullptr) continue;
      if (std::ranges::any_of(p.isr, other) || std::ranges::any_of(p.elr, other))
        request.unsynced.push_back({topic->id, number});
    }
  });
}

void report_unassigned(const View& view, const PartitionHost& host, control::RegisterBroker& request) {
  std::vector<log::CommitKey> logs = host.found().unopened();
  for (const PartitionRef& p : view.hosted_partitions()) {
    if (p->usage().offsets.log_end > Offset(0)) logs.push_back({p->topic_id(), p->name().partition});
  }
  for (const log::CommitKey& key : logs) {
    const meta::Partition* p = view.image->partition(key.topic_id, key.partition);
    if (p == nullptr || std::ranges::contains(p->replicas, request.id)) continue;
    // The brokers to which the partition was moved may turn out to be restored, too.
    if (p->awaits_comparison() || (request.restored && p->leader == kNoBroker))
      request.unassigned.push_back({key.topic_id, key.partition});
  }
}

}  // namespace

BrokerRegistration::BrokerRegistration(const BrokerEnvironment& env, const BrokerConfig& config,
                                       const ViewPublisher& views, const PartitionHost& host,
                                       MetadataLedger& metadata, const QuorumIdentity& identity,
                                       const Discovery& discovery, ControllerChannel& controller,
                                       Events events)
    : env_(env),
      config_(config),
      views_(views),
      host_(host),
      ledger_(metadata),
      identity_(identity),
      discovery_(discovery),
      controller_(controller),
      events_(std::move(events)),
      hand_over_(*env.control_loop, *env.clock),
      directory_reports_(*env.control_loop,
                         [this](control::AssignDirectories request, DirectoryReports::Done done) {
                           controller_.ask(std::move(request), std::move(done));
                         }) {}

void BrokerRegistration::on_leader(BrokerId leader) {
  const bool known = leader != kNoBroker;
  if (known && !lifecycle_) {
    incarnation_ = env_.random->uuid();
    lifecycle_ = std::make_unique<Lifecycle>(*env_.control_loop, *env_.clock, trace_, config_.node_id,
                                             lifecycle_links());
    if (is_whole_cluster()) {
      // The registration reports what the opening of the partitions has found.
      ledger_.when_published(ledger_.committed(), INT64_MAX, [this] {
        if (!stopping_) register_alone();
      });
    } else {
      lifecycle_->begin();
    }
  }
  if (lifecycle_) lifecycle_->on_controller_changed(known, leader == config_.node_id);
}

// If so, the registration takes no leadership from this broker, as no other broker has a copy of anything.
bool BrokerRegistration::is_whole_cluster() const {
  return identity_.founding().voters.size() == 1 && ledger_.leading() &&
         !has_other_broker(ledger_.controller()->image(), config_.node_id);
}

bool BrokerRegistration::is_registered(const meta::Image& image) const {
  const meta::Broker* self = image.broker(config_.node_id);
  return self != nullptr && self->incarnation == incarnation_ && !incarnation_.is_zero();
}

bool BrokerRegistration::started_from_backup() const {
  return identity_.started_from_backup();
}

bool BrokerRegistration::serves() const {
  if (!lifecycle_ || !lifecycle_->waiting_for().empty()) return false;
  const meta::Broker* self = views_.image().broker(config_.node_id);
  return self != nullptr && !self->fenced && is_registered(views_.image());
}

std::string BrokerRegistration::waiting_for() const {
  return lifecycle_ ? lifecycle_->waiting_for() : "a leader of the metadata log";
}

control::RegisterBroker BrokerRegistration::registration() const {
  control::RegisterBroker request;
  request.id = config_.node_id;
  request.cluster_id = identity_.founding().cluster_id;
  request.incarnation = incarnation_;
  request.endpoints = config_.advertised;
  if (config_.internal) request.endpoints.push_back(*config_.internal);
  request.features = control::supported_features();
  request.rack = config_.rack;
  // Failed directories are left out: other brokers lead the partitions in them and have their records.
  for (const DirectoryInfo& d : host_.data_directories().describe()) {
    if (!d.state->failed() && !d.id.is_zero()) request.log_dirs.push_back(d.id);
  }
  // Other brokers take over the leadership of these partitions, which are then copied from there.
  for (const log::CommitKey& k : host_.damaged()) request.damaged.push_back({k.topic_id, k.partition});
  for (const log::CommitKey& k : host_.unsynced()) request.unsynced.push_back({k.topic_id, k.partition});
  for (const log::CommitKey& k : host_.incomplete()) request.incomplete.push_back({k.topic_id, k.partition});
  report_replicas_not_found(views_.newest(), request);
  request.clean_epoch = host_.data_directories().clean_epoch();
  request.restored = identity_.restored();
  report_unassigned(views_.newest(), host_, request);
  // From the properties file, or the default: values that the cluster sets are the same on every broker.
  const meta::Image no_settings;
  request.min_insync_replicas =
      static_cast<int32_t>(config_.setting_int(no_settings, meta::kMinInsyncReplicas));
  request.retention_defaults = meta::retention_defaults_of(*config_.settings);
  return request;
}

// A node that is the whole quorum is unfenced at once: no other node could serve its partitions.
void BrokerRegistration::register_alone() {
  control::RegisterBroker request = registration();
  request.alone = true;
  request.log_dirs = host_.missing().ids_to_register();
  ledger_.submit(std::move(request), [this](Result<control::RegisterBrokerReply> r) {
    if (!r.ok() || !r->outcome.ok()) {
      events_.on_started(r.ok() ? Error(r->outcome.error, r->outcome.message) : r.error());
      return;
    }
    lease_->hold_until(kNoDeadline, 0);
    lifecycle_->adopt(r->epoch);
    on_registered(r->epoch);
    events_.on_started({});
  });
}

Lifecycle::Links BrokerRegistration::lifecycle_links() {
  Lifecycle::Links links;
  links.register_broker = [this](control::RegisterBroker request, auto done) {
    request.own = ledger_.leading();
    controller_.ask(std::move(request), std::move(done));
  };
  links.heartbeat = [this](control::BrokerHeartbeat request, auto done) {
    request.logs = next_log_reports();
    controller_.heartbeat(std::move(request), std::move(done));
  };
  links.registration = [this] { return registration(); };
  links.published = [this] { return ledger_.published(); };
  links.offline_log_dirs = [this] {
    std::vector<Uuid> offline;
    for (const DirectoryInfo& d : host_.data_directories().describe()) {
      if (d.state->failed() && !d.id.is_zero()) offline.push_back(d.id);
    }
    return offline;
  };
  links.damaged = [this] { return damaged_replicas(); };
  links.interval_ms = [this] { return config_.setting_int(views_.image(), "broker.heartbeat.interval.ms"); };
  links.on_heard = [this](int64_t asked_mono_ms) { on_heard(asked_mono_ms); };
  links.on_registered = [this](BrokerEpoch epoch) { on_registered(epoch); };
  links.on_serving = [this] {
    if (serves()) events_.on_started({});
  };
  links.on_refused = [this](const Error& why) { events_.on_started(why); };
  return links;
}

std::vector<control::DamagedReplica> BrokerRegistration::damaged_replicas() const {
  std::vector<control::DamagedReplica> damaged;
  const auto& states = host_.data_directories().states();
  if (std::ranges::none_of(states, [](const auto& s) { return s->damaged(); })) return damaged;
  for (const PartitionRef& p : views_.newest().hosted_partitions()) {
    if (!p->damaged()) continue;
    const meta::Partition* state = views_.image().partition(p->topic_id(), p->name().partition);
    if (state == nullptr || state->replicas.size() < 2) continue;
    damaged.push_back({{p->topic_id(), p->name().partition}, p->leader_epoch()});
    if (damaged.size() == kDamagedPerBeat) break;
  }
  return damaged;
}

std::vector<control::LogReport> BrokerRegistration::next_log_reports() {
  if (!is_registered(views_.image())) return {};
  return log_reports_.next(views_.newest());
}

// A broker that registered alone sends a heartbeat only if it has something to report.
void BrokerRegistration::report_logs_without_session() {
  control::BrokerHeartbeat heartbeat{config_.node_id, broker_epoch_, ledger_.published()};
  heartbeat.logs = next_log_reports();
  if (heartbeat.logs->empty()) return;
  heartbeat.damaged = damaged_replicas();  // the controller takes every replica that is not listed as healthy
  controller_.heartbeat(std::move(heartbeat), [](const Result<control::BrokerHeartbeatReply>&) {});
}

void BrokerRegistration::on_registered(BrokerEpoch epoch) {
  const bool first = broker_epoch_.v < 0;
  broker_epoch_ = epoch;
  directory_reports_.send(config_.node_id, epoch);
  events_.on_registered(epoch, first);
  if (first) watch_lease();
}

// Extends the session. An answer counts only when everything that the controller had decided by then is
// published here: this broker may have been fenced, and others may lead its partitions.
//
// A controller in this process answers at once, even if the process was stopped for a while and another node
// leads by now. So its answer only counts from the last time at which a majority followed it.
void BrokerRegistration::on_heard(int64_t asked_mono_ms) {
  if (ledger_.leading()) asked_mono_ms = std::min(asked_mono_ms, ledger_.runner().led_until_mono_ms());
  const int64_t session_ms = config_.setting_int(views_.image(), "broker.session.timeout.ms");
  const int64_t silence_ms = session_ms + config_.setting_int(views_.image(), "replica.fetch.wait.max.ms");
  const int64_t until_ms = asked_mono_ms + session_ms;
  const LogIndex index = controller_.answered_at();
  ledger_.when_published(index, session_ms, [this, until_ms, silence_ms, index] {
    const int64_t so_far_ms = lease_->session_ends_mono_ms();
    if (ledger_.published() < index || (so_far_ms != kNoDeadline && until_ms <= so_far_ms)) return;
    lease_->hold_until(until_ms, silence_ms);
  });
}

// A broker that has no session, and leads only partitions that are in doubt, is not named to clients.
void BrokerRegistration::watch_lease() {
  if (stopping_) return;
  env_.control_loop->call_after(kLeaseStepMs, [this] { watch_lease(); });
  if (lifecycle_->adopted() && has_other_broker(views_.image(), config_.node_id))
    lifecycle_->begin_heartbeats();
  if (lifecycle_->adopted()) report_logs_without_session();
  const Now now = env_.clock->now();
  const bool over = lease_->session_over(now.mono_ms);
  if (over != std::exchange(session_over_, over)) {
    if (over) {
      trace_.warn(
          "the controller has not answered within the session timeout; this broker rejects writes that it "
          "cannot commit");
    } else {
      trace_.info("the controller answers again");
    }
  }
  watch_lone_leaders(now.mono_ms);
  bool aside = over;
  if (over) {
    const std::vector<PartitionRef> all = views_.newest().hosted_partitions();
    aside = std::ranges::none_of(all, [&](const PartitionRef& p) {
      return p->role() == partition::Partition::Role::leader && !p->in_doubt(now);
    });
  }
  lease_->set_aside(aside);
}

// An operator can reset the partitions of a broker that seems dead. So a broker that has missed metadata must not
// acknowledge records of which it has the only copy. After a pause, only the controller can tell it that it
// has missed nothing: the other nodes may have restarted, or may not answer.
void BrokerRegistration::watch_lone_leaders(int64_t now_ms) {
  // A longer time between two steps shows that the process did not run.
  const int64_t session_ms = config_.setting_int(views_.image(), "broker.session.timeout.ms");
  const int64_t pause_ms = std::clamp(session_ms - kLeaseStepMs, 2 * kLeaseStepMs, kPauseMsMax);
  if (now_ms - std::exchange(watched_ms_, now_ms) > pause_ms) slept_past_session_ = true;
  if (!lease_->session_over(now_ms)) {
    slept_past_session_ = false;
    missed_index_ = LogIndex(0);
  } else if (const ledger::HelloReply* witness = discovery_.committed_beyond(missed_index_)) {
    missed_index_ = witness->committed;
  }
  lease_->lead_alone_until(slept_past_session_ || is_left_behind() ? INT64_MIN : now_ms + pause_ms);
}

bool BrokerRegistration::is_left_behind() const {
  if (broker_epoch_.v < 0 || !lease_->session_over(env_.clock->now().mono_ms)) return false;
  return ledger_.published() < missed_index_ || !is_registered(views_.image()) ||
         discovery_.successor() != nullptr ||
         (ledger_.failed() && has_other_broker(views_.image(), config_.node_id));
}

void BrokerRegistration::on_applied(const std::vector<Uuid>& topics) {
  hand_over_.on_published();
  log_reports_.on_applied(views_.newest(), topics);
  report_directories(topics);
}

void BrokerRegistration::report_directories(const std::vector<Uuid>& topics) {
  if (!config_.has_peers() || !is_registered(views_.image())) return;
  std::map<std::string, Uuid> ids;
  for (const DirectoryInfo& d : host_.data_directories().describe()) ids[d.path] = d.id;
  for (const Uuid& id : topics) {
    const meta::Topic* topic = views_.image().topic(id);
    const HostedTopic* hosted = views_.newest().hosted_topic(id);
    if (topic == nullptr || hosted == nullptr) continue;
    for (size_t i = 0; i < hosted->partitions.size() && i < topic->partitions.size(); ++i) {
      if (!hosted->partitions[i]) continue;
      const meta::Partition& p = topic->partitions[i];
      if (!std::ranges::contains(p.replicas, config_.node_id)) continue;
      // The controller knows a broker's only directory, unless it still names the lost one that had the last copy.
      const bool follows = p.leader != kNoBroker && p.leader != config_.node_id;
      if (ids.size() == 1 && (!follows || p.directory_of(config_.node_id).is_zero())) continue;
      const Uuid& here = ids[hosted->partitions[i]->directory()];
      if (here.is_zero() || p.directory_of(config_.node_id) == here) continue;
      directory_reports_.note({id, PartitionId(static_cast<int32_t>(i))}, here);
    }
  }
  directory_reports_.send(config_.node_id, broker_epoch_);
}

bool BrokerRegistration::can_leave() const {
  bool others = false;
  views_.image().brokers().for_each([&](BrokerId id, const meta::BrokerRef& b) {
    others = others || (id != config_.node_id && !b->fenced);
  });
  return lifecycle_ && others && !ledger_.failed();
}

void BrokerRegistration::leave(std::function<void()> done) {
  hand_over_.begin(views_.newest().hosted_partitions(), [this, done = std::move(done)]() mutable {
    lifecycle_->leave(kLeaveTimeoutMs, [this, done = std::move(done)]() mutable {
      hand_over_.end();
      done();
    });
  });
}

void BrokerRegistration::stop() {
  hand_over_.stop();
  if (lifecycle_) lifecycle_->stop();
  directory_reports_.stop();
}

}  // namespace millrace::broker
