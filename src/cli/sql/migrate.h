// `millrace sql migrate`: lets a SQL server take over a ksqlDB service. See docs/start/moving-from-ksqldb.md.
#pragma once

#include "cli/sql/shell.h"

namespace millrace::cli {

struct MigrateOptions {
  std::string service_id = "default_";  // of ksqlDB
  bool execute = false;
};

/// ExitCode::refused if something cannot be taken over.
ExitCode run_sql_migration(const SqlOptions& server, const MigrateOptions& options);

}  // namespace millrace::cli
