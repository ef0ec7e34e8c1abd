// Creates and deletes topics, and adds partitions.
#pragma once

#include "client/session.h"

namespace millrace::client {

struct NewTopic {
  std::string name;
  int32_t partitions = -1;          // -1: the broker's default
  int16_t replication_factor = -1;  // -1: the broker's default
  std::map<std::string, std::string> configs{};
  /// The brokers of each partition, instead of the two numbers.
  std::map<int32_t, std::vector<int32_t>> assignments{};
};

/// The outcome for one of several topics.
struct TopicResult {
  std::string name;
  Status status{};
  // Of a created topic. Zero or -1 if the broker does not report them to this user.
  Uuid id{};
  int32_t partitions = -1;
  int16_t replication_factor = -1;
};

/// Errors: topic_already_exists, invalid_replication_factor, and the controller's other codes.
Status create_topic(Session& session, const NewTopic& topic);
/// Sends one request. The result is never empty. Errors: those of Session::call().
Result<std::vector<TopicResult>> create_topics(Session& session, const std::vector<NewTopic>& topics,
                                               bool validate_only = false);
/// Waits until every broker knows a new topic, but for two seconds at most. Errors: those of Session::metadata().
Status await_topic(Session& session, const std::string& name);
/// `total` includes the existing partitions. Errors: unknown_topic_or_partition, invalid_partitions, and the
/// controller's other codes.
Status add_partitions(Session& session, const std::string& name, int32_t total, bool validate_only = false);

/// Errors: unknown_topic_or_partition, and the controller's other codes.
Status delete_topic(Session& session, const std::string& name);
/// Leaves a later topic of the same name alone. Errors: unknown_topic_id, and the controller's other codes.
Status delete_topic(Session& session, const Uuid& id);
/// Sends one request, and does not wait for a missing topic to appear. Errors: those of Session::call().
Result<std::vector<TopicResult>> delete_topics(Session& session, const std::vector<std::string>& names);

}  // namespace millrace::client
