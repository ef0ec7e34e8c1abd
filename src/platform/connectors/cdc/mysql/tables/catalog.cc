#include "platform/connectors/cdc/mysql/tables/catalog.h"

#include <fmt/format.h>

#include "base/binary/short_bytes.h"
#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "platform/connectors/cdc/mysql/tables/followed_tables.h"
#include "platform/connectors/cdc/mysql/tables/hidden_labels.h"
#include "platform/connectors/cdc/mysql/tables/key_scan.h"
#include "platform/connectors/cdc/mysql/tables/schema_changes.h"
#include "platform/connectors/cdc/mysql/tables/vacated_names.h"

namespace millrace::connectors::cdc::mysql {
namespace {

class FollowingCatalog final : public Catalog {
 public:
  FollowingCatalog(const service::Options& options, connect::SourceContext& context, Events& events,
                   std::unique_ptr<ServerDefinitions> server)
      : context_(context),
        events_(events),
        server_(std::move(server)),
        tables_(context, events, *server_, options.text("snapshot.mode").ends_with("recovery")),
        vacated_(context, events.prefix(), "vacated"),
        vacated_columns_(context, events.prefix(), "vacated_columns"),
        modes_{events, server_->charsets(), options.text("bigint.unsigned.handling.mode") == "precise"} {
    if (options.flag("include.schema.changes")) changes_.emplace(options, events, context);
  }

  Status load(LogPosition start, const CatalogState& stored) override { return tables_.load(start, stored); }
  bool has_unconfirmed_rows(LogPosition at) const override { return tables_.has_unconfirmed_rows(at); }
  int64_t version() const override { return history_.version(); }
  Status save() override {
    truncated_.erase(truncated_.begin(), truncated_.begin() + static_cast<ptrdiff_t>(truncated_earlier_));
    truncated_earlier_ = truncated_.size();
    TRY(vacated_.save());
    TRY(vacated_columns_.save());
    return history_.save();
  }
  Status prune(int64_t version) override {
    history_.prune(version);
    return {};
  }

  Result<StatementEffect> apply(const LoggedStatement& logged, const SourceOf& source_of) override {
    using Kind = DdlStatement::Kind;
    std::string sql(logged.sql);
    if (const std::string_view charset = charset_of_collation(logged.client_collation);
        !charset.empty() && !is_ascii(sql)) {
      TRY_ASSIGN(sql, server_->charsets().to_utf8(charset, sql));
    }
    const DdlDialect dialect{server_->version(), logged.sql_mode,
                             logged.explicit_defaults_for_timestamp.value_or(true)};
    DdlStatement statement = parse_ddl(sql, logged.database, dialect);
    for (QualifiedName& name : statement.names) name = server_->folded(std::move(name));
    if (statement.kind == Kind::unknown) return StatementEffect{StatementEffect::Kind::unknown};
    if (statement.kind == Kind::other || statement.is_temporary) return StatementEffect();
    // A temporary table hides the table of the same name from its session.
    if (logged.is_session_specific &&
        (statement.kind == Kind::alter_table || statement.kind == Kind::truncate) &&
        !lower_case(sql).contains("connection_id"))
      return StatementEffect();
    if (statement.kind == Kind::dml || statement.kind == Kind::call || statement.has_select) {
      TRY_ASSIGN(const std::string table, table_hit_by(statement));
      if (!table.empty()) return StatementEffect{StatementEffect::Kind::dml, table};
      if (!statement.has_select) return StatementEffect();
    }

    const Running running{logged, statement, dialect, trim(sql), source_of};
    if (statement.kind == Kind::truncate) {
      TRY(truncate(running));
      return StatementEffect{StatementEffect::Kind::truncate, statement.names[0].text()};
    }
    history_.advance();
    TRY(change_definitions(running));
    TRY(tables_.fetch_parents(logged.end));
    return StatementEffect{StatementEffect::Kind::ddl};
  }

