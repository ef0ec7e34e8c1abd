// Schemas: the schema registry, as statements and queries use it.
#pragma once

#include "platform/serde/framing.h"

namespace millrace::registry {
class Client;
}

namespace millrace::sql {

struct KnownSchema {
  int32_t id = 0;
  serde::ParsedSchemaPtr parsed{};
};

struct NewSchema {
  std::string subject{};
  serde::Format format = serde::Format::avro;
  std::string text{};
};

/// All functions can block. Errors are those of registry::Client.
class Schemas {
 public:
  virtual ~Schemas() = default;
  virtual Result<KnownSchema> find(const serde::SchemaTag& tag) = 0;
  /// Never from a cache.
  virtual Result<KnownSchema> latest(const std::string& subject) = 0;
  /// Registers the schema unless the subject has it.
  virtual Result<KnownSchema> add(const NewSchema& schema) = 0;
  /// A monotonic time, by which callers repeat find(). It stands still if ids never change. Does not block.
  virtual int64_t mono_ms() const { return 0; }
};

/// Null if no registry is configured.
using SchemasPtr = std::shared_ptr<Schemas>;

/// Thread-safe.
SchemasPtr registry_schemas(std::shared_ptr<registry::Client> client);

/// For tests, on one thread. It enforces BACKWARD compatibility.
class MemorySchemas : public Schemas {
 public:
  Result<KnownSchema> find(const serde::SchemaTag& tag) override;
  Result<KnownSchema> latest(const std::string& subject) override;
  Result<KnownSchema> add(const NewSchema& schema) override;
  /// As in a registry, the subject's schemas can still be found by their ids.
  void remove(const std::string& subject);

  struct Version {
    NewSchema schema;
    KnownSchema known;
  };
  /// By id.
  const std::vector<Version>& versions() const { return versions_; }

 private:
  std::vector<Version> versions_;
};

/// The error for a format that needs a registry when there is none. Its code is INVALID_CONFIG.
Error no_registry();

}  // namespace millrace::sql
