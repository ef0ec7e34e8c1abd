// PostgreSQL's ChangeLog: creates or checks the slot, and ties the stream, the snapshots and the publication together.
#include <nlohmann/json.hpp>

#include "platform/connectors/cdc/postgres/checks.h"
#include "platform/connectors/cdc/postgres/options.h"
#include "platform/connectors/cdc/postgres/postgres.h"
#include "platform/connectors/cdc/postgres/scan.h"
#include "platform/connectors/cdc/postgres/stream.h"

namespace millrace::connectors::cdc::postgres {
namespace {

constexpr const char* kBeginReading = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY";

Result<Catalog> open_catalog(const Settings& settings, const connect::Context& context) {
  TRY_ASSIGN(auto session, settings.open_session(context));
  // The queries of the catalog are small, but their estimates can exceed jit_above_cost.
  TRY(session->execute("SET jit = off"));
  return Catalog::open(std::move(session), settings.publication);
}

Status import_snapshot(ChangeLog::Readers readers, std::string_view name) {
  for (const auto& reader : readers) {
    TRY(reader->execute(kBeginReading));
    TRY(reader->execute("SET TRANSACTION SNAPSHOT " + database::postgres_literal(name)));
  }
  return {};
}

class WriteAheadLog final : public ChangeLog {
 public:
  WriteAheadLog(Settings settings, Catalog catalog, Events& events, connect::SourceContext& context)
      : environment_(std::move(settings), std::move(catalog), events, context) {}

  ~WriteAheadLog() override {
    if (!settings_.drops_slot || !settings_.streams || !stream_ || !environment_.context.stopping()) return;
    stream_.reset();
    if (const Status dropped = drop_slot(); !dropped.ok())
      environment_.context.trace().warn("cannot drop slot {}: {}", settings_.slot, dropped.error().message);
  }

  Result<std::vector<TableOutline>> outlines(const std::function<bool(const TableName&)>& wanted) override {
    TRY(publication_.load());
    std::vector<TableOutline> found;
    for (const auto& [oid, table] : publication_.tables()) {
      if (publication_.topic_table(oid) != oid || !wanted(table.name)) continue;
      TRY_ASSIGN(std::vector<CatalogColumn> columns, catalog_.columns(oid));
      prefer_identity_index(columns);
      TableOutline& outline = found.emplace_back(table.name);
      for (const CatalogColumn& column : columns) {
        outline.columns.push_back({column.name, column.id_in(oid)});
        if (column.primary_rank != 0) outline.key.push_back(column.name);
      }
    }
    return found;
  }

  Status start_at_end(Readers readers) override {
    TRY(publication_.load());
    TRY(check_server(settings_, catalog_, publication_, true));
    if (!settings_.streams) return start_without_slot(readers);
    TRY_ASSIGN(std::optional<CatalogSlot> slot, catalog_.slot(settings_.slot));
    if (slot && !slot->active_process.empty())
      return connect::unavailable(
          fmt::format("process {} uses slot {}. Each connector needs its own slot.name", slot->active_process,
                      settings_.slot));
    if (slot && slot->is_lost) {
      TRY(catalog_.session().execute(fmt::format("SELECT pg_drop_replication_slot('{}')", settings_.slot)));
      slot.reset();
    }
    // Without a snapshot, a slot that the user has prepared marks the start, if it has had the publication all along.
    const bool starts_at_slot = slot && readers.empty() && publication_.exists();
    if (!publication_.exists()) TRY(publication_.create());
    while (true) {
      TRY_ASSIGN(const bool is_complete, publication_.update(starts_at_slot));
      if (is_complete) break;
      environment_.context.set_activity("waiting for a lock, to publish a table");
      environment_.context.sleep(200);
      TRY(publication_.load());
    }
    TRY(environment_.followed.start_again());
    TRY_ASSIGN(Position start, on_this_server({.unix_micros = environment_.context.wall_ms() * 1000}));
    TRY_ASSIGN(start.complete, starts_at_slot ? slot->confirmed : create_slot(slot.has_value(), readers));
    TRY_ASSIGN(const Visibility visibility, Visibility::of(catalog_.session()));
    start.xid = visibility.next_xid();
    start.mark = {.lsn = start.complete};
    begin(start, start.complete);
    return {};
  }

