#include "platform/streams/runtime/open_task.h"

#include <algorithm>
#include <charconv>

#include "base/binary/crc32c.h"
#include "platform/streams/graph.h"
#include "platform/streams/state/state_directory.h"

namespace millrace::streams {
namespace {

constexpr size_t kRecordsPerLock = 256;

// For a ChangelogMark. The headers hold the writer's random tag (Outbox::writer_tag()), so key and value are
// not needed to recognize the record.
int64_t checksum_of(record::HeaderRange headers, int64_t timestamp_ms) {
  return crc32c(headers.encoded(), static_cast<uint32_t>(timestamp_ms));
}

/// How long a compacted changelog keeps a tombstone at least.
int64_t tombstone_lifetime_ms(const ApplicationOptions& options) {
  int64_t ms = 24 * 3600 * 1000;
  if (const auto given = options.topic_configs.find("delete.retention.ms");
      given != options.topic_configs.end())
    (void)std::from_chars(given->second.data(), given->second.data() + given->second.size(), ms);
  return ms;
}

}  // namespace

namespace {

/// Whether the sub-topology has windows, and gets records from several tasks.
bool needs_time_limit(const Instance& instance, const TopicLayout& layout, const SubTopology& sub) {
  const Topology& topology = *instance.topology;
  const auto is_windowed = [](const StoreSpec& store) { return store.kind != StoreKind::key_value; };
  if (!topology.holds_time || std::ranges::none_of(sub.stores, is_windowed)) return false;
  int32_t writers = 0, partitions_max = 0;
  for (const SubTopology& other : topology.sub_topologies) {
    if (reads_only_a_table(instance, other)) continue;
    for (const size_t topic : other.inputs) {
      if (topology.topics[topic].role != TopicRole::external) continue;
      partitions_max = std::max(partitions_max, layout.partitions[topic]);
      ++writers;
    }
  }
  return partitions_max > 1 || (writers > 1 && topology.sub_topologies.size() > 1);
}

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
    const int32_t partitions = layout.partitions[sub.inputs[i]];
    if (id.partition >= partitions) continue;
    task->inputs_.push_back(
        {{topic.name, id.partition}, layout.ids[sub.inputs[i]], i, topic.role == TopicRole::repartition});
    task->inputs_.back().partitions = partitions;
    for (const ProcessorNode& node : topology.graph->nodes) {
      if (node.topic != sub.inputs[i] || !node.moves_to) continue;
      if (const auto moved = std::ranges::find(sub.inputs, *node.moves_to); moved != sub.inputs.end())
        task->inputs_.back().moved_input = static_cast<size_t>(moved - sub.inputs.begin());
    }
  }
  // `origin` ties the files to these changelog topics: state of a deleted topic of the same name is not
  // reused.
  StateOptions options{.coalesce = instance.options.cache_bytes > 0, .transient = instance.options.transient};
  if (instance.options.transient) options.origin = instance.id;
  if (instance.options.cache_grows && !options.transient)
    options.shared_cache = &instance.directory.shared_cache();
  const bool lacks_state = layout.lacks_state(topology, id);
  for (size_t i = 0; i < sub.changelogs.size() && !instance.options.transient && !lacks_state; ++i) {
    task->changelogs_.push_back(
        {{topology.topics[sub.changelogs[i]].name, id.partition}, layout.ids[sub.changelogs[i]], i});
    options.origin += layout.ids[sub.changelogs[i]].to_string();
  }
  if (lacks_state) {
    task->state_ = TaskState::in_memory(sub.stores);
  } else {
    TRY_ASSIGN(task->state_,
               instance.directory.open_task(topology.application_id, id.name(), sub.stores, options));
  }
  task->holds_time_ = needs_time_limit(instance, layout, sub);
  // The last record is read again: offsets repeat after a broker was restored or has lost records.
  for (TaskFeed& log : task->changelogs_) {
    log.unverified = task->state_->mark(log.index).offset >= 0;
    log.next = log.unverified ? task->state_->mark(log.index).offset : task->state_->position(log.index);
  }
  task->committed_state_ = {layout.internal_checksum(topology, sub),
                            std::vector<ChangelogRetention>(task->changelogs_.size())};
  const std::lock_guard lock(*shared);
  shared->has_lease = [&outbox] { return outbox.has_lease(); };
  shared->state = task->state_.get();
  return task;
}

OpenTask::~OpenTask() {
  {
    // Queries on other threads may still hold `shared_`. They must not reach the state once it is destroyed.
    const std::lock_guard lock(*shared_);
    shared_->state = nullptr;
  }
  task_.reset();
  state_.reset();
  const std::lock_guard lock(instance_.mutex);
  instance_.tasks.erase(id_);
}

