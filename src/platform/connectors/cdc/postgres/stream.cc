#include "platform/connectors/cdc/postgres/stream.h"

#include <fmt/compile.h>

#include <thread>

#include "base/strings/text.h"

namespace millrace::connectors::cdc::postgres {
namespace {

using namespace std::chrono_literals;

/// A commit is invisible for microseconds, unless it waits for a standby; the commits after it then wait, too.
constexpr size_t kRecentXidsMax = 4096;

Error out_of_place(const Message& message) {
  return Error(ErrorCode::invalid_record,
               fmt::format("the replication message '{}' at {} is out of place",
                           static_cast<char>(message.kind), lsn_text(message.lsn)));
}

Value number_or_null(uint64_t number) {
  return number == 0 ? Value() : Value::integer(static_cast<int64_t>(number));
}

}  // namespace

std::vector<serde::Field> source_fields(const TypeModes& types) {
  const Schema* text = types.plain(serde::Type::string).schema;
  const Schema* number = types.field(types.plain(serde::Type::int64).schema, true);
  return {{"schema", text},      {"table", text},  {"txId", number},
          {"lsn", number},       {"xmin", number}, {"origin", types.field(text, true)},
          {"origin_lsn", number}};
}

Result<ServerIdentity> identify_server(database::ReplicationSession& session) {
  TRY_ASSIGN(const database::Rows rows, session.query("IDENTIFY_SYSTEM", 2));
  if (rows.empty()) return connect::unavailable("the server has not identified itself");
  return ServerIdentity{rows[0][0], parse_integer(rows[0][1]).value_or(0)};
}

Stream::Stream(Environment& environment, const Position& start, Lsn confirmed)
    : environment_(environment),
      events_(environment.events),
      position_(start),
      history_(start, confirmed),
      last_commit_(start.follows_commit ? start.complete : 0),
      content_form_(events_.types().binary()),
      message_topic_(events_.topic("message")) {
  const TypeModes& types = events_.types();
  const auto structure = [&](std::string_view name, std::vector<serde::Field> fields) {
    return types.structure(events_.schema_name(fmt::format("io.debezium.connector.postgresql.{}", name)),
                           std::move(fields), 1);
  };
  const Schema* text = types.plain(serde::Type::string).schema;
  const serde::Field prefix{"prefix", types.field(text, true)};
  message_key_schema_ = structure("MessageKey", {prefix});
  message_schema_ = structure(
      "MessageValue",
      {{"op", text},
       {"ts_ms", types.field(types.plain(serde::Type::int64).schema, true)},
       {"source", events_.source_schema()},
       {"transaction", events_.transaction_schema()},
       {"message", structure("Message", {prefix, {"content", types.field(content_form_.schema, true)}})}});
}

Status Stream::connect() {
  const Settings& settings = environment_.settings;
  TRY_ASSIGN(auto session, database::ReplicationSession::connect_to(settings.address, environment_.context));
  TRY_ASSIGN(const ServerIdentity server, identify_server(*session));
  if (server.system_id != position_.server.system_id ||
      (position_.server.timeline != 0 && server.timeline != position_.server.timeline))
    return connect::unavailable("another server has answered at the database's address");
  TRY_ASSIGN(const database::Rows timeout,
             session->query("SELECT setting FROM pg_settings WHERE name = 'wal_sender_timeout'", 1));
  const int64_t timeout_ms = timeout.empty() ? 0 : parse_integer(timeout[0][0]).value_or(0);
  status_interval_ = std::chrono::milliseconds(
      timeout_ms > 0 ? std::min(settings.status_interval_ms, timeout_ms / 3) : settings.status_interval_ms);
  const Status started = session->start_stream(fmt::format(
      "START_REPLICATION SLOT \"{}\" LOGICAL {} (proto_version '1', publication_names '{}'{}{})",
      settings.slot, lsn_text(history_.start()), session->quoted(settings.publication),
      environment_.catalog.major_version() >= 14 ? ", messages 'true'" : "", settings.stream_parameters));
  if (database::has_sql_state(started,
                              "55006"))  // the server may not have noticed yet that an earlier task is gone
    return connect::unavailable(started.error().message + ". Each connector needs its own slot.name");
  TRY(started);
  // The slot's former reader can have advanced it until now.
  TRY_ASSIGN(const std::optional<CatalogSlot> slot, environment_.catalog.slot(settings.slot));
  if (!slot || slot->confirmed > position_.complete)
    return connect::unavailable(fmt::format("another reader has advanced slot {}", settings.slot));
  history_ = HistoryCheck(position_, slot->confirmed);
  session_ = std::move(session);
  return {};
}

Status Stream::send_status(Lsn flushed) {
  status_due_ = Clock::now() + status_interval_;
  const int64_t now_micros = environment_.context.wall_ms() * 1000;
  // A slot that has advanced to the position would hide another history from the next start.
  return session_->send_message(history_.has_passed() ? encode_status(position_.complete, flushed, now_micros)
                                                      : encode_status(0, 0, now_micros));
}

Status Stream::keep_alive() {
  return session_ && Clock::now() >= status_due_ ? send_status(confirmed_) : Status();
}

Status Stream::stored(Lsn complete) {
  if (!environment_.settings.confirms || complete <= confirmed_) return {};
  confirmed_ = complete;
  return session_ ? send_status(confirmed_) : Status();
}

Status Stream::read(int64_t wait_ms) {
  // The server writes each row to the socket by itself. While more is certain to follow, short sleeps make batches.
  constexpr int kNapsMax = 4;
  constexpr int64_t kBehindMs = 200;
  // Rows of other tables do not fill the batch.
  constexpr int kMessagesMax = 20'000;
  if (!session_) TRY(connect());
  replaced_.clear();
  TRY(keep_alive());
  const Clock::time_point deadline = Clock::now() + std::chrono::milliseconds(wait_ms);
  const Lsn complete_before = position_.complete;
  bool has_output = false;
  for (int naps = 0, count = 0; count < kMessagesMax && !events_.is_full();) {
    TRY_ASSIGN(const ByteView data, session_->take_message());
    if (!data.empty()) {
      TRY(decode_message(data, message_));
      TRY(handle(data.size()));
      has_output |= message_.kind != Message::Kind::keepalive;
      ++count;
    } else if (has_output) {
      const bool is_behind = environment_.context.wall_ms() - position_.unix_micros / 1000 > kBehindMs;
      if ((!transaction_ && !is_behind) || ++naps > kNapsMax) break;
      std::this_thread::sleep_for(naps == 1 ? 200us : 1000us);
    } else if (const auto left = deadline - Clock::now();
               left > 0ms && position_.complete == complete_before) {
      session_->await_bytes(static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(left).count()));
    } else {
      break;
    }
  }
  return {};
}

