// The task of the JDBC source. It polls its tables in rounds, over one connection.
#include <deque>
#include <set>

#include "io/posix_clock.h"
#include "platform/connectors/database/source_rows.h"
#include "platform/connectors/jdbc/commit_horizon.h"
#include "platform/connectors/jdbc/jdbc.h"
#include "platform/connectors/jdbc/options.h"
#include "platform/connectors/jdbc/table_reader.h"

namespace millrace::connectors::jdbc {
namespace {

/// Most transactions are short, so rows that one of them has held back are asked for again soon, once.
constexpr int64_t kSecondLookMs = 250;
/// A horizon that is older than this is shown in the status.
constexpr int64_t kNotableHoldMs = 3000;
constexpr int64_t kLongHoldMs = 30'000;  // from then on the task counts as waiting
constexpr int64_t kUnseenGapMs = 15'000;

int64_t steady_ms() {
  return io::PosixClock().mono_ns() / 1'000'000;
}

struct ChosenTable {
  database::TableName name;
  size_t slot = 0;
};

/// The tables of all tasks, or the query as a table without a name.
Result<std::vector<ChosenTable>> choose_tables(const SourceSettings& settings,
                                               database::Connection& connection) {
  if (!settings.query.empty()) return std::vector<ChosenTable>(1);
  TRY_ASSIGN(const std::vector<database::ListedTable> listed, connection.tables());
  std::vector<ChosenTable> chosen;
  std::map<std::string_view, const database::TableName*> by_name;
  for (const database::ListedTable& table : listed) {
    const std::optional<size_t> slot = settings.slot_of(table);
    if (!slot) continue;
    if (const auto [other, is_new] = by_name.emplace(table.name.name, &table.name); !is_new)
      return connect::wrong_setting("table.whitelist",
                                    fmt::format("{} and {} would share a topic; choose one by its full name",
                                                other->second->text(), table.name.text()));
    chosen.push_back({table.name, *slot});
  }
  return chosen;
}

class JdbcSourceTask final : public connect::SourceTask {
 public:
  JdbcSourceTask(SourceSettings settings, std::unique_ptr<database::Connection> connection,
                 connect::SourceContext& context)
      : settings_(std::move(settings)),
        connection_(std::move(connection)),
        context_(context),
        horizon_(!settings_.by_time, settings_.transaction_wait_ms_max) {}

  Status poll(connect::SourceBatch& batch) override {
    if (due_.empty()) {
      const int64_t wait_ms = next_round_ms_ - steady_ms();
      if (wait_ms > 0) context_.sleep(std::min<int64_t>(wait_ms, 1000));
      if (wait_ms <= 0) TRY(begin_round());
    }
    if (!due_.empty()) {
      const TableReader& reader = *due_.front();  // read_first() may remove it
      TRY(about(reader, read_first(batch)));
      if (due_.empty()) end_round();
      if (due_.empty()) TRY(check_gaps());
    }
    if (settings_.by_number && !settings_.by_time) {
      batch.lag = 0;
      for (const auto& [name, reader] : readers_) *batch.lag += reader.lag();
    }
    return {};
  }

 private:
  /// A table that has gone or changed is no failure: the next task finds what is there.
  static Status about(const TableReader& reader, const Status& status) {
    if (status.ok()) return {};
    return Error(status.code() == ErrorCode::not_found ? ErrorCode::closed : status.code(),
                 fmt::format("{}: {}", reader.title(), status.error().message));
  }

