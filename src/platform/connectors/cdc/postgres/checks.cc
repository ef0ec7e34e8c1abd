#include "platform/connectors/cdc/postgres/checks.h"

#include <fmt/ranges.h>

namespace millrace::connectors::cdc::postgres {
namespace {

using Problems = std::vector<std::string>;

Status check_replication(const Settings& settings, Catalog& catalog, bool creates_publication,
                         Problems& problems) {
  // Hosted servers grant replication through roles of their own.
  TRY_ASSIGN(const auto facts, catalog.row(R"(
      SELECT current_setting('wal_level'), current_setting('max_wal_senders'),
        (SELECT count(*) >= current_setting('max_replication_slots')::int FROM pg_replication_slots),
        (SELECT count(*) + 10 FROM pg_replication_slots),
        (SELECT rolsuper OR rolreplication FROM pg_roles WHERE rolname = session_user)
          OR EXISTS (SELECT FROM pg_roles WHERE rolname ~ '^rds_(replication|superuser)$' AND pg_has_role(oid, 'MEMBER')),
        has_database_privilege(current_database(), 'CREATE'))",
                                           6));
  TRY_ASSIGN(const std::optional<CatalogSlot> slot, catalog.slot(settings.slot));
  const std::string user = catalog.session().quoted(settings.address.user);
  if (facts[0] != "logical")
    problems.push_back(fmt::format(
        "wal_level is {}. Run this and restart the server: ALTER SYSTEM SET wal_level = logical;", facts[0]));
  if (facts[1] == "0")
    problems.push_back(
        "max_wal_senders is 0. Run this and restart the server: ALTER SYSTEM SET max_wal_senders = 10;");
  if (!slot && facts[2] == "t")
    problems.push_back(
        fmt::format("no replication slot is free. Drop one, or run this and restart the server: ALTER "
                    "SYSTEM SET max_replication_slots = {};",
                    facts[3]));
  if (facts[4] != "t")
    problems.push_back(fmt::format("the user may not replicate. Run: ALTER ROLE {} REPLICATION;", user));
  if (creates_publication && facts[5] != "t")
    problems.push_back(
        fmt::format("the user may not create the publication. Run: GRANT CREATE ON DATABASE {} TO {};",
                    catalog.session().quoted(settings.address.database), user));
  if (slot && slot->database != settings.address.database) {
    problems.push_back(
        fmt::format("slot {} does not belong to this database. Choose another slot.name", settings.slot));
  } else if (slot && slot->plugin != "pgoutput") {
    problems.push_back(fmt::format(
        "slot {0} has the plug-in {1}, and a slot cannot change to pgoutput. Stop its reader, delete "
        "the connector's offsets so that it takes a new snapshot, and run: SELECT "
        "pg_drop_replication_slot('{0}');",
        settings.slot, slot->plugin));
  }
  return {};
}

void check_reading(const Settings& settings, const database::Connection& session,
                   const Publication& publication, Problems& problems) {
  const std::string user = session.quoted(settings.address.user);
  for (const auto& [oid, table] : publication.tables()) {
    if (publication.topic_table(oid) != oid ||
        (settings.streams && !settings.adds_tables && !publication.is_published(oid)))
      continue;
    if (!table.is_readable)
      problems.push_back(fmt::format(
          "the user may not read {0}. Run: GRANT USAGE ON SCHEMA {1} TO {3}; GRANT SELECT ON {2} TO {3};",
          table.name.text(), session.quoted(table.name.schema), session.quoted(table.name), user));
    if (table.has_row_security && settings.initial_statements.empty())
      problems.push_back(
          fmt::format("row security could hide rows of {} from a snapshot. Run: ALTER ROLE {} BYPASSRLS;",
                      table.name.text(), user));
  }
}

}  // namespace

Status check_server(const Settings& settings, Catalog& catalog, const Publication& publication,
                    bool is_first_start) {
  constexpr size_t kShownMax = 30;
  Problems problems;
  if (settings.streams)
    TRY(check_replication(settings, catalog,
                          is_first_start && !publication.exists() && settings.creates_publication, problems));
  if (const Status published = publication.check_operations(); settings.streams && !published.ok())
    problems.push_back(published.error().message);
  if (is_first_start && settings.streams)
    std::ranges::move(publication.obstacles(), std::back_inserter(problems));
  if (is_first_start && settings.reads_tables)
    check_reading(settings, catalog.session(), publication, problems);
  if (problems.empty()) return {};
  if (const size_t count = problems.size(); count > kShownMax) {
    problems.resize(kShownMax);
    problems.push_back(fmt::format("and {} more", count - kShownMax));
  }
  return Error(ErrorCode::invalid_config, fmt::format("{}", fmt::join(problems, "\n")));
}

}  // namespace millrace::connectors::cdc::postgres