  bool needs_rows(const QualifiedName& name) override {
    return events_.captures(table_name(name)) || tables_.parents().contains(server_->folded(name));
  }

  Result<std::shared_ptr<const PreparedTable>> find(const TableMap& map, LogPosition at,
                                                    bool is_fresh) override {
    const QualifiedName name = server_->folded({std::string(map.database), std::string(map.table)});
    if ((!tables_.captures(name) && !tables_.parents().contains(name)) || tables_.is_sequence(name))
      return std::shared_ptr<const PreparedTable>();
    const Result<MappedTable> mapped = MappedTable::read(map, server_->version(), server_->charsets());
    if (!mapped.ok()) return Error(mapped.code(), fmt::format("{}: {}", name.text(), mapped.error().message));
    if (!tables_.captures(name)) {
      const std::optional<TableDefinition> followed = tables_.known(name);
      const TableDefinition* fitting = followed && !mapped->difference(*followed) ? &*followed : nullptr;
      return with_cascades(prepare_parent(table_name(name), fitting, map.columns.size()), fitting);
    }
    TRY_ASSIGN(TableDefinition definition, tables_.definition_for(name, *mapped, map.table_id, at, is_fresh));
    if (definition.is_sequence) return std::shared_ptr<const PreparedTable>();
    mapped->correct(definition);
    TRY_ASSIGN(PreparedTable prepared, prepare_table(table_name(name), definition, modes_));
    if (!mapped->is_full()) labels_.attach(name, definition, prepared);
    while (prepared.columns.size() < map.columns.size()) prepared.columns.push_back({.name = "DB_ROW_HASH"});
    return with_cascades(std::move(prepared), &definition);
  }

  void begin_rows(LogPosition at) override { labels_.set_position(at); }
  Status compare_with_server(LogPosition at) override { return tables_.compare_with_server(at); }

  std::string cascade_warning() override {
    if (tables_.parents().empty()) return "";
    const auto& [parent, reach] = *tables_.parents().begin();
    const bool deletes = !reach.by_delete.empty();
    return fmt::format(
        "{} in {} will stop the task, because the binary log lacks the rows that a foreign key then changes "
        "in {} (see cascade.handling.mode)",
        deletes ? "a delete" : "a change of the key", parent.text(),
        (deletes ? reach.by_delete : reach.by_update).front().text());
  }

  Result<std::vector<TableOutline>> outlines(const std::function<bool(const TableName&)>& wanted) override {
    TRY_ASSIGN(const std::vector<QualifiedName> present, server_->list());
    std::vector<TableOutline> found;
    for (const QualifiedName& name : present) {
      if (!tables_.captures(name) || !wanted(table_name(name))) continue;
      TRY_ASSIGN(const ServerDefinitions::Shown shown, server_->show_printed(name));
      if (!shown.definition || shown.definition->is_sequence) continue;
      found.push_back({.name = table_name(name), .key = shown.definition->key_columns()});
      for (const ColumnDefinition& column : shown.definition->columns)
        found.back().columns.push_back({column.name});
    }
    return found;
  }

  /// Those at the stream's position, so a new table is not listed before its CREATE TABLE has been read.
  Result<std::vector<TableName>> tables() override {
    std::vector<TableName> names;
    for (const QualifiedName& name : tables_.captured()) names.push_back(table_name(name));
    return names;
  }

