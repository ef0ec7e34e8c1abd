// TestDriver: runs a topology without a broker, thread or clock, like Kafka Streams' TopologyTestDriver.
#pragma once

#include "platform/streams/table_reader.h"
#include "platform/streams/task.h"

namespace millrace::streams {

struct TestRecord {
  std::string topic{};
  std::optional<Bytes> key{};
  std::optional<Bytes> value{};
  int64_t timestamp_ms = 0;
  std::vector<std::pair<std::string, std::optional<Bytes>>> headers{};
  std::optional<int32_t> partition{};  ///< of an input; by default the one that Java's producer chooses
};

/// A batch of one record, for tests that call Task::add() themselves.
client::FetchedBatch as_fetched(const TestRecord& input, int64_t offset);

struct TestDriverOptions {
  int32_t partitions = 1;  ///< of each external topic
  /// False: each update of a table is sent on at once. True: the record cache holds updates until commit().
  bool cache = false;
};

class TestDriver : private TaskOutput {
 public:
  explicit TestDriver(TopologyPtr topology, TestDriverOptions options = {});
  ~TestDriver() override;

  /// Processes a record, and all that it causes in other topics that the topology reads. Errors: those of
  /// Task::process(); UNKNOWN_TOPIC_OR_PARTITION (not an input); limit_exceeded (an endless cycle).
  Status pipe(TestRecord input);
  /// Flushes the record caches.
  Status commit();
  /// Commits, and replaces all tasks by new ones that are restored from the changelogs.
  /// They run `upgraded` if it is given, which must have the same topics and stores.
  Status restart(TopologyPtr upgraded = nullptr);

  /// Appends a record to a changelog, as another program could. The next restart() restores it.
  void append_to_changelog(const TestRecord& change);

  /// What was written to topics of this role since the last call, in order.
  std::vector<TestRecord> take_output(TopicRole role = TopicRole::external);
  /// The message of each Problem since the last call.
  std::vector<std::string> take_problems() { return std::exchange(problems_, {}); }
  /// See TableReader. Reads all partitions. Errors: not_found.
  Status read(std::string_view store, const TableQuery& query, StoreVisitor visit);
  /// The sum over the current tasks.
  TaskCounters counters() const;

 private:
  struct Slot;
  class Backlog;
  struct Pending {
    size_t topic;
    int32_t partition;
    TestRecord content;
  };

  void send(const OutputRecord& output) override;
  Status report(const Problem& problem) override;
  int32_t partitions(size_t topic) const override { return counts_->topics[topic]; }
  void start(Slot& slot);
  int32_t partition_of(size_t topic, ByteView key) const;
  Status deliver(const Pending& next);
  Status drain();

  TopologyPtr topology_;
  TestDriverOptions options_;
  Result<PartitionCounts> counts_;
  std::vector<std::unique_ptr<Slot>> slots_;
  std::vector<Pending> sent_;  // to topics that the topology reads
  std::map<TopicRole, std::vector<TestRecord>> output_;
  std::vector<std::string> problems_;
};

}  // namespace millrace::streams
