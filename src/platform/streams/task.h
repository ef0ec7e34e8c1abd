// Task: one sub-topology, run for one partition of each of its inputs. It has no thread, clock or connection:
// the caller adds fetched batches, calls process() and gets records through TaskOutput. For one thread at a time.
//
// To commit: flush(), then commit the output with position() of each input, and clocks() as their metadata.
// To continue: restore the TaskState, make a Task, restore_clocks(), and add batches from those positions.
#pragma once

#include "platform/streams/record.h"
#include "platform/streams/topology.h"

namespace millrace::client {
struct FetchedBatch;
}

namespace millrace::streams {

class TaskState;

/// The views are valid during TaskOutput::send().
struct OutputRecord {
  size_t topic = 0;  ///< index into Topology::topics
  /// -1: by the murmur2 hash of `partition_key`, or any partition if `key` is null.
  int32_t partition = -1;
  ByteView partition_key{};  ///< the key without its window
  OptionalBytes key{};
  OptionalBytes value{};
  int64_t timestamp_ms = 0;
  record::HeaderRange headers{};
};

/// `placement`: the record can be processed, but other records of its key may be in another partition.
enum class ProblemKind : uint8_t { deserialization, processing, serialization, placement };

/// A record that was skipped, or a ProcessorContext::report(). The views are valid during TaskOutput::report().
struct Problem {
  ProblemKind kind = ProblemKind::processing;
  std::string_view step{};
  std::string_view message{};
  // The input record; there is none during a flush.
  std::string_view topic{};
  int32_t partition = -1;
  int64_t offset = -1;
  OptionalBytes key{};
  OptionalBytes value{};
};

/// Changelog records do not pass through it: see TaskState::set_changelog().
class TaskOutput {
 public:
  virtual ~TaskOutput() = default;
  virtual void send(const OutputRecord& output) = 0;
  /// Called before send(). The error INVALID_RECORD skips the record; any other fails the task.
  virtual Status admit(const OutputRecord& /*output*/) { return {}; }
  /// An error fails the task.
  virtual Status report(const Problem& problem) = 0;
  /// Of a repartition topic. Needed for Source::placement.
  virtual int32_t partitions(size_t /*topic*/) const { return 1; }
};

struct TaskCounters {
  int64_t consumed = 0;
  int64_t produced = 0;
  int64_t problems = 0;
  int64_t late = 0;     ///< for a window that had closed
  int64_t dropped = 0;  ///< for a null key or value where an operator needs one

  void operator+=(const TaskCounters& other) {
    consumed += other.consumed;
    produced += other.produced;
    problems += other.problems;
    late += other.late;
    dropped += other.dropped;
  }
};

/// The records of one topic.
struct TopicCounters {
  int64_t consumed = 0;
  int64_t produced = 0;
  int64_t unreadable = 0;  ///< problems of the kind `deserialization`

  bool operator==(const TopicCounters&) const = default;
};

/// `input` is an index into SubTopology::inputs.
class Task {
 public:
  /// `state` has the sub-topology's stores. It and `output` must outlive the task.
  static std::unique_ptr<Task> make(TopologyPtr topology, size_t sub_topology, int32_t partition,
                                    TaskState& state, TaskOutput& output);
  virtual ~Task() = default;

  /// Queues a batch without copying it. The caller bounds queued_bytes().
  virtual void add(size_t input, client::FetchedBatch batch) = 0;
  /// 0 only if no record is queued.
  virtual size_t queued_bytes(size_t input) const = 0;
  /// While set, process() stops whenever this input is empty, because its next record may be the oldest. Set it
  /// while the partition has records that are not fetched yet (KIP-695).
  virtual void expect_more(size_t input, bool expected) = 0;
  /// Like expect_more(), for records that may never come. A table with versions does not hold back a stream's record that
  /// is older than the table's latest one.
  virtual void idle_for(size_t input, bool idles) = 0;
  /// While set, the cache is flushed after each record, so that every problem has a record as its cause.
  virtual void flush_each_record(bool flushes) = 0;
  /// Processes queued records, always from the input whose next record has the least timestamp; in a tie, a
  /// table comes before a stream. Returns their number; only a few while the state is full(). Errors are
  /// final, and nothing may be committed after one: those of the state, of a Serde and of TaskOutput::report().
  virtual Result<size_t> process(size_t records_max) = 0;
  /// Calls TaskState::flush() and sends the results that its cache held back. Errors: as process().
  virtual Status flush() = 0;
  /// Such an error has occurred, perhaps in a call that has not returned yet. Results are dropped from then on.
  virtual bool failed() const = 0;

  struct InputRecord {
    size_t input = 0;
    int64_t offset = -1;
  };
  /// The record whose problem has failed the task. Its offset is -1 if there is none.
  virtual InputRecord failed_record() const = 0;
  /// process() does nothing more once this record is the next of its input. The offset -1 ends that.
  virtual void wait_before(InputRecord record) = 0;
  virtual bool is_waiting() const = 0;

  /// The offset after the last processed record, or -1.
  virtual int64_t position(size_t input) const = 0;
  /// The stream times of the task and of its operators, as a short text.
  virtual std::string clocks() const = 0;
  /// Call it with the metadata of every input; the latest counts. Other text is ignored.
  virtual void restore_clocks(std::string_view text) = 0;
  /// The greatest timestamp so far, or -1.
  virtual int64_t stream_time_ms() const = 0;
  /// The same for the records of one input since the task was made.
  virtual int64_t input_time_ms(size_t input) const = 0;
  /// With Topology::holds_time: no window closes or expires beyond this stream time, whatever the records say. It
  /// is kTimeMsMax at first, and is one of the clocks.
  virtual int64_t time_limit_ms() const = 0;
  /// Sends the results of the windows that close. Errors: as process().
  virtual Status limit_time(int64_t time_ms) = 0;
  virtual const TaskCounters& counters() const = 0;
  /// One for each of Topology::topics. Changelog records are not counted.
  virtual std::span<const TopicCounters> topic_counters() const = 0;
};

}  // namespace millrace::streams
