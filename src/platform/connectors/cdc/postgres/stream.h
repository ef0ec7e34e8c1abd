// The replication stream: turns pgoutput's messages into events, and keeps the position.
#pragma once

#include <chrono>
#include <deque>
#include <unordered_map>

#include "platform/connectors/cdc/postgres/history.h"
#include "platform/connectors/cdc/postgres/relation.h"

namespace millrace::connectors::cdc::postgres {

/// The fields of `source` after `ts_ns`.
std::vector<serde::Field> source_fields(const TypeModes& types);

Result<ServerIdentity> identify_server(database::ReplicationSession& session);

/// The functions are those of ChangeLog.
class Stream {
 public:
  /// Connects at the first read(). `confirmed` is where the slot is.
  Stream(Environment& environment, const Position& start, Lsn confirmed);

  Status read(int64_t wait_ms);
  Status keep_alive();
  Status stored(Lsn complete);
  Source snapshot_source(const TableName& table, bool is_incremental);

  const Position& position() const { return position_; }
  /// Whether all before `lsn` has been emitted. False until the server has shown that it has the position's history.
  bool has_reached(Lsn lsn) const { return history_.has_passed() && position_.complete >= lsn; }
  /// The stream remembers each transaction that it has emitted until a snapshot, such as `visibility`, sees it.
  void forget_visible_transactions(const Visibility& visibility);
  bool has_invisible_transactions() const { return !recent_xids_.empty(); }
  /// Forgets tables that the publication's list no longer has. The stream must be later than that list.
  void forget_dropped_tables();

 private:
  using Clock = std::chrono::steady_clock;

  struct Transaction {
    uint32_t xid = 0;
    Position::Mark mark{};
    Position::Event latest{};
    /// Up to here it was emitted before the task started.
    std::optional<Position::Event> replayed{};
    std::string origin{};
    Lsn origin_lsn = 0;
    Oid described_last = 0;  ///< since the latest change
  };

  struct Described {
    RelationMessage message;
    std::unique_ptr<Relation> relation{};  ///< null if the table is not captured
    std::optional<uint64_t> version{};     ///< of FollowedTables, when `relation` was made
  };

  Status connect();
  Status send_status(Lsn flushed);
  Status handle(size_t bytes);
  void describe_table();
  void begin();
  void commit();
  /// Advances the position over an event of the open transaction. True if it is one of the replay.
  bool count_event();
  Status emit_truncations();
  Status emit_message(size_t bytes);
  /// Null if the table is not captured.
  Result<Relation*> relation_of(Oid table);
  Source source_of(const TableName& table, Lsn lsn, uint32_t xid);

  Environment& environment_;
  Events& events_;
  std::unique_ptr<database::ReplicationSession> session_;
  Position position_;
  HistoryCheck history_;
  Lsn last_commit_;  // for `source.sequence`; 0 if there was none
  Lsn confirmed_ = 0;
  Clock::duration status_interval_{};
  Clock::time_point status_due_;

  Message message_;
  std::optional<Transaction> transaction_;
  std::deque<uint32_t> recent_xids_;  // emitted, and not yet known to be visible
  std::unordered_map<Oid, Described> relations_;
  std::vector<std::unique_ptr<Relation>> replaced_;  // the records of the latest read() refer to them
  const Schema* message_key_schema_ = nullptr;
  const Schema* message_schema_ = nullptr;
  ValueForm content_form_;
  std::string message_topic_;
};

}  // namespace millrace::connectors::cdc::postgres
