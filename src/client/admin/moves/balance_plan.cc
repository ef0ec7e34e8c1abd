#include "client/admin/moves/balance_plan.h"

#include <algorithm>
#include <optional>
#include <tuple>

namespace millrace::client {
namespace {

class BalancePlanner {
 public:
  explicit BalancePlanner(const BalanceInput& input) : input_(input), loads_(loads_of(input.layout)) {
    for (const PlacedPartition& p : input.layout.partitions) {
      if (const auto size = input.bytes.find({p.topic, p.partition}); size != input.bytes.end())
        candidates_.push_back({&p, size->second});
    }
  }

  /// Goals are not mixed in one plan, so the more important one gets all of the throttled bandwidth.
  std::vector<BalanceMove> plan(BalanceGoal goal) {
    // A disk is relieved of its largest partitions. Otherwise the topics take turns, so that no broker gets all of one.
    std::ranges::stable_sort(candidates_, {}, [goal](const Candidate& c) {
      return goal == BalanceGoal::disk_use ? -c.bytes : int64_t{c.placed->partition};
    });
    std::vector<BalanceMove> moves;
    for (const Candidate& candidate : candidates_) {
      if (moves.size() == input_.moves_max) break;
      auto move =
          goal == BalanceGoal::leaders ? move_leader(*candidate.placed) : move_replica(candidate, goal);
      if (move) moves.push_back(std::move(*move));
    }
    return moves;
  }

 private:
  struct Candidate {
    const PlacedPartition* placed;
    int64_t bytes;
  };

  /// Whether a replica other than that of `giver` is in the rack of `broker`.
  bool shares_rack(const PlacedPartition& p, int32_t giver, int32_t broker) const {
    const auto& brokers = input_.layout.brokers;
    return std::ranges::any_of(p.replicas, [&](int32_t other) {
      return other != giver && brokers.contains(other) && brokers.at(other).rack == brokers.at(broker).rack;
    });
  }

  bool should_give(const Candidate& c, int32_t giver, BalanceGoal goal) {
    if (goal == BalanceGoal::lost_broker) return input_.lost.contains(giver);
    if (!input_.disks.contains(giver)) return false;
    if (goal == BalanceGoal::disk_use)
      return c.bytes > 0 && input_.disks.at(giver).exceeds(input_.disk_limit_percent, -leaving_bytes_[giver]);
    return goal != BalanceGoal::racks || shares_rack(*c.placed, giver, giver);
  }

  /// The replicas that leave the broker still need their space while the new ones arrive.
  bool has_room(int32_t broker, int64_t bytes) {
    const auto disk = input_.disks.find(broker);
    bytes += arriving_bytes_[broker];
    return disk != input_.disks.end() && bytes <= disk->second.directory_room_bytes &&
           !disk->second.exceeds(input_.disk_limit_percent - kDiskMarginPercent, bytes);
  }

  bool may_take(const Candidate& c, int32_t giver, int32_t taker, BalanceGoal goal) {
    if (goal == BalanceGoal::replicas && loads_[giver].replicas < loads_[taker].replicas + 2) return false;
    if (std::ranges::contains(c.placed->replicas, taker)) return false;
    if (!has_room(taker, c.bytes)) return false;
    if (goal == BalanceGoal::lost_broker || !shares_rack(*c.placed, giver, taker)) return true;
    return goal != BalanceGoal::racks && shares_rack(*c.placed, giver, giver);
  }

  std::optional<BalanceMove> move_replica(const Candidate& c, BalanceGoal goal) {
    const PlacedPartition& p = *c.placed;
    std::optional<std::tuple<bool, int64_t, int32_t, int32_t>>
        best;  // the last two are the giver and the taker
    for (const int32_t giver : p.replicas) {
      if (!should_give(c, giver, goal)) continue;
      for (const auto& [taker, disk] : input_.disks) {
        if (!may_take(c, giver, taker, goal)) continue;
        const std::tuple rank(shares_rack(p, giver, taker), loads_[taker].replicas - loads_[giver].replicas,
                              giver, taker);
        if (!best || rank < *best) best = rank;
      }
    }
    if (!best) return std::nullopt;
    const auto [same_rack, difference, giver, taker] = *best;
    --loads_[giver].replicas;
    ++loads_[taker].replicas;
    leaving_bytes_[giver] += c.bytes;
    arriving_bytes_[taker] += c.bytes;
    BalanceMove found{{p.topic, p.partition, p.replicas, p.replicas}, goal, giver};
    std::ranges::replace(found.move.to, giver, taker);
    return found;
  }

  std::optional<BalanceMove> move_leader(const PlacedPartition& p) {
    BalanceMove found{
        {p.topic, p.partition, p.replicas, p.replicas}, BalanceGoal::leaders, p.replicas.front()};
    // A leader with a nearly full disk rejects writes.
    const auto rank = [this](int32_t id) { return std::pair(!has_room(id, 0), loads_[id].preferred); };
    const auto taker = std::ranges::min_element(found.move.to, {}, rank);
    if (!has_room(*taker, 0) || loads_[found.relieved].preferred < loads_[*taker].preferred + 2)
      return std::nullopt;
    --loads_[found.relieved].preferred;
    ++loads_[*taker].preferred;
    std::swap(found.move.to.front(), *taker);
    return found;
  }

  const BalanceInput& input_;
  std::vector<Candidate> candidates_;
  std::map<int32_t, BrokerLoad> loads_;
  std::map<int32_t, int64_t> arriving_bytes_;
  std::map<int32_t, int64_t> leaving_bytes_;
};

}  // namespace

bool DiskUse::exceeds(int32_t percent, int64_t more_bytes) const {
  return (static_cast<double>(used_bytes) + static_cast<double>(more_bytes)) * 100 >
         static_cast<double>(total_bytes) * percent;
}

std::vector<BalanceMove> plan_balance(const BalanceInput& input) {
  using enum BalanceGoal;
  if (!input.lost.empty()) return BalancePlanner(input).plan(lost_broker);
  for (const BalanceGoal goal : {disk_use, racks, replicas, leaders}) {
    if (std::vector<BalanceMove> moves = BalancePlanner(input).plan(goal); !moves.empty()) return moves;
  }
  return {};
}

}  // namespace millrace::client
