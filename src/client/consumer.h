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
#include "client/fetched_batch.h"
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
  /// A partition whose position is out of range waits for a seek(), and gaps() reports it.
  bool stops_at_gaps = false;
  bool commit = true;  // in a group: commit offsets
  int64_t commit_interval_ms = 5'000;
  /// If not zero, the consumer fails with unknown_topic_id instead of reading a topic that was created again.
  Uuid same_topic_id{};
  /// Set by a reader that uses take_fetched() instead of polls. Called when there are new records or offsets, or
  /// an error; it must not use the consumer. A partition is fetched again when its records have been taken.
  std::function<void()> on_fetched{};
  /// For take_fetched(), and for poll_batches() without a limit: the records of a batch beyond this many are left in FetchedBatch::rest.
  size_t views_max = SIZE_MAX;
};

struct FetchedPartition {
  std::vector<FetchedBatch> batches{};
  int64_t next_offset = -1;  // after the batches and any gap that follows them
  int64_t end_offset = -1;   // of the readable records, at the last fetch; -1: unknown or outdated
  int64_t reset_to = -1;     // the position was out of range, and reading has continued here
};

/// Reports changes of a group's assignment. Every function is optional, and gets at least one partition.
struct RebalanceListener {
  /// These partitions were added. None of their records has been returned yet, so seek() can set the start.
  std::function<void(const Partitions&)> on_assigned{};
  /// These partitions return no more records, but their offsets can be committed until `ready` is called. The
  /// group waits for that, at most rebalance_timeout_ms.
  std::function<void(const Partitions&, std::function<void()> ready)> on_revoked{};
  /// Other members may already have these partitions. The consumer joins again when `ready` is called.
  std::function<void(const Partitions&, std::function<void()> ready)> on_lost{};
};

class Consumer {
 public:
  Consumer(Client& client, ConsumerOptions options);
  ~Consumer();

  /// Reads these partitions from these offsets, or from kEarliest or kLatest. Replaces the previous assignment.
  void assign(const std::map<TopicPartition, int64_t>& offsets);
  /// Changes the result of assign(); the other partitions keep their prefetched records.
  void reassign(const Partitions& removed, const std::map<TopicPartition, int64_t>& added);
  /// Multiplies the limits of the options for a fetch, for a partition in it, and for the buffer.
  void enlarge_fetches(int32_t factor);
  /// Joins a group, which assigns and revokes partitions. Call it once, instead of assign().
  void subscribe(GroupOptions group, RebalanceListener listener = {});
  /// Drops the partition's prefetched records and continues at `offset`, kEarliest or kLatest.
  /// Errors: invalid_argument (the partition is not assigned, or the offset is another negative number).
  Status seek(const TopicPartition& where, int64_t offset);
  /// A paused partition is not fetched and returns no records, until it is resumed or assigned again. Ignores
  /// partitions that are not assigned.
  void pause(const Partitions& which);
  void resume(const Partitions& which);

  /// Returns at most `records_max` records as soon as there are any, or none after `wait_ms`. One poll at a
  /// time (asserted). Errors: the one that ended the group membership; offset_out_of_range with
  /// StartAt::fail; corrupt (a batch with a wrong checksum); unknown_topic_or_partition; authorization. After
  /// an error the consumer cannot be used any more.
  void poll(int64_t wait_ms, size_t records_max, Done<std::vector<ConsumedRecord>> done);
  /// Like poll(), without copying records. Also returns early, with no batch, if a position has advanced over
  /// transaction markers or aborted records.
  void poll_batches(int64_t wait_ms, size_t records_max, Done<std::vector<FetchedBatch>> done);
  /// Returns what has been fetched of each of these assigned partitions (asserted). For a reader that merges
  /// partitions: records that it leaves in the buffer never keep those that it waits for from being fetched.
  /// Errors: as poll().
  Result<std::vector<FetchedPartition>> take_fetched(const Partitions& which);
  /// Ends a waiting poll with no records.
  void wake();