  Result<std::unique_ptr<TableScan>> scan(database::Connection& reader, const TableName& table) override {
    const QualifiedName name{table.catalog, table.name};
    // The lock that this takes keeps the definition as it is until the transaction ends.
    const Status locked = reader.execute(fmt::format("SELECT 1 FROM {} LIMIT 0", name.quoted()));
    if (!locked.ok() && connect::is_transient(locked.error())) return locked.error();
    if (!locked.ok()) {
      // The code of a missing database is also that of a syntax error.
      TRY_ASSIGN(const ServerDefinitions::Shown database, server_->show({name.database}));
      if (locked.code() == ErrorCode::not_found || !database.definition) return std::unique_ptr<TableScan>();
      return locked.error();
    }
    TRY_ASSIGN(const database::Rows text, reader.query("SHOW CREATE TABLE " + name.quoted(), 2));
    // An incremental snapshot asks for each chunk.
    const std::string identity =
        fmt::format("{} {} {}", name.quoted(), version(), text.empty() ? "" : text[0][1]);
    if (identity != scanned_) {
      TRY_ASSIGN(last_scan_, new_scan(reader, name));
      scanned_ = identity;
    }
    return std::unique_ptr<TableScan>(last_scan_ ? std::make_unique<KeyScan>(*last_scan_) : nullptr);
  }

  Status announce_snapshot(const SourceOf& source_of) override {
    return changes_ ? changes_->emit_all(*server_, source_of) : Status();
  }

 private:
  struct Running {
    const LoggedStatement& logged;
    const DdlStatement& statement;
    const DdlDialect& dialect;
    std::string_view sql;
    const SourceOf& source_of;
  };

  std::shared_ptr<const PreparedTable> with_cascades(PreparedTable table, const TableDefinition* definition) {
    const auto& parents = tables_.parents();
    if (const auto reach = parents.find({table.name.catalog, table.name.name}); reach != parents.end())
      watch_cascades(table, definition, reach->second);
    return std::make_shared<const PreparedTable>(std::move(table));
  }

  Result<std::optional<KeyScan>> new_scan(database::Connection& reader, const QualifiedName& name) {
    TRY_ASSIGN(const ServerDefinitions::Shown shown, server_->show(name, &reader));
    if (!shown.doubt.empty())
      return Error(ErrorCode::invalid_config, fmt::format("{}: {}", name.text(), shown.doubt));
    if (!shown.definition || shown.definition->is_sequence) return std::optional<KeyScan>();
    if (shown.definition->is_versioned_by_transaction()) return versioned_by_transaction(name.text());
    // The stream's definition has what the server forgets, such as BOOLEAN.
    const std::optional<TableDefinition> followed = tables_.known(name);
    const bool is_same = followed && followed->essence() == shown.definition->essence();
    if (followed && !is_same)
      context_.trace().info("reads {} as {}; the stream is at {}", name.text(), shown.definition->text(),
                            followed->text());
    TRY_ASSIGN(PreparedTable prepared,
               prepare_table(table_name(name), is_same ? *followed : *shown.definition, modes_));
    KeyScan scan(std::make_shared<const PreparedTable>(std::move(prepared)), *shown.definition);
    TRY(scan.read_key_types(reader));
    TRY_ASSIGN(const std::string rows,
               server_->evaluate(fmt::format(
                   "table_rows FROM information_schema.tables WHERE table_schema = _utf8mb4 {} AND "
                   "table_name = _utf8mb4 {}",
                   hex_literal(name.database), hex_literal(name.table))));
    scan.estimated_rows = parse_integer(rows, 0).value_or(0);
    return std::optional(std::move(scan));
  }

  /// Empty if there is none. A function, a view and a trigger are taken to write the tables of their own database.
  Result<std::string> table_hit_by(const DdlStatement& statement) {
    for (const QualifiedName& name : statement.names) {
      if (tables_.captured().contains(name) &&
          tables_.known(name).value_or(TableDefinition()).is_versioned_by_transaction())
        return versioned_by_transaction(name.text());
      if (tables_.captured().contains(name) || (statement.has_select && tables_.captures(name)))
        return name.text();
      if (tables_.parents().contains(name)) return "a table with a foreign key to " + name.text();
      const QualifiedName* near = tables_.captured_in(name.database);
      if (near == nullptr || statement.has_select) continue;
      TRY_ASSIGN(const bool leads_on,
                 statement.kind == DdlStatement::Kind::call ? true : server_->is_view_or_has_trigger(name));
      if (leads_on) return fmt::format("{} (through {})", near->text(), name.text());
    }
    return std::string();
  }

