// The kinds of queries that stream their result to a client. Each returns at its end or when the job is stopped.
#pragma once

#include "platform/sql/planner/queries.h"
#include "platform/sql/service/call.h"
#include "platform/sql/service/queries/row_writer.h"

namespace millrace::sql {

/// Reads each partition of a table from the server that has it.
Status run_pull_query(ClientCall& call, const ServiceState& state, const ast::Statement& statement,
                      const Selection& selection, RowWriter& out);
Status print_topic(ClientCall& call, const ast::Statement& statement, RowWriter& out);

}  // namespace millrace::sql
