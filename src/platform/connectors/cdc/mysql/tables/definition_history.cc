#include "platform/connectors/cdc/mysql/tables/definition_history.h"

#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors::cdc::mysql {

void DefinitionHistory::load(std::optional<int64_t> version) {
  version_ = version.value_or(context_.wall_ms());
  for (const connect::SourceOffset& stored : context_.stored_offsets()) {
    const Result<serde::Json> partition = serde::parse_json(stored.partition),
                              texts = serde::parse_json(stored.offset);
    if (!partition.ok() || !texts.ok() || !texts->is_object() ||
        serde::string_member(*partition, "server") != server_)
      continue;
    const std::optional<std::string> database = serde::string_member(*partition, "database");
    if (!database) continue;
    const QualifiedName name{*database, serde::text_member(*partition, "table")};
    auto& versions = entries_[name];
    unpruned_.insert(name);
    for (const auto& [key, text] : texts->items()) {
      const std::optional<int64_t> number = parse_integer(key, 0, INT64_MAX / 2);
      if (!number || !text.is_string() || (version && *number > *version)) {
        unsaved_.insert(name);
        continue;
      }
      versions[*number] = text.get<std::string>();
      if (!version) version_ = std::max(version_, *number + 1);
    }
  }
  if (version) return;
  for (const QualifiedName& name : names()) set(name, "");
}

std::string DefinitionHistory::find(const QualifiedName& name) const {
  const auto found = entries_.find(name);
  return found == entries_.end() || found->second.empty() ? "" : found->second.rbegin()->second;
}

void DefinitionHistory::set(const QualifiedName& name, std::string text) {
  if (text == find(name)) return;
  entries_[name][version_] = std::move(text);
  unsaved_.insert(name);
  unpruned_.insert(name);
}

std::vector<QualifiedName> DefinitionHistory::names() const {
  std::vector<QualifiedName> names;
  for (const auto& [name, versions] : entries_) {
    if (!versions.empty() && !versions.rbegin()->second.empty()) names.push_back(name);
  }
  return names;
}

Status DefinitionHistory::save() {
  if (unsaved_.empty()) return {};
  std::vector<connect::SourceOffset> offsets;
  for (const QualifiedName& name : std::exchange(unsaved_, {})) {
    serde::Json partition{{"server", server_}, {"database", name.database}}, texts;
    if (!name.table.empty()) partition["table"] = name.table;
    for (const auto& [version, text] : entries_[name]) texts[std::to_string(version)] = text;
    offsets.push_back({serde::dump_json(partition), texts.empty() ? "" : serde::dump_json(texts)});
    if (texts.empty()) {
      entries_.erase(name);
      unpruned_.erase(name);
    }
  }
  return context_.store(offsets);
}

void DefinitionHistory::prune(int64_t stored_version) {
  std::erase_if(unpruned_, [&](const QualifiedName& name) {
    auto& versions = entries_[name];
    auto needed = versions.upper_bound(stored_version);
    const bool is_done = needed == versions.end();
    if (needed != versions.begin() && !std::prev(needed)->second.empty()) --needed;
    if (needed != versions.begin()) unsaved_.insert(name);
    versions.erase(versions.begin(), needed);
    return is_done;
  });
}

}  // namespace millrace::connectors::cdc::mysql
