#include "platform/connectors/cdc/mysql/tables/server_definitions.h"

#include <fmt/format.h>

#include "base/binary/short_bytes.h"
#include "base/strings/text.h"
#include "base/strings/utf8.h"

namespace millrace::connectors::cdc::mysql {
namespace {

constexpr size_t kLaterDdlMax = 200'000;
constexpr int kLabelRowsMax = 100'000;

uint64_t label_number(const ColumnDefinition& column, size_t index) {
  return column.is("set") ? uint64_t{1} << (index % 64) : index + 1;
}

/// For a row that begins with the name and the size of a file.
ServerDefinitions::Place end_of(const std::vector<std::string>& file) {
  return ServerDefinitions::place_of({file[0], parse_integer<uint64_t>(file[1]).value_or(0)});
}

}  // namespace

ServerDefinitions::Place ServerDefinitions::place_of(LogPosition position) {
  const std::string_view number = position.file.substr(position.file.rfind('.') + 1);
  return {parse_integer<uint64_t>(number).value_or(0), position.position};
}

bool is_system_database(std::string_view name) {
  return name == "mysql" || name == "sys" || name == "information_schema" || name == "performance_schema";
}

Status Catalog::prepare_reader(database::Connection& reader) {
  TRY_ASSIGN(const database::Rows rows, reader.query("SELECT VERSION()", 1));
  const ServerVersion server = ServerVersion::parse(rows.empty() ? "" : rows[0][0]);
  std::string of_product = server.is_mariadb ? "max_statement_time = 0" : "max_execution_time = 0";
  if (!server.is_mariadb && server.number >= 80030)
    of_product += ", show_gipk_in_create_table_and_information_schema = 1";
  // Texts come in the character set of their column, as they do in the binlog.
  return reader.execute(fmt::format(
      "SET SESSION sql_mode = 'ALLOW_INVALID_DATES', time_zone = '+00:00', character_set_results = binary, "
      "sql_quote_show_create = 1, sql_select_limit = 18446744073709551615, sql_big_selects = 1, wait_timeout "
      "= 86400, {}",
      of_product));
}

ServerDefinitions::ServerDefinitions(Catalog::Connect connect, connect::Context& context)
    : connect_(std::move(connect)),
      context_(context),
      charsets_([this](const std::string& expression) { return evaluate(expression); }) {}

Result<std::unique_ptr<ServerDefinitions>> ServerDefinitions::open(Catalog::Connect connect,
                                                                   connect::Context& context) {
  std::unique_ptr<ServerDefinitions> server(new ServerDefinitions(std::move(connect), context));
  TRY_ASSIGN(const std::string version, server->evaluate("VERSION()"));
  TRY_ASSIGN(const std::string folding, server->evaluate("@@lower_case_table_names"));
  server->version_ = ServerVersion::parse(version);
  server->folds_names_ = folding != "0";
  return server;
}

DdlEnvironment ServerDefinitions::environment() {
  return {.dialect = {.server = version_},
          .database_charset = [] { return Result<std::string>("binary"); },
          .to_utf8 = [this](std::string_view charset,
                            std::string_view bytes) { return charsets_.to_utf8(charset, bytes); }};
}

QualifiedName ServerDefinitions::folded(QualifiedName name) const {
  return folds_names_ ? QualifiedName{lower_case(name.database), lower_case(name.table)} : std::move(name);
}

QualifiedName ServerDefinitions::parent_of(const ForeignKey& key, const QualifiedName& child) const {
  return folded({key.parent.database.empty() ? child.database : key.parent.database, key.parent.table});
}

Result<database::Rows> ServerDefinitions::query(const std::string& sql, size_t width) {
  if (connection_) {
    Result<database::Rows> rows = connection_->query(sql, width);
    if (rows.ok() || !connect::is_transient(rows.error())) return rows;
  }
  TRY_ASSIGN(connection_, connect_());
  TRY(Catalog::prepare_reader(*connection_));
  return connection_->query(sql, width);
}

Result<std::string> ServerDefinitions::evaluate(const std::string& expression) {
  TRY_ASSIGN(const database::Rows rows, query("SELECT " + expression, 1));
  return rows.empty() ? "" : rows[0][0];
}

Result<std::vector<QualifiedName>> ServerDefinitions::list() {
  TRY_ASSIGN(database::Rows rows, query("SELECT schema_name, '' FROM information_schema.schemata", 2));
  TRY_ASSIGN(const database::Rows tables,
             query("SELECT table_schema, table_name FROM information_schema.tables WHERE "
                   "table_type IN ('BASE TABLE', 'SYSTEM VERSIONED')",
                   2));
  rows.insert(rows.end(), tables.begin(), tables.end());
  std::vector<QualifiedName> names;
  for (const auto& row : rows) {
    if (!is_system_database(row[0])) names.push_back(folded({row[0], row[1]}));
  }
  std::sort(names.begin(), names.end());
  return names;
}

Result<bool> ServerDefinitions::is_view_or_has_trigger(const QualifiedName& name) {
  TRY_ASSIGN(
      const database::Rows rows,
      query(fmt::format("SELECT 1 FROM information_schema.tables WHERE table_type = 'VIEW' AND table_schema "
                        "= _utf8mb4 {0} "
                        "AND table_name = _utf8mb4 {1} UNION SELECT 1 FROM information_schema.triggers WHERE "
                        "event_object_schema = _utf8mb4 {0} AND event_object_table = _utf8mb4 {1}",
                        hex_literal(name.database), hex_literal(name.table)),
            1));
  return !rows.empty();
}

Result<bool> ServerDefinitions::logs_cascades() {
  TRY_ASSIGN(const database::Rows rows, query("SHOW GLOBAL VARIABLES LIKE 'innodb_native_foreign_keys'", 2));
  return !rows.empty() && rows[0][1] == "OFF";
}

Result<ServerDefinitions::Shown> ServerDefinitions::show(const QualifiedName& name,
                                                         database::Connection* reader) {
  TRY_ASSIGN(Shown shown, show_printed(name, reader));
  if (!shown.definition) return shown;
  for (ColumnDefinition& column : shown.definition->columns) TRY(recover_labels(name, column, reader));
  return shown;
}

Result<ServerDefinitions::Shown> ServerDefinitions::show_printed(const QualifiedName& name,
                                                                 database::Connection* reader) {
  const bool is_table = !name.table.empty();
  const std::string sql =
      is_table ? "SHOW CREATE TABLE " + name.quoted()
               : "SELECT '', default_character_set_name FROM information_schema.schemata WHERE "
                 "schema_name = _utf8mb4 " +
                     hex_literal(name.database);
  const Result<database::Rows> rows = reader != nullptr ? reader->query(sql, 2) : query(sql, 2);
  if (!rows.ok() && connect::is_transient(rows.error())) return rows.error();
  if (rows.code() == ErrorCode::not_found || (rows.ok() && rows->empty())) return Shown();
  if (!rows.ok()) return Shown{.doubt = rows.error().message};
  Shown shown{.statement = rows->front()[1]};
  if (!is_table)
    return Shown{.definition = TableDefinition{.charset = std::string(charset_named(shown.statement))}};
  if (!shown.statement.starts_with("CREATE TABLE")) return Shown();  // a view

  Result<TableDefinition> definition = parse_definition(shown.statement, environment());
  if (!definition.ok()) {
    if (connect::is_transient(definition.error())) return definition.error();
    shown.doubt = "SHOW CREATE TABLE is not understood: " + definition.error().message;
    return shown;
  }
  for (ForeignKey& key : definition->foreign_keys) key.parent = parent_of(key, name);
  shown.definition = std::move(*definition);
  return shown;
}

Result<std::optional<std::string>> ServerDefinitions::first_cell(
    std::initializer_list<std::string> statements, database::Connection* reader) {
  Result<database::Rows> rows = database::Rows();
  for (const std::string& sql : statements) {
    const size_t width = &sql + 1 == statements.end() ? 1 : 0;
    if (rows.ok()) rows = reader != nullptr ? reader->query(sql, width) : query(sql, width);
  }
  if (!rows.ok() && connect::is_transient(rows.error())) return rows.error();
  return rows.ok() && !rows->empty() ? std::optional(rows->front()[0]) : std::nullopt;
}

Result<std::optional<std::string>> ServerDefinitions::label_in_rows(const QualifiedName& name,
                                                                    const ColumnDefinition& column,
                                                                    size_t index, std::optional<int> rows_max,
                                                                    database::Connection* reader) {
  const bool is_set = column.is("set");
  const uint64_t number = label_number(column, index);
  // The place of a label in a value of a SET is the number of bits up to its own.
  const std::string label = fmt::format(
      "SUBSTRING_INDEX(SUBSTRING_INDEX(c, ',', BIT_COUNT(n & {})), ',', -1)", number | (number - 1));
  const std::string select = fmt::format(
      "SELECT {0} FROM (SELECT CONVERT({1} USING utf8mb4) AS c, {1} + 0 AS n FROM {2}{3}) AS few "
      "WHERE n {4} {5} LIMIT 1",
      is_set ? label : "c", quoted_name(column.name), name.quoted(),
      rows_max ? fmt::format(" LIMIT {}", *rows_max) : "", is_set ? "&" : "=", number);
  if (!rows_max && reader == nullptr) {
    // The log has a transaction before other sessions see it. If a later one has changed its row, it is visible.
    TRY_ASSIGN(auto found, first_cell({"SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED", select}, nullptr));
    if (found) return found;
  }
  return first_cell({select}, reader);
}

/// SHOW CREATE TABLE and information_schema print '?' for a character beyond U+FFFF. A variable of the column's type
/// has the true label. MySQL has no such variables, so a row with the label is needed there; see also HiddenLabels.
Status ServerDefinitions::recover_labels(const QualifiedName& name, ColumnDefinition& column,
                                         database::Connection* reader) {
  for (size_t i = 0; i < column.labels.size() && character_bytes_max(column.charset) == 4; ++i) {
    if (!column.labels[i].contains('?')) continue;
    const std::string assignment = fmt::format(
        "BEGIN NOT ATOMIC DECLARE v TYPE OF {}.{}; SET v = {}; SET @label = CONVERT(v USING utf8mb4); END",
        name.quoted(), quoted_name(column.name), label_number(column, i));
    TRY_ASSIGN(const std::optional<std::string> label,
               version_.is_mariadb ? first_cell({assignment, "SELECT @label"}, reader)
                                   : label_in_rows(name, column, i, kLabelRowsMax, reader));
    if (!label) continue;
    if (column.default_value.value == column.labels[i]) column.default_value.value = *label;
    column.labels[i] = *label;
    if (!version_.is_mariadb && label->contains('?')) column.true_labels.push_back(i);
  }
  return {};
}

Result<std::vector<ServerDefinitions::Shown>> ServerDefinitions::show_at(std::span<const QualifiedName> names,
                                                                         LogPosition position) {
  const Place from = place_of(position);
  std::vector<Shown> all(names.size());
  std::vector<QualifiedName> shown_as(names.size());
  // The binlog is read after the definitions: a statement holds its lock on the table until it is logged. A table
  // that turns out to have another name now takes a second round.
  for (int round = 0; round < 2; ++round) {
    for (size_t i = 0; i < names.size(); ++i) {
      const QualifiedName name = descent(names[i], from).name;
      if (name == shown_as[i]) continue;
      TRY_ASSIGN(all[i], show(shown_as[i] = name));
      all[i].statement = {};
    }
    if (const Status read = read_ahead(from); !read.ok()) {
      if (connect::is_transient(read.error())) return read.error();
      return std::vector<Shown>(names.size(),
                                {.doubt = "the later binlog cannot be read: " + read.error().message});
    }
  }
  for (size_t i = 0; i < names.size(); ++i) {
    Descent way = descent(names[i], from);
    if (way.name != shown_as[i]) way.doubt = "the table is being renamed";
    TableChanges undo;
    for (const std::string& column : way.added_columns) undo.dropped_columns.push_back({column});
    if (all[i].definition && !undo.dropped_columns.empty()) {
      Result<TableDefinition> earlier = apply_changes(*all[i].definition, undo, environment());
      if (earlier.ok()) all[i].definition = std::move(*earlier);
      if (!earlier.ok() && way.doubt.empty()) way.doubt = "the table is being altered";
    }
    if (!way.exists || !way.doubt.empty()) all[i] = {.doubt = way.exists ? way.doubt : ""};
  }
  return all;
}

Result<ServerDefinitions::Place> ServerDefinitions::end_of_log() {
  TRY_ASSIGN(const database::Rows status, query(version_.log_status_statement(), 2));
  return status.empty() ? Place() : end_of(status[0]);
}

Status ServerDefinitions::read_ahead(Place from) {
  if (from < read_from_ || from > read_to_) {
    later_.clear();
    read_from_ = read_to_ = from;
  }
  TRY_ASSIGN(const database::Rows files, query("SHOW BINARY LOGS", 2));
  for (const auto& file : files) {
    const Place end = end_of(file);
    if (end <= read_to_) continue;
    std::string name = file[0];
    std::erase_if(name, [](char c) { return c == '\'' || c == '\\'; });
    context_.set_activity("looking for DDL in " + name);
    TRY(connection_->start(
        fmt::format("SHOW BINLOG EVENTS IN '{}' FROM {}", name,
                    end.first == read_to_.first ? std::max<uint64_t>(read_to_.second, 4) : 4)));
    for (bool is_first = true;; is_first = false) {
      const Result<bool> has_event = connection_->next();
      // After a crash, a file of MariaDB can end inside an event.
      const bool may_be_cut = version_.is_mariadb && !is_first && &file != &files.back();
      if (!has_event.ok() && (!may_be_cut || connect::is_transient(has_event.error())))
        return has_event.error();
      if (!has_event.ok() || !*has_event) break;
      const std::span<const database::Cell> event =
          connection_->row();  // file, position, type, server, end, text
      if (event.size() < 6 || !event[2].value_or("").starts_with("Query")) continue;
      const Place place{end.first, parse_integer<uint64_t>(event[1].value_or("")).value_or(0)};
      if (place < end && later_.size() < kLaterDdlMax) note(place, event[5].value_or(""));
    }
    read_to_ = end;
  }
  if (later_.size() >= kLaterDdlMax) return Error(ErrorCode::limit_exceeded, "it has too much DDL");
  return {};
}

void ServerDefinitions::note(Place place, std::string_view info) {
  using Kind = DdlStatement::Kind;
  std::string database;
  if (info.starts_with("use ")) {
    database = DdlTokens(info.substr(4), {}).name();
    // A quoted name can have a semicolon, too.
    info.remove_prefix(std::min(info.size(), info.find("; ", 4 + database.size())));
  }
  const DdlStatement statement = parse_ddl(info, database, {.server = version_});
  if (statement.is_temporary) return;
  const auto add = [&](const QualifiedName& name, LaterDdl ddl) {
    // The text is in the client's character set, which is not shown.
    const bool is_readable = is_utf8(as_bytes(name.text()));
    if (!is_readable) ddl = {};
    ddl.place = place;
    later_.emplace(std::pair(is_readable ? folded(name) : QualifiedName(), later_.size()), std::move(ddl));
  };
  const auto rename = [&](const QualifiedName& from, const QualifiedName& to) {
    if (folded(from) == folded(to)) return;
    add(to, {.kind = LaterDdl::Kind::creates});
    add(from, {.kind = LaterDdl::Kind::renames, .new_name = folded(to)});
  };
  const std::vector<QualifiedName>& names = statement.names;
  if (statement.converted) add(*statement.converted, {});
  if (statement.kind == Kind::create_table || statement.kind == Kind::create_database) {
    // MySQL also logs an IF NOT EXISTS that does nothing. If it creates the table, there are no rows before it.
    if (statement.is_replacing)
      add(names[0],
          {.kind = names[0].table.empty() ? LaterDdl::Kind::drops_database : LaterDdl::Kind::other});
    if (!statement.is_conditional || (version_.is_mariadb && !names[0].table.empty()))
      add(names[0], {.kind = LaterDdl::Kind::creates});
  } else if (statement.kind == Kind::rename_tables) {
    for (size_t i = 0; i + 1 < names.size(); i += 2) rename(names[i], names[i + 1]);
  } else if (statement.kind == Kind::alter_table) {
    LaterDdl ddl;
    if (statement.understood.ok() && statement.changes.only_adds_columns())
      ddl.kind = LaterDdl::Kind::adds_columns;
    for (const ColumnClause& clause : statement.changes.columns) ddl.columns.push_back(clause.column.name);
    add(names[0], std::move(ddl));
    if (names.size() > 1) rename(names[0], names[1]);
  } else if (statement.kind == Kind::drop_tables || statement.kind == Kind::alter_database) {
    for (const QualifiedName& name : names) add(name, {});
  } else if (statement.kind == Kind::drop_database) {
    add(names[0], {.kind = LaterDdl::Kind::drops_database});
  }
}

ServerDefinitions::Descent ServerDefinitions::descent(const QualifiedName& name, Place from) const {
  Descent way{.name = name};
  const auto doubt_at = [&](const LaterDdl& ddl) {
    way.doubt = fmt::format("later DDL has changed the table (at position {} of binlog file {})",
                            ddl.place.second, ddl.place.first);
    return way;
  };

  for (auto any = later_.begin();
       !is_ascii(name.text()) && any != later_.end() && any->first.first == QualifiedName(); ++any) {
    if (any->second.place >= from) return doubt_at(any->second);
  }
  bool is_first = true;
  for (auto next = later_.lower_bound({name, 0}); next != later_.end() && next->first.first == way.name;) {
    const auto& [key, ddl] = *next++;
    if (ddl.place < from) continue;
    if (ddl.kind == LaterDdl::Kind::adds_columns) {
      way.added_columns.insert(way.added_columns.end(), ddl.columns.begin(), ddl.columns.end());
    } else if (ddl.kind == LaterDdl::Kind::renames) {
      way.name = ddl.new_name;
      next = later_.lower_bound({way.name, key.second});
    } else {
      way.exists = !is_first || ddl.kind != LaterDdl::Kind::creates;
      return doubt_at(ddl);
    }
    is_first = false;
  }
  const QualifiedName database{way.name.database};
  for (auto next = later_.lower_bound({database, 0}); next != later_.end() && next->first.first == database;
       ++next) {
    if (next->second.place >= from && next->second.kind == LaterDdl::Kind::drops_database)
      return doubt_at(next->second);
  }
  return way;
}

}  // namespace millrace::connectors::cdc::mysql
