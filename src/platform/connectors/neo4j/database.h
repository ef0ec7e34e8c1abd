// One database of Neo4j, by its Query API: POST /db/NAME/query/v2. Each request is a transaction.
#pragma once

#include "platform/connectors/transport/http_caller.h"

namespace millrace::connectors::neo4j {

/// Error: wrong_setting().
Result<HttpCaller::Config> database_config(const service::Options& options, connect::Context& context);

/// Runs a statement with the list `$events`, whose elements `events` has as typed JSON. Success means that the
/// transaction is committed. Errors: unavailable(); invalid_record if a value can be the cause, which includes a
/// SyntaxError (tests/findings/neo4j-syntax-error-from-a-value.sh); and others that no record can cause.
Status run(HttpCaller& database, std::string_view statement, std::string_view events);
/// The same for a statement that returns one integer.
Result<int64_t> run_for_number(HttpCaller& database, std::string_view statement, std::string_view events);

}  // namespace millrace::connectors::neo4j
