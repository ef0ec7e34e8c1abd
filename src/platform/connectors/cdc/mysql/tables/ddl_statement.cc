// The grammar of statements. Clauses that no record depends on are skipped, but an unknown clause of ALTER TABLE is
// a failure, because it may change columns.
#include <algorithm>

#include "base/strings/text.h"
#include "platform/connectors/cdc/mysql/tables/ddl.h"

namespace millrace::connectors::cdc::mysql {
namespace {

class DdlParser {
 public:
  DdlParser(std::string_view sql, std::string_view database, const DdlDialect& dialect)
      : in_(sql, dialect), database_(database) {}

  DdlStatement parse() && {
    if (in_.accept("SET STATEMENT")) {
      while (!in_.at_end() && !in_.accept("FOR")) in_.skip();
    }
    if (in_.accept("CREATE")) {
      create();
    } else if (in_.accept("ALTER")) {
      alter();
    } else if (in_.accept("DROP")) {
      drop();
    } else if (in_.accept_any({"RENAME TABLE", "RENAME TABLES"})) {
      rename();
    } else if (in_.accept_any({"TRUNCATE TABLE", "TRUNCATE"})) {
      begin(Kind::truncate);
    } else if (!is_harmless()) {
      dml();
    }
    out_.understood = in_.status();
    return std::move(out_);
  }

  /// For an ALTER TABLE that is not understood: its later clauses may rename the table or exchange its rows.
  void find_other_tables(DdlStatement& statement) && {
    statement.moves_rows = true;
    while (!in_.at_end()) {
      if (in_.accept("RENAME")) {
        alter_rename();
        if (out_.names.size() > 1) statement.names = {statement.names[0], out_.names[1]};
      } else if (in_.accept("WITH TABLE")) {
        statement.exchanged = table_name();
      } else {
        in_.skip();
      }
    }
  }

 private:
  using Kind = DdlStatement::Kind;
  static constexpr size_t kClausesMax = 20'000;  // a table has at most 4,096 columns and 128 indexes

  /// Whether the statement changes neither a table's definition nor its rows.
  bool is_harmless() {
    // MariaDB's ANALYZE also runs the statement that follows it.
    if (in_.accept("ANALYZE")) {
      if (in_.accept("FORMAT =")) in_.take();
      return !in_.is("UPDATE") && !in_.is("DELETE") && !in_.is("INSERT") && !in_.is("REPLACE");
    }
    return in_.at_end() || in_.accept_any({"GRANT", "REVOKE", "SET", "RENAME USER", "FLUSH", "OPTIMIZE",
                                           "REPAIR", "CHECK", "INSTALL", "UNINSTALL", "BEGIN", "START",
                                           "COMMIT", "ROLLBACK", "SAVEPOINT", "RELEASE", "XA"});
  }

  QualifiedName table_name() {
    in_.accept(".");
    std::string first = in_.name();
    if (!in_.accept(".")) return {std::string(database_), std::move(first)};
    return {std::move(first), in_.name()};
  }

  void begin(Kind kind) {
    out_.kind = kind;
    out_.names.push_back(table_name());
    skip_wait();
  }

  void skip_wait() {
    if (in_.accept("WAIT")) in_.take();
    in_.accept("NOWAIT");
  }

  bool next_clause() {
    if (++clauses_ > kClausesMax) in_.fail("fewer clauses");
    return in_.accept(",");
  }

  void create() {
    out_.is_replacing = in_.accept("OR REPLACE");
    out_.is_temporary = in_.accept("TEMPORARY");
    if (in_.accept_any({"DATABASE", "SCHEMA"})) return database(Kind::create_database);
    const bool is_sequence = in_.accept("SEQUENCE");
    if (!is_sequence && !in_.accept("TABLE")) return create_index();
    out_.is_conditional = in_.accept("IF NOT EXISTS");
    begin(Kind::create_table);
    if (is_sequence) {
      changes_.is_sequence = true;
      changes_.columns.push_back(
          {.column = {.name = "next_not_cached_value", .type = ColumnType::find("bigint")}});
      return;
    }
    if (in_.accept_any({"LIKE", "( LIKE"})) {
      out_.like = table_name();
      return;
    }
    if (!in_.is("( SELECT") && in_.accept("(")) elements(false);
    while (!in_.at_end() && !out_.has_select) {
      out_.has_select =
          in_.accept_any({"SELECT", "( SELECT", "( ( SELECT", "( WITH", "TABLE", "VALUES", "AS"});
      if (!out_.has_select && !table_option()) in_.skip();
    }
    if (out_.has_select) in_.fail("a table whose columns do not come from a query");
  }

