#include "client/admin/moves/placement_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <tuple>

#include "base/assert.h"

namespace millrace::client {
namespace {

// How many more partitions are examined for one that also balances the leaders, once one that can be moved is
// found.
constexpr size_t kWishesMax = 256;

/// A layout that is being changed, with the load of each broker. Brokers are numbered from 0, in the order of their ids.
class Board {
 public:
  explicit Board(const Layout& layout) : layout_(layout) {
    std::map<std::string, size_t> racks;
    const std::map<int32_t, BrokerLoad> all = loads_of(layout);
    for (const auto& [id, load] : all) {
      const PlacementBroker broker =
          layout.brokers.contains(id) ? layout.brokers.at(id) : PlacementBroker{"", false};
      if (broker.alive) living_.push_back(static_cast<int32_t>(brokers_.size()));
      brokers_.push_back(
          {id, racks.emplace(broker.rack, racks.size()).first->second, std::vector<Choices>(all.size())});
    }
    for (const PlacedPartition& p : layout.partitions) {
      now_.emplace_back();
      for (const int32_t id : p.replicas) now_.back().push_back(number_of(id));
      count(now_.size() - 1, 1);
    }
  }

  /// How many partitions can go from one broker to another.
  struct Choices {
    int32_t replicas = 0;     // by replace()
    int32_t leaderships = 0;  // by prefer()
  };
  const Choices& choices(int32_t from, int32_t to) const { return at(from).choices[static_cast<size_t>(to)]; }

  int32_t number_of(int32_t id) const {
    return static_cast<int32_t>(std::ranges::lower_bound(brokers_, id, {}, &Broker::id) - brokers_.begin());
  }
  size_t size() const { return now_.size(); }
  const std::vector<int32_t>& living() const { return living_; }
  const std::vector<int32_t>& replicas(size_t i) const { return now_[i]; }
  const std::set<size_t>& held(int32_t broker) const { return at(broker).held; }
  int64_t load(int32_t broker) const { return std::ssize(at(broker).held); }
  int64_t preferred(int32_t broker) const { return at(broker).preferred; }
  bool is_living(int32_t broker) const { return std::ranges::binary_search(living_, broker); }
  size_t rack(int32_t broker) const { return at(broker).rack; }

  /// False if `to` has a replica already, or if the partition would be in fewer racks.
  bool may_replace(size_t i, int32_t from, int32_t to) const {
    bool gains_rack = true, loses_rack = true;
    for (const int32_t other : now_[i]) {
      if (other == to) return false;
      if (other == from) continue;
      if (rack(other) == rack(to)) gains_rack = false;
      if (rack(other) == rack(from)) loses_rack = false;
    }
    return gains_rack || !loses_rack;
  }

  void replace(size_t i, int32_t from, int32_t to) {
    std::vector<int32_t> then = now_[i];
    std::replace(then.begin(), then.end(), from, to);
    put(i, std::move(then));
  }
  /// Makes `broker`, which has a replica, the preferred leader.
  void prefer(size_t i, int32_t broker) {
    std::vector<int32_t> then = now_[i];
    const auto found = std::find(then.begin(), then.end(), broker);
    ASSERT(found != then.end());
    std::rotate(then.begin(), found, found + 1);
    put(i, std::move(then));
  }

  /// In the layout's order.
  std::vector<PartitionMove> moves() const {
    std::vector<PartitionMove> out;
    for (size_t i = 0; i < now_.size(); ++i) {
      const PlacedPartition& was = layout_.partitions[i];
      std::vector<int32_t> ids;
      for (const int32_t b : now_[i]) ids.push_back(at(b).id);
      if (was.replicas != ids) out.push_back({was.topic, was.partition, was.replicas, std::move(ids)});
    }
    return out;
  }

 private:
  struct Broker {
    int32_t id;
    size_t rack;
    std::vector<Choices> choices;  // by taker
    std::set<size_t> held{};       // indexes into now_
    int64_t preferred = 0;
  };
  const Broker& at(int32_t broker) const { return brokers_[static_cast<size_t>(broker)]; }

  /// Adds a partition to the counts of its brokers (`sign` is 1), or removes it (-1).
  void count(size_t i, int32_t sign) {
    Broker& leader = brokers_[static_cast<size_t>(now_[i].front())];
    leader.preferred += sign;
    for (const int32_t from : now_[i]) {
      Broker& giver = brokers_[static_cast<size_t>(from)];
      if (sign > 0) {
        giver.held.insert(i);
      } else {
        giver.held.erase(i);
      }
      leader.choices[static_cast<size_t>(from)].leaderships += sign;
      for (const int32_t to : living_) {
        if (may_replace(i, from, to)) giver.choices[static_cast<size_t>(to)].replicas += sign;
      }
    }
  }

