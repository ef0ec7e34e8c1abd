// A task that one thread has opened: its state, the partitions that it reads, and how far it has read them.
//
//   opened --follow_changelogs()--> standby --promote()--> restoring --activate()--> active
#pragma once

#include "client/admin/groups/group_description.h"
#include "client/consumer.h"
#include "platform/streams/runtime/committed_state.h"
#include "platform/streams/runtime/key_placement.h"
#include "platform/streams/runtime/outbox.h"
#include "platform/streams/state/task_state.h"

namespace millrace::streams {

/// One partition that a task reads.
struct TaskFeed {
  client::TopicPartition where{};
  Uuid topic_id{};
  size_t index = 0;  ///< of the input or store
  bool repartition = false;
  bool fetched = false;      ///< it is assigned to the consumer
  bool exhausted = false;    ///< the consumer last had no records, and knew of none in the log
  int64_t first = 0;         ///< of the records that were last added to the task
  int64_t next = 0;          ///< after them
  int64_t end = -1;          ///< -1: not known yet
  int64_t stop = INT64_MAX;  ///< where the restoration, or an application with stop_at_end, is complete
  /// A join waits for the records before this offset, even if they are not in the log yet.
  /// INT64_MAX: see TaskSet::await_tables().
  int64_t awaited = 0;
  bool looked_up = false;  ///< it has the moved rows of a table that a stream is joined with
  /// Of such a table: the last `awaited`, and the sum of the table's committed offsets that it belongs to.
  int64_t loaded = 0;
  int64_t loaded_version = -1;
  int64_t covered =
      0;  ///< of the stream: the table's rows that existed with the records before this are awaited
  int64_t committed = 0;  ///< of a changelog: the committed ChangelogRetention::needed_from
  int64_t purged = 0;
  std::string metadata{};   ///< committed by the previous owner
  bool unverified = false;  ///< the first record of the changelog must match the saved state's ChangelogMark
  int64_t last_timestamp_ms = 0;  ///< of the last record that was sent to the changelog
  int32_t partitions = 0;         ///< of the topic of an input
  /// The index of the input that brings the records of this topic which other tasks have moved here.
  std::optional<size_t> moved_input{};
};

/// Whether the only input of `sub` is one of ApplicationOptions::whole_topics.
bool reads_only_a_table(const Instance& instance, const SubTopology& sub);

class OpenTask {
 public:
  /// Errors: already_exists (another thread still has the task), and those of StateDirectory::open_task().
  static Result<std::unique_ptr<OpenTask>> open(Instance& instance, const TopicLayout& layout, Outbox& outbox,
                                                TaskId id);
  /// Drops the state since the last checkpoint.
  ~OpenTask();

  /// Call it before follow_changelogs() of an active task: its files may be the last copy. Error: offset_out_of_range
  /// (a changelog has lost records that belong to the committed offsets).
  Status check_changelog_ends(const client::GroupOffsets& committed, const Offsets& ends) const;
  /// `ends` has the high watermarks of the changelogs. Can be repeated. Error: offset_out_of_range, after saved
  /// state was deleted that does not fit them.
  Status follow_changelogs(const Offsets& ends, TaskRole role, int64_t wall_ms);
  /// `committed` has the inputs' stable offsets. The `ends` must have been read after them: they then include all
  /// that the previous owner has committed. `starts` has the log start offsets of the changelogs,
  /// and of the inputs without a committed offset.
  /// Error: offset_out_of_range (a changelog has lost records that are needed).
  Status promote(const client::GroupOffsets& committed, const Offsets& starts, const Offsets& ends);
  /// Does so if the task is promoted and its restoration is complete.
  void activate();
  bool promoted() const { return promoted_; }
  bool active() const { return task_ != nullptr; }
  /// As TaskStatus::lag.
  int64_t lag() const { return shared_->lag; }