  Status find_tables() {
    TRY_ASSIGN(const std::vector<ChosenTable> chosen, choose_tables(settings_, *connection_));
    const auto is_mine = [&](size_t slot) {
      return slot % static_cast<size_t>(context_.task_count()) == static_cast<size_t>(context_.task());
    };
    std::map<std::string, TableReader> found;
    std::set<size_t> slots;
    for (const auto& [name, slot] : chosen) {
      slots.insert(slot);
      context_.expect_topic(settings_.topic_prefix + name.name);
      if (!is_mine(slot)) continue;
      if (auto known = readers_.extract(name.text())) {
        found.insert(std::move(known));
        continue;
      }
      TableReader& reader = found.try_emplace(name.text(), name, settings_, *connection_).first->second;
      if (const Status prepared = reader.prepare(); !prepared.ok())
        return prepared.code() == ErrorCode::not_found ? about(reader, prepared) : prepared;
      TRY(about(reader, reader.restore(context_)));
    }
    readers_ = std::move(found);
    missing_.clear();
    for (size_t slot = 0; slot < settings_.whitelist.size(); ++slot) {
      if (is_mine(slot) && !slots.contains(slot))
        missing_ += (missing_.empty() ? "; not found: " : ", ") + settings_.whitelist[slot];
    }
    // While a table is missing or there is none, the user is probably about to create it.
    lacks_tables_ = chosen.empty() || !missing_.empty();
    next_search_ms_ = steady_ms() + (lacks_tables_ ? 0 : settings_.table_poll_interval_ms);
    return {};
  }

  Status begin_round() {
    if (steady_ms() >= next_search_ms_) TRY(find_tables());
    counts_in_this_round_ = steady_ms() >= next_count_ms_;
    for (auto& [name, reader] : readers_) {
      context_.set_activity("querying " + reader.title());
      TRY(about(reader, reader.check_history()));
      TRY(about(reader, reader.mark()));
      due_.push_back(&reader);
    }
    // Listing the transactions costs the server something, and without new numbers there is nothing to decide.
    const bool has_numbers =
        std::ranges::any_of(due_, [](const TableReader* reader) { return reader->lag() > 0; });
    if (has_numbers || (settings_.by_time && !due_.empty())) TRY(observe_horizon());
    if (due_.empty()) end_round();
    return {};
  }

  Status observe_horizon() {
    TRY(read_clock());
    Result<std::vector<database::OpenTransaction>> open = std::vector<database::OpenTransaction>();
    if (settings_.transaction_wait_ms_max != 0) open = connection_->open_transactions();
    warning_.clear();
    if (open.code() == ErrorCode::timed_out) {
      warning_ = "; waiting because " + open.error().message;
      return {};
    }
    if (open.code() == ErrorCode::permission_denied) return assume_horizon(open.error().message);
    unseen_.clear();
    TRY(open);
    for (const std::string& transaction : horizon_.observe(clock_.unix_ms, *open))
      context_.trace().warn("{} is older than transaction.wait.max.ms; rows that it commits can be missed",
                            transaction);
    return {};
  }

  /// A transaction that was open when the clocks went forward has rows with the earlier offset from UTC.
  Status read_clock() {
    TRY_ASSIGN(const database::DatabaseClock now, connection_->clock());
    const bool has_advanced = clock_.unix_ms != 0 && now.offset_seconds > clock_.offset_seconds;
    if (!has_advanced || advanced_ms_ == 0) advanced_ms_ = has_advanced ? now.unix_ms : 0;
    const bool keeps_offset = has_advanced && horizon_.time_ms() < advanced_ms_;
    clock_ = {now.unix_ms, keeps_offset ? clock_.offset_seconds : now.offset_seconds};
    return {};
  }

  /// The open transactions cannot be seen. Unless the settings say how long one takes, only numbers without a gap are
  /// known to be complete.
  Status assume_horizon(const std::string& why) {
    const bool has_limit =
        settings_.transaction_wait_ms_max > 0 || (settings_.by_time && settings_.delay_ms > 0);
    unseen_ = has_limit ? "" : why;
    if (!has_limit && settings_.by_time) return unseen_transactions();
    horizon_.assume(has_limit ? clock_.unix_ms - std::max<int64_t>(settings_.transaction_wait_ms_max, 0)
                              : CommitHorizon::kUnknownMs);
    return {};
  }

  Error unseen_transactions() const {
    return Error(
        ErrorCode::invalid_config,
        fmt::format(
            "rows that commit late would be missed, because the open transactions cannot be seen: {}. "
            "Correct that, or set transaction.wait.max.ms to the duration of the longest transaction",
            unseen_));
  }