Status Stream::handle(size_t bytes) {
  using enum Message::Kind;
  if (!history_.has_passed()) {
    TRY_ASSIGN(const bool is_repeat, history_.is_repeat(message_));
    if (history_.has_passed()) TRY(send_status(confirmed_));
    if (is_repeat && message_.kind == relation) describe_table();  // the server does not send it again
    if (is_repeat) return {};
  }
  if (message_.kind == keepalive) {
    // The server has sent all transactions that end before this point. So the slot follows other tables' WAL, too.
    if (!transaction_) position_.complete = std::max(position_.complete, message_.lsn);
    // A server that shuts down waits until the flushed position is its end; without one, the received position counts.
    return message_.wants_reply ? send_status(0) : Status();
  }
  if (transaction_.has_value() ==
      (message_.kind == begin || (message_.kind == logical && !message_.is_transactional)))
    return out_of_place(message_);
  switch (message_.kind) {
    case begin:
      this->begin();
      return {};
    case commit:
      this->commit();
      return {};
    case origin:
      transaction_->origin = message_.name;
      transaction_->origin_lsn = message_.lsn;
      return {};
    case relation:
      describe_table();
      transaction_->described_last = message_.relation.oid;
      return {};
    case type:
      return {};  // the catalog says more
    case truncate:
      transaction_->described_last = 0;
      return emit_truncations();
    case logical:
      return emit_message(bytes);
    default:
      const bool is_replay = count_event();
      TRY_ASSIGN(Relation* const table, relation_of(message_.table));
      const Oid described = std::exchange(transaction_->described_last, 0);
      if (table == nullptr) return {};
      // With publish_via_partition_root, the change names the root, but the server has also described the partition.
      if (described != 0 && described != message_.table)
        TRY(environment_.followed.note_partition(table->topic_table(), described, transaction_->xid));
      return table->emit(message_, transaction_->xid,
                         source_of(table->decoder().name(), message_.lsn, transaction_->xid), bytes,
                         is_replay);
  }
}

void Stream::describe_table() {
  Described& described = relations_[message_.relation.oid];
  described.message = message_.relation;
  described.version.reset();
}

void Stream::begin() {
  if (position_.xid != message_.xid) position_.partial.reset();
  transaction_ = {.xid = message_.xid,
                  .mark = {message_.lsn, message_.xid, message_.unix_micros},
                  .replayed = position_.partial};
  position_.xid = message_.xid;
  position_.unix_micros = message_.unix_micros;
  if (recent_xids_.size() == kRecentXidsMax) recent_xids_.pop_front();
  recent_xids_.push_back(message_.xid);
  events_.begin(events_.wants_transaction_ids() ? fmt::format("{}:{}", message_.xid, message_.frame_lsn) : "",
                message_.unix_micros / 1000);
}

void Stream::commit() {
  events_.set_replaying(false);
  events_.commit(events_.wants_transaction_ids() ? fmt::format("{}:{}", transaction_->xid, message_.lsn) : "",
                 message_.unix_micros / 1000);
  position_.mark = transaction_->mark;
  transaction_.reset();
  position_.partial.reset();
  position_.is_debeziums = false;
  position_.complete = last_commit_ = message_.lsn;
}

