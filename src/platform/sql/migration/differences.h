// Where a query gives other results than in ksqlDB. docs/reference/sql-reference.md has the table of all differences.
#pragma once

#include "platform/sql/planner/query_plan.h"

namespace millrace::sql {

/// A clause for each difference that this query can meet, without repeats. `select` is the query of `plan`.
std::vector<std::string> result_differences(const ast::Query& select, const QueryPlan& plan);

}  // namespace millrace::sql