  Status truncate(const Running& running) {
    const QualifiedName& name = running.statement.names[0];
    if (!tables_.captured().contains(name)) return {};
    // The record has no row, but its schema has the columns.
    TRY(complete(running, name));
    if (!tables_.known(name)) return events_.lost_rows(table_name(name));
    TRY_ASSIGN(const PreparedTable prepared, prepare_table(table_name(name), *tables_.known(name), modes_));
    Arena& arena = events_.arena();
    truncated_.push_back(prepared.table);
    return events_.truncate(*prepared.table, running.source_of(arena.string(name.database).as_string(),
                                                               arena.string(name.table).as_string()));
  }

  void announce(const Running& running, SchemaChange change) {
    if (!changes_ || !changes_->admits(change.name)) return;
    const std::optional<TableDefinition> definition =
        change.type.empty() ? std::nullopt : tables_.known(change.name);
    change.definition = definition ? &*definition : nullptr;
    if (change.ddl.empty() && may_show(running.statement)) change.ddl = running.sql;
    changes_->emit(change, running.source_of);
  }
  bool may_show(const DdlStatement& statement) {
    using enum DdlStatement::Kind;
    if (statement.kind != create_table && statement.kind != alter_table) return true;
    const QualifiedName& name =
        statement.kind == create_table ? statement.names.front() : statement.names.back();
    const std::optional<TableDefinition> definition = tables_.known(name);
    return changes_->may_show_ddl(name, definition ? &*definition : nullptr);
  }

  /// For CREATE TABLE. MariaDB also marks each OR REPLACE that drops a table as specific to its session. Such a statement
  /// copies a temporary table only if the server has written it, which its layout shows.
  static bool copies_temporary_table(const Running& running) {
    return running.logged.is_session_specific && (!running.statement.is_replacing || may_be_printed(running));
  }
  /// Whether the statement has the layout of SHOW CREATE TABLE, as those that the server writes itself have.
  static bool may_be_printed(const Running& running) { return running.sql.contains("` (\n  `"); }

  /// Nothing if the statement is not understood or does not fit.
  Result<std::optional<TableDefinition>> changed(const Running& running, const TableDefinition& table) {
    const QualifiedName& name = running.statement.names[0];
    DdlEnvironment environment = server_->environment();
    environment.dialect = running.dialect;
    environment.table = name.table;
    environment.has_true_labels = !server_->version().is_mariadb && !may_be_printed(running);
    environment.database_charset = [&]() -> Result<std::string> {
      // MariaDB leaves the character set out of the statement that it writes for LIKE.
      if (copies_temporary_table(running))
        return Error(ErrorCode::parse_error, "the table may have the character set of a temporary one");
      if (tables_.captures(name)) TRY(tables_.fetch_if_missing({name.database}, running.logged.end));
      if (std::string charset = history_.find({name.database}); !charset.empty()) return charset;
      return Error(ErrorCode::parse_error, "the database's character set is not known");
    };
    environment.storable = [&](std::string_view charset, std::string_view text) {
      return server_->evaluate(
          fmt::format("CONVERT(CONVERT(_utf8mb4 {} USING {}) USING utf8mb4)", hex_literal(text), charset));
    };
    environment.to_utc = [&](const std::string& local) {
      const std::string_view zone = running.logged.time_zone;
      return server_->evaluate(
          fmt::format("CONVERT_TZ(_latin1 {}, {}, '+00:00')", hex_literal(local),
                      zone.empty() ? "@@global.time_zone" : "_latin1 " + hex_literal(zone)));
    };
    Result<TableDefinition> result = running.statement.understood.ok()
                                         ? apply_changes(table, running.statement.changes, environment)
                                         : running.statement.understood.error();
    if (result.ok()) return std::optional(std::move(*result));
    if (connect::is_transient(result.error())) return result.error();
    if (tables_.captures(name))
      context_.trace().warn(
          "cannot follow DDL for {} that ends at {}:{}, so its definition is read from the server: {}",
          name.text(), running.logged.end.file, running.logged.end.position, result.error().message);
    return std::optional<TableDefinition>();
  }

