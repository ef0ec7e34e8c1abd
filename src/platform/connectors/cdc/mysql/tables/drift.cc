#include "platform/connectors/cdc/mysql/tables/drift.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/binary/short_bytes.h"

namespace millrace::connectors::cdc::mysql {
namespace {

/// SHOW CREATE TABLE has a '?' for each character beyond U+FFFF, or for each of its bytes.
void restore_printed(const std::string& followed, std::string& shown) {
  const auto visible = [](std::string text) {
    std::erase_if(text, [](char c) { return c == '?' || (c & 0x80) != 0; });
    return text;
  };
  if (shown.contains('?') && !is_ascii(followed) && visible(followed) == visible(shown)) shown = followed;
}

void restore_column(const ColumnDefinition& followed, ColumnDefinition& shown) {
  if (followed.type != shown.type) return;
  if (followed.charset == shown.charset && followed.is_unsigned == shown.is_unsigned) {
    shown.synonym = followed.synonym;
    if (shown.type->kind == ColumnKind::integer) shown.length = followed.length;
  }
  for (size_t i = 0; i < std::min(followed.labels.size(), shown.labels.size()); ++i)
    restore_printed(followed.labels[i], shown.labels[i]);
  for (const size_t i : followed.true_labels) {
    const bool is_same =
        i < std::min(followed.labels.size(), shown.labels.size()) && followed.labels[i] == shown.labels[i];
    if (is_same && !std::ranges::contains(shown.true_labels, i)) shown.true_labels.push_back(i);
  }
  restore_printed(followed.default_value.value, shown.default_value.value);
}

bool keeps_values(const ColumnDefinition& followed, const ColumnDefinition& shown) {
  const bool has_width =
      followed.type->kind == ColumnKind::integer || followed.type->kind == ColumnKind::year;
  return followed.name == shown.name && followed.type == shown.type &&
         followed.is_unsigned == shown.is_unsigned && followed.charset == shown.charset &&
         followed.scale == shown.scale && (has_width || followed.length == shown.length) &&
         std::ranges::mismatch(followed.labels, shown.labels).in1 == followed.labels.end();
}

bool keeps_key(const TableDefinition& followed, const TableDefinition& shown) {
  const std::vector<std::string> names = followed.key_columns();
  return names == shown.key_columns() && std::ranges::all_of(names, [&](const std::string& name) {
           const std::optional<size_t> at = followed.find(name);
           return at && at == shown.find(name) && keeps_values(followed.columns[*at], shown.columns[*at]);
         });
}

}  // namespace

Drift Drift::between(const TableDefinition& followed, TableDefinition shown) {
  for (ColumnDefinition& column : shown.columns) {
    if (const std::optional<size_t> at = followed.find(column.name))
      restore_column(followed.columns[*at], column);
  }
  if (!keeps_key(followed, shown)) return {Kind::key, "the key or its place differs", std::move(shown)};
  const auto [ours, theirs] = std::ranges::mismatch(followed.columns, shown.columns, keeps_values);
  if (ours != followed.columns.end() || theirs != shown.columns.end()) {
    std::string description =
        fmt::format("column {} ({}) differs", ours - followed.columns.begin() + 1,
                    quoted_name(ours != followed.columns.end() ? ours->name : theirs->name));
    return {Kind::values, std::move(description), std::move(shown)};
  }
  if (followed.essence() != shown.essence())
    return {Kind::compatible, "an attribute or an index differs", std::move(shown)};
  TableDefinition same = followed;
  same.foreign_keys = std::move(shown.foreign_keys);
  return {same == followed ? Kind::none : Kind::foreign_keys, "", std::move(same)};
}

bool can_hide_drift(const TableDefinition& table, const TableChanges& changes) {
  const auto restates = [](const ColumnClause& clause) { return !clause.replaces.empty(); };
  if (!changes.converted_to.empty() || std::ranges::any_of(changes.columns, restates)) return true;
  // A dropped column can have changed places only with a neighbour of the same type.
  const auto has_twin = [&](const DropClause& drop) {
    const std::optional<size_t> at = table.find(drop.name);
    const auto is_twin = [&](size_t other) {
      return other < table.columns.size() &&
             table.columns[other].type->binlog_type == table.columns[*at].type->binlog_type;
    };
    return at && ((*at > 0 && is_twin(*at - 1)) || is_twin(*at + 1));
  };
  return std::ranges::any_of(changes.dropped_columns, has_twin);
}

/// The server rounds fractions, pads, and replaces NULL in every sql_mode. It cuts other values only in one that is not
/// strict.
static bool survives_conversion(const ColumnDefinition& before, const ColumnDefinition& after) {
  const ColumnKind kind = after.type->kind;
  if (kind != before.type->kind || (after.scale && after.scale != before.scale)) return false;
  if (before.is_nullable && !after.is_nullable) return false;
  if (after.is_auto_increment && !before.is_auto_increment) return false;  // it replaces 0
  if (kind >= ColumnKind::time && kind <= ColumnKind::timestamp) return after.length >= before.length;
  if (after.type->name == "char") return before.type == after.type;
  if (after.type->name == "binary") return before.type == after.type && before.length == after.length;
  return after.labels.size() >= before.labels.size() &&
         std::equal(before.labels.begin(), before.labels.end(), after.labels.begin());
}

bool can_change_values(const TableDefinition& table, const TableChanges& changes,
                       const TableDefinition& result) {
  return std::ranges::any_of(changes.columns, [&](const ColumnClause& clause) {
    const std::string& name = clause.replaces.empty() ? clause.column.name : clause.replaces;
    const std::optional<size_t> from = table.find(name), to = result.find(clause.column.name);
    if (!to) return false;
    const ColumnDefinition& after = result.columns[*to];
    if (after.is_generated) return true;
    const bool is_filled = after.default_value.kind != ColumnDefault::Kind::none || !after.is_nullable;
    if (!from)
      return after.is_auto_increment || after.default_value.kind >= ColumnDefault::Kind::now || is_filled;
    // An ADD with the name of an existing column follows its DROP, unless it has IF NOT EXISTS.
    if (clause.replaces.empty()) return !clause.is_conditional;
    return !survives_conversion(table.columns[*from], after);
  });
}

}  // namespace millrace::connectors::cdc::mysql