Status OpenTask::check_changelog_ends(const client::GroupOffsets& committed, const Offsets& ends) const {
  for (const TaskFeed& input : inputs_) {
    const auto found = committed.find(input.where);
    const auto state =
        found == committed.end() ? std::nullopt : CommittedState::decode(found->second.metadata);
    if (!state || state->changelogs.size() != changelogs_.size()) continue;
    for (const TaskFeed& log : changelogs_) {
      if (ends.at(log.where) >= state->changelogs[log.index].end) continue;
      return lasting_error(
          ErrorCode::offset_out_of_range,
          fmt::format("the state needs {} up to offset {}, but it ends at {}", client::to_string(log.where),
                      state->changelogs[log.index].end, ends.at(log.where)));
    }
  }
  return {};
}

// Saved state that is behind its changelog needs the tombstones in between. After delete.retention.ms
// compaction may have removed them, and deleted keys would stay in the state.
Status OpenTask::follow_changelogs(const Offsets& ends, TaskRole role, int64_t wall_ms) {
  const std::lock_guard lock(*shared_);
  shared_->role = role;
  // Which windows are still open is known only from the committed clocks.
  if (holds_time_ && role == TaskRole::restoring) state_->limit_expiry(-1);
  for (TaskFeed& log : changelogs_) {
    log.end = ends.at(log.where);
    const int64_t position = state_->position(log.index);
    if (position > log.end) return discard_state(log, "has lost records");
    if (log.unverified &&
        position < log.end - (instance_.options.exactly_once ? 1 : 0) &&  // a marker follows
        state_->mark(log.index).complete_ms < wall_ms - tombstone_lifetime_ms(instance_.options))
      return discard_state(log, "may have lost tombstones to compaction since the state was saved");
  }
  return {};
}

Status OpenTask::discard_state(const TaskFeed& changelog, std::string_view why) {
  TRY(state_->wipe());
  shared_->state = nullptr;
  return Error(ErrorCode::offset_out_of_range,
               fmt::format("{} {}; the state of task {} is restored from its beginning",
                           client::to_string(changelog.where), why, id_.name()));
}

Status OpenTask::promote(const client::GroupOffsets& committed, const Offsets& starts, const Offsets& ends) {
  const ApplicationOptions& options = instance_.options;
  promoted_ = true;
  std::vector<ChangelogRetention> known;
  for (TaskFeed& input : inputs_) {
    // Internal topics, and partitions that were created since the start, are read from their beginning.
    const auto first_end = instance_.first_ends->find(input.where);
    if (first_end != instance_.first_ends->end() &&
        std::ranges::contains(instance_.first_topic_ids, input.topic_id)) {
      if (options.transient && options.stop_at_end) input.stop = first_end->second;
      if (!options.from_beginning && !options.whole_topics.contains(input.where.topic))
        input.next = first_end->second;
    }
    if (starts.contains(input.where)) input.next = std::max(input.next, starts.at(input.where));
    input.committed = options.transient ? input.next : -1;
    if (const auto found = committed.find(input.where);
        found != committed.end() && found->second.offset >= 0) {
      input.next = input.committed = found->second.offset;
      input.metadata = found->second.metadata;
      const auto state = CommittedState::decode(input.metadata);
      if (state && state->changelogs.size() == changelogs_.size()) known = state->changelogs;
    }
    input.first = input.next;
    // Only a join waits: for an input that is the repartitioned form of a table (TaskSet::await_tables()).
    for (const SubTopology& writer : instance_.topology->sub_topologies) {
      if (inputs_.size() > 1 && input.repartition && !options.stop_at_end &&
          reads_only_a_table(instance_, writer) &&
          std::ranges::contains(writer.outputs, sub_topology_.inputs[input.index])) {
        input.awaited = INT64_MAX;
        input.looked_up =
            instance_.topology->graph->lookup_topics.contains(sub_topology_.inputs[input.index]);
      }
    }
  }
  for (TaskFeed& log : changelogs_) {
    log.stop = ends.at(log.where);
    const int64_t start = starts.at(log.where);
    ChangelogRetention& retention = committed_state_.changelogs[log.index];
    retention = known.empty() ? ChangelogRetention{.needed_from = start} : known[log.index];
    // A deleted prefix is harmless if the local state already covers it, or if its records had expired.
    if (std::max(log.next, retention.needed_from) >= start) continue;
    return lasting_error(
        ErrorCode::offset_out_of_range,
        fmt::format("the state needs {} from offset {} on, but its records before {} were deleted",
                    client::to_string(log.where), retention.needed_from, start));
  }
  return {};
}

