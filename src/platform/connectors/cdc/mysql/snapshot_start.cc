#include "platform/connectors/cdc/mysql/snapshot_start.h"

#include <algorithm>

namespace millrace::connectors::cdc::mysql {
namespace {

constexpr int64_t kWatchMs = 200;

/// MariaDB says what each transaction sees.
Result<SnapshotStart> begin_on_mariadb(Server& server, ChangeLog::Readers readers) {
  SnapshotStart start{.is_exact = true};
  for (const auto& reader : readers) {
    TRY_ASSIGN(const Position seen, begin_consistent_read(server, *reader));
    if (start.position.file.empty()) start.position = seen;
    start.is_exact = start.is_exact && seen == start.position;
  }
  if (readers.empty()) {
    TRY_ASSIGN(start.position, begin_consistent_read(server, server.session()));
    TRY(server.session().rollback());
  }
  return start;
}

/// On MySQL the position is exact if all before it is visible, and the log does not grow while the transactions begin.
Result<SnapshotStart> begin_on_mysql(Server& server, ChangeLog::Readers readers, bool is_last_attempt) {
  constexpr int64_t kCommitMs = 1000;
  SnapshotStart start;
  TRY_ASSIGN(start.position, server.end_of_log());
  TRY_ASSIGN(const bool is_committing, server.is_committing());
  if (is_committing && !is_last_attempt) return start;
  if (is_committing) TRY(server.await_commits(kCommitMs));
  TRY_ASSIGN(start.gtids, server.gtids_at(start.position));
  for (const auto& reader : readers) TRY(begin_consistent_read(server, *reader));
  TRY_ASSIGN(const Position after, server.end_of_log());
  start.is_exact = !is_committing && after == start.position;
  return start;
}

/// Whether each table is unused at some moment of the next `kWatchMs`.
Result<bool> has_only_short_statements(Server& server) {
  database::Rows busy;
  for (int64_t waited_ms = 0; waited_ms < kWatchMs; waited_ms += kWatchMs / 40) {
    TRY_ASSIGN(database::Rows now, server.session().query("SHOW OPEN TABLES WHERE In_use > 0", 2));
    for (auto& row : now) row.resize(2);
    if (waited_ms == 0) busy = now;
    std::erase_if(busy, [&](const auto& table) { return !std::ranges::contains(now, table); });
    if (busy.empty()) return true;
    server.context().sleep(kWatchMs / 40);
  }
  return false;
}

/// The session that holds the global read lock. Error: why there is none.
Result<std::unique_ptr<database::Connection>> lock_server(Server& server, int64_t wait_ms) {
  TRY_ASSIGN(std::unique_ptr<database::Connection> session, server.connect());
  // FLUSH TABLES waits for each running statement, and new statements on its tables wait behind it, even after FLUSH
  // has given up.
  for (int64_t waited_ms = 0; waited_ms <= wait_ms; waited_ms += kWatchMs) {
    TRY_ASSIGN(const bool is_safe, has_only_short_statements(server));
    if (!is_safe) continue;
    // The lock must not outlive a worker that hangs or has lost its network.
    TRY(session->execute("SET SESSION lock_wait_timeout = 1, wait_timeout = 3"));
    TRY(session->execute("FLUSH TABLES WITH READ LOCK"));
    return session;
  }
  return Error(ErrorCode::timed_out, "a table is in use all the time");
}

}  // namespace

Result<SnapshotStart> start_snapshot(Server& server, ChangeLog::Readers readers,
                                     std::optional<int64_t> lock_wait_ms) {
  constexpr int kAttemptsWithoutLock = 50;
  const auto begin = [&](bool is_last_attempt) {
    return server.is_mariadb() ? begin_on_mariadb(server, readers)
                               : begin_on_mysql(server, readers, is_last_attempt);
  };
  SnapshotStart start;
  for (int attempt = 0; attempt < kAttemptsWithoutLock && !start.is_exact; ++attempt) {
    server.context().sleep(attempt % 5);
    TRY_ASSIGN(start, begin(false));
  }
  if (!start.is_exact) {
    Result<std::unique_ptr<database::Connection>> lock =
        Error(ErrorCode::invalid_config, "snapshot.locking.mode is none");
    if (lock_wait_ms && !readers.empty()) lock = lock_server(server, *lock_wait_ms);
    TRY_ASSIGN(start, begin(true));
    if (lock.ok())
      server.context().trace().info("has locked the server for the start of its snapshot");
    else if (!start.is_exact && !readers.empty())
      server.context().trace().warn(
          "the stream will repeat some changes that the snapshot shows, because the server "
          "is busy and was not locked: {}",
          lock.error().message);
  }
  if (server.is_mariadb()) {
    TRY_ASSIGN(start.gtids, server.gtids_at(start.position));
  }
  return start;
}

}  // namespace millrace::connectors::cdc::mysql