  std::vector<TaskFeed>& inputs() { return inputs_; }
  std::vector<TaskFeed>& changelogs() { return changelogs_; }
  /// The bytes that wait in an input.
  size_t queued_bytes(const TaskFeed& input) const { return active() ? task_->queued_bytes(input.index) : 0; }
  /// Queues records of an input, and reports those that were deleted unread. Error: offset_out_of_range (the input
  /// ends before the task's position).
  Status add(TaskFeed& input, client::FetchedPartition fetched);
  /// Errors: as follow_changelogs(), and those of TaskState::checkpoint().
  Status restore(TaskFeed& changelog, const client::FetchedPartition& fetched, int64_t wall_ms);
  /// Processes a few hundred records at most. False if there were none that could be processed.
  Result<bool> process(int64_t now_ms);
  /// When process() stops waiting for an empty input (max.task.idle.ms); INT64_MAX if it does not wait.
  int64_t idle_until_ms() const { return idle_until_ms_; }
  /// Makes a join wait for its tables if its stream has newer records than at the last call. Returns whether it has.
  bool await_tables_again();
  /// The task waits before the record at which it has failed the last time. What came before can now be committed.
  bool reached_failure() const { return active() && task_->is_waiting(); }
  void retry_failure() { task_->wait_before({failed_->input, -1}); }
  /// It has not passed such a record yet, or those of a flush that has failed.
  bool is_failing() const { return failed_ || !failed_flush_.empty(); }

  /// The task has seen later records than its windows may know of, and has no delay_time() that is not yet applied.
  bool needs_time() const {
    return holds_time_ && active() && !next_time_ && task_->stream_time_ms() > task_->time_limit_ms();
  }
  int64_t stream_time_ms() const { return task_->stream_time_ms(); }
  /// process() raises the task's time limit once it has read its repartition topics up to `ends`.
  void delay_time(int64_t time_ms, const Offsets& ends);

  /// The cache needs a commit.
  bool full() const;

  Status flush();
  /// Whether a position has moved since the last commit.
  bool uncommitted() const;
  /// The changelog records must be delivered.
  void add_offsets(Offsets& offsets, client::OffsetMetadata& metadata);
  /// Call it when the output and the offsets are committed.
  Status committed(Checkpoint when, int64_t wall_ms);
  void set_cache_bytes(size_t bytes);
  /// Updates the lag and the counters that other threads see.
  void publish(int64_t wall_ms);

 private:
  struct NextTime {
    int64_t time_ms;
    Offsets ends;
  };

  OpenTask(Instance& instance, Outbox& outbox, TaskId id, std::shared_ptr<SharedTask> shared);
  Result<bool> apply_time();
  int64_t position(const TaskFeed& input) const;
  void expect_inputs(int64_t now_ms);
  void forget_passed_failures();
  void publish_topics(int64_t wall_ms);
  Status discard_state(const TaskFeed& changelog, std::string_view why);

  Instance& instance_;
  Outbox& outbox_;
  const TaskId id_;
  const SubTopology& sub_topology_;
  const std::shared_ptr<SharedTask> shared_;
  std::unique_ptr<TaskState> state_;
  std::unique_ptr<Task> task_;
  std::vector<TaskFeed> inputs_;
  std::vector<TaskFeed> changelogs_;
  CommittedState committed_state_;
  KeyPlacement placement_{instance_, id_.sub_topology};
  std::optional<Task::InputRecord> failed_;
  Offsets failed_flush_;  // see Instance::failed_flushes
  bool holds_time_ = false;
  std::optional<NextTime> next_time_;
  TaskCounters published_;
  std::vector<TopicCounters> published_topics_;
  int64_t idle_until_ms_ = INT64_MAX;
  bool idle_over_ = false;
  bool promoted_ = false;
  bool processed_ = false;  // since the last commit
  bool unsaved_ = false;    // a store's position has moved since the last forced checkpoint
};

}  // namespace millrace::streams
