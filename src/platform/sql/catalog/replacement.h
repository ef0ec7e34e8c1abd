// CREATE OR REPLACE and ALTER: what can change, and how a query continues with its state.
#pragma once

#include "platform/sql/planner/query_plan.h"

namespace millrace::sql {

/// What a replacement changes that readers of the topic depend on; empty if nothing.
std::string source_obstacle(const Source& before, const Source& after);

/// Lets a query store all columns of the inputs of its joins, so that a replacement can select them.
void keep_whole_rows(QueryPlan& plan);

/// Adapts `after` to the state of `before`. Returns why it cannot continue with that state and those offsets, or
/// nothing.
std::string continue_query(const QueryPlan& before, QueryPlan& after);

}  // namespace millrace::sql
