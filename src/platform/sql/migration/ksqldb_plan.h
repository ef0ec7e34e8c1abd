// Reads the plan in a command of ksqlDB (ksqlPlanV1). Any JSON is safe. Errors say what cannot be carried over.
#pragma once

#include "platform/serde/json/document.h"
#include "platform/sql/migration/ksqldb_service.h"

namespace millrace::sql {

/// Empty unless it is a string.
std::string plan_text(const serde::Json& object, std::string_view key);

/// From createStreamV1 or createTableV1 to KsqldbSource::declaration.
Result<ast::Statement> read_declaration(const serde::Json& command);
/// Sets KsqldbQuery::inputs and KsqldbQuery::aggregation.
Status read_query_plan(const serde::Json& plan, KsqldbQuery& query);

}  // namespace millrace::sql
