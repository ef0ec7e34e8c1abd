#include "client/admin/groups/lag.h"

#include <algorithm>
#include <cmath>

#include "client/admin/cluster/reports.h"

namespace millrace::client {
namespace {

struct LagReason {
  const char* name;
  const char* meaning;
};
constexpr LagReason kLagUnavailable{
    "unavailable",
    "The partition has no leader, or the leader does not answer. See \"millrace cluster status\"."};
constexpr LagReason kLagRebalancing{
    "rebalancing",
    "The group is assigning its partitions. Look for members that restart or exceed max.poll.interval.ms."};
constexpr LagReason kLagNoMember{
    "no_member", "No member has the partition. Start a consumer that subscribes to the topic."};
constexpr LagReason kLagMovedOutside{"moved",
                                     "The offset has moved, but no member has the partition. It was reset, "
                                     "or a consumer outside the group commits it."};
constexpr LagReason kLagOpenTransaction{
    "open_transaction",
    "read_committed consumers wait for the end of a transaction. See \"millrace transaction list\"."};
constexpr LagReason kLagThrottled{
    "throttled", "The partition's leader delays this client because of a quota. See \"millrace quota\"."};
constexpr LagReason kLagNoCommit{
    "no_commit", "The group has never committed an offset for the partition, so its lag is unknown."};
constexpr LagReason kLagNotPolling{"not_polling",
                                   "The member is alive but commits no progress: it is stuck or paused, or "
                                   "commits too rarely to be seen in the time that it was watched."};
constexpr LagReason kLagHotPartition{
    "hot_partition",
    "The partition gets at least three times the average of the topic's others. Check the producers' keys."};
constexpr LagReason kLagSlow{
    "slow",
    "Records arrive at least as fast as the member processes them. Add members, or make them faster."};
constexpr LagReason kLagDelayed{
    "delayed", "Most of the lag is records with a delivery time, or with a delay before their redelivery."};
constexpr LagReason kLagCatchingUp{"catching_up", "The lag is shrinking."};

struct LagEvidence {
  const LagReading& first;
  const LagReading& second;
  bool rebalancing = false;
  bool throttled = false;
  bool hot = false;
  bool delayed = false;

  int64_t produced() const { return first.end < 0 ? 0 : std::max<int64_t>(second.end - first.end, 0); }
  bool had_member() const { return !first.owners.empty() || !second.owners.empty(); }
  int64_t consumed() const {
    return first.committed < 0 || second.committed < first.committed ? 0 : second.committed - first.committed;
  }

