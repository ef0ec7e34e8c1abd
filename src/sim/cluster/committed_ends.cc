#include "sim/cluster/committed_ends.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/quorum/metadata_ledger.h"
#include "sim/cluster/tiered_records.h"

namespace millrace::sim {

void CommittedEnds::look() {
  const std::shared_ptr<const meta::Image> newest = newest_image(nodes_);
  if (newest && (!newest_ || newest->applied_index() > newest_->applied_index())) newest_ = newest;
  if (!newest_) return;
  for (const auto& node : nodes_) {
    if (!node->runs()) continue;
    node->view().hosted.for_each(
        [&](const Uuid& id, const std::shared_ptr<const broker::HostedTopic>& topic) {
          for (size_t i = 0; i < topic->partitions.size(); ++i) {
            const broker::PartitionRef& p = topic->partitions[i];
            if (p && !p->offline()) learn(*p, {id, static_cast<int32_t>(i)});
          }
        });
  }
  // The ISR may have changed in metadata that no node shows: after an outage, or because a node takes its roles
  // before it shows the metadata. Only a controller that shows everything it has committed is sure to know it.
  const bool known = std::ranges::any_of(nodes_, [this](const auto& node) {
    if (!node->runs()) return false;
    const broker::MetadataLedger& ledger = node->broker().ledger();
    return ledger.leading() && ledger.committed() == newest_->applied_index();
  });
  if (!known) return;
  newest_->topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
    if (world_.doomed.contains(name)) return;
    for (size_t i = 0; i < topic->partitions.size(); ++i) look_at_isr(*topic, static_cast<int32_t>(i));
  });
}

void CommittedEnds::learn(const partition::Partition& partition, const Place& place) {
  const partition::Partition::Usage usage = partition.usage();
  int64_t& committed = committed_[place];
  LeaderEpoch& newest_epoch = epochs_[place];
  newest_epoch = std::max(newest_epoch, partition.leader_epoch());
  const int64_t mark = usage.offsets.high_watermark.v;
  if (usage.role == partition::Partition::Role::leader && mark < committed) {
    // A replica that has everything below this mark, but not everything that was committed, must not join the
    // ISR yet.
    const std::vector<partition::ReplicaState> replicas = partition.as_leader().replica_states();
    const bool held_back = std::ranges::any_of(replicas, [&](const auto& r) {
      return !r.in_sync && r.durable_end.v >= mark && r.durable_end.v < committed;
    });
    for (const partition::ReplicaState& r : replicas) {
      // The controller refuses the proposals of a leader that has been replaced.
      if (!r.joining || r.durable_end.v >= committed || partition.leader_epoch() < newest_epoch) continue;
      world_.fail(
          fmt::format("isr: {} was committed up to {}, and node {}, which has it up to {}, is proposed",
                      partition.name().text(), committed, r.id.v, r.durable_end.v));
    }
    if (held_back && held_back_.insert(place).second) world_.meet(rare("isr-join-held-back"));
  } else if (usage.role == partition::Partition::Role::leader) {
    held_back_.erase(place);
  }
  if (is_start_of_copy(*newest_, partition, usage.offsets.high_watermark)) return;
  if (usage.role != partition::Partition::Role::none) committed = std::max(committed, mark);
}

void CommittedEnds::look_at_isr(const meta::Topic& topic, int32_t number) {
  const meta::Partition& state = topic.partitions[static_cast<size_t>(number)];
  const int64_t committed = committed_[{topic.id, number}];
  for (const BrokerId id : state.isr) {
    SimNode& node = *nodes_[static_cast<size_t>(id.v) - 1];
    // A node whose disk was replaced is in the ISR until the controller detects it.
    if (!node.runs() || world_.losses.emptied.contains(id.v)) continue;
    const broker::PartitionRef* replica = node.view().partition(topic.id, number);
    if (replica == nullptr || (*replica)->offline()) continue;
    const partition::Partition::Usage usage = (*replica)->usage();
    if (usage.role == partition::Partition::Role::none || usage.offsets.log_end.v >= committed) continue;
    world_.fail(
        fmt::format("isr: {}-{} was committed up to {}, and node {}, which is in sync, has it up to {}",
                    topic.name, number, committed, id.v, usage.offsets.log_end.v));
  }
}

}  // namespace millrace::sim
