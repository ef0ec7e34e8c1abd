// The first byte chooses a dialect. The others are statements that 0xff separates, applied to one table, and then a
// table map.
#include "base/strings/text.h"
#include "platform/connectors/cdc/mysql/tables/ddl.h"
#include "platform/connectors/cdc/mysql/tables/table_map.h"

using namespace millrace;
using namespace millrace::connectors::cdc::mysql;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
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
  std::string_view input = as_text(ByteView(data + 1, size - 1)), part;
  while (!input.empty()) {
    const DdlStatement statement = parse_ddl(part = take_until(input, '\xff'), "d", session.dialect);
    if (!statement.understood.ok()) continue;
    const bool creates = statement.kind == DdlStatement::Kind::create_table;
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
