#include "platform/connectors/cdc/mysql/tables/followed_tables.h"

#include <fmt/format.h>

#include "base/strings/utf8.h"

namespace millrace::connectors::cdc::mysql {
namespace {

/// Tables that are not captured are followed, too, because a rename or a LIKE can make a captured table of one. Beyond
/// these numbers, at the start and in all, such a table's definition comes from the server when it is needed.
constexpr size_t kOtherTablesAtStartMax = 1000, kOtherTablesMax = 5000;

}  // namespace

Status FollowedTables::load(LogPosition start, const CatalogState& stored) {
  const std::optional<int64_t> version = stored.version;
  if (stored.has_unconfirmed_rows) {
    TRY_ASSIGN(compared_earlier_, server_.end_of_log());
    compared_until_ = compared_earlier_;
  }
  TRY_ASSIGN(logs_cascades_, server_.logs_cascades());
  history_.load(version);
  for (const QualifiedName& name : history_.names()) {
    if (captures(name) && !is_sequence(name)) captured_.insert(name);
    if (history_.find(name).contains(" REFERENCES ")) set(name, known(name), true);
  }
  if (!stored.has_foreign_keys) {
    for (const QualifiedName& name : history_.names()) TRY(add_foreign_keys(name));
  }
  TRY_ASSIGN(const std::vector<QualifiedName> present, server_.list());
  std::set<std::string> databases;
  for (const QualifiedName& name : present) {
    if (captures(name)) databases.insert(name.database);
  }
  std::vector<QualifiedName> missing;
  size_t others = 0;
  for (const QualifiedName& name : present) {
    const bool is_near = !version && (name.table.empty() ? events_.captures_group(name.database)
                                                         : databases.contains(name.database));
    if (history_.find(name).empty() && (captures(name) || (is_near && ++others <= kOtherTablesAtStartMax)))
      missing.push_back(name);
  }
  // In parts, so that not all definitions are in memory at once.
  for (std::span<const QualifiedName> rest = missing; !rest.empty();) {
    const size_t count = std::min<size_t>(rest.size(), 200);
    TRY(fetch(rest.first(count), start));
    rest = rest.subspan(count);
  }
  TRY(fetch_parents(start));
  unchecked_ = version ? captured_ : std::set<QualifiedName>();
  return history_.save();
}

bool FollowedTables::captures(const QualifiedName& name) const {
  return !name.table.empty() && !is_system_database(name.database) && events_.captures(table_name(name));
}

bool FollowedTables::is_sequence(const QualifiedName& name) const {
  return history_.find(name).ends_with(" SEQUENCE=1");
}

std::optional<TableDefinition> FollowedTables::known(const QualifiedName& name) {
  Result<TableDefinition> definition =
      parse_definition("CREATE TABLE t " + history_.find(name), server_.environment());
  return definition.ok() ? std::optional(std::move(*definition)) : std::nullopt;
}

void FollowedTables::set(const QualifiedName& name, std::optional<TableDefinition> definition,
                         bool is_in_doubt) {
  const bool is_captured = captures(name);
  const bool is_followed = is_captured || history_.size() < captured_.size() + kOtherTablesMax ||
                           !history_.find(name).empty() || asked_parents_.contains(name);
  if (definition) {
    for (ForeignKey& key : definition->foreign_keys) key.parent = server_.parent_of(key, name);
  }
  if (is_followed && is_utf8(as_bytes(name.text()))) {
    std::string text;
    if (definition) text = name.table.empty() ? definition->charset : definition->text();
    history_.set(name, std::move(text));
    // A table whose definition is unknown probably still has its foreign keys.
    if (definition || !is_in_doubt)
      cascades_.set(name, definition ? definition->foreign_keys : std::vector<ForeignKey>(),
                    is_captured && !logs_cascades_);
  }
  checked_ids_.erase(name);
  if (!definition) asked_parents_.erase(name);
  if (is_captured && (definition ? !definition->is_sequence : is_in_doubt)) {
    captured_.insert(name);
    unchecked_.insert(name);
  } else {
    captured_.erase(name);
    compared_at_.erase(name);
    unchecked_.erase(name);
  }
}

Status FollowedTables::fetch(std::span<const QualifiedName> names, LogPosition at) {
  TRY_ASSIGN(const std::vector<ServerDefinitions::Shown> shown, server_.show_at(names, at));
  for (size_t i = 0; i < names.size(); ++i) {
    set(names[i], shown[i].definition, !shown[i].doubt.empty());
    if (shown[i].doubt.empty()) continue;
    TRY_ASSIGN(const ServerDefinitions::Shown now, server_.show_printed(names[i]));
    if (now.definition)
      cascades_.set(names[i], now.definition->foreign_keys, captures(names[i]) && !logs_cascades_);
  }
  return {};
}

Status FollowedTables::fetch_if_missing(const QualifiedName& name, LogPosition at) {
  return history_.find(name).empty() ? fetch({&name, 1}, at) : Status();
}

Status FollowedTables::fetch_parents(LogPosition at) {
  while (true) {
    std::vector<QualifiedName> missing;
    for (const auto& [name, reach] : cascades_.parents()) {
      if (!captures(name) && !asked_parents_.contains(name) && history_.find(name).empty())
        missing.push_back(name);
    }
    std::erase_if(asked_parents_,
                  [&](const QualifiedName& name) { return !cascades_.parents().contains(name); });
    if (missing.empty()) return {};
    asked_parents_.insert(missing.begin(), missing.end());
    TRY(fetch(missing, at));
    asked_parents_.insert(missing.begin(), missing.end());  // also those that do not exist
  }
}

Status FollowedTables::add_foreign_keys(const QualifiedName& name) {
  std::optional<TableDefinition> followed = name.table.empty() ? std::nullopt : known(name);
  if (!followed || !followed->foreign_keys.empty()) return {};
  TRY_ASSIGN(const ServerDefinitions::Shown now, server_.show_printed(name));
  if (!now.definition) return {};
  followed->foreign_keys = now.definition->foreign_keys;
  set(name, std::move(followed));
  return {};
}

const QualifiedName* FollowedTables::captured_in(const std::string& database) const {
  const auto next = captured_.lower_bound({database});
  return next != captured_.end() && next->database == database ? &*next : nullptr;
}

Status FollowedTables::compare_before_rows(const QualifiedName& name, const MappedTable& mapped,
                                           LogPosition at, bool is_fresh) {
  using enum Drift::Kind;
  const std::optional<TableDefinition> followed = known(name);
  if (!followed || mapped.difference(*followed)) return {};
  TRY_ASSIGN(const ServerDefinitions::Shown now, server_.show_printed(name));
  if (!now.definition || Drift::between(*followed, *now.definition).kind <= foreign_keys) return {};
  TRY_ASSIGN(const std::vector<ServerDefinitions::Shown> then, server_.show_at({&name, 1}, at));
  if (!then[0].definition || mapped.difference(*then[0].definition)) return {};
  const Drift drift = Drift::between(*followed, *then[0].definition);
  if (drift.kind <= foreign_keys) return {};
  // Fresh rows with a new table id almost certainly follow the change. If they precede it, the snapshot that adopt()
  // requests replaces their records, as long as the keys are right.
  if (drift.kind == compatible || (drift.kind == values && is_fresh) || trusts_server_)
    return adopt(name, *followed, drift);
  return Error(
      ErrorCode::invalid_config,
      fmt::format(
          "the definition that {} had at {}:{} is not certain: the server's is not the one that the DDL in "
          "the binary log gives, as after DDL with sql_log_bin=0 ({}), and the rows fit both. If they were "
          "written after that change, set snapshot.mode=recovery for one start; the table is then read "
          "again. Otherwise delete the connector's offsets for a new snapshot. SET GLOBAL "
          "binlog_row_metadata = FULL prevents this for later changes",
          name.text(), at.file, at.position, drift.description));
}

Status FollowedTables::adopt(const QualifiedName& name, const TableDefinition& followed, const Drift& drift) {
  using enum Drift::Kind;
  if (drift.kind == none) return {};
  history_.advance();  // an offset before this place keeps the followed definition
  set(name, drift.definition);
  if (drift.kind == foreign_keys) return {};
  context_.trace().warn("using the server's definition of {}: {}", name.text(), drift.description);
  // With another number of columns, no row can have been decoded with the wrong definition.
  const bool was_ambiguous = followed.columns.size() == drift.definition.columns.size();
  const bool has_other_key = !followed.has_keys_like(drift.definition);
  if (has_other_key || (drift.kind == key && was_ambiguous)) TRY(events_.lost_rows(table_name(name)));
  return has_other_key || (drift.kind >= values && was_ambiguous) ? events_.missed(table_name(name))
                                                                  : Status();
}

Result<TableDefinition> FollowedTables::definition_for(const QualifiedName& name, const MappedTable& mapped,
                                                       uint64_t table_id, LogPosition at, bool is_fresh) {
  if (const auto checked = checked_ids_.find(name);
      checked == checked_ids_.end() || checked->second != table_id) {
    TRY(compare_before_rows(name, mapped, at, is_fresh));
    checked_ids_[name] = table_id;
    if (!mapped.is_full()) {
      TRY_ASSIGN(compared_until_, server_.end_of_log());
      compared_at_[name] = compared_until_;
    }
  }
  const std::optional<TableDefinition> followed = known(name);
  std::optional<std::string> difference = followed ? mapped.difference(*followed) : std::nullopt;
  if (followed && !difference) return *followed;

  TRY_ASSIGN(const std::vector<ServerDefinitions::Shown> then, server_.show_at({&name, 1}, at));
  TRY_ASSIGN(const ServerDefinitions::Shown now, server_.show(name));
  for (const auto* candidate : {&then[0].definition, trusts_server_ ? &now.definition : nullptr}) {
    if (candidate == nullptr || !*candidate) continue;
    if (const std::optional<std::string> other = mapped.difference(**candidate)) {
      difference = other;
      continue;
    }
    if (followed)
      context_.trace().warn("using the server's definition of {}: {}", name.text(), difference.value_or(""));
    // One that is only trusted may be ahead of the stream, so no DDL may be applied to it.
    set(name, candidate == &now.definition ? std::nullopt : *candidate, true);
    if (followed && !followed->has_keys_like(**candidate)) TRY(note_other_rows(name));
    return **candidate;
  }
  if (std::optional<TableDefinition> whole =
          mapped.definition(now.definition ? *now.definition : followed.value_or(TableDefinition())))
    return std::move(*whole);
  return Error(
      ErrorCode::invalid_config,
      fmt::format(
          "the definition that {} had at {}:{} is not certain: {}. If the server's present definition is the "
          "right one, set snapshot.mode=recovery for one start. Otherwise delete the connector's offsets for "
          "a new snapshot, or take the table off the list until the connector has passed its DDL. "
          "SET GLOBAL binlog_row_metadata = FULL prevents this for later changes",
          name.text(), at.file, at.position,
          difference.value_or(then[0].doubt.empty() ? "the server no longer has the table" : then[0].doubt)));
}

bool FollowedTables::was_compared_after(const QualifiedName& name, LogPosition end) const {
  const auto found = compared_at_.find(name);
  return ServerDefinitions::place_of(end) <=
         (found != compared_at_.end() ? found->second : compared_earlier_);
}

Status FollowedTables::compare_with_server(LogPosition at) {
  constexpr size_t kComparedMax = 20;
  for (const QualifiedName& name : std::exchange(suspects_, {})) {
    const std::optional<TableDefinition> followed = known(name);
    if (!followed) continue;
    TRY_ASSIGN(const std::vector<ServerDefinitions::Shown> then, server_.show_at({&name, 1}, at));
    if (then[0].definition) TRY(adopt(name, *followed, Drift::between(*followed, *then[0].definition)));
  }
  TRY(fetch_parents(at));

  auto next = captured_.upper_bound(compared_last_);
  if (next == captured_.end()) next = captured_.begin();
  if (next != captured_.end()) unchecked_.insert(compared_last_ = *next);
  for (size_t count = 0; count < kComparedMax && !unchecked_.empty(); ++count) {
    const QualifiedName name = unchecked_.extract(unchecked_.begin()).value();
    const std::optional<TableDefinition> followed = known(name);
    if (!followed) continue;
    TRY_ASSIGN(const ServerDefinitions::Shown now, server_.show_printed(name));
    if (now.definition && Drift::between(*followed, *now.definition).kind != Drift::Kind::none)
      suspects_.push_back(name);
  }
  return {};
}

Status FollowedTables::note_other_rows(const QualifiedName& name) {
  if (!captured_.contains(name)) return {};
  TRY(events_.lost_rows(table_name(name)));
  return events_.joined(table_name(name));
}

void FollowedTables::change_references(const QualifiedName& parent,
                                       const std::function<void(ForeignKey&)>& change) {
  for (const QualifiedName& child : cascades_.children_of(parent)) {
    std::optional<TableDefinition> definition = known(child);
    if (!definition) continue;
    for (ForeignKey& key : definition->foreign_keys) {
      if (key.parent == parent) change(key);
    }
    set(child, std::move(definition));
  }
}

std::vector<std::pair<std::string, std::string>> renamed_columns(const TableChanges& changes) {
  std::vector<std::pair<std::string, std::string>> renamed;
  for (const ColumnClause& clause : changes.columns) {
    if (!clause.replaces.empty() && clause.replaces != clause.column.name)
      renamed.emplace_back(clause.replaces, clause.column.name);
  }
  for (const ColumnEdit& edit : changes.edits) {
    if (edit.name) renamed.emplace_back(edit.column, *edit.name);
  }
  return renamed;
}

void FollowedTables::rename_referenced_columns(const QualifiedName& parent, const TableChanges& changes) {
  const auto renamed = renamed_columns(changes);
  if (renamed.empty()) return;
  change_references(parent, [&](ForeignKey& key) {
    for (std::string& column : key.parent_columns) {
      const auto pair =
          std::ranges::find_if(renamed, [&](const auto& p) { return same_name(p.first, column); });
      if (pair != renamed.end()) column = pair->second;
    }
  });
}

std::optional<TableDefinition> FollowedTables::prepare_rename(const QualifiedName& from,
                                                              const QualifiedName& to) {
  change_references(from, [&](ForeignKey& key) { key.parent = to; });
  std::optional<TableDefinition> definition = known(from);
  if (definition) {
    for (ForeignKey& key : definition->foreign_keys) {
      if (key.name.starts_with(from.table + "_ibfk_")) key.name.replace(0, from.table.size(), to.table);
    }
  }
  return definition;
}

}  // namespace millrace::connectors::cdc::mysql
