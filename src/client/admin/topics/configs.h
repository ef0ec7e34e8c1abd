// Reads and changes the configuration of a topic, a group, one broker, or all brokers.
#pragma once

#include "client/session.h"
#include "wire/messages/describe_configs.h"

namespace millrace::client {

/// Set one of `topic`, `broker`, `broker_default` and `group`.
struct ConfigResource {
  std::string topic{};
  int32_t broker = -1;
  bool broker_default = false;
  std::string group{};
  bool loggers = false;             // with `broker`: its log levels
  bool through_any_broker = false;  // with `broker`: for a change that must also work while it is down
};

/// The source of a value that is set on the topic itself (KIP-226).
inline constexpr int8_t kSetOnTopic = 1;

/// Keys with their new values; nullopt restores the default.
using ConfigChanges = std::vector<std::pair<std::string, std::optional<std::string>>>;
using ChangesByTopic = std::map<std::string, ConfigChanges>;
enum class Synonyms : uint8_t { without, with };
using ConfigDescription = wire::DescribeConfigsResponse::DescribeConfigsResult;

/// The values of `keys` (empty: of all keys), with their synonyms. Errors: the broker's code for the resource.
Result<ConfigDescription> describe_configs(Session& session, const ConfigResource& resource,
                                           const std::vector<std::string>& keys = {});
/// The same for many topics, without documentation. Errors: those of Session::call() and of `take`.
Status describe_topic_configs(Session& session, const std::vector<std::string>& topics,
                              const std::vector<std::string>& keys, Synonyms synonyms,
                              const std::function<Status(const ConfigDescription&)>& take);
/// By topic, the keys that are set on the topic itself. Errors: the broker's code for a topic.
Result<std::map<std::string, std::map<std::string, std::string>>> own_configs(
    Session& session, const std::vector<std::string>& topics);
/// The value of one key, by topic. Leaves out the topics that the broker does not describe. Errors: those of
/// Session::call().
Result<std::map<std::string, std::string>> config_of_topics(Session& session,
                                                            const std::vector<std::string>& topics,
                                                            const std::string& key);
/// Applies all changes or none (KIP-339). Errors: the broker's code for the resource.
Status change_configs(Session& session, const ConfigResource& resource, const ConfigChanges& changes,
                      bool validate_only = false);
/// The same in one request for several topics. Returns those that were accepted. Errors: those of Session::call().
Result<std::set<std::string>> change_topic_configs(Session& session, const ChangesByTopic& changes,
                                                   bool validate_only);

}  // namespace millrace::client
