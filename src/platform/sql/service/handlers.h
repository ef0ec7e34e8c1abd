// What serves each route and each kind of statement.
#pragma once

#include "platform/sql/service/call.h"

namespace millrace::sql {

// A route's handler responds, or returns an error before it has begun to.
Status serve_statements(ClientCall& call);   // statements.cc
Status serve_termination(ClientCall& call);  // commands.cc
Status serve_command_statuses(ClientCall& call);
Status serve_command_status(ClientCall& call);
Status serve_query(ClientCall& call);  // query_routes.cc
Status serve_query_stream(ClientCall& call);
Status serve_websocket_query(ClientCall& call);
Status serve_close_query(ClientCall& call);
Status serve_forwarded_pull(ClientCall& call);  // pull_query.cc
Status serve_inserts(ClientCall& call);         // insert_routes.cc
Status serve_migration(ClientCall& call);       // migration.cc
Status serve_report(ClientCall& call);          // cluster.cc
Status serve_cluster_status(ClientCall& call);

// A statement's handler returns its entity, without `statementText` and `warnings`.
Result<Json> run_command(ClientCall& call, const ast::Statement& statement);   // commands.cc
Result<Json> list_sources(ClientCall& call, const ast::Statement& statement);  // descriptions.cc
Result<Json> describe_source(ClientCall& call, const ast::Statement& statement);
Result<Json> list_queries(ClientCall& call, const ast::Statement& statement);
Result<Json> explain_query(ClientCall& call, const ast::Statement& statement);
Result<Json> list_types(ClientCall& call);
Result<Json> run_connector_statement(ClientCall& call, const ast::Statement& statement);  // connectors.cc
Status insert_values(ClientCall& call, const ast::Statement& statement);                  // insert_routes.cc

/// Checks the caller's rights and the server's limits.
Status check_command(const ClientCall& call, const ServiceState& base, const Prepared& prepared);
/// The entity that only has a message.
Json warning_entity(const std::string& message);

}  // namespace millrace::sql
