#include "platform/connectors/cdc/column_guard.h"

#include <fmt/ranges.h>

#include <nlohmann/json.hpp>

namespace millrace::connectors::cdc {
namespace {

/// An offset has no nested values, so a member is the text of JSON.
serde::Json nested_member(const serde::Json& offset, std::string_view name) {
  Result<serde::Json> json = serde::parse_json(serde::text_member(offset, name));
  return json.ok() && json->is_structured() ? std::move(*json) : serde::Json::object();
}

std::set<std::string> nested_names(const serde::Json& offset, std::string_view member) {
  std::set<std::string> names;
  for (const serde::Json& name : nested_member(offset, member)) {
    if (name.is_string()) names.insert(name.get<std::string>());
  }
  return names;
}

bool has_column(std::span<const ColumnName> columns, const std::string& name) {
  return std::ranges::contains(columns, name, &ColumnName::name);
}

}  // namespace

void ColumnGuard::load() {
  for (const connect::SourceOffset& stored : context_.stored_offsets()) {
    if (!stored.partition.contains(connect::kFormatMember)) continue;
    const Result<serde::Json> partition = serde::parse_json(stored.partition);
    const Result<serde::Json> offset = serde::parse_json(stored.offset);
    if (!partition.ok() || !offset.ok() || !partition->contains("table") ||
        serde::string_member(*partition, "server") != rules_.prefix())
      continue;
    const std::string table = serde::text_member(*partition, "table");
    Watched& watched = watched_[table] = {.settings = serde::text_member(*offset, "settings"),
                                          .published = nested_names(*offset, "published"),
                                          .doubted = nested_names(*offset, "doubted"),
                                          .retired = nested_names(*offset, "retired")};
    const serde::Json hidden = nested_member(*offset, "hidden");
    for (const auto& column : hidden.items())
      watched.hidden[column.key()] = column.value().is_number_unsigned() ? column.value().get<uint64_t>() : 0;
    rules_.set_retired(table, watched.retired);
  }
}

Status ColumnGuard::save(const std::string& table) {
  const Watched& watched = watched_.at(table);
  rules_.set_retired(table, watched.retired);
  return context_.store(
      {{{serde::dump_json({{"server", rules_.prefix()}, {"subject", "format"}, {"table", table}}),
         serde::dump_json({{"settings", watched.settings},
                           {"hidden", serde::dump_json(watched.hidden)},
                           {"published", serde::dump_json(watched.published)},
                           {"doubted", serde::dump_json(watched.doubted)},
                           {"retired", serde::dump_json(watched.retired)}})}}});
}

Status ColumnGuard::start(std::span<const TableOutline> outlines) {
  load();
  // The user has changed the settings, so they say which of the present columns are hidden.
  for (auto& [table, watched] : watched_) {
    if (watched.settings == rules_.hiding_settings()) continue;
    watched.settings = rules_.hiding_settings();
    watched.retired.merge(watched.doubted);
    watched.doubted.clear();
    for (const auto& [name, id] : std::exchange(watched.hidden, {})) watched.retired.insert(name);
    rules_.set_retired(table, watched.retired);
  }
  return compare(outlines, true);
}

std::vector<std::string> ColumnGuard::doubtful_columns(const TableName& table,
                                                       std::span<const ColumnName> columns) const {
  const auto own = watched_.find(table.text());
  const bool has_lost_hidden =
      own != watched_.end() && std::ranges::any_of(own->second.hidden, [&](const auto& hidden) {
        return !has_column(columns, hidden.first);
      });
  std::set<uint64_t> hidden_ids;  // of all tables, because a table can be renamed, too
  for (const auto& [name, watched] : watched_) {
    for (const auto& [column, id] : watched.hidden) hidden_ids.insert(id);
  }
  std::vector<std::string> doubtful;
  for (const ColumnName& column : columns) {
    const bool was_hidden = column.id != 0 && hidden_ids.contains(column.id);
    const bool may_have_been = has_lost_hidden && !own->second.published.contains(column.name) &&
                               !own->second.retired.contains(column.name);
    if ((was_hidden || may_have_been) && !rules_.hides(table, column.name)) doubtful.push_back(column.name);
  }
  return doubtful;
}

Status ColumnGuard::stop_at(const std::map<std::string, std::vector<std::string>>& doubted) {
  std::vector<std::string> names;
  for (const auto& [table, columns] : doubted) {
    if (columns.empty()) continue;
    for (const std::string& column : columns) names.push_back(fmt::format("{}.{}", table, column));
    Watched& watched = watched_[table];
    watched.settings = rules_.hiding_settings();
    watched.doubted.insert(columns.begin(), columns.end());
    TRY(save(table));
  }
  if (names.empty()) return {};
  return Error(
      ErrorCode::invalid_config,
      fmt::format("{} may have the values of a hidden column under another name, and no setting hides "
                  "it. Add it to column.exclude.list or to the mask. If it may be published, change "
                  "the entry of the hidden column so that it names only the columns that exist",
                  fmt::join(names, ", ")));
}

Status ColumnGuard::note(const TableShape& shape) {
  if (!rules_.has_column_settings() && watched_.empty()) return {};
  const std::string table = shape.name.text();
  if (shape.all_columns.empty() || latest_[table] == shape.all_columns) return {};
  TRY(stop_at({{table, doubtful_columns(shape.name, shape.all_columns)}}));
  latest_[table] = shape.all_columns;
  changed_.insert(table);
  return {};
}

Status ColumnGuard::note_rename(const TableName& table, const std::string& column, const TableName& new_table,
                                const std::string& new_column) {
  const auto watched = watched_.find(new_table.text());
  if (!rules_.hides(table, column) || rules_.hides(new_table, new_column) ||
      (watched != watched_.end() && watched->second.retired.contains(new_column)))
    return {};
  return stop_at({{new_table.text(), {new_column}}});
}

Status ColumnGuard::review() {
  if (changed_.empty()) return {};
  const std::set<std::string> changed = std::exchange(changed_, {});
  TRY_ASSIGN(const std::vector<TableOutline> outlines, log_.outlines([&](const TableName& table) {
    return changed.contains(table.text()) || named_.contains(table.text());
  }));
  return compare(outlines, false);
}

Result<bool> ColumnGuard::accept(const TableOutline& outline) {
  const std::string table = outline.name.text();
  const auto earlier = watched_.find(table);
  Watched now = earlier != watched_.end() ? earlier->second : Watched{.settings = rules_.hiding_settings()};
  now.hidden.clear();
  bool has_returned = false;
  for (const ColumnName& column : outline.columns) {
    has_returned = now.retired.erase(column.name) > 0 || has_returned;
    if (rules_.hides(outline.name, column.name))
      now.hidden[column.name] = column.id;
    else
      now.published.insert(column.name);
  }
  if (earlier != watched_.end() ? earlier->second == now : now.hidden.empty()) return false;
  watched_[table] = std::move(now);
  TRY(save(table));
  return has_returned;
}

Status ColumnGuard::compare(std::span<const TableOutline> outlines, bool is_start) {
  if (!rules_.has_column_settings() && watched_.empty()) return {};
  std::map<std::string, std::vector<std::string>> doubted;
  for (const TableOutline& outline : outlines)
    doubted[outline.name.text()] = doubtful_columns(outline.name, outline.columns);
  TRY(stop_at(doubted));
  TRY_ASSIGN(named_, rules_.check_column_settings(outlines));
  bool has_returned = false;
  for (const TableOutline& outline : outlines) {
    if (is_start) latest_[outline.name.text()] = outline.columns;
    TRY_ASSIGN(const bool has_old_name, accept(outline));
    has_returned = has_returned || has_old_name;
  }
  // The records of this batch have left the column out.
  return has_returned && !is_start ? connect::unavailable("a new column has the name of one that was hidden")
                                   : Status();
}

}  // namespace millrace::connectors::cdc