  Status start_at(const serde::Json& offset) override {
    TRY_ASSIGN(Position start, Position::of_offset(offset));
    TRY(publication_.load());
    if (!settings_.streams) {
      begin(start, start.complete);
      return {};
    }
    TRY(check_server(settings_, catalog_, publication_, false));
    TRY_ASSIGN(start, on_this_server(start));
    TRY_ASSIGN(const std::optional<CatalogSlot> slot, catalog_.slot(settings_.slot));
    TRY_ASSIGN(const Lsn end, catalog_.end_of_log());
    if (!slot) return changes_are_gone(fmt::format("slot {} does not exist", settings_.slot));
    if (slot->is_lost)
      return changes_are_gone(
          fmt::format("the server has invalidated slot {} (see max_slot_wal_keep_size)", settings_.slot));
    if (const Lsn read = std::max(start.complete, start.mark.lsn + (start.mark.xid != 0 ? 1 : 0)); read > end)
      return changes_are_gone(
          fmt::format("the WAL ends at {}, before the offset {}; the server may have been restored",
                      lsn_text(end), lsn_text(read)));
    TRY(check_publication());
    if (slot->confirmed > start.complete) {
      const std::string why = fmt::format("slot {} is at {}, after the offset {}", settings_.slot,
                                          lsn_text(slot->confirmed), lsn_text(start.complete));
      const std::string& strategy = settings_.mismatch_strategy;
      if (strategy == "trust_offset" || (strategy == "no_validation" && !start.is_debeziums))
        return changes_are_gone(why + " (something else has read it)");
      environment_.context.trace().warn("{}, and the stream continues there", why);
      start.complete = slot->confirmed;
      start.mark = {.lsn = start.complete};
    }
    environment_.followed.resume(end);
    begin(start, slot->confirmed);
    return stream_->stored(start.complete);
  }

  Result<std::unique_ptr<database::Connection>> open_reader() override {
    return settings_.open_session(environment_.context);
  }

  Result<std::vector<TableName>> tables() override {
    TRY(publication_.load());
    if (settings_.streams) TRY(publish_new_tables());
    std::vector<TableName> names;
    for (const Oid oid : publication_.streamed()) names.push_back(publication_.find(oid)->name);
    return names;
  }

  Result<std::unique_ptr<TableScan>> scan(database::Connection& reader, const TableName& table) override {
    return make_scan(environment_, reader, table);
  }
  Source snapshot_source(const TableName& table, bool is_incremental) override {
    return stream_->snapshot_source(table, is_incremental);
  }

  Status read(int64_t wait_ms) override { return stream_->read(wait_ms); }
  Status keep_alive() override { return stream_->keep_alive(); }
  serde::Json offset(bool in_snapshot) const override { return stream_->position().offset(in_snapshot); }
  Status stored(const serde::Json& offset) override {
    TRY_ASSIGN(const Position position, Position::of_offset(offset));
    return stream_->stored(position.complete);
  }

  Result<bool> begin_after_emitted(database::Connection& reader) override {
    if (!stream_->has_reached(environment_.followed.settled())) return false;
    TRY(reader.execute(kBeginReading));
    TRY_ASSIGN(const Visibility visibility, Visibility::of(reader));
    stream_->forget_visible_transactions(visibility);
    if (!stream_->has_invisible_transactions()) return true;
    TRY(reader.rollback());
    return false;
  }
  /// The mark is the flushed end, because an idle server may not flush the rest for 15 s. A commit with
  /// synchronous_commit=off can lie beyond it: the stream then repeats a change that the chunk already shows.
  Status mark_end(database::Connection&) override {
    TRY_ASSIGN(mark_, catalog_.end_of_log());
    return {};
  }
  bool is_past_mark(const serde::Json& offset) const override {
    const Result<Position> position = Position::of_offset(offset);
    return position.ok() && position->complete >= mark_;
  }
  bool has_reached_mark() const override { return stream_->has_reached(mark_); }

  Result<bool> locate_reader(const std::unique_ptr<database::Connection>& reader, const TableName&) override {
    TRY_ASSIGN(reader_sees_, Visibility::of(*reader));
    return true;
  }
  bool reader_sees_change() const override { return reader_sees_.sees(stream_->position().xid); }

  std::string caveat() const override {
    if (obstacles_.size() < 2) return obstacles_.empty() ? "" : obstacles_.front();
    return fmt::format("{} (the log has {} more)", obstacles_.front(), obstacles_.size() - 1);
  }

