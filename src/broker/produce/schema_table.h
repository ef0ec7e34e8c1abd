// The broker's side of schema validation (docs/guides/schema-registry.md). The broker knows no schema format:
// `server` implements SchemaTable from the registry's topic.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "io/loop.h"
#include "record/opened_batch.h"
#include "record/validate.h"

namespace millrace::meta {
class Image;
}

namespace millrace::broker {

/// What a topic's configuration demands of its records.
struct SchemaPolicy {
  struct Rule {
    bool enabled = false;    // the key or value must name a schema of its subject
    bool strict = false;     // and must be a valid datum of that schema
    std::string strategy{};  // the Java class name of the subject name strategy
  };
  std::string topic;
  std::string context;  // of the registry, with its leading dot
  Rule key;
  Rule value;

  /// Whether a check uses the content of schemas. Their authors then decide how long it takes, so it must not
  /// run on a loop.
  bool reads_schemas() const;
};

/// A batch for SchemaTable::check_off_loop(). The loop leaves it alone until that has finished.
struct BatchCheck {
  std::shared_ptr<const SchemaPolicy> policy;
  Bytes batch;
  size_t inflated_max;
  uint64_t connection;
  /// As from SchemaTable::check(), or not_enough_replicas if the connection has used up its time.
  Status result = ErrorCode::not_found;
  std::vector<record::RecordError> errors{};
};
using BatchChecks = std::vector<std::shared_ptr<BatchCheck>>;

/// Null if the topic validates neither keys nor values.
std::shared_ptr<const SchemaPolicy> schema_policy_of(const meta::Image& image, const std::string& topic);

/// All functions may be called on any loop, and none blocks.
class SchemaTable {
 public:
  virtual ~SchemaTable() = default;

  /// Begins to load the table, unless that has happened.
  virtual void prepare() = 0;
  /// `fresh`: a refresh() that was called after the batch arrived has succeeded, so a schema that the table
  /// lacks is not registered. Errors: not_found (undecided; check again after a refresh()), invalid_record
  /// (`errors` names the records), message_too_large (the check took too long).
  virtual Status check(const SchemaPolicy& policy, const record::OpenedBatch& batch, bool fresh,
                       std::vector<record::RecordError>& errors) = 0;
  /// Runs check() for each batch on another thread, then posts `done` to `home`. One call at a time for each
  /// loop. When the node stops, `done` may be destroyed on another thread.
  virtual void check_off_loop(BatchChecks checks, bool fresh, io::Loop& home, std::function<void()> done) = 0;
  /// Posts `done` to `home` when the table has all schemas that were registered before this call, or with the
  /// reason why it cannot get them now. When the node stops, `done` may be destroyed on another thread.
  virtual void refresh(io::Loop& home, std::function<void(Status)> done) = 0;
};

}  // namespace millrace::broker
