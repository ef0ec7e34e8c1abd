// Leader elections that operators request, and periodic ones.
#include <fmt/format.h>

#include <algorithm>

#include "base/saturating.h"
#include "control/controller.h"
#include "control/draft.h"
#include "control/partitions/placement.h"

namespace millrace::control {
namespace {

Outcome elect_preferred(Draft& draft, TopicRules& rules, const PartitionKey& key) {
  const meta::Topic& topic = *draft.image().topic(key.topic);
  const meta::Partition& p = *topic.partitions.find(key.partition);
  if (!p.replicas.empty() && p.leader == p.replicas.front())
    return {ErrorCode::election_not_needed, "Leader election not needed for topic partition."};

  PartitionChange change(draft.image(), key.topic, key.partition, rules.of(topic));
  auto record = change.elect_preferred().build();
  if (!record || p.replicas.empty() || record->leader != p.replicas.front())
    return {ErrorCode::preferred_leader_not_available, "The preferred leader was not available."};
  draft.add(std::move(*record));
  return {};
}

bool is_reset(ElectionType type) {
  return type == ElectionType::reset || type == ElectionType::reset_preview;
}

}  // namespace

Outcome Controller::elect(Draft& draft, TopicRules& rules, const PartitionKey& key, ElectionType type) const {
  if (awaits_fencing(key))
    return {ErrorCode::request_timed_out, "A broker of this partition is being fenced."};
  if (type == ElectionType::preferred) return elect_preferred(draft, rules, key);
  UncleanRecovery recovery(draft, key, rules.of(*image_.topic(key.topic)), reported_logs_);
  return is_reset(type) ? recovery.reset() : recovery.elect();
}

// The unclean elections that need no operator. If a report is missing, a later heartbeat brings it.
void Controller::elect_by_logs(Draft& draft, TopicRules& rules, BrokerId reporter) const {
  const auto is_starting = [&](BrokerId id) {
    const meta::Broker* broker = draft.image().broker(id);
    return broker != nullptr && broker->fenced && !broker->in_controlled_shutdown && sessions_.contains(id);
  };
  size_t elections = 0;
  // Every broker that can be elected sends heartbeats, so it is enough to look at the sender's partitions.
  const PartitionSet& own = index_.replicas_on(reporter);
  (own.size() < index_.leaderless().size() ? own : index_.leaderless()).scan([&](const PartitionKey& key) {
    if (!own.contains(key) || !index_.leaderless().contains(key) || awaits_fencing(key)) return true;
    const PartitionRules& rule = rules.of(*image_.topic(key.topic));
    const meta::Partition& p = *image_.partition(key.topic, key.partition);
    if ((!rule.unclean && !p.elr.empty()) || std::ranges::any_of(p.replicas, is_starting)) return true;
    UncleanRecovery recovery(draft, key, rule, reported_logs_);
    if (recovery.is_automatic() && recovery.elect().ok()) ++elections;
    return elections < limits_.partitions_per_request;
  });
}

Decision<ElectLeadersReply> Controller::handle(const ElectLeaders& request, Now) {
  Decision<ElectLeadersReply> decision;
  decision.atomic = is_reset(request.type);  // the permission to start empty must not outlast its election
  Draft draft(image_);
  TopicRules rules(view(image_));
  const bool known_type = request.type == ElectionType::preferred || request.type == ElectionType::unclean ||
                          is_reset(request.type) || is_preview(request.type);
  if (request.partitions) {
    for (const NamedPartition& named : *request.partitions) {
      const auto decide = [&]() -> Outcome {
        if (!known_type) return {ErrorCode::invalid_request, "Unknown election type"};
        if (request.partitions->size() > limits_.partitions_per_request) {
          return {ErrorCode::policy_violation,
                  fmt::format("A request may elect at most {} leaders", limits_.partitions_per_request)};
        }
        const meta::Topic* topic = image_.topic(named.topic);
        if (topic == nullptr || topic->partitions.find(named.partition) == nullptr) {
          return {ErrorCode::unknown_topic_or_partition, "This server does not host this topic-partition."};
        }
        return elect(draft, rules, {topic->id, named.partition}, request.type);
      };
      Outcome outcome = decide();
      decision.reply.partitions.push_back({named, std::move(outcome)});
    }
  } else if (known_type) {
    const PartitionSet& wanting =
        request.type == ElectionType::preferred ? index_.not_preferred() : index_.leaderless();
    // Failures do not end the search, or they would hide the same partitions from every request.
    size_t elected = 0;
    size_t failed = 0;
    wanting.scan([&](const PartitionKey& key) {
      Outcome outcome = elect(draft, rules, key, request.type);
      if (outcome.ok()) {
        ++elected;
      } else if (++failed > limits_.partitions_per_request) {
        return true;
      }
      decision.reply.partitions.push_back(
          {{image_.topic(key.topic)->name, key.partition}, std::move(outcome)});
      return elected < limits_.partitions_per_request;
    });
  }
  const auto lacks_report = [](const ElectedPartition& p) {
    return p.outcome.error == ErrorCode::request_timed_out;
  };
  decision.reply.waits = request.may_wait && std::ranges::any_of(decision.reply.partitions, lacks_report);
  if (!decision.reply.waits && !is_preview(request.type)) decision.records = draft.take();
  return decision;
}

// Elects leaders for leaderless partitions, first at once and then at intervals, as an earlier controller may
// not have finished that. Also returns partitions to their preferred leader if that broker lacks more of
// them than leader.imbalance.per.broker.percentage allows.
void Controller::elect_in_time(Draft& draft, TopicRules& rules, Now now, Ticked& out) {
  const int64_t unclean_ms = view(image_).broker_number("unclean.leader.election.interval.ms");
  const int64_t check_ms = view(image_).broker_number("leader.imbalance.check.interval.seconds") * 1000;
  if (!ticked_) {
    next_unclean_mono_ms_ = now.mono_ms;
    next_rebalance_mono_ms_ = now.mono_ms + check_ms;
  }
  if (now.mono_ms >= next_unclean_mono_ms_) {
    next_unclean_mono_ms_ = saturating_add(now.mono_ms, unclean_ms);
    index_.leaderless().scan([&](const PartitionKey& key) {
      PartitionChange change(draft.image(), key.topic, key.partition, rules.of(*image_.topic(key.topic)));
      if (auto record = change.build()) {
        draft.add(std::move(*record));
        ++out.elections;
      }
      if (out.elections < limits_.elections_per_tick) return true;
      next_unclean_mono_ms_ = now.mono_ms;  // the next tick continues
      return false;
    });
  }
  if (now.mono_ms >= next_rebalance_mono_ms_) {
    next_rebalance_mono_ms_ = now.mono_ms + check_ms;
    if (view(image_).broker_flag("auto.leader.rebalance.enable")) {
      const auto percentage =
          static_cast<size_t>(view(image_).broker_number("leader.imbalance.per.broker.percentage"));
      std::map<BrokerId, size_t> missing;
      index_.not_preferred().for_each([&](const PartitionKey& key) {
        ++missing[image_.partition(key.topic, key.partition)->replicas.front()];
      });
      // If the last tick reached its limit, the remaining partitions follow now, whatever their percentage
      // is.
      const bool going_on = std::exchange(rebalance_pending_, false);
      index_.not_preferred().scan([&](const PartitionKey& key) {
        const BrokerId preferred = image_.partition(key.topic, key.partition)->replicas.front();
        const bool too_many = missing[preferred] * 100 > percentage * index_.preferring(preferred);
        if (!(too_many || going_on) || !is_usable(draft.image(), preferred)) return true;
        if (elect_preferred(draft, rules, key).ok()) ++out.elections;
        if (out.elections < limits_.elections_per_tick) return true;
        rebalance_pending_ = true;
        next_rebalance_mono_ms_ = now.mono_ms;
        return false;
      });
    }
  }
  out.next_mono_ms = std::min({out.next_mono_ms, next_unclean_mono_ms_, next_rebalance_mono_ms_});
}

Decision<Ticked> Controller::tick(Now now, bool clock_trusted) {
  Decision<Ticked> decision;
  decision.atomic = false;
  decision.reply.next_mono_ms = kNoDeadline;
  Draft draft(image_);
  TopicRules rules(view(image_));
  expire_sessions(draft, rules, now, decision.reply);
  // A broker that awaits its fencing must not be elected.
  if (!ticked_ || fenced_replicas_ < limits_.fenced_replicas_per_tick)
    elect_in_time(draft, rules, now, decision.reply);
  if (clock_trusted) remove_expired_tokens(draft, now);
  ticked_ = true;
  decision.records = draft.take();
  return decision;
}

}  // namespace millrace::control
