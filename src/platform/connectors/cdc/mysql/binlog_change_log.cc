#include "platform/connectors/cdc/mysql/binlog_change_log.h"

#include <deque>
#include <nlohmann/json.hpp>

#include "base/binary/crc32c.h"
#include "base/strings/text.h"
#include "platform/connectors/cdc/mysql/lineage.h"
#include "platform/connectors/cdc/mysql/prepared_transactions.h"
#include "platform/connectors/cdc/mysql/snapshot_start.h"
#include "platform/connectors/cdc/mysql/validation.h"

namespace millrace::connectors::cdc::mysql {
namespace {

/// A transaction with more bytes of captured rows is read from the server twice.
constexpr size_t kKeptBytesMax = 4 << 20;

/// Old versions of Debezium wrote some numbers as text.
uint64_t offset_number(const serde::Json& offset, std::string_view key) {
  if (const auto text = serde::string_member(offset, key)) return parse_integer<uint64_t>(*text).value_or(0);
  return static_cast<uint64_t>(std::max<int64_t>(0, serde::integer_member(offset, key).value_or(0)));
}

class BinlogChangeLog final : public ChangeLog {
 public:
  BinlogChangeLog(const service::Options& options, std::unique_ptr<Server> server,
                  std::unique_ptr<Catalog> catalog, NameFilter sources, Events& events)
      : server_(std::move(server)),
        catalog_(std::move(catalog)),
        context_(server_->context()),
        events_(events),
        settings_{
            .is_mariadb = server_->is_mariadb(),
            .keeps_queries = options.flag("include.query"),
            .kept_bytes_max = kKeptBytesMax,
            .captures =
                [this](std::string_view database, std::string_view table) {
                  return catalog_->needs_rows({std::string(database), std::string(table)});
                },
            .name_weights =
                [this](std::string_view name) {
                  return server_->value(fmt::format(
                      "SELECT HEX(WEIGHT_STRING(CONVERT(_utf8mb4 {} USING utf8) COLLATE utf8_general_ci))",
                      hex_literal(name)));
                }},
        sources_(std::move(sources)),
        filters_rows_(options.flag("gtid.source.filter.dml.events") &&
                      !(sources_.included.empty() && sources_.excluded.empty())),
        server_id_(options.is_set("database.server.id")
                       ? static_cast<uint32_t>(options.number("database.server.id"))
                       : crc32c(as_bytes(context_.connector() + "/" + options.text("topic.prefix"))) |
                             1U << 30),
        table_wait_seconds_(
            std::clamp<int64_t>(options.number("snapshot.lock.timeout.ms") / 1000, 1, 86'400)),
        fails_at_cascades_(options.text("cascade.handling.mode") == "fail"),
        parser_(settings_),
        prepared_(*server_, settings_),
        emitter_(*server_, *catalog_, events, settings_,
                 {.incomplete_changes = options.text("event.processing.failure.handling.mode") != "fail",
                  .cascades = !fails_at_cascades_}) {
    if (options.text("snapshot.locking.mode") != "none")
      lock_wait_ms_ = options.number("snapshot.lock.timeout.ms");
  }

  Status start_at_end(Readers readers) override {
    TRY_ASSIGN(SnapshotStart start, start_snapshot(*server_, readers, lock_wait_ms_));
    position_ = std::move(start.position);
    gtids_ = std::move(start.gtids);
    starts_by_gtid_ = gtids_ && !gtids_->empty();
    unix_micros_ = context_.wall_ms() * 1000;
    if (!start.is_exact && !readers.empty()) {
      TRY_ASSIGN(repeats_until_, server_->end_of_log());
    }
    if (!start.is_exact && starts_by_gtid_) TRY(locate_start());
    TRY(identify_start());
    // A virtual machine that is restored with its memory goes on in the same file.
    TRY_ASSIGN(lineage_.last, last_transaction_before(*server_, position_));
    return load_catalog({});
  }

  bool may_repeat_first_snapshot() const override { return position_ < repeats_until_; }

  Status start_at(const serde::Json& offset) override {
    const std::optional<int64_t> version = serde::integer_member(offset, Catalog::kVersionMember);
    position_ = {serde::text_member(offset, "file"), std::max(offset_number(offset, "pos"), kFirstPosition)};
    unix_micros_ =
        static_cast<int64_t>(std::min<uint64_t>(offset_number(offset, "ts_sec"), UINT32_MAX)) * 1'000'000;
    TRY(take_gtids(serde::text_member(offset, "gtids")));
    if (position_.file.empty() && !starts_by_gtid_)
      return Error(ErrorCode::invalid_config,
                   "the offset needs the members file and pos, or gtids if the server has them");

    Progress done{offset_number(offset, "event"), offset_number(offset, "row"),
                  offset_number(offset, "queries")};
    if (!settings_.keeps_queries) done.events -= std::min(done.events, std::exchange(done.queries, 0));
    // Debezium's connector for MySQL has no GTIDs on MariaDB, and counts other events there.
    const bool counts_alike = version || starts_by_gtid_ || !server_->is_mariadb();
    if (Progress() < done && counts_alike) interrupted_ = {position_, done};

    lineage_ = Lineage::of_offset(offset);
    const bool is_of_earlier_release = version && lineage_.file_created == 0;
    TRY_ASSIGN(const bool has_same_files,
               check_lineage(*server_, lineage_, position_, starts_by_gtid_ ? &*gtids_ : nullptr, sources_));
    repeats_until_ = {serde::text_member(offset, "repeats_file"), offset_number(offset, "repeats_pos")};
    if (!has_same_files && !repeats_until_.file.empty()) {
      TRY_ASSIGN(repeats_until_, server_->end_of_log());
    }
    if (!has_same_files) {
      interrupted_.reset();
      if (lineage_.last) lineage_.last->start = {};
    }
    TRY(locate_start());
    TRY(identify_start());
    if (!gtids_ && server_->is_mariadb()) {
      TRY_ASSIGN(gtids_, server_->gtids_at(position_));
    }
    return load_catalog(
        {.version = version,
         .has_foreign_keys = !is_of_earlier_release,
         .has_unconfirmed_rows = serde::boolean_member(offset, Catalog::kUnconfirmedMember).value_or(false)});
  }

  Result<std::unique_ptr<database::Connection>> open_reader() override {
    TRY_ASSIGN(std::unique_ptr<database::Connection> reader, server_->connect());
    TRY(Catalog::prepare_reader(*reader));
    // A reader can wait behind DDL that waits for another reader. The server sees no deadlock in that.
    TRY(reader->execute(fmt::format("SET SESSION lock_wait_timeout = {}", table_wait_seconds_)));
    return reader;
  }
  Result<std::vector<TableOutline>> outlines(const std::function<bool(const TableName&)>& wanted) override {
    return catalog_->outlines(wanted);
  }
  Result<std::vector<TableName>> tables() override { return catalog_->tables(); }
  Result<std::unique_ptr<TableScan>> scan(database::Connection& reader, const TableName& table) override {
    return catalog_->scan(reader, table);
  }
  Status announce_snapshot() override {
    return catalog_->announce_snapshot([this](std::string_view database, std::string_view table) {
      return source_of_snapshot(position_, database, table, context_.wall_ms(), events_.arena());
    });
  }
  Source snapshot_source(const TableName& table, bool) override {
    Arena& arena = events_.arena();
    return source_of_snapshot(position_, arena.string(table.catalog).as_string(),
                              arena.string(table.name).as_string(), context_.wall_ms(), arena);
  }

  Status read(int64_t wait_ms) override {
    if (!dump_) {
      TRY_ASSIGN(dump_, Dump::open(*server_, request(server_id_)));
    }
    emitter_.begin_batch();
    Status streamed = stream(wait_ms);
    // By GTID the server goes on in the next file, but only if no committed transaction is missing before that.
    if (!streamed.ok() && Dump::is_cut_off(streamed.error()) && !is_emitting_ && gtids_ && !gtids_->empty() &&
        std::exchange(cut_after_, gtids_->text()) != gtids_->text()) {
      dump_.reset();
      starts_by_gtid_ = true;
      streamed = {};
    }
    if (!streamed.ok()) return explained(streamed.error());
    TRY(watch_end());
    return catalog_->save();
  }

  serde::Json offset(bool in_snapshot) const override {
    const Position& position = interrupted_ ? interrupted_->position : position_;
    serde::Json offset = {
        {"ts_sec", unix_micros_ / 1'000'000}, {"file", position.file}, {"pos", position.offset}};
    if (gtids_ && !gtids_->empty()) offset["gtids"] = gtids_->text();
    Progress done = is_emitting_ ? emitter_.progress() : Progress();
    if (interrupted_) done = interrupted_->done;
    if (done.rows > 0) offset["row"] = done.rows;
    if (!in_snapshot && origin_id_ != 0) offset["server_id"] = origin_id_;
    if (done.events > 0) offset["event"] = done.events;
    if (done.queries > 0) offset["queries"] = done.queries;
    offset[std::string(Catalog::kVersionMember)] = version_;
    if (catalog_->has_unconfirmed_rows({position.file, position.offset}))
      offset[std::string(Catalog::kUnconfirmedMember)] = true;
    if (position < repeats_until_)
      offset.update({{"repeats_file", repeats_until_.file}, {"repeats_pos", repeats_until_.offset}});
    lineage_.add_to(offset);
    return offset;
  }

  Status stored(const serde::Json& offset) override {
    return catalog_->prune(serde::integer_member(offset, Catalog::kVersionMember).value_or(0));
  }

  Result<bool> begin_after_emitted(database::Connection& reader) override {
    constexpr int64_t kCommitMs = 100;
    if (server_->is_mariadb()) {
      TRY_ASSIGN(const Position seen, begin_consistent_read(*server_, reader));
      if (!(seen < emitted_end_)) return true;
      TRY(reader.rollback());
      return false;
    }
    if (!server_->has_gtids() && !emitted_end_.file.empty()) {
      TRY_ASSIGN(const bool is_visible, server_->await_commits(kCommitMs));
      if (!is_visible) return false;
    } else if (!emitted_gtids_.empty()) {
      TRY_ASSIGN(const std::string is_visible,
                 server_->value(
                     fmt::format("SELECT GTID_SUBSET('{}', @@global.gtid_executed)", emitted_gtids_.text())));
      if (is_visible != "1") return false;
    }
    emitted_end_ = {};
    emitted_gtids_ = {};
    TRY(begin_consistent_read(*server_, reader));
    return true;
  }
  Status mark_end(database::Connection&) override {
    TRY_ASSIGN(mark_, server_->end_of_log());
    return {};
  }
  bool has_reached_mark() const override { return !(position_ < mark_); }
  bool is_past_mark(const serde::Json& offset) const override {
    return !(Position{serde::text_member(offset, "file"), offset_number(offset, "pos")} < mark_);
  }

  Result<bool> locate_reader(const std::unique_ptr<database::Connection>& reader,
                             const TableName& table) override {
    TRY_ASSIGN(const std::string has_versions,
               server_->value(fmt::format("SELECT engine = 'InnoDB' FROM information_schema.tables WHERE "
                                          "table_schema = _utf8mb4 {} AND table_name = _utf8mb4 {}",
                                          hex_literal(table.catalog), hex_literal(table.name))));
    if (has_versions != "1") return false;
    TRY_ASSIGN(SnapshotStart start, start_snapshot(*server_, {&reader, 1}, lock_wait_ms_));
    reader_position_ = std::move(start.position);
    return start.is_exact;
  }
  bool reader_sees_change() const override { return position_ < reader_position_; }

  Result<Backlog> backlog() override {
    TRY_ASSIGN(const std::vector<Position> ends, server_->files());
    uint64_t unread = 0;
    for (const Position& end : ends) {
      if (position_ < end) unread += end.offset - (end.file == position_.file ? position_.offset : 0);
    }
    // On a quiet server, a change that has come since the last read is not as old as the one before it.
    const bool is_current = unread == 0 || std::abs(context_.wall_ms() - drained_ms_) < 1000;
    return Backlog{
        .delay_ms = is_current ? 0 : std::max<int64_t>(0, context_.wall_ms() - unix_micros_ / 1000),
        .unread_bytes = static_cast<int64_t>(unread)};
  }
  std::string caveat() const override { return fails_at_cascades_ ? catalog_->cascade_warning() : ""; }

 private:
  /// A transaction in which the stored offset lies, until the stream has reached it.
  struct Interrupted {
    Position position;
    Progress done;
  };

  struct SeenEnd {
    Position position;
    int64_t unix_ms;
  };

  Dump::Request request(uint32_t server_id) const {
    return {position_, starts_by_gtid_ ? &*gtids_ : nullptr, server_id, settings_.keeps_queries};
  }

  Status take_gtids(const std::string& text) {
    TRY_ASSIGN(GtidSet set, GtidSet::parse(text));
    starts_by_gtid_ = !set.empty() && server_->has_gtids() && set.is_mariadb() == server_->is_mariadb();
    if (!starts_by_gtid_) return {};
    if (!server_->is_mariadb()) {  // what is not captured may be missing
      TRY_ASSIGN(const std::string purged_text, server_->value("SELECT @@global.gtid_purged"));
      TRY_ASSIGN(const GtidSet purged, GtidSet::parse(purged_text));
      set.add(purged, [&](std::string_view uuid) { return !sources_.admits(uuid); });
    }
    gtids_ = std::move(set);
    return {};
  }

  /// Lets the server check the start. With GTIDs it also finds their position, which differs after a failover.
  Status locate_start() {
    using enum EventType;
    TRY_ASSIGN(Position found, server_->end_of_log());
    TRY_ASSIGN(const std::unique_ptr<Dump> dump, Dump::open(*server_, request(0)));
    for (int count = 0; starts_by_gtid_ || count < 3; ++count) {
      const Result<const Event*> event = dump->await();
      if (!event.ok()) return explained(event.error());
      if (*event == nullptr) break;
      if (const EventType type = (*event)->type; type != gtid && type != tagged_gtid && type != mariadb_gtid)
        continue;
      found = std::min(found, {dump->position().file, (*event)->start});
      break;
    }
    if (starts_by_gtid_) position_ = std::move(found);
    return {};
  }

  Status identify_start() {
    // Debezium's offset can be in a file that is gone, with GTIDs that are still good.
    if (interrupted_ && interrupted_->position.file != position_.file) interrupted_.reset();
    const Result<uint32_t> created = creation_of(*server_, position_.file);
    if (!created.ok()) return explained(created.error());
    lineage_.server = server_->identity();
    lineage_.file_created = *created;
    return note_end();
  }

  Status note_end() {
    constexpr size_t kSeenEndsMax = 3;
    TRY_ASSIGN(Position end, server_->end_of_log());
    seen_ends_.push_back({std::move(end), context_.wall_ms()});
    if (seen_ends_.size() > kSeenEndsMax) seen_ends_.pop_front();
    return {};
  }

  /// Once a second, compares definitions with the server's if the stream keeps up with the log.
  Status watch_end() {
    if (std::abs(context_.wall_ms() - seen_ends_.back().unix_ms) < 1000) return {};
    if (!is_emitting_ && !parser_.is_inside() && !interrupted_ && !(position_ < seen_ends_.back().position)) {
      TRY(catalog_->compare_with_server({position_.file, position_.offset}));
      follow_catalog();
    }
    return note_end();
  }

  /// Whether the transaction at `position_` was logged in the last seconds. The log's own times can be any.
  bool is_fresh() const {
    constexpr int64_t kFreshMs = 5000;
    const int64_t now_ms = context_.wall_ms();
    return std::ranges::any_of(seen_ends_, [&](const SeenEnd& end) {
      return !(position_ < end.position) && std::abs(now_ms - end.unix_ms) <= kFreshMs;
    });
  }

  /// A foreign key can make the rows of a further table matter.
  void follow_catalog() {
    if (std::exchange(version_, catalog_->version()) == catalog_->version()) return;
    parser_.forget_tables();
    emitter_.retire_decoders();
  }

  Status load_catalog(const CatalogState& stored) {
    TRY(catalog_->load({position_.file, position_.offset}, stored));
    TRY(catalog_->save());
    version_ = catalog_->version();
    TRY_ASSIGN(const std::vector<TableName> tables, catalog_->tables());
    return validate_logging(*server_, events_, tables);
  }

  Error explained(const Error& error) const {
    if (connect::is_transient(error)) return error;
    if (error.code != ErrorCode::offset_out_of_range)
      return Error(error.code, fmt::format("in the transaction at {}: {}", position_.text(), error.message));
    return Error(
        error.code,
        fmt::format(
            "the server cannot send its binary log from {}{}: {}. If it has purged that part, set "
            "snapshot.mode=when_needed or delete the connector's offsets, for a new snapshot; and raise "
            "binlog_expire_logs_seconds",
            position_.text(), starts_by_gtid_ && gtids_ ? " (after " + gtids_->text() + ")" : "",
            error.message));
  }

  Status stream(int64_t wait_ms) {
    // Offsets and signals must get their turn in a long part of the log that gives no records.
    constexpr size_t kBytesPerReadMax = 8 << 20, kBytesPerEvent = 200;
    for (size_t bytes = 0; bytes < kBytesPerReadMax && !events_.is_full(); wait_ms = 0) {
      if (is_emitting_) {
        TRY_ASSIGN(const bool is_done, emitter_.emit());
        if (is_done) pass_transaction();
        continue;
      }
      TRY_ASSIGN(const Event* event, dump_->next(wait_ms));
      if (event == nullptr) {
        if (!parser_.is_inside()) drained_ms_ = context_.wall_ms();
        break;
      }
      bytes += event->body.size() + kBytesPerEvent;
      TRY_ASSIGN(const bool has_ended, parser_.add(*event, dump_->position().file));
      if (has_ended) {
        TRY(end_transaction());
      } else if (!parser_.is_inside() && position_ < dump_->position() && dump_->file_created() != 0) {
        position_ = dump_->position();
        lineage_.file_created = dump_->file_created();
        interrupted_.reset();  // no transaction begins there
        if (event->type == EventType::previous_gtids && !gtids_ && server_->has_gtids()) {
          TRY_ASSIGN(gtids_, GtidSet::decode(event->body));
        }
      }
    }
    return {};
  }

  /// The parser has read a whole transaction.
  Status end_transaction() {
    using enum Transaction::Outcome;
    const Transaction& ended = parser_.transaction();
    // The offset counts the events of one server's log. In another's, the transaction is repeated from its start.
    Progress done;
    if (interrupted_ && interrupted_->position.file == ended.start.file &&
        (interrupted_->position.offset == ended.start.offset ||
         interrupted_->position.offset == ended.begin_offset))
      done = interrupted_->done;
    interrupted_.reset();
    position_ = ended.start;
    origin_id_ = ended.server_id;
    unix_micros_ = ended.end_unix_micros;
    if (ended.head.gtid.empty()) gtids_.reset();
    lineage_.file_created = dump_->file_created();
    lineage_.mark(ended, gtids_ ? &*gtids_ : nullptr);

    const Transaction* committed = ended.outcome == commit ? &ended : nullptr;
    if (ended.outcome == xa_prepare) prepared_.add(ended);
    if (ended.outcome == xa_rollback) prepared_.forget(ended.xid);
    if (ended.outcome == xa_commit) {
      Result<Transaction> found = prepared_.take(ended);
      if (found.ok())
        committed = &(committed_xa_ = std::move(*found));
      else if (found.code() == ErrorCode::not_found)
        TRY(emitter_.lose(found.error().message, "Keep the log until prepared transactions have ended"));
      else
        return found.error();
    }
    is_emitting_ = committed != nullptr && (committed->is_too_large || !committed->kept.empty());
    if (!is_emitting_) {
      pass_transaction();
      return {};
    }
    const Gtid& gtid = committed->head.gtid;
    catalog_->begin_rows({position_.file, position_.offset});
    emitter_.start(*committed, done,
                   !filters_rows_ || gtid.empty() || sources_.admits(gtid.source.substr(0, kUuidTextSize)),
                   is_fresh());
    if (committed->has_begin) note_emitted(ended);
    return {};
  }

  void note_emitted(const Transaction& ended) {
    constexpr size_t kEmittedGtidsMax =
        1000;  // each may be an interval of its own; the oldest are long visible
    emitted_end_.file = ended.start.file;
    emitted_end_.offset = ended.end_offset;
    if (server_->is_mariadb()) return;
    if (++emitted_count_ % kEmittedGtidsMax == 0) emitted_gtids_ = {};
    emitted_gtids_.add(ended.head.gtid);
  }

  void pass_transaction() {
    const Transaction& ended = parser_.transaction();
    is_emitting_ = false;
    position_.offset = ended.end_offset;
    follow_catalog();
    if (gtids_) gtids_->add(ended.head.gtid);
  }

  const std::unique_ptr<Server> server_;
  const std::unique_ptr<Catalog> catalog_;
  connect::Context& context_;
  Events& events_;
  const TransactionParser::Settings settings_;
  const NameFilter sources_;
  const bool filters_rows_;
  const uint32_t server_id_;
  const int64_t table_wait_seconds_;
  const bool fails_at_cascades_;
  std::optional<int64_t> lock_wait_ms_;
  Position repeats_until_;    // after an inexact start: the end of the log when the readers had begun
  Position reader_position_;  // of locate_reader()

  // Where a restart would begin. `position_` is in the log of this server, and never inside a transaction.
  Position position_;
  std::optional<GtidSet> gtids_;  // nothing if they are not known, or transactions have none
  int64_t version_ = 0;
  Lineage lineage_;
  std::optional<Interrupted> interrupted_;
  bool starts_by_gtid_ = false;
  uint32_t origin_id_ = 0;
  int64_t unix_micros_ = 0;

  std::unique_ptr<Dump> dump_;
  std::string cut_after_;  // the GTIDs at which a file was last cut off
  TransactionParser parser_;
  PreparedTransactions prepared_;
  Transaction committed_xa_;
  Emitter emitter_;
  bool is_emitting_ = false;
  int64_t drained_ms_ = 0;         // when a read last found no event
  std::deque<SeenEnd> seen_ends_;  // the latest is the last

  // What a chunk of an incremental snapshot must see.
  Position emitted_end_;
  GtidSet emitted_gtids_;
  size_t emitted_count_ = 0;
  Position mark_;
};

}  // namespace

Result<NameFilter> read_gtid_sources(const service::Options& options) {
  constexpr std::string_view kIncludes = "gtid.source.includes", kExcludes = "gtid.source.excludes";
  NameFilter filter;
  TRY_ASSIGN(filter.included, NamePatterns::parse(kIncludes, options.text(kIncludes)));
  TRY_ASSIGN(filter.excluded, NamePatterns::parse(kExcludes, options.text(kExcludes)));
  if (!filter.included.empty() && !filter.excluded.empty())
    return connect::wrong_setting(kExcludes, "cannot be combined with gtid.source.includes");
  return filter;
}

Result<std::unique_ptr<ChangeLog>> open_binlog(const service::Options& options,
                                               connect::SourceContext& context, Events& events) {
  TRY_ASSIGN(NameFilter sources, read_gtid_sources(options));
  TRY_ASSIGN(std::unique_ptr<Server> server, Server::open(options, context));
  TRY_ASSIGN(std::unique_ptr<Catalog> catalog,
             Catalog::open(options, context, events, [opened = server.get()] { return opened->connect(); }));
  return std::unique_ptr<ChangeLog>(std::make_unique<BinlogChangeLog>(
      options, std::move(server), std::move(catalog), std::move(sources), events));
}

}  // namespace millrace::connectors::cdc::mysql
