// The broker's side of schema validation (docs/schema-validation.md). The broker knows no schema format:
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
};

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
  /// Posts `done` to `home` when the table has all schemas that were registered before this call, or with the
  /// reason why it cannot get them now. When the node stops, `done` may be destroyed on another thread.
  virtual void refresh(io::Loop& home, std::function<void(Status)> done) = 0;
};

}  // namespace millrace::broker
