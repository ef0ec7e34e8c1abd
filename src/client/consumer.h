// A consumer: prefetches records from the leaders of its partitions, up to a limit, and returns them to the
// application (the reader) in order per partition. The partitions are assigned by the caller or by a group.
//
// In a group, the offsets that the reader has passed to done_with() are committed every commit_interval_ms,
// before partitions are revoked, and on close.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/client.h"
#include "client/group_member.h"
#include "client/offsets.h"
#include "client/topic_partition.h"
#include "record/batch.h"
#include "record/codec.h"
#include "wire/messages/fetch.h"

namespace millrace::client {

/// Where to start reading if there is no committed offset, or if it is out of range.
enum class StartAt : uint8_t { beginning, end, fail };

struct ConsumerOptions {
  int32_t fetch_wait_ms = 500;  // how long the leader holds a fetch without new records
  int32_t fetch_bytes_max = 16 << 20;
  int32_t partition_bytes_max = 1 << 20;
  size_t buffered_bytes_max = size_t{32} << 20;   // fetched and not returned yet
  size_t inflated_bytes_max = size_t{128} << 20;  // one batch after decompression
  bool read_committed = false;
  StartAt start = StartAt::end;  // without a committed offset, or when the offset is gone
  bool commit = true;            // in a group: commit offsets
  int64_t commit_interval_ms = 5'000;
};

struct ConsumedRecord {
  std::string topic;
  int32_t partition = 0;
  int64_t offset = 0;
  int64_t timestamp_ms = -1;
  record::TimestampType timestamp_type = record::TimestampType::create_time;
  std::optional<Bytes> key;
  std::optional<Bytes> value;
  std::vector<std::pair<std::string, std::optional<Bytes>>> headers;
};

class Consumer {
 public:
  Consumer(Client& client, ConsumerOptions options);
  ~Consumer();

  /// Reads these partitions from these offsets. Replaces the previous assignment.
  void assign(const std::map<TopicPartition, int64_t>& offsets);
  /// Joins a group, which assigns and revokes partitions. Call it once, instead of assign().
  void subscribe(GroupOptions group);

  /// Returns at most `records_max` records as soon as there are any, or none after `wait_ms`. One poll at a
  /// time (asserted). Errors: the one that ended the group membership; offset_out_of_range with
  /// StartAt::fail; corrupt (a batch with a wrong checksum); unknown_topic_or_partition; authorization. After
  /// an error the consumer cannot be used any more.
  void poll(int64_t wait_ms, size_t records_max, Done<std::vector<ConsumedRecord>> done);

  /// The next offset of each assigned partition, after the last returned record and any gap that follows it.
  std::map<TopicPartition, int64_t> positions() const;
  /// Whether there is an assignment (perhaps an empty one) and positions() has an offset for each assigned
  /// partition.
  bool assigned() const { return assigned_; }
  /// A number that changes with every assignment. Positions are reset then, even if the partitions stay the
  /// same.
  uint64_t assignment() const { return assignment_; }
  const GroupMember* member() const { return member_.get(); }
  /// An error that keeps a partition from being read, and how long it has lasted. The consumer keeps
  /// retrying.
  struct Trouble {
    TopicPartition where;
    ErrorCode error = ErrorCode::none;
    int64_t for_ms = 0;
  };
  /// The read error that has lasted longest; nullopt if all partitions can be read.
  std::optional<Trouble> trouble() const;

  /// Reports that the reader has processed everything before these offsets. Ignored for partitions that are
  /// no longer assigned, and for records read before a partition was revoked and assigned again.
  void done_with(const std::map<TopicPartition, int64_t>& next_offsets);
  /// Commits the offsets passed to done_with(); `done` gets the first error of any partition.
  void commit(std::function<void(Status)> done);
  /// Commits (in a group with `commit` set), leaves the group and stops. No other call may follow.
  void close(std::function<void(Status)> done);

 private:
  struct Partition {
    int64_t begun_at = 0;  // the start offset of this assignment
    int64_t fetch_offset = 0;
    bool fetching = false;
    int32_t bytes_max = 0;
    int64_t not_before_ms = 0;          // the end of the pause after an error
    ErrorCode error = ErrorCode::none;  // why the latest attempts failed, since error_since_ms
    int64_t error_since_ms = 0;
    std::deque<ConsumedRecord> ready;
    size_t ready_bytes = 0;
  };

  void drop_assignment();
  void take_assignment(std::vector<TopicPartition> partitions);
  void begin_at(std::map<TopicPartition, int64_t> offsets);
  void pump();
  void fetch_from(int32_t leader, std::vector<TopicPartition> partitions);
  void fetched(uint64_t assignment, const std::vector<TopicPartition>& asked,
               const std::vector<std::pair<Uuid, std::string>>& names, Result<wire::FetchResponse> response);
  void take(const TopicPartition& where, Partition& p, const wire::FetchResponse::PartitionData& data);
  /// Adds the fetched records to `ready` and advances fetch_offset. Errors: corrupt, limit_exceeded.
  Status read_batches(const TopicPartition& where, Partition& p,
                      const wire::FetchResponse::PartitionData& data);
  void reset_offset(const TopicPartition& where, ErrorCode code);
  void note_error(Partition& p, ErrorCode code) const;
  void pump_later(int64_t delay_ms);
  void look_for_leader(const std::string& topic);
  void answer_poll();
  void fail(Error why);
  void arm_commit();
  std::map<TopicPartition, int64_t> uncommitted() const;

  Client& client_;
  const ConsumerOptions options_;
  record::Codecs codecs_;
  std::map<TopicPartition, Partition> partitions_;
  std::map<int32_t, bool> leaders_busy_;
  std::map<std::string, bool> looking_;
  uint64_t assignment_ = 0;  // counts assignments: responses for older ones are ignored
  bool assigned_ = false;
  size_t ready_bytes_ = 0;
  TopicPartition last_given_;  // the partition returned last, as partitions take turns
  Done<std::vector<ConsumedRecord>> poll_;
  size_t poll_records_max_ = 0;
  io::TimerId poll_timer_ = 0;
  std::optional<Error> failed_;
  bool closed_ = false;
  bool pumping_later_ = false;

  std::unique_ptr<GroupMember> member_;
  std::map<TopicPartition, int64_t> done_with_;  // next offsets, as reported by the reader
  std::map<TopicPartition, int64_t> committed_;
  io::TimerId commit_timer_ = 0;
  std::shared_ptr<void> life_ = std::make_shared<char>();
};

}  // namespace millrace::client
