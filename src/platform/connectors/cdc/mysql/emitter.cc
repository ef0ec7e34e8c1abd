#include "platform/connectors/cdc/mysql/emitter.h"

#include <algorithm>

#include "platform/connectors/cdc/mysql/tables/charset.h"

namespace millrace::connectors::cdc::mysql {
namespace {

constexpr size_t kDecodersMax = 10'000;
constexpr size_t kRowField = 5;

Value text_or_null(std::string_view text) {
  return text.empty() ? Value() : Value::string(text);
}

}  // namespace

std::vector<serde::Field> binlog_source_fields(const TypeModes& types) {
  using enum serde::Type;
  const auto field = [&](const char* name, serde::Type type, bool is_optional) {
    return serde::Field{.name = name, .schema = types.field(types.plain(type).schema, is_optional)};
  };
  return {field("table", string, true), field("server_id", int64, false), field("gtid", string, true),
          field("file", string, false), field("pos", int64, false),       field("row", int32, false),
          field("thread", int64, true), field("query", string, true)};
}

Source source_of_snapshot(const Position& position, std::string_view database, std::string_view table,
                          int64_t unix_ms, Arena& arena) {
  const Value zero = Value::integer(0), offset = Value::integer(static_cast<int64_t>(position.offset));
  return {
      .unix_micros = unix_ms / 1000 * 1'000'000,
      .database = database,
      .own = arena.array({text_or_null(table), zero, {}, arena.string(position.file), offset, zero, {}, {}})
                 .items()};
}

Source Emitter::source(std::string_view database, std::string_view table) {
  Arena& arena = events_.arena();
  const GtidEvent& head = transaction_->head;
  if (file_value_.is_null()) {
    file_value_ = arena.string(transaction_->start.file);
    gtid_value_ = head.gtid.empty() ? Value() : arena.string(id_);
  }
  if (query_value_.is_null() && !query_.empty()) query_value_ = arena.string(query_);
  own_ = {text_or_null(table),
          Value::integer(event_.server_id),
          gtid_value_,
          file_value_,
          Value::integer(static_cast<int64_t>(event_.start)),
          Value::integer(0),
          transaction_->thread ? Value::integer(*transaction_->thread) : Value(),
          query_value_};
  return {.unix_micros = head.commit_unix_micros != 0 ? head.commit_unix_micros
                                                      : int64_t{event_.unix_seconds} * 1'000'000,
          .database = database,
          .own = own_};
}

void Emitter::start(const Transaction& transaction, Progress done, bool wants_rows, bool is_fresh) {
  transaction_ = part_ = &transaction;
  next_ = 0;
  has_read_all_ = !transaction.is_too_large;
  wants_rows_ = wants_rows;
  is_fresh_ = is_fresh;
  progress_ = {};
  done_ = done;
  maps_.clear();
  query_.clear();
  file_value_ = query_value_ = {};
  id_.clear();
  const Gtid& gtid = transaction.head.gtid;
  if (!gtid.empty())
    gtid.append_to(id_);
  else if (events_.wants_transaction_ids())
    id_ = fmt::format("file={},pos={}", transaction.start.file, transaction.begin_offset);
  if (transaction.has_begin) events_.begin(id_, transaction.end_unix_micros / 1000);
}

void Emitter::begin_batch() {
  retired_.clear();
  cascaded_.clear();
  for (const auto& [id, decoder] : maps_) retired_.push_back(decoder);  // `decoders_` may no longer have it
  file_value_ = query_value_ = {};
}

Result<bool> Emitter::emit() {
  using enum EventType;
  while (true) {
    if (!rows_.rows.empty()) TRY(emit_rows());
    if (!rows_.rows.empty()) return false;
    TRY_ASSIGN(const Transaction::Kept* kept, next_kept());
    if (kept == nullptr) break;
    event_ = part_->event(*kept);
    if (progress_.events < kept->index) progress_ = {kept->index, 0, progress_.queries};
    events_.set_replaying(progress_ < done_);
    if (event_.type == annotate_rows || event_.type == rows_query) {
      ByteReader text(event_.body);
      if (event_.type == rows_query) text.byte();  // the lowest byte of the length
      // A query is in its client's character set, and can have binary literals.
      query_ = valid_utf8(as_text(text.rest()), events_.arena());
      query_value_ = {};
      if (event_.type == annotate_rows) ++progress_.queries;
    } else if (transaction_->is_undone(kept->index)) {
      continue;
    } else if (event_.type == table_map) {
      if (wants_rows_) TRY(use_map(event_));
    } else if (is_rows_event(event_.type)) {
      if (wants_rows_) TRY(open_rows(event_));
    } else if (event_.type == incident) {
      TRY(lose("the server has logged an incident, so changes may be missing from its binary log",
               "See its error log"));
    } else {
      TRY(emit_statement(event_));
    }
  }
  events_.set_replaying(false);
  if (transaction_->has_begin) events_.commit(id_, transaction_->end_unix_micros / 1000);
  dump_.reset();
  parser_.reset();
  return true;
}

Result<const Transaction::Kept*> Emitter::next_kept() {
  while (next_ == part_->kept.size() && !has_read_all_) TRY(read_again());
  return next_ < part_->kept.size() ? &part_->kept[next_++] : static_cast<const Transaction::Kept*>(nullptr);
}

/// Reads the next event of a large transaction, in a session of its own.
Status Emitter::read_again() {
  if (!dump_) {
    TRY_ASSIGN(dump_,
               Dump::open(server_, {.start = transaction_->start, .wants_queries = settings_.keeps_queries}));
    TransactionParser::Settings unlimited = settings_;
    unlimited.kept_bytes_max = SIZE_MAX;
    part_ = &parser_.emplace(std::move(unlimited)).transaction();
  }
  parser_->transaction().drop_events();
  next_ = 0;
  TRY_ASSIGN(const Event* event, dump_->await());
  if (event != nullptr) {
    TRY_ASSIGN(has_read_all_, parser_->add(*event, dump_->position().file));
  }
  // The name may lead to another server by now.
  if (event == nullptr ||
      (parser_->is_inside() &&
       (part_->start != transaction_->start || part_->head.gtid.number != transaction_->head.gtid.number)))
    return connect::unavailable("the binary log has changed while a large transaction was read");
  return {};
}

Status Emitter::lose(std::string_view why, std::string_view remedy) const {
  if (!tolerance_.incomplete_changes)
    return Error(
        ErrorCode::invalid_config,
        fmt::format("{}. {}. To continue without the change, set "
                    "event.processing.failure.handling.mode=warn, and then signal a snapshot of the table",
                    why, remedy));
  server_.context().trace().warn("skipping a change: {}", why);
  return {};
}

Status Emitter::emit_statement(const Event& event) {
  using Kind = StatementEffect::Kind;
  TRY_ASSIGN(QueryEvent query, parse_query(event, settings_.is_mariadb, inflated_));
  query.statement.end = {transaction_->start.file, event.end};
  constexpr uint16_t kThreadSpecific = 4;
  query.statement.is_session_specific = (event.flags & kThreadSpecific) != 0 && !transaction_->has_begin;
  TRY_ASSIGN(const StatementEffect effect,
             catalog_.apply(query.statement, [this](std::string_view database, std::string_view table) {
               return source(database, table);
             }));
  if (effect.kind == Kind::ddl) retire_decoders();
  if (effect.kind == Kind::unknown)
    return lose("the binary log has a statement that this version does not understand",
                "SHOW BINLOG EVENTS shows it; please report it");
  if (effect.kind != Kind::dml || !wants_rows_) return {};
  return lose(fmt::format("a statement that can change {} was logged without its rows", effect.table),
              "Its session must have binlog_format=ROW");
}

void Emitter::retire_decoders() {
  for (auto& [content, known] : decoders_) retired_.push_back(std::move(known.decoder));
  decoders_.clear();
}

Status Emitter::use_map(const Event& event) {
  TRY_ASSIGN(const MapEvent map, parse_map(event));
  auto known = decoders_.find(map_key_.assign(as_text(map.content)));
  // DDL that the log lacks can leave the map as it is, but not the id.
  if (known != decoders_.end() && known->second.table_id != map.table_id) {
    retired_.push_back(std::move(known->second.decoder));
    decoders_.erase(known);
    known = decoders_.end();
  }
  if (known == decoders_.end()) {
    if (decoders_.size() == kDecodersMax) retire_decoders();
    std::vector<MappedColumn> columns;
    TRY_ASSIGN(const TableMap described, parse_columns(map, columns));
    TRY_ASSIGN(std::shared_ptr<const PreparedTable> table,
               catalog_.find(described, {transaction_->start.file, event.start}, is_fresh_));
    std::shared_ptr<RowDecoder> decoder;
    if (table) {
      TRY_ASSIGN(RowDecoder made, RowDecoder::make(described, std::move(table)));
      decoder = std::make_shared<RowDecoder>(std::move(made));
    }
    known = decoders_.emplace(map_key_, Known{map.table_id, std::move(decoder)}).first;
  }
  std::erase_if(maps_, [&](const auto& entry) { return entry.first == map.table_id; });
  maps_.emplace_back(map.table_id, known->second.decoder);
  return {};
}

Status Emitter::open_rows(const Event& event) {
  TRY_ASSIGN(RowsEvent rows, parse_rows(event));
  const auto map =
      std::ranges::find_if(maps_, [&](const auto& entry) { return entry.first == rows.table_id; });
  if (map == maps_.end()) return malformed("a statement without a table map");
  decoder_ = map->second.get();
  // Events before the offset matter only for the numbers in the field `transaction`.
  if (decoder_ == nullptr || (progress_.events < done_.events && !events_.wants_transaction_ids())) return {};
  if (!decoder_->table().table && rows.operation == Change::Operation::insert) return {};
  const Status fits = decoder_->check(rows);
  if (fits.code() == ErrorCode::not_found)
    return lose(fits.error().message, "All sessions must have binlog_row_image=FULL");
  TRY(fits);
  if (rows.is_compressed) {
    TRY_ASSIGN(rows.rows, inflated(rows.rows, inflated_));
  }
  rows_ = rows;
  return {};
}

Status Emitter::note_cascade(std::string_view change, const std::vector<QualifiedName>& children) {
  if (children.empty() || !rows_.checks_foreign_keys) return {};
  if (!tolerance_.cascades)
    return Error(
        ErrorCode::invalid_config,
        fmt::format(
            "{} in {} may have changed rows of {} through a foreign key with CASCADE or SET NULL, and "
            "the server does not log such rows. Let the application change them, and make the action "
            "RESTRICT; or use MySQL 9.6, which logs them. To continue without these changes, set "
            "cascade.handling.mode=warn",
            change, decoder_->table().name.text(), children.front().text()));
  for (const QualifiedName& child : children) {
    if (std::ranges::contains(cascaded_, child)) continue;
    cascaded_.push_back(child);
    TRY(events_.keeps_losing_rows({.catalog = child.database, .name = child.table}));
  }
  return {};
}

Status Emitter::emit_rows() {
  if (events_.is_full()) return {};
  Arena& arena = events_.arena();
  const PreparedTable& table = decoder_->table();
  const Source where = source(table.name.catalog, table.name.name);
  // The values refer to the copy.
  ByteReader rest(table.table ? arena.bytes(rows_.rows).as_bytes() : rows_.rows);
  for (; !rest.at_end() && !events_.is_full(); ++progress_.rows) {
    const size_t bytes_before = rest.rest().size();
    TRY_ASSIGN(const RowDecoder::Decoded row, decoder_->decode(rows_, rest, arena));
    if (row.is_history) continue;
    if (row.operation == Change::Operation::remove) TRY(note_cascade("a delete", table.cascades.by_delete));
    if (row.changes_reference) TRY(note_cascade("a change of the key", table.cascades.by_update));
    if (!table.table) continue;
    own_[kRowField] = Value::integer(static_cast<int64_t>(progress_.rows));
    events_.set_replaying(progress_ < done_);
    TRY(events_.change({row.operation, *table.table, row.before, row.after}, where,
                       bytes_before - rest.rest().size()));
  }
  rows_.rows = rows_.rows.last(rest.rest().size());
  return {};
}

}  // namespace millrace::connectors::cdc::mysql
