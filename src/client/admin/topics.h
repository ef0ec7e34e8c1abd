// Creates and deletes one topic.
#pragma once

#include "client/session.h"

namespace millrace::client {

struct NewTopic {
  std::string name;
  int32_t partitions = -1;          // -1: the broker's default
  int16_t replication_factor = -1;  // -1: the broker's default
  std::map<std::string, std::string> configs{};
};

/// Errors: topic_already_exists, invalid_replication_factor, and the controller's other codes.
Status create_topic(Session& session, const NewTopic& topic);
/// Errors: unknown_topic_or_partition, and the controller's other codes.
Status delete_topic(Session& session, const std::string& name);
/// Leaves a later topic of the same name alone. Errors: unknown_topic_id, and the controller's other codes.
Status delete_topic(Session& session, const Uuid& id);

}  // namespace millrace::client
