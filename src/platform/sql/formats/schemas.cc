#include "platform/sql/formats/schemas.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "platform/registry/client/client.h"

namespace millrace::sql {
namespace {

class RemoteSchemas final : public Schemas {
 public:
  explicit RemoteSchemas(std::shared_ptr<registry::Client> client) : client_(std::move(client)) {}

  Result<KnownSchema> find(const serde::SchemaTag& tag) override {
    const int32_t* id = std::get_if<int32_t>(&tag);
    return known(id != nullptr ? client_->by_id(*id) : client_->by_guid(std::get<Uuid>(tag)));
  }

  Result<KnownSchema> latest(const std::string& subject) override {
    TRY_ASSIGN(const serde::Json version, client_->call("GET", fmt::format("/subjects/{}/versions/latest",
                                                                           http::percent_encode(subject))));
    return find(static_cast<int32_t>(serde::integer_member(version, "id").value_or(0)));
  }

  Result<KnownSchema> add(const NewSchema& schema) override {
    // The client's cache does not know that DROP ... DELETE TOPIC has deleted a subject.
    const std::string members = registry::content_members({.format = schema.format, .text = schema.text});
    const std::string path = fmt::format("/subjects/{}/versions", http::percent_encode(schema.subject));
    TRY_ASSIGN(const serde::Json added, client_->call("POST", path, fmt::format("{{{}}}", members)));
    return find(static_cast<int32_t>(serde::integer_member(added, "id").value_or(0)));
  }

  /// It is read for each record. The coarse clock is a few milliseconds behind, and much cheaper.
  int64_t mono_ms() const override {
    timespec now{};
    ::clock_gettime(CLOCK_MONOTONIC_COARSE, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1'000'000;
  }

 private:
  static Result<KnownSchema> known(const Result<registry::RegisteredSchema>& found) {
    if (!found) return found.error();
    return KnownSchema{found->id, found->parsed};
  }

  const std::shared_ptr<registry::Client> client_;
};

}  // namespace

SchemasPtr registry_schemas(std::shared_ptr<registry::Client> client) {
  return std::make_shared<RemoteSchemas>(std::move(client));
}

Result<KnownSchema> MemorySchemas::find(const serde::SchemaTag& tag) {
  for (const Version& version : versions_) {
    if (tag == serde::SchemaTag(version.known.id)) return version.known;
  }
  return Error(ErrorCode::not_found, fmt::format("Schema {} not found", serde::tag_text(tag)));
}

Result<KnownSchema> MemorySchemas::latest(const std::string& subject) {
  for (auto version = versions_.rbegin(); version != versions_.rend(); ++version) {
    if (version->schema.subject == subject) return version->known;
  }
  return Error(ErrorCode::not_found, fmt::format("Subject '{}' not found", subject));
}

Result<KnownSchema> MemorySchemas::add(const NewSchema& schema) {
  TRY_ASSIGN(const serde::ParsedSchemaPtr parsed, serde::parse_schema(schema.format, schema.text));
  for (const Version& version : versions_) {
    if (version.schema.subject == schema.subject &&
        version.known.parsed->canonical_text() == parsed->canonical_text())
      return version.known;
  }
  if (const Result<KnownSchema> before = latest(schema.subject)) {
    if (const auto reasons = parsed->incompatibilities(*before->parsed); !reasons.empty())
      return Error(ErrorCode::policy_violation, "The schema is incompatible: " + reasons[0].message);
  }
  versions_.push_back({schema, {static_cast<int32_t>(versions_.size() + 1), parsed}});
  return versions_.back().known;
}

void MemorySchemas::remove(const std::string& subject) {
  for (Version& version : versions_) {
    if (version.schema.subject == subject) version.schema = {};
  }
}

Error no_registry() {
  return {ErrorCode::invalid_config,
          "The formats AVRO, PROTOBUF and JSON_SR need a schema registry. Set ksql.schema.registry.url."};
}

}  // namespace millrace::sql
