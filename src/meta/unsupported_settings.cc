#include "meta/unsupported_settings.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/text.h"

namespace millrace::meta {
namespace {

struct UnsupportedKey {
  std::string_view key;
  std::string_view harmless;  // the only value that is accepted, besides an empty one
  std::string_view why;
};

constexpr UnsupportedKey kUnsupportedKeys[] = {
    {"confluent.log.placement.constraints", "", "replicas are placed only by broker.rack"},
    {"confluent.tier.enable", "false", "use remote.storage.enable and remote.log.storage.url"},
    {"cordoned.log.dirs", "",
     "only * is supported, as a dynamic setting of one broker (`millrace cluster drain`)"},
    {"log.message.timestamp.difference.max.ms", "9223372036854775807",
     "use log.message.timestamp.before.max.ms and log.message.timestamp.after.max.ms"},
    {"transaction.two.phase.commit.enable", "false", "Millrace aborts every transaction after its timeout"},
    {"zookeeper.metadata.migration.enable", "false", "Millrace cannot read metadata from ZooKeeper"},
};

/// Whether the key names a plug-in that decides who a client is or what it may do, and that is not Kafka's own.
bool is_custom_guard(std::string_view key, std::string_view value) {
  constexpr std::string_view kKeys[] = {"principal.builder.class", "create.topic.policy.class.name",
                                        "alter.config.policy.class.name",
                                        "sasl.server.callback.handler.class"};
  return !value.starts_with("org.apache.kafka.") &&
         std::ranges::any_of(kKeys, [&](std::string_view suffix) { return key.ends_with(suffix); });
}

}  // namespace

Status check_supported(std::string_view key, std::string_view value) {
  value = trim(value);
  if (value.empty()) return {};
  if (is_custom_guard(key, value)) {
    return Error(ErrorCode::invalid_config,
                 fmt::format("{}: Millrace cannot load the Java class {}, so its rules would not apply; "
                             "remove the key to continue without them",
                             key, value));
  }
  for (const UnsupportedKey& u : kUnsupportedKeys) {
    if (key == u.key && upper_case(value) != upper_case(u.harmless))
      return Error(ErrorCode::invalid_config, fmt::format("{}={} is not supported: {}", key, value, u.why));
  }
  return {};
}

}  // namespace millrace::meta
