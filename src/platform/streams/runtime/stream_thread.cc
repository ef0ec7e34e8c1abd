#include "platform/streams/runtime/stream_thread.h"

#include <algorithm>

#include "platform/blocking/session.h"
#include "platform/blocking/without_exceptions.h"
#include "platform/streams/runtime/task_group.h"
#include "platform/streams/runtime/task_set.h"
#include "platform/streams/state/state_directory.h"

namespace millrace::streams {
namespace {

constexpr size_t kFailuresKept = 10;
constexpr int64_t kSleepMaxMs = 60'000;
constexpr int64_t kBackOffMinMs = 100;
constexpr int64_t kBackOffTemporaryMs = 2'000;
constexpr int64_t kBackOffMaxMs = 60'000;
constexpr int64_t kTransactionMaxMs = 900'000;  // the brokers' default for transaction.max.timeout.ms

/// The tasks have moved or the transaction has timed out, typically after the process stood still.
bool is_fencing(ErrorCode code) {
  return code == ErrorCode::illegal_generation || code == ErrorCode::unknown_member_id ||
         code == ErrorCode::rebalance_in_progress || code == ErrorCode::producer_fenced ||
         code == ErrorCode::invalid_producer_epoch || code == ErrorCode::invalid_producer_id_mapping;
}

}  // namespace

StreamThread::StreamThread(const blocking::Session& parent, Instance& instance, int64_t number)
    : parent_(parent),
      instance_(instance),
      name_(fmt::format("{}-{}", instance.id, number)),
      wakeup_(parent.environment().new_wakeup()),
      ended_(parent.environment().new_wakeup()),
      session_(parent.sibling()),
      thread_(parent.environment().start_thread("stream", [this] { run(); })) {}

StreamThread::~StreamThread() {
  cancel();
}

void StreamThread::cancel() {
  ASSERT(instance_.stopping);
  const std::lock_guard lock(session_mutex_);
  session_->cancel();
}

// An attempt that ends, with or without an error, drops all that is not committed. The next one gets a new
// session, because the old one may have been cancelled.
void StreamThread::run() {
  Status outcome;
  while (!instance_.stopping) {
    outcome = blocking::without_exceptions([this] { return attempt(); });
    if (instance_.stopping) outcome = {};
    if (!outcome.ok()) record_failure(outcome.error());
    if (instance_.options.transient || instance_.stopping) break;
    instance_.count(&ApplicationStatus::restarts);
    {
      std::unique_ptr<blocking::Session> other = parent_.sibling();  // the old one ends without the lock
      const std::lock_guard lock(session_mutex_);
      session_.swap(other);
    }
    if (!outcome.ok()) back_off(outcome.code());
  }
  state_ = outcome.ok() ? ApplicationState::stopped : ApplicationState::error;
  if (instance_.options.transient) {
    const Status removed = instance_.directory.remove_application(instance_.topology->application_id);
    if (!removed.ok()) record_failure(removed.error());
    if (instance_.events.on_ended) instance_.events.on_ended(outcome);
  }
  ended_->notify();
}

Status StreamThread::attempt() {
  set_state(ApplicationState::rebalancing);
  TRY_ASSIGN(const TopicLayout layout,
             TopicLayout::establish(*session_, *instance_.topology, instance_.options));
  TRY(fix_start_offsets(layout));
  std::unique_ptr<TaskGroup> group;  // is left after the tasks are closed
  TaskSet tasks(*session_, instance_, layout, *wakeup_, name_);
  if (instance_.options.transient) return run_alone(tasks, layout);
  // Before a task is opened, which would delete its files: they may be the last copy.
  TRY(layout.check_committed_offsets(*session_, *instance_.topology));
  // Before joining, because offsets can only be reset in a group without members.
  TRY(layout.check_offsets_not_lost(*session_, *instance_.topology));
  group = std::make_unique<TaskGroup>(*session_, instance_, layout, *wakeup_, name_, tasks.holdings());
  tasks.outbox().require_lease([&group] { return group->has_lease(); });
  const Status outcome = run_in_group(tasks, *group, layout);
  if (outcome.code() == ErrorCode::invalid_transaction_timeout)  // the brokers allow less than was tried
    instance_.transaction_timeout_ms = instance_.options.transaction_timeout_ms;
  if (!outcome.ok()) allow_for_long_transaction(tasks.outbox().transaction_age_ms());
  TRY(group->status());  // the reason of a cancelled request
  return outcome;
}

// Fixes once for all threads and attempts where "latest" is. If each task looked when it starts, a rebalance
// or a restart before the first commit would skip records.
Status StreamThread::fix_start_offsets(const TopicLayout& layout) {
  if (const std::lock_guard lock(instance_.mutex); instance_.first_ends) return {};
  const Topology& topology = *instance_.topology;
  client::Partitions external;
  for (const TaskId task : layout.tasks) {
    for (const client::TopicPartition& where : layout.inputs(topology, task)) {
      if (topology.topics[*topology.find_topic(where.topic)].role == TopicRole::external)
        external.push_back(where);
    }
  }
  TRY_ASSIGN(Offsets ends, end_offsets(*session_, external, true));
  const auto& starts = instance_.options.start_offsets;
  for (auto& [where, end] : ends) {
    if (starts.empty()) break;
    const Uuid& id = layout.ids[*topology.find_topic(where.topic)];
    const auto given = starts.find(ApplicationOptions::start_key(where.topic, id));
    const auto partition = static_cast<size_t>(where.partition);
    const bool listed = given != starts.end() && partition < given->second.size();
    end = listed ? std::min(end, given->second[partition]) : 0;
  }
  {
    const std::lock_guard lock(instance_.mutex);
    if (instance_.first_ends) return {};
    instance_.first_ends = std::move(ends);
    instance_.first_topic_ids = layout.ids;
  }
  if (instance_.events.on_started) instance_.events.on_started();
  return {};
}

Status StreamThread::run_alone(TaskSet& tasks, const TopicLayout& layout) {
  TRY(tasks.assign({}, {.active = layout.tasks}));
  set_state(ApplicationState::running);
  while (!instance_.stopping) {
    TRY_ASSIGN(const int64_t due_ms, tasks.step());
    if (tasks.at_end()) return tasks.commit();
    wakeup_->wait(std::min(due_ms - session_->mono_ms(), kSleepMaxMs));
  }
  return {};
}

Status StreamThread::run_in_group(TaskSet& tasks, TaskGroup& group, const TopicLayout& layout) {
  const ApplicationOptions& options = instance_.options;
  int64_t purge_due_ms = session_->mono_ms() + options.purge_interval_ms;
  int64_t check_due_ms = session_->mono_ms() + options.metadata_age_ms;
  bool joining = true;
  while (!instance_.stopping) {
    TRY(group.status());
    bool outdated = false;
    if (std::optional<GroupAssignment> assignment = group.take_assignment()) {
      TRY(tasks.assign(assignment->identity, assignment->tasks));
      outdated = !publish(std::move(*assignment), layout);
      joining = false;
    }
    if (joining) {
      wakeup_->wait(kSleepMaxMs);
      continue;
    }
    TRY_ASSIGN(const int64_t step_due_ms, tasks.step());
    if (failures_ > 0 && tasks.works()) failures_ = 0;
    // A standby that has caught up can become active only in a new rebalance (KIP-441).
    joining = outdated || group.rebalance_begun() || tasks.warmed_up();
    set_state(tasks.running() && !joining ? ApplicationState::running : ApplicationState::rebalancing);
    if (joining) {
      // The tasks may move, and their next owner continues from the committed offsets.
      TRY(tasks.commit());
      group.rejoin(tasks.holdings());
      continue;
    }
    const int64_t now = session_->mono_ms();
    if (now >= purge_due_ms) {
      tasks.purge();
      purge_due_ms = now + options.purge_interval_ms;
    }
    if (now >= check_due_ms || tasks.outgrown()) {
      // A replay from an old checkpoint would miss the tombstones that compaction has removed.
      TRY(tasks.commit(Checkpoint::now));
      remove_unused_state(layout);
      TRY_ASSIGN(const TopicLayout current, TopicLayout::establish(*session_, *instance_.topology, options));
      // Partitions were added or a topic was created again: the next attempt has the new layout.
      if (current != layout || tasks.outgrown()) return {};
      check_due_ms = session_->mono_ms() + options.metadata_age_ms;
    }
    wakeup_->wait(std::min({step_due_ms, purge_due_ms, check_due_ms}) - now);
  }
  return tasks.commit(Checkpoint::now);
}

// False if the assignment does not fit this member's layout or endpoint. The member then joins again.
bool StreamThread::publish(GroupAssignment assignment, const TopicLayout& layout) {
  instance_.trace.info("{}: generation {}, {} active and {} standby tasks", assignment.identity.group,
                       assignment.identity.generation, assignment.tasks.active.size(),
                       assignment.tasks.standby.size());
  if (assignment.hosts.size() != layout.tasks.size()) return false;
  for (const TaskId task : assignment.tasks.active) {
    if (assignment.hosts[task].active != instance_.options.endpoint) return false;
  }
  for (const TaskId task : assignment.tasks.standby) {
    if (!std::ranges::contains(assignment.hosts[task].standbys, instance_.options.endpoint)) return false;
  }
  std::erase_if(assignment.hosts,
                [&](const auto& entry) { return layout.lacks_state(*instance_.topology, entry.first); });
  const std::lock_guard lock(instance_.mutex);
  instance_.hosts = std::move(assignment.hosts);
  ++instance_.status.rebalances;
  return true;
}

// One record can cause more results than fit into a transaction, for example when it closes a million windows. A
// single timeout proves nothing: the process may have stood still.
void StreamThread::allow_for_long_transaction(int64_t age_ms) {
  const int64_t timeout_ms = instance_.transaction_timeout_ms;
  const bool before = std::exchange(transaction_expired_, age_ms >= timeout_ms);
  if (!before || !transaction_expired_ || failures_ == 0 || timeout_ms >= kTransactionMaxMs) return;
  instance_.transaction_timeout_ms = std::min(2 * timeout_ms, kTransactionMaxMs);
  instance_.trace.warn("{}: a transaction has timed out again; the next ones may take {} ms",
                       instance_.topology->application_id, instance_.transaction_timeout_ms.load());
}

void StreamThread::remove_unused_state(const TopicLayout& layout) {
  const std::string& application = instance_.topology->application_id;
  const std::vector<std::string> on_disk = instance_.directory.tasks(application);
  const int64_t now = session_->mono_ms();
  for (const TaskId task : layout.tasks) {
    if (const std::lock_guard lock(instance_.mutex);
        instance_.tasks.contains(task) || !std::ranges::contains(on_disk, task.name())) {
      unused_since_ms_.erase(task);
      continue;
    }
    if (now - unused_since_ms_.emplace(task, now).first->second >= instance_.options.cleanup_delay_ms)
      (void)instance_.directory.remove_task(application, task.name());  // the next check tries again
  }
}

// An error stays visible through the following attempts, until one of them works (TaskSet::works()).
void StreamThread::set_state(ApplicationState next) {
  if (state_ != ApplicationState::error || failures_ == 0) state_ = next;
}

void StreamThread::record_failure(const Error& why) {
  instance_.trace.warn("{}: {} ({})", instance_.topology->application_id, why.message, error_name(why.code));
  // One fencing is a normal effect of a rebalance, and is not shown as a failure.
  if (++failures_ == 1 && is_fencing(why.code)) return set_state(ApplicationState::rebalancing);
  const std::lock_guard lock(instance_.mutex);
  auto& kept = instance_.status.failures;
  if (kept.size() == kFailuresKept) kept.erase(kept.begin());
  kept.push_back({session_->wall_ms(), why});
  state_ = ApplicationState::error;
}

void StreamThread::back_off(ErrorCode why) {
  const int64_t limit_ms = client::is_temporary(why) || is_fencing(why) ? kBackOffTemporaryMs : kBackOffMaxMs;
  int64_t pause_ms = std::min(kBackOffMinMs << std::min(failures_ - 1, 10), limit_ms);
  if (why == ErrorCode::fenced_instance_id) pause_ms = kBackOffMaxMs;  // two processes would fence each other
  const int64_t until_ms = session_->mono_ms() + pause_ms;
  while (!instance_.stopping && session_->mono_ms() < until_ms) wakeup_->wait(until_ms - session_->mono_ms());
}

}  // namespace millrace::streams
