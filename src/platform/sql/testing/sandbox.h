// Sandbox: a SQL service in memory, without a broker, thread or clock. Each query runs on a TestDriver, and each
// record is processed completely before the call that wrote it returns.
#pragma once

#include "platform/sql/planner/queries.h"
#include "platform/streams/test_driver.h"

namespace millrace::sql {

class Sandbox {
 public:
  explicit Sandbox(const FunctionRegistry& functions);
  /// Has the catalog, settings, schemas and records of `other`, but not its SELECT or its unread results. The copy
  /// is cheap: a query computes its state again, with its current plan, when it is first needed.
  explicit Sandbox(const Sandbox& other);

  const Environment& environment() const { return environment_; }

  /// Commands, SET, UNSET, INSERT VALUES, SELECT and EXPLAIN. CREATE needs no PARTITIONS for a new topic.
  Status execute(const ast::Statement& statement);
  Status produce(streams::TestRecord input);
  /// Restores all queries from their changelogs.
  Status restart();
  /// The number of partitions with which later queries run.
  void set_partitions(int32_t count) { options_.partitions = count; }
  /// The timestamp of the last input, which INSERT VALUES uses by default.
  int64_t time_ms() const { return time_ms_; }

  /// Of all topics, in the order of writing. Those of a deleted topic have no topic.
  const std::vector<streams::TestRecord>& records() const { return log_; }
  const MemorySchemas& schemas() const { return *schemas_; }
  /// The first record of the topic that this function has not returned yet.
  std::optional<streams::TestRecord> consume(const std::string& topic);
  /// The new rows of the last SELECT as JSON arrays, each with '-' before it if it is a tombstone. Those of a
  /// table scan are sorted as text.
  std::vector<std::string> take_rows() { return std::exchange(rows_, {}); }
  /// The new messages of the processing log.
  std::vector<std::string> take_problems() { return std::exchange(problems_, {}); }
  /// What the last statement answered: its message, the columns of a SELECT, or the plan of an EXPLAIN.
  const std::string& answer() const { return answer_; }

 private:
  struct Running {
    std::shared_ptr<const QueryPlan> plan{};
    std::unique_ptr<streams::TestDriver> driver{};  // in a copy, null until wake()
    std::map<std::string, size_t> starts{};         // for each input topic, an index into log_
    size_t next = 0;
    bool paused = false;

    bool reads(const streams::TestRecord& input, size_t index) const;
  };

  Status run_command(const ast::Statement& statement);
  Status insert(const ast::Statement& statement);
  Status select(const ast::Query& query);
  Status look_up(const TableLookup& lookup, const RowCallback& on_row);
  Status run_explain(const ast::Statement& statement);
  Status start(const std::string& id, const std::shared_ptr<const QueryPlan>& plan, bool from_beginning,
               const RowCallback& on_row = {});
  /// Gives a query without a driver one that has read the records before Running::next.
  Status wake(const std::string& id, Running& query);
  /// Runs the queries until they have read everything.
  Status settle();

  Catalog catalog_;
  const std::shared_ptr<MemorySchemas> schemas_ = std::make_shared<MemorySchemas>();
  Environment environment_;
  streams::TestDriverOptions options_;
  std::map<std::string, TopicShape> topics_;
  std::vector<streams::TestRecord> log_;    // of all topics
  std::map<std::string, size_t> consumed_;  // indexes into log_
  std::map<std::string, Running> running_;  // by query id
  std::vector<std::string> rows_;
  std::vector<std::string> problems_;
  std::string answer_;
  int64_t time_ms_ = 0;
};

/// Plain JSON.
std::string value_as_json(const SqlType& type, Value value);

}  // namespace millrace::sql
