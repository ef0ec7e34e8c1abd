#include "client/sticky_assignor.h"

#include <algorithm>
#include <set>

namespace millrace::client {
namespace {

constexpr size_t kNoMember = SIZE_MAX;

/// Members are given by their index.
struct StickyPlace {
  const std::set<size_t>* subscribers = nullptr;
  size_t owner = kNoMember;
  size_t target = kNoMember;
};
using StickyPlaces = std::map<TopicPartition, StickyPlace>;

/// Moves or places the partitions that are with their owner (`kept`), or the others. Returns whether any moved.
bool balance_once(StickyPlaces& places, std::vector<size_t>& loads, bool kept) {
  bool moved = false;
  for (auto& [where, p] : places) {
    if (kept != (p.owner != kNoMember && p.target == p.owner)) continue;
    const size_t lightest = *std::min_element(p.subscribers->begin(), p.subscribers->end(),
                                              [&](size_t a, size_t b) { return loads[a] < loads[b]; });
    if (p.target != kNoMember) {
      if (loads[p.target] <= loads[lightest] + 1) continue;
      --loads[p.target];
    }
    p.target = lightest;
    ++loads[lightest];
    moved = true;
  }
  return moved;
}

/// Gives moved partitions back to owners that were relieved too much, in exchange for partitions of other members.
void undo_needless_moves(StickyPlaces& places, size_t members) {
  std::vector<std::vector<StickyPlace*>> gained(members);
  for (auto& [where, p] : places) {
    if (p.target != p.owner) gained[p.target].push_back(&p);
  }
  for (auto& [where, p] : places) {
    if (p.target == p.owner || !p.subscribers->contains(p.owner)) continue;
    for (StickyPlace* other : gained[p.owner]) {
      if (other->target != p.owner || other->owner == p.owner || !other->subscribers->contains(p.target))
        continue;
      std::swap(other->target, p.target);
      gained[other->target].push_back(other);
      break;
    }
  }
}

}  // namespace

Assignment assign_cooperative(const std::vector<MemberSubscription>& members,
                              const std::map<std::string, int32_t>& partition_counts) {
  std::map<std::string, std::set<size_t>> subscribers;
  for (size_t m = 0; m < members.size(); ++m) {
    for (const std::string& topic : members[m].topics) subscribers[topic].insert(m);
  }
  StickyPlaces places;
  for (const auto& [topic, count] : partition_counts) {
    if (!subscribers.contains(topic)) continue;
    for (int32_t i = 0; i < count; ++i) places[{topic, i}].subscribers = &subscribers[topic];
  }
  for (size_t m = 0; m < members.size(); ++m) {
    for (const TopicPartition& where : members[m].owned) {
      const auto found = places.find(where);
      if (found == places.end()) continue;
      size_t& owner = found->second.owner;
      if (owner == kNoMember || members[owner].generation < members[m].generation) owner = m;
    }
  }
  std::vector<size_t> loads(members.size());
  for (auto& [where, p] : places) {
    if (!p.subscribers->contains(p.owner)) continue;
    p.target = p.owner;
    ++loads[p.owner];
  }
  // Ends, because every move lowers the sum of the squared loads.
  for (bool moved = true; moved;)
    moved = balance_once(places, loads, false) || balance_once(places, loads, true);
  undo_needless_moves(places, members.size());

  Assignment out;
  for (const MemberSubscription& m : members) out[m.member_id];
  for (const auto& [where, p] : places) {
    if (p.owner == kNoMember || p.owner == p.target) out[members[p.target].member_id].push_back(where);
  }
  return out;
}

}  // namespace millrace::client
