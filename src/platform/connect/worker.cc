#include "platform/connect/worker.h"

#include "platform/blocking/without_exceptions.h"
#include "platform/connect/config/connector_file.h"
#include "platform/connect/task/pipeline.h"
#include "platform/connect/task/task_limits.h"

namespace millrace::connect {
namespace {

constexpr int64_t kWorkerCallMs = 10'000;
constexpr int64_t kReconcileMs = 500;
constexpr int64_t kProgressReportMs =
    3'000;  // how often a task's activity and lag are written, if they change

}  // namespace

Result<std::unique_ptr<Worker>> Worker::open(std::shared_ptr<const WorkerConfig> shared, Trace trace) {
  const WorkerConfig& config = *shared;
  TRY_ASSIGN(blocking::SessionSetup setup, blocking::SessionSetup::load(config.brokers, kWorkerCallMs));
  setup.options.unknown_topic_grace_ms = 0;  // the topics are missing until they are needed
  OpenJournal offset_file;
  if (config.standalone()) {
    TRY_ASSIGN(offset_file, file_journal(config.offset_file));
  }
  std::unique_ptr<Worker> worker(new Worker(
      config, std::move(trace), std::make_unique<blocking::Session>(std::move(setup)), offset_file));
  worker->config_owner_ = std::move(shared);
  for (const std::string& path : config.connector_files) {
    if (const Status loaded = worker->load_connector_file(path); !loaded.ok())
      return Error(ErrorCode::invalid_config, fmt::format("{}: {}", path, loaded.error().message));
  }
  return worker;
}

Worker::Worker(const WorkerConfig& config, Trace trace, std::unique_ptr<blocking::Session> session,
               const OpenJournal& offset_file)
    : config_(config),
      session_(std::move(session)),
      wakeup_(session_->environment().new_wakeup()),
      memory_(config.sink_bytes_max),
      configs_(
          journal_of(config.config_topic, true, trace),
          {.changed = [this] { wakeup_->notify(); },
           .restart =
               [this](RestartRequest request) {
                 constexpr size_t kRestartsMax = 10'000;
                 const std::lock_guard lock(mutex_);
                 if (restarts_.size() < kRestartsMax) restarts_.push_back(std::move(request));
               },
           .log_level = [this](const auto& logger,
                               const auto& level) { log_levels_.set(logger, level, session_->wall_ms()); }}),
      offsets_(offset_file ? offset_file : journal_of(config.offset_topic, false, trace)),
      statuses_(journal_of(config.status_topic, false, trace)),
      parts_{config, *session_, std::move(trace), configs_, offsets_, log_levels_, memory_} {}

OpenJournal Worker::journal_of(const InternalTopic& topic, bool ordered, const Trace& trace) const {
  return config_.standalone() ? memory_journal() : topic_journal(*session_, topic, ordered, trace);
}

Status Worker::load_connector_file(const std::string& path) {
  TRY_ASSIGN(const ConnectorDefinition definition, read_connector_file(path));
  ConnectorConfig config = ConnectorConfig::read(config_, definition.properties, true);
  TRY(try_plugins(parts_, config, false));
  TRY(config.status());
  if (versions_of_files_.contains(config.name))
    return wrong_setting("name", "another file uses the same connector name");
  TRY(configs_.put(config.name, definition.properties, definition.target));
  versions_of_files_[config.name] = configs_.snapshot()->at(config.name).version;
  return {};
}

void Worker::start(std::string id, bool is_beside_broker) {
  is_beside_broker_ = is_beside_broker;
  id_ = std::move(id);
  thread_ = std::thread([this] { run(); });
}

bool Worker::stop() {
  constexpr int64_t kLastStatusMs = 1'000;
  constexpr int64_t kAfterCancelMs = 15'000;  // leaving a group cannot be cancelled
  const auto await_end = [this](int64_t ms) {
    const int64_t deadline_ms = session_->mono_ms() + ms;
    while (thread_.joinable() && !stopped_ && session_->mono_ms() < deadline_ms)
      std::this_thread::sleep_for(std::chrono::milliseconds(2));
    return !thread_.joinable() || stopped_;
  };
  stopping_ = true;
  wakeup_->notify();
  await_end(config_.stop_timeout_ms + kLastStatusMs);
  session_->cancel();
  for (Journal* journal : {&configs_.journal(), &offsets_.journal(), &statuses_.journal()}) journal->stop();
  if (!await_end(kAfterCancelMs)) {
    for_each_task([this](const TaskId& id, const TaskStatus&, const TaskSignals&) {
      parts_.trace.error("task {}-{} has not stopped; its last records will be repeated", id.connector,
                         id.task);
    });
    return false;
  }
  if (thread_.joinable()) thread_.join();
  return true;
}

std::vector<std::string> Worker::lost_topics() const {
  std::vector<std::string> losses;
  for (const Journal* journal : {&configs_.journal(), &offsets_.journal(), &statuses_.journal()}) {
    if (std::string loss = journal->loss(); !loss.empty()) losses.push_back(std::move(loss));
  }
  return losses;
}

service::Health Worker::health() const {
  using HealthState = service::Health::State;
  if (const auto losses = lost_topics(); !losses.empty()) return {HealthState::degraded, losses.front()};
  if (!configs_.snapshot()) return {HealthState::starting, parts_.configs.journal().loading_reason()};
  const std::lock_guard lock(mutex_);
  for (const auto& [id, slot] : slots_) {
    if (trouble_.empty() && slot.thread && slot.thread->signals().missed > 0)
      return {HealthState::degraded,
              "records were deleted before a sink had stored them; the metric "
              "millrace_connect_task_missed_records_total names the sink"};
    if (trouble_.empty() && slot.thread && slot.thread->signals().status().skipped > 0)
      return {HealthState::degraded,
              "a connector has skipped records, which are in its dead letter topic; `millrace connect list` "
              "names the connector"};
  }
  return {trouble_.empty() ? HealthState::serving : HealthState::degraded, trouble_};
}

bool Worker::is_trusted(const std::string& name, const StoredConnector& connector) const {
  const auto found = versions_of_files_.find(name);
  return found != versions_of_files_.end() && found->second == connector.version;
}

ConnectorConfig Worker::read_config(const std::string& name, const StoredConnector& connector) const {
  return ConnectorConfig::read(config_, *connector.properties, is_trusted(name, connector));
}

ConnectorPlan Worker::plan_of(const std::string& name, const StoredConnector& connector) {
  std::unique_lock lock(mutex_);
  if (const auto known = plans_.find(name);
      known != plans_.end() && known->second.version == connector.version)
    return known->second;
  lock.unlock();
  ConnectorPlan plan{connector.version};
  const Status usable = blocking::without_exceptions([&]() -> Status {
    ConnectorConfig config = read_config(name, connector);
    plan.plugin = config.connector.plugin;
    plan.dead_letter_topic = config.dead_letter_topic();
    plan.secret_keys = config.secret_keys;
    if (config.name != name) config.problems.push_back({"name", "it differs from the key of its record"});
    TRY(try_plugins(parts_, config, false));
    TRY(config.status());
    plan.task_count = config.task_count();
    return {};
  });
  if (!usable.ok()) plan.failure = status_text(usable.error().message);
  lock.lock();
  return plans_[name] = plan;
}

std::map<std::string, ConnectorPlan> Worker::plans() const {
  const std::lock_guard lock(mutex_);
  return plans_;
}

TaskStatus Worker::connector_status(const std::string& name, const StoredConnector& connector) {
  const std::string failure = plan_of(name, connector).failure;
  if (connector.target == TargetState::stopped) return {State::stopped, id_};
  if (connector.target == TargetState::paused) return {State::paused, id_};
  return {failure.empty() ? State::running : State::failed, id_, failure};
}

TaskStatus Worker::slot_status(const Slot& slot) const {
  TaskStatus status = slot.thread ? slot.thread->signals().status() : TaskStatus{State::paused};
  if (slot.thread && slot.thread->signals().stopping())
    status = {.state = slot.restarts ? State::restarting : State::running, .activity = "stopping"};
  status.worker = id_;
  return status;
}

Statuses Worker::status_of(const std::string& name, const StoredConnector& connector) {
  Statuses stored = statuses_.of(name);
  const TaskId whole{name, TaskId::kConnector};
  Statuses out{{whole, connector_status(name, connector)}};
  if (stored.contains(whole)) out[whole].worker = stored[whole].worker;
  const int32_t count = plan_of(name, connector).tasks_in(connector);
  const std::lock_guard lock(mutex_);
  for (TaskId id{name, 0}; id.task < count; ++id.task) {
    const auto own = slots_.find(id);
    TaskStatus& status = out[id] = own == slots_.end() ? stored[id] : slot_status(own->second);
    if (own != slots_.end() && own->second.version != connector.version) status = {State::restarting, id_};
    // A worker outside its group has stopped its tasks, and cannot write that down.
    if (own == slots_.end() && outside_group_ && status.worker == id_) status = {State::unassigned, id_};
    if (status.state != State::unassigned) continue;
    status.activity = !trouble_.empty() ? trouble_
                      : outside_group_  ? "waiting for the brokers: joining group " + config_.group
                                        : "waiting for a worker";
  }
  return out;
}

void Worker::for_each_task(
    const std::function<void(const TaskId&, const TaskStatus&, const TaskSignals&)>& visit) const {
  const TaskSignals paused;
  const std::lock_guard lock(mutex_);
  for (const auto& [id, slot] : slots_)
    visit(id, slot_status(slot), slot.thread ? slot.thread->signals() : paused);
}

void Worker::run() {
  const auto guarded = [this](const auto& work) {
    const Status worked = blocking::without_exceptions([&] {
      work();
      return Status();
    });
    if (!worked.ok()) parts_.trace.error("{}", worked.error().message);
  };
  for (; !stopping_; wakeup_->wait(kReconcileMs)) {
    if (const auto connectors = configs_.snapshot()) guarded([&] { reconcile(*connectors); });
  }
  guarded([this] { stop_tasks(); });
  verifications_.stop();
  stopped_ = true;
}

void Worker::reconcile(const Connectors& connectors) {
  apply_restarts();
  TaskSet wanted;
  std::set<std::string> unusable;
  for (const auto& [name, connector] : connectors) {
    const ConnectorPlan plan = plan_of(name, connector);
    for (int32_t task = 0; task < plan.tasks_in(connector); ++task) wanted.insert({name, task});
    if (!plan.failure.empty() && connector.target != TargetState::stopped) unusable.insert(name);
  }
  if (!group_ && !config_.standalone() && !connectors.empty())
    group_ = std::make_unique<WorkerGroup>(*session_, config_, id_, [this] { wakeup_->notify(); });
  TaskSet running;
  for (const auto& [id, slot] : slots_) running.insert(id);
  const WorkerGroup::View view =
      group_ ? group_->update(wanted, running) : WorkerGroup::View{wanted, 0, config_.standalone(), {id_}};
  {
    const std::lock_guard lock(mutex_);
    std::erase_if(plans_, [&](const auto& plan) { return !connectors.contains(plan.first); });
    if (trouble_ != view.trouble && !view.trouble.empty()) parts_.trace.warn("{}", view.trouble);
    trouble_ = view.trouble;
    outside_group_ = !config_.standalone() && (!group_ || view.generation < 0);
  }
  TaskSet mine = view.assigned;
  // The leader may have a plug-in or a file that this worker lacks. The task then starts, and fails with the reason.
  std::erase_if(mine,
                [&](const TaskId& id) { return !wanted.contains(id) && !unusable.contains(id.connector); });
  if (adjust_tasks(connectors, mine)) wakeup_->notify();  // the group may wait for the task that has ended
  if (group_ || config_.standalone()) report(connectors, wanted, view);
}

void Worker::apply_restarts() {
  const std::lock_guard lock(mutex_);
  for (const RestartRequest& request : std::exchange(restarts_, {})) {
    if (!request.task) plans_.erase(request.connector);  // a file that its settings refer to may exist now
    for (auto& [id, slot] : slots_) {
      const bool is_meant = request.task ? id.task == *request.task : request.include_tasks;
      if (id.connector == request.connector && is_meant && slot.thread &&
          (!request.only_failed || slot_status(slot).state == State::failed))
        slot.restarts = true;
    }
  }
}

bool Worker::adjust_tasks(const Connectors& connectors, const TaskSet& mine) {
  const std::lock_guard lock(mutex_);
  const size_t released = std::erase_if(slots_, [&](auto& entry) {
    Slot& slot = slots_.at(entry.first);  // `entry` is constant
    const StoredConnector* connector =
        mine.contains(entry.first) ? &connectors.at(entry.first.connector) : nullptr;
    const bool fits = connector != nullptr && connector->version == slot.version && !slot.restarts &&
                      (connector->target == TargetState::started) == (slot.thread != nullptr);
    if (!slot.thread) return !fits;
    if (fits && !slot.eviction.ok()) {
      slot.thread->stop();
      if (slot.thread->ended())
        slot.thread = make_thread(entry.first, *connector, std::exchange(slot.eviction, {}));
      return false;
    }
    // A task that has failed stays, as its status does, until it is restarted.
    if (fits && !slot.thread->signals().stopping()) return false;
    slot.thread->stop();
    return slot.thread->ended();
  });
  evict_if_memory_is_short();
  std::vector<TaskId> due;
  for (const TaskId& id : mine) {
    if (slots_.contains(id)) continue;
    const StoredConnector& connector = connectors.at(id.connector);
    if (connector.target == TargetState::started)
      due.push_back(id);
    else
      slots_.emplace(id, Slot{nullptr, connector.version});
  }
  if (!due.empty()) start_tasks(connectors, std::move(due));
  return released > 0;
}

void Worker::start_tasks(const Connectors& connectors, std::vector<TaskId> ids) {
  // Each connector's first task goes first, so that one with many tasks does not keep the others from starting.
  std::ranges::stable_sort(ids, {}, &TaskId::task);
  const auto is_running = [](const auto& entry) {
    return entry.second.thread && !entry.second.thread->ended();
  };
  TaskAllowance allowance =
      allow_tasks(std::ssize(ids), std::ranges::count_if(slots_, is_running), is_beside_broker_);
  for (const TaskId& id : ids) {
    const StoredConnector& connector = connectors.at(id.connector);
    const Status admission = allowance.count-- > 0 ? Status() : allowance.refusal;
    slots_.emplace(id, Slot{make_thread(id, connector, admission), connector.version});
  }
}

std::unique_ptr<TaskThread> Worker::make_thread(const TaskId& id, const StoredConnector& connector,
                                                const Status& admission) {
  if (admission.ok())
    parts_.trace.info("starting task {}-{}", id.connector, id.task);
  else
    parts_.trace.error("task {}-{} has failed: {}", id.connector, id.task, admission.error().message);
  return std::make_unique<TaskThread>(
      parts_, id.task, connector, is_trusted(id.connector, connector), [this] { wakeup_->notify(); },
      admission);
}

// The allocator cannot tell whose memory it is. So a quarter of the tasks of the connector with the most tasks end, or
// of the newest one among equals, and the next round measures again.
void Worker::evict_if_memory_is_short() {
  std::map<std::string_view, std::vector<Slot*>> running;
  for (auto& [id, slot] : slots_) {
    if (!slot.eviction.ok()) return;
    if (slot.thread && !slot.thread->ended()) running[id.connector].push_back(&slot);
  }
  const Status memory = running.empty() ? Status() : check_memory();
  if (memory.ok()) return;
  const std::vector<Slot*>& largest = std::ranges::max_element(running, {}, [](const auto& entry) {
                                        return std::pair(entry.second.size(), entry.second.front()->version);
                                      })->second;
  for (Slot* slot : std::span(largest).last((largest.size() + 3) / 4)) {
    slot->eviction = memory;
    slot->thread->stop();
  }
}

// Removes the statuses of this worker's tasks from `stored`.
void Worker::report_own_tasks(Statuses& stored, std::vector<Journal::Entry>& entries, int32_t generation) {
  auto topics = statuses_.topics();
  const int64_t now_ms = session_->mono_ms();
  const std::lock_guard lock(mutex_);
  for (auto& [id, slot] : slots_) {
    const TaskStatus before = stored[id];
    stored.erase(id);
    const TaskStatus status = slot_status(slot);
    const bool is_urgent = status.state != before.state || status.worker != before.worker;
    if (status != before && (is_urgent || now_ms - slot.reported_ms >= kProgressReportMs)) {
      entries.push_back(StatusStore::entry(id, status, generation));
      slot.reported_ms = now_ms;
    }
    if (!slot.thread || !config_.tracks_topics || slot.thread->signals().stopping()) continue;
    for (const std::string& topic : slot.thread->signals().take_topics()) {
      if (topics[id.connector].insert(topic).second)
        entries.push_back(StatusStore::topic_entry(id, topic, session_->wall_ms()));
    }
  }
}

// Each status has one writer: the worker that it names, or the leader if that worker is gone. A write that comes too
// late is noticed and corrected by the next round of the rightful writer.
void Worker::report(const Connectors& connectors, const TaskSet& wanted, const WorkerGroup::View& view) {
  if (!statuses_.loaded() || view.generation < 0) return;
  if (status_write_.valid() && status_write_.wait_for(std::chrono::seconds(0)) != std::future_status::ready)
    return;
  std::vector<Journal::Entry> entries;
  Statuses stored = statuses_.all();
  report_own_tasks(stored, entries, view.generation);
  for (const auto& [name, connector] : connectors) {
    const TaskId whole{name, TaskId::kConnector};
    const TaskStatus status = connector_status(name, connector);
    if (view.leads && stored[whole] != status)
      entries.push_back(StatusStore::entry(whole, status, view.generation));
    stored.erase(whole);
  }
  for (const auto& [id, status] : stored) {
    if (view.of_namesakes.contains(id)) continue;
    if (status.worker != id_ && !(view.leads && !view.workers.contains(status.worker))) continue;
    if (!wanted.contains(id)) {
      if (view.leads || id.task != TaskId::kConnector)
        entries.push_back(StatusStore::entry(id, {}, view.generation));
    } else if (status.state != State::unassigned) {
      entries.push_back(
          StatusStore::entry(id, TaskStatus{State::unassigned, status.worker}, view.generation));
    }
  }
  for (const auto& [connector, topics] : statuses_.topics()) {
    if (!view.leads || connectors.contains(connector)) continue;
    for (const std::string& topic : topics)
      entries.push_back(StatusStore::topic_entry({connector}, topic, {}));
  }
  if (entries.empty()) return;
  status_write_ = std::async(std::launch::async, &Worker::write_statuses, this, std::move(entries));
}

void Worker::write_statuses(const std::vector<Journal::Entry>& entries) {
  const Status written = statuses_.journal().append(entries);
  if (uint64_t held_back = 0;
      !written.ok() && !stopping_ && report_failures_.admit(session_->mono_ms(), held_back))
    parts_.trace.warn("cannot write the status of tasks: {} ({})", written.error().message,
                      error_name(written.code()));
}

void Worker::stop_tasks() {
  std::vector<Journal::Entry> entries;
  for (const auto& [id, slot] : slots_)
    entries.push_back(StatusStore::entry(id, TaskStatus{State::unassigned, id_}, -1));
  for (adjust_tasks({}, {}); !slots_.empty(); adjust_tasks({}, {})) wakeup_->wait(20);
  if (status_write_.valid()) status_write_.wait();
  if (!entries.empty()) (void)statuses_.journal().append(entries);  // else the next leader does it
  group_.reset();
}

}  // namespace millrace::connect
