#include "tier/reconciliation.h"

#include <fmt/format.h>

#include <ranges>

#include "base/binary/crc32c.h"
#include "tier/claims.h"

namespace millrace::tier {
namespace {

/// A manifest above the committed sequence.
struct LaterManifest {
  ObjectName name;
  std::string key;
  uint64_t bytes = 0;
};

struct LaterState {
  meta::TierState state;
  Manifest manifest;
};

/// The newest first.
Task<std::vector<LaterManifest>> list_later(const LeaderContext& leader) {
  const std::string folder = leader.folder();
  CO_TRY_ASSIGN(const Store::Objects objects,
                co_await leader.store.list_all(folder, sequence_prefix(folder, leader.state.sequence + 1)));
  std::vector<LaterManifest> later;
  for (const auto& [key, bytes] : objects | std::views::reverse) {
    const std::optional<ObjectName> name = object_name_of(folder, key);
    if (name && name->sequence > leader.state.sequence && key.ends_with(kManifestSuffix))
      later.push_back({*name, key, bytes});
  }
  co_return later;
}

Task<LaterState> read_later(const LeaderContext& leader, const LaterManifest& later) {
  const Result<Slice> bytes = co_await leader.store.get(later.key, 0, later.bytes);
  Result<Manifest> manifest = bytes ? Manifest::decode(*bytes) : bytes.error();
  if (manifest && !(manifest->record && manifest->record->state))
    manifest = Error(ErrorCode::corrupt, "it has no state");
  if (!manifest)
    co_return Error(manifest.code(),
                    fmt::format("the object {} cannot be read: {}", later.key, manifest.error().message));
  meta::TierState state = *manifest->record->state;
  state.manifest = {later.key, 0, static_cast<uint32_t>(bytes->size()), crc32c(bytes->view())};
  co_return LaterState{std::move(state), std::move(*manifest)};
}

// An upload that was not committed has the next sequence, and only records that the log has. Any other manifest of an own timeline
// is that of a history which has continued without this cluster. Its claim keeps its objects until the operator gives them up.
Task<> claim_continuations(const LeaderContext& leader, const LeaderPast& past,
                           const std::vector<LaterManifest>& manifests) {
  std::set<meta::TimelineId> seen;
  for (const LaterManifest& later : manifests) {
    if (!past.timelines.contains(later.name.timeline) || !seen.insert(later.name.timeline).second) continue;
    if (later.name.sequence == leader.state.sequence + 1) {
      if (!past.first_log_end) continue;
      const Result<LaterState> read = co_await read_later(leader, later);
      if (!read && read.code() != ErrorCode::not_found) co_return read.error();
      if (!read || !read->manifest.is_tiered || read->state.end <= *past.first_log_end) continue;
    }
    Ancestry continuation = with_continuation(past.timelines.ancestry, later.name.timeline);
    CO_TRY(co_await store_claim(leader.store, leader.cluster, std::move(continuation)));
  }
  co_return {};
}

// While the sequence stays, the next attempt finds the same manifests.
Error ask_for_setting(const LeaderContext& leader, const meta::TierState& later, std::string_view setting) {
  return Error(
      ErrorCode::invalid_config,
      fmt::format("the metadata are older than the object store, which alone has the offsets {} to {}. "
                  "To get them back, set {} for the topic again. In the same command, give it the "
                  "retention that it had, because a shorter one deletes them",
                  later.start.v, leader.local_start.v - 1, setting));
}

Task<bool> continues_history(const LeaderContext& leader, const meta::TierState& later) {
  const meta::TierHistory& own = leader.state.history;
  meta::TierHistory found;
  const Status read = co_await leader.store.read_cached([&](const WaiterRef& waiter) -> Status {
    TRY_ASSIGN(found, RemoteLog(leader.storage, later, own.end, waiter).history());
    return {};
  });
  if (!read && read.code() != ErrorCode::not_found) co_return read.error();
  co_return read.ok() && found.matches(own);
}

// Beyond the local start, the manifest may have other records than this log, so those are uploaded again.
Task<> adopt(const LeaderContext& leader, LaterState later, int64_t sequence) {
  const Offset end = std::max(leader.state.covered_end(), leader.local_start);
  leader.trace.warn(
      "{}: the metadata are older than the object store; the records below offset {} are taken from {}",
      leader.name, end.v, later.state.manifest.key);
  if (later.state.history.end > end) later.state.history = leader.state.history;
  ManifestEdit edit(std::move(later.state), std::move(later.manifest.extents));
  CO_TRY(co_await leader.store.read_cached(
      [&](const WaiterRef& waiter) { return edit.truncate(end, leader.storage, waiter); }));
  co_return co_await store_and_commit(leader, edit, sequence);
}

/// Returns whether it has committed a state.
Task<bool> take_records_back(const LeaderContext& leader, const std::vector<LaterManifest>& manifests,
                             int64_t sequence) {
  const meta::TierState& own = leader.state;
  for (const LaterManifest& manifest : manifests) {
    CO_TRY_ASSIGN(LaterState later, co_await read_later(leader, manifest));
    if (!leader.is_tiered && !later.manifest.is_tiered) break;
    const Candidate verdict =
        judge_candidate(leader.is_tiered ? own : meta::TierState(), later.state, leader.local_start);
    if (verdict == Candidate::useless) continue;
    if (!leader.is_tiered) co_return ask_for_setting(leader, later.state, "remote.storage.enable=true");
    if (!leader.uploads && own.empty() && !own.cut) {
      // The controller accepts no first records then, and a single upload may be one that it has refused.
      if (manifest.name.sequence == own.sequence + 1) break;
      co_return ask_for_setting(leader, later.state, "remote.log.copy.disable=false");
    }
    if (verdict == Candidate::adopt_if_same_history) {
      CO_TRY_ASSIGN(const bool continues, co_await continues_history(leader, later.state));
      if (!continues) continue;
    }
    CO_TRY(co_await adopt(leader, std::move(later), sequence));
    co_return true;
  }
  co_return false;
}

}  // namespace

bool lacks_records(const meta::TierState& own, bool has_manifest, Offset local_start, bool was_recovered) {
  if (!own.empty()) return !has_manifest || own.end < local_start;
  return was_recovered && own.covered_end() < local_start;  // otherwise the local retention has deleted them
}

Candidate judge_candidate(const meta::TierState& own, const meta::TierState& later, Offset local_start) {
  if (later.end < std::max(own.covered_end(), local_start)) return Candidate::useless;
  if (own.empty() && later.start >= local_start) return Candidate::useless;
  return own.knows_history() && later.start < own.history.end ? Candidate::adopt_if_same_history
                                                              : Candidate::adopt;
}

Task<> reconcile(LeaderContext leader, LeaderPast past) {
  CO_TRY_ASSIGN(const std::vector<LaterManifest> later, co_await list_later(leader));
  // Before there is a state: switching tiering on would raise its sequence, and so hide the first manifest.
  if (!past.has_state && !leader.is_tiered &&
      lacks_records({}, false, leader.local_start, past.was_recovered))
    CO_TRY(co_await take_records_back(leader, later, 0));
  // Committing the same state also shows that this broker's copy of the metadata is not merely behind.
  if (!later.empty() || !past.has_state) CO_TRY(co_await leader.commit(leader.state));
  if (later.empty()) co_return {};
  CO_TRY(co_await claim_continuations(leader, past, later));

  const meta::TierState own = leader.is_tiered ? leader.state : meta::TierState();  // a backup is no tier
  Status loaded;
  if (leader.is_tiered) {
    const Result<ManifestEdit> edit = co_await begin_edit(leader);
    if (!edit && edit.code() != ErrorCode::not_found) co_return edit.error();
    if (!edit) loaded = edit.error();
  }
  meta::TierState next = leader.state;
  next.sequence = later.front().name.sequence + 1;
  if (lacks_records(own, loaded.ok(), leader.local_start, past.was_recovered)) {
    CO_TRY_ASSIGN(const bool has_adopted, co_await take_records_back(leader, later, next.sequence));
    if (has_adopted) co_return {};
    if (!own.empty()) co_return loaded;  // upload() stops at a gap
  }
  co_return co_await leader.commit(std::move(next));
}

}  // namespace millrace::tier
