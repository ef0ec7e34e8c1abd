// AlterPartitionReassignments (KIP-455): starts, replaces or cancels a reassignment.
// control/partitions/partition_change.cc decides when it is complete.
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "control/controller.h"
#include "control/draft.h"
#include "control/partitions/placement.h"
#include "meta/coordinator_topics.h"
#include "meta/default_replicas.h"
#include "meta/min_insync.h"

namespace millrace::control {
namespace {

bool is_moving(const meta::Partition& p) {
  return !p.adding_replicas.empty() || !p.removing_replicas.empty();
}

// A cancellation deletes the added replicas at once, so the original ones must have the committed records.
Outcome check_cancellation(const meta::Partition& p, const PartitionRules& rules) {
  const auto is_original = [&p](BrokerId b) { return !std::ranges::contains(p.adding_replicas, b); };
  auto complete = static_cast<size_t>(std::ranges::count_if(p.isr, is_original));
  // Without fsync, a broker that crashed may come back without records that it had confirmed.
  if (rules.fsync) complete += static_cast<size_t>(std::ranges::count_if(p.elr, is_original));

  const bool deletes_good_copy =
      !std::ranges::all_of(p.isr, is_original) || !std::ranges::all_of(p.elr, is_original);
  const size_t originals = p.replicas.size() - p.adding_replicas.size();
  const size_t needed = deletes_good_copy ? meta::min_insync_replicas(rules.min_insync, originals) : 1;
  // The brokers of the ELR are down, perhaps for good.
  const bool deletes_live_copies = !p.isr.empty() && std::ranges::none_of(p.isr, is_original);
  if (complete >= needed && !deletes_live_copies) return {};
  return {
      ErrorCode::invalid_replica_assignment,
      "The move cannot be cancelled now, because too few of the original replicas are in sync. Reassign the "
      "partition to its original replicas instead: that waits until they have caught up"};
}

}  // namespace

Outcome Controller::reassign(Draft& draft, TopicRules& rules, const Reassignment& item,
                             bool factor_may_change) const {
  const meta::Topic* topic = draft.image().topic(item.partition.topic);
  const meta::Partition* p = topic == nullptr ? nullptr : topic->partitions.find(item.partition.partition);
  if (p == nullptr) {
    return {ErrorCode::unknown_topic_or_partition, "This server does not host this topic-partition."};
  }
  PartitionChange change(draft.image(), topic->id, item.partition.partition, rules.of(*topic));
  if (!item.replicas) {
    if (!is_moving(*p))
      return {ErrorCode::no_reassignment_in_progress, "No partition reassignment is in progress."};
    if (Outcome safe = check_cancellation(*p, rules.of(*topic)); !safe.ok()) return safe;
    change.cancel_reassignment();
  } else {
    if (Outcome fine = check_replicas(draft.image(), *item.replicas, p->replicas); !fine.ok()) return fine;
    const size_t factor = p->replicas.size() - p->removing_replicas.size();
    if (!factor_may_change && item.replicas->size() != factor) {
      return {ErrorCode::invalid_replication_factor,
              fmt::format("The replication factor is changed from {} to {}", factor, item.replicas->size())};
    }
    change.reassign(*item.replicas);
  }
  if (auto record = change.build()) draft.add(std::move(*record));
  return {};
}

// A partition that is on every broker could not have had more replicas. So a cluster that began with one broker, or whose
// brokers started one after the other, still ends with the default number.
void Controller::extend_replicas(Draft& draft, BrokerId joined) const {
  const size_t before = image_.brokers().size();
  const meta::ConfigView settings = view(draft.image());
  const auto of_topics = static_cast<size_t>(meta::default_replicas(settings).among(before + 1));
  const auto of_coordinators =
      static_cast<size_t>(settings.broker_number("offsets.topic.replication.factor"));
  if (before >= std::max(of_topics, of_coordinators)) return;
  TopicRules rules(view(image_));
  image_.topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
    if (before >= (meta::is_coordinator_topic(name) ? of_coordinators : of_topics)) return;
    for (int32_t number = 0; const meta::Partition& p : topic->partitions) {
      Reassignment item{{name, PartitionId(number++)}, p.replicas};
      if (p.replicas.size() != before || !p.removing_replicas.empty() || p.awaits_comparison()) continue;
      item.replicas->push_back(joined);
      (void)reassign(draft, rules, item, true);  // a broker that is cordoned already gets nothing
    }
  });
}

Decision<AlterReassignmentsReply> Controller::handle(const AlterReassignments& request, Now) {
  Decision<AlterReassignmentsReply> decision;
  decision.atomic = false;
  Draft draft(image_);
  TopicRules rules(view(image_));
  std::set<std::pair<std::string_view, PartitionId>> seen;
  for (const Reassignment& item : request.partitions) {
    const auto decide = [&]() -> Outcome {
      if (request.partitions.size() > limits_.partitions_per_request) {
        return {ErrorCode::policy_violation,
                fmt::format("A request may move at most {} partitions", limits_.partitions_per_request)};
      }
      if (!seen.emplace(item.partition.topic, item.partition.partition).second) {
        return {ErrorCode::invalid_request, "The partition is named more than once."};
      }
      return reassign(draft, rules, item, request.allow_replication_factor_change);
    };
    Outcome outcome = decide();
    decision.reply.partitions.push_back({item.partition, std::move(outcome)});
  }
  decision.records = draft.take();
  return decision;
}

}  // namespace millrace::control
