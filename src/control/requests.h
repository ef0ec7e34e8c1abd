// Requests to the controller about topics and configurations, and the replies, as plain structs; request
// handlers convert them from and to wire messages. Brokers: control/broker_requests.h; partitions:
// control/partitions/partition_requests.h.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/ids.h"
#include "base/uuid.h"
#include "meta/config_view.h"
#include "meta/records.h"

namespace millrace::control {

/// The result of one item of a request. `message` is empty on success.
struct Outcome {
  ErrorCode error = ErrorCode::none;
  std::string message;

  bool ok() const { return error == ErrorCode::none; }
  static Outcome of(const Status& status) {
    return status.ok() ? Outcome{} : Outcome{status.code(), status.error().message};
  }
};

struct NamedValue {
  std::string name;
  std::optional<std::string> value;
};

// --- topics ---

struct Assignment {
  int32_t partition = 0;
  std::vector<BrokerId> replicas;
};

struct NewTopic {
  std::string name;
  int32_t partitions = -1;              // -1: num.partitions
  int16_t replication_factor = -1;      // -1: default.replication.factor
  std::vector<Assignment> assignments;  // if given, both numbers above are -1
  std::vector<NamedValue> configs;
  /// For internal topics: the replication factor is 1 while the cluster has one broker.
  bool fit_single_broker = false;
};

struct CreateTopics {
  std::vector<NewTopic> topics;
  bool validate_only = false;
};

/// One configuration of a topic just created, as CreateTopics v5 reports it.
struct DescribedConfig {
  std::string name;
  std::optional<std::string> value;
  bool read_only = false;
  meta::ConfigSource source = meta::ConfigSource::default_config;
  bool sensitive = false;
};

struct CreatedTopic {
  std::string name;
  Outcome outcome;
  Uuid id;
  int32_t partitions = -1;
  int16_t replication_factor = -1;
  std::vector<DescribedConfig> configs;
};

struct CreateTopicsReply {
  std::vector<CreatedTopic> topics;  // one per requested name, in the order of the request
};

/// A topic by name or, if the name is absent, by id.
struct TopicHandle {
  std::optional<std::string> name;
  Uuid id;
};

struct DeleteTopics {
  std::vector<TopicHandle> topics;
};

struct DeletedTopic {
  std::optional<std::string> name;  // absent if an unknown id was requested
  Uuid id;
  Outcome outcome;
};

struct DeleteTopicsReply {
  std::vector<DeletedTopic> topics;
};

struct MorePartitions {
  std::string name;
  int32_t count = 0;                                              // the new total
  std::optional<std::vector<std::vector<BrokerId>>> assignments;  // replicas of each new partition
};

struct CreatePartitions {
  std::vector<MorePartitions> topics;
  bool validate_only = false;
  bool is_from_mirror = false;
};

struct NamedOutcome {
  std::string name;
  Outcome outcome;
};

struct CreatePartitionsReply {
  std::vector<NamedOutcome> topics;
};

// --- configuration ---

/// The values are those of Kafka's IncrementalAlterConfigs request.
enum class AlterOp : int8_t { set = 0, remove = 1, append = 2, subtract = 3 };

struct Alteration {
  std::string name;
  AlterOp op = AlterOp::set;
  std::optional<std::string> value;
};

struct AlteredResource {
  meta::ConfigResource resource;
  std::vector<Alteration> alterations;
};

struct IncrementalAlterConfigs {
  std::vector<AlteredResource> resources;
  bool validate_only = false;
};

/// AlterConfigs (key 33): the given values replace all values of the resource.
struct ReplacedResource {
  meta::ConfigResource resource;
  std::vector<NamedValue> values;
};

struct ReplaceConfigs {
  std::vector<ReplacedResource> resources;
  bool validate_only = false;
};

struct ResourceOutcome {
  meta::ConfigResource resource;
  Outcome outcome;
};

struct AlterConfigsReply {
  std::vector<ResourceOutcome> resources;
};

}  // namespace millrace::control
