// The tasks of one thread with their consumer and producer. It fetches, restores, processes and commits.
// After any error it can only be destroyed, which drops all that is not committed.
#pragma once

#include "platform/streams/runtime/open_task.h"

namespace millrace::streams {

class TaskSet {
 public:
  /// `name` identifies the thread in the application. `wakeup` is notified when step() has work.
  TaskSet(blocking::Session& session, Instance& instance, const TopicLayout& layout, Wakeup& wakeup,
          const std::string& name);
  ~TaskSet();

  /// Closes the tasks that have moved away; step() opens the new ones. Everything must be committed.
  Status assign(const client::GroupIdentity& member, const MemberTasks& tasks);
  /// Gives each task a turn, and commits if that is due. Returns the monotonic time of the next call.
  Result<int64_t> step();
  Status commit(Checkpoint when = Checkpoint::if_due);
  /// Starts to delete the committed records of repartition topics, and the expired ones of changelogs.
  void purge();

  Outbox& outbox() { return outbox_; }
  MemberHoldings holdings() const;
  /// All active tasks are restored.
  bool running() const;
  /// Records have been processed and committed, or there are none to process.
  bool works() const;
  /// There are standbys that are meant to become active, and all of them have caught up.
  bool warmed_up() const;
  /// An input has more partitions than the layout. Joins and windows wait for them, so the tasks must be made again.
  bool outgrown() const { return outgrown_; }
  /// With ApplicationOptions::stop_at_end: all results have been passed on.
  bool at_end() const;

 private:
  Status start_tasks();
  /// Error: offset_beyond_end(), from then on until the offset is reset.
  Status check_within_inputs(const client::GroupOffsets& committed);
  Result<client::GroupOffsets> stable_offsets(const std::set<client::TopicPartition>& partitions);
  // In upstream.cc.
  /// A table that is repartitioned would reach its join after the other side. The join therefore waits until
  /// the rows that the table had at the start, or when the stream got its records, are in the repartition topic.
  Status await_tables();
  Result<bool> tables_repartitioned();
  /// Finds the stream time up to which all records have reached the tasks with windows.
  Status advance_time();
  /// Updates outgrown(), at once if `now`, else every few seconds.
  Status check_growth(bool now);
  /// How far the tasks that read these partitions have passed their records on, here or in another instance.
  Result<client::GroupOffsets> progress_of(const std::set<client::TopicPartition>& partitions);
  Result<Offsets> repartition_ends(const client::Partitions& partitions);

  /// Commits the records before one that has failed, and then lets the task try it again.
  Status retry_failures(int64_t now_ms);
  /// Makes the consumer fetch exactly the partitions that the tasks need.
  void update_consumer();
  Status take_fetched();
  /// False if no record was processed.
  Result<bool> process();
  Result<bool> take_turn(OpenTask& task);
  /// Sends the output. In a transient application, passes repartitioned records to their tasks.
  Status dispatch();
  Status flush();
  bool caught_up(TaskId id) const;
  bool any(bool (OpenTask::*condition)() const) const;

  blocking::Session& session_;
  Instance& instance_;
  const ApplicationOptions& options_;
  const TopicLayout& layout_;
  Wakeup& wakeup_;
  Outbox outbox_;
  std::unique_ptr<client::Consumer> consumer_;  // used on the loop only
  client::Partitions closed_feeds_;             // still assigned to the consumer
  client::GroupIdentity member_;
  MemberTasks assigned_;
  std::map<TaskId, std::unique_ptr<OpenTask>> tasks_;
  Offsets table_ends_;      // that await_tables() waits for
  Offsets table_progress_;  // how far the tables are known to be repartitioned
  int64_t tables_asked_ms_ = 0;
  int64_t growth_due_ms_ = 0;
  bool outgrown_ = false;
  int64_t time_due_ms_ = 0;
  int64_t retry_due_ms_ = INT64_MAX;
  int64_t committed_ms_ = 0;
  int64_t start_due_ms_ = INT64_MAX;
  int64_t tables_due_ms_ = INT64_MAX;
  int64_t flush_due_ms_ = INT64_MAX;
  int64_t commit_due_ms_ = 0;
  bool fetches_enlarged_ = false;
  bool processed_ = false;  // since the last commit
  bool has_committed_records_ = false;
};

}  // namespace millrace::streams
