// Group keys, sorted by name, with Kafka's names and defaults. A classic group uses none of these keys: its
// members send their own session timeouts.
#include "meta/group_config.h"
#include "meta/options.h"

namespace millrace::meta {
namespace {

std::string check_offset_reset(std::string_view value) {
  const Result<OffsetReset> reset = parse_offset_reset(value);
  return reset.ok() ? "" : reset.error().message;
}

std::string check_dead_letter_topic(std::string_view value) {
  return value.starts_with("__") ? "must not begin with two underscores" : "";
}

std::string check_rack_tags(std::string_view value) {
  constexpr size_t kRackTagsMax = 5;  // as in Kafka Streams
  return parse_config_list(value).size() > kRackTagsMax ? "must have at most five tags" : "";
}

constexpr std::string_view kNoWarmupTasks =
    "Has no effect: the assignor of streams groups uses no warm-up tasks.";

constexpr OptionSynonym kConsumerAssignmentInterval[] = {{"group.consumer.assignment.interval.ms"}};
constexpr OptionSynonym kConsumerHeartbeatInterval[] = {{"group.consumer.heartbeat.interval.ms"}};
constexpr OptionSynonym kConsumerSessionTimeout[] = {{"group.consumer.session.timeout.ms"}};
constexpr OptionSynonym kShareAssignmentInterval[] = {{"group.share.assignment.interval.ms"}};
constexpr OptionSynonym kShareDeliveryCountLimit[] = {{"group.share.delivery.count.limit"}};
constexpr OptionSynonym kShareHeartbeatInterval[] = {{"group.share.heartbeat.interval.ms"}};
constexpr OptionSynonym kSharePartitionMaxRecordLocks[] = {{"group.share.partition.max.record.locks"}};
constexpr OptionSynonym kShareRecordLockDuration[] = {{"group.share.record.lock.duration.ms"}};
constexpr OptionSynonym kShareSessionTimeout[] = {{"group.share.session.timeout.ms"}};
constexpr OptionSynonym kStreamsAssignmentInterval[] = {{"group.streams.assignment.interval.ms"}};
constexpr OptionSynonym kStreamsHeartbeatInterval[] = {{"group.streams.heartbeat.interval.ms"}};
constexpr OptionSynonym kStreamsInitialRebalanceDelay[] = {{"group.streams.initial.rebalance.delay.ms"}};
constexpr OptionSynonym kStreamsNumStandbyReplicas[] = {{"group.streams.num.standby.replicas"}};
constexpr OptionSynonym kStreamsRackTags[] = {{"group.streams.rack.aware.assignment.tags"}};
constexpr OptionSynonym kStreamsSessionTimeout[] = {{"group.streams.session.timeout.ms"}};

constexpr OptionDef kGroupOptions[] = {
    {.name = "consumer.assignment.interval.ms",
     .type = ConfigType::int32,
     .default_value = "1000",
     .doc = "Minimum time between two assignments in a consumer group (KIP-848).",
     .min = 0,
     .synonyms = kConsumerAssignmentInterval,
     .min_key = "group.consumer.min.assignment.interval.ms",
     .max_key = "group.consumer.max.assignment.interval.ms"},
    {.name = "consumer.assignor.offload.enable",
     .type = ConfigType::boolean,
     .default_value = "true",
     .doc = "Has no effect: the coordinator always calculates assignments on its own thread.",
     .used = false},
    {.name = "consumer.heartbeat.interval.ms",
     .type = ConfigType::int32,
     .default_value = "5000",
     .doc = "How often a member of a consumer group (KIP-848) sends a heartbeat. If the key is not set, the "
            "interval depends on the size of the group.",
     .min = 1,
     .synonyms = kConsumerHeartbeatInterval,
     .min_key = "group.consumer.min.heartbeat.interval.ms",
     .max_key = "group.consumer.max.heartbeat.interval.ms"},
    {.name = "consumer.session.timeout.ms",
     .type = ConfigType::int32,
     .default_value = "45000",
     .doc = "A member of a consumer group (KIP-848) is removed if it sends no heartbeat for this long.",
     .min = 1,
     .synonyms = kConsumerSessionTimeout,
     .min_key = "group.consumer.min.session.timeout.ms",
     .max_key = "group.consumer.max.session.timeout.ms"},
    {.name = "errors.deadletterqueue.copy.record.enable",
     .type = ConfigType::boolean,
     .default_value = "false",
     .doc = "Whether the letters in errors.deadletterqueue.topic.name have the original keys, values and "
            "headers."},
    {.name = "errors.deadletterqueue.topic.name",
     .type = ConfigType::string,
     .default_value = "",
     .doc = "Topic to which a share group reports rejected records and those that reach the delivery limit "
            "(KIP-1191). Empty: dlq.share.GROUP, which is created when it is needed.",
     .check = check_dead_letter_topic},
    {.name = "share.assignment.interval.ms",
     .type = ConfigType::int32,
     .default_value = "1000",
     .doc = "Minimum time between two assignments in a share group (KIP-932).",
     .min = 0,
     .synonyms = kShareAssignmentInterval,
     .min_key = "group.share.min.assignment.interval.ms",
     .max_key = "group.share.max.assignment.interval.ms"},
    {.name = "share.assignor.offload.enable",
     .type = ConfigType::boolean,
     .default_value = "true",
     .doc = "Has no effect: the coordinator always calculates assignments on its own thread.",
     .used = false},
    {.name = "share.auto.offset.reset",
     .type = ConfigType::string,
     .default_value = "latest",
     .doc = "Where a share group starts to read a partition: latest, earliest, or by_duration: and an ISO "
            "8601 duration such as PT1H.",
     .check = check_offset_reset},
    {.name = "share.delivery.count.limit",
     .type = ConfigType::int32,
     .default_value = "5",
     .doc = "How often a share group delivers a record at most.",
     .min = 2,
     .synonyms = kShareDeliveryCountLimit,
     .min_key = "group.share.min.delivery.count.limit",
     .max_key = "group.share.max.delivery.count.limit"},
    {.name = "share.heartbeat.interval.ms",
     .type = ConfigType::int32,
     .default_value = "5000",
     .doc = "How often a member of a share group (KIP-932) sends a heartbeat. If the key is not set, the "
            "interval depends on the size of the group.",
     .min = 1,
     .synonyms = kShareHeartbeatInterval,
     .min_key = "group.share.min.heartbeat.interval.ms",
     .max_key = "group.share.max.heartbeat.interval.ms"},
    {.name = "share.isolation.level",
     .type = ConfigType::string,
     .default_value = "read_committed",
     .doc = "With read_committed a share group delivers no records of open or aborted transactions.",
     .allowed = "read_committed,read_uncommitted"},
    {.name = "share.partition.max.record.locks",
     .type = ConfigType::int32,
     .default_value = "2000",
     .doc = "Maximum number of records of one partition that a share group has in flight.",
     .min = 100,
     .synonyms = kSharePartitionMaxRecordLocks,
     .min_key = "group.share.min.partition.max.record.locks",
     .max_key = "group.share.max.partition.max.record.locks"},
    {.name = "share.record.lock.duration.ms",
     .type = ConfigType::int32,
     .default_value = "30000",
     .doc =
         "A record that a member of a share group does not acknowledge within this time is delivered again.",
     .min = 1000,
     .synonyms = kShareRecordLockDuration,
     .min_key = "group.share.min.record.lock.duration.ms",
     .max_key = "group.share.max.record.lock.duration.ms"},
    {.name = "share.redelivery.delay.max.ms",
     .type = ConfigType::int32,
     .default_value = "3600000",
     .doc = "The doubling of share.redelivery.delay.ms ends at this time.",
     .min = 0},
    {.name = "share.redelivery.delay.ms",
     .type = ConfigType::int32,
     .default_value = "0",
     .doc = "How long a share group waits before it delivers a record for the second time. Each further "
            "delivery "
            "waits twice as long.",
     .min = 0},
    {.name = "share.renew.acknowledge.enable",
     .type = ConfigType::boolean,
     .default_value = "true",
     .doc = "Whether members of a share group may renew the locks of their records."},
    {.name = "share.session.timeout.ms",
     .type = ConfigType::int32,
     .default_value = "45000",
     .doc = "A member of a share group (KIP-932) is removed if it sends no heartbeat for this long.",
     .min = 1,
     .synonyms = kShareSessionTimeout,
     .min_key = "group.share.min.session.timeout.ms",
     .max_key = "group.share.max.session.timeout.ms"},
    {.name = "streams.acceptable.recovery.lag",
     .type = ConfigType::int64,
     .default_value = "10000",
     .doc = kNoWarmupTasks,
     .min = 0,
     .used = false},
    {.name = "streams.assignment.interval.ms",
     .type = ConfigType::int32,
     .default_value = "1000",
     .doc = "Minimum time between two assignments in a streams group (KIP-1071).",
     .min = 0,
     .synonyms = kStreamsAssignmentInterval,
     .min_key = "group.streams.min.assignment.interval.ms",
     .max_key = "group.streams.max.assignment.interval.ms"},
    {.name = "streams.assignor.name",
     .type = ConfigType::string,
     .doc = "The task assignor of a streams group. There is only one.",
     .allowed = "sticky"},
    {.name = "streams.assignor.offload.enable",
     .type = ConfigType::boolean,
     .default_value = "true",
     .doc = "Has no effect: the coordinator always calculates assignments on its own thread.",
     .used = false},
    {.name = "streams.heartbeat.interval.ms",
     .type = ConfigType::int32,
     .default_value = "5000",
     .doc = "How often a member of a streams group (KIP-1071) sends a heartbeat. If the key is not set, the "
            "interval depends on the size of the group.",
     .min = 1,
     .synonyms = kStreamsHeartbeatInterval,
     .min_key = "group.streams.min.heartbeat.interval.ms",
     .max_key = "group.streams.max.heartbeat.interval.ms"},
    {.name = "streams.initial.rebalance.delay.ms",
     .type = ConfigType::int32,
     .default_value = "3000",
     .doc = "How long the first assignment of an empty streams group waits for more members.",
     .min = 0,
     .synonyms = kStreamsInitialRebalanceDelay},
    {.name = "streams.num.standby.replicas",
     .type = ConfigType::int32,
     .default_value = "0",
     .doc = "Number of standby copies of each stateful task of a streams group.",
     .min = 0,
     .synonyms = kStreamsNumStandbyReplicas,
     .max_key = "group.streams.max.standby.replicas"},
    {.name = "streams.num.warmup.replicas",
     .type = ConfigType::int32,
     .default_value = "2",
     .doc = kNoWarmupTasks,
     .min = 0,
     .used = false},
    {.name = "streams.rack.aware.assignment.tags",
     .type = ConfigType::list,
     .default_value = "",
     .doc = "Keys of client tags. A streams group gives a standby task to an instance whose values for them "
            "differ from those of the task's other copies.",
     .check = check_rack_tags,
     .synonyms = kStreamsRackTags},
    {.name = "streams.session.timeout.ms",
     .type = ConfigType::int32,
     .default_value = "45000",
     .doc = "A member of a streams group (KIP-1071) is removed if it sends no heartbeat for this long.",
     .min = 1,
     .synonyms = kStreamsSessionTimeout,
     .min_key = "group.streams.min.session.timeout.ms",
     .max_key = "group.streams.max.session.timeout.ms"},
    {.name = "streams.task.offset.interval.ms",
     .type = ConfigType::int32,
     .default_value = "60000",
     .doc = kNoWarmupTasks,
     .min = 1,
     .used = false},
};

}  // namespace

std::span<const OptionDef> group_options() {
  static constexpr auto kOptions = with_scope(kGroupOptions, OptionScope::group);
  return kOptions;
}

}  // namespace millrace::meta
