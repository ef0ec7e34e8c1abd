#include "client/admin/moves/reassignment.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "client/admin/moves/replication_throttle.h"
#include "wire/messages/alter_partition_reassignments.h"
#include "wire/messages/elect_leaders.h"

namespace millrace::client {
namespace {

constexpr int64_t kLookEveryMs = 100;
// If the replicas differ from the target for so long, the move was cancelled or replaced by another command.
// Before that, the metadata may be outdated.
constexpr int64_t kDisplacedMs = 5'000;

// Longer than a restart of the leader's broker usually takes.
constexpr int64_t kLeaderlessMs = 30'000;

enum class Stage : uint8_t { pending, moving, done, failed };

struct Item {
  const PartitionMove* move = nullptr;
  TopicPartition partition;
  Stage stage = Stage::pending;
  int64_t astray_since_ms = -1;
  int64_t leaderless_since_ms = -1;
  Error error{ErrorCode::none};
};

using AlterRequest = wire::AlterPartitionReassignmentsRequest;
using AlterResponse = wire::AlterPartitionReassignmentsResponse;

std::string list_of(const std::vector<int32_t>& numbers) {
  return fmt::format("{}", fmt::join(numbers, ","));
}

AlterRequest alter_request(const std::vector<Item*>& items, bool cancel) {
  AlterRequest request;
  std::map<std::string, size_t> topics;
  for (const Item* item : items) {
    const auto [at, added] = topics.emplace(item->partition.topic, request.topics.size());
    if (added) request.topics.emplace_back().name = item->partition.topic;
    auto& p = request.topics[at->second].partitions.emplace_back();
    p.partition_index = item->partition.partition;
    if (!cancel) p.replicas = item->move->to;
  }
  return request;
}

/// The result for each partition. Error: that of the whole request.
Result<std::map<TopicPartition, Error>> alter(Session& session, const std::vector<Item*>& items,
                                              bool cancel) {
  TRY_ASSIGN(const AlterResponse answer,
             session.call<AlterRequest>(Target::any(), alter_request(items, cancel)));
  if (answer.error_code != 0)
    return Error(error_from_wire(answer.error_code), answer.error_message.value_or(""));
  std::map<TopicPartition, Error> out;
  for (const auto& t : answer.responses) {
    for (const auto& p : t.partitions) {
      out.emplace(TopicPartition{t.name, p.partition_index},
                  Error(error_from_wire(p.error_code), p.error_message.value_or("")));
    }
  }
  return out;
}

/// Gives up waiting for a move that has no leader to copy from.
void check_leader(Item& item, const PartitionInfo* partition, int64_t now_ms) {
  if (partition == nullptr || partition->leader >= 0 || item.leaderless_since_ms < 0)
    item.leaderless_since_ms = now_ms;
  if (now_ms - item.leaderless_since_ms < kLeaderlessMs) return;
  item.stage = Stage::failed;
  item.error = Error(ErrorCode::leader_not_available,
                     "the partition has no leader; the move continues when it has one");
}

/// Updates the stage of a move from the present state of the cluster.
void look_at(Item& item, const ClusterState& state, int64_t now_ms) {
  if (item.stage == Stage::done || item.stage == Stage::failed) return;
  const TopicInfo* topic = state.view.topic(item.partition.topic);
  if (topic == nullptr) {
    if (state.view.topic_error(item.partition.topic) == ErrorCode::unknown_topic_or_partition)
      item.stage = Stage::done;
    return;
  }
  const auto move = state.moves.find(item.partition);
  if (move != state.moves.end()) {
    const bool ours = move->second.target() == item.move->to;
    if (ours) {
      item.stage = Stage::moving;
      check_leader(item, topic->partition(item.partition.partition), now_ms);
    }
    if (ours || item.stage == Stage::pending) {
      item.astray_since_ms = -1;
      return;
    }
  } else {
    const PartitionInfo* p = topic->partition(item.partition.partition);
    if (p != nullptr && p->replicas == item.move->to) {
      item.stage = Stage::done;
      return;
    }
    if (item.stage == Stage::pending) return;
  }
  if (item.astray_since_ms < 0) item.astray_since_ms = now_ms;
  if (now_ms - item.astray_since_ms < kDisplacedMs) return;
  item.stage = Stage::failed;
  item.error = Error(ErrorCode::no_reassignment_in_progress,
                     "the move to " + list_of(item.move->to) + " was cancelled or replaced by another");
}

/// The topics of the running moves, and of the next `pending_max` ones. Describing all topics for each few moves would
/// take quadratic time.
std::vector<std::string> topics_to_watch(const std::vector<Item>& items, size_t pending_max) {
  std::set<std::string> names;
  for (size_t pending = 0; const Item& item : items) {
    if (item.stage == Stage::moving || (item.stage == Stage::pending && pending++ < pending_max))
      names.insert(item.partition.topic);
  }
  return {names.begin(), names.end()};
}

/// Otherwise `partition reassign --cancel` would only make room for the next moves of a drain.
void give_up_after_cancellation(std::vector<Item>& items) {
  constexpr ErrorCode kCancelled = ErrorCode::no_reassignment_in_progress;
  if (std::ranges::none_of(items, [](const Item& item) { return item.error.code == kCancelled; })) return;
  for (Item& item : items) {
    if (item.stage != Stage::pending) continue;
    item.stage = Stage::failed;
    item.error = Error(kCancelled, "the move was not started, because another one was cancelled");
  }
}

}  // namespace

Result<MoveReport> carry_out(Session& session, const std::vector<PartitionMove>& moves,
                             const MoveLimits& limits,
                             const std::function<void(const std::string&)>& progress) {
  std::vector<Item> items;
  for (const PartitionMove& m : moves) items.push_back({&m, {m.topic, m.partition}});
  std::vector<std::string> topics = topics_to_watch(items, items.size());
  const int64_t began_ms = session.mono_ms();
  const auto count = [&items](Stage stage) {
    return static_cast<size_t>(
        std::ranges::count_if(items, [stage](const Item& i) { return i.stage == stage; }));
  };
  for (bool needs_throttle = limits.bytes_per_second > 0; true;) {
    const int64_t asked_ms = session.mono_ms();
    TRY_ASSIGN(const ClusterState state,
               with_retries(session, limits.deadline_mono_ms, [&] { return read_cluster(session, topics); }));
    if (std::exchange(needs_throttle, false))
      TRY(set_throttle(session, state, moves, limits.bytes_per_second));
    for (Item& item : items) look_at(item, state, session.mono_ms());
    give_up_after_cancellation(items);
    std::vector<Item*> next;
    size_t moving = count(Stage::moving);
    for (Item& item : items) {
      if (moving >= limits.at_once) break;
      if (item.stage != Stage::pending) continue;
      next.push_back(&item);
      ++moving;
    }
    if (!next.empty() && session.mono_ms() < limits.deadline_mono_ms) {
      const auto said = alter(session, next, false);
      if (!said.ok() && !is_transient(said.code())) return said.error();
      for (Item* item : next) {
        if (!said.ok()) continue;
        const auto at = said->find(item->partition);
        if (at == said->end() || at->second.code == ErrorCode::none) {
          item->stage = Stage::moving;
        } else if (at->second.code == ErrorCode::unknown_topic_or_partition) {
          item->stage = Stage::done;
        } else if (!is_transient(at->second.code)) {
          item->stage = Stage::failed;
          item->error = at->second;
        }
      }
    }
    const size_t done = count(Stage::done);
    const size_t open = count(Stage::pending) + count(Stage::moving);
    progress(fmt::format("partitions moved: {} of {}, {} under way, {} s", done, items.size(),
                         count(Stage::moving), (session.mono_ms() - began_ms) / 1000));
    if (open == 0 || session.mono_ms() >= limits.deadline_mono_ms) {
      progress("");
      if (limits.bytes_per_second > 0 && open == 0) {
        std::vector<TopicPartition> moved;
        for (const Item& item : items) moved.push_back(item.partition);
        if (const Status lifted = lift_throttle(session, moved); !lifted.ok())
          return Error(lifted.code(), "the moves have ended, but the throttle could not be removed: " +
                                          lifted.error().message);
      }
      MoveReport report;
      report.done = done;
      report.unfinished = open;
      for (Item& item : items) {
        if (item.stage == Stage::failed) report.failed.emplace_back(item.partition, std::move(item.error));
      }
      return report;
    }
    topics = topics_to_watch(items, limits.at_once);
    // At most half of the time is spent on requests.
    TRY(session.pause(std::max(kLookEveryMs, session.mono_ms() - asked_ms)));
  }
}

Result<std::vector<std::pair<TopicPartition, Error>>> cancel_moves(
    Session& session, const std::vector<TopicPartition>& partitions) {
  std::vector<Item> items;
  std::vector<Item*> all;
  items.reserve(partitions.size());
  for (const TopicPartition& p : partitions) {
    items.push_back({nullptr, p});
    all.push_back(&items.back());
  }
  TRY_ASSIGN(const auto said, with_retries(session, session.mono_ms() + session.timeout_ms(),
                                           [&] { return alter(session, all, true); }));
  std::vector<std::pair<TopicPartition, Error>> out;
  for (const TopicPartition& p : partitions) {
    const auto at = said.find(p);
    out.emplace_back(p, at == said.end() ? Error(ErrorCode::none) : at->second);
  }
  return out;
}

Result<std::vector<Election>> elect_leaders(Session& session,
                                            const std::optional<std::vector<TopicPartition>>& which,
                                            wire::ElectionType type, int64_t deadline_mono_ms) {
  const auto ask = [&]() -> Result<std::vector<Election>> {
    wire::ElectLeadersRequest request;
    request.election_type = static_cast<int8_t>(type);
    request.topic_partitions.reset();
    if (which) {
      request.topic_partitions.emplace();
      for (const TopicPartition& p : *which) {
        if (request.topic_partitions->empty() || request.topic_partitions->back().topic != p.topic)
          request.topic_partitions->push_back({p.topic, {}});
        request.topic_partitions->back().partitions.push_back(p.partition);
      }
    }
    TRY_ASSIGN(const auto answer, session.call<wire::ElectLeadersRequest>(Target::any(), std::move(request)));
    if (answer.error_code != 0) return Error(error_from_wire(answer.error_code));
    std::vector<Election> out;
    for (const auto& t : answer.replica_election_results) {
      for (const auto& p : t.partition_result) {
        out.push_back(
            {{t.topic, p.partition_id}, error_from_wire(p.error_code), p.error_message.value_or("")});
      }
    }
    return out;
  };
  if (which || (type != wire::ElectionType::preferred && type != wire::ElectionType::unclean))
    return with_retries(session, deadline_mono_ms, ask);
  // Controllers limit the elections of one request, so it is repeated while it elects new leaders.
  std::vector<Election> all;
  for (std::set<TopicPartition> elected;;) {
    const Result<std::vector<Election>> some = with_retries(session, deadline_mono_ms, ask);
    if (!some && all.empty()) return some.error();
    if (!some) {
      return Error(some.code(), fmt::format("{} leaders were elected, but the request for more failed: {}",
                                            all.size(), some.error().message));
    }
    const size_t before = all.size();
    for (const Election& e : *some) {
      if (e.error == ErrorCode::none && elected.insert(e.partition).second) all.push_back(e);
    }
    if (all.size() > before) continue;
    std::ranges::copy_if(*some, std::back_inserter(all),
                         [&](const Election& e) { return !elected.contains(e.partition); });
    return all;
  }
}

}  // namespace millrace::client
