#include "platform/connectors/cdc/postgres/catalog.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "base/strings/text.h"

namespace millrace::connectors::cdc::postgres {
namespace {

using database::Rows;

uint32_t unsigned_of(std::string_view text) {
  return static_cast<uint32_t>(parse_integer<uint64_t>(text).value_or(0));
}

int32_t signed_of(std::string_view text) {
  return parse_integer<int32_t>(text).value_or(0);
}

char letter_of(const std::string& text) {
  return *text.c_str();
}

}  // namespace

void prefer_identity_index(std::vector<CatalogColumn>& columns) {
  if (std::ranges::none_of(columns, &CatalogColumn::identity_rank)) return;
  for (CatalogColumn& column : columns) column.primary_rank = column.identity_rank;
}

Result<Visibility> Visibility::of(database::Connection& session) {
  TRY_ASSIGN(const Rows rows, session.query("SELECT pg_current_snapshot()", 1));
  std::string_view text = rows.empty() ? std::string_view() : rows[0][0];  // "xmin:xmax:running,running"
  take_until(text, ':');
  Visibility visibility;
  visibility.next_xid_ = unsigned_of(take_until(text, ':'));
  for (const std::string_view xid : split_list(text)) visibility.running_.push_back(unsigned_of(xid));
  return visibility;
}

bool Visibility::sees(uint32_t xid) const {
  return precedes(xid, next_xid_) && !std::ranges::contains(running_, xid);
}

Result<Catalog> Catalog::open(std::unique_ptr<database::Connection> session, std::string_view publication) {
  Catalog catalog;
  catalog.session_ = std::move(session);
  catalog.publication_ = fmt::format("(SELECT oid FROM pg_publication WHERE pubname = {})",
                                     database::postgres_literal(publication));
  TRY_ASSIGN(
      const auto facts,
      catalog.row("SELECT current_setting('server_version_num')::int / 10000, scale(0::money::numeric)", 2));
  catalog.major_version_ = signed_of(facts[0]);
  catalog.money_digits_ = parse_integer<int16_t>(facts[1], 0, 18).value_or(2);
  if (catalog.major_version_ < 13)
    return Error(ErrorCode::invalid_config,
                 fmt::format("the server is PostgreSQL {}; 13 or later is needed", facts[0]));
  return catalog;
}

Result<std::vector<std::string>> Catalog::row(const std::string& sql, size_t width) {
  TRY_ASSIGN(Rows rows, session_->query(sql, width));
  if (rows.empty()) return Error(ErrorCode::invalid_config, "the database has answered without a row");
  return std::move(rows.front());
}

Result<std::map<Oid, CatalogTable>> Catalog::tables() {
  constexpr Oid kFirstUserOid = 16'384;
  const bool has_filters = major_version_ >= 15;
  const std::string schemas =
      has_filters ? "SELECT oid, pnnspid FROM pg_publication_namespace WHERE pnpubid = " + publication_
                  : "SELECT 0::oid AS oid, 0::oid AS pnnspid";
  // Debezium never captures PostGIS's spatial_ref_sys.
  TRY_ASSIGN(
      const Rows rows,
      session_->query(fmt::format(R"(
      WITH RECURSIVE published AS MATERIALIZED (SELECT attrelid, attname, attnum, atttypid, xmin AS altered,
          atthasmissing OR atthasdef OR attnotnull AS is_filled FROM pg_attribute
        WHERE attnum > 0 AND NOT attisdropped AND attrelid IN (SELECT oid FROM pg_class WHERE relkind IN ('r', 'p') AND
          (relispartition OR relkind = 'p' OR oid IN (SELECT prrelid FROM pg_publication_rel WHERE prpubid = {1})
            OR relnamespace IN (SELECT pnnspid FROM ({2}) s) OR {1} IN (SELECT oid FROM pg_publication WHERE puballtables)))),
      parts(whole, part) AS (SELECT atttypid, atttypid FROM published WHERE atttypid >= {3}
        UNION SELECT whole, id FROM parts JOIN pg_type t ON t.oid = part,
          LATERAL (SELECT typbasetype UNION ALL SELECT typelem
            UNION ALL SELECT atttypid FROM pg_attribute WHERE attrelid = typrelid
            UNION ALL SELECT rngsubtype FROM pg_range WHERE part IN ({4})) inner_types(id) WHERE id >= {3}),
      enums AS MATERIALIZED (SELECT whole, string_agg(hashtext(enumlabel) || '.', '' ORDER BY e.oid) AS labels
        FROM parts JOIN pg_enum e ON enumtypid = part GROUP BY 1),
      composites AS MATERIALIZED (SELECT whole,
          hashtext(string_agg(concat(part, attisdropped), '' ORDER BY part, attnum)) AS attributes
        FROM parts JOIN pg_type t ON t.oid = part JOIN pg_attribute ON attrelid = typrelid AND attnum > 0 GROUP BY 1),
      versions AS MATERIALIZED (SELECT attrelid AS oid, string_agg(concat(hashtext(attname), ':', attnum, ':', altered, ':',
          attnum = ANY (key), ':', is_filled, ':', labels, ':', attributes), ',') AS columns
        FROM published LEFT JOIN enums ON enums.whole = atttypid LEFT JOIN composites ON composites.whole = atttypid
          LEFT JOIN (SELECT DISTINCT ON (indrelid) indrelid, (indkey::int2[])[:indnkeyatts - 1] AS key FROM pg_index
            WHERE indisprimary OR indisreplident ORDER BY indrelid, indisreplident DESC) keys ON indrelid = attrelid
        GROUP BY 1)
      SELECT c.oid, nspname, relname, inhparent, relkind = 'p', relpersistence = 'p', relreplident,
        (SELECT i.relname FROM pg_index JOIN pg_class i ON i.oid = indexrelid WHERE indrelid = c.oid AND indisreplident),
        c.oid IN (SELECT indrelid FROM pg_index WHERE indisprimary AND indimmediate AND indisvalid),
        (SELECT string_agg(attgenerated::text, '') FROM pg_attrdef
           JOIN pg_attribute ON attrelid = adrelid AND attnum = adnum WHERE adrelid = c.oid),
        least(m.oid, s.oid), pg_has_role(relowner, 'USAGE'),
        has_schema_privilege(n.oid, 'USAGE') AND has_any_column_privilege(c.oid, 'SELECT'),
        relrowsecurity AND row_security_active(c.oid), c.xmin,
        h.xmin = (SELECT t.xmin FROM pg_type t WHERE t.oid = reltype), h.xmin, relfilenode,
        CASE WHEN s.oid = least(m.oid, s.oid) THEN (SELECT d.xmin FROM pg_depend d WHERE classid = 'pg_class'::regclass
          AND objid = c.oid AND refclassid = 'pg_namespace'::regclass LIMIT 1) END, {0}, columns
      FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace LEFT JOIN versions ON versions.oid = c.oid
        LEFT JOIN pg_inherits h ON inhrelid = c.oid AND relispartition
        LEFT JOIN pg_publication_rel m ON prrelid = c.oid AND prpubid = {1}
        LEFT JOIN ({2}) s ON pnnspid = n.oid
      WHERE relkind IN ('r', 'p') AND nspname !~ '^pg_' AND nspname <> 'information_schema'
        AND relname <> 'spatial_ref_sys')",
                                  has_filters ? "prqual IS NOT NULL AND s.oid IS NULL, prattrs IS NOT NULL"
                                              : "false, false",
                                  publication_, schemas, kFirstUserOid,
                                  major_version_ >= 14 ? "rngtypid, rngmultitypid" : "rngtypid"),
                      22));
  std::map<Oid, CatalogTable> listed;
  for (const auto& r : rows) {
    listed[unsigned_of(r[0])] = {.name = {.schema = r[1], .name = r[2]},
                                 .parent = unsigned_of(r[3]),
                                 .is_partitioned = r[4] == "t",
                                 .is_logged = r[5] == "t",
                                 .identity = letter_of(r[6]),
                                 .identity_index = r[7],
                                 .has_primary_key = r[8] == "t",
                                 .has_stored_column = std::ranges::contains(r[9], 's'),
                                 .has_virtual_column = std::ranges::contains(r[9], 'v'),
                                 .is_named = !r[10].empty(),
                                 .is_owned = r[11] == "t",
                                 .is_readable = r[12] == "t",
                                 .has_row_security = r[13] == "t",
                                 .altered_xid = unsigned_of(r[14]),
                                 .is_partition_from_birth = r[15] == "t",
                                 .attached_xid = unsigned_of(r[16]),
                                 .file = unsigned_of(r[17]),
                                 .member_row = unsigned_of(r[10]),
                                 .moved_xid = unsigned_of(r[18]),
                                 .has_row_filter = r[19] == "t",
                                 .has_column_list = r[20] == "t",
                                 .columns = r[21]};
  }
  return listed;
}