  Result<Backlog> backlog() override {
    TRY_ASSIGN(const std::optional<CatalogSlot> slot, catalog_.slot(settings_.slot));
    TRY_ASSIGN(const Lsn end, catalog_.end_of_log());
    TRY_ASSIGN(const Visibility visibility, Visibility::of(catalog_.session()));
    stream_->forget_visible_transactions(visibility);  // or their ids would wrap around
    const Position& position = stream_->position();
    const auto bytes_after = [&](Lsn lsn) { return static_cast<int64_t>(end - std::min(lsn, end)); };
    if (position.complete >= end && !position.partial) stream_->forget_dropped_tables();
    // Behind a quiet table the latest change is old, although the stream has read all that there was at the last call.
    const bool is_current = position.complete >= std::exchange(earlier_end_, end);
    const int64_t age_ms = std::max<int64_t>(0, environment_.context.wall_ms() - position.unix_micros / 1000);
    Backlog backlog{.delay_ms = position.complete >= end || (is_current && !position.partial) ? 0 : age_ms,
                    .unread_bytes = bytes_after(position.complete)};
    if (slot && slot->restart != 0) backlog.retained_bytes = bytes_after(slot->restart);
    return backlog;
  }

 private:
  void begin(const Position& start, Lsn confirmed) {
    stream_.emplace(environment_, start, confirmed);
    start_xid_ = start.xid;
  }

  /// Checks the position's system identifier and timeline, and gives it those of the server.
  Result<Position> on_this_server(const Position& stored) {
    TRY_ASSIGN(const auto session,
               database::ReplicationSession::connect_to(settings_.address, environment_.context));
    TRY_ASSIGN(const ServerIdentity server, identify_server(*session));
    database::Rows history;  // the file's name and its content
    if (stored.server.timeline > 0 && server.timeline > stored.server.timeline) {
      TRY_ASSIGN(history, session->query(fmt::format("TIMELINE_HISTORY {}", server.timeline), 2));
    }
    TRY_ASSIGN(Position moved, move_to_server(stored, server, history.empty() ? "" : history[0][1]));
    // The stream from a standby continues on a new timeline without notice. Only the mark identifies its history.
    TRY_ASSIGN(const bool is_standby, catalog_.is_standby());
    if (is_standby) moved.server.timeline = 0;
    return moved;
  }

  /// Version 18 streams on without a publication, and skips all changes.
  Status check_publication() const {
    return publication_.exists()
               ? Status()
               : changes_are_gone(fmt::format("publication {} does not exist", settings_.publication));
  }

  Status drop_slot() {
    database::Address address = settings_.address;
    address.connect_timeout_ms = 2'000;
    address.outlasts_stop = true;
    TRY_ASSIGN(const auto session, database::ReplicationSession::connect_to(address, environment_.context));
    return session->execute(fmt::format("DROP_REPLICATION_SLOT \"{}\" WAIT", settings_.slot));
  }

  Status start_without_slot(Readers readers) {
    TRY(catalog_.session().execute(kBeginReading));
    TRY_ASSIGN(const auto exported, catalog_.row("SELECT pg_export_snapshot()", 1));
    TRY_ASSIGN(const Lsn end, catalog_.end_of_log());
    TRY(import_snapshot(readers, exported[0]));
    begin({.complete = end, .unix_micros = environment_.context.wall_ms() * 1000}, end);
    return catalog_.session().commit();
  }

  /// Only a new slot has a snapshot that fits a position exactly. If the connector's exists, a temporary one gives both.
  Result<Lsn> create_slot(bool exists, Readers readers) {
    environment_.context.set_activity(
        "creating a replication slot, which waits for all open transactions that have written");
    database::Address address = settings_.address;
    address.variables["lock_timeout"] = "0";
    TRY_ASSIGN(const auto session, database::ReplicationSession::connect_to(address, environment_.context));
    TRY_ASSIGN(const database::Rows process,
               session->query("SELECT 'millrace_snapshot_' || pg_backend_pid()", 1));
    const bool fails_over = settings_.wants_failover && !exists && catalog_.major_version() >= 17;
    // The answer: the name, the position, the snapshot. The snapshot can be imported until the session's next command.
    TRY_ASSIGN(const database::Rows made,
               session->query(fmt::format("CREATE_REPLICATION_SLOT \"{}\" {} LOGICAL pgoutput {}",
                                          exists && !process.empty() ? process[0][0] : settings_.slot,
                                          exists ? "TEMPORARY" : "",
                                          fails_over ? "(FAILOVER, SNAPSHOT 'export')" : "EXPORT_SNAPSHOT"),
                              3));
    if (made.empty() || parse_lsn(made[0][1]) == 0)
      return connect::unavailable("the server did not create a slot");
    TRY(import_snapshot(readers, made[0][2]));
    return parse_lsn(made[0][1]);
  }

