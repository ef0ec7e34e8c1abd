// The tasks of connectors. A task is made, called and destroyed on one thread, and its calls may block.
#pragma once

#include "platform/connect/api/context.h"
#include "platform/connect/api/record.h"

namespace millrace::connect {

/// A position in a source system. Both parts are JSON objects without nested values, as Connect stores them:
/// {"filename":"in.txt"} and {"position":8}. The order of the members does not matter.
struct SourceOffset {
  std::string partition;
  std::string offset;
};

/// Its offset is {"reason": TEXT}: why a task has rejected the connector's other offsets. The source system may later
/// look as if they were valid, for example once the log of a restored database has grown past them.
inline constexpr std::string_view kRefusalPartition = R"({"millrace":"refusal"})";

/// Offsets whose partition has this member say how records are formed. A SourceVerifier gets these, and no others.
inline constexpr std::string_view kFormatMember = R"("subject":"format")";

class TableTopics;

struct SourceBatch {
  serde::Arena arena;  ///< for the records; they may also refer to the task's memory until its next call
  std::vector<Record> records;
  /// Where to continue after these records. Stored when they and all earlier ones are in the log. A batch may have
  /// offsets and no records, and the reverse.
  std::vector<SourceOffset> offsets;
  /// A sentence for each part of the input that the task has passed without reading it. Each becomes a dead letter
  /// without a key or a value, and counts as a skipped record.
  std::vector<std::string> losses;
  /// False in the middle of a unit that transaction.boundary=connector must not split.
  bool ends_transaction = true;
  /// For a source that acknowledges to a sender: the worker waits until this batch and all before it are in the log and
  /// their offsets are stored, whatever the intervals are. Then it calls SourceTask::confirmed(), before the next poll().
  bool wants_confirmation = false;
  std::optional<int64_t>
      lag;  ///< records that are left, if the task knows or can estimate it; -1 withdraws it
  // For the metrics of a task that reads a database's log. Each holds until a batch has a new value.
  std::optional<int64_t> delay_ms;  ///< the age of the latest change
  std::optional<int64_t> unread_bytes;
  std::optional<int64_t> retained_bytes;  ///< what the server keeps because of this task
};

class SourceContext : public virtual Context {
 public:
  /// The stored offset of a partition, if there is one.
  virtual std::optional<std::string> offset(std::string_view partition) const = 0;
  /// All stored offsets of the connector.
  virtual std::vector<SourceOffset> stored_offsets() const = 0;
  /// Stores offsets at once, apart from the batch, and waits. An empty one deletes its partition. For knowledge that
  /// must be stored before a later offset is, such as the definition of a table. After an error or a crash, any part
  /// of them may be stored. Error: unavailable().
  virtual Status store(std::span<const SourceOffset> offsets) = 0;

  struct Message {
    int64_t offset;
    std::string key;
    std::string value;
  };
  /// The next committed records of partition 0 of a topic, without waiting for any; none if there is no such topic.
  /// For commands to the task. All calls name the same topic, and only the first `offset` counts. Errors: the brokers'.
  virtual Result<std::vector<Message>> read_topic(const std::string& topic, int64_t offset) = 0;
  /// For a source that copies tables (table_topics.h). Null unless a task runs.
  virtual TableTopics* table_topics() { return nullptr; }
  /// Names a topic of the connector, before any transform. A source with several topics names them all before its first
  /// record, so that the worker can tell a predicate that matches none of them.
  virtual void expect_topic(std::string_view /*topic*/) {}
};

class SourceTask {
 public:
  virtual ~SourceTask() = default;
  /// Fills an empty batch with up to a few megabytes. If there is nothing, it should wait, but at most a second.
  /// The batch is dropped after an error. The error offset_out_of_range means that a stored offset is not valid in
  /// the source system; no later task starts until a user has changed the offsets.
  virtual Status poll(SourceBatch& batch) = 0;
  /// These offsets have been stored, so the source system may discard what lies before them.
  virtual Status committed(std::span<const SourceOffset>) { return {}; }
  /// See SourceBatch::wants_confirmation. If the batch cannot be written, the task is destroyed without this call.
  virtual Status confirmed() { return {}; }
  /// This record of the latest batch can never be written. True if the task has told its sender; otherwise
  /// errors.tolerance decides.
  virtual bool hand_back(size_t /*index*/, std::string_view /*why*/) { return false; }
};

class SinkContext : public virtual Context {
 public:
  /// For a record of the running put() that the target will never accept. Succeeds if errors.tolerance lets the task
  /// go on without it; the worker then logs it and sends it to the dead letter topic. Otherwise return the error.
  virtual Status reject(const Record& record, Error why) = 0;
  /// As reject(), whatever errors.tolerance says: for a setting of the connector's own that skips such records.
  virtual Status skip(const Record& record, Error why) = 0;
  struct Report {
    std::string_view topic;
    int32_t partitions;          ///< of the topic, if it has to be created
    int16_t replication_factor;  ///< -1: the broker's default
    record::OptionalBytes key{};
    record::OptionalBytes value{};
    std::span<const record::Header> headers{};
  };
  /// Writes a record about one of the running put(). It is in the log before that one's offset is committed. Errors:
  /// invalid_record (it is too large), and the brokers'.
  virtual Status report(const Report& report) = 0;
  /// Commits the offsets of all that is stored, without waiting for offset.flush.interval.ms, after the running call.
  virtual void request_commit() = 0;
  /// Asks the brokers. Errors: theirs.
  virtual Result<size_t> partition_count(const std::string& /*topic*/) { return size_t{1}; }

