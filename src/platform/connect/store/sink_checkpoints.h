// What a worker stores about a sink besides the offsets of its consumer group. The brokers remove those offsets when
// they expire or their topic is deleted, and a sink must be able to tell that from a first start.
//
// The entries are in the store for source offsets, under the connector name "millrace-sink/NAME":
//
//   {"topic"}                             {"topic_id", "cluster_id", "generation", "label", "confirmed_label", "offsets_were_set", "offsets_were_removed"}
//   {"group", "partition", "topic"}       {"topic_id", "offset", "note", "paused", "refusal"}
//   {"redeliver", "partition", "topic"}   {"topic_id", "offset"}
//   {"group", "routed", "topic"}          {"evidence", "loss"}
#pragma once

#include "client/offsets.h"
#include "platform/connect/api/connector.h"
#include "platform/connect/store/offset_store.h"

namespace millrace::connect {

/// A copy of a partition's committed offset. It can be up to a minute older than the group's.
struct SinkCheckpoint {
  Uuid topic_id{};
  int64_t offset = 0;
  std::string note{};     ///< see SinkContext::commit_note()
  bool paused = false;    ///< the task was paused at exactly this offset
  std::string refusal{};  ///< why no task may continue at this offset
  bool operator==(const SinkCheckpoint&) const = default;
};

/// For one thread. All errors are those of the store's journal.
class SinkCheckpoints {
 public:
  using ByPartition = std::map<client::TopicPartition, SinkCheckpoint>;

  /// `store` must outlive the object.
  SinkCheckpoints(OffsetStore& store, const std::string& connector, std::string group)
      : store_(store), owner_("millrace-sink/" + connector), group_(std::move(group)) {}

  /// Waits until the other functions see all that any worker has stored.
  Status sync() { return store_.journal().sync(); }

  /// Begins a new generation if the topic or its cluster had another id before.
  Result<TopicHistory> history(const std::string& topic, Uuid id, std::string_view cluster_id);
  TopicHistory known_history(const std::string& topic) const;
  std::optional<SinkCheckpoint> find(const client::TopicPartition& where) const;
  Status store(const ByPartition& checkpoints);
  /// For a user who sets the offsets of these partitions, or with nullopt of all. `removes`: some of them get no new offset.
  Status forget(const std::optional<client::Partitions>& partitions, bool removes = true);

  /// Asks the present owners of these partitions to deliver the records from these offsets again.
  Status request_redelivery(const ByPartition& from);
  std::optional<SinkCheckpoint> redelivery(const client::TopicPartition& where) const;
  Status end_redelivery(const client::TopicPartition& where);

  /// What the tasks last found in the parts of the target. Waits as sync() does.
  Result<std::map<TargetPart, TargetFinding>> findings();
  TargetFinding finding(const TargetPart& part) const;
  Status store_finding(const TargetPart& part, const TargetFinding& finding);

 private:
  std::string key_of(const TargetPart& part) const;
  std::string key_of(std::string_view kind, const client::TopicPartition& where) const;
  std::optional<SinkCheckpoint> read(std::string_view kind, const client::TopicPartition& where) const;
  Status write(std::string_view kind, const ByPartition& checkpoints);
  Status write(const ConnectorOffsets::Changes& changes);

  OffsetStore& store_;
  const std::string owner_;
  const std::string group_;
};

/// The metadata of a committed offset: the id of the topic that the offset belongs to, and the task's note.
std::string commit_metadata(Uuid topic_id, std::string_view note);

struct SinkStart {
  std::optional<int64_t> offset{};  ///< without one, auto.offset.reset applies
  std::string note{};
  bool is_committed = false;  ///< the group has this offset
  std::string warning{};
};

/// Where a sink begins a partition that it was assigned. With `accepts_loss` it continues at the checkpoint if the
/// group's offset is gone. Error: offset_out_of_range, without a remedy.
Result<SinkStart> choose_start(const client::TopicPartition& where, const TopicHistory& history,
                               const client::CommittedOffset& committed,
                               const std::optional<SinkCheckpoint>& checkpoint, bool accepts_loss);

}  // namespace millrace::connect