  /// For a table that exists after the statement.
  Status complete(const Running& running, const QualifiedName& name) {
    return tables_.captures(name) ? tables_.fetch_if_missing(name, running.logged.end) : Status();
  }

  /// The table no longer has this name.
  void vacate(const QualifiedName& name) {
    if (tables_.captured().contains(name) && !tables_.is_sequence(name) && is_utf8(as_bytes(name.text())))
      vacated_.add(name.text(), version());
    tables_.set(name, std::nullopt);
  }
  /// Another table has the captured name now.
  Status occupy(const QualifiedName& name) {
    return vacated_.take(name.text(), version()) ? events_.lost_rows(table_name(name)) : Status();
  }
  /// A table that may have rows now has this name. It is read even if it is the copy of gh-ost or
  /// pt-online-schema-change, because nothing shows that it has the same rows.
  Status note_arrival(const QualifiedName& name) {
    if (!tables_.captures(name)) return {};
    TRY(occupy(name));
    return events_.joined(table_name(name));
  }
  /// IF EXISTS is also logged if there is no such table. A rename to a name in use would have failed.
  bool is_void_rename(const Running& running, const QualifiedName& from, const QualifiedName& to) const {
    return running.statement.is_conditional && from != to &&
           (tables_.captured().contains(to) || !history_.find(to).empty());
  }

  Status rename(const QualifiedName& from, const QualifiedName& to) {
    if (from == to) return {};
    std::optional<TableDefinition> definition = tables_.prepare_rename(from, to);
    if (definition && tables_.captured().contains(from) && tables_.captures(to)) {
      for (const ColumnDefinition& column : definition->columns)
        TRY(events_.renamed(table_name(from), column.name, table_name(to), column.name));
    }
    vacate(from);
    tables_.set(to, std::move(definition));
    return note_arrival(to);
  }

  Status change_definitions(const Running& running) {
    const DdlStatement::Kind kind = running.statement.kind;
    if (kind == DdlStatement::Kind::create_table) return create_table(running);
    if (kind == DdlStatement::Kind::alter_table) return alter_table(running);
    if (kind == DdlStatement::Kind::rename_tables) return rename_tables(running);
    if (kind == DdlStatement::Kind::drop_tables) return drop_tables(running);
    return change_database(running);
  }

  Status create_table(const Running& running) {
    const DdlStatement& statement = running.statement;
    const QualifiedName& name = statement.names[0];
    const bool is_new = !statement.is_conditional || !tables_.captured().contains(name);
    // MySQL also logs IF NOT EXISTS for a table that exists, with columns that it need not have. Far from the captured
    // tables, it is not known which exist.
    if (!is_new) TRY(complete(running, name));
    if (statement.is_replacing) vacate(name);
    if (!statement.is_conditional ||
        (history_.find(name).empty() &&
         (tables_.captures(name) || tables_.captured_in(name.database) != nullptr))) {
      std::optional<TableDefinition> definition;
      if (statement.like) {
        const QualifiedName model = server_->folded(*statement.like);
        if (tables_.captures(name)) TRY(tables_.fetch_if_missing(model, running.logged.end));
        if (!copies_temporary_table(running)) definition = tables_.known(model);
        if (definition) definition->foreign_keys.clear();
      } else {
        TRY_ASSIGN(definition, changed(running, {}));
      }
      tables_.set(name, definition);
      TRY(complete(running, name));
    }
    if (is_new && tables_.captures(name)) {
      events_.created(table_name(name));
      TRY(occupy(name));
    }
    announce(running, {.name = name, .type = "CREATE"});
    return {};
  }

