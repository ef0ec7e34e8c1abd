#include "sim/cluster/coordinated_clients.h"

#include <fmt/format.h>

namespace millrace::sim {

std::vector<std::unique_ptr<ClientProcess>> CoordinatedClients::make() {
  const CoordinatedKnobs& k = world_.knobs.coordinated;
  std::vector<std::unique_ptr<ClientProcess>> all;
  for (int i = 0; k.transactions && i < 3; ++i) {
    auto made =
        std::make_unique<SimTransactor>(world_, fmt::format("x{}", i), fmt::format("txn{}", i % 2), i == 2);
    transactors_.push_back(made.get());
    all.push_back(std::move(made));
  }
  for (int i = 0; k.consumer_group && i < 3; ++i) {
    auto made = std::make_unique<SimEpochMember>(world_, fmt::format("e{}", i));
    members_.push_back(made.get());
    all.push_back(std::move(made));
  }
  for (int i = 0; k.share_group && i < 3; ++i) {
    all.push_back(
        std::make_unique<SimShareConsumer>(world_, fmt::format("s{}", i), share_activity_,
                                           std::bind_front(&CoordinatedClients::share_leader_epoch, this)));
  }
  return all;
}

int32_t CoordinatedClients::share_leader_epoch(int32_t broker, int32_t partition) const {
  SimNode& node = *nodes_[static_cast<size_t>(broker) - 1];
  if (!node.runs()) return -1;
  const broker::PartitionRef* p =
      node.view().partition(world_.topic_ids.at(SimShareConsumer::kTopic), partition);
  return p != nullptr && (*p)->role() == partition::Partition::Role::leader ? (*p)->leader_epoch().v : -1;
}

std::string CoordinatedClients::unsettled() const {
  for (const SimTransactor* t : transactors_) {
    if (!t->recovered()) return t->name() + " commits no transaction";
  }
  if (members_.empty()) return {};
  std::multiset<client::TopicPartition> owned;
  for (const SimEpochMember* m : members_) {
    if (m->owned().epoch != members_.front()->owned().epoch)
      return "the members of the consumer group have different epochs";
    owned.insert(m->owned().partitions.begin(), m->owned().partitions.end());
  }
  for (const client::TopicPartition& where : all_partitions(world_)) {
    if (owned.count(where) != 1)
      return fmt::format("{} has {} owners in the consumer group", to_string(where), owned.count(where));
  }
  return {};
}

std::string CoordinatedClients::open_transaction() const {
  if (transactors_.empty()) return {};
  for (const SimTransactor* t : transactors_) {
    if (!t->idle()) return "a call of " + t->name() + " does not end";
  }
  std::string open;
  for (const auto& node : nodes_) {
    node->view().hosted.for_each([&](const Uuid&, const std::shared_ptr<const broker::HostedTopic>& topic) {
      for (const broker::PartitionRef& p : topic->partitions) {
        if (!p || p->offline()) continue;
        const partition::Offsets o = p->usage().offsets;
        if (o.last_stable < o.high_watermark)
          open = fmt::format("a transaction stays open in {} at offset {} on node {}", p->name().text(),
                             o.last_stable.v, node->id().v);
      }
    });
  }
  return open;
}

std::string CoordinatedClients::undrained(int64_t since_us) const {
  const CoordinatedKnobs& k = world_.knobs.coordinated;
  for (int32_t i = 0; k.share_group && i < world_.topics.at(SimShareConsumer::kTopic); ++i) {
    const auto at = share_activity_.find(i);
    const ShareActivity seen = at == share_activity_.end() ? ShareActivity() : at->second;
    // A leader that still waits for the share coordinator answers without records, too.
    const int64_t silence_ms = k.share_lock_ms + k.share_delay_ms_max + 4 * k.share_redelivery_delay_ms +
                               (seen.works ? 2'000 : 20'000);
    if (seen.fetched_us < std::max(since_us, seen.delivered_us) + silence_ms * 1'000)
      return fmt::format("the share group does not reach the end of {}-{}", SimShareConsumer::kTopic, i);
  }
  return {};
}

void CoordinatedClients::record_drained() {
  if (!world_.knobs.coordinated.share_group) return;
  std::vector<check::Item> items;
  for (int32_t i = 0; i < world_.topics.at(SimShareConsumer::kTopic); ++i) {
    items.push_back({.partition = world_.recorder.partition(SimShareConsumer::kTopic, i),
                     .deliveries = world_.knobs.coordinated.share_delivery_limit});
  }
  const check::Operation o = world_.recorder.make(check::Kind::drained, "final", SimShareConsumer::kGroup);
  world_.recorder.finish(world_.recorder.invoke(o, std::move(items)), check::Outcome::ok);
}

}  // namespace millrace::sim
