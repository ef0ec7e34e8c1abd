#include "platform/streams/runtime/task_set.h"

#include <algorithm>

#include "client/admin/topics/records.h"
#include "platform/blocking/session.h"
#include "platform/streams/state/state_directory.h"

namespace millrace::streams {
namespace {

constexpr int64_t kTurnMs = 10;          // of one task
constexpr int64_t kStartAgainMs = 50;    // while the previous owner of a task has not finished
constexpr int64_t kTablesAskedMs = 50;   // at least, between two looks at the ends of the joined tables
constexpr int64_t kRetryWaitMs = 1'000;  // for the tasks downstream of one that is about to fail again
constexpr int64_t kIdleFlushMs = 100;    // caches hold no results back once the inputs pause for this long
constexpr size_t kTaskCacheBytesMin = 1 << 20;
constexpr size_t kLocalBytesMax = 4 << 20;  // repartitioned records of a transient application
// Once the state exceeds a cache, fetches are so many times larger: the more keys are read together, the less each costs.
constexpr int32_t kReadAheadFetchScale = 4;

}  // namespace

TaskSet::TaskSet(blocking::Session& session, Instance& instance, const TopicLayout& layout, Wakeup& wakeup,
                 const std::string& name)
    : session_(session),
      instance_(instance),
      options_(instance.options),
      layout_(layout),
      wakeup_(wakeup),
      outbox_(session, instance, layout, wakeup, name) {
  client::ConsumerOptions options;
  options.fetch_bytes_max = 1 << 20;
  options.partition_bytes_max = 256 << 10;
  options.buffered_bytes_max = 2 << 20;
  options.views_max = 16;
  options.read_committed = true;
  options.start = client::StartAt::beginning;
  options.on_fetched = [this] { wakeup_.notify(); };
  consumer_ = std::make_unique<client::Consumer>(session.client(), std::move(options));
}

TaskSet::~TaskSet() {
  session_.on_loop([this] { consumer_.reset(); });
}

Status TaskSet::assign(const client::GroupIdentity& member, const MemberTasks& tasks) {
  ASSERT(!processed_);
  // In a generation that this member has missed, another one may have run its tasks.
  const bool continuous =
      member.member_id == member_.member_id && int64_t{member.generation} - member_.generation <= 1;
  member_ = member;
  assigned_ = tasks;
  for (auto at = tasks_.begin(); at != tasks_.end();) {
    OpenTask& task = *at->second;
    const bool active = tasks.active.contains(at->first);
    // A standby that becomes active stays open. An active task that becomes a standby is closed and opened
    // again, because promote() cannot be undone.
    if (task.promoted() ? active && continuous : active || tasks.standby.contains(at->first)) {
      ++at;
      continue;
    }
    TRY(task.committed(Checkpoint::now, session_.wall_ms()));
    for (const auto* feeds : {&task.inputs(), &task.changelogs()}) {
      for (const TaskFeed& feed : *feeds) closed_feeds_.push_back(feed.where);
    }
    at = tasks_.erase(at);
  }
  // The next step() opens the new tasks and promotes the active ones.
  start_due_ms_ = 0;
  return outbox_.open();
}

// Runs again every kStartAgainMs until each assigned task is open and each active one is promoted. A task may
// have to wait for another thread to close it, or for the transaction of its previous owner to end.
Status TaskSet::start_tasks() {
  TaskIds all = assigned_.active;
  all.insert(assigned_.standby.begin(), assigned_.standby.end());
  const int64_t stateful = std::ranges::count_if(
      all, [this](TaskId id) { return !instance_.topology->sub_topologies[id.sub_topology].stores.empty(); });
  const auto share =
      static_cast<size_t>(options_.state_cache_bytes() / options_.threads / std::max<int64_t>(1, stateful));
  std::set<client::TopicPartition> inputs;
  client::Partitions changelogs;
  for (const TaskId id : all) {
    if (!tasks_.contains(id)) {
      auto opened = OpenTask::open(instance_, layout_, outbox_, id);
      if (opened.code() == ErrorCode::already_exists) continue;
      TRY_ASSIGN(tasks_[id], std::move(opened));
    }
    OpenTask& task = *tasks_[id];
    task.set_cache_bytes(std::max(share, kTaskCacheBytesMin));
    if (task.promoted()) continue;
    for (const TaskFeed& log : task.changelogs()) changelogs.push_back(log.where);
    if (!assigned_.active.contains(id)) continue;
    for (const TaskFeed& input : task.inputs()) inputs.insert(input.where);
  }
  // Before the offsets: a task commits that records have expired, and then deletes them.
  TRY_ASSIGN(Offsets starts, start_offsets(session_, changelogs));
  TRY_ASSIGN(const client::GroupOffsets committed, stable_offsets(inputs));
  client::Partitions unread;
  for (const auto& [where, at] : committed) {
    if (at.offset < 0) unread.push_back(where);
  }
  const bool first_start = !unread.empty();
  if (first_start) {
    TRY(layout_.check_offsets_not_lost(session_, *instance_.topology));
    TRY_ASSIGN(Offsets of_inputs, start_offsets(session_, unread));
    starts.merge(of_inputs);
  }
  // After the offsets, so that the ends include all that the previous owner has committed.
  TRY_ASSIGN(const Offsets ends, end_offsets(session_, changelogs, false));
  // Offsets are asked for by name. Those of a new, empty changelog would complete a restoration at once.
  if (!options_.transient && !(inputs.empty() && changelogs.empty()))
    TRY(layout_.check_current(session_, *instance_.topology));
  TRY(check_within_inputs(committed));
  bool complete = tasks_.size() == all.size();
  for (const auto& [id, task] : tasks_) {
    if (task->promoted()) continue;
    const bool active = assigned_.active.contains(id);
    if (active) TRY(task->check_changelog_ends(committed, ends));
    TRY(task->follow_changelogs(ends, active ? TaskRole::restoring : TaskRole::standby, session_.wall_ms()));
    if (!active) continue;
    const auto stable = [&](const TaskFeed& input) {
      return options_.transient || committed.contains(input.where);
    };
    if (std::all_of(task->inputs().begin(), task->inputs().end(), stable))
      TRY(task->promote(committed, starts, ends));
    complete = complete && task->promoted();
  }
  if (first_start) {
    TRY(commit());       // the start offsets, for the next owner and for the check above
    commit_due_ms_ = 0;  // the first results do not wait for an interval
  }
  tables_due_ms_ = 0;
  start_due_ms_ = complete ? INT64_MAX : session_.mono_ms() + kStartAgainMs;
  return {};
}

// The mark is committed with the offset. Without it the error would vanish once the input has grown past that
// offset again, and the new records before it would be skipped silently.
Status TaskSet::check_within_inputs(const client::GroupOffsets& committed) {
  client::Partitions read;
  for (const auto& [where, at] : committed) {
    if (at.offset > 0) read.push_back(where);
  }
  TRY_ASSIGN(const Offsets ends, end_offsets(session_, read, false));
  for (const auto& [where, end] : ends) {
    const client::CommittedOffset& at = committed.at(where);
    const bool marked = at.metadata.starts_with(kBeyondEndMark);
    if (!marked && at.offset <= end) continue;
    // Not in the transaction, which may have the output of other tasks.
    const auto mark = [&](client::Done<void> done) {
      client::commit_offsets(session_.client(), member_, {{where, at.offset}}, 0,
                             [done](const auto& result) { done(client::status_of_commit(result)); },
                             client::Purpose::group, {{where, std::string(kBeyondEndMark) + at.metadata}});
    };
    if (!marked) TRY(session_.wait<void>(mark));
    return offset_beyond_end(*instance_.topology, where, at.offset);
  }
  return {};
}

// Leaves out the partitions whose offset is part of an open transaction.
Result<client::GroupOffsets> TaskSet::stable_offsets(const std::set<client::TopicPartition>& partitions) {
  if (options_.transient || partitions.empty()) return client::GroupOffsets{};
  const auto request = [&](client::Done<client::GroupOffsets> done) {
    client::fetch_committed(session_.client(), member_.group, partitions, 0, std::move(done), true);
  };
  TRY_ASSIGN(client::GroupOffsets found, session_.wait<client::GroupOffsets>(request));
  std::erase_if(found, [](const auto& entry) { return is_retriable(entry.second.error); });
  for (const auto& [where, at] : found) {
    if (at.error != ErrorCode::none)
      return Error(at.error,
                   fmt::format("the committed offset of {} cannot be read", client::to_string(where)));
  }
  return found;
}

void TaskSet::update_consumer() {
  client::Partitions removed = std::exchange(closed_feeds_, {});
  Offsets added;
  const auto update = [&](TaskFeed& feed, bool wanted) {
    const bool needed = wanted && feed.next < feed.stop;
    if (needed && !feed.fetched) added[feed.where] = feed.next;
    if (!needed && feed.fetched) removed.push_back(feed.where);
    feed.fetched = needed;
  };
  for (const auto& [id, task] : tasks_) {
    for (TaskFeed& log : task->changelogs()) update(log, true);
    // Already during the restoration: later the inputs would have to wait for the fetch in flight.
    for (TaskFeed& input : task->inputs())
      update(input, task->promoted() && !(options_.transient && input.repartition));
  }
  if (!removed.empty() || !added.empty()) session_.on_loop([&] { consumer_->reassign(removed, added); });
}

Status TaskSet::take_fetched() {
  client::Partitions partitions;
  std::vector<std::pair<OpenTask*, TaskFeed*>> feeds;
  for (const auto& [id, task] : tasks_) {
    task->activate();
    for (TaskFeed& feed : task->active() ? task->inputs() : task->changelogs()) {
      // An input gets records only when its queue is empty. The consumer's buffer therefore limits the
      // memory.
      if (!feed.fetched || task->queued_bytes(feed) > 0) continue;
      partitions.push_back(feed.where);
      feeds.emplace_back(task.get(), &feed);
    }
  }
  if (partitions.empty()) return {};
  const auto take = [&](const auto& done) {
    for (const auto& [task, feed] : feeds) {  // the consumer would continue at the old topic's offset
      const client::TopicInfo* topic = session_.client().view().topic(feed->where.topic);
      if (topic != nullptr && topic->id != feed->topic_id)
        return done(
            Error(ErrorCode::unknown_topic_id, fmt::format("topic {} was created again", feed->where.topic)));
    }
    done(consumer_->take_fetched(partitions));
  };
  TRY_ASSIGN(auto fetched, session_.wait<std::vector<client::FetchedPartition>>(take));
  for (size_t i = 0; i < feeds.size(); ++i) {
    const auto [task, feed] = feeds[i];
    if (fetched[i].next_offset != feed->next) wakeup_.notify();  // the next step may activate the task
    if (task->active()) {
      TRY(task->add(*feed, std::move(fetched[i])));
    } else {
      TRY(task->restore(*feed, fetched[i], session_.wall_ms()));
    }
  }
  return {};
}

// In a transient application no broker buffers the repartitioned records. While too many of them are queued,
// only the tasks that consume them get a turn.
Result<bool> TaskSet::process() {
  const auto local_bytes = [](OpenTask& task) {
    size_t bytes = 0;
    for (const TaskFeed& input : task.inputs())
      bytes += input.repartition && !input.fetched ? task.queued_bytes(input) : 0;
    return bytes;
  };
  size_t backlog = 0;
  for (const auto& [id, task] : tasks_) backlog += local_bytes(*task);
  bool progress = false;
  for (const auto& [id, task] : tasks_) {
    if (backlog > kLocalBytesMax && local_bytes(*task) == 0) continue;
    TRY_ASSIGN(const bool some, take_turn(*task));
    progress = progress || some;
  }
  if (progress || backlog <= kLocalBytesMax || tables_due_ms_ == INT64_MAX) return progress;
  // The backlog waits for a table.
  for (const auto& [id, task] : tasks_) {
    if (!reads_only_a_table(instance_, instance_.topology->sub_topologies[id.sub_topology])) continue;
    TRY_ASSIGN(const bool some, take_turn(*task));
    progress = progress || some;
  }
  return progress;
}

Result<bool> TaskSet::take_turn(OpenTask& task) {
  if (!task.active()) return false;
  bool progress = false;
  const int64_t began_ms = session_.mono_ms();
  for (int64_t now = began_ms; now < began_ms + kTurnMs && !instance_.paused; now = session_.mono_ms()) {
    TRY_ASSIGN(const bool some, task.process(now));
    progress = progress || some;
    if (!some || task.full()) break;
  }
  return progress;
}

Status TaskSet::dispatch() {
  TRY(outbox_.dispatch());
  for (const client::FetchedBatch& batch : outbox_.take_local()) {
    for (size_t sub = 0; sub < instance_.topology->sub_topologies.size(); ++sub) {
      const auto reader = tasks_.find({sub, batch.where.partition});
      if (reader == tasks_.end()) continue;
      for (TaskFeed& input : reader->second->inputs()) {
        if (input.where == batch.where)
          TRY(reader->second->add(input, {{batch}, batch.next_offset(), batch.next_offset()}));
      }
    }
    wakeup_.notify();
  }
  return {};
}

Result<int64_t> TaskSet::step() {
  if (session_.mono_ms() >= start_due_ms_) TRY(start_tasks());
  update_consumer();
  TRY(take_fetched());
  for (const auto& [id, task] : tasks_) {
    if (!task->await_tables_again()) continue;
    table_ends_.clear();
    tables_due_ms_ = std::min(tables_due_ms_, tables_asked_ms_ + kTablesAskedMs);
  }
  TRY(check_growth(false));
  if (session_.mono_ms() >= tables_due_ms_) TRY(await_tables());
  if (session_.mono_ms() >= time_due_ms_ && !instance_.paused && any(&OpenTask::needs_time))
    TRY(advance_time());
  TRY_ASSIGN(const bool progress, process());
  TRY(dispatch());
  const int64_t now = session_.mono_ms();
  if (progress) {
    processed_ = true;
    flush_due_ms_ = now + (options_.stop_at_end ? 1 : kIdleFlushMs);
    if (instance_.events.on_progress) instance_.events.on_progress();
  }
  const bool paused = instance_.paused;
  const bool full = any(&OpenTask::full);
  if (full && !options_.transient && !std::exchange(fetches_enlarged_, true))
    session_.on_loop([this] { consumer_->enlarge_fetches(kReadAheadFetchScale); });
  // A full cache forces a commit, because the state is written to disk only after one
  // (OpenTask::committed()).
  if (full || ((now >= commit_due_ms_ || paused) && any(&OpenTask::uncommitted))) TRY(commit());
  if (now >= flush_due_ms_) TRY(options_.commits_when_idle ? commit() : flush());
  TRY(retry_failures(now));
  int64_t due_ms = std::min({start_due_ms_, tables_due_ms_, flush_due_ms_, retry_due_ms_, growth_due_ms_,
                             !paused && any(&OpenTask::needs_time) ? time_due_ms_ : INT64_MAX,
                             any(&OpenTask::uncommitted) ? commit_due_ms_ : INT64_MAX});
  const int64_t wall_ms = session_.wall_ms();
  for (const auto& [id, task] : tasks_) {
    task->publish(wall_ms);
    if (!paused) due_ms = std::min(due_ms, task->idle_until_ms());
  }
  return progress ? now : due_ms;
}

Status TaskSet::retry_failures(int64_t now_ms) {
  if (!any(&OpenTask::reached_failure)) {
    retry_due_ms_ = INT64_MAX;
    return {};
  }
  retry_due_ms_ = std::min(retry_due_ms_, now_ms + kRetryWaitMs);
  if (now_ms < retry_due_ms_) return {};
  TRY(commit());
  for (const auto& [id, task] : tasks_) {
    if (task->reached_failure()) task->retry_failure();
  }
  return {};
}

Status TaskSet::flush() {
  if (std::exchange(flush_due_ms_, INT64_MAX) == INT64_MAX) return {};
  for (const auto& [id, task] : tasks_) TRY(task->flush());
  if (instance_.events.on_progress) instance_.events.on_progress();
  return dispatch();
}

Status TaskSet::commit(Checkpoint when) {
  TRY(flush());
  // add_offsets() puts the delivered ends of the changelogs into the metadata, so they must be final.
  if (!options_.transient && any(&OpenTask::uncommitted)) TRY(outbox_.flush());
  Offsets offsets;
  client::OffsetMetadata metadata;
  for (const auto& [id, task] : tasks_) {
    if (task->uncommitted()) task->add_offsets(offsets, metadata);
  }
  if (options_.transient) {
    TRY(outbox_.flush());
  } else if (!offsets.empty()) {
    TRY(outbox_.commit(member_, offsets, metadata));
    instance_.count(&ApplicationStatus::commits);
  }
  for (const auto& [id, task] : tasks_) TRY(task->committed(when, session_.wall_ms()));
  if (std::exchange(processed_, false)) has_committed_records_ = true;
  committed_ms_ = session_.mono_ms();
  commit_due_ms_ = committed_ms_ + options_.commit_interval_ms;
  return {};
}

// Failures are ignored: the next purge of the partition covers the same records.
void TaskSet::purge() {
  const auto purge = [this](TaskFeed& feed) {
    if (feed.committed <= feed.purged) return;
    feed.purged = feed.committed;
    client::purge_records(session_, feed.where, feed.purged);
  };
  for (const auto& [id, task] : tasks_) {
    for (TaskFeed& log : task->changelogs()) purge(log);
    for (TaskFeed& input : task->inputs()) {
      if (input.repartition) purge(input);
    }
  }
}

bool TaskSet::any(bool (OpenTask::*condition)() const) const {
  return std::ranges::any_of(tasks_, [&](const auto& entry) { return (*entry.second.*condition)(); });
}

bool TaskSet::caught_up(TaskId id) const {
  const auto found = tasks_.find(id);
  return found != tasks_.end() && found->second->lag() >= 0 && found->second->lag() <= options_.recovery_lag;
}

MemberHoldings TaskSet::holdings() const {
  MemberHoldings out{.active = assigned_.active, .stored = assigned_.standby};
  for (const TaskId id : assigned_.standby) {
    if (caught_up(id)) out.caught_up.insert(id);
  }
  const std::vector<std::string> on_disk = instance_.directory.tasks(instance_.topology->application_id);
  for (const TaskId id : layout_.tasks) {
    if (std::ranges::contains(on_disk, id.name())) out.stored.insert(id);
  }
  return out;
}

bool TaskSet::running() const {
  return std::ranges::all_of(assigned_.active,
                             [this](TaskId id) { return tasks_.contains(id) && tasks_.at(id)->active(); });
}

bool TaskSet::works() const {
  if (any(&OpenTask::is_failing)) return false;
  const auto done = [](const auto& entry) { return !entry.second->active() || entry.second->lag() == 0; };
  return has_committed_records_ ||
         (running() && !processed_ && (instance_.paused || std::ranges::all_of(tasks_, done)));
}

bool TaskSet::warmed_up() const {
  const TaskIds& ids = assigned_.warming_up;
  return !ids.empty() && std::ranges::all_of(ids, [this](TaskId id) { return caught_up(id); });
}

bool TaskSet::at_end() const {
  for (const auto& [id, task] : tasks_) {
    for (const TaskFeed& input : task->inputs()) {
      if (task->queued_bytes(input) > 0 || (!input.repartition && input.next < input.stop)) return false;
    }
  }
  return flush_due_ms_ == INT64_MAX;
}

}  // namespace millrace::streams