  /// nullptr: the group keeps up.
  const LagReason* reason() const {
    if (second.end < 0) return &kLagUnavailable;
    const bool moved = second.committed != first.committed;
    // One offset may remain for ever: some clients do not commit the marker that ends a transaction.
    const auto reached = [this](int64_t offset) {
      return std::max<int64_t>(second.committed, 0) >= offset - 1;
    };
    if (reached(first.end < 0 ? second.end : first.end)) return nullptr;
    if (first.owners != second.owners || (rebalancing && (!moved || second.owners.empty())))
      return &kLagRebalancing;
    if (second.owners.empty() && second.committed <= first.committed) return &kLagNoMember;
    if (!had_member()) return &kLagMovedOutside;
    if (delayed) return &kLagDelayed;
    if (second.last_stable >= 0 && second.last_stable < first.end && second.committed <= second.last_stable &&
        reached(second.last_stable))
      return &kLagOpenTransaction;
    if (throttled) return &kLagThrottled;
    if (second.committed < 0) return &kLagNoCommit;
    if (!moved) return &kLagNotPolling;
    if (consumed() > produced() || produced() == 0) return &kLagCatchingUp;
    return hot ? &kLagHotPartition : &kLagSlow;
  }
};

}  // namespace

Result<GroupReading> read_group_lag(Session& session, const std::string& name) {
  GroupReading out;
  TRY_ASSIGN(out.group, describe_group(session, name));
  out.mono_ms = session.mono_ms();
  std::map<std::string, std::map<int32_t, LagReading>> topics;
  for (const auto& [at, c] : out.group.offsets) topics[at.topic][at.partition].committed = c.offset;
  for (const auto& m : out.group.members) {
    for (const auto& at : m.partitions) topics[at.topic][at.partition].owners[m.member_id] = m.client_id;
  }
  std::vector<std::string> names;
  for (const auto& [topic, unused] : topics) names.push_back(topic);
  TRY_ASSIGN(const ClusterView view, session.metadata(names));
  std::map<TopicPartition, int64_t> wanted;
  for (const std::string& topic : names) {
    if (view.topic(topic) == nullptr) continue;  // deleted
    for (const PartitionInfo& p : view.topic(topic)->partitions) {
      topics[topic][p.id].leader = p.leader;
      out.partitions[{topic, p.id}] = topics[topic][p.id];
      if (p.leader >= 0) wanted[{topic, p.id}] = kLatest;
    }
  }
  if (wanted.empty()) return out;
  // The end is read first: a last stable offset that is below it afterwards shows an open transaction.
  for (const bool stable : {false, true}) {
    TRY_ASSIGN(const PartitionOffsets offsets, offsets_at(session, wanted, stable));
    for (const auto& [at, found] : offsets) {
      LagReading& r = out.partitions[at];
      if (found.error == ErrorCode::none) (stable ? r.last_stable : r.end) = found.offset;
    }
  }
  return out;
}

Throttling read_throttling(Session& session, const GroupReading& reading) {
  Throttling out;
  for (const auto& [at, r] : reading.partitions) {
    if (r.leader < 0 || r.owners.empty() || !out.clients.try_emplace(r.leader).second) continue;
    const Result<std::string> text = read_report(session, r.leader, kMetricsReport);
    if (!text.ok()) {
      out.unknown[r.leader] = text.code();
      continue;
    }
    for (const auto& [labels, seconds] :
         MetricsPage(*text).series("millrace_quota_client_throttle_seconds")) {
      MetricsPage::LabelValues of = labels;
      if (of["quota"] == "consumer_byte_rate" || of["quota"] == "request_percentage")
        out.clients[r.leader].insert(of["client_id"]);
    }
  }
  return out;
}

LagExplanation explain_lag(GroupReading first, const GroupReading& second, const Throttling& throttling) {
  constexpr int64_t kHotFactor = 3;
  std::map<std::string, int64_t> produced, partitions;  // by topic
  for (const auto& [at, now] : second.partitions) {
    produced[at.topic] += LagEvidence{first.partitions[at], now}.produced();
    ++partitions[at.topic];
  }
  const auto per_second = [&](int64_t records) -> int64_t {
    return std::llround(static_cast<double>(records) * 1000 /
                        static_cast<double>(second.mono_ms - first.mono_ms));
  };
  LagExplanation out;
  for (const auto& [at, now] : second.partitions) {
    if (now.committed < 0 && now.owners.empty()) continue;
    LagEvidence e{first.partitions[at], now, first.rebalances() || second.rebalances()};
    const int64_t others = partitions[at.topic] - 1;
    e.hot = others > 0 && e.produced() * others >= kHotFactor * (produced[at.topic] - e.produced());
    PartitionLag& p = out.partitions[at];
    p.produced_per_s = per_second(e.produced());
    if (e.had_member() || e.consumed() == 0) p.consumed_per_s = per_second(e.consumed());
    const auto delayed = throttling.clients.find(now.leader);
    for (const auto& [member, client_id] : now.owners) {
      if (delayed != throttling.clients.end() && delayed->second.contains(client_id)) e.throttled = true;
      p.clients += (p.clients.empty() ? "" : ",") + client_id;
    }
    if (now.committed >= 0 && now.end >= 0) p.lag = second.group.lag(at, now.end);
    e.delayed = second.group.waiting.contains(at) && 2 * second.group.waiting.at(at) > p.lag;
    out.total += p.lag.value_or(0);
    if (const LagReason* why = e.reason()) {
      p.reason = why->name;
      out.reasons[why->name] = why->meaning;
    }
  }
  // During its first rebalance a group has neither offsets nor assignments.
  if (out.partitions.empty() && second.rebalances())
    out.reasons[kLagRebalancing.name] = kLagRebalancing.meaning;
  return out;
}

}  // namespace millrace::client
