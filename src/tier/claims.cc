#include "tier/claims.h"

#include <fmt/format.h>

#include <ranges>

#include "base/binary/crc32c.h"
#include "base/binary/endian.h"

namespace millrace::tier {
namespace {

// A listing that lags must still show one of them.
constexpr size_t kClaimsKept = 8;
constexpr size_t kTimelineBytes = 16;

Bytes encode_claim(const Ancestry& ancestry) {
  Bytes bytes(ancestry.size() * kTimelineBytes + sizeof(uint32_t));
  uint8_t* at = bytes.data();
  for (const meta::Timeline& timeline : ancestry) {
    store_be(at, timeline.id.v);
    store_be(at + sizeof(uint64_t), timeline.last_point_number);
    at += kTimelineBytes;
  }
  store_be(at, crc32c(ByteView(bytes).first(ancestry.size() * kTimelineBytes)));
  return bytes;
}

/// Empty if the claim is damaged.
Ancestry decode_claim(ByteView bytes) {
  Ancestry ancestry;
  if (bytes.size() % kTimelineBytes != sizeof(uint32_t)) return ancestry;
  const ByteView body = bytes.first(bytes.size() - sizeof(uint32_t));
  if (crc32c(body) != load_be<uint32_t>(bytes.data() + body.size())) return ancestry;
  for (size_t at = 0; at < body.size(); at += kTimelineBytes) {
    ancestry.push_back(
        {meta::TimelineId(load_be<uint64_t>(&body[at])), load_be<int64_t>(&body[at + sizeof(uint64_t)])});
  }
  return ancestry;
}

/// Null if there is none.
const StoredPoint* newest_up_to(const StoredPoints& points, int64_t at_ms) {
  for (const StoredPoint& point : points | std::views::reverse) {
    if (at_ms < 0 || point.name.time_ms <= at_ms) return &point;
  }
  return nullptr;
}

}  // namespace

Ancestry with_continuation(const Ancestry& own, meta::TimelineId id) {
  const auto last = std::ranges::find(own, id, &meta::Timeline::id);
  ASSERT(last != own.end() || id == meta::kRootTimeline);
  Ancestry ancestry(own.begin(), last == own.end() ? own.begin() : last + 1);
  if (ancestry.size() == meta::Timelines::kMax) ancestry.erase(ancestry.begin());
  ancestry.push_back({continuation_of(id), INT64_MAX});
  return ancestry;
}

Ownership ownership_of(const meta::Timelines& own, const Claims& claims) {
  Ownership ownership;
  for (const auto& [id, size] : claims.sizes) {
    if (!own.contains(id) && !claims.retired.contains(id)) ownership.foreign.insert(id);
  }
  size_t found = 0;
  for (const meta::Timeline& timeline : own.ancestry | std::views::reverse) {
    ownership.is_retired = ownership.is_retired || claims.retired.contains(timeline.id);
    if (claims.sizes.contains(timeline.id) && ++found > kClaimsKept)
      ownership.outdated.push_back(timeline.id);
  }
  ownership.is_claimed = found > 0;
  return ownership;
}

bool is_point_of(const Ancestry& ancestry, const PointName& point) {
  auto next = std::ranges::find(ancestry, point.timeline, &meta::Timeline::id);
  if (next != ancestry.end()) {
    ++next;
  } else if (point.timeline == meta::kRootTimeline || ancestry.size() == meta::Timelines::kMax) {
    next = ancestry.begin();
  } else {
    return false;
  }
  return next == ancestry.end() || point.number <= next->last_point_number;
}

bool has_been_in(const std::vector<Ancestry>& claimed, meta::TimelineId id) {
  return std::ranges::any_of(claimed, [&](const Ancestry& ancestry) {
    return id == meta::kRootTimeline || std::ranges::contains(ancestry, id, &meta::Timeline::id);
  });
}

bool is_point_of_relative(const Ancestry& own, const std::vector<Ancestry>& claimed, const PointName& point) {
  const auto is_own = [&](const meta::Timeline& timeline) {
    return std::ranges::contains(own, timeline.id, &meta::Timeline::id);
  };
  return is_own({point.timeline}) || std::ranges::any_of(claimed, [&](const Ancestry& other) {
           return std::ranges::contains(other, point.timeline, &meta::Timeline::id) &&
                  std::ranges::any_of(other, is_own);
         });
}

std::vector<History> histories_of(const std::vector<Ancestry>& claimed,
                                  const std::set<meta::TimelineId>& retired, const StoredPoints& points) {
  if (points.empty()) return {};
  if (claimed.empty()) return {{meta::kRootTimeline, false, points}};
  std::map<meta::TimelineId, std::set<meta::TimelineId>> children;
  for (const Ancestry& ancestry : claimed) {
    ASSERT(!ancestry.empty());
    meta::TimelineId parent = meta::kRootTimeline;
    for (const meta::Timeline& timeline : ancestry)
      children[std::exchange(parent, timeline.id)].insert(timeline.id);
  }
  // A claim on behalf of the original is also replaced when both the original and the copy have their own.
  const auto is_replaced = [&](meta::TimelineId id) {
    const auto siblings = children.find(continuation_of(id));
    return children.contains(id) || (siblings != children.end() && siblings->second.size() > 2);
  };
  std::map<meta::TimelineId, History> histories;
  const auto add = [&](meta::TimelineId id, const StoredPoint& point) {
    histories.try_emplace(id, History{id, retired.contains(id)}).first->second.points.push_back(point);
  };
  for (const StoredPoint& point : points) {
    bool has_history = false;
    for (const Ancestry& ancestry : claimed) {
      if (is_replaced(ancestry.back().id) || !is_point_of(ancestry, point.name)) continue;
      add(ancestry.back().id, point);
      has_history = true;
    }
    if (!has_history) add(continuation_of(point.name.timeline), point);
  }
  return histories | std::views::values | std::ranges::to<std::vector>();
}

Result<History> choose_history(const std::vector<History>& histories, meta::TimelineId wanted,
                               int64_t at_ms) {
  const History* chosen = nullptr;
  std::set<std::string> keys;  // of the points that a restore would take
  std::string list;
  for (const History& history : histories) {
    if (wanted == meta::kRootTimeline ? history.is_retired : history.id != wanted) continue;
    const StoredPoint* point = newest_up_to(history.points, at_ms);
    if (chosen == nullptr || point != nullptr) chosen = &history;
    if (point == nullptr) continue;
    keys.insert(point->object.key);
    list += (list.empty() ? "" : ", ") + timeline_text(history.id);
  }
  if (chosen == nullptr)
    return Error(
        ErrorCode::resource_not_found,
        "No such timeline has restore points; `millrace backup timelines --from CLUSTER` shows them.");
  if (keys.size() <= 1) return *chosen;
  return Error(
      ErrorCode::invalid_request,
      "Several copies of that cluster have used its folder, and have different restore points. Choose one of "
      "the timelines " +
          list +
          " with --timeline. `millrace backup timelines --from CLUSTER` shows their newest points, and "
          "`millrace backup verify --from CLUSTER --timeline ID` their topics.");
}

Task<> store_claim(Store store, Uuid cluster, Ancestry ancestry) {
  ASSERT(!ancestry.empty());
  co_return co_await store.put(timeline_key(cluster, ancestry.back().id, kClaimSuffix),
                               Payload(encode_claim(ancestry)));
}

Task<Claims> list_claims(Store store, Uuid cluster) {
  CO_TRY_ASSIGN(const Store::Objects objects, co_await store.list_all(timelines_folder(cluster)));
  Claims claims;
  for (const auto& [key, bytes] : objects) {
    if (const auto id = timeline_of(cluster, key, kClaimSuffix)) claims.sizes[*id] = bytes;
    if (const auto id = timeline_of(cluster, key, kRetiredSuffix)) claims.retired.insert(*id);
  }
  co_return claims;
}

Task<std::vector<Ancestry>> read_claims(Store store, Uuid cluster, Claims claims) {
  std::vector<Ancestry> claimed;
  for (const auto& [id, size] : claims.sizes) {
    const Result<Slice> bytes = co_await store.get(timeline_key(cluster, id, kClaimSuffix), 0, size);
    if (!bytes && !is_lost(bytes.code())) co_return bytes.error();
    Ancestry ancestry = bytes ? decode_claim(bytes->view()) : Ancestry();
    if (!ancestry.empty()) claimed.push_back(std::move(ancestry));
  }
  co_return claimed;
}

// The points come first, because a running cluster stores a claim before the points of that timeline. Without a lost claim, its
// points form a history of their own, so the operator can still choose them.
Task<std::vector<History>> read_histories(Store store, Uuid cluster) {
  CO_TRY_ASSIGN(const StoredPoints points, co_await list_points(store, cluster));
  CO_TRY_ASSIGN(const Claims claims, co_await list_claims(store, cluster));
  CO_TRY_ASSIGN(const std::vector<Ancestry> claimed, co_await read_claims(store, cluster, claims));
  co_return histories_of(claimed, claims.retired, points);
}

}  // namespace millrace::tier
