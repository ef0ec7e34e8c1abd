// Notices that a sink's target has lost what the sink has written, as after a restore from a backup.
//
// The task says what shows the target's present state (SinkTask::inspect()). That evidence is kept with the worker's
// offsets, and is replaced only after the target has been found to agree with it. So any state from before the latest
// look is recognized, however much has been written since.
//
// A sink that routes by time writes to a new part every day, and the old ones are meant to expire. For each topic, only the
// part that it has written last is watched, and only for a day.
#pragma once

#include "platform/connect/store/sink_checkpoints.h"
#include "platform/connect/task/task_context.h"

namespace millrace::connect {

/// For a task's thread. Errors: offset_out_of_range if the target has lost records, and those of the checkpoints.
class TargetWatch {
 public:
  /// The arguments must outlive the object.
  TargetWatch(TaskContext& context, SinkCheckpoints& checkpoints);

  /// Adds the parts of these topics that earlier tasks have written, and makes a look at all parts due.
  Status load(const std::set<client::TopicPartition>& partitions);
  /// For the records of each put().
  void note(std::span<const Record> records);
  /// Does nothing unless a look is due, or `is_last` says that the task is about to give up partitions. `has_pending`:
  /// the task holds records that it has not stored.
  Status look(SinkTask& task, bool has_pending, bool is_last = false);

 private:
  Status look_at(SinkTask& task, const TargetPart& part, bool was_written);
  /// As SinkTask::inspect(), for the latest part of `topic`. The evidence is "TIME PART\nEVIDENCE".
  Result<TargetFinding> inspect_latest(SinkTask& task, const std::string& topic, std::string_view earlier);

  TaskContext& context_;
  SinkCheckpoints& checkpoints_;
  const bool is_on_;
  const bool routes_by_time_;  // a part without `routed` then stands for all parts of its topic
  const int64_t interval_ms_;
  std::map<TargetPart, bool> parts_;      // whether each was written since its last look
  std::map<TargetPart, size_t> written_;  // if `routes_by_time_`: the records since the last look
  int64_t written_due_ms_ = 0;
  int64_t all_due_ms_ = 0;
  TraceLimit logged_{1, 600'000};
};

}  // namespace millrace::connect
