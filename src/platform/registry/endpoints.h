// The REST interface as pure functions: each maps a request and a snapshot to an Outcome.
#pragma once

#include "platform/registry/call.h"

namespace millrace::registry {

/// Decides on which thread an endpoint runs, and which right its caller needs (access.h).
enum class Action : uint8_t {
  get,     ///< reads one entry, on the server's thread
  search,  ///< reads many entries, or parses schemas
  add,
  remove,
  configure,
  administer,
};

struct Endpoint {
  std::string_view method;
  std::string_view path;
  Action action;
  Outcome (*run)(const RegistryCall&);
  std::string_view summary;
  std::string_view query{};  ///< the parameters, separated by commas

  bool writes() const { return action >= Action::add; }
  /// Whether a second execution, after a first one with an unknown outcome, has the same effect and answer.
  bool repeatable() const { return method != "DELETE" && !path.ends_with("/tags"); }
};

std::span<const Endpoint> endpoints();

// queries.cc
Outcome list_subjects(const RegistryCall& call);
Outcome list_versions(const RegistryCall& call);
Outcome get_version(const RegistryCall& call);
Outcome get_version_text(const RegistryCall& call);
Outcome list_referrers(const RegistryCall& call);
Outcome find_by_metadata(const RegistryCall& call);
Outcome list_schemas(const RegistryCall& call);
Outcome get_by_id(const RegistryCall& call);
Outcome get_text_by_id(const RegistryCall& call);
Outcome list_subjects_of_id(const RegistryCall& call);
Outcome list_versions_of_id(const RegistryCall& call);
Outcome get_by_guid(const RegistryCall& call);
Outcome list_ids_of_guid(const RegistryCall& call);
Outcome list_contexts(const RegistryCall& call);

// registration.cc
Outcome register_version(const RegistryCall& call);
Outcome look_up_version(const RegistryCall& call);
Outcome test_compatibility(const RegistryCall& call);
Outcome change_tags(const RegistryCall& call);

// deletion.cc
Outcome delete_version(const RegistryCall& call);
Outcome delete_subject(const RegistryCall& call);
Outcome delete_context(const RegistryCall& call);
/// The records that delete these versions permanently. Refused if another version refers to one of them.
Checked<std::vector<Record>> purge_versions(const Store& store, const Store::Uses& places);

// history.cc
Outcome get_history(const RegistryCall& call);
Outcome accept_loss(const RegistryCall& call);

// subject_settings.cc
Outcome get_config(const RegistryCall& call);
Outcome put_config(const RegistryCall& call);
Outcome delete_config(const RegistryCall& call);
Outcome get_mode(const RegistryCall& call);
Outcome put_mode(const RegistryCall& call);
Outcome delete_mode(const RegistryCall& call);

}  // namespace millrace::registry
