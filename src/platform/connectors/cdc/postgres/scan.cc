#include "platform/connectors/cdc/postgres/scan.h"

#include <fmt/ranges.h>

#include "base/strings/text.h"
#include "platform/connectors/cdc/postgres/row_decoder.h"

namespace millrace::connectors::cdc::postgres {
namespace {

class KeyScan final : public TableScan {
 public:
  explicit KeyScan(Environment& environment) : decoder_(environment) {}

  Status prepare(Catalog& catalog, const database::Connection& reader, const TableName& name, Oid oid) {
    TRY(decoder_.prepare_scan(name, oid));
    table = decoder_.table();
    for (const RowDecoder::Column& column : decoder_.columns()) columns.push_back(reader.quoted(column.name));
    std::vector<std::string> key, names;
    for (const size_t i : decoder_.key()) {
      key.push_back("t." + columns[i]);
      names.push_back(database::postgres_literal(decoder_.columns()[i].name));
      cursor.push_back(
          fmt::format("concat({})", key.back()));  // unlike a cast, it gives what the type reads back
    }
    order = fmt::format("{}", fmt::join(key, ", "));
    if (key.empty()) return {};
    // The reader sorts by the present definition, although its transaction may see an older catalog.
    TRY_ASSIGN(const auto types, catalog.row(fmt::format(R"(
        SELECT string_agg(concat_ws(':', attnum, atttypid, attcollation), ',' ORDER BY attnum)
        FROM pg_attribute WHERE attrelid = {} AND attname IN ({}))",
                                                         oid, fmt::join(names, ", ")),
                                             1));
    key_types = types[0];
    return {};
  }

  std::string beyond(std::span<const std::string> key, bool at_most) const override {
    std::vector<std::string> literals;
    for (const std::string& cell : key) literals.push_back(database::postgres_literal(cell));
    return fmt::format("({}) {} ({})", order, at_most ? "<=" : ">", fmt::join(literals, ", "));
  }

  Status decode(std::span<const database::Cell> cells, std::span<Value> row, Arena& arena) override {
    for (size_t i = 0; i < row.size(); ++i) {
      TRY_ASSIGN(row[i], decoder_.decode_cell(i, cells[i], arena));
    }
    if (table != decoder_.table()) table = decoder_.table();
    return {};
  }

 private:
  RowDecoder decoder_;
};

}  // namespace

Result<std::unique_ptr<TableScan>> make_scan(Environment& environment, database::Connection& reader,
                                             const TableName& name) {
  const std::string quoted = reader.quoted(name);
  const std::string find = fmt::format("SELECT oid, relkind = 'p' FROM pg_class WHERE oid = to_regclass({})",
                                       database::postgres_literal(quoted));
  TRY_ASSIGN(const database::Rows found, environment.catalog.session().query(find, 2));
  if (found.empty()) return std::unique_ptr<TableScan>();
  const Oid oid = parse_integer<Oid>(found[0][0]).value_or(0);
  const std::string rows = found[0][1] == "t" ? quoted : "ONLY " + quoted;  // an heir is a table of its own
  if (const Status locked = reader.execute(fmt::format("SELECT FROM {} LIMIT 0", rows)); !locked.ok())
    return locked.code() == ErrorCode::not_found ? connect::unavailable(locked.error().message)
                                                 : locked.error();

  // After TRUNCATE or an ALTER TABLE that rewrites it, a table looks empty to older transactions. Their pg_class still
  // has the old file. Without statistics, a row is taken to have 100 bytes.
  TRY_ASSIGN(const database::Rows facts, reader.query(fmt::format(R"(
      SELECT bool_or(relfilenode <> pg_relation_filenode(oid) AND relkind = 'r'), to_regclass({1})::oid = {0},
        sum(CASE WHEN relkind = 'p' THEN 0 WHEN reltuples > 0 THEN reltuples ELSE pg_relation_size(oid) / 100 END)::int8
      FROM pg_class WHERE oid = ANY (ARRAY(SELECT relid::oid FROM pg_partition_tree({0})) || {0}::oid))",
                                                                  oid, database::postgres_literal(quoted)),
                                                      3));
  if (facts.empty() || facts[0][0] == "t" || facts[0][1] != "t")
    return connect::unavailable(
        fmt::format("table {} has been rewritten since its snapshot began", name.text()));

  auto scan = std::make_unique<KeyScan>(environment);
  TRY(scan->prepare(environment.catalog, reader, name, oid));
  TRY_ASSIGN(const std::string filter, environment.publication.row_filter(reader, oid));
  scan->from = filter.empty() ? rows + " t" : fmt::format("(SELECT * FROM {} WHERE {}) t", rows, filter);
  scan->estimated_rows = parse_integer(facts[0][2]).value_or(0);
  return std::unique_ptr<TableScan>(std::move(scan));
}

}  // namespace millrace::connectors::cdc::postgres
