#include "platform/connectors/cdc/mysql/tables/drift.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/short_bytes.h"

namespace millrace::connectors::cdc::mysql {
namespace {

/// SHOW CREATE TABLE has a '?' for each character beyond U+FFFF, or for each of its bytes.
void restore_printed(const std::string& followed, std::string& shown) {
  const auto visible = [](std::string text) {
    std::erase_if(text, [](char c) { return c == '?' || (c & 0x80) != 0; });
    return text;
  };
  if (shown.find('?') != std::string::npos && !is_ascii(followed) && visible(followed) == visible(shown))
    shown = followed;
}

void restore_column(const ColumnDefinition& followed, ColumnDefinition& shown) {
  if (followed.type != shown.type) return;
  if (followed.charset == shown.charset && followed.is_unsigned == shown.is_unsigned) {
    shown.synonym = followed.synonym;
    if (shown.type->kind == ColumnKind::integer) shown.length = followed.length;
  }
  for (size_t i = 0; i < std::min(followed.labels.size(), shown.labels.size()); ++i)
    restore_printed(followed.labels[i], shown.labels[i]);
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

}  // namespace millrace::connectors::cdc::mysql
