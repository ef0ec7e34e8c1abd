// First decides how many units of each pool a member gets (its quota), then which ones. Inside this file a
// unit's owner is a position in its pool's list of members.
#include "group/consumer/balance.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <set>

#include "base/assert.h"

namespace millrace::group {
namespace {

constexpr int kLevelPassesMax = 32;

/// Distributes the units that are in no quota yet, then moves quota from the busiest members to the least busy
/// ones. `loads`: the sum of each member's quotas. Returns whether anything changed.
bool level_quotas(const BalancePool& pool, std::vector<size_t>& quotas, std::vector<size_t>& loads) {
  if (pool.members.empty()) return false;
  std::set<std::pair<size_t, size_t>> takers;  // load, position
  std::set<std::pair<size_t, size_t>> givers;  // those of them with a quota
  const auto set_quota = [&](size_t at, size_t quota) {
    size_t& load = loads[pool.members[at]];
    takers.erase({load, at});
    givers.erase({load, at});
    load = load - quotas[at] + quota;
    quotas[at] = quota;
    takers.emplace(load, at);
    if (quota > 0) givers.emplace(load, at);
  };
  for (size_t at = 0; at < quotas.size(); ++at) set_quota(at, quotas[at]);
  size_t unowned = pool.units.size() - std::accumulate(quotas.begin(), quotas.end(), size_t{0});
  for (bool changed = false;; changed = true) {
    const auto [least, taker] = *takers.begin();
    if (unowned > 0) {
      --unowned;
    } else if (!givers.empty() && givers.rbegin()->first >= least + 2) {
      const size_t giver = givers.rbegin()->second;
      set_quota(giver, quotas[giver] - 1);
    } else {
      return changed;
    }
    set_quota(taker, quotas[taker] + 1);
  }
}

/// Gives the `open` units to members with unused quota, preferably to their previous owners, and removes them
/// from `open`. With `local_only`, only members in a unit's racks are considered.
void deal_units(std::vector<BalanceUnit*>& open, std::vector<size_t>& quotas, std::span<const RackSet> racks,
                bool local_only) {
  const auto fits = [&](const BalanceUnit* unit, RackSet rack) {
    return !local_only || (unit->racks & rack) != 0;
  };
  std::vector<BalanceUnit*> moving;
  for (BalanceUnit* unit : open) {
    if (unit->owner != kNoOwner && quotas[unit->owner] > 0 && fits(unit, racks[unit->owner])) {
      --quotas[unit->owner];
    } else {
      moving.push_back(unit);
    }
  }
  open.clear();
  std::map<RackSet, std::vector<size_t>> places;  // a member appears once for each unit that it still gets
  for (size_t at = quotas.size(); at-- > 0;) {
    std::vector<size_t>& of_rack = places[racks[at]];
    of_rack.insert(of_rack.end(), quotas[at], at);
  }
  for (BalanceUnit* unit : moving) {
    std::vector<size_t>* most = nullptr;
    for (auto& [rack, of_rack] : places) {
      if (fits(unit, rack) && of_rack.size() > (most == nullptr ? 0 : most->size())) most = &of_rack;
    }
    if (most == nullptr) {
      open.push_back(unit);
      continue;
    }
    unit->owner = most->back();
    most->pop_back();
    --quotas[unit->owner];
  }
}

void choose_owners(BalancePool& pool, std::vector<size_t>& quotas, std::span<const RackSet> member_racks) {
  if (pool.members.empty()) return;
  std::vector<RackSet> racks;
  for (const size_t member : pool.members) racks.push_back(member_racks[member]);
  std::vector<BalanceUnit*> open;
  for (BalanceUnit& unit : pool.units) open.push_back(&unit);
  deal_units(open, quotas, racks, true);
  deal_units(open, quotas, racks, false);
  ASSERT(open.empty());
  for (BalanceUnit& unit : pool.units) unit.owner = pool.members[unit.owner];
}

}  // namespace

void balance(std::span<BalancePool> pools, std::span<const RackSet> member_racks) {
  std::vector<size_t> loads(member_racks.size());
  std::vector<std::vector<size_t>> quotas;
  std::set<std::pair<size_t, size_t>> order;  // pools with few members have little choice, and come first
  for (BalancePool& pool : pools) {
    ASSERT(pool.members.empty() || pool.members.back() < loads.size());
    order.emplace(pool.members.size(), quotas.size());
    quotas.emplace_back(pool.members.size());
    for (BalanceUnit& unit : pool.units) {
      const auto it = std::lower_bound(pool.members.begin(), pool.members.end(), unit.owner);
      if (it == pool.members.end() || *it != unit.owner) {
        unit.owner = kNoOwner;
        continue;
      }
      ++loads[*it];
      unit.owner = static_cast<size_t>(it - pool.members.begin());
      ++quotas.back()[unit.owner];
    }
  }
  for (int pass = 0; pass < kLevelPassesMax; ++pass) {
    bool changed = false;
    for (const auto& [size, i] : order) changed = level_quotas(pools[i], quotas[i], loads) || changed;
    if (!changed || pools.size() == 1) break;
  }
  for (size_t i = 0; i < pools.size(); ++i) choose_owners(pools[i], quotas[i], member_racks);
}

}  // namespace millrace::group