void OpenTask::activate() {
  if (!promoted_ || active()) return;
  for (const TaskFeed& log : changelogs_) {
    if (log.next < log.stop) return;
  }
  const std::lock_guard lock(*shared_);
  if (!changelogs_.empty()) {
    state_->set_changelog([this](size_t store, ByteView key, OptionalBytes value, int64_t timestamp) {
      // A record that failed halfway must not reach the changelog.
      if (task_->failed()) return;
      changelogs_[store].last_timestamp_ms = timestamp;
      outbox_.send({.topic = sub_topology_.changelogs[store],
                    .partition = id_.partition,
                    .key = key,
                    .value = value,
                    .timestamp_ms = timestamp,
                    .headers = outbox_.writer_tag()});
    });
  }
  task_ = Task::make(instance_.topology, id_.sub_topology, id_.partition, *state_, outbox_);
  for (const TaskFeed& input : inputs_) task_->restore_clocks(input.metadata);
  // It closes no window, because it is not beyond the limit that was committed.
  if (holds_time_) (void)task_->limit_time(std::min(task_->time_limit_ms(), task_->stream_time_ms()));
  if (!holds_time_ && task_->time_limit_ms() != kTimeMsMax) next_time_ = {kTimeMsMax, {}};
  {
    const std::lock_guard known(instance_.mutex);
    if (instance_.failed_records.contains(id_)) failed_ = instance_.failed_records[id_];
    if (instance_.failed_flushes.contains(id_)) failed_flush_ = instance_.failed_flushes[id_];
  }
  task_->flush_each_record(!failed_flush_.empty());
  if (!inputs_.empty()) placement_.examine(*state_, id_.partition, inputs_[0].partitions);
  if (failed_) task_->wait_before(*failed_);
  shared_->lag = -1;
  shared_->role = TaskRole::active;
}

Status OpenTask::add(TaskFeed& input, client::FetchedPartition fetched) {
  // The consumer has reset an offset that was out of range: backwards if the log has lost its end, forwards
  // if retention has deleted its start.
  if (fetched.reset_to >= 0 && fetched.reset_to <= input.next)
    return offset_beyond_end(*instance_.topology, input.where, input.next);
  if (fetched.reset_to >= 0 && (input.next > 0 || !instance_.options.transient)) {
    const std::string message = fmt::format("offsets {} to {} were deleted before the query read them",
                                            input.next, fetched.reset_to - 1);
    TRY(outbox_.report({.step = "Source",
                        .message = message,
                        .topic = input.where.topic,
                        .partition = input.where.partition,
                        .offset = input.next}));
    const std::lock_guard lock(instance_.mutex);
    ++instance_.status.records.problems;
  }
  input.next = fetched.next_offset;
  if (fetched.end_offset >= 0) input.end = fetched.end_offset;
  input.exhausted = fetched.batches.empty() && fetched.end_offset >= 0 && input.next >= input.end;
  if (!fetched.batches.empty()) input.first = fetched.batches.front().records.front().offset;
  for (client::FetchedBatch& batch : fetched.batches) {
    TRY(placement_.check(batch, sub_topology_.inputs[input.index], input.partitions, outbox_));
    if (batch.records.front().offset < input.stop) task_->add(input.index, std::move(batch));
  }
  return {};
}

