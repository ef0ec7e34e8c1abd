#include "cli/sql/migrate.h"

#include <fmt/core.h>

#include "cli/output/json.h"
#include "cli/sql/entities.h"
#include "cli/sql/sql_connection.h"

namespace millrace::cli {
namespace {

void print_migration_step(const Json& step) {
  const std::string kind = text_at(step, "kind"), outcome = text_at(step, "outcome");
  const std::string_view verb = outcome == "planned"
                                    ? (kind == "query" ? "will be started" : "will be created")
                                : outcome == "done"    ? (kind == "query" ? "started" : "created")
                                : outcome == "refused" ? "REFUSED"
                                                       : "exists";
  if (kind == "note") {
    fmt::print("note:\n");
  } else {
    fmt::print("{} {}: {}\n", kind, text_at(step, "name"), verb);
  }
  if (const Json* lines = serde::find_member(step, "lines")) {
    for (const Json& line : *lines) fmt::print("    {}\n", line.is_string() ? line.get<std::string>() : "");
  }
}

/// The outcome of the last line.
Result<std::string> follow_migration(const SqlOptions& server, const MigrateOptions& options) {
  const std::atomic<bool> cancelled{false};  // Ctrl-C ends the process, and the server then stops
  TRY_ASSIGN(const SqlConnection connection, SqlConnection::open(server, cancelled));
  fmt::print(stderr, "Reading the ksqlDB service '{}'.\n", options.service_id);
  std::string outcome;
  TRY(connection.post_for_lines("/ksql/migrate",
                                {{"serviceId", options.service_id}, {"execute", options.execute}},
                                [&](std::string_view line) {
                                  const Result<Json> step = serde::parse_json(line);
                                  if (!step.ok()) return false;
                                  const bool last = text_at(*step, "kind") == "end";
                                  if (last) outcome = text_at(*step, "outcome");
                                  if (server.output == "json") {
                                    fmt::print("{}\n", line);
                                  } else if (!last) {
                                    print_migration_step(*step);
                                  }
                                  std::fflush(stdout);
                                  return true;
                                }));
  if (outcome.empty())
    return Error(ErrorCode::closed, "the server's response is incomplete. Run the command again");
  return outcome;
}

}  // namespace

ExitCode run_sql_migration(const SqlOptions& server, const MigrateOptions& options) {
  const Result<std::string> outcome = follow_migration(server, options);
  if (!outcome.ok()) {
    fmt::print(stderr, "{}\n", outcome.error().message);
    return exit_code_of(outcome.error());
  }
  if (!options.execute) fmt::print(stderr, "This was a dry run. Add --execute to do it.\n");
  if (*outcome != "refused") return ExitCode::ok;
  fmt::print(stderr, "Items marked REFUSED are not migrated. The command can be repeated.\n");
  return ExitCode::refused;
}

}  // namespace millrace::cli