  Status publish_new_tables() {
    TRY(check_publication());
    TRY(publication_.check_operations());
    // An old table that has joined the lists is read only if snapshot.mode says so. A new one always is: its rows are changes.
    std::map<Oid, bool> has_new_leaf;
    for (const Oid leaf : publication_.addable())
      has_new_leaf[publication_.topic_table(leaf)] |=
          !precedes(publication_.find(leaf)->altered_xid, start_xid_);
    for (const auto& [oid, is_new] : has_new_leaf) {
      const TableName& name = publication_.find(oid)->name;
      TRY(is_new ? environment_.events.missed(name) : environment_.events.joined(name));
    }
    TRY(publication_.update(true));
    TRY(environment_.followed.review());
    obstacles_ = publication_.obstacles();
    std::ranges::move(publication_.restrictions(
                          [&](const TableName& name) { return environment_.followed.has_followed(name); }),
                      std::back_inserter(obstacles_));
    for (const auto& texts : {obstacles_, publication_.warnings()}) {
      for (const std::string& text : texts) environment_.warn_once(text);
    }
    return {};
  }

  Environment environment_;
  const Settings& settings_ = environment_.settings;
  Catalog& catalog_ = environment_.catalog;
  Publication& publication_ = environment_.publication;
  std::optional<Stream> stream_;  // from the start on
  std::vector<std::string> obstacles_;
  uint32_t start_xid_ = 0;
  Lsn mark_ = 0;
  Visibility reader_sees_;
  Lsn earlier_end_ = UINT64_MAX;
};

Result<std::unique_ptr<ChangeLog>> open_log(const service::Options& options, connect::SourceContext& context,
                                            Events& events) {
  TRY_ASSIGN(Settings settings, Settings::read(options, context));
  TRY_ASSIGN(Catalog catalog, open_catalog(settings, context));
  return std::unique_ptr<ChangeLog>(
      std::make_unique<WriteAheadLog>(std::move(settings), std::move(catalog), events, context));
}

Status check_settings(const service::Options& options, connect::Context& context) {
  TRY(Settings::read(options, context));
  return {};
}

Status test_server(const service::Options& options, connect::Context& context, const Events& events) {
  TRY_ASSIGN(const Settings settings, Settings::read(options, context));
  TRY_ASSIGN(Catalog catalog, open_catalog(settings, context));
  Publication publication(settings, catalog, events);
  TRY(publication.load());
  TRY(check_server(settings, catalog, publication, true));
  if (settings.streams) TRY(database::ReplicationSession::connect_to(settings.address, context));
  return {};
}

}  // namespace
}  // namespace millrace::connectors::cdc::postgres

namespace millrace::connectors {

connect::ConnectorPlugin postgres_cdc_source() {
  using namespace cdc::postgres;
  connect::ConnectorPlugin plugin = cdc::make_connector(
      {.class_name = "io.debezium.connector.postgresql.PostgresConnector",
       .summary = "Streams every change of a PostgreSQL database into topics, as Debezium's records.",
       .options = cdc::postgres::kOptions,
       .ignored = cdc::postgres::kIgnored,
       .guarantee =
           "at least once, and a replaced task cannot write; exactly once with exactly.once.source.support",
       .tried = "tried against PostgreSQL 15 and 18",
       .example = "database.hostname=localhost\ndatabase.port=5432\ndatabase.user=capture\n"
                  "database.password=secret\ndatabase.dbname=demo\ntopic.prefix=shop\n"
                  "table.include.list=public.orders\n"},
      {.name = "postgresql",
       .group_noun = "schema",
       .default_time_mode = "adaptive",
       .source_fields = source_fields,
       .open = open_log,
       .check = check_settings,
       .test_connection = test_server});
  // Slots belong to the whole server. A second reader would consume changes that the first has not seen.
  plugin.exclusive_use = [](const service::Options& options) {
    const std::string slot = fmt::format("{}:{}/{}", options.text("database.hostname"),
                                         options.number("database.port"), options.text("slot.name"));
    return std::pair(std::string("slot.name"), options.text("snapshot.mode") == "initial_only" ? "" : slot);
  };
  return plugin;
}

}  // namespace millrace::connectors
