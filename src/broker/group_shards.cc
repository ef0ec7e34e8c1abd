#include "broker/group_shards.h"

#include "broker/group_settings.h"
#include "broker/handler_context.h"
#include "broker/internal_topics.h"

namespace millrace::broker {

std::shared_ptr<const GroupNews> group_news(const meta::Delta& delta, const meta::Image& before,
                                            std::shared_ptr<const meta::Image> after) {
  GroupNews news;
  news.any = !delta.configs.empty();
  for (const Uuid& id : delta.topics) {
    const meta::Topic* was = before.topic(id);
    const bool is = after->topic(id) != nullptr;
    if (was != nullptr && !is) news.removed.push_back(was->name);
    news.any = news.any || is != (was != nullptr);
  }
  news.image = std::move(after);
  return std::make_shared<const GroupNews>(std::move(news));
}

GroupRunner::Inform inform_group(group::GroupLimits limits, const partition::Partition& partition,
                                 std::shared_ptr<const GroupNews> news) {
  limits.group_record_bytes_max = limits.commit_bytes_max = partition.config()->validation.max_message_bytes;
  return [limits, news = std::move(news)](group::GroupShard& shard, Now now) {
    shard.set_limits(limits);
    shard.set_topics(
        [image = news->image](const std::string& topic, const Uuid& id) {
          const meta::Topic* known = image->topic(topic);
          return known != nullptr && (id.is_zero() || id == known->id);
        },
        news->removed, now);
  };
}

// There are no coordinators before this broker has registered: older metadata may lack topics for which
// offsets were committed.
void update_groups(const BrokerEnvironment& env, const BrokerConfig& config, const meta::Delta& delta,
                   const meta::Image& before, bool registered, View& view) {
  const meta::Topic* topic = view.image->topic(kOffsetsTopic);
  const HostedTopic* hosted = topic == nullptr ? nullptr : view.hosted_topic(topic->id);
  const std::shared_ptr<const GroupShards> old = view.groups;
  if (hosted == nullptr || !registered) {
    view.groups = nullptr;
  } else {
    const std::shared_ptr<const GroupNews> news = group_news(delta, before, view.image);
    const meta::ConfigView settings(*view.image, config.node_id, *config.settings);
    const group::GroupLimits limits = group_limits(settings);
    auto next = std::make_shared<GroupShards>();
    next->by_partition.resize(hosted->partitions.size());
    next->epochs.resize(hosted->partitions.size(), kNoLeaderEpoch);
    for (size_t i = 0; i < hosted->partitions.size(); ++i) {
      const PartitionRef& p = hosted->partitions[i];
      if (!p || i >= topic->partitions.size() || topic->partitions[i].leader != config.node_id ||
          p->role() == partition::Partition::Role::follower) {
        continue;
      }
      next->epochs[i] = topic->partitions[i].leader_epoch;
      if (old) next->by_partition[i] = old->kept(i, p, next->epochs[i]);
      const bool begins = !next->by_partition[i];
      if (begins) {
        GroupRunner::Environment environment{env.loops[i % env.loops.size()], env.disk, env.clock,
                                             env.trace.named("group")};
        next->by_partition[i] =
            std::make_shared<GroupRunner>(std::move(environment), p, [trace = env.trace.named("group")] {
              return std::make_unique<group::GroupShard>(group::GroupLimits(), trace);
            });
      } else if (!news->any) {
        continue;
      }
      const std::shared_ptr<GroupRunner>& runner = next->by_partition[i];
      runner->loop().post([runner, begins, inform = inform_group(limits, *p, news)] {
        runner->inform(inform);
        if (begins) runner->start();
      });
    }
    view.groups = std::move(next);
  }
  if (!old) return;
  for (size_t i = 0; i < old->by_partition.size(); ++i) {
    const std::shared_ptr<GroupRunner>& runner = old->by_partition[i];
    if (!runner ||
        (view.groups && i < view.groups->by_partition.size() && view.groups->by_partition[i] == runner))
      continue;
    runner->loop().post([runner] { runner->stop(ErrorCode::not_coordinator); });
  }
}

Result<std::shared_ptr<GroupRunner>> find_group_runner(const Call& call, std::string_view group) {
  const std::shared_ptr<const GroupShards>& shards = call.view().groups;
  if (!shards || shards->by_partition.empty()) {
    if (call.view().image->topic(kOffsetsTopic) != nullptr)
      return Error(ErrorCode::not_coordinator, "another broker coordinates this group");
    call.broker().create_automatically(kOffsetsTopic);
    return Error(ErrorCode::coordinator_not_available, "the offsets topic is being created");
  }
  const int32_t p = group::partition_for(group, static_cast<int32_t>(shards->by_partition.size()));
  const std::shared_ptr<GroupRunner>& runner = shards->by_partition[static_cast<size_t>(p)];
  if (!runner || runner->partition().in_doubt(call.now()))
    return Error(ErrorCode::not_coordinator, "another broker coordinates this group");
  return runner;
}

group::ClientContext group_context(const Call& call) {
  group::ClientContext c;
  c.client_id = call.client_id();
  c.client_host = "/" + call.connection().peer.host;
  c.api_version = call.version();
  c.listener = call.connection().listener;
  c.fresh_uuid = call.broker().environment().random->uuid();
  return c;
}

}  // namespace millrace::broker
