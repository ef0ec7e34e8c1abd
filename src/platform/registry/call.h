// One request on one snapshot of the store: its parameters, and the settings that apply to its subject.
#pragma once

#include "platform/http/message.h"
#include "platform/registry/outcome.h"
#include "platform/registry/store.h"

namespace millrace::registry {

/// From the service's configuration.
struct Policy {
  std::string compatibility = "BACKWARD";
  bool mode_mutable = true;
  bool validates_new_schemas = true;  ///< the default of the config validateNewSchemas
  bool validates_fields = false;      ///< and of validateFields
  size_t store_bytes_max = size_t{1} << 30;
  int64_t comparison_ms_max = 5'000;  ///< CPU time for comparing a schema with the versions of its subject
};

enum class Mode : uint8_t { read_write, read_only, read_only_override, importing, forward };
std::string_view mode_name(Mode mode);
std::optional<Mode> mode_from_name(std::string_view name);

Refusal subject_not_found(const std::string& subject);

struct RegistryCall {
  const Store& store;
  const Policy& policy;
  const http::Request& request;

  /// Adds the context of a path that begins with /contexts/{context}, unless `name` has its own.
  std::string qualified(std::string_view name) const;
  /// The {subject} of the path, or else its context: the owner of a config or mode.
  std::string scope() const { return qualified(request.param("subject")); }
  /// The {subject} of the path, or the subject for which it is an alias.
  std::string subject() const { return follow_alias(scope()); }
  std::string follow_alias(const std::string& name) const;
  /// The {version} of the path: positive, or kLatestVersion.
  Checked<int32_t> version_number() const;
  /// The version that the path names. `deleted`: it may be soft-deleted.
  Checked<const Version*> version(bool deleted) const;
  /// The same for reading, with its subject, which can be one of namesakes().
  Checked<SubjectVersion> readable_version(bool deleted) const;
  /// `name`, and if it has no context, the subjects of this name that exist in the other contexts.
  std::vector<std::string> namesakes(const std::string& name) const;
  /// Whether the subject has a version. `deleted`: soft-deleted versions count.
  bool has_subject(const std::string& name, bool deleted) const;
  /// A JSON object.
  Checked<serde::Json> body() const;

  /// Each member from the config of the subject, else from that of its context, else from that of the context .__GLOBAL.
  /// Without a level in any of them, that of the Policy applies.
  serde::Json config_of(const std::string& name) const;
  /// Only what is stored for `name`, and the level that applies to it.
  serde::Json own_config_of(const std::string& name) const;
  /// From the same scopes, but READONLY_OVERRIDE of a context or of the whole registry wins.
  Mode mode_of(const std::string& name) const;
  Checked<> check_writable(const std::string& name) const;
  /// Whether something new may be stored under this name: it is valid, and the store is not full.
  Checked<> check_storable(const std::string& name) const;

  Checked<serde::ParsedSchemaPtr> parse(const std::string& name, const Version& found) const;
  /// The schema as the parameters `format` and `referenceFormat` ask for it.
  Checked<ContentPtr> formatted(const std::string& name, const Version& found) const;
  /// The JSON object for a version. `more` is empty, or further members that end with a comma.
  Outcome describe(const std::string& name, const Version& found, std::string_view more = "") const;
};

}  // namespace millrace::registry
