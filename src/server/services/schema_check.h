// Checks the records of a batch against a snapshot of the registry (docs/guides/schema-registry.md). Can run on an
// event loop, so it parses no schema: it reports which ones it lacks.
#pragma once

#include <map>

#include "broker/produce/schema_table.h"
#include "platform/registry/store.h"
#include "platform/serde/framing.h"

namespace millrace::server {

/// A context of the registry, and an id or GUID in it.
using SchemaKey = std::pair<std::string, serde::SchemaTag>;
/// The most schemas that are parsed for one refresh.
inline constexpr size_t kWantedSchemasMax = 1000;

class SchemaSnapshot {
 public:
  SchemaSnapshot() = default;
  /// Parses the `wanted` schemas, and keeps those that `previous` has parsed, up to a limit.
  SchemaSnapshot(registry::Store store, const SchemaSnapshot& previous, const std::set<SchemaKey>& wanted);

  /// As broker::SchemaTable::check(). Adds the schemas that a later snapshot must parse to `wanted`.
  Status check(const broker::SchemaPolicy& policy, const record::OpenedBatch& batch, bool fresh,
               std::vector<record::RecordError>& errors, std::set<SchemaKey>& wanted) const;

 private:
  class PartCheck;
  struct Parsed {
    registry::ContentPtr content;
    Result<serde::ParsedSchemaPtr> schema;
  };

  const registry::Store::Uses& uses(const serde::SchemaTag& tag) const;
  /// Null if the schema is unknown.
  registry::ContentPtr content_of(const SchemaKey& key) const;
  bool has_version(const std::string& subject, const serde::SchemaTag& tag) const;

  registry::Store store_;
  std::map<SchemaKey, Parsed> parsed_;
};

}  // namespace millrace::server
