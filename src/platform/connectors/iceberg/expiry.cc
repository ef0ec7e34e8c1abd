#include "platform/connectors/iceberg/expiry.h"

#include <fmt/format.h>

#include <set>

#include "base/strings/text.h"
#include "platform/connectors/iceberg/format/manifest.h"

namespace millrace::connectors::iceberg {
namespace {

constexpr int64_t kDefaultSnapshotAgeMs = int64_t{5} * 86'400'000;
/// AWS Glue rejects all requests for a table whose metadata exceed 20 MB, even those that would expire snapshots.
constexpr size_t kSnapshotsBytesMax = 10 << 20;
/// Of one call, so that it does not hold up the records.
constexpr size_t kExpiredMax = 200;

using Manifests = std::map<std::string, Manifest>;

std::vector<Snapshot> choose_expired(Table& table) {
  const Metadata& metadata = table.metadata();
  const auto own = metadata.references.find(table.branch());
  if (own == metadata.references.end() ||
      lower_case(text_of(metadata.properties, "gc.enabled", "true")) != "true")
    return {};
  const int64_t now_ms = table.environment().context.wall_ms();
  const int64_t table_age_ms =
      number_of(metadata.properties, "history.expire.max-snapshot-age-ms", kDefaultSnapshotAgeMs);
  const int64_t age_ms =
      std::clamp<int64_t>(own->second.snapshot_age_ms_max.value_or(table_age_ms), 0, now_ms);
  const int64_t least = own->second.snapshots_min.value_or(
      number_of(metadata.properties, "history.expire.min-snapshots-to-keep", 1));

  std::vector<const Snapshot*> old;  // the newest first
  std::set<int64_t> line, pinned;
  for (size_t bytes = 0; const Snapshot* snapshot : metadata.ancestors(metadata.head)) {
    bytes += snapshot->bytes;
    const bool is_wanted = snapshot->timestamp_ms >= now_ms - age_ms && bytes <= kSnapshotsBytesMax &&
                           std::ssize(line) < table.environment().settings.snapshots_max;
    if (!old.empty() || (std::ssize(line) >= least && !is_wanted)) old.push_back(snapshot);
    line.insert(snapshot->id);
  }
  for (const auto& [id, snapshot] : metadata.snapshots) {
    if (!line.contains(id) && snapshot.timestamp_ms < now_ms - table_age_ms) old.push_back(&snapshot);
  }
  for (const auto& [name, reference] : metadata.references) {
    pinned.insert(reference.snapshot);
    if (!reference.is_branch || name == table.branch()) continue;
    for (const Snapshot* snapshot : metadata.ancestors(reference.snapshot)) pinned.insert(snapshot->id);
  }
  std::vector<Snapshot> expired;
  for (; !old.empty() && expired.size() < kExpiredMax; old.pop_back()) {
    if (!pinned.contains(old.back()->id)) expired.push_back(*old.back());
  }
  // Each change makes the catalog write all metadata again.
  if (expired.size() < std::min(metadata.snapshots.size() / 20, kExpiredMax)) return {};
  return expired;
}

/// The remaining snapshots that are searched for the files of expired ones. A file is in an unbroken run of snapshots, so
/// of the head's line the ends are enough. That does not hold if an expired snapshot was `abandoned`, which means no
/// ancestor of the head: a cherry-pick may have taken its files into any other.
std::vector<Snapshot> possible_users(const Metadata& metadata, bool abandoned) {
  const std::vector<const Snapshot*> line = metadata.ancestors(metadata.head);
  std::set<int64_t> inner;
  for (size_t i = 1; !abandoned && i + 1 < line.size(); ++i) inner.insert(line[i]->id);
  for (const auto& [name, reference] : metadata.references) inner.erase(reference.snapshot);
  std::vector<Snapshot> users;
  for (const auto& [id, snapshot] : metadata.snapshots) {
    if (!inner.contains(id)) users.push_back(snapshot);
  }
  return users;
}

Result<Manifests> manifests_of(Storage& storage, std::span<const Snapshot> snapshots) {
  Manifests all;
  for (const Snapshot& snapshot : snapshots) {
    TRY_ASSIGN(const std::vector<Manifest> listed, read_manifest_list(storage, snapshot));
    for (const Manifest& manifest : listed) all.try_emplace(canonical_location(manifest.location), manifest);
  }
  return all;
}

Result<std::set<std::string>> unused_files(Table& table, std::span<const Snapshot> expired, bool abandoned) {
  Storage& storage = table.storage();
  TRY_ASSIGN(const Manifests used, manifests_of(storage, possible_users(table.metadata(), abandoned)));
  TRY_ASSIGN(const Manifests candidates, manifests_of(storage, expired));
  std::set<std::string> unused;
  const auto add = [&](DataFile& file) {
    unused.insert(canonical_location(file.location));
    return Status();
  };
  const auto spare = [&](DataFile& file) {
    unused.erase(canonical_location(file.location));
    return Status();
  };
  for (const auto& [location, manifest] : candidates) {
    if (!used.contains(location)) TRY(read_manifest(storage, manifest, add));
  }
  for (const auto& [location, manifest] : used) {
    if (!unused.empty()) TRY(read_manifest(storage, manifest, spare));
  }
  for (const auto& [location, manifest] : candidates) {
    if (!used.contains(location)) unused.insert(location);
  }
  for (const Snapshot& snapshot : expired) unused.insert(canonical_location(snapshot.manifest_list));
  return unused;
}

}  // namespace

Status expire_snapshots(Table& table) {
  const std::vector<Snapshot> expired = choose_expired(table);
  if (expired.empty()) return {};
  std::set<int64_t> ids;
  for (const Snapshot& snapshot : expired) ids.insert(snapshot.id);
  // One update for each, because older catalogs may refuse longer lists.
  std::vector<std::string> updates;
  for (const int64_t id : ids)
    updates.push_back(fmt::format(R"({{"action":"remove-snapshots","snapshot-ids":[{}]}})", id));
  for (const Snapshot* snapshot : table.metadata().ancestors(table.metadata().head)) ids.erase(snapshot->id);
  const Status removed = table.update(table.head_requirement(), fmt::format("{}", fmt::join(updates, ",")));
  if (removed.code() == ErrorCode::already_exists) return {};  // the next commit tries again
  TRY(removed);
  for (const Snapshot& snapshot : expired) {
    if (table.metadata().snapshots.contains(snapshot.id))
      return bad_metadata("the catalog has kept a snapshot");
  }
  TRY_ASSIGN(const std::set<std::string> unused, unused_files(table, expired, !ids.empty()));
  for (const std::string& location : unused) {
    // Files that were imported from elsewhere may have other users.
    const bool is_own = location.starts_with(canonical_location(table.folder("data"))) ||
                        location.starts_with(canonical_location(table.folder("metadata")));
    if (is_own && !location.contains("/../")) TRY(table.storage().remove(location));
  }
  return {};
}

}  // namespace millrace::connectors::iceberg