  void create_index() {
    in_.accept_any({"ONLINE", "OFFLINE"});
    IndexClause clause{.index = {.is_unique = in_.accept("UNIQUE")}};
    in_.accept_any({"FULLTEXT", "SPATIAL", "VECTOR"});
    if (!in_.accept("INDEX")) return;
    clause.is_conditional = in_.accept("IF NOT EXISTS");
    clause.index.name = in_.name();
    index_type(clause.index);
    in_.expect("ON");
    begin(Kind::alter_table);
    out_.is_index = true;
    if (out_.is_replacing) changes_.dropped_indexes.push_back({clause.index.name, true});
    index_parts(std::move(clause));
  }

  void database(Kind kind) {
    out_.kind = kind;
    out_.is_conditional = in_.accept_any({"IF NOT EXISTS", "IF EXISTS"});
    const bool has_name = kind != Kind::alter_database ||
                          !(in_.is("DEFAULT") || in_.is("CHARACTER") || in_.is("CHAR") || in_.is("CHARSET") ||
                            in_.is("COLLATE") || in_.is("READ") || in_.is("COMMENT") || in_.is("ENCRYPTION"));
    out_.names.push_back({has_name ? in_.name() : std::string(database_)});
    while (!in_.at_end()) {
      if (!parse_charset(in_, changes_.charset)) in_.skip();
    }
  }

  void drop() {
    out_.is_temporary = in_.accept("TEMPORARY");
    if (in_.accept_any({"DATABASE", "SCHEMA"})) return database(Kind::drop_database);
    if (in_.accept_any({"TABLE", "TABLES", "SEQUENCE"})) {
      out_.is_conditional = in_.accept("IF EXISTS");
      do begin(Kind::drop_tables);
      while (in_.accept(","));
    } else if (in_.accept_any({"INDEX", "ONLINE INDEX", "OFFLINE INDEX"})) {
      changes_.dropped_indexes.push_back(drop_clause());
      in_.expect("ON");
      begin(Kind::alter_table);
      out_.is_index = true;
    }
  }

  void rename() {
    out_.is_conditional = in_.accept("IF EXISTS");
    do {
      const std::string_view pair = in_.peek().rest;
      begin(Kind::rename_tables);
      in_.expect("TO");
      out_.names.push_back(table_name());
      out_.renames.emplace_back(trim(pair.substr(0, pair.size() - in_.peek().rest.size())));
    } while (in_.accept(","));
  }

  void dml() {
    if (in_.accept_any({"SELECT", "DO", "CALL"})) return begin(Kind::call);
    if (in_.accept("WITH")) {
      while (!in_.at_end() && !in_.is("UPDATE") && !in_.is("DELETE")) in_.skip();
    }
    if (in_.accept("LOAD")) {
      while (!in_.at_end() && !in_.accept("INTO TABLE")) in_.take();
      if (!in_.at_end()) begin(Kind::dml);
      return;
    }
    const bool has_one_target = in_.accept_any({"INSERT", "REPLACE"});
    if (!has_one_target && !in_.accept_any({"UPDATE", "DELETE"})) {
      out_.kind = Kind::unknown;
      return;
    }
    while (in_.accept_any(
        {"LOW_PRIORITY", "HIGH_PRIORITY", "DELAYED", "QUICK", "IGNORE", "INTO", "HISTORY", "FROM"})) {
    }
    if (has_one_target) return begin(Kind::dml);
    // Any table of a join may be written. A name of a table follows one of these tokens.
    for (bool is_table = true; !in_.at_end() && !in_.is("SET") && !in_.is("WHERE") && !in_.is("ORDER");) {
      if (in_.is("( SELECT")) {
        in_.skip();
        is_table = false;
      } else if (in_.accept_any({",", "(", "JOIN", "STRAIGHT_JOIN", "FROM", "USING"})) {
        is_table = true;
      } else if (std::exchange(is_table, false) && in_.peek().kind <= DdlToken::Kind::quoted) {
        QualifiedName name{std::string(database_), in_.name()};
        if (!in_.accept(". *") && in_.accept(".")) name = {name.table, in_.name()};
        out_.names.push_back(std::move(name));
      } else {
        in_.take();
      }
    }
    out_.kind = Kind::dml;
  }

