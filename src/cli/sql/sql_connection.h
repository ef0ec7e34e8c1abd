// The shell's requests to a SQL server. The server keeps no session, so each request carries it.
#pragma once

#include "cli/sql/shell.h"
#include "platform/http/client.h"
#include "platform/serde/json/document.h"
#include "platform/sql/syntax/parser.h"

namespace millrace::cli {

struct SqlSession {
  std::map<std::string, std::string> properties;
  sql::Variables variables;
  bool pipelining = false;  ///< if false, the server first applies this session's previous command
};

/// Errors: invalid_request (with the server's message), closed (no complete answer), timed_out, cancelled.
class SqlConnection {
 public:
  /// Does not connect yet. Setting `cancelled` ends the running request.
  static Result<SqlConnection> open(const SqlOptions& options, const std::atomic<bool>& cancelled);

  /// The URL without a password.
  std::string address() const;
  /// "Server 1.2 at URL, status RUNNING".
  Result<std::string> describe() const;
  /// The entities.
  Result<serde::Json> execute(std::string_view statements, const SqlSession& session);
  /// Passes on each line that is not empty, until the query ends, its time is over or `on_line` returns false.
  Status stream(std::string_view query, const SqlSession& session,
                const std::function<bool(std::string_view)>& on_line) const;
  /// Likewise for any route that answers in lines.
  Status post_for_lines(std::string_view path, const serde::Json& body,
                        const std::function<bool(std::string_view)>& on_line) const;

 private:
  Status read_lines(http::ClientRequest request, const std::function<bool(std::string_view)>& on_line) const;
  http::ClientRequest request_for(std::string_view path, std::string_view text,
                                  const SqlSession& session) const;
  Result<std::string> body_of(Result<http::Response> response) const;
  Result<serde::Json> json_answer(const http::ClientRequest& request) const;

  std::string url_;
  std::unique_ptr<http::Client> statements_;
  std::unique_ptr<http::Client> queries_;  // has the timeout of queries
  const std::atomic<bool>* cancelled_ = nullptr;
  int64_t last_command_ = -1;
};

}  // namespace millrace::cli