  Status alter_table(const Running& running) {
    const DdlStatement& statement = running.statement;
    const QualifiedName &name = statement.names[0], &new_name = statement.names.back();
    if (is_void_rename(running, name, new_name)) return {};
    const std::optional<TableDefinition> old = tables_.known(name);
    const bool had_key = old && old->key() != nullptr;
    std::optional<TableDefinition> definition;
    if (old) {
      TRY_ASSIGN(definition, changed(running, *old));
    }
    tables_.set(name, definition, tables_.captured().contains(name));
    tables_.rename_referenced_columns(name, statement.changes);
    for (const auto& [from, to] : renamed_columns(statement.changes)) {
      if (tables_.captures(name)) TRY(events_.renamed(table_name(name), from, table_name(name), to));
    }
    TRY(rename(name, new_name));
    TRY(complete(running, new_name));
    // Records under the former key are not replaced by later ones.
    const std::optional<TableDefinition> now = tables_.known(new_name);
    if (statement.moves_rows || (old && now && !old->has_keys_like(*now)))
      TRY(tables_.note_other_rows(new_name));
    else if (old && tables_.captures(new_name))
      TRY(note_other_values(running, *old, definition));
    if (statement.exchanged) TRY(tables_.note_other_rows(server_->folded(*statement.exchanged)));
    if (statement.converted) {
      const QualifiedName other = server_->folded(*statement.converted);
      vacate(other);
      TRY(complete(running, other));
      if (tables_.captured().contains(other)) TRY(note_arrival(other));
    }
    const bool keeps_key = statement.is_index && had_key == (definition && definition->key() != nullptr);
    announce(running, keeps_key ? SchemaChange{.name = {name.database}}
                                : SchemaChange{.name = new_name, .type = "ALTER"});
    return {};
  }

  /// For an ALTER TABLE that keeps the keys of a captured table. `now` is nothing if the statement could not be followed.
  Status note_other_values(const Running& running, const TableDefinition& old,
                           const std::optional<TableDefinition>& now) {
    const DdlStatement& statement = running.statement;
    const TableName table = table_name(statement.names.back());
    if (!now) return events_.joined(table);  // earlier rows may have had a wrong definition
    const bool is_in_doubt = tables_.was_compared_after(statement.names[0], running.logged.end) &&
                             can_hide_drift(old, statement.changes);
    const bool reuses_name = reuses_column_name(statement, old, *now);
    // Copies need the values under the new name.
    const bool renames = !renamed_columns(statement.changes).empty();
    if (!is_in_doubt && !reuses_name && !renames && !can_change_values(old, statement.changes, *now))
      return {};
    // Without a key, a snapshot would repeat all rows instead of replacing them.
    if (now->key() == nullptr) return events_.lost_rows(table);
    // If unlogged DDL had already moved the key, earlier records have wrong keys.
    if (is_in_doubt && old.columns.size() == now->columns.size() &&
        Drift::between(old, *now).kind == Drift::Kind::key)
      TRY(events_.lost_rows(table));
    return events_.joined(table);
  }

  /// Whether a column gets a name under which earlier records have the values of another one.
  bool reuses_column_name(const DdlStatement& statement, const TableDefinition& old,
                          const TableDefinition& now) {
    const auto full_name = [&](const ColumnDefinition& column) {
      return fmt::format("{}.{}", statement.names.back().text(), lower_case(column.name));
    };
    const auto is_taken = [&](const std::string& from, const std::string& to) {
      return !from.empty() && old.find(to) && old.find(to) != old.find(from);
    };
    bool is_reused = false;
    for (const ColumnClause& clause : statement.changes.columns)
      is_reused |= is_taken(clause.replaces, clause.column.name);
    for (const ColumnEdit& edit : statement.changes.edits)
      is_reused |= edit.name && is_taken(edit.column, *edit.name);
    for (const ColumnDefinition& column : now.columns)
      is_reused |= !old.find(column.name) && vacated_columns_.take(full_name(column), version());
    for (const ColumnDefinition& column : old.columns) {
      if (!now.find(column.name)) vacated_columns_.add(full_name(column), version());
    }
    return is_reused;
  }

