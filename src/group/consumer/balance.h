// Balanced, sticky, rack-aware assignment of units (partitions or tasks) to the members of a group. A pure
// function. Members are numbered from 0.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

namespace millrace::group {

inline constexpr size_t kNoOwner = SIZE_MAX;
/// A set of racks, one bit for each.
using RackSet = uint64_t;
inline constexpr RackSet kAnyRack = ~RackSet{0};

struct BalanceUnit {
  size_t owner = kNoOwner;   // before the call: the previous owner; after it: the new one
  RackSet racks = kAnyRack;  // where the unit's data is
};

/// Units that the same members may own.
struct BalancePool {
  std::vector<size_t> members;  // ascending
  std::vector<BalanceUnit> units;
};

/// Gives each unit to a member of its pool (kNoOwner if there is none). `member_racks` has an entry for each
/// member of the group. The goals, most important first:
///  1. No unit could move to a member that has at least two units fewer than its owner, counting all pools.
///     (With many overlapping pools the search is limited and may end earlier.)
///  2. A unit's owner is in one of its racks. The choice is greedy, so it is not always the best possible.
///  3. Units keep their owners. A member with too many keeps those that come first.
void balance(std::span<BalancePool> pools, std::span<const RackSet> member_racks);

}  // namespace millrace::group