Status OpenTask::restore(TaskFeed& changelog, const client::FetchedPartition& fetched, int64_t wall_ms) {
  if (fetched.end_offset >= 0) changelog.end = fetched.end_offset;
  if (fetched.next_offset == changelog.next && fetched.reset_to < 0) return {};
  const std::lock_guard lock(*shared_);
  if (fetched.reset_to >= 0 && fetched.reset_to <= changelog.next)
    return discard_state(changelog, "has lost records");
  ChangelogMark& mark = state_->mark(changelog.index);
  const auto mark_of = [&](const client::FetchedRecord& r) {
    return ChangelogMark{r.offset, checksum_of(r.headers, r.timestamp_ms), mark.complete_ms};
  };
  if (std::exchange(changelog.unverified, false)) {
    const ChangelogMark first =
        fetched.batches.empty() ? ChangelogMark() : mark_of(fetched.batches[0].records[0]);
    if (first.offset != mark.offset || first.checksum != mark.checksum)
      return discard_state(changelog, "does not have the last record of the saved state any more");
  }
  changelog.next = fetched.next_offset;
  unsaved_ = true;
  int64_t restored = 0;
  std::array<client::FetchedRecord, 32> views;
  for (const client::FetchedBatch& batch : fetched.batches) {
    client::UnreadRecords rest = batch.rest;
    for (std::span<const client::FetchedRecord> records = batch.records; !records.empty();) {
      for (const client::FetchedRecord& r : records) {
        // The first record was read again only for the comparison above.
        if (r.offset <= mark.offset) continue;
        if (r.key) state_->restore(changelog.index, *r.key, r.value, r.timestamp_ms);
        ++restored;
      }
      mark = mark_of(records.back());
      TRY_ASSIGN(records, rest.read(views));
    }
  }
  instance_.count(&ApplicationStatus::restored, restored);
  if (mark.complete_ms == 0 || changelog.next >= changelog.end) mark.complete_ms = wall_ms;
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
  // A topic that brings misplaced keys from the other tasks counts as a part of the input that they were in.
  const auto is_outside = [this](const TaskFeed& input) {
    return !std::ranges::contains(sub_topology_.outputs, sub_topology_.inputs[input.index]);
  };
  const auto is_awaited = [&](const TaskFeed& input) {
    return is_outside(input) && std::ranges::none_of(inputs_, [&](const TaskFeed& other) {
             return other.index == input.moved_input && has_records(other);
           });
  };
  const auto is_missed = [&](const TaskFeed& input) { return is_awaited(input) && !has_records(input); };
  // The idle time runs only while some inputs have records and others have none.
  if (std::ranges::none_of(inputs_, has_records) || std::ranges::none_of(inputs_, is_missed)) {
    idle_until_ms_ = INT64_MAX;
    idle_over_ = idle_ms == 0 || std::ranges::count_if(inputs_, is_outside) < 2;
  } else if (!idle_over_) {
    idle_until_ms_ = std::min(idle_until_ms_, now_ms + idle_ms);
    idle_over_ = now_ms >= idle_until_ms_;
    if (idle_over_) idle_until_ms_ = INT64_MAX;
  }
  for (const TaskFeed& input : inputs_) {
    const bool coming = (input.fetched && !input.exhausted) || input.next < input.awaited;
    task_->expect_more(input.index, input.next < input.stop && coming);
    task_->idle_for(input.index, input.next < input.stop && !idle_over_ && is_awaited(input));
  }
}

Result<bool> OpenTask::process(int64_t now_ms) {
  expect_inputs(now_ms);
  const std::lock_guard lock(*shared_);
  const Result<size_t> count = task_->process(kRecordsPerLock);
  if (!count && task_->failed_record().offset >= 0) {
    const std::lock_guard known(instance_.mutex);
    instance_.failed_records[id_] = task_->failed_record();
  }
  TRY(count);
  if (is_failing()) forget_passed_failures();
  TRY_ASSIGN(const bool advanced, apply_time());
  processed_ = processed_ || *count > 0 || advanced;
  return *count > 0 || advanced;
}

void OpenTask::forget_passed_failures() {
  const auto has_passed_record = [this](const TaskFeed& input) {
    return input.index == failed_->input && position(input) > failed_->offset;
  };
  const auto has_passed_flush = [this](const TaskFeed& input) {
    return !failed_flush_.contains(input.where) || position(input) >= failed_flush_.at(input.where);
  };
  const std::lock_guard known(instance_.mutex);
  if (failed_ && std::ranges::any_of(inputs_, has_passed_record)) {
    failed_.reset();
    instance_.failed_records.erase(id_);
  }
  if (std::ranges::all_of(inputs_, has_passed_flush)) {
    failed_flush_.clear();
    instance_.failed_flushes.erase(id_);
    task_->flush_each_record(false);
  }
}

bool OpenTask::await_tables_again() {
  if (std::ranges::none_of(inputs_, &TaskFeed::looked_up)) return false;
  bool has_newer = false;
  for (TaskFeed& input : inputs_) {
    if (input.looked_up || queued_bytes(input) == 0 || input.next <= input.covered) continue;
    input.covered = std::max(input.next, input.end);
    has_newer = true;
  }
  for (TaskFeed& input : inputs_) {
    if (has_newer && input.looked_up) input.awaited = INT64_MAX;
  }
  return has_newer;
}

void OpenTask::delay_time(int64_t time_ms, const Offsets& ends) {
  if (time_ms <= task_->time_limit_ms()) return;
  next_time_ = {time_ms, {}};
  for (const TaskFeed& input : inputs_) {
    if (input.repartition) next_time_->ends[input.where] = ends.at(input.where);
  }
}

