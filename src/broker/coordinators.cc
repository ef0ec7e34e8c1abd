#include "broker/groups/coordinators.h"

#include "broker/groups/group_shards.h"
#include "broker/request/handler_context.h"
#include "broker/request/view_publisher.h"
#include "broker/shares/share_coordinators.h"
#include "broker/transactions/txn_shards.h"
#include "group/partition_for.h"

namespace millrace::broker {
namespace {

struct CoordinatorKind {
  CoordinatorType type;
  const char* trace_name;
  RunnerRef (*make)(const CoordinatorStart& start);
  /// Called on the runner's loop: before it starts, and after each metadata change that matters.
  void (*inform)(ledger::RunnerBase& runner, const CoordinatorNews& news);
};

constexpr auto kKinds = std::to_array<CoordinatorKind>({
    {CoordinatorType::group, "group", &make_group_runner, &inform_group_runner},
    {CoordinatorType::share, "share", &make_share_runner, &inform_share_runner},
    {CoordinatorType::transaction, "transaction", &make_txn_runner, &inform_txn_runner},
});

const Coordinators::Shard* shard_of(const View& view, CoordinatorType type, size_t number) {
  if (!view.coordinators || number >= view.coordinators->of(type).size()) return nullptr;
  return &view.coordinators->of(type)[number];
}

bool placement_differs(const meta::Topic& was, const meta::Topic& is, const meta::Delta& delta) {
  if (was.partitions.size() != is.partitions.size()) return true;
  const auto changed = delta.partitions.find(is.id);
  if (changed == delta.partitions.end()) return false;
  return std::ranges::any_of(changed->second, [&](PartitionId p) {
    const auto i = static_cast<size_t>(p.v);
    return i < is.partitions.size() && was.partitions[i].replicas != is.partitions[i].replicas;
  });
}

// Null unless this broker leads the partition.
const PartitionRef* led_partition(const View& view, const meta::Topic* topic, size_t number, BrokerId self) {
  if (topic == nullptr || number >= topic->partitions.size() || topic->partitions[number].leader != self)
    return nullptr;
  const PartitionRef* p = view.partition(topic->id, static_cast<int32_t>(number));
  return p == nullptr || (*p)->role() == partition::Partition::Role::follower ? nullptr : p;
}

// `view` has the new metadata and partitions, and the old coordinators.
std::vector<Coordinators::Shard> next_shards(const CoordinatorKind& kind, const BrokerEnvironment& env,
                                             const ViewPublisher& views, const View& view,
                                             const std::shared_ptr<const CoordinatorNews>& news) {
  const meta::Topic* topic = view.image->topic(internal_topic(kind.type).name);
  if (topic == nullptr) return {};
  std::vector<Coordinators::Shard> shards(topic->partitions.size());
  for (size_t i = 0; i < shards.size(); ++i) {
    const PartitionRef* p = led_partition(view, topic, i, news->config->node_id);
    if (p == nullptr) continue;
    const LeaderEpoch epoch = topic->partitions[i].leader_epoch;
    const Coordinators::Shard* old = shard_of(view, kind.type, i);
    const bool begins = old == nullptr || !old->continues(*p, epoch);
    LoopState& state = views.loop_state(i % env.loops.size());
    const RunnerRef runner =
        begins ? kind.make(
                     {{state.loop, env.disk, env.clock, env.trace.named(kind.trace_name)}, *p, epoch, state})
               : old->runner;
    shards[i] = {runner, epoch};
    if (!begins && !news->any) continue;
    runner->loop().post([runner, begins, news, inform = kind.inform] {
      inform(*runner, *news);
      if (begins) runner->start();
    });
  }
  return shards;
}

void stop_runner(const RunnerRef& runner) {
  runner->loop().post([runner] { runner->stop(ErrorCode::not_coordinator); });
}

}  // namespace

CoordinatorNews coordinator_news(const meta::Delta& delta, const meta::Image& before,
                                 std::shared_ptr<const meta::Image> after) {
  CoordinatorNews news;
  news.any = !delta.configs.empty() || !delta.brokers.empty() || delta.features ||
             before.acls().version() != after->acls().version();
  for (const Uuid& id : delta.topics) {
    const meta::Topic* was = before.topic(id);
    const meta::Topic* is = after->topic(id);
    if (was != nullptr && is == nullptr) news.removed.push_back(was->name);
    news.any =
        news.any || (was != nullptr && is != nullptr ? placement_differs(*was, *is, delta) : was != is);
  }
  news.image = std::move(after);
  return news;
}

// There are no coordinators before this broker has registered: older metadata may lack topics that their
// records name.
void update_coordinators(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
                         const meta::Delta& delta, bool registered, View& view) {
  const auto news = std::make_shared<CoordinatorNews>(coordinator_news(delta, views.image(), view.image));
  news->config = &config;
  news->clock = env.cluster_clock;
  // Old runners stop first, so that none of them appends after its successor has begun to load.
  for (const CoordinatorKind& kind : kKinds) {
    const meta::Topic* topic = view.image->topic(internal_topic(kind.type).name);
    for (size_t i = 0; const Coordinators::Shard* old = shard_of(view, kind.type, i); ++i) {
      const PartitionRef* p = registered ? led_partition(view, topic, i, config.node_id) : nullptr;
      if (old->runner && (p == nullptr || !old->continues(*p, topic->partitions[i].leader_epoch)))
        stop_runner(old->runner);
    }
  }
  auto next = std::make_shared<Coordinators>();
  for (const CoordinatorKind& kind : kKinds) {
    if (registered) next->shards[static_cast<size_t>(kind.type)] = next_shards(kind, env, views, view, news);
  }
  view.coordinators = std::move(next);
}

void stop_coordinators(const View& view, std::string_view directory) {
  for (const CoordinatorKind& kind : kKinds) {
    for (const RunnerRef& runner : local_runners<ledger::RunnerBase>(view, kind.type)) {
      if (directory.empty() || runner->partition().directory() == directory) stop_runner(runner);
    }
  }
}

Result<int32_t> coordinator_partition(const LoopState& state, CoordinatorType type, std::string_view key) {
  const View& view = *state.view;
  size_t count = view.coordinators ? view.coordinators->of(type).size() : 0;  // saves the lookup by name
  const std::string_view name = internal_topic(type).name;
  if (const meta::Topic* topic = count == 0 ? view.image->topic(name) : nullptr)
    count = topic->partitions.size();
  if (count > 0) return group::partition_for(key, static_cast<int32_t>(count));
  state.broker.create_automatically(name);
  return Error(ErrorCode::coordinator_not_available, std::string(name) + " is being created");
}

Result<BrokerId> find_coordinator(const LoopState& state, CoordinatorType type, std::string_view key) {
  TRY_ASSIGN(const int32_t number, coordinator_partition(state, type, key));
  const meta::Topic& topic = *state.view->image->topic(internal_topic(type).name);
  const BrokerId leader = topic.partitions[static_cast<size_t>(number)].leader;
  if (state.view->live_broker(leader) == nullptr)
    return Error(ErrorCode::coordinator_not_available, "the coordinator's partition has no leader now");
  const PartitionRef* here = state.view->partition(topic.id, number);
  if (here != nullptr && (*here)->in_doubt(state.broker.environment().clock->now()))
    return Error(ErrorCode::coordinator_not_available, "another broker may be the coordinator by now");
  return leader;
}

RunnerRef runner_of(const View& view, CoordinatorType type, int32_t partition) {
  const Coordinators::Shard* shard = shard_of(view, type, static_cast<size_t>(partition));
  return shard == nullptr ? nullptr : shard->runner;
}

Result<RunnerRef> find_any_runner(const Call& call, CoordinatorType type, std::string_view key) {
  TRY_ASSIGN(const int32_t number, coordinator_partition(call.loop_state(), type, key));
  RunnerRef runner = runner_of(call.view(), type, number);
  if (!runner || runner->partition().in_doubt(call.now()))
    return Error(ErrorCode::not_coordinator, "another broker is the coordinator");
  return runner;
}

}  // namespace millrace::broker