  /// After the opening parenthesis.
  void elements(bool is_conditional) {
    do element(is_conditional);
    while (next_clause());
    in_.expect(")");
  }

  void element(bool is_conditional) {
    if (!constraint()) column("", is_conditional);
  }

  void column(std::optional<std::string> replaces, bool is_conditional) {
    ColumnClause clause = parse_column(in_);
    clause.replaces = replaces.value_or(clause.column.name);
    clause.is_conditional = is_conditional;
    const std::vector<IndexDefinition::Part> parts{{clause.column.name}};
    if (clause.is_primary) changes_.indexes.push_back({{"PRIMARY", parts, true}, is_conditional});
    if (clause.is_unique && !(clause.is_primary && in_.dialect().server.is_mariadb))
      changes_.indexes.push_back({{"", parts, true}, is_conditional});
    if (clause.is_versioned) changes_.is_versioned = true;
    if (clause.reference) changes_.foreign_keys.push_back(*clause.reference);
    changes_.columns.push_back(std::move(clause));
  }

  /// False if a column comes next.
  bool constraint() {
    IndexClause clause;
    IndexDefinition& index = clause.index;
    if (in_.accept("CONSTRAINT")) {
      clause.is_conditional = in_.accept("IF NOT EXISTS");
      if (!in_.is("PRIMARY") && !in_.is("UNIQUE") && !in_.is("FOREIGN") && !in_.is("CHECK"))
        index.name = in_.name();
    }
    std::string constraint_name = index.name;
    if (in_.accept("REFERENCES")) {  // in TableDefinition::text()
      changes_.foreign_keys.emplace_back(parse_reference(in_)).name = constraint_name;
      return true;
    }
    if (in_.accept_any({"CHECK", "PERIOD FOR SYSTEM_TIME"})) {
      in_.skip_item();
      return true;
    }
    if (in_.accept_any({"PERIOD FOR", "PERIOD IF NOT EXISTS FOR"})) {
      in_.name();
      for (const std::string_view before : {"(", ","}) {
        in_.expect(before);
        changes_.period_columns.push_back(in_.name());
      }
      in_.expect(")");
      return true;
    }
    const bool is_primary = in_.accept("PRIMARY KEY");
    index.is_unique = is_primary || in_.accept("UNIQUE");
    index.is_implied = in_.accept("FOREIGN KEY");
    const bool is_special = in_.accept_any({"FULLTEXT", "SPATIAL", "VECTOR INDEX", "VECTOR KEY"});
    if (!in_.accept_any({"INDEX", "KEY"}) && !index.is_unique && !index.is_implied && !is_special)
      return false;
    clause.is_conditional |= in_.accept("IF NOT EXISTS");
    if (!in_.is("(") && !in_.is("USING")) {
      std::string name = in_.name();
      if (!index.is_implied || index.name.empty()) index.name = std::move(name);
    }
    if (is_primary) index.name = "PRIMARY";
    index_type(index);
    if (in_.dialect().server.is_mariadb) constraint_name = index.name;
    index_parts(std::move(clause));
    if (in_.accept("REFERENCES"))
      changes_.foreign_keys.emplace_back(parse_reference(in_)).name = constraint_name;
    in_.skip_item();
    return true;
  }

  bool index_type(IndexDefinition& index) {
    if (!in_.accept_any({"USING", "TYPE"})) return false;
    index.is_hash = same_name(in_.name(), "HASH");
    return true;
  }

  void index_parts(IndexClause clause) {
    in_.expect("(");
    do {
      IndexDefinition::Part part;
      if (!in_.is("(")) {
        part.column = in_.name();
        if (in_.accept("(")) {
          part.prefix = in_.integer();
          in_.expect(")");
        }
      }
      part.is_descending = in_.accept("DESC");
      // The other columns alone do not identify a row.
      if (in_.is("WITHOUT OVERLAPS")) {
        clause.index.is_unique = false;
        part.column.clear();
      }
      in_.skip_item();
      clause.index.parts.push_back(std::move(part));
    } while (next_clause());
    in_.expect(")");
    while (!in_.at_item_end() && !in_.is("REFERENCES")) {
      if (!index_type(clause.index)) in_.skip();
    }
    changes_.indexes.push_back(std::move(clause));
  }

