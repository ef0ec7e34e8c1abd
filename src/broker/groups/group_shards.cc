#include "broker/groups/group_shards.h"

#include "broker/cluster/cluster_clock.h"
#include "broker/groups/group_settings.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "broker/request/internal_topics.h"
#include "meta/retention_defaults.h"

namespace millrace::broker {

RunnerRef make_group_runner(const CoordinatorStart& start) {
  return std::make_shared<GroupRunner>(start.env, start.partition, [trace = start.env.trace] {
    return std::make_unique<group::GroupShard>(group::GroupLimits(), trace);
  });
}

void inform_group_runner(ledger::RunnerBase& runner, const CoordinatorNews& news) {
  group::GroupLimits limits =
      group_limits(meta::ConfigView(*news.image, news.config->node_id, *news.config->settings));
  limits.group_record_bytes_max = limits.commit_bytes_max =
      runner.partition().config()->validation.max_message_bytes;
  const bool agreed = meta::describe_difference(*news.image, "offsets.retention.minutes").empty();
  limits.may_expire = [agreed, clock = news.clock](Now now) { return agreed && clock->trusted(now); };
  runner.set_bytes_max(limits.bytes_max, "group.coordinator.max.bytes");
  static_cast<GroupRunner&>(runner).inform([limits, news](group::GroupShard& shard, Now now) {
    shard.set_limits(limits);
    shard.set_cluster({news.image, news.config->node_id, news.config->settings}, news.removed, now);
  });
}

Result<std::shared_ptr<GroupRunner>> find_group_runner(const Call& call, Operation operation,
                                                       std::string_view group) {
  if (!call.may(operation, Resource::group(group))) return ErrorCode::group_authorization_failed;
  return find_runner<GroupRunner>(call, CoordinatorType::group, group);
}

group::ClientContext group_context(const Call& call) {
  group::ClientContext c;
  c.client_id = call.client_id();
  c.client_host = "/" + call.connection().peer.host;
  c.api_version = call.version();
  c.listener = call.connection().listener;
  c.user = budget_user(call);
  c.fresh_uuid = call.broker().environment().random->uuid();
  if (call.checks_acls() && call.api().key == wire::ApiKey::consumer_group_heartbeat) {
    security::Authorizer own(call.broker().config().authorizer, call.principal().text,
                             acl_hosts(call.connection()), call.principal().groups);
    c.may_describe = [own](const meta::Image& image, std::string_view topic) mutable {
      return (own.permitted(image.acls(), Resource::topic(topic)) & security::bit_of(Operation::describe)) !=
             0;
    };
  }
  return c;
}

}  // namespace millrace::broker
