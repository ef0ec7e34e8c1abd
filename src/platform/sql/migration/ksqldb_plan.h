// Reads the plan in a command of ksqlDB (ksqlPlanV1). Any JSON is safe. Errors say what cannot be carried over.
#pragma once

#include "platform/serde/json/document.h"
#include "platform/sql/migration/ksqldb_service.h"

namespace millrace::sql {

/// From createStreamV1 or createTableV1 to KsqldbSource::declaration.
Result<ast::Statement> read_declaration(const serde::Json& command);
/// Sets KsqldbQuery::inputs and KsqldbQuery::aggregation.
Status read_query_plan(const serde::Json& plan, KsqldbQuery& query);

}  // namespace millrace::sql
