// From SELECT to what runs it: a topology, or lookups in the store of a persistent query.
#pragma once

#include "platform/sql/catalog/command.h"
#include "platform/streams/table_reader.h"

namespace millrace::sql {

/// A pull query on a table.
struct TableLookup {
  /// Gives the record of the result columns, or null if the entry is not selected. For one thread.
  using Reader = std::function<Result<Value>(const streams::StoreEntry&, Arena&)>;

  std::string query_id{};  ///< of the persistent query that has the store
  std::string store{};
  /// One for each distinct key, possibly none; or ranges of keys, for all partitions.
  std::vector<streams::TableQuery> reads{};
  std::function<Reader()> make_reader{};
  bool placed = true;  ///< false: a key can be in any partition of the store
};

struct Selection {
  enum class Kind : uint8_t {
    push,         ///< run build_topology()
    stream_pull,  ///< the same, from the earliest offsets to the current end
    table_pull,   ///< use `lookup`
  };
  Kind kind = Kind::push;
  std::vector<Column> columns{};  ///< only those of a table_pull can have the role `key`
  bool table = false;             ///< the rows are updates of a table
  std::vector<SourcePtr> sources{};
  std::optional<int64_t> limit{};  ///< the caller applies it
  std::shared_ptr<const QueryPlan> plan{};
  TableLookup lookup{};
};

/// Errors: as prepare(). A table_pull uses neither topics nor schemas.
Result<Selection> plan_select(const ast::Query& query, const Environment& environment);

/// Called on the threads of the tasks. A tombstone has only its key columns and window bounds.
using RowCallback = std::function<void(std::span<const Value> row, bool tombstone)>;

/// No I/O; the tasks use `schemas`. `on_row` is for the plan of a Selection.
Result<streams::TopologyPtr> build_topology(const std::shared_ptr<const QueryPlan>& plan,
                                            const std::string& application_id, const SchemasPtr& schemas,
                                            const RowCallback& on_row = {});

struct Explanation {
  std::vector<Column> columns{};
  std::vector<SourcePtr> sources{};
  SourcePtr sink{};  ///< null if the query writes no topic
  std::string execution_plan{};
  std::string topology{};
};

Explanation explain(const std::shared_ptr<const QueryPlan>& plan, const std::string& application_id);
/// For SELECT, CREATE ... AS SELECT and INSERT INTO ... SELECT. Changes nothing.
Result<Explanation> explain(const ast::Statement& statement, const Environment& environment);

}  // namespace millrace::sql
