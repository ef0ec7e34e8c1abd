#include "platform/connectors/cdc/postgres/followed_tables.h"

#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors::cdc::postgres {
namespace {

/// The `subject` in the partition of a table's offset.
constexpr std::string_view kTableSubject = "table";

}  // namespace

connect::SourceOffset FollowedTables::to_offset(const std::string& name, const Followed* table) const {
  const std::string partition =
      serde::dump_json({{"server", events_.prefix()}, {"subject", kTableSubject}, {"table", name}});
  if (table == nullptr) return {partition, ""};
  std::string leaves;
  for (const auto& [oid, leaf] : table->leaves)
    leaves +=
        fmt::format("{}{}:{}:{}:{}", leaves.empty() ? "" : ",", oid, leaf.file, leaf.route, leaf.shown_by);
  return {partition, serde::dump_json({{"oid", table->oid},
                                       {"since", table->since},
                                       {"leaves", leaves},
                                       {"columns", table->columns.text()}})};
}

void FollowedTables::resume(Lsn end) {
  for (const auto& [oid, table] : publication_.tables()) seen_.insert(oid);
  for (const connect::SourceOffset& stored : context_.stored_offsets()) {
    const Result<serde::Json> partition = serde::parse_json(stored.partition);
    const Result<serde::Json> offset = serde::parse_json(stored.offset);
    if (!partition.ok() || !offset.ok() || serde::string_member(*partition, "subject") != kTableSubject ||
        serde::string_member(*partition, "server") != events_.prefix())
      continue;
    Followed& table = tables_[serde::text_member(*partition, "table")];
    table.oid = static_cast<Oid>(serde::integer_member(*offset, "oid").value_or(0));
    table.since = std::min(static_cast<Lsn>(serde::integer_member(*offset, "since").value_or(0)), end);
    settled_ = std::max(settled_, table.since);
    const std::string leaves = serde::text_member(*offset, "leaves");
    for (std::string_view leaf : split_list(leaves)) {
      const Oid oid = parse_integer<Oid>(take_until(leaf, ':')).value_or(0);
      const Oid file = parse_integer<Oid>(take_until(leaf, ':')).value_or(0);
      const std::string route(take_until(leaf, ':'));
      table.leaves[oid] = {route, file, parse_integer<uint32_t>(leaf).value_or(0)};
    }
    table.columns = ColumnVersions::parse(serde::text_member(*offset, "columns"));
  }
}

Status FollowedTables::start_again() {
  resume(0);
  const std::map<std::string, Followed> earlier = std::exchange(tables_, {});
  std::vector<connect::SourceOffset> changes;
  for (const Oid oid : publication_.streamed()) {
    const std::string name = publication_.find(oid)->name.text();
    changes.push_back(to_offset(name, &(tables_[name] = describe(oid))));
  }
  for (const auto& [name, table] : earlier) {
    if (!tables_.contains(name)) changes.push_back(to_offset(name, nullptr));
  }
  return changes.empty() ? Status() : context_.store(changes);
}

FollowedTables::Followed FollowedTables::describe(Oid table) const {
  Followed described{.oid = table, .columns = ColumnVersions::parse(publication_.find(table)->columns)};
  for (const Oid leaf : publication_.leaves(table))
    described.leaves[leaf] = {publication_.route(leaf), publication_.find(leaf)->file};
  return described;
}

Result<bool> FollowedTables::has_earlier_rows(Oid leaf, Oid topic) {
  const CatalogTable& table = *publication_.find(leaf);
  // SET LOGGED rewrites a table, and the log has none of the rows that it had by then.
  const bool is_from_birth = table.file == leaf && table.is_logged && publication_.is_routed_from_birth(leaf);
  if (is_from_birth && leaf == topic && publication_.has_all_tables()) return false;
  // One transaction can create, fill and attach a table. The catalog is then the same as after PARTITION OF.
  return finds_row(fmt::format("SELECT 1 FROM ONLY {} WHERE {}", catalog_.session().quoted(table.name),
                               is_from_birth ? fmt::format("xmin = '{}'", table.attached_xid) : "true"));
}

Result<bool> FollowedTables::may_have_been_unlogged(Oid leaf) {
  const CatalogTable& table = *publication_.find(leaf);
  if (table.is_named && table.moved_xid == 0) return false;  // the server rejects SET UNLOGGED for it
  // SET LOGGED writes all rows and indexes again, under its own transaction id. VACUUM FULL keeps the ids of the rows.
  return finds_row(fmt::format(R"(
      SELECT 1 FROM (SELECT xmin AS writer FROM ONLY {0} LIMIT 10000) first_rows JOIN pg_class c ON c.xmin = writer
      WHERE c.oid = {1} OR c.oid IN (SELECT indexrelid FROM pg_index WHERE indrelid = {1}))",
                               catalog_.session().quoted(table.name), leaf));
}