  /// Whether the task should fail if its target has lost what it has written (behavior.on.target.loss).
  virtual bool checks_target() const { return true; }

  // For exactly once: a task writes down what it is about to do with the records from an offset on.

  /// Commits `offset`, before which all must be stored, with a `note` of up to 4,000 bytes, and waits. Later commits
  /// keep the note; a user who sets the offsets removes it. Error: unavailable(), always if the task has lost the
  /// partition.
  virtual Status commit_note(const client::TopicPartition& where, int64_t offset, std::string note) = 0;
  /// Replaces the note without a commit. It goes with the next offset that is committed.
  virtual void set_note(const client::TopicPartition& where, std::string note) = 0;
  /// The partition's latest note, also that of an earlier task; empty if there is none.
  virtual std::string note(const client::TopicPartition& where) const = 0;
  /// Ask this before skipping records that the target claims to have, with the offset and the fingerprint of
  /// its last one. Errors: the brokers'.
  virtual Result<RecordMatch> match_record(const client::TopicPartition& where, int64_t offset,
                                           std::optional<Fingerprint> last) = 0;
  /// Waits until the dead letter topic has all rejected records. For a task that stores offsets in its target.
  virtual Status await_dead_letters() = 0;
};

/// The part of a sink's target that gets the records of one topic.
struct TargetPart {
  std::string topic;   ///< that the sink reads
  std::string routed;  ///< the same after the transforms
  auto operator<=>(const TargetPart&) const = default;
};

/// What a sink has found in its target. At most one of the two is set.
struct TargetFinding {
  /// Something that the target has now, and would lack in any earlier state: an id, a counter, its newest object. Later
  /// writes must not bring it back. Empty if there is none.
  std::string evidence{};
  std::string loss{};  ///< how the target contradicts the earlier evidence: "the index users was deleted"
};

/// The error with which a sink fails after TargetFinding::loss.
Error lost_target(const Context& context, std::string_view loss);

class SinkTask {
 public:
  virtual ~SinkTask() = default;
  /// Gets the records of each partition in order; they are valid until it returns. Is called without records
  /// at least once a second. After an error, all that is not stored comes again, to a new task.
  virtual Status put(std::span<const Record> records) = 0;

  /// For a target that does not hold the sink's offsets: the worker asks every few seconds whether it was restored or
  /// emptied. `earlier` is the latest evidence of any task, or empty. `was_written`: this task has got records for the
  /// part since it was last asked. An error does not end the task; the worker asks again.
  virtual Result<TargetFinding> inspect(const TargetPart&, const std::string& /*earlier*/,
                                        bool /*was_written*/) {
    return TargetFinding();
  }

  // The rest is for a task that returns from put() before the target has stored the records.

  /// The lowest offset that put() has taken and the target has not stored. No later offset is committed.
  virtual std::optional<int64_t> first_pending(const client::TopicPartition&) const { return std::nullopt; }
  /// The last chance to store pending records, before a commit and close().
  virtual Status flush() { return {}; }
  /// The pending records of these partitions are no longer in their topics, so they must be stored now. Notes cannot
  /// be committed for them.
  virtual Status drain(const client::Partitions&) { return flush(); }
  /// The task loses these partitions, or is about to end. It discards what is pending. If the partitions come back,
  /// reading starts at the committed offsets.
  virtual void close(const client::Partitions&) {}
};

}  // namespace millrace::connect