  void put(size_t i, std::vector<int32_t> replicas) {
    count(i, -1);
    now_[i] = std::move(replicas);
    count(i, 1);
  }

  const Layout& layout_;
  std::vector<std::vector<int32_t>> now_;  // the replicas of each partition
  std::vector<Broker> brokers_;
  std::vector<int32_t> living_;  // ascending
};

using Count = std::function<int64_t(int32_t)>;
/// Chooses a partition to go from one broker to the other; there is one.
using Choose = std::function<size_t(int32_t from, int32_t to)>;

struct Hop {
  size_t item;
  int32_t from;
  int32_t to;
};

/// The shortest chain of moves that takes one from a broker and gives it to another that has at least two
/// fewer: it begins at the fullest broker that has such a chain, and ends at the emptiest one at that
/// distance. Empty if nothing can be balanced.
std::vector<Hop> chain(const Board& board, int32_t Board::Choices::* kind, const Count& count,
                       const Choose& choose) {
  std::vector<int32_t> unseen = board.living();
  std::ranges::sort(unseen, {}, [&](int32_t b) { return std::pair(count(b), -b); });
  // A broker that a fuller one has reached in vain cannot help an emptier one, so each is visited once.
  while (!unseen.empty() && count(unseen.back()) > count(unseen.front()) + 1) {
    const int32_t start = unseen.back();
    unseen.pop_back();
    std::map<int32_t, int32_t> reached_from;
    for (std::deque<int32_t> open{start}; !open.empty(); open.pop_front()) {
      const int32_t from = open.front();
      const auto is_reached = [&](int32_t to) { return board.choices(from, to).*kind > 0; };
      for (const int32_t to : unseen) {
        if (!is_reached(to)) continue;
        reached_from[to] = from;
        open.push_back(to);
        if (count(to) + 1 >= count(start)) continue;
        std::vector<Hop> hops;
        for (int32_t b = to; b != start; b = hops.back().from)
          hops.push_back({choose(reached_from.at(b), b), reached_from.at(b), b});
        return hops;  // the last first: each broker gives one away before it gets one
      }
      std::erase_if(unseen, is_reached);
    }
  }
  return {};
}

// If two replicas are in one rack and another rack has none, moves one of them there.
void spread_racks(Board& board) {
  for (size_t i = 0; i < board.size(); ++i) {
    bool again = true;
    while (again) {
      again = false;
      const std::vector<int32_t> replicas = board.replicas(i);
      std::map<size_t, std::vector<int32_t>> by_rack;
      for (const int32_t b : replicas) by_rack[board.rack(b)].push_back(b);
      std::optional<std::tuple<int64_t, int32_t, int32_t>> best;  // load of the taker, taker, giver
      for (const auto& [rack, there] : by_rack) {
        if (there.size() < 2) continue;
        int32_t giver = -1;
        for (const int32_t b : there) {
          // The preferred leader stays if possible.
          if (!board.is_living(b)) continue;
          if (giver < 0 || std::tuple(b == replicas.front(), -board.load(b), b) <
                               std::tuple(giver == replicas.front(), -board.load(giver), giver)) {
            giver = b;
          }
        }
        if (giver < 0) continue;
        for (const int32_t taker : board.living()) {
          if (by_rack.contains(board.rack(taker))) continue;
          const auto candidate = std::tuple(board.load(taker), taker, giver);
          if (!best || candidate < *best) best = candidate;
        }
      }
      if (best) {
        board.replace(i, std::get<2>(*best), std::get<1>(*best));
        again = true;
      }
    }
  }
}

void even_replicas(Board& board) {
  const Choose movable = [&](int32_t from, int32_t to) {
    std::optional<size_t> found;
    size_t looked_at = 0;
    for (const size_t i : board.held(from)) {
      if (found && ++looked_at > kWishesMax) break;
      if (!board.may_replace(i, from, to)) continue;
      // Moves a partition that the giver leads if the giver leads more than the taker, otherwise one that it
      // does not lead.
      const bool led = board.replicas(i).front() == from;
      if (led == (board.preferred(from) > board.preferred(to))) return i;
      if (!found) found = i;
    }
    ASSERT(found);
    return *found;
  };
  while (true) {
    const std::vector<Hop> hops =
        chain(board, &Board::Choices::replicas, [&](int32_t b) { return board.load(b); }, movable);
    if (hops.empty()) return;
    bool moved = false;
    for (const Hop& h : hops) {
      // Two moves of a chain may have chosen the same partition: then the rest is planned again.
      if (!std::ranges::contains(board.replicas(h.item), h.from) || !board.may_replace(h.item, h.from, h.to))
        break;
      board.replace(h.item, h.from, h.to);
      moved = true;
    }
    if (!moved) return;
  }
}

// Swaps two partitions between a broker that is preferred for too many and one that is preferred for too few.
// This is for partitions with one replica, where a different order does not help.
bool exchange(Board& board) {
  std::vector<int32_t> brokers = board.living();
  std::ranges::stable_sort(brokers,
                           [&](int32_t a, int32_t b) { return board.preferred(a) > board.preferred(b); });
  for (const int32_t from : brokers) {
    for (auto at = brokers.rbegin(); at != brokers.rend(); ++at) {
      const int32_t to = *at;
      if (board.preferred(from) <= board.preferred(to) + 1) break;
      if (board.choices(from, to).replicas == 0) continue;
      for (const size_t led : board.held(from)) {
        if (board.replicas(led).front() != from || !board.may_replace(led, from, to)) continue;
        for (const size_t back : board.held(to)) {
          if (board.replicas(back).front() == to || !board.may_replace(back, to, from)) continue;
          board.replace(led, from, to);
          board.replace(back, to, from);
          return true;
        }
        break;
      }
    }
  }
  return false;
}

void even_preferred(Board& board) {
  const Choose reorderable = [&](int32_t from, int32_t to) {
    return *std::ranges::find_if(board.held(from), [&](size_t i) {
      return board.replicas(i).front() == from && std::ranges::contains(board.replicas(i), to);
    });
  };
  while (true) {
    const std::vector<Hop> hops = chain(
        board, &Board::Choices::leaderships, [&](int32_t b) { return board.preferred(b); }, reorderable);
    for (const Hop& h : hops) board.prefer(h.item, h.to);
    if (hops.empty() && !exchange(board)) return;
  }
}

}  // namespace

size_t PartitionMove::copies() const {
  return static_cast<size_t>(
      std::ranges::count_if(to, [this](int32_t b) { return !std::ranges::contains(from, b); }));
}

std::map<int32_t, BrokerLoad> loads_of(const Layout& layout) {
  std::map<int32_t, BrokerLoad> out;
  for (const auto& [id, b] : layout.brokers) out[id] = {};
  for (const PlacedPartition& p : layout.partitions) {
    ASSERT(!p.replicas.empty());
    for (const int32_t b : p.replicas) ++out[b].replicas;
    ++out[p.replicas.front()].preferred;
  }
  return out;
}

Layout after(Layout layout, const std::vector<PartitionMove>& plan) {
  std::map<std::pair<std::string, int32_t>, const PartitionMove*> moves;
  for (const PartitionMove& m : plan) moves[{m.topic, m.partition}] = &m;
  for (PlacedPartition& p : layout.partitions) {
    const auto at = moves.find({p.topic, p.partition});
    if (at != moves.end()) p.replicas = at->second->to;
  }
  return layout;
}

Result<std::vector<PartitionMove>> plan_drain(const Layout& layout, int32_t broker) {
  Layout without = layout;
  without.brokers[broker].alive = false;
  Board board(without);
  const int32_t leaving = board.number_of(broker);
  for (size_t i = 0; i < board.size(); ++i) {
    if (!std::ranges::contains(board.replicas(i), leaving)) continue;
    std::set<size_t> racks;
    for (const int32_t b : board.replicas(i)) {
      if (b != leaving) racks.insert(board.rack(b));
    }
    std::optional<int32_t> best;
    const auto rank = [&](int32_t b) { return std::tuple(racks.contains(board.rack(b)), board.load(b), b); };
    for (const int32_t b : board.living()) {
      if (std::ranges::contains(board.replicas(i), b)) continue;
      if (!best || rank(b) < rank(*best)) best = b;
    }
    if (!best) {
      const PlacedPartition& p = layout.partitions[i];
      return Error(
          ErrorCode::invalid_replication_factor,
          fmt::format(
              "{}-{} has {} replicas, but without broker {} only {} brokers are alive and not drained",
              p.topic, p.partition, p.replicas.size(), broker, board.living().size()));
    }
    const bool led = board.replicas(i).front() == leaving;
    board.replace(i, leaving, *best);
    if (!led) continue;
    // The new preferred leader is the broker that leads the fewest. If several do, not the new replica: the
    // others already have the records.
    std::optional<int32_t> first;
    for (const int32_t b : board.replicas(i)) {
      if (!board.is_living(b)) continue;
      const auto order = [&](int32_t c) {
        return std::tuple(board.preferred(c) - (c == board.replicas(i).front() ? 1 : 0), c == *best, c);
      };
      if (!first || order(b) < order(*first)) first = b;
    }
    if (first && *first != board.replicas(i).front()) board.prefer(i, *first);
  }
  return board.moves();
}

std::vector<PartitionMove> plan_rebalance(const Layout& layout) {
  Board board(layout);
  if (board.living().size() < 2) return {};
  spread_racks(board);
  even_replicas(board);
  even_preferred(board);
  return board.moves();
}

}  // namespace millrace::client