  Status rename_tables(const Running& running) {
    const std::vector<QualifiedName>& names = running.statement.names;
    std::set<QualifiedName> targets;
    std::string all;
    for (size_t i = 1; i < names.size(); i += 2) all += (i > 1 ? "," : "") + names[i].table;
    for (size_t i = 0; i + 1 < names.size(); i += 2) {
      if (is_void_rename(running, names[i], names[i + 1])) continue;
      TRY(rename(names[i], names[i + 1]));
      targets.erase(names[i]);
      targets.insert(names[i + 1]);
      announce(running,
               {"RENAME TABLE " + running.statement.renames[i / 2], names[i + 1], "ALTER", nullptr, all});
    }
    for (const QualifiedName& name : targets) TRY(complete(running, name));
    return {};
  }

  Status drop_tables(const Running& running) {
    for (const QualifiedName& name : running.statement.names) {
      vacate(name);
      const std::string ddl =
          (running.statement.is_conditional ? "DROP TABLE IF EXISTS " : "DROP TABLE ") + name.quoted();
      announce(running, {ddl, name, "DROP"});
    }
    return {};
  }

  Status change_database(const Running& running) {
    using Kind = DdlStatement::Kind;
    const DdlStatement& statement = running.statement;
    const QualifiedName& name = statement.names[0];
    if (statement.kind == Kind::drop_database || statement.is_replacing) {
      while (const QualifiedName* table = tables_.captured_in(name.database)) vacate(QualifiedName(*table));
      for (const QualifiedName& other : history_.names()) {
        if (other.database == name.database) tables_.set(other, std::nullopt);
      }
    }
    const bool creates = statement.kind == Kind::create_database;
    if (creates && statement.is_conditional) {
      if (!events_.captures_group(name.database)) {
        announce(running, {.name = name});
        return {};
      }
      TRY(tables_.fetch_if_missing(name, running.logged.end));
    }
    std::string charset = statement.changes.charset;
    if (charset == "default" || (creates && charset.empty()))
      charset = charset_of_collation(running.logged.server_collation);
    if (!statement.understood.ok()) {
      tables_.set(name, std::nullopt);
    } else if (creates ? !statement.is_conditional || history_.find(name).empty()
                       : !statement.changes.charset.empty()) {
      tables_.set(name, TableDefinition{.charset = charset});
    }
    announce(running, {.name = name});
    return {};
  }

  connect::SourceContext& context_;
  Events& events_;
  std::unique_ptr<ServerDefinitions> server_;
  FollowedTables tables_;
  DefinitionHistory& history_ = tables_.history();
  HiddenLabels labels_{*server_};
  VacatedNames vacated_;
  VacatedNames vacated_columns_;
  ColumnModes modes_;
  std::optional<SchemaChanges> changes_;
  std::string scanned_;  // what last_scan_ is for
  std::optional<KeyScan> last_scan_;
  std::vector<std::shared_ptr<const Table>> truncated_;  // records refer to them
  size_t truncated_earlier_ = 0;                         // before the latest save()
};

}  // namespace

Error versioned_by_transaction(std::string_view table) {
  return Error(
      ErrorCode::invalid_config,
      fmt::format("The table {} has system versioning by transaction ids, so MariaDB logs its changes as "
                  "statements, without their rows. Exclude the table, or version it by timestamps.",
                  table));
}

Result<std::unique_ptr<Catalog>> Catalog::open(const service::Options& options,
                                               connect::SourceContext& context, Events& events,
                                               Connect connect) {
  TRY_ASSIGN(std::unique_ptr<ServerDefinitions> server, ServerDefinitions::open(std::move(connect), context));
  return std::unique_ptr<Catalog>(
      std::make_unique<FollowingCatalog>(options, context, events, std::move(server)));
}

}  // namespace millrace::connectors::cdc::mysql