Result<bool> FollowedTables::finds_row(const std::string& query) {
  const Result<database::Rows> rows = catalog_.session().query(query + " LIMIT 1", 1);
  if (!rows.ok() && connect::is_transient(rows.error())) return rows.error();
  return !rows.ok() || !rows->empty();
}

Status FollowedTables::report_created() {
  std::set<Oid> seen;
  for (const auto& [oid, table] : publication_.tables()) {
    seen.insert(oid);
    if (seen_.contains(oid) || table.is_partitioned || publication_.topic_table(oid) != oid ||
        !publication_.is_routed_from_birth(oid))
      continue;
    const auto first = first_topics_.find(oid);
    if (first != first_topics_.end() && first->second != table.name.text()) continue;
    TRY_ASSIGN(const bool has_rows, has_earlier_rows(oid, oid));
    // The records of the first rows lack a column that was added with a default since.
    TRY_ASSIGN(const bool has_new_column,
               finds_row(fmt::format("SELECT 1 FROM pg_attribute JOIN pg_index ON indrelid = attrelid "
                                     "WHERE attrelid = {} AND atthasmissing AND indisprimary",
                                     oid)));
    if (has_rows || has_new_column)
      TRY(events_.missed(table.name));
    else
      events_.created(table.name);
  }
  seen_ = std::move(seen);
  first_topics_.clear();
  return {};
}

Result<bool> FollowedTables::compare(const TableName& name, const Followed& earlier, const Followed& now) {
  if (earlier.oid != now.oid) {
    TRY(events_.lost_rows(name));
    TRY(events_.joined(name));
    return true;
  }
  bool has_lost_leaf = false, has_gap = false, has_new_rows = false, is_rewritten = false;
  for (const auto& [oid, leaf] : earlier.leaves) {
    const auto found = now.leaves.find(oid);
    if (found == now.leaves.end()) {
      has_lost_leaf = true;
    } else if (leaf.shown_by != 0) {
      // If it was attached after the stream had shown it, it has been detached in between.
      const CatalogTable& table = *publication_.find(oid);
      has_lost_leaf |= !table.is_partition_from_birth && precedes(leaf.shown_by, table.attached_xid);
    } else if (found->second.route != leaf.route) {
      has_gap = true;
    } else if (found->second.file != leaf.file && !has_gap) {
      is_rewritten = true;
      has_lost_leaf |= publication_.hides_truncation(oid);
      TRY_ASSIGN(has_gap, may_have_been_unlogged(oid));
    }
  }
  for (const auto& [oid, leaf] : now.leaves) {
    const auto found = earlier.leaves.find(oid);
    if (has_gap || has_new_rows || (found != earlier.leaves.end() && found->second.shown_by == 0)) continue;
    TRY_ASSIGN(has_new_rows, has_earlier_rows(oid, now.oid));
  }
  const ColumnVersions::Change change = now.columns.since(earlier.columns, is_rewritten);
  const bool has_other_values = change != ColumnVersions::Change::none;
  const bool has_other_keys =
      change == ColumnVersions::Change::keys || (has_other_values && settings_.has_custom_keys);
  if (has_lost_leaf || has_gap || has_other_keys) TRY(events_.lost_rows(name));
  if (!has_gap && !has_new_rows && !has_other_values) return false;
  TRY(events_.missed(name));
  return true;
}

Status FollowedTables::review() {
  TRY(report_created());
  TRY_ASSIGN(const Lsn end, catalog_.end_of_log());
  std::set<Oid> topics = publication_.streamed();
  for (const auto& [oid, table] : publication_.tables()) {
    if (table.is_partitioned && has_followed(table.name) && publication_.leaves(oid).empty())
      topics.insert(oid);
  }
  std::set<std::string> present;
  std::vector<connect::SourceOffset> changes;
  for (const Oid oid : topics) {
    const TableName& name = publication_.find(oid)->name;
    present.insert(name.text());
    Followed now = describe(oid);
    now.since = end;
    if (const auto earlier = tables_.find(name.text()); earlier != tables_.end()) {
      TRY_ASSIGN(const bool is_read_again, compare(name, earlier->second, now));
      if (!is_read_again) now.since = earlier->second.since;
      if (now.oid == earlier->second.oid) now.columns.keep_dropped(earlier->second.columns);
      if (now == earlier->second) continue;
    }
    settled_ = std::max(settled_, now.since);
    changes.push_back(to_offset(name.text(), &now));
    tables_[name.text()] = std::move(now);
  }
  forget_vanished(present, changes);
  if (changes.empty()) return {};
  ++version_;
  // The events have stored the consequences by now, so after a crash a difference is at worst found twice.
  return context_.store(changes);
}

