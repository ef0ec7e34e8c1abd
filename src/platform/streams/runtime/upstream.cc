// The part of TaskSet that waits for the tasks upstream, which write the repartition topics. They may run in other
// instances, so their committed offsets are the only evidence of their progress.
#include <algorithm>

#include "platform/blocking/session.h"
#include "platform/streams/graph.h"
#include "platform/streams/runtime/task_set.h"

namespace millrace::streams {
namespace {

constexpr int64_t kTablesPollMs = 25;
constexpr int64_t kTablesCommitMs = 100;  // between commits while a join waits for them
constexpr int64_t kTimePollMs = 250;
constexpr int64_t kGrowthPollMs = 5'000;

}  // namespace

Status TaskSet::check_growth(bool now) {
  if (!now && session_.mono_ms() < growth_due_ms_) return {};
  const bool is_first = std::exchange(growth_due_ms_, session_.mono_ms() + kGrowthPollMs) == 0;
  if (!now && (is_first || options_.stop_at_end)) return {};
  const Result<bool> grown = layout_.has_grown(session_, *instance_.topology);
  // While no broker answers, idle tasks go on waiting for their records.
  if (!grown) return now || !client::is_temporary(grown.code()) ? Status(grown.error()) : Status();
  outgrown_ = *grown;
  if (!outgrown_ || !options_.transient) return {};
  return Error(ErrorCode::invalid_partitions, "An input topic has got more partitions. Run the query again.");
}

Result<client::GroupOffsets> TaskSet::progress_of(const std::set<client::TopicPartition>& partitions) {
  if (!options_.transient) return stable_offsets(partitions);
  // A transient application commits nothing, but all its tasks are here.
  Offsets reached;
  client::OffsetMetadata metadata;
  for (const auto& [id, task] : tasks_) task->add_offsets(reached, metadata);
  client::GroupOffsets progress;
  for (const auto& [where, offset] : reached) {
    if (!partitions.contains(where)) continue;
    progress[where].offset = offset;
    progress[where].metadata = metadata[where];
  }
  return progress;
}

Result<Offsets> TaskSet::repartition_ends(const client::Partitions& partitions) {
  if (!options_.transient) return end_offsets(session_, partitions, false);
  Offsets ends;
  for (const auto& [id, task] : tasks_) {
    for (const TaskFeed& input : task->inputs()) {
      if (input.repartition) ends[input.where] = input.next;
    }
  }
  return ends;
}

// Ends are read again in each call: a log that was truncated may never reach its earlier end.
Status TaskSet::await_tables() {
  std::vector<TaskFeed*> waiting;
  for (const auto& [id, task] : tasks_) {
    for (TaskFeed& input : task->inputs()) {
      if (input.next < input.awaited) waiting.push_back(&input);
    }
  }
  tables_due_ms_ = waiting.empty() ? INT64_MAX : session_.mono_ms() + kTablesPollMs;
  if (waiting.empty() || instance_.paused) return {};

  if (table_ends_.empty()) {
    tables_asked_ms_ = session_.mono_ms();
    TRY(check_growth(true));
  }
  if (outgrown_) return {};
  TRY_ASSIGN(const bool complete, tables_repartitioned());
  if (complete) {
    int64_t version = 0;
    for (const auto& [where, offset] : table_progress_) version += offset;
    // A table that has not changed needs no further request.
    std::erase_if(waiting, [&](TaskFeed* input) {
      if (input->loaded_version != version || input->next < input->loaded) return false;
      input->awaited = 0;
      return true;
    });
    if (waiting.empty()) {
      tables_due_ms_ = INT64_MAX;
      return {};
    }
    client::Partitions partitions;
    for (const TaskFeed* input : waiting) partitions.push_back(input->where);
    TRY_ASSIGN(const Offsets ends, repartition_ends(partitions));
    for (TaskFeed* input : waiting) {
      if (input->awaited == INT64_MAX) input->loaded_version = version;
      input->loaded = input->awaited = std::min(input->awaited, ends.at(input->where));
    }
  }
  commit_due_ms_ = std::min(commit_due_ms_, committed_ms_ + kTablesCommitMs);
  return {};
}

// A table's partition is done when its task has committed the end that the partition had when it was first asked for.
Result<bool> TaskSet::tables_repartitioned() {
  const Topology& topology = *instance_.topology;
  const auto is_done = [this](const client::TopicPartition& where) {
    return table_progress_[where] >= table_ends_.try_emplace(where, INT64_MAX).first->second;
  };
  std::set<client::TopicPartition> tables;
  for (const TaskId id : layout_.tasks) {
    const SubTopology& sub = topology.sub_topologies[id.sub_topology];
    if (reads_only_a_table(instance_, sub))
      tables.insert({topology.topics[sub.inputs[0]].name, id.partition});
  }
  // A partition that is done stays done. With transactions, all offsets may never be stable at the same time.
  std::erase_if(tables, is_done);
  if (tables.empty()) return true;
  TRY_ASSIGN(const Offsets ends,
             end_offsets(session_, client::Partitions(tables.begin(), tables.end()), true));
  for (const auto& [where, end] : ends) table_ends_[where] = std::min(table_ends_[where], end);
  std::erase_if(tables, is_done);
  TRY_ASSIGN(const client::GroupOffsets progress, progress_of(tables));
  for (const auto& [where, at] : progress)
    table_progress_[where] = std::max(table_progress_[where], at.offset);
  return std::ranges::all_of(tables, is_done);
}

// A partition upstream that has been read to its end holds nothing back: what a task has seen before this call is
// not later than what that partition gets afterwards, unless its producer is late. Any other partition can still
// send records from the time that it has reached.
Status TaskSet::advance_time() {
  time_due_ms_ = session_.mono_ms() + kTimePollMs;
  TRY(check_growth(true));
  if (outgrown_) return {};
  const Topology& topology = *instance_.topology;
  const auto is_internal = [&](size_t topic) { return topology.topics[topic].role != TopicRole::external; };
  std::set<client::TopicPartition> upstream;
  client::Partitions external, internal;
  for (const TaskId id : layout_.tasks) {
    const SubTopology& sub = topology.sub_topologies[id.sub_topology];
    if (reads_only_a_table(instance_, sub)) continue;
    const bool feeds_others = std::ranges::any_of(sub.outputs, [&](size_t topic) {
      return is_internal(topic) && !std::ranges::contains(sub.inputs, topic);
    });
    for (const client::TopicPartition& input : layout_.inputs(topology, id)) {
      const size_t topic = *topology.find_topic(input.topic);
      (is_internal(topic) ? internal : external).push_back(input);
      if (topology.graph->lookup_topics.contains(topic)) continue;  // its rows cause no results
      if (feeds_others || !is_internal(topic)) upstream.insert(input);
    }
  }

  // The ends are read last, so that they include all that was sent up to this progress.
  TRY_ASSIGN(const client::GroupOffsets progress, progress_of(upstream));
  TRY_ASSIGN(Offsets ends, end_offsets(session_, external, true));
  TRY_ASSIGN(Offsets of_internal, repartition_ends(internal));
  ends.merge(of_internal);
  int64_t limit_ms = kTimeMsMax;
  for (const client::TopicPartition& input : upstream) {
    const auto at = progress.find(input);
    if (at == progress.end()) return {};  // a commit is under way
    if (std::max<int64_t>(at->second.offset, 0) < ends[input])
      limit_ms = std::min(limit_ms, committed_input_time(at->second.metadata));
  }
  for (const auto& [id, task] : tasks_) {
    if (task->needs_time()) task->delay_time(std::min(limit_ms, task->stream_time_ms()), ends);
  }
  return {};
}

}  // namespace millrace::streams
