// Handover: where a query continues the work of one of ksqlDB, and from where it gets its state.
// docs/start/moving-from-ksqldb.md has the rules.
#pragma once

#include "client/admin/groups/group_description.h"
#include "platform/sql/migration/foreign_aggregation.h"
#include "platform/sql/migration/partition_reader.h"
#include "platform/streams/topology.h"

namespace millrace::sql {

/// A query of ksqlDB and the one that takes its place. ksqlDB's topics and group are only read.
struct Succession {
  const KsqldbQuery& theirs;
  const ast::Query& select;
  std::shared_ptr<const QueryPlan> plan;
  streams::TopologyPtr topology;
  blocking::Session& session;  ///< for reading
  SchemasPtr schemas;
  const std::atomic<bool>& stopped;
};

struct Handover {
  /// Records that go through the query again to fill its stores. The results are not written.
  struct Replay {
    size_t input = 0;             ///< index into QueryPlan::inputs
    bool from_changelog = false;  ///< the ranges are of the changelog of ksqlDB's copy of a table
    std::vector<LogRange> ranges{};
  };

  client::GroupOffsets committed{};                    ///< by ksqlDB
  std::map<client::TopicPartition, int64_t> starts{};  ///< for each partition of the inputs
  std::vector<Replay> replays{};
  /// If it is set, the store of GROUP BY comes from `aggregate_changelog` and not from the replays.
  std::optional<ForeignAggregation> aggregation{};
  std::vector<LogRange> aggregate_changelog{};
  std::vector<LogRange> unread{};     ///< of ksqlDB's repartition topic before GROUP BY
  std::vector<std::string> report{};  ///< sentences for the user
};

/// Changes nothing. Errors: invalid_argument (no way gives the right state; it says what to do), and those of requests.
Result<Handover> plan_handover(const Succession& succession);

/// The repartition topic that leads straight into the store of GROUP BY, if there is one.
std::optional<size_t> aggregate_repartition(const Succession& succession);

}  // namespace millrace::sql