Result<std::vector<CatalogColumn>> Catalog::columns(Oid table) {
  const std::string is_listed =
      major_version_ < 15
          ? "NULL::bool"
          : "(SELECT attnum = ANY (prattrs) FROM pg_publication_rel WHERE prrelid = attrelid AND prpubid = " +
                publication_ + ")";
  const std::string is_published_stored =
      major_version_ < 18 ? "false"
                          : "attgenerated = 's' AND " + publication_ +
                                " IN (SELECT oid FROM pg_publication WHERE pubgencols = 's')";
  // An index also lists its INCLUDE columns. With the table's oid, pg_get_expr() would lock the table.
  TRY_ASSIGN(const Rows rows, session_->query(fmt::format(R"(
      WITH keyed AS (SELECT indisprimary, indisreplident, indimmediate, number, place
        FROM pg_index, unnest(indkey::int2[]) WITH ORDINALITY u(number, place) WHERE indrelid = {0} AND place <= indnkeyatts)
      SELECT attname, atttypid, atttypmod, attnotnull, CASE WHEN attgenerated = '' THEN pg_get_expr(adbin, 0) END, d.xmin,
        coalesce({1}, attgenerated = '' OR {2}), (SELECT place FROM keyed WHERE indisprimary AND number = attnum),
        (SELECT min(place) FROM keyed WHERE indisreplident AND number = attnum),
        (SELECT indimmediate FROM keyed WHERE indisprimary AND number = attnum), attnum,
        EXISTS (SELECT FROM keyed WHERE NOT indimmediate AND number = attnum), attgenerated <> ''
      FROM pg_attribute LEFT JOIN pg_attrdef d ON adrelid = attrelid AND adnum = attnum
      WHERE attrelid = {0} AND attnum > 0 AND NOT attisdropped ORDER BY attnum)",
                                                          table, is_listed, is_published_stored),
                                              13));
  std::vector<CatalogColumn> described;
  for (const auto& r : rows)
    described.push_back({r[0], unsigned_of(r[1]), signed_of(r[2]), r[3] == "t", r[4], unsigned_of(r[5]),
                         r[6] == "t", signed_of(r[7]), signed_of(r[8]), r[9] == "f", signed_of(r[10]),
                         r[11] == "t", r[12] == "t"});
  return described;
}

