#include "platform/streams/runtime/open_task.h"

#include "base/contains.h"
#include "platform/streams/state/state_directory.h"

namespace millrace::streams {
namespace {

constexpr size_t kRecordsPerLock = 256;

}  // namespace

bool reads_only_a_table(const Instance& instance, const SubTopology& sub) {
  return sub.inputs.size() == 1 &&
         instance.options.whole_topics.contains(instance.topology->topics[sub.inputs[0]].name);
}

OpenTask::OpenTask(Instance& instance, Outbox& outbox, TaskId id, std::shared_ptr<SharedTask> shared)
    : instance_(instance),
      outbox_(outbox),
      id_(id),
      sub_topology_(instance.topology->sub_topologies[id.sub_topology]),
      shared_(std::move(shared)) {}

Result<std::unique_ptr<OpenTask>> OpenTask::open(Instance& instance, const TopicLayout& layout,
                                                 Outbox& outbox, TaskId id) {
  const auto shared = std::make_shared<SharedTask>();
  if (const std::lock_guard lock(instance.mutex); !instance.tasks.emplace(id, shared).second)
    return ErrorCode::already_exists;
  std::unique_ptr<OpenTask> task(new OpenTask(instance, outbox, id, shared));
  const Topology& topology = *instance.topology;
  const SubTopology& sub = task->sub_topology_;
  for (size_t i = 0; i < sub.inputs.size(); ++i) {
    const Topic& topic = topology.topics[sub.inputs[i]];
    if (id.partition < layout.partitions[sub.inputs[i]])
      task->inputs_.push_back(
          {{topic.name, id.partition}, layout.ids[sub.inputs[i]], i, topic.role == TopicRole::repartition});
  }
  StateOptions options{.coalesce = instance.options.cache_bytes > 0};
  if (instance.options.transient) options.origin = instance.id;
  for (size_t i = 0; i < sub.changelogs.size() && !instance.options.transient; ++i) {
    task->changelogs_.push_back(
        {{topology.topics[sub.changelogs[i]].name, id.partition}, layout.ids[sub.changelogs[i]], i});
    options.origin += layout.ids[sub.changelogs[i]].to_string();
  }
  TRY_ASSIGN(task->state_,
             instance.directory.open_task(topology.application_id, id.name(), sub.stores, options));
  const std::lock_guard lock(*shared);
  shared->state = task->state_.get();
  return task;
}

OpenTask::~OpenTask() {
  {
    const std::lock_guard lock(*shared_);
    shared_->state = nullptr;
  }
  task_.reset();
  state_.reset();
  const std::lock_guard lock(instance_.mutex);
  instance_.tasks.erase(id_);
}

Status OpenTask::follow_changelogs(const Offsets& ends, TaskRole role) {
  const std::lock_guard lock(*shared_);
  shared_->role = role;
  for (const TaskFeed& log : changelogs_) {
    if (state_->position(log.index) <= ends.at(log.where)) continue;
    TRY(state_->wipe());
    return Error(ErrorCode::offset_out_of_range,
                 fmt::format("{} has lost records; the state of task {} is restored from its beginning",
                             client::to_string(log.where), id_.name()));
  }
  for (TaskFeed& log : changelogs_) {
    log.next = state_->position(log.index);
    log.end = ends.at(log.where);
  }
  return {};
}

void OpenTask::promote(const client::GroupOffsets& committed, const Offsets& ends) {
  const ApplicationOptions& options = instance_.options;
  promoted_ = true;
  for (TaskFeed& log : changelogs_) log.stop = ends.at(log.where);
  for (TaskFeed& input : inputs_) {
    // Internal topics, and partitions that were created since the start, are read from their beginning.
    const auto first_end = instance_.first_ends->find(input.where);
    if (first_end != instance_.first_ends->end() && contains(instance_.first_topic_ids, input.topic_id)) {
      if (options.transient && options.stop_at_end) input.stop = first_end->second;
      if (!options.from_beginning && !options.whole_topics.contains(input.where.topic))
        input.next = first_end->second;
    }
    input.committed = options.transient ? input.next : -1;
    if (const auto found = committed.find(input.where);
        found != committed.end() && found->second.offset >= 0) {
      input.next = input.committed = found->second.offset;
      input.clocks = found->second.metadata;
    }
    input.first = input.next;
    for (const SubTopology& writer : instance_.topology->sub_topologies) {
      if (inputs_.size() > 1 && input.repartition && !options.stop_at_end &&
          reads_only_a_table(instance_, writer) &&
          contains(writer.outputs, sub_topology_.inputs[input.index]))
        input.awaited = INT64_MAX;
    }
  }
}

void OpenTask::activate() {
  if (!promoted_ || active()) return;
  for (const TaskFeed& log : changelogs_) {
    if (log.next < log.stop) return;
  }
  const std::lock_guard lock(*shared_);
  if (!changelogs_.empty()) {
    state_->set_changelog([this](size_t store, ByteView key, OptionalBytes value, int64_t timestamp) {
      if (task_->failed()) return;
      outbox_.send({.topic = sub_topology_.changelogs[store],
                    .partition = id_.partition,
                    .key = key,
                    .value = value,
                    .timestamp_ms = timestamp});
    });
  }
  task_ = Task::make(instance_.topology, id_.sub_topology, id_.partition, *state_, outbox_);
  for (const TaskFeed& input : inputs_) task_->restore_clocks(input.clocks);
  shared_->lag = -1;
  shared_->role = TaskRole::active;
}

void OpenTask::add(TaskFeed& input, client::FetchedPartition fetched) {
  input.next = fetched.next_offset;
  if (fetched.end_offset >= 0) input.end = fetched.end_offset;
  input.exhausted = fetched.batches.empty() && fetched.end_offset >= 0 && input.next >= input.end;
  if (!fetched.batches.empty()) input.first = fetched.batches.front().records.front().offset;
  for (client::FetchedBatch& batch : fetched.batches) {
    if (batch.records.front().offset < input.stop) task_->add(input.index, std::move(batch));
  }
}

Status OpenTask::restore(TaskFeed& changelog, const client::FetchedPartition& fetched) {
  if (fetched.end_offset >= 0) changelog.end = fetched.end_offset;
  if (fetched.next_offset == changelog.next) return {};
  changelog.next = fetched.next_offset;
  unsaved_ = true;
  const std::lock_guard lock(*shared_);
  for (const client::FetchedBatch& batch : fetched.batches) {
    for (const client::FetchedRecord& r : batch.records) {
      if (r.key) state_->restore(changelog.index, *r.key, r.value, r.timestamp_ms);
    }
    instance_.count(&ApplicationStatus::restored, std::ssize(batch.records));
  }
  state_->set_position(changelog.index, changelog.next);
  return state_->checkpoint(Checkpoint::if_due);
}

// KIP-695: the task always waits for records that are in the log, and max.task.idle.ms for future ones.
void OpenTask::expect_inputs(int64_t now_ms) {
  const int64_t idle_ms = instance_.options.task_idle_ms;
  if (inputs_.size() < 2 || idle_ms < 0) return;
  const auto has_records = [this](const TaskFeed& input) {
    return queued_bytes(input) > 0 || input.next < input.end;
  };
  const auto ready = std::count_if(inputs_.begin(), inputs_.end(), has_records);
  if (ready == 0 || ready == std::ssize(inputs_)) {
    idle_until_ms_ = INT64_MAX;
    idle_over_ = idle_ms == 0;
  } else if (!idle_over_) {
    idle_until_ms_ = std::min(idle_until_ms_, now_ms + idle_ms);
    idle_over_ = now_ms >= idle_until_ms_;
    if (idle_over_) idle_until_ms_ = INT64_MAX;
  }
  for (const TaskFeed& input : inputs_) {
    const bool coming = (input.fetched && !input.exhausted) || input.next < input.awaited;
    task_->expect_more(input.index, input.next < input.stop && (coming || !idle_over_));
  }
}

Result<bool> OpenTask::process(int64_t now_ms) {
  expect_inputs(now_ms);
  const std::lock_guard lock(*shared_);
  TRY_ASSIGN(const size_t count, task_->process(kRecordsPerLock));
  processed_ = processed_ || count > 0;
  return count > 0;
}

bool OpenTask::full() const {
  const std::lock_guard lock(*shared_);
  return state_->full();
}

Status OpenTask::flush() {
  if (!processed_) return {};
  const std::lock_guard lock(*shared_);
  return task_->flush();
}

int64_t OpenTask::position(const TaskFeed& input) const {
  if (queued_bytes(input) == 0) return input.next;
  const int64_t reached = task_->position(input.index);
  return reached < input.first || reached > input.next ? input.first : reached;
}

bool OpenTask::uncommitted() const {
  return processed_ || std::any_of(inputs_.begin(), inputs_.end(), [this](const TaskFeed& input) {
           return position(input) != input.committed;
         });
}

void OpenTask::add_offsets(Offsets& offsets, client::OffsetMetadata& metadata) const {
  for (const TaskFeed& input : inputs_) {
    offsets[input.where] = position(input);
    metadata[input.where] = active() ? task_->clocks() : input.clocks;
  }
}

Status OpenTask::committed(Checkpoint when) {
  for (TaskFeed& input : inputs_) input.committed = position(input);
  const std::lock_guard lock(*shared_);
  for (TaskFeed& log : changelogs_) {
    const int64_t end = outbox_.delivered_end(sub_topology_.changelogs[log.index], id_.partition);
    if (!processed_ || end <= log.next) continue;
    state_->set_position(log.index, log.next = end);
    unsaved_ = true;
  }
  processed_ = false;
  const bool forced = when == Checkpoint::now && std::exchange(unsaved_, false);
  return state_->checkpoint(forced ? Checkpoint::now : Checkpoint::if_due);
}

void OpenTask::set_cache_bytes(size_t bytes) {
  const std::lock_guard lock(*shared_);
  state_->set_cache_bytes(bytes);
}

void OpenTask::publish(int64_t wall_ms) {
  int64_t behind = 0;
  bool known = true;
  for (const TaskFeed& feed : active() ? inputs_ : changelogs_) {
    known = known && (feed.end >= 0 || !feed.fetched);
    behind += std::max<int64_t>(0, feed.end - (active() ? position(feed) : feed.next));
  }
  shared_->lag = known ? behind : -1;
  if (!active()) return;
  const TaskCounters& current = task_->counters();
  const std::lock_guard lock(instance_.mutex);
  if (current.consumed != published_.consumed) instance_.status.last_record_wall_ms = wall_ms;
  for (const auto counter : {&TaskCounters::consumed, &TaskCounters::produced, &TaskCounters::problems,
                             &TaskCounters::late, &TaskCounters::dropped})
    instance_.status.records.*counter += current.*counter - published_.*counter;
  published_ = current;
}

}  // namespace millrace::streams
