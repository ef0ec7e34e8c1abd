// From the syntax tree of a query to its plan, with ksqlDB's rules for the names and the key of the result.
#pragma once

#include "platform/sql/catalog/command.h"
#include "platform/sql/planner/query_plan.h"

namespace millrace::sql {

/// Of a stream, a table or a query.
inline constexpr size_t kColumnsMax = 2000;

struct QueryTarget {
  bool persistent = false;
  SourcePtr insert_into{};  ///< the value columns are converted to its types
};

/// No I/O. QueryPlan::sink is left to the caller.
Result<QueryPlan> analyze_query(const ast::Query& query, const QueryTarget& target,
                                const Environment& environment);

/// Checks that a topology can be built, that its input topics exist and that their windows and partitions
/// can be joined.
Status check_runnable(const std::shared_ptr<const QueryPlan>& plan, Position position,
                      const Environment& environment);

}  // namespace millrace::sql
