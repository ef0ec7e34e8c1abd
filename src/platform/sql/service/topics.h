// The topics of the cluster, as statements see them.
#pragma once

#include "client/admin/topics/topics.h"
#include "platform/sql/catalog/command.h"

namespace millrace::sql {

/// From fresh metadata. Nothing if the topic does not exist.
Result<std::optional<TopicShape>> topic_shape(client::Session& session, const std::string& name);
/// Creates the topic unless it exists, and waits until the brokers know it.
Status ensure_topic(client::Session& session, const client::NewTopic& topic);
/// The last stable offset of each partition.
Result<std::vector<int64_t>> stable_end_offsets(client::Session& session, const std::string& name);
/// Topics of brokers and services. Statements do not write to them, and SHOW TOPICS hides them.
bool is_reserved_topic(std::string_view name);

}  // namespace millrace::sql
