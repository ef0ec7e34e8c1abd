// The parser of MySQL's DDL and the stored versions of definitions. tests/e2e/cdc/test_mysql_ddl.py compares the parser
// with real servers.
#include "platform/connectors/cdc/mysql/tables/cascades.h"
#include "platform/connectors/cdc/mysql/tables/definition_history.h"
#include "platform/connectors/cdc/mysql/tables/drift.h"
#include "platform/connectors/cdc/mysql/tables/key_scan.h"
#include "platform/connectors/cdc/mysql/tables/table_map.h"
#include "platform/connectors/cdc/mysql/tables/vacated_names.h"
#include "support/catch.h"
#include "support/connect_context.h"

namespace millrace::connectors::cdc::mysql {
namespace {

constexpr DdlDialect kMariadbDialect{{true, 101119}}, kMysqlDialect{{false, 90600}};

DdlEnvironment environment_of(DdlDialect dialect) {
  return {.dialect = dialect,
          .table = "t",
          .database_charset = [] { return Result<std::string>("utf8mb4"); },
          .to_utf8 = [](std::string_view,
                        std::string_view bytes) { return Result<std::string>(std::string(bytes)); }};
}

Result<TableDefinition> table_after(std::initializer_list<std::string_view> statements,
                                    DdlDialect dialect = kMariadbDialect) {
  TableDefinition table;
  for (const std::string_view sql : statements) {
    const DdlStatement statement = parse_ddl(sql, "d", dialect);
    TRY(statement.understood);
    TRY_ASSIGN(table, apply_changes(table, statement.changes, environment_of(dialect)));
    const Result<TableDefinition> stored =
        parse_definition("CREATE TABLE t " + table.text(), environment_of({dialect.server}));
    CHECK((stored.ok() && *stored == table));
  }
  return table;
}

std::string text_after(std::initializer_list<std::string_view> statements,
                       DdlDialect dialect = kMariadbDialect) {
  const Result<TableDefinition> table = table_after(statements, dialect);
  if (!table.ok()) return table.error().message;
  std::string text = table->text();
  std::erase(text, '`');
  return text.substr(1, text.rfind(") CHARSET=") - 1);
}

std::string names_in(std::string_view sql, DdlStatement::Kind kind) {
  const DdlStatement statement = parse_ddl(sql, "d", kMariadbDialect);
  CHECK(statement.kind == kind);
  std::string names;
  for (const QualifiedName& name : statement.names) names += (names.empty() ? "" : " ") + name.text();
  return names;
}

TEST_CASE("MySQL DDL: the clauses of one ALTER name the old columns") {
  CHECK(text_after({"create table t (a int not null, b int, c int, unique (a))",
                    "alter table t change a b int not null, change b a bigint, add e int after a, drop c, "
                    "add c date first"}) == "c date, b int NOT NULL, a bigint, e int, UNIQUE a (b)");
  CHECK(text_after({"create table t (a int)", "alter table t drop b"}) == "there is no column `b`");
  CHECK(text_after({"create table t (a int)", "alter table t shuffle columns"}) ==
        "expected a known clause at columns");
}

TEST_CASE("MySQL DDL: names of columns have no case") {
  CHECK(same_name("ŁÓDŹ_ČĀЁ", "łódź_čāё"));
  CHECK_FALSE(same_name("ł", "ń"));
}

TEST_CASE("MySQL DDL: comments, quotes and modes") {
  const std::string_view sql =
      "create /* x */ table t (a int -- , y int\n /*!50100 , b int */ /*!80023 , c int*/ /*M!100301 , d int "
      "*/"
      " /*!999999 , e int */ # z\n)";
  CHECK(text_after({sql}) == "a int, b int, d int");
  CHECK(text_after({sql}, kMysqlDialect) == "a int, b int, c int");
  const uint64_t modes = DdlDialect::kAnsiQuotes | DdlDialect::kNoBackslashEscapes | DdlDialect::kRealAsFloat;
  CHECK(text_after({R"(create table "t" ("a\" real, 1b char(2) default '\'))"},
                   {kMysqlDialect.server, modes}) == R"(a\ float, 1b char(2) DEFAULT '\\')");
}

TEST_CASE("MySQL DDL: a default takes its column's type") {
  const auto [column, stored] = GENERATE(table<std::string, std::string>({
      {"int default '5.6'", "6"},
      {"decimal(6,2) default -9.995", "-10.00"},
      {"bigint default 0x10", "16"},
      {"bit(9) default b'101'", "5"},
      {"year default 69", "2069"},
      {"time default 105", "'00:01:05'"},
      {"datetime(2) default 20200102", "'2020-01-02 00:00:00.00'"},
      {"binary(2) default 'a'", "x'6100'"},
      {"set('a','b') default 'B,a'", "'a,b'"},
      {"int default (1 + 2)", "(?)"},
      {"int default (5)", "5"},
  }));
  CHECK_THAT(text_after({"create table t (a " + column + ")"}), Catch::EndsWith(" DEFAULT " + stored));
}

TEST_CASE("MySQL DDL: the key of a table without a primary one") {
  TableDefinition table = *table_after(
      {"create table t (a int, b char(9) not null, c int not null, unique (a), unique (b(2)), unique (c))"});
  CHECK(table.key()->name == "c");
  table = *apply_changes(table, parse_ddl("drop index c on t", "d", kMariadbDialect).changes,
                         environment_of(kMariadbDialect));
  CHECK(table.key() == nullptr);
}

TEST_CASE("MySQL DDL: the tables that a statement writes") {
  using enum DdlStatement::Kind;
  CHECK(names_in("replace into p.checksums select count(*) from t", dml) == "p.checksums");
  CHECK(names_in("update ignore a x join e.b on x.i = b.i set x.v = 1, w = 2", dml) == "d.a e.b");
  CHECK(names_in("delete x.* from a x where i in (select i from b)", dml) == "d.x d.a");
  CHECK(names_in("load data infile 'f' into table `a b`", dml) == "d.a b");
  CHECK(names_in("set statement max_statement_time=1 for truncate e.1t", truncate) == "e.1t");
  CHECK(names_in("rename table t to old, e.ghost to t", rename_tables) == "d.t d.old e.ghost d.t");
  CHECK(names_in("create user view identified by 'x'", other).empty());
}

TEST_CASE("MySQL DDL: a statement with an unknown first word is not taken for a harmless one") {
  using enum DdlStatement::Kind;
  CHECK(names_in("merge into t using u on true", unknown).empty());
  CHECK(names_in("analyze format=json delete from t", dml) == "d.t");
  for (const char* sql : {"analyze table t", "grant all on *.* to u", "# a comment", "rename user a to b"})
    CHECK(names_in(sql, other).empty());
}

TEST_CASE("MySQL DDL: statements that bring or remove rows") {
  const auto parsed = [](const std::string& sql) { return parse_ddl(sql, "d", kMariadbDialect); };
  for (const char* sql : {"alter ignore table t add unique (v)", "alter table t drop partition p, q",
                          "alter table t import tablespace", "alter table t engine = blackhole",
                          "alter table t reorganize partition p into (partition q values in (1))"})
    CHECK(parsed(sql).moves_rows);
  for (const char* sql : {"alter online table t add unique (v)", "alter table t engine InnoDB",
                          "alter table t reorganize partition p into (partition q values less than (1))"})
    CHECK_FALSE(parsed(sql).moves_rows);
  CHECK(parsed("alter table p exchange partition x with table e.t").exchanged == QualifiedName{"e", "t"});

  const DdlStatement strange = parsed("alter table a shuffle columns, rename column x to y, rename to b");
  CHECK((!strange.understood.ok() && strange.moves_rows));
  CHECK(strange.names == std::vector<QualifiedName>{{"d", "a"}, {"d", "b"}});
}

TEST_CASE("MySQL DDL: defaults that are expressions, and the longest VARCHAR") {
  for (const std::string value :
       {"case a when 1 then case when b then 2 end end", "@@global.version", "@v", "{d '1'}"})
    CHECK(text_after({"create table t (a int default " + value + " not null)"}) ==
          "a int NOT NULL DEFAULT (?)");
  const std::string_view sql = "create table t (a varbinary(65532), b varbinary(65533))";
  CHECK(text_after({sql}) == "a varbinary(65532), b blob");
  CHECK(text_after({sql}, kMysqlDialect) == "a varbinary(65532), b varbinary(65533)");
}

TEST_CASE("MySQL DDL: only MySQL's generated key stays in front") {
  const auto first_column = [](const std::string& visibility, DdlDialect dialect) {
    return table_after({"create table t (my_row_id bigint unsigned auto_increment primary key " + visibility +
                            ", v int)",
                        "alter table t add a int first"},
                       dialect)
        ->columns[0]
        .name;
  };
  CHECK(first_column("invisible", kMysqlDialect) == "my_row_id");
  CHECK(first_column("", kMysqlDialect) == "a");
  CHECK(first_column("invisible", kMariadbDialect) == "a");
}

TEST_CASE("MySQL DDL: foreign keys get the server's names") {
  const TableDefinition table =
      *table_after({"create table t (a int references p (x) on delete cascade, foreign key (a) references "
                    "e.q (y) on update set null "
                    "on delete no action, constraint c foreign key (a) references p (x))",
                    "alter table t drop foreign key t_ibfk_1, drop constraint c, add foreign key (a) "
                    "references p (x) on delete set null"});
  CHECK(table.foreign_keys == std::vector<ForeignKey>{{"t_ibfk_2", {"e", "q"}, {"y"}, false, true},
                                                      {"t_ibfk_3", {"", "p"}, {"x"}, true, false}});
}

TEST_CASE("MySQL tables: cascades reach a captured table through others, also in a cycle") {
  const QualifiedName child{"d", "child"}, middle{"d", "middle"}, top{"e", "top"}, plain{"d", "plain"};
  Cascades cascades;
  cascades.set(child, {{"a", middle, {"id"}, true, false}, {"b", plain, {"id"}, false, false}}, true);
  cascades.set(middle, {{"c", top, {"k"}, false, true}}, false);
  cascades.set(top, {{"d", middle, {"id"}, true, false}}, false);
  CHECK(cascades.parents() ==
        std::map<QualifiedName, Cascades::Reach>{{middle, {{child}, {}, {}}}, {top, {{}, {child}, {"k"}}}});
  CHECK(cascades.children_of(plain) == std::vector{child});
  cascades.set(child, {}, true);
  CHECK(cascades.parents().empty());
}

TEST_CASE("MySQL tables: how the server's definition differs from the followed one") {
  using enum Drift::Kind;
  const auto drift = [](const std::string& columns) {
    return Drift::between(*table_after({"create table t (id int primary key, a boolean, s enum('x','😀'))"}),
                          *table_after({"create table t (" + columns + ")"}));
  };
  CHECK(drift("id int(11) primary key, a tinyint(1), s enum('x','?'), key (a)").kind == none);
  CHECK(drift("id int primary key references p (i), a tinyint(1), s enum('x','?')").kind == foreign_keys);
  CHECK(drift("id int primary key, b tinyint(1), s enum('x','?')").kind == values);
  CHECK(drift("id int primary key, a tinyint unsigned, s enum('x','?')").kind == values);
  CHECK(drift("id int primary key, a tinyint(1), s enum('?','x')").kind == values);
  CHECK(drift("a tinyint(1), id int primary key, s enum('x','?')").kind == key);
  const Drift longer = drift("id int primary key, a tinyint(1), s enum('x','?','z')");
  CHECK(longer.kind == compatible);
  CHECK(longer.definition ==
        *table_after({"create table t (id int primary key, a boolean, s enum('x','😀','z'))"}));
}

TEST_CASE("MySQL tables: a vacated name survives a restart, and does not count before its version") {
  connect::TestContext context;
  VacatedNames first(context, "p", "vacated");
  first.add("d.t", 5);
  REQUIRE(first.save().ok());
  VacatedNames second(context, "p", "vacated");
  CHECK_FALSE(second.take("d.t", 4));
  CHECK(second.take("d.t", 5));
  REQUIRE(second.save().ok());
  CHECK(context.offsets.empty());
}

TEST_CASE("MySQL tables: a map is checked against the definition, and full metadata replaces it") {
  Charsets charsets(nullptr);
  const MappedColumn columns[] = {{3, 0, false}, {15, 36, true}};
  const MappedTable bare = *MappedTable::read({"d", "t", columns}, kMysqlDialect.server, charsets);
  CHECK(!bare.difference(*table_after({"create table t (a int, b varchar(9))"})));
  CHECK(bare.difference(*table_after({"create table t (a int, b varchar(8))"})));
  CHECK(bare.difference(*table_after({"create table t (a int)"})));
  CHECK(!bare.definition({}));

  const uint8_t metadata[] = {1, 1, 0x80, 2, 1, 45, 4, 4, 1, 'i', 1, 'v', 8, 1, 0};
  const MappedTable full = *MappedTable::read({"d", "t", columns, metadata}, kMysqlDialect.server, charsets);
  CHECK(full.difference(*table_after({"create table t (i int, v varchar(9))"})));
  CHECK(full.definition(*table_after({"create table t (v varchar(9) default 'x', i date)"}))->text() ==
        "(`i` int unsigned NOT NULL, `v` varchar(9) CHARSET utf8mb4 DEFAULT 'x', UNIQUE `PRIMARY` (`i`)) "
        "CHARSET=");
  CHECK(!MappedTable::read({"d", "t", columns, ByteView(metadata).first(9)}, kMysqlDialect.server, charsets)
             .ok());
}

TEST_CASE("MySQL tables: a key range quotes what it is given") {
  const TableDefinition table =
      *table_after({"create table t (a int, b varchar(9), c date, primary key (a, b desc, c))"});
  const KeyScan scan(std::make_shared<const PreparedTable>(), table);
  CHECK(scan.order == "`a`, `b` DESC, `c`");
  CHECK(scan.beyond(std::vector<std::string>{"1 OR 1", "6162", "2020-01-02' OR '"}, true) ==
        "(`a` < 1 OR (`a` = 1 AND (`b` > _utf8mb4 x'6162' OR (`b` = _utf8mb4 x'6162' AND `c` <= "
        "'2020-01-02'))))");
}

TEST_CASE("MySQL tables: each stored offset finds the definitions of its time") {
  connect::TestContext context;
  const QualifiedName name{"d", "t"};
  const auto restarted = [&](std::optional<int64_t> version) {
    DefinitionHistory history(context, "p");
    history.load(version);
    return history;
  };
  DefinitionHistory first = restarted(std::nullopt);
  const int64_t start = first.version();
  for (const char* text : {"one", "two", ""}) {
    first.set(name, text);
    first.advance();
  }
  REQUIRE(first.save().ok());
  CHECK(restarted(start).find(name) == "one");
  CHECK(restarted(start + 1).find(name) == "two");
  CHECK(restarted(start + 3).find(name).empty());

  SECTION("a new start hides them, but only from its own offsets") {
    DefinitionHistory fresh = restarted(std::nullopt);
    fresh.set(name, "three");
    REQUIRE(fresh.save().ok());
    CHECK(restarted(fresh.version()).find(name) == "three");
    CHECK(restarted(start + 1).find(name) == "two");
  }
  SECTION("what is ahead of the offset is discarded") {
    REQUIRE(restarted(start).save().ok());
    CHECK(restarted(start + 3).find(name) == "one");
  }
  SECTION("pruning keeps what the offset needs, and nothing of a dropped table") {
    first.prune(start + 1);
    REQUIRE(first.save().ok());
    CHECK(restarted(start).find(name).empty());
    CHECK(restarted(start + 1).find(name) == "two");
    first.prune(start + 2);
    REQUIRE(first.save().ok());
    CHECK(context.offsets.empty());
  }
}

}  // namespace
}  // namespace millrace::connectors::cdc::mysql