Result<CatalogTypes> Catalog::types(const std::vector<Oid>& oids) {
  TRY_ASSIGN(const Rows rows, session_->query(fmt::format(R"(
      WITH RECURSIVE used(id) AS (SELECT unnest('{{{}}}'::oid[])
        UNION SELECT CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END FROM used JOIN pg_type ON oid = id)
      SELECT oid, typname, typtype, typbasetype, typtypmod, CASE WHEN typinput = 'array_in'::regproc THEN typelem END, typdelim
      FROM used JOIN pg_type ON oid = id)",
                                                          fmt::join(oids, ",")),
                                              7));
  CatalogTypes found;
  for (const auto& r : rows)
    found[unsigned_of(r[0])] = {
        r[1], letter_of(r[2]), unsigned_of(r[3]), signed_of(r[4]), unsigned_of(r[5]), letter_of(r[6])};
  return found;
}

Result<std::vector<std::string>> Catalog::labels(Oid enumeration) {
  TRY_ASSIGN(
      Rows rows,
      session_->query(fmt::format("SELECT enumlabel FROM pg_enum WHERE enumtypid = {} ORDER BY enumsortorder",
                                  enumeration),
                      1));
  std::vector<std::string> found;
  for (auto& r : rows) found.push_back(std::move(r[0]));
  return found;
}

Result<std::optional<CatalogPublication>> Catalog::publication() {
  TRY_ASSIGN(const Rows rows,
             session_->query(fmt::format(R"(
      SELECT puballtables, pubviaroot, {}, pubupdate OR pubdelete, pg_has_role(pubowner, 'USAGE'),
        concat(CASE WHEN pubinsert THEN 'c' END, CASE WHEN pubupdate THEN 'u' END, CASE WHEN pubdelete THEN 'd' END,
          CASE WHEN pubtruncate THEN 't' END), xmin
      FROM pg_publication WHERE oid = {})",
                                         major_version_ < 18 ? "false" : "pubgencols = 's'", publication_),
                             7));
  if (rows.empty()) return std::optional<CatalogPublication>();
  const auto& r = rows.front();
  return std::optional(CatalogPublication{r[0] == "t", r[1] == "t", r[2] == "t", r[3] == "t", r[4] == "t",
                                          r[5], unsigned_of(r[6])});
}

Result<std::string> Catalog::row_filter(database::Connection& reader, Oid table) {
  if (major_version_ < 15) return std::string();
  TRY_ASSIGN(const Rows rows,
             reader.query(fmt::format("SELECT pg_get_expr(prqual, prrelid) FROM pg_publication_rel WHERE "
                                      "prrelid = {} AND prpubid = {}",
                                      table, publication_),
                          1));
  return rows.empty() ? std::string() : rows[0][0];
}

Result<std::optional<CatalogSlot>> Catalog::slot(std::string_view name) {
  TRY_ASSIGN(const Rows rows, session_->query(R"(
      SELECT plugin, database, active_pid, wal_status = 'lost', confirmed_flush_lsn, restart_lsn
      FROM pg_replication_slots WHERE slot_name = )" +
                                                  database::postgres_literal(name),
                                              6));
  if (rows.empty()) return std::optional<CatalogSlot>();
  const auto& r = rows.front();
  return std::optional(CatalogSlot{r[0], r[1], r[2], r[3] == "t", parse_lsn(r[4]), parse_lsn(r[5])});
}

Result<Lsn> Catalog::end_of_log() {
  TRY_ASSIGN(const auto end, row("SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE "
                                 "pg_current_wal_flush_lsn() END",
                                 1));
  return parse_lsn(end[0]);
}

Result<bool> Catalog::is_standby() {
  TRY_ASSIGN(const auto answer, row("SELECT pg_is_in_recovery()", 1));
  return answer[0] == "t";
}

}  // namespace millrace::connectors::cdc::postgres