void FollowedTables::forget_vanished(const std::set<std::string>& present,
                                     std::vector<connect::SourceOffset>& changes) {
  constexpr size_t kVanishedMax = 1'000;
  if (tables_.size() <= present.size() + kVanishedMax) return;
  std::multimap<Lsn, std::string> vanished;
  for (const auto& [name, table] : tables_) {
    if (!present.contains(name)) vanished.emplace(table.since, name);
  }
  for (; vanished.size() > kVanishedMax; vanished.erase(vanished.begin())) {
    changes.push_back(to_offset(vanished.begin()->second, nullptr));
    tables_.erase(vanished.begin()->second);
  }
}

bool FollowedTables::is_behind(const TableName& name, Oid oid, Lsn commit) const {
  const auto found = tables_.find(name.text());
  return found != tables_.end() && found->second.oid == oid && found->second.since <= commit;
}

Result<std::vector<bool>> FollowedTables::key_flags(const TableName& name, const RelationMessage& relation) {
  const auto found = tables_.find(name.text());
  if (found == tables_.end() || relation.columns.empty()) return std::vector<bool>();
  std::string selected;
  for (const RelationMessage::Column& column : relation.columns)
    selected += fmt::format("{}hashtext({}::name)", selected.empty() ? "" : ", ",
                            database::postgres_literal(column.name));
  TRY_ASSIGN(const std::vector<std::string> hashes,
             catalog_.row("SELECT " + selected, relation.columns.size()));
  return found->second.columns.key_flags(hashes);
}

Status FollowedTables::note_partition(Oid table, Oid partition, uint32_t xid) {
  const CatalogTable* today = publication_.find(table);
  if (today == nullptr || !today->is_partitioned) return {};
  const auto found = tables_.find(today->name.text());
  if (found == tables_.end() || found->second.oid != table) return {};
  const bool is_new = found->second.leaves.try_emplace(partition, Leaf{.shown_by = xid}).second;
  if (is_new) return context_.store({{to_offset(found->first, &found->second)}});
  // A review that is ahead of the stream has seen only its return. age() tells a later id from one that has wrapped around.
  const CatalogTable* leaf = publication_.find(partition);
  if (leaf == nullptr || leaf->is_partition_from_birth || !precedes(xid, leaf->attached_xid)) return {};
  TRY_ASSIGN(const bool has_returned,
             finds_row(fmt::format("SELECT 1 WHERE age('{}'::xid) >= 0", leaf->attached_xid)));
  return has_returned ? events_.lost_rows(today->name) : Status();
}

Status FollowedTables::note_route(Oid oid, const TableName* topic, Lsn commit) {
  const std::string topic_name = topic != nullptr ? topic->text() : "";
  if (!seen_.contains(oid) && first_topics_.emplace(oid, topic_name).first->second != topic_name)
    seen_.insert(oid);  // report_created() must skip a table whose changes went to two topics
  const CatalogTable* today = publication_.find(oid);
  const Oid topic_today = publication_.topic_table(oid);
  if (topic_today == oid && today->name.text() != topic_name) TRY(events_.joined(today->name));

  // The catalog may be back in its old state at the next review, so the gap is written down now.
  for (auto& [name, table] : tables_) {
    const bool is_own = table.oid == oid || table.leaves.contains(oid);
    const bool is_diverted = is_own && name != topic_name;
    const bool is_intruder = !is_own && name == topic_name && topic_today != table.oid;
    if (commit < table.since || (!is_diverted && !is_intruder)) continue;
    bool has_changed = false;
    for (auto& [leaf_oid, leaf] : table.leaves) {
      if (is_intruder || table.oid == oid || leaf_oid == oid)
        has_changed |= !std::exchange(leaf.route, "").empty();
    }
    if (has_changed) TRY(context_.store({{to_offset(name, &table)}}));
  }
  return {};
}

}  // namespace millrace::connectors::cdc::postgres