  /// A gap that an open transaction has left is soon filled. One that stays may be of a rollback, but nothing proves it.
  Status check_gaps() {
    for (const auto& [name, reader] : readers_) {
      if (!unseen_.empty() && clock_.unix_ms - reader.held_since_ms().value_or(clock_.unix_ms) > kUnseenGapMs)
        return about(reader, unseen_transactions());
    }
    return {};
  }

  Status read_first(connect::SourceBatch& batch) {
    TableReader& reader = *due_.front();
    if (!is_reading_) {
      context_.set_activity("reading " + reader.title());
      TRY(check_last_rows(reader, batch));
      TRY_ASSIGN(is_reading_, reader.start(clock_, horizon_.time_ms(), context_.schemas()));
    }
    if (is_reading_) {
      TRY_ASSIGN(is_reading_, reader.read(batch));
    }
    if (is_reading_) return {};
    due_.pop_front();
    return check_late_rows(reader, batch);
  }

  /// Counting takes at most a twentieth of the time, because a table can be large or lack an index.
  Status check_late_rows(TableReader& reader, connect::SourceBatch& batch) {
    constexpr int64_t kPauseFactor = 20;
    if (settings_.transaction_wait_ms_max == 0 || !counts_in_this_round_) return {};
    const int64_t began_ms = steady_ms();
    TRY(reader.check_late_rows(batch));
    const int64_t now_ms = steady_ms();
    next_count_ms_ = std::max(next_count_ms_, now_ms) + kPauseFactor * (now_ms - began_ms);
    return {};
  }

  Status check_last_rows(TableReader& reader, connect::SourceBatch& batch) {
    if (!settings_.by_number || settings_.by_time) return {};
    if (!server_start_) {
      TRY_ASSIGN(server_start_, connection_->start_time());
    }
    return reader.check_last_rows(*server_start_, batch);
  }

  void end_round() {
    const bool is_held =
        settings_.by_time
            ? horizon_.time_ms() < clock_.unix_ms - kNotableHoldMs
            : std::ranges::any_of(readers_, [](const auto& entry) { return entry.second.is_held(); });
    const int64_t pause_ms = settings_.poll_interval_ms;
    is_second_look_ = is_held && !is_second_look_ && !was_held_;
    next_round_ms_ = steady_ms() + (is_second_look_ ? std::min(pause_ms, kSecondLookMs) : pause_ms);
    was_held_ = is_held && horizon_.time_ms() < clock_.unix_ms - kNotableHoldMs;
    const bool has_holder = is_held && !horizon_.holder().empty();
    std::string state = readers_.empty() ? "has no table to read" : "waiting for the next poll";
    if (has_holder) state = "held back by " + horizon_.holder();
    const bool is_held_long = has_holder && horizon_.time_ms() < clock_.unix_ms - kLongHoldMs;
    context_.set_lacks_input(lacks_tables_ || is_held_long);
    context_.set_activity(state + missing_ + warning_);
  }

  const SourceSettings settings_;
  std::unique_ptr<database::Connection> connection_;
  connect::SourceContext& context_;
  std::map<std::string, TableReader> readers_;
  int64_t next_search_ms_ = 0;
  int64_t next_round_ms_ = 0;
  int64_t next_count_ms_ = 0;
  bool counts_in_this_round_ = false;

