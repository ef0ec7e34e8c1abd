#include "platform/registry/store.h"

#include <fmt/core.h>

#include <algorithm>

namespace millrace::registry {
namespace {

constexpr size_t kEntryOverheadBytes = 600;

size_t bytes_of(const std::string& subject, const SchemaContent& content) {
  size_t bytes = kEntryOverheadBytes + 3 * subject.size() + content.text.size() + content.metadata.size() +
                 content.rule_set.size();
  for (const SchemaReference& r : content.references)
    bytes += sizeof r + r.name.size() + r.subject.size() + subject.size();
  return bytes;
}

/// nullopt for records whose keys are never removed.
std::optional<bool> removes_key(const Record& record) {
  if (const auto* schema = std::get_if<SchemaRecord>(&record))
    return !schema->version.content && !schema->opaque;
  if (const auto* setting = std::get_if<SettingRecord>(&record)) return setting->json.empty();
  if (const auto* context = std::get_if<ContextRecord>(&record)) return !context->exists;
  return std::nullopt;
}

/// Removes an item from a map of sets.
template <class Map, class Key, class Item>
void unlist(Map& map, const Key& key, const Item& item) {
  auto& items = map[key];
  items.erase(item);
  if (items.empty()) map.erase(key);
}

template <class Map>
std::vector<std::string> names_with_prefix(const Map& map, std::string_view prefix) {
  const SubjectName wanted = split_subject(prefix);
  std::vector<std::string> names;
  map.for_each([&](const std::string& subject, const auto&) {
    const SubjectName parts = split_subject(subject);
    if ((wanted.context == kAnyContext || wanted.context == parts.context) &&
        parts.name.starts_with(wanted.name))
      names.push_back(subject);
  });
  std::ranges::sort(names);
  return names;
}

const Store::Uses& uses_or_none(const Store::Uses* uses) {
  static const Store::Uses kNone;
  return uses != nullptr ? *uses : kNone;
}

}  // namespace

// Compaction compares keys as bytes, and other registries spell the same key differently. Those spellings are
// remembered, so that encode() writes a tombstone for each and compaction removes the old record.
void Store::apply(const Record& record, std::string_view key) {
  std::visit([this](const auto& r) { fold(r); }, record);
  const std::optional<bool> removal = removes_key(record);
  if (!removal) return;
  const std::string own_key = encode_key(record);
  if (own_key == key) return;
  if (*removal) return unlist(spellings_, own_key, std::string(key));
  spellings_[own_key].emplace(key);
}

std::vector<RawRecord> Store::encode(std::span<const Record> records) const {
  std::vector<RawRecord> out;
  for (const Record& record : records) {
    out.push_back(encode_record(record));
    const auto* others = out.back().value ? nullptr : spellings_.find(out.back().key);
    if (others == nullptr) continue;
    for (const std::string& key : *others) out.push_back({key, std::nullopt});
  }
  return out;
}

void Store::fold(const SchemaRecord& record) {
  const SubjectVersion place{record.subject, record.version.number};
  remove(place);
  const Version& added = record.version;
  if (record.opaque) {
    // A schema that cannot be read here still takes its version number and its id.
    opaque_[place.subject][place.version] = added.id;
    opaque_ids_[added.id].insert(place);
    fold(IdMarks{{{std::string(split_subject(place.subject).context), added.id}}});
  }
  if (!added.content) return;
  std::vector<Version>& all = subjects_[place.subject];
  all.insert(std::ranges::lower_bound(all, added.number, {}, &Version::number), added)->compared_hash =
      std::make_shared<std::atomic<size_t>>();
  ids_[added.id].insert(place);
  guids_[added.guid].insert(place);
  for (const SchemaReference& r : added.content->references)
    referrers_[resolve_subject(r.subject, place.subject)].insert(place);
  bytes_ += bytes_of(place.subject, *added.content);

  const std::string context(split_subject(place.subject).context);
  contexts_.insert(context);
  // remove() never lowers the mark: records in topics may still have the id of a deleted schema.
  int32_t& highest = id_marks_.highest[context];
  highest = std::max(highest, added.id);
}

size_t Store::bytes_of_subject(const std::string& subject) const {
  size_t bytes = 0;
  for (const Version& each : versions(subject)) bytes += bytes_of(subject, *each.content);
  return bytes;
}

void Store::remove(const SubjectVersion& place) {
  if (const auto& opaque = opaque_versions(place.subject); opaque.contains(place.version)) {
    unlist(opaque_ids_, opaque.at(place.version), place);
    unlist(opaque_, place.subject, place.version);
  }
  const Version* old = version(place.subject, place.version);
  if (old == nullptr) return;
  unlist(ids_, old->id, place);
  unlist(guids_, old->guid, place);
  for (const SchemaReference& r : old->content->references)
    unlist(referrers_, resolve_subject(r.subject, place.subject), place);
  bytes_ -= bytes_of(place.subject, *old->content);
  std::vector<Version>& all = subjects_[place.subject];
  std::erase_if(all, [&](const Version& v) { return v.number == place.version; });
  if (all.empty()) subjects_.erase(place.subject);
}

void Store::fold(const SettingRecord& record) {
  auto& table = settings_[static_cast<size_t>(record.setting)];
  const size_t overhead = kEntryOverheadBytes + record.subject.size();
  if (const std::string* old = table.find(record.subject)) bytes_ -= overhead + old->size();
  if (record.json.empty()) return table.erase(record.subject);
  table[record.subject] = record.json;
  bytes_ += overhead + record.json.size();
}

void Store::fold(const DeleteSubjectRecord& record) {
  if (versions(record.subject).empty()) return;
  for (Version& v : subjects_[record.subject]) v.deleted = v.deleted || v.number <= record.version;
}

void Store::fold(const ClearSubjectRecord& record) {
  std::vector<SubjectVersion> cleared;
  for (const std::string& subject : subjects_in(record.subject)) {
    for (const Version& v : versions(subject)) {
      if (v.deleted) cleared.push_back({subject, v.number});
    }
  }
  for (const SubjectVersion& place : cleared) remove(place);
}

void Store::fold(const ContextRecord& record) {
  if (record.exists) {
    contexts_.insert(record.context);
  } else if (record.context != kDefaultContext) {
    contexts_.erase(record.context);
  }
}

void Store::fold(const IdMarks& record) {
  for (const auto& [context, id] : record.highest) {
    int32_t& highest = id_marks_.highest[context];
    highest = std::max(highest, id);
  }
}

std::span<const Version> Store::versions(std::string_view subject) const {
  const std::vector<Version>* all = subjects_.find(subject);
  return all != nullptr ? std::span<const Version>(*all) : std::span<const Version>();
}

const Version* Store::version(std::string_view subject, int32_t number) const {
  const std::span<const Version> all = versions(subject);
  if (number == kLatestVersion) {
    const auto last = std::find_if(all.rbegin(), all.rend(), [](const Version& v) { return !v.deleted; });
    return last == all.rend() ? nullptr : &*last;
  }
  const auto found = std::ranges::lower_bound(all, number, {}, &Version::number);
  return found != all.end() && found->number == number ? &*found : nullptr;
}

std::vector<std::string> Store::subjects(std::string_view prefix) const {
  return names_with_prefix(subjects_, prefix);
}

std::vector<std::string> Store::subjects_in(const std::string& scope) const {
  return split_subject(scope).name.empty() ? subjects(scope) : std::vector<std::string>{scope};
}

const Store::Uses& Store::uses(int32_t id) const {
  return uses_or_none(ids_.find(id));
}

const Store::Uses& Store::uses(const Uuid& guid) const {
  return uses_or_none(guids_.find(guid));
}

const std::map<int32_t, int32_t>& Store::opaque_versions(std::string_view subject) const {
  static const std::map<int32_t, int32_t> kNone;
  const auto* found = opaque_.find(subject);
  return found != nullptr ? *found : kNone;
}

bool Store::is_opaque_id(std::string_view context, int32_t id) const {
  return std::ranges::any_of(uses_or_none(opaque_ids_.find(id)), [&](const SubjectVersion& place) {
    return split_subject(place.subject).context == context;
  });
}

std::vector<SubjectVersion> Store::referrers(const SubjectVersion& target) const {
  std::vector<SubjectVersion> found;
  for (const SubjectVersion& place : uses_or_none(referrers_.find(target.subject))) {
    const auto hits = [&](const SchemaReference& r) {
      return r.version == target.version && resolve_subject(r.subject, place.subject) == target.subject;
    };
    if (std::ranges::any_of(at(place).content->references, hits)) found.push_back(place);
  }
  return found;
}

const Version& Store::at(const SubjectVersion& place) const {
  const Version* found = version(place.subject, place.version);
  ASSERT(found != nullptr);
  return *found;
}

Result<serde::ParsedSchemaPtr> Store::parse(const SchemaContent& content, std::string_view subject) const {
  return parse_content(content, subject, [this](const SubjectVersion& target) -> Result<ContentPtr> {
    if (const Version* found = version(target.subject, target.version)) return found->content;
    return Error(ErrorCode::not_found, fmt::format("the referenced subject '{}' has no version {}",
                                                   target.subject, target.version));
  });
}

const std::string* Store::setting(Setting which, std::string_view subject) const {
  return settings_[static_cast<size_t>(which)].find(subject);
}

std::vector<std::string> Store::subjects_with(Setting which, std::string_view prefix) const {
  return names_with_prefix(settings_[static_cast<size_t>(which)], prefix);
}

int32_t Store::highest_id(std::string_view context) const {
  const auto found = id_marks_.highest.find(context);
  return std::max(history_.id_floor, found == id_marks_.highest.end() ? 0 : found->second);
}

}  // namespace millrace::registry