bool Stream::count_event() {
  Position::Event& latest = transaction_->latest;
  latest = {message_.lsn, latest.lsn == message_.lsn ? latest.number + 1 : 1};
  if (transaction_->replayed && latest > *transaction_->replayed) transaction_->replayed.reset();
  const bool is_replay = transaction_->replayed.has_value();
  events_.set_replaying(is_replay);
  if (!is_replay) {
    position_.partial = latest;
    position_.mark = transaction_->mark;
    position_.kind = message_.kind;
    position_.is_debeziums = false;
  }
  return is_replay;
}

Result<Relation*> Stream::relation_of(Oid table) {
  const auto found = relations_.find(table);
  // A new stream describes all tables again, also one that forget_dropped_tables() has removed too early.
  if (found == relations_.end()) return connect::unavailable(out_of_place(message_).message);
  Described& described = found->second;
  const uint64_t version = environment_.followed.version();
  if (described.version == version) return described.relation.get();
  // The server does not describe a partition again when the table above it is renamed.
  const CatalogTable* today = environment_.publication.find(table);
  if (!described.version || (today != nullptr && today->parent != 0)) {
    TRY_ASSIGN(auto made, Relation::make(environment_, described.message, transaction_->mark));
    if (auto earlier = std::exchange(described.relation, std::move(made)))
      replaced_.push_back(std::move(earlier));
  }
  described.version = version;
  return described.relation.get();
}

Status Stream::emit_truncations() {
  const Publication& publication = environment_.publication;
  const std::set<Oid> truncated(message_.truncated.begin(), message_.truncated.end());
  std::set<Oid> topics;
  for (const Oid oid : message_.truncated) {
    count_event();
    TRY_ASSIGN(Relation* const table, relation_of(oid));
    if (table == nullptr || !topics.insert(table->topic_table()).second) continue;
    const TableName& name = table->decoder().name();
    if (table->topic_table() != oid && publication.find(table->topic_table()) != nullptr &&
        !std::ranges::all_of(publication.leaves(table->topic_table()),
                             [&](Oid leaf) { return truncated.contains(leaf); })) {
      // No record can say that only a partition is empty.
      TRY(events_.lost_rows(name));
      continue;
    }
    TRY(events_.truncate(*table->decoder().table(), source_of(name, message_.lsn, transaction_->xid)));
  }
  return {};
}

Status Stream::emit_message(size_t bytes) {
  if (transaction_) {
    count_event();
  } else {
    position_.complete = last_commit_ = message_.lsn;
  }
  if (!environment_.settings.message_prefixes.admits(message_.name)) return {};
  Arena& arena = events_.arena();
  const Source source = source_of({}, message_.lsn, transaction_ ? transaction_->xid : 0);
  const Value prefix = arena.string(message_.name);
  TRY_ASSIGN(const Value content, content_form_.apply(arena.bytes(message_.content), arena));
  const Value value = arena.record(
      {Value::string("m"), Value::integer(environment_.context.wall_ms()), events_.source_value(source),
       events_.count_event("LOGICAL_DECODING_MESSAGE", source), arena.record({prefix, content})});
  events_.other(message_topic_, {message_key_schema_, arena.record({prefix})}, {message_schema_, value},
                bytes, false);
  return {};
}

Source Stream::source_of(const TableName& table, Lsn lsn, uint32_t xid) {
  Arena& arena = events_.arena();
  char text[64];
  const auto until = [&](const char* end) { return arena.string({text, static_cast<size_t>(end - text)}); };
  const bool has_origin = transaction_ && !transaction_->origin.empty();
  const Value own[] = {arena.string(table.schema),
                       arena.string(table.name),
                       number_or_null(xid),
                       number_or_null(lsn),
                       Value(),
                       has_origin ? arena.string(transaction_->origin) : Value(),
                       has_origin ? Value::integer(static_cast<int64_t>(transaction_->origin_lsn)) : Value()};
  Source source{.unix_micros = position_.unix_micros,
                .database = environment_.settings.address.database,
                .own = arena.copy(own)};
  if (lsn == 0) lsn = position_.complete;
  source.sequence =
      until(last_commit_ == 0 ? fmt::format_to(text, FMT_COMPILE("[null,\"{}\"]"), lsn)
                              : fmt::format_to(text, FMT_COMPILE("[\"{}\",\"{}\"]"), last_commit_, lsn));
  if (events_.wants_transaction_ids())
    source.transaction_id = until(fmt::format_to(text, "{}:{}", xid, lsn)).as_string();
  return source;
}

Source Stream::snapshot_source(const TableName& table, bool is_incremental) {
  Source source =
      is_incremental ? source_of(table, 0, 0) : source_of(table, position_.complete, position_.xid);
  source.unix_micros = environment_.context.wall_ms() * 1000;
  return source;
}

void Stream::forget_visible_transactions(const Visibility& visibility) {
  std::erase_if(recent_xids_, [&](uint32_t xid) { return visibility.sees(xid); });
}

void Stream::forget_dropped_tables() {
  for (auto entry = relations_.begin(); entry != relations_.end();) {
    const bool is_dropped = environment_.publication.find(entry->first) == nullptr;
    if (is_dropped) replaced_.push_back(std::move(entry->second.relation));
    entry = is_dropped ? relations_.erase(entry) : std::next(entry);
  }
}

}  // namespace millrace::connectors::cdc::postgres