  std::deque<TableReader*> due_;  // the rest of this round
  bool is_reading_ = false;       // the connection streams the rows of the first
  database::DatabaseClock clock_;
  CommitHorizon horizon_;
  std::optional<int64_t> server_start_;  // a restart ends the connection, and so the task
  bool is_second_look_ = false;
  bool was_held_ = false;  // by an old transaction
  bool lacks_tables_ = false;
  std::string missing_, warning_;  // the end of the activity
  std::string unseen_;             // why the open transactions are unknown, if nothing makes up for that
  int64_t advanced_ms_ = 0;        // when a higher offset from UTC was first seen
};

Result<std::unique_ptr<connect::SourceTask>> make_source(const service::Options& options,
                                                         connect::SourceContext& context) {
  TRY_ASSIGN(SourceSettings settings, SourceSettings::read(options, context));
  context.set_activity("connecting to the database");
  TRY_ASSIGN(auto connection, database::Connection::open(settings.login.address, context));
  return {std::make_unique<JdbcSourceTask>(std::move(settings), std::move(connection), context)};
}

/// Reads each table as a task without offsets would, but up to its end.
class JdbcSourceVerifier final : public connect::SourceVerifier {
 public:
  JdbcSourceVerifier(SourceSettings settings, std::unique_ptr<database::Connection> connection,
                     connect::SourceContext& context)
      : settings_(std::move(settings)), connection_(std::move(connection)), context_(context) {}

  Status start() {
    TRY_ASSIGN(const std::vector<ChosenTable> chosen, choose_tables(settings_, *connection_));
    for (const ChosenTable& table : chosen) {
      TableReader& reader = tables_.emplace_back(Scanned{{table.name, settings_, *connection_}}).reader;
      TRY(reader.prepare());
      TRY(reader.restore(context_));
      TRY_ASSIGN(tables_.back().key, reader.key_columns());
      keys_of_topics_[reader.topic()] = tables_.back().key;
    }
    return {};
  }

  Result<bool> scan(connect::SourceBatch& batch) override {
    constexpr int64_t kNeverMs = 250'000'000'000'000;  // in the year 9892
    if (next_ == tables_.size()) {
      current_ = nullptr;
      return false;
    }
    current_ = &tables_[next_];
    if (!is_reading_) {
      TRY(current_->reader.mark());
      TRY_ASSIGN(is_reading_, current_->reader.start({kNeverMs}, kNeverMs, context_.schemas()));
    }
    if (is_reading_) {
      TRY_ASSIGN(is_reading_, current_->reader.read(batch));
    }
    if (!batch.records.empty()) current_->has_fine_times = has_fine_times(*batch.records.back().value.schema);
    if (!is_reading_) tables_[next_++].end = current_->reader.position();
    return true;
  }

  std::set<std::string> topics() const override {
    std::set<std::string> all;
    for (const Scanned& table : tables_) all.insert(table.reader.topic());
    return all;
  }

  Result<std::string> awaited(const connect::SourceContext& stored) override {
    for (Scanned& table : tables_) {
      TRY(table.reader.restore(stored));
      const Position& at = table.reader.position();
      if (table.has_fine_times && !at.exact_times)
        return Error(ErrorCode::invalid_config,
                     fmt::format("the topic of {} has its times in milliseconds; set "
                                 "timestamp.granularity=connect_logical to compare them in that form",
                                 table.reader.title()));
      if (std::tie(at.time, at.number) < std::tie(table.end.time, table.end.number))
        return "it has not read all rows of " + table.reader.title();
    }
    return std::string();
  }

  Status describe(const connect::Record& record, const connect::VisitRow& visit) override {
    auto key = keys_of_topics_.find(record.topic);
    // A transform has renamed the topic.
    if (key == keys_of_topics_.end())
      key = keys_of_topics_.emplace(record.topic, current_ != nullptr ? current_->key : Key()).first;
    return rows_.describe(record, key->second, visit);
  }

 private:
  using Key = std::vector<std::string>;
  struct Scanned {
    TableReader reader;
    Key key{};
    Position end{};
    bool has_fine_times = false;
  };

  static bool has_fine_times(const serde::Schema& row) {
    return std::ranges::any_of(row.fields, [](const serde::Field& field) {
      return field.schema->non_null().name.starts_with("io.debezium.time.");
    });
  }