  bool table_option() {
    if (in_.accept("WITH SYSTEM VERSIONING")) {
      changes_.is_versioned = true;
    } else if (in_.accept_any({"SEQUENCE =", "SEQUENCE"})) {
      changes_.is_sequence = in_.take().text == "1";
    } else {
      return parse_charset(in_, changes_.charset);
    }
    return true;
  }

  DropClause drop_clause() {
    const bool is_conditional = in_.accept("IF EXISTS");
    return {in_.name(), is_conditional};
  }

  void alter() {
    if (in_.accept_any({"DATABASE", "SCHEMA"})) return database(Kind::alter_database);
    // IGNORE deletes the rows that the new definition does not admit.
    do out_.moves_rows |= in_.is("IGNORE");
    while (in_.accept_any({"ONLINE", "OFFLINE", "IGNORE"}));
    if (!in_.accept("TABLE")) return;
    out_.is_conditional = in_.accept("IF EXISTS");
    begin(Kind::alter_table);
    do {
      if (partitioning()) return;
      alter_clause();
    } while (next_clause());
    if (!partitioning() && !in_.at_end()) in_.fail("the end of a clause");
  }

  /// These clauses are the last of their statement, and have commas of their own.
  bool partitioning() {
    if (in_.accept("CONVERT PARTITION")) {
      in_.name();
      in_.expect("TO TABLE");
      out_.converted = table_name();
    } else if (in_.accept("CONVERT TABLE")) {
      out_.converted = table_name();
    } else if (in_.accept("EXCHANGE PARTITION")) {
      in_.name();
      in_.expect("WITH TABLE");
      out_.exchanged = table_name();
    } else if (in_.accept("REORGANIZE")) {
      // The server deletes the rows whose values the new lists lack.
      for (; !in_.at_end(); in_.take()) out_.moves_rows |= in_.is("VALUES IN");
      return true;
    } else if (!in_.accept_any({"DROP PARTITION", "TRUNCATE PARTITION", "DISCARD", "IMPORT"})) {
      return in_.accept_any({"PARTITION BY", "REMOVE PARTITIONING", "ADD PARTITION", "COALESCE", "ANALYZE",
                             "CHECK PARTITION", "OPTIMIZE", "REBUILD", "REPAIR", "UPGRADE PARTITIONING"});
    }
    out_.moves_rows = true;
    return true;
  }

  void alter_clause() {
    if (in_.accept("ADD SYSTEM VERSIONING")) {
      changes_.is_versioned = true;
    } else if (in_.accept("ADD")) {
      in_.accept("COLUMN");
      const bool is_conditional = in_.accept("IF NOT EXISTS");
      in_.accept("(") ? elements(is_conditional) : element(is_conditional);
    } else if (in_.accept_any({"CHANGE COLUMN", "CHANGE"})) {
      const DropClause old = drop_clause();
      column(old.name, old.is_conditional);
    } else if (in_.accept_any({"MODIFY COLUMN", "MODIFY"})) {
      column(std::nullopt, in_.accept("IF EXISTS"));
    } else if (in_.accept("DROP")) {
      alter_drop();
    } else if (in_.accept("RENAME")) {
      alter_rename();
    } else if (in_.accept_any({"ALTER INDEX", "ALTER KEY", "ALTER CHECK", "ALTER CONSTRAINT"})) {
      in_.skip_item();
    } else if (in_.accept_any({"ALTER COLUMN", "ALTER"})) {
      alter_column();
    } else if (in_.accept("CONVERT TO")) {
      while (parse_charset(in_, changes_.converted_to)) {
      }
    } else if (in_.accept("ORDER BY")) {
      while (!in_.at_end()) in_.skip();
    } else {
      alter_options();
    }
  }

  void alter_drop() {
    if (in_.accept("SYSTEM VERSIONING")) {
      changes_.is_versioned = false;
    } else if (in_.accept_any({"PRIMARY KEY", "CONSTRAINT PRIMARY KEY"})) {
      changes_.dropped_indexes.push_back({"PRIMARY"});
    } else if (in_.accept_any({"INDEX", "KEY"})) {
      changes_.dropped_indexes.push_back(drop_clause());
    } else if (in_.accept("CONSTRAINT")) {
      changes_.dropped_indexes.push_back({drop_clause().name, true});
      changes_.dropped_foreign_keys.push_back(changes_.dropped_indexes.back().name);
    } else if (in_.accept("FOREIGN KEY")) {
      changes_.dropped_foreign_keys.push_back(drop_clause().name);
    } else if (in_.accept_any({"CHECK", "PERIOD FOR", "PERIOD IF EXISTS FOR"})) {
      drop_clause();
    } else {
      in_.accept("COLUMN");
      changes_.dropped_columns.push_back(drop_clause());
      in_.accept_any({"RESTRICT", "CASCADE"});
    }
  }

