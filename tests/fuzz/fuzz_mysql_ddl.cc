// The first byte chooses a dialect and one of two modes:
//   - The other bytes are statements that 0xff separates, applied to one table. The last one is also read as a table map.
//   - They are one table map.
// Random bytes are seldom SQL, so the first byte of a statement chooses how it begins, and each byte from 0x80 on stands for
// a phrase.
#include <utility>

#include "base/strings/text.h"
#include "platform/connectors/cdc/mysql/tables/ddl.h"
#include "platform/connectors/cdc/mysql/tables/table_map.h"

using namespace millrace;
using namespace millrace::connectors::cdc::mysql;

namespace {

// In longer statements, most mutations fall behind the first syntax error.
constexpr size_t kStatementBytesMax = 64;
// Sets the high bit of the next byte, so that statements can contain any bytes outside ASCII.
constexpr uint8_t kHighBit = 0x7f;

// clang-format off
constexpr std::string_view kBeginnings[] = {
  "", "ALTER TABLE t ", "ALTER TABLE t ADD d ", "ALTER TABLE t MODIFY b ", "ALTER TABLE t CHANGE a e ", "ALTER TABLE t ADD ",
  "ALTER TABLE t ALTER b SET ", "CREATE TABLE t (a ", "CREATE TABLE t (a INT, b CHAR(3)) ", "CREATE ", "DROP ", "RENAME TABLE t ",
};

constexpr std::string_view kPhrases[] = {
  // Types
  "TINYINT", "INT", "BIGINT", "SERIAL", "BOOL", "DECIMAL(9,2)", "DECIMAL", "FLOAT", "DOUBLE(7,3)", "BIT(9)", "YEAR", "DATE",
  "TIME(3)", "DATETIME(6)", "TIMESTAMP", "CHAR(4)", "NATIONAL VARCHAR(9)", "BINARY(4)", "VARBINARY(9)", "TEXT", "BLOB(300)",
  "ENUM('x','é',x'7a')", "SET('x','y','€')", "JSON", "VECTOR(2)", "POINT", "UUID", "INET6",
  // Attributes and defaults
  "UNSIGNED", "ZEROFILL", "NULL", "NOT NULL", "AUTO_INCREMENT", "INVISIBLE", "COMPRESSED", "BINARY", "CHARSET latin1",
  "CHARSET binary", "CHARSET utf16", "COLLATE utf8mb4_bin", "AS (a + 1) STORED", "AS ROW START", "AS ROW END", "COMMENT 'x'",
  "CHECK (a > 0)", "FIRST", "AFTER a", "DEFAULT", "DEFAULT 1", "DEFAULT -12.345", "DEFAULT 1e3", "DEFAULT 'x'", "DEFAULT 'x,y'",
  "DEFAULT 'é'", "DEFAULT '7'", "DEFAULT 0x41", "DEFAULT b'101'", "DEFAULT _latin1'x'", "DEFAULT TRUE", "DEFAULT (a + 1)",
  "DEFAULT NOW(3)", "DEFAULT '2026-01-02 03:04:05.678'", "DEFAULT '12:30:45'", "DEFAULT 20260102",
  "ON UPDATE CURRENT_TIMESTAMP",
  // Keys
  "PRIMARY KEY", "UNIQUE", "KEY", "INDEX i", "FULLTEXT", "CONSTRAINT k", "FOREIGN KEY (a)", "REFERENCES p (a)",
  "ON DELETE CASCADE", "ON UPDATE SET NULL", "USING HASH", "(a)", "(b(2), a DESC)", "((a + 1))", "PERIOD FOR SYSTEM_TIME (a, b)",
  // Clauses
  "ADD", "DROP", "MODIFY", "CHANGE", "ALTER", "RENAME", "COLUMN", "IF EXISTS", "IF NOT EXISTS", "TO", "SET", "SYSTEM VERSIONING",
  "WITH", "WITHOUT", "CONVERT TO", "ENGINE = InnoDB", "SEQUENCE", "PARTITION p", "EXCHANGE PARTITION p WITH TABLE u",
  "ALGORITHM = COPY", "RENAME COLUMN a TO d", "RENAME INDEX b TO i", "DROP PRIMARY KEY", "DROP FOREIGN KEY k",
  // Other statements
  "TABLE", "DATABASE", "OR REPLACE", "TEMPORARY", "LIKE", "ON t", "TRUNCATE", "INSERT INTO", "UPDATE", "DELETE FROM", "SELECT",
  "JOIN", "/*!50100", "*/",
  // Names and separators
  "a", "b", "`c`", "d", "größe", "d.t", ",",
};
// clang-format on
static_assert(std::size(kPhrases) < 0x80);

std::string statement_of(std::string_view bytes) {
  if (bytes.empty()) return "";
  std::string sql(kBeginnings[static_cast<uint8_t>(bytes[0]) % std::size(kBeginnings)]);
  bool high = false;
  for (const uint8_t byte : as_bytes(bytes.substr(1))) {
    if (std::exchange(high, false)) {
      sql += static_cast<char>(byte | 0x80);
    } else if (byte == kHighBit) {
      high = true;
    } else if (byte < 0x80) {
      sql += static_cast<char>(byte);
    } else {
      sql.append(" ").append(kPhrases[(byte - 0x80u) % std::size(kPhrases)]).append(" ");
    }
  }
  return sql;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return -1;  // libFuzzer does not keep it
  const bool only_map = (data[0] & 8) != 0;
  if (!only_map && size > kStatementBytesMax) return -1;
  static Charsets charsets([](const std::string&) { return Result<std::string>(std::string(256, 'a')); });
  const DdlEnvironment stored{
      .dialect = {(data[0] & 1) != 0 ? ServerVersion{true, 101119} : ServerVersion{false, 90600}},
      .database_charset = [] { return Result<std::string>("utf8mb4"); },
      .to_utf8 = [](std::string_view name, std::string_view bytes) { return charsets.to_utf8(name, bytes); }};
  DdlEnvironment session = stored;
  session.dialect.explicit_defaults_for_timestamp = (data[0] & 2) == 0;
  session.dialect.sql_mode =
      (data[0] & 4) != 0 ? DdlDialect::kAnsiQuotes | DdlDialect::kOracle | DdlDialect::kNoBackslashEscapes
                         : 0;

  TableDefinition table = *parse_definition(
      "CREATE TABLE t (a INT PRIMARY KEY, b VARCHAR(9) UNIQUE, c TEXT) CHARSET latin1", stored);
  std::string_view input = as_text(ByteView(data + 1, size - 1)), part = input;
  while (!only_map && !input.empty()) {
    part = take_until(input, '\xff');
    const DdlStatement statement = parse_ddl(statement_of(part), "d", session.dialect);
    const bool creates = statement.kind == DdlStatement::Kind::create_table;
    const bool alters = statement.kind == DdlStatement::Kind::alter_table;
    if (!statement.understood.ok() || !(creates || alters)) continue;
    const Result<TableDefinition> changed =
        apply_changes(creates ? TableDefinition() : table, statement.changes, session);
    if (!changed.ok()) continue;
    table = *changed;
    (void)table.essence().key();
    (void)parse_definition("CREATE TABLE t " + table.text(), stored);  // may fail for what no server accepts
  }

  std::vector<MappedColumn> columns;
  ByteView rest = as_bytes(part);
  for (; rest.size() >= 3 && rest[0] != 0; rest = rest.subspan(3))
    columns.push_back({rest[0], static_cast<uint16_t>(rest[1] | rest[2] << 8)});
  const Result<MappedTable> mapped = MappedTable::read(
      {"d", "t", columns, rest.subspan(rest.empty() ? 0 : 1)}, stored.dialect.server, charsets);
  if (!mapped.ok()) return 0;
  (void)mapped->definition(table);
  if (!mapped->difference(table)) mapped->correct(table);
  return 0;
}
