// Group keys, sorted by name, with Kafka's names and defaults. Kafka's other group keys are for share and
// Streams groups. A classic group uses none of these keys: its members send their own session timeouts.
#include "meta/options.h"

namespace millrace::meta {
namespace {

constexpr OptionSynonym kAssignmentInterval[] = {{"group.consumer.assignment.interval.ms"}};
constexpr OptionSynonym kHeartbeatInterval[] = {{"group.consumer.heartbeat.interval.ms"}};
constexpr OptionSynonym kSessionTimeout[] = {{"group.consumer.session.timeout.ms"}};

constexpr OptionDef kGroupOptions[] = {
    {.name = "consumer.assignment.interval.ms",
     .type = ConfigType::int32,
     .default_value = "1000",
     .doc =
         "Minimum time between two assignments of partitions in a group of the consumer protocol (KIP-848).",
     .min = 0,
     .scope = OptionScope::group,
     .synonyms = kAssignmentInterval,
     .min_key = "group.consumer.min.assignment.interval.ms",
     .max_key = "group.consumer.max.assignment.interval.ms",
     .used = false},
    {.name = "consumer.heartbeat.interval.ms",
     .type = ConfigType::int32,
     .default_value = "5000",
     .doc = "How often a member of a group of the consumer protocol (KIP-848) sends a heartbeat.",
     .min = 1,
     .scope = OptionScope::group,
     .synonyms = kHeartbeatInterval,
     .min_key = "group.consumer.min.heartbeat.interval.ms",
     .max_key = "group.consumer.max.heartbeat.interval.ms",
     .used = false},
    {.name = "consumer.session.timeout.ms",
     .type = ConfigType::int32,
     .default_value = "45000",
     .doc = "A member of a group of the consumer protocol (KIP-848) is removed if it sends no heartbeat for "
            "this long.",
     .min = 1,
     .scope = OptionScope::group,
     .synonyms = kSessionTimeout,
     .min_key = "group.consumer.min.session.timeout.ms",
     .max_key = "group.consumer.max.session.timeout.ms",
     .used = false},
};

}  // namespace

std::span<const OptionDef> group_options() {
  return kGroupOptions;
}

}  // namespace millrace::meta
