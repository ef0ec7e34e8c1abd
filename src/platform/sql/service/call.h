// One HTTP request with its caller and its session. It is served on the thread of its job.
#pragma once

#include "platform/sql/service/engine.h"
#include "platform/sql/syntax/parser.h"

namespace millrace::sql {

class Inserter;

struct ClientCall {
  Engine& engine;
  Job& job;
  std::shared_ptr<Caller> caller{};  ///< null on routes that need no login
  SqlSettings overrides{};
  Variables variables{};
  std::vector<std::string> warnings{};   ///< of the current statement
  std::shared_ptr<Inserter> inserter{};  ///< of the previous statement, if that was INSERT VALUES

  const http::Request& request() const { return job.exchange().request(); }
  const std::string& user() const { return request().principal.text; }
  Environment environment(const Catalog& catalog) const {
    return engine.environment(catalog, *caller, overrides);
  }

  /// Takes the properties and variables from the body of /ksql or of a query, and parses its statements.
  Result<std::vector<ast::Statement>> read_statements(const Json& body);
  /// Sets the properties that the member `key` has.
  Status read_properties(const Json& body, std::string_view key);
  /// The current catalog, as far as the caller may see it.
  Result<Catalog> visible_catalog() const;
  /// Before a statement is analyzed, because its errors can name the columns of its streams and tables.
  Status check_describe(const ast::Statement& statement, const Catalog& catalog) const;
  /// As sql::prepare(), but its errors name only what the caller may see.
  Result<Prepared> prepare(const ast::Statement& statement, const Environment& in) const;
  /// For the topic of a stream or table that exists. The error names the topic only if the caller may see it.
  Status check_source(security::Operation operation, const Source& source) const;
  Status check_read(const std::vector<SourcePtr>& sources) const;
  /// Also refuses reserved topics.
  Status check_write(const std::string& topic) const;
  /// An administrator may write the command topic, and so could store any command.
  Status check_administrator() const;
  /// Those of the caller; for an administrator, all on this server.
  std::vector<TransientQuery> transient_queries() const;
  /// The one of them with this id, in any letter case.
  std::optional<TransientQuery> transient_query(std::string_view id) const;
  /// False if there is no such transient_query().
  bool close_query(std::string_view id) const;
  /// Sends the whole response. Never fails; a handler can return the result.
  Status respond(const Json& body) const;
};

/// Sends a whole response, with the JSON type that the client accepts.
void respond_json(http::Exchange& exchange, const Json& body, int status);
/// Error: bad request, unless it is a JSON object.
Result<Json> parse_body(std::string_view text);
/// A copy of a nested member, or null.
Json member_at(const Json& root, std::initializer_list<std::string_view> path);

}  // namespace millrace::sql