  const SourceSettings settings_;
  std::unique_ptr<database::Connection> connection_;
  connect::SourceContext& context_;
  std::deque<Scanned> tables_;
  std::map<std::string, Key, std::less<>> keys_of_topics_;
  size_t next_ = 0;
  Scanned* current_ = nullptr;  // of the latest batch
  bool is_reading_ = false;
  SourceRows rows_;
};

Result<std::unique_ptr<connect::SourceVerifier>> make_source_verifier(const service::Options& options,
                                                                      connect::SourceContext& context) {
  TRY_ASSIGN(SourceSettings settings, SourceSettings::read(options, context));
  if ((!settings.by_number && !settings.by_time) || settings.initial_ms == -1)
    return Error(ErrorCode::invalid_config,
                 "with mode=bulk or timestamp.initial=-1 it is unknown which rows the topic should have");
  TRY_ASSIGN(auto connection, database::Connection::open(settings.login.address, context));
  auto verifier = std::make_unique<JdbcSourceVerifier>(std::move(settings), std::move(connection), context);
  TRY(verifier->start());
  return std::unique_ptr<connect::SourceVerifier>(std::move(verifier));
}

Status test_source(const service::Options& options, connect::Context& context) {
  TRY_ASSIGN(SourceSettings settings, SourceSettings::read(options, context));
  limit_for_test(settings.login.address);
  const auto connection = database::Connection::open(settings.login.address, context);
  if (!connection.ok()) return Error(connection.code(), "connection.url: " + connection.error().message);
  TRY_ASSIGN(const std::vector<ChosenTable> chosen, choose_tables(settings, **connection));
  constexpr size_t kTestedTablesMax = 100;
  for (size_t i = 0; i < std::min(chosen.size(), kTestedTablesMax); ++i) {
    const Status prepared = TableReader(chosen[i].name, settings, **connection).prepare();
    if (prepared.code() == ErrorCode::not_found) return connect::unavailable(prepared.error().message);
    TRY(prepared);
  }
  return {};
}

}  // namespace
}  // namespace millrace::connectors::jdbc

namespace millrace::connectors {

connect::ConnectorPlugin jdbc_source() {
  return {
      .info =
          {.class_name = "io.confluent.connect.jdbc.JdbcSourceConnector",
           .other_names = {"io.aiven.connect.jdbc.JdbcSourceConnector"},
           .summary = "Polls tables or a query of PostgreSQL, MySQL, MariaDB and SQLite, and through ODBC of "
                      "SQL Server, Oracle, Snowflake and others.",
           .options = jdbc::kSourceOptions,
           .ignored =
               "batch.max.rows,connection.attempts,connection.backoff.ms,dialect.name,query.retry.attempts,"
               "quote.sql.identifiers,sql.quote.identifiers,table.monitoring.startup.polling.limit.ms,"
               "table.names.qualify,transaction.isolation.mode,poll.linger.ms,max.buffer.size",
           .guarantee =
               "at least once; exactly once with exactly.once.source.support and an incrementing column",
           .tried = jdbc::kTried,
           .example = "connection.url=jdbc:postgresql://localhost:5432/demo\n"
                      "connection.user=shop\nconnection.password=secret\n"
                      "table.whitelist=orders\nmode=incrementing\ntopic.prefix=shop-\n"},
      .make_source = jdbc::make_source,
      .check = [](const service::Options& options, connect::Context& context) -> Status {
        TRY(jdbc::SourceSettings::read(options, context));
        return {};
      },
      .test_connection = jdbc::test_source,
      .tasks_max =
          [](const service::Options& options) {
            if (!options.text("query").empty() || !options.text("query.masked").empty()) return 1;
            const size_t named = options.list("table.whitelist").size();
            return named == 0 ? INT32_MAX : static_cast<int32_t>(named);
          },
      .check_offset = [](const connect::SourceOffset& offset) -> Status {
        TRY(jdbc::Position::parse(offset.offset));
        return {};
      },
      .supports_exactly_once =
          [](const service::Options& options) { return options.text("mode").ends_with("incrementing"); },
      .needs_fencing =
          [](const service::Options& options) { return options.text("mode").starts_with("timestamp"); },
      .make_source_verifier = jdbc::make_source_verifier,
  };
}

}  // namespace millrace::connectors
