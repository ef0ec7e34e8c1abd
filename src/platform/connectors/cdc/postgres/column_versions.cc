#include "platform/connectors/cdc/postgres/column_versions.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/strings/text.h"

namespace millrace::connectors::cdc::postgres {

ColumnVersions ColumnVersions::parse(std::string_view text) {
  ColumnVersions parsed;
  for (std::string_view entry : split_list(text)) {
    Column& column = parsed.columns_[std::string(take_until(entry, ':'))];
    column.number = take_until(entry, ':');
    column.altered_xid = take_until(entry, ':');
    column.is_key = take_until(entry, ':') == "t";
    column.is_filled = take_until(entry, ':') == "t";
    column.labels = take_until(entry, ':');
    column.attributes = entry;
  }
  return parsed;
}

std::string ColumnVersions::text() const {
  std::string text;
  for (const auto& [name, column] : columns_)
    text += fmt::format("{}{}:{}:{}:{}:{}:{}:{}", text.empty() ? "" : ",", name, column.number,
                        column.altered_xid, column.is_key ? 't' : 'f', column.is_filled ? 't' : 'f',
                        column.labels, column.attributes);
  return text;
}

ColumnVersions::Change ColumnVersions::since(const ColumnVersions& earlier, bool is_rewritten) const {
  if (earlier.columns_.empty()) return Change::none;
  const auto key_of = [](const ColumnVersions& table) {
    std::set<std::string> numbers;
    for (const auto& [name, column] : table.columns_) {
      if (column.is_key) numbers.insert(column.number);
    }
    return numbers;
  };
  const std::set<std::string> key = key_of(*this), earlier_key = key_of(earlier);
  if (!key.empty() && !earlier_key.empty() && key != earlier_key) return Change::keys;

  std::set<std::string> earlier_numbers;
  for (const auto& [name, column] : earlier.columns_) earlier_numbers.insert(column.number);
  Change change = Change::none;
  for (const auto& [name, column] : columns_) {
    const auto found = earlier.columns_.find(name);
    const Column* before = found != earlier.columns_.end() ? &found->second : nullptr;
    const bool is_altered = before == nullptr || before->altered_xid != column.altered_xid;
    const bool is_replaced = before != nullptr && before->number != column.number;
    // A composite value is delivered as text, which has the attributes' places but not their names.
    const bool has_other_text =
        before != nullptr && (!column.labels.starts_with(before->labels) ||
                              (!before->attributes.empty() && column.attributes != before->attributes));
    // A constant default needs no rewrite.
    if (column.is_filled && !earlier_numbers.contains(column.number)) {
      if (key.empty()) return Change::keys;
      change = Change::values;
    }
    // keep_dropped() has left no transaction with a name that had gone.
    const bool is_renamed =
        earlier_numbers.contains(column.number) && (before == nullptr || before->altered_xid.empty());
    if (!(is_altered && is_rewritten) && !is_replaced && !has_other_text && !is_renamed) continue;
    if (column.is_key || key.empty()) return Change::keys;
    change = Change::values;
  }
  return change;
}

std::vector<bool> ColumnVersions::key_flags(std::span<const std::string> hashes) const {
  std::set<std::string> missing;
  for (const auto& [name, column] : columns_) {
    if (column.is_key) missing.insert(column.number);
  }
  std::vector<bool> flags;
  for (const std::string& hash : hashes) {
    const auto found = columns_.find(hash);
    flags.push_back(found != columns_.end() && missing.erase(found->second.number) > 0);
  }
  return missing.empty() ? flags : std::vector<bool>();
}

void ColumnVersions::keep_dropped(const ColumnVersions& earlier) {
  constexpr size_t kColumnsMax = 3200;  // twice as many as a table can have
  const bool has_key = std::ranges::any_of(columns_, [](const auto& entry) { return entry.second.is_key; });
  for (const auto& [name, column] : earlier.columns_) {
    if (columns_.size() < kColumnsMax) columns_.try_emplace(name, Column{.number = column.number});
    if (!has_key && columns_.contains(name)) columns_[name].is_key = column.is_key;
  }
}

}  // namespace millrace::connectors::cdc::postgres
