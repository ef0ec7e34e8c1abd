#include "platform/connectors/cdc/postgres/publication.h"

#include <algorithm>

#include <fmt/ranges.h>

namespace millrace::connectors::cdc::postgres {
namespace {

/// Below the default deadlock_timeout, so that our lock is given up before the server ends an application's statement.
constexpr int kLockWaitMsMax = 800;

/// Another connector has done the same at the same time.
Status unless_duplicate(Status status) {
  return database::has_sql_state(status, "42710") || database::has_sql_state(status, "23505") ? Status()
                                                                                              : status;
}

}  // namespace

Status Publication::load() {
  TRY_ASSIGN(visibility_, Visibility::of(catalog_.session()));
  TRY_ASSIGN(publication_, catalog_.publication());
  TRY_ASSIGN(tables_, catalog_.tables());
  partitions_.clear();
  matched_.clear();
  above_matched_leaf_.clear();
  for (const auto& [oid, table] : tables_) {
    if (table.parent != 0) partitions_.emplace(table.parent, oid);
    if (!events_.captures(table.name)) continue;
    matched_.insert(oid);
    if (table.is_partitioned) continue;
    for (const Oid ancestor : lineage(table.parent)) above_matched_leaf_.insert(ancestor);
  }
  return {};
}

const CatalogTable* Publication::find(Oid table) const {
  const auto found = tables_.find(table);
  return found == tables_.end() ? nullptr : &found->second;
}

std::vector<Oid> Publication::lineage(Oid table) const {
  std::vector<Oid> line;
  for (; tables_.contains(table) && line.size() < tables_.size(); table = tables_.at(table).parent)
    line.push_back(table);
  return line;
}

std::vector<Oid> Publication::leaves(Oid table) const {
  std::vector<Oid> found{table};
  for (size_t i = 0; i < found.size() && i < tables_.size(); ++i) {
    for (auto [child, end] = partitions_.equal_range(found[i]); child != end; ++child)
      found.push_back(child->second);
  }
  std::erase_if(found, [&](Oid oid) { return tables_.at(oid).is_partitioned; });
  return found;
}

Oid Publication::topic_table(Oid table) const {
  const bool via_root = settings_.via_partition_root || (publication_ && publication_->via_partition_root);
  Oid chosen = 0;
  bool has_matched_ancestor = false;
  for (const Oid oid : lineage(table)) {
    if (!matched_.contains(oid)) continue;
    has_matched_ancestor = true;
    if (via_root || !above_matched_leaf_.contains(oid)) chosen = oid;
  }
  // The list names the parent and some other partition, so partitions have topics of their own.
  if (chosen == 0 && has_matched_ancestor && settings_.has_include_list && !tables_.at(table).is_partitioned)
    return table;
  return chosen;
}

bool Publication::has_captured_partitioned_table() const {
  return std::ranges::any_of(matched_, [&](Oid oid) { return tables_.at(oid).is_partitioned; });
}

bool Publication::is_published(Oid table) const {
  return publication_ && (publication_->has_all_tables || std::ranges::any_of(lineage(table), [&](Oid oid) {
                            return tables_.at(oid).is_named;
                          }));
}

std::vector<Oid> Publication::path(Oid leaf) const {
  std::vector<Oid> line = lineage(leaf);
  const Oid topic = topic_table(leaf), member = oldest_member(leaf);
  while (line.size() > 1 && line.back() != topic && line.back() != member) line.pop_back();
  return line;
}

Oid Publication::oldest_member(Oid leaf) const {
  Oid oldest = 0;
  for (const Oid oid : lineage(leaf)) {
    const CatalogTable& table = tables_.at(oid);
    if (table.is_named && (oldest == 0 || table.member_row < tables_.at(oldest).member_row)) oldest = oid;
  }
  return oldest;
}

Oid Publication::published_as(Oid leaf) const {
  Oid chosen = leaf;
  if (!publication_ || !publication_->via_partition_root) return chosen;
  for (const Oid oid : lineage(leaf)) {
    if (publication_->has_all_tables || tables_.at(oid).is_named) chosen = oid;
  }
  return chosen;
}

Result<std::string> Publication::row_filter(database::Connection& reader, Oid table) const {
  if (find(table) == nullptr) return std::string();
  std::map<Oid, std::vector<Oid>> leaves_by_filter;  // 0: they have none
  for (const Oid leaf : leaves(table)) {
    const Oid member = published_as(leaf);
    leaves_by_filter[tables_.at(member).has_row_filter ? member : 0].push_back(leaf);
  }
  std::vector<std::string> alternatives;
  for (const auto& [member, its_leaves] : leaves_by_filter) {
    TRY_ASSIGN(const std::string filter,
               member != 0 ? catalog_.row_filter(reader, member) : Result<std::string>(""));
    if (leaves_by_filter.size() == 1) return filter;
    alternatives.push_back(fmt::format("tableoid IN ({}) AND ({})", fmt::join(its_leaves, ", "),
                                       filter.empty() ? "true" : filter));
  }
  return fmt::format("{}", fmt::join(alternatives, " OR "));
}

bool Publication::is_routed_from_birth(Oid leaf) const {
  std::vector<Oid> attached = path(leaf);
  attached.pop_back();
  return (has_all_tables() || is_published(tables_.at(leaf).parent)) &&
         std::ranges::all_of(attached, [&](Oid oid) { return tables_.at(oid).is_partition_from_birth; });
}

std::string Publication::route(Oid leaf) const {
  if (!tables_.at(leaf).is_logged || !publication_) return "unlogged";
  std::string text = std::to_string(publication_->altered_xid);
  if (const CatalogTable* member = find(oldest_member(leaf)))
    text += fmt::format("/{}.{}", member->member_row, member->moved_xid);
  std::vector<Oid> attached = path(leaf);
  attached.pop_back();
  for (const Oid oid : attached) text += fmt::format("/{}", tables_.at(oid).attached_xid);
  if (const CatalogTable& member = tables_.at(published_as(leaf)); member.has_row_filter)
    text += fmt::format("/f{}", member.member_row);
  return text;
}

Status Publication::check_operations() const {
  constexpr std::pair<char, std::string_view> kOperations[] = {
      {'c', "insert"}, {'u', "update"}, {'d', "delete"}, {'t', "truncate"}};
  if (!publication_) return {};
  std::vector<std::string_view> withheld, needed;
  std::vector<char> letters;
  for (const auto& [letter, name] : kOperations) {
    const bool is_sent = std::ranges::contains(publication_->operations, letter);
    const bool is_skipped = std::ranges::contains(settings_.skipped_operations, letter);
    if (!is_sent && !is_skipped) withheld.push_back(name);
    if (is_sent || !is_skipped) needed.push_back(name);
    if (!is_sent || is_skipped) letters.push_back(letter);
  }
  if (withheld.empty()) return {};
  return Error(ErrorCode::invalid_config,
               fmt::format("publication {} withholds these operations: {}. If that is intended, set "
                           "skipped.operations={}. Otherwise run: ALTER PUBLICATION {} SET (publish = '{}');",
                           settings_.publication, fmt::join(withheld, ", "), fmt::join(letters, ","),
                           quoted_name(), fmt::join(needed, ", ")));
}

std::vector<std::string> Publication::restrictions(
    const std::function<bool(const TableName&)>& was_followed) const {
  std::vector<std::string> found;
  for (const auto& [oid, table] : tables_) {
    if (topic_table(oid) == 0) continue;
    const std::string name = table.name.text();
    if (table.has_row_filter)
      found.push_back(
          fmt::format("the publication has a row filter for {}, and withholds the other rows", name));
    if (table.has_column_list)
      found.push_back(
          fmt::format("the publication has a column list for {}, and withholds the other columns", name));
    if (!table.is_logged && !table.is_partitioned)
      found.push_back(
          fmt::format("table {} is unlogged, so only snapshots read it. Run: ALTER TABLE {} SET LOGGED;",
                      name, quoted(oid)));
    else if (!table.is_partitioned && !is_published(oid) && !settings_.adds_tables &&
             (settings_.has_include_list || was_followed(tables_.at(topic_table(oid)).name)))
      found.push_back(
          fmt::format("table {} is not captured until you run: ALTER PUBLICATION {} ADD TABLE {};", name,
                      quoted_name(), quoted(oid)));
  }
  return found;
}

std::set<Oid> Publication::streamed() const {
  std::set<Oid> found, incomplete;
  for (const auto& [oid, table] : tables_) {
    const Oid topic = table.is_partitioned ? 0 : topic_table(oid);
    if (topic != 0)
      (!settings_.streams || !table.is_logged || (is_published(oid) && obstacle(oid).empty()) ? found
                                                                                              : incomplete)
          .insert(topic);
  }
  std::erase_if(found, [&](Oid oid) { return incomplete.contains(oid); });
  return found;
}

const Settings::Identity* Publication::wanted_identity(Oid oid) const {
  const CatalogTable& table = tables_.at(oid);
  for (const Settings::Identity& identity : settings_.identities) {
    // Partitions do not inherit the identity.
    const bool is_meant =
        identity.tables.matches(table.name.text()) ||
        (identity.kind != 'i' && std::ranges::any_of(lineage(table.parent), [&](Oid ancestor) {
           return identity.tables.matches(tables_.at(ancestor).name.text());
         }));
    if (is_meant)
      return identity.kind == table.identity && identity.index == table.identity_index ? nullptr : &identity;
  }
  return nullptr;
}

bool Publication::has_usable_identity(Oid oid) const {
  if (publication_ && !publication_->has_updates) return true;
  const CatalogTable& table = tables_.at(oid);
  const Settings::Identity* wanted = wanted_identity(oid);
  const char identity = wanted != nullptr ? wanted->kind : table.identity;
  // From version 18 on, all columns of the identity must be published.
  const bool hides_stored = catalog_.major_version() >= 18 && table.has_stored_column && publication_ &&
                            !publication_->has_stored_columns;
  if (identity == 'f') return !table.has_virtual_column && !hides_stored;
  if (identity == 'i') return wanted != nullptr || !table.identity_index.empty();
  return identity == 'd' && table.has_primary_key;
}

Oid Publication::member_for(Oid table) const {
  Oid member = table;
  for (const Oid oid : lineage(tables_.at(table).parent)) {
    if (matched_.contains(oid) && tables_.at(oid).has_primary_key && tables_.at(oid).is_owned &&
        std::ranges::all_of(leaves(oid), [&](Oid leaf) { return has_usable_identity(leaf); }))
      member = oid;
  }
  return member;
}

std::string Publication::obstacle(Oid leaf, bool is_created) const {
  const CatalogTable& table = tables_.at(leaf);
  const std::string name = table.name.text();
  if (is_published(leaf)) {
    for (const Oid oid : lineage(tables_.at(topic_table(leaf)).parent)) {
      if (publication_->via_partition_root && (publication_->has_all_tables || tables_.at(oid).is_named))
        return fmt::format(
            "the publication gives the changes of {} under the name {}. Add that to table.include.list", name,
            tables_.at(oid).name.text());
    }
    return "";
  }
  if (!table.is_logged || !settings_.adds_tables) return "";
  if (!has_usable_identity(leaf)) {
    std::string_view identity = "FULL";
    if (table.has_virtual_column) identity = "DEFAULT, ADD PRIMARY KEY (...)";
    if (table.has_primary_key) identity = "DEFAULT";
    const std::string mend =
        table.identity == 'f' && !table.has_virtual_column
            ? fmt::format("ALTER PUBLICATION {} SET (publish_generated_columns = stored);", quoted_name())
            : fmt::format("ALTER TABLE {} REPLICA IDENTITY {};", quoted(leaf), identity);
    return fmt::format(
        "table {} has no usable replica identity, so its UPDATEs and DELETEs would fail once it is "
        "published. Exclude it, or run: {}",
        name, mend);
  }
  if (table.is_owned && (!publication_ || publication_->is_owned)) return "";
  const bool adds = publication_ || is_created;
  return fmt::format(
      "only the owner of the publication and of table {} can publish it. As that user, run: {} PUBLICATION "
      "{} {} TABLE {};",
      name, adds ? "ALTER" : "CREATE", quoted_name(), adds ? "ADD" : "FOR", quoted(leaf));
}

std::vector<std::string> Publication::obstacles() const {
  std::vector<std::string> found;
  if (!publication_ && !settings_.creates_publication)
    found.push_back(
        fmt::format("publication.autocreate.mode is disabled, and the publication does not exist. Run: "
                    "CREATE PUBLICATION {} FOR TABLE ...;",
                    quoted_name()));
  bool is_created = false;
  for (const auto& [oid, table] : tables_) {
    if (table.is_partitioned || topic_table(oid) == 0) continue;
    std::string text = obstacle(oid, is_created);
    is_created = is_created || text.contains("run: CREATE PUBLICATION");
    if (!text.empty()) found.push_back(std::move(text));
    if (wanted_identity(oid) != nullptr && !table.is_owned)
      found.push_back(fmt::format(
          "replica.identity.autoset.values matches {}, which only its owner can alter", table.name.text()));
  }
  return found;
}

std::vector<std::string> Publication::warnings() const {
  std::vector<std::string> found;
  for (const auto& [oid, table] : tables_) {
    if (table.is_partitioned || topic_table(oid) == 0) continue;
    if (table.is_logged && is_published(oid) && !has_usable_identity(oid))
      found.push_back(
          fmt::format("table {} is published and has no usable replica identity, so the server refuses its "
                      "UPDATEs and DELETEs",
                      table.name.text()));
  }
  return found;
}

Status Publication::create() {
  // If no partition has a topic of its own, the server can name the parent, also for partitions that have been dropped.
  bool has_parent_topic = false, has_partition_topic = false;
  for (const auto& [oid, table] : tables_) {
    const Oid topic = table.parent == 0 || table.is_partitioned ? 0 : topic_table(oid);
    if (topic != 0) (topic == oid ? has_partition_topic : has_parent_topic) = true;
  }
  TRY(unless_duplicate(catalog_.session().execute(
      fmt::format("CREATE PUBLICATION {} WITH (publish_via_partition_root = {}{})", quoted_name(),
                  settings_.via_partition_root || (has_parent_topic && !has_partition_topic),
                  catalog_.major_version() >= 18 ? ", publish_generated_columns = stored" : ""))));
  return load();
}

Result<bool> Publication::try_to_run(const std::string& statements) {
  // One block, so that no failed transaction stays open. The application's statements queue behind a lock that waits.
  const std::string block = fmt::format(
      "BEGIN SET LOCAL lock_timeout = {}; {}; SET millrace.done = t; "
      "EXCEPTION WHEN lock_not_available OR deadlock_detected OR undefined_table OR undefined_object OR "
      "duplicate_object "
      "OR unique_violation THEN SET millrace.done = f; END",
      lock_wait_ms_, statements);
  TRY(catalog_.session().execute("DO " + database::postgres_literal(block)));
  TRY_ASSIGN(const auto done, catalog_.row("SHOW millrace.done", 1));
  return done[0] == "t";
}

std::vector<Oid> Publication::addable() const {
  std::vector<Oid> found;
  for (const auto& [oid, table] : tables_) {
    if (settings_.adds_tables && table.is_logged && !table.is_partitioned && topic_table(oid) != 0 &&
        !is_published(oid) && obstacle(oid).empty())
      found.push_back(oid);
  }
  return found;
}

Status Publication::remove_unidentified() {
  if (!settings_.adds_tables || !publication_ || !publication_->is_owned) return {};
  bool has_removed = false;
  const std::set<Oid> earlier = std::exchange(identified_, {});
  for (const auto& [oid, table] : tables_) {
    if (!table.is_named || (!matched_.contains(oid) && topic_table(oid) == 0)) continue;
    const bool is_usable =
        std::ranges::all_of(leaves(oid), [&](Oid leaf) { return has_usable_identity(leaf); });
    if (!is_usable && !earlier.contains(oid)) continue;
    identified_.insert(oid);
    if (is_usable) continue;
    TRY_ASSIGN(const bool is_removed, try_to_run(fmt::format("ALTER PUBLICATION {} DROP TABLE ONLY {}",
                                                             quoted_name(), quoted(oid))));
    has_removed |= is_removed;
  }
  return has_removed ? load() : Status();
}

Result<bool> Publication::update(bool is_streaming) {
  bool has_tried = false, has_failed = false;
  for (const auto& [oid, table] : tables_) {
    if (const Settings::Identity* wanted =
            table.is_owned && topic_table(oid) != 0 ? wanted_identity(oid) : nullptr) {
      const std::string identity = wanted->kind == 'i'
                                       ? "USING INDEX " + catalog_.session().quoted(wanted->index)
                                   : wanted->kind == 'f' ? "FULL"
                                   : wanted->kind == 'd' ? "DEFAULT"
                                                         : "NOTHING";
      TRY_ASSIGN(const bool is_set,
                 try_to_run(fmt::format("ALTER TABLE {} REPLICA IDENTITY {}", quoted(oid), identity)));
      has_tried = true;
      has_failed |= !is_set;
    }
  }
  if (has_tried) TRY(load());
  std::set<Oid> members;
  for (const Oid leaf : addable()) {
    if (wanted_identity(leaf) == nullptr) members.insert(member_for(leaf));
  }
  for (const Oid member : members) {
    // The earlier changes of an open transaction would be neither in the stream nor in the table's snapshot. Before the
    // stream, the creation of the slot waits for such transactions.
    const std::string only = tables_.at(member).is_partitioned ? "" : "ONLY ";
    const std::string lock =
        is_streaming ? fmt::format("LOCK {}{} IN SHARE MODE; ", only, quoted(member)) : "";
    TRY_ASSIGN(const bool is_added, try_to_run(fmt::format("{}ALTER PUBLICATION {} ADD TABLE ONLY {}", lock,
                                                           quoted_name(), quoted(member))));
    has_failed |= !is_added;
  }
  lock_wait_ms_ = has_failed ? std::min(2 * lock_wait_ms_, kLockWaitMsMax) : 50;
  if (!members.empty()) TRY(load());
  TRY(remove_unidentified());
  return !has_failed;
}

}  // namespace millrace::connectors::cdc::postgres