Result<bool> OpenTask::apply_time() {
  if (!next_time_) return false;
  for (const TaskFeed& input : inputs_) {
    const auto end = next_time_->ends.find(input.where);
    if (end != next_time_->ends.end() && position(input) < end->second) return false;
  }
  TRY(task_->limit_time(std::exchange(next_time_, std::nullopt)->time_ms));
  return true;
}

bool OpenTask::full() const {
  const std::lock_guard lock(*shared_);
  return state_->full();
}

Status OpenTask::flush() {
  if (!processed_) return {};
  const std::lock_guard lock(*shared_);
  const Status flushed = task_->flush();
  if (flushed.code() == ErrorCode::invalid_record) {
    const std::lock_guard known(instance_.mutex);
    for (const TaskFeed& input : inputs_) instance_.failed_flushes[id_][input.where] = position(input);
  }
  return flushed;
}

// The offset to commit. With an empty queue it is the consumer's position, which also passes transaction
// markers and aborted records. The task's own position counts only if it lies within the queued records.
int64_t OpenTask::position(const TaskFeed& input) const {
  if (queued_bytes(input) == 0) return input.next;
  const int64_t reached = task_->position(input.index);
  return reached < input.first || reached > input.next ? input.first : reached;
}

bool OpenTask::uncommitted() const {
  return processed_ || std::ranges::any_of(inputs_, [this](const TaskFeed& input) {
           return position(input) != input.committed;
         });
}

void OpenTask::add_offsets(Offsets& offsets, client::OffsetMetadata& metadata) {
  for (const TaskFeed& log : changelogs_) {
    if (!active()) break;
    ChangelogRetention& retention = committed_state_.changelogs[log.index];
    retention.advance(log.next, state_->latest_time(log.index), sub_topology_.stores[log.index].retention_ms,
                      task_->time_limit_ms());
    if (processed_)
      retention.end =
          std::max(retention.end, outbox_.delivered_end(sub_topology_.changelogs[log.index], id_.partition));
  }
  const std::string text = active() ? task_->clocks() + committed_state_.encode() : "";
  for (const TaskFeed& input : inputs_) {
    offsets[input.where] = position(input);
    // A task that is still restoring has no clocks yet, and passes on those of the previous owner.
    metadata[input.where] = active() ? text : input.metadata;
    if (active() && instance_.topology->holds_time)
      metadata[input.where] += fmt::format("{}{}", kInputTimeMark, task_->input_time_ms(input.index));
  }
}

Status OpenTask::committed(Checkpoint when, int64_t wall_ms) {
  for (TaskFeed& input : inputs_) input.committed = position(input);
  const std::lock_guard lock(*shared_);
  for (TaskFeed& log : changelogs_) {
    const int64_t end = outbox_.delivered_end(sub_topology_.changelogs[log.index], id_.partition);
    if (!processed_ || end <= log.next) continue;
    // The state now includes this task's own changelog records, so a restart need not read them.
    log.committed = committed_state_.changelogs[log.index].needed_from;
    state_->mark(log.index) = {end - 1, checksum_of(outbox_.writer_tag(), log.last_timestamp_ms), wall_ms};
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
    known = known && (feed.end >= 0 || !feed.fetched) && !feed.unverified;
    behind += std::max<int64_t>(0, feed.end - (active() ? position(feed) : feed.next));
  }
  shared_->lag = known ? behind : -1;
  if (!active()) return;
  const TaskCounters& current = task_->counters();
  const std::lock_guard lock(instance_.mutex);
  for (const auto counter : {&TaskCounters::consumed, &TaskCounters::produced, &TaskCounters::problems,
                             &TaskCounters::late, &TaskCounters::dropped})
    instance_.status.records.*counter += current.*counter - published_.*counter;
  published_ = current;
  publish_topics(wall_ms);
}

// The caller holds the mutex of the instance.
void OpenTask::publish_topics(int64_t wall_ms) {
  const std::span<const TopicCounters> current = task_->topic_counters();
  published_topics_.resize(current.size());
  for (size_t i = 0; i < current.size(); ++i) {
    if (current[i] == published_topics_[i]) continue;
    TopicStatus& topic = instance_.status.topics[instance_.topology->topics[i].name];
    for (const auto counter :
         {&TopicCounters::consumed, &TopicCounters::produced, &TopicCounters::unreadable})
      topic.records.*counter += current[i].*counter - published_topics_[i].*counter;
    topic.last_record_wall_ms = wall_ms;
    published_topics_[i] = current[i];
  }
}

}  // namespace millrace::streams
