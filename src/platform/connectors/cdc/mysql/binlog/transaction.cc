#include "platform/connectors/cdc/mysql/binlog/transaction.h"

#include "base/binary/crc32c.h"
#include "base/binary/short_bytes.h"
#include "base/strings/text.h"

namespace millrace::connectors::cdc::mysql {
namespace {

constexpr size_t kSavepointsMax = 1'000'000, kMapsOfStatementMax = 10'000, kCachedNamesMax = 100'000;

}  // namespace

bool Transaction::is_undone(uint64_t index) const {
  const auto range = std::ranges::partition_point(undone, [&](const auto& r) { return r.second < index; });
  return range != undone.end() && range->first <= index;
}

void Transaction::drop_events() {
  constexpr size_t kReusedBytesMax = 1 << 20;
  if (memory_bytes() > kReusedBytesMax) {
    kept = std::vector<Kept>();
    bodies = Bytes();
  }
  kept.clear();
  bodies.clear();
}

Result<bool> TransactionParser::add(const Event& event, const std::string& file) {
  using enum EventType;
  using Outcome = Transaction::Outcome;
  constexpr uint16_t kIgnorable = 0x80;
  switch (event.type) {
    case format_description:
      is_inside_ =
          false;  // a crash has cut the transaction off, and the server's recovery has rolled it back
      return false;
    case rotate:
    case stop:
    case heartbeat:
    case previous_gtids:
    case gtid_list:
    case checkpoint:
    case start_encryption:
      return false;
    case gtid:
    case anonymous_gtid:
    case tagged_gtid:
    case mariadb_gtid:
      if (is_inside_) return Error(ErrorCode::invalid_record, "a transaction begins inside another one");
      open(event, file);
      TRY(parse_gtid(event, current_.head));
      current_.has_begin = current_.head.begins;
      return false;
    default:
      break;
  }

  // Debezium's offsets point behind MySQL's GTID event.
  if (!is_inside_) open(event, file);
  ++index_;
  switch (event.type) {
    case query:
    case compressed_query:
    case execute_load_query:
      return add_query(event);
    case xid:
      return close(event, Outcome::commit);
    case xa_prepare:  // also for XA COMMIT ... ONE PHASE
      return close(event, ByteReader(event.body).byte() != 0 ? Outcome::commit : Outcome::xa_prepare);
    case table_map:
      TRY(add_map(event));
      return false;
    case rows_query:
    case annotate_rows:
      if (settings_.keeps_queries) keep(event);
      return false;
    case incident:
      keep(event);
      return !current_.has_begin && close(event, Outcome::commit);
    case integer_variable:  // these belong to the statement that follows
    case random_seed:
    case user_variable:
    case begin_load_query:
    case append_block:
    case delete_file:
    case transaction_context:  // of group replication
    case view_change:
      return false;
    default:
      break;
  }
  if (is_rows_event(event.type))
    TRY(add_rows(event));
  else if ((event.flags & kIgnorable) == 0 && event.type != ignorable)
    return Error(ErrorCode::invalid_record,
                 fmt::format("an event has the type {}, which this version does not know",
                             static_cast<int>(event.type)));
  else if (index_ == 1 && !current_.has_begin && current_.start.offset == event.start)
    is_inside_ = false;  // the server marks it as one that changes nothing
  return false;
}

void TransactionParser::open(const Event& event, const std::string& file) {
  is_inside_ = true;
  index_ = 0;
  maps_.clear();
  savepoints_.clear();
  // Member by member, so that their memory is reused.
  current_.start.file = file;
  current_.start.offset = current_.begin_offset = event.start;
  current_.head.gtid.source.clear();
  current_.head.gtid.number = 0;
  current_.head.commit_unix_micros = 0;
  current_.head.is_void = current_.has_begin = current_.is_too_large = false;
  current_.server_id = event.server_id;
  current_.thread.reset();
  current_.origin_unix_micros = 0;
  current_.checksum = 0;
  current_.xid.clear();
  current_.undone.clear();
  current_.drop_events();
}

bool TransactionParser::close(const Event& event, Transaction::Outcome outcome) {
  is_inside_ = false;
  current_.outcome = current_.head.is_void ? Transaction::Outcome::rollback : outcome;
  current_.end_offset = event.end;
  const int64_t exact = current_.head.commit_unix_micros;
  current_.end_unix_micros = exact != 0 ? exact : int64_t{event.unix_seconds} * 1'000'000;
  if (exact != 0) current_.origin_unix_micros = exact;
  return true;
}

void TransactionParser::note_content(const Event& event, ByteView content) {
  if (current_.origin_unix_micros == 0) current_.origin_unix_micros = int64_t{event.unix_seconds} * 1'000'000;
  current_.checksum = crc32c(content, current_.checksum);
}

void TransactionParser::keep(const Event& event) {
  if (current_.is_too_large) return;
  if (current_.memory_bytes() + event.body.size() > settings_.kept_bytes_max) {
    current_.is_too_large = true;
    return current_.drop_events();
  }
  current_.kept.push_back({event, index_, current_.bodies.size(), event.body.size()});
  current_.kept.back().event.body = {};
  current_.bodies.insert(current_.bodies.end(), event.body.begin(), event.body.end());
}

// The servers write the statements of transaction control themselves, always in this spelling.
Result<bool> TransactionParser::add_query(const Event& event) {
  using Outcome = Transaction::Outcome;
  TRY_ASSIGN(const QueryEvent query, parse_query(event, settings_.is_mariadb, query_buffer_));
  std::string_view sql = query.statement.sql;
  if (sql == "BEGIN" || sql.starts_with("XA START ")) {
    if (current_.has_begin) return false;
    index_ = 0;
    current_.has_begin = true;
    current_.begin_offset = event.start;
    current_.thread = query.thread;
  } else if (sql == "COMMIT" || sql == "ROLLBACK") {
    return close(event, sql == "COMMIT" ? Outcome::commit : Outcome::rollback);
  } else if (take_prefix(sql, "XA END ")) {
    current_.xid = sql;
  } else if (const bool commits = take_prefix(sql, "XA COMMIT ");
             commits || take_prefix(sql, "XA ROLLBACK ")) {
    const bool is_whole = !current_.xid.empty();  // it was never prepared
    current_.xid = sql;
    if (is_whole) return close(event, commits ? Outcome::commit : Outcome::rollback);
    return close(event, commits ? Outcome::xa_commit : Outcome::xa_rollback);
  } else if (const bool undoes = take_prefix(sql, "ROLLBACK TO "); undoes || take_prefix(sql, "SAVEPOINT ")) {
    TRY(add_savepoint(sql, undoes));
  } else {
    note_content(event, as_bytes(sql));
    keep(event);
    return !current_.has_begin && close(event, Outcome::commit);
  }
  return false;
}

Result<std::string> TransactionParser::savepoint_key(std::string_view quoted) {
  // The quotes depend on the session's settings.
  const bool has_quotes = quoted.size() >= 2 && (quoted[0] == '`' || quoted[0] == '"');
  std::string name;
  for (size_t i = has_quotes ? 1 : 0; i < quoted.size() - (has_quotes ? 1 : 0); ++i) {
    name += quoted[i];
    if (has_quotes && quoted[i] == quoted[0]) ++i;  // it is doubled
  }
  if (is_ascii(name) || !settings_.name_weights) {
    std::string weights;
    for (const uint8_t letter : as_bytes(name))
      weights += fmt::format("00{:02X}", letter >= 'a' && letter <= 'z' ? letter - 'a' + 'A' : letter);
    return weights;
  }
  if (weights_.size() == kCachedNamesMax) weights_.clear();
  if (!weights_.contains(name)) {
    TRY_ASSIGN(std::string weights, settings_.name_weights(name));
    weights_[name] = std::move(weights);
  }
  return weights_[name];
}

Status TransactionParser::add_savepoint(std::string_view name, bool is_rollback) {
  TRY_ASSIGN(const std::string key, savepoint_key(name));
  if (savepoints_.size() + current_.undone.size() >= kSavepointsMax) {
    if (is_rollback && (current_.is_too_large || !current_.kept.empty()))
      return Error(ErrorCode::invalid_record,
                   "a transaction has more than a million savepoints and rolls back to one");
  } else if (!is_rollback) {
    savepoints_[key] = index_;
  } else {
    // A savepoint before the first change is not logged.
    const auto found = savepoints_.find(key);
    const uint64_t first = found != savepoints_.end() ? found->second : 0;
    while (!current_.undone.empty() && current_.undone.back().first >= first) current_.undone.pop_back();
    current_.undone.emplace_back(first, index_);
  }
  return {};
}

Status TransactionParser::add_map(const Event& event) {
  TRY_ASSIGN(const MapEvent map, parse_map(event));
  if (!current_.has_begin) return Error(ErrorCode::invalid_record, "the position is inside a transaction");
  if (maps_.size() == kMapsOfStatementMax) return malformed("a statement with this many tables");
  if (captured_.size() == kCachedNamesMax) captured_.clear();
  const auto [known, is_new] = captured_.try_emplace(names_.assign(as_text(map.names)));
  if (is_new) known->second = settings_.captures(map.database, map.table);
  maps_.emplace_back(map.table_id, known->second);
  if (known->second) keep(event);
  return {};
}

Status TransactionParser::add_rows(const Event& event) {
  TRY_ASSIGN(const RowsEvent rows, parse_rows(event));
  const auto map = std::ranges::find(maps_, rows.table_id, &std::pair<uint64_t, bool>::first);
  if (map == maps_.end() && !rows.rows.empty())
    return Error(ErrorCode::invalid_record,
                 "rows have no table map: the position may be inside a transaction");
  note_content(event, rows.rows);
  if (map != maps_.end() && map->second) keep(event);
  if (rows.ends_statement) maps_.clear();
  return {};
}

}  // namespace millrace::connectors::cdc::mysql