  /// The next offset of each assigned partition, after the last returned record and any gap that follows it.
  std::map<TopicPartition, int64_t> positions() const;
  /// With ConsumerOptions::stops_at_gaps: the partitions whose position is out of range, and whose earlier records
  /// have all been returned. The offsets are those at which ConsumerOptions::start would continue.
  std::map<TopicPartition, int64_t> gaps() const;
  /// Whether there is an assignment (perhaps an empty one) and positions() has an offset for each assigned
  /// partition.
  bool assigned() const;
  /// The assigned partitions, including those whose position is not known yet.
  Partitions partitions() const;
  /// A number that changes with every assignment. Positions are reset then, even if the partitions stay the
  /// same, unless the group is cooperative.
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
    uint64_t version = 0;       // changes when the position is set: responses to earlier requests are ignored
    int64_t begun_at = 0;       // the offset at which reading started
    int64_t fetch_offset = -1;  // -1: not known yet
    std::optional<int64_t> look_up;  // kEarliest, kLatest or kCommitted: must be resolved before fetching
    bool commit_start = false;       // commit the offset that the lookup finds
    bool busy = false;               // a fetch or a lookup is in flight
    bool paused = false;
    bool revoked = false;
    int64_t reset_to = -1;     // for take_fetched() and gaps()
    uint64_t connections = 0;  // Client::fetch_connections() at the last batch; 0 if that batch was dropped
    bool awaited = false;      // take_fetched() has found no records
    int64_t taken_ms = 0;      // when it last found some
    int64_t end_offset = -1;
    int32_t fetched_from = -1;
    int32_t bytes_max = 0;
    int64_t not_before_ms = 0;          // the end of the pause after an error
    ErrorCode error = ErrorCode::none;  // why the latest attempts failed, since error_since_ms
    int64_t error_since_ms = 0;
    std::deque<FetchedBatch> ready;
    size_t ready_bytes = 0;
    int64_t done_with = -1;  // the next offset, as reported by the reader
    int64_t committed = -1;

    int64_t position() const { return ready.empty() ? fetch_offset : ready.front().records.front().offset; }
  };
  struct Poll {
    Done<std::vector<FetchedBatch>> done;
    size_t records_max = 0;
    bool ends_at_gap = false;
    io::TimerId timer = 0;
  };
  using Versions = std::map<TopicPartition, uint64_t>;

  static constexpr int64_t kCommitted = INT64_MIN;
  static constexpr int64_t kPauseAfterErrorMs = 200;

  // consumer.cc: assignment, polls, commits
  void add_partitions(const Partitions& added);
  void give_up(const Partitions& revoked, std::function<void()> ready);
  void remove_partitions(const Partitions& removed);
  void set_position(Partition& p, int64_t offset);
  void drop_prefetched(Partition& p);
  void start_poll(int64_t wait_ms, Poll request);
  void answer_poll();
  void end_poll(Result<std::vector<FetchedBatch>> result);
  void fail(Error why);
  void arm_commit();

  // consumer_fetch.cc: start offsets and records
  void pump();
  void pump_later(int64_t delay_ms);
  /// Marks the partitions as busy.
  Versions begin_request(const Partitions& asked);
  /// Clears the marks; returns the partitions for which the response is still valid.
  std::set<TopicPartition> end_request(const Versions& asked);
  void look_up_committed(const Partitions& asked);
  void look_up_offsets(const Partitions& asked);
  void look_for_leader(const std::string& topic);
  void fetch_from(int32_t leader, Partitions asked);
  int32_t fetch_wait_ms(const Partitions& asked) const;
  void fetched(int32_t leader, const std::set<TopicPartition>& asked,
               const std::vector<std::pair<Uuid, std::string>>& names, Result<wire::FetchResponse> response);
  Status take(const TopicPartition& where, Uuid topic_id, Partition& p,
              const wire::FetchResponse::PartitionData& data);
  /// Adds the fetched records to `ready` and advances fetch_offset. Errors: corrupt, limit_exceeded.
  Status read_batches(const TopicPartition& where, Uuid topic_id, Partition& p,
                      const wire::FetchResponse::PartitionData& data);
  void note_error(Partition& p, ErrorCode code) const;

  Client& client_;
  ConsumerOptions options_;
  record::Codecs codecs_;
  std::map<TopicPartition, Partition> partitions_;
  std::map<int32_t, bool> leaders_busy_;
  std::map<std::string, bool> looking_;
  uint64_t assignment_ = 0;
  uint64_t last_version_ = 0;
  bool has_assignment_ = false;
  bool advanced_ = false;      // a fetch offset has advanced since the last poll ended
  TopicPartition last_given_;  // the partition returned last, as partitions take turns
  int64_t active_ms_ = 0;      // when records were last fetched or taken, or partitions were added
  Poll poll_;
  std::optional<Error> failed_;
  bool closed_ = false;
  bool pumping_later_ = false;

  std::unique_ptr<GroupMember> member_;
  RebalanceListener listener_;
  io::TimerId commit_timer_ = 0;
  std::shared_ptr<void> life_ = std::make_shared<char>();
};

}  // namespace millrace::client
