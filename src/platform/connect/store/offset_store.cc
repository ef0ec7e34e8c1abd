#include "platform/connect/store/offset_store.h"

#include <nlohmann/json.hpp>

#include "base/strings/json_string.h"
#include "platform/serde/json/document.h"

namespace millrace::connect {
namespace {

constexpr char kSourcePrefix[] = "millrace-source/";

std::string with_sorted_members(const serde::Json& json) {
  if (!json.is_object()) return serde::dump_json(json);
  std::map<std::string, serde::Json> members;
  for (const auto& member : json.items()) members[member.key()] = member.value();
  return serde::dump_json(members);
}

}  // namespace

Result<std::string> canonical_partition(std::string_view json) {
  TRY_ASSIGN(const serde::Json parsed, serde::parse_json(json));
  return with_sorted_members(parsed);
}

OffsetStore::OffsetStore(const OpenJournal& open)
    : journal_(open({.apply = [this](auto key, auto value, int64_t) { return apply(key, value); },
                     .publish = [] {},
                     .reset =
                         [this] {
                           const std::lock_guard lock(mutex_);
                           stored_.clear();
                         }})) {}

bool OffsetStore::apply(std::string_view key, std::optional<std::string_view> value) {
  const Result<serde::Json> parsed = serde::parse_json(key);
  if (!parsed.ok() || !parsed->is_array() || parsed->size() != 2 || !parsed->front().is_string())
    return false;
  const auto connector = parsed->front().get<std::string>();
  const std::string partition = with_sorted_members(parsed->back());
  const std::lock_guard lock(mutex_);
  if (value) {
    stored_[connector][partition] = {std::string(key), std::string(*value)};
  } else if (stored_[connector].erase(partition); stored_[connector].empty()) {
    stored_.erase(connector);
  }
  return true;
}

Result<SourceOffsets> OffsetStore::read(const std::string& connector) {
  TRY(journal_->sync());
  const std::lock_guard lock(mutex_);
  SourceOffsets out;
  if (!stored_.contains(connector)) return out;
  for (const auto& [partition, stored] : stored_.at(connector)) out[partition] = stored.offset;
  return out;
}

std::optional<std::string> OffsetStore::find(const std::string& connector,
                                             const std::string& partition) const {
  const std::lock_guard lock(mutex_);
  const auto known = stored_.find(connector);
  if (known == stored_.end() || !known->second.contains(partition)) return std::nullopt;
  return known->second.at(partition).offset;
}

Journal::Entry OffsetStore::entry(const std::string& connector, const std::string& partition,
                                  std::optional<std::string> offset) const {
  const std::lock_guard lock(mutex_);
  if (const auto known = stored_.find(connector); known != stored_.end() && known->second.contains(partition))
    return {known->second.at(partition).key, std::move(offset)};
  return {fmt::format("[{},{}]", json_quoted(connector), partition), std::move(offset)};
}

Result<SourceOffsets> ConnectorOffsets::read() {
  TRY_ASSIGN(SourceOffsets shared, shared_.read(connector_));
  if (!own_) return shared;
  TRY_ASSIGN(SourceOffsets own, own_->read(connector_));
  own.merge(shared);
  return own;
}

Status ConnectorOffsets::write(const Changes& changes) {
  // An offset that is deleted only from the own store would come back from the shared one.
  const bool deletes = std::ranges::any_of(changes, [](const auto& change) { return !change.second; });
  if (deletes) TRY(copy_to_shared(changes));
  TRY(write_to(primary(), changes));
  return deletes ? Status() : copy_to_shared(changes);
}

std::string ConnectorOffsets::cluster_id() const {
  const auto json = serde::parse_json(shared_.find(kSourcePrefix + connector_, "{}").value_or("{}"));
  return json.ok() ? serde::text_member(*json, "cluster_id") : "";
}

Status ConnectorOffsets::set_cluster_id(const std::string& id) {
  if (id == cluster_id()) return {};
  const std::string value = serde::dump_json({{"cluster_id", id}});
  return shared_.journal().append(std::array{shared_.entry(kSourcePrefix + connector_, "{}", value)});
}

Status ConnectorOffsets::write_to(OffsetStore& store, const Changes& changes) {
  std::vector<Journal::Entry> entries;
  for (const auto& [partition, offset] : changes)
    entries.push_back(store.entry(connector_, partition, offset));
  return entries.empty() ? Status() : store.journal().append(entries);
}

}  // namespace millrace::connect