  void alter_rename() {
    const bool is_column = in_.accept("COLUMN");
    if (!is_column && !in_.accept_any({"INDEX", "KEY"})) {
      in_.accept_any({"TO", "AS", "="});
      out_.names.resize(1);
      out_.names.push_back(table_name());
      return;
    }
    const DropClause old = drop_clause();
    in_.expect("TO");
    if (is_column) {
      changes_.edits.push_back(
          {.column = old.name, .name = in_.name(), .is_conditional = old.is_conditional});
    } else {
      changes_.renamed_indexes.emplace_back(old.name, in_.name());
    }
  }

  void alter_column() {
    const DropClause target = drop_clause();
    ColumnEdit edit{.column = target.name, .is_conditional = target.is_conditional};
    if (in_.accept("SET DEFAULT")) {
      edit.default_value = parse_default(in_);
    } else if (in_.accept("DROP DEFAULT")) {
      edit.default_value = ColumnDefault();
    } else {
      edit.is_invisible = in_.accept("SET INVISIBLE");
      if (!*edit.is_invisible) in_.expect("SET VISIBLE");
    }
    changes_.edits.push_back(std::move(edit));
  }

  void alter_options() {
    while (!in_.at_item_end() && !in_.is("PARTITION BY") && !in_.is("REMOVE PARTITIONING")) {
      if (table_option() ||
          in_.accept_any({"DEFAULT", "FORCE", "ENABLE KEYS", "DISABLE KEYS", "WITH VALIDATION",
                          "WITHOUT VALIDATION", "SECONDARY_LOAD", "SECONDARY_UNLOAD"}))
        continue;
      out_.moves_rows |= in_.is("ENGINE BLACKHOLE") || in_.is("ENGINE = BLACKHOLE") || in_.is("UNION");
      // NAME [=] VALUE. Without the sign, a value is a literal, unless the name is one of these.
      const bool takes_word =
          in_.accept_any({"ENGINE", "ALGORITHM", "LOCK", "ROW_FORMAT", "TABLESPACE", "STORAGE",
                          "INSERT_METHOD", "UNION", "PACK_KEYS", "SECONDARY_ENGINE", "DATA DIRECTORY",
                          "INDEX DIRECTORY", "STATS_PERSISTENT", "STATS_AUTO_RECALC", "STATS_SAMPLE_PAGES"});
      if (!takes_word) in_.name();
      const DdlToken::Kind value = in_.peek().kind;
      if (!in_.accept("=") && !takes_word && value != DdlToken::Kind::number &&
          value != DdlToken::Kind::string)
        in_.fail("a known clause");
      in_.skip();
    }
  }

  DdlTokens in_;
  std::string_view database_;
  DdlStatement out_;
  TableChanges& changes_ = out_.changes;
  size_t clauses_ = 0;
};

}  // namespace

DdlStatement parse_ddl(std::string_view sql, std::string_view database, const DdlDialect& dialect) {
  DdlStatement statement = DdlParser(sql, database, dialect).parse();
  if (statement.kind == DdlStatement::Kind::alter_table && !statement.understood.ok())
    DdlParser(sql, database, dialect).find_other_tables(statement);
  return statement;
}

bool TableChanges::only_adds_columns() const {
  return std::ranges::all_of(columns,
                             [](const ColumnClause& c) { return c.replaces.empty() && !c.is_conditional; }) &&
         std::ranges::none_of(indexes, [](const IndexClause& c) { return c.index.is_unique; }) &&
         edits.empty() && dropped_columns.empty() && dropped_indexes.empty() && renamed_indexes.empty() &&
         dropped_foreign_keys.empty() && period_columns.empty() && charset.empty() && converted_to.empty() &&
         !is_versioned && !is_sequence;
}

}  // namespace millrace::connectors::cdc::mysql
