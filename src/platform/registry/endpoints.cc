#include "platform/registry/endpoints.h"

#include <fmt/core.h>

#include "millrace/version.h"

namespace millrace::registry {
namespace {

Outcome get_root(const RegistryCall&) {
  return Answer{"{}"};
}
Outcome get_types(const RegistryCall&) {
  return Answer{R"(["JSON","PROTOBUF","AVRO"])"};
}
Outcome get_release(const RegistryCall&) {
  return Answer{fmt::format(R"({{"version":"{}","commitId":"millrace"}})", kVersion)};
}
Outcome get_deployment(const RegistryCall&) {
  return Answer{R"({"attributes":[]})"};
}

constexpr Endpoint kEndpoints[] = {
    {"GET", "/", Action::get, get_root, "Succeeds once the schemas are loaded"},
    {"POST", "/", Action::get, get_root, "Succeeds once the schemas are loaded"},
    {"GET", "/v1/metadata/version", Action::get, get_release, "The version of Millrace"},
    {"GET", "/v1/metadata/deployment", Action::get, get_deployment, "Attributes of the deployment"},

    {"GET", "/subjects", Action::search, list_subjects, "List subjects",
     "subjectPrefix,deleted,deletedOnly,offset,limit"},
    {"POST", "/subjects/{subject}", Action::search, look_up_version, "Find a schema in a subject",
     "normalize,deleted,format"},
    {"DELETE", "/subjects/{subject}", Action::remove, delete_subject, "Delete a subject", "permanent"},
    {"GET", "/subjects/{subject}/metadata", Action::search, find_by_metadata,
     "The latest version with these properties", "key,value,deleted,format"},
    {"GET", "/subjects/{subject}/versions", Action::search, list_versions, "List versions",
     "deleted,deletedOnly,deletedAsNegative,offset,limit"},
    {"POST", "/subjects/{subject}/versions", Action::add, register_version, "Register a schema",
     "normalize,format"},
    {"GET", "/subjects/{subject}/versions/{version}", Action::get, get_version, "Get a version",
     "deleted,format,referenceFormat,findTags"},
    {"DELETE", "/subjects/{subject}/versions/{version}", Action::remove, delete_version, "Delete a version",
     "permanent"},
    {"GET", "/subjects/{subject}/versions/{version}/schema", Action::get, get_version_text,
     "The schema text of a version", "deleted,format"},
    {"GET", "/subjects/{subject}/versions/{version}/referencedby", Action::search, list_referrers,
     "The ids of the schemas that refer to a version", "deleted,offset,limit"},
    {"POST", "/subjects/{subject}/versions/{version}/tags", Action::add, change_tags,
     "Register a copy of a version with other tags or rules"},

    {"GET", "/schemas", Action::search, list_schemas, "List schemas",
     "subjectPrefix,aliases,deleted,latestOnly,ruleType,offset,limit"},
    {"GET", "/schemas/types", Action::get, get_types, "List schema types"},
    {"GET", "/schemas/ids/{id}", Action::get, get_by_id, "Get a schema by id",
     "subject,format,referenceFormat,fetchMaxId,findTags"},
    {"GET", "/schemas/ids/{id}/schema", Action::get, get_text_by_id, "The schema text of an id",
     "subject,format"},
    {"GET", "/schemas/ids/{id}/subjects", Action::search, list_subjects_of_id, "The subjects with an id",
     "subject,deleted,offset,limit"},
    {"GET", "/schemas/ids/{id}/versions", Action::search, list_versions_of_id, "The versions with an id",
     "subject,deleted,offset,limit"},
    {"GET", "/schemas/guids/{guid}", Action::get, get_by_guid, "Get a schema by GUID", "format"},
    {"GET", "/schemas/guids/{guid}/ids", Action::search, list_ids_of_guid, "The ids of a GUID"},

    {"POST", "/compatibility/subjects/{subject}/versions", Action::search, test_compatibility,
     "Test a schema as a registration would", "verbose,normalize"},
    {"POST", "/compatibility/subjects/{subject}/versions/{version}", Action::search, test_compatibility,
     "Test a schema against one version", "verbose,normalize"},

    {"GET", "/config", Action::get, get_config, "Get the default config", "defaultToGlobal"},
    {"PUT", "/config", Action::administer, put_config, "Change the default config"},
    {"DELETE", "/config", Action::administer, delete_config, "Reset the default config"},
    {"GET", "/config/{subject}", Action::get, get_config, "Get a subject's config", "defaultToGlobal"},
    {"PUT", "/config/{subject}", Action::configure, put_config, "Change a subject's config"},
    {"DELETE", "/config/{subject}", Action::configure, delete_config, "Remove a subject's config"},

    // The mode IMPORT lets callers choose ids, which all subjects of a context share.
    {"GET", "/mode", Action::get, get_mode, "Get the default mode", "defaultToGlobal"},
    {"PUT", "/mode", Action::administer, put_mode, "Change the default mode", "force"},
    {"DELETE", "/mode", Action::administer, delete_mode, "Reset the default mode", "recursive"},
    {"GET", "/mode/{subject}", Action::get, get_mode, "Get a subject's mode", "defaultToGlobal"},
    {"PUT", "/mode/{subject}", Action::administer, put_mode, "Change a subject's mode", "force"},
    {"DELETE", "/mode/{subject}", Action::administer, delete_mode, "Remove a subject's mode", "recursive"},

    {"GET", "/contexts", Action::search, list_contexts, "List contexts", "contextPrefix,offset,limit"},
    {"DELETE", "/contexts/{context}", Action::administer, delete_context, "Delete an empty context"},

    {"GET", "/v1/history", Action::get, get_history, "Whether the topic has lost records"},
    {"POST", "/v1/history/accept", Action::administer, accept_loss,
     "Allow changes again after the topic has lost records", "highestId"},
};

}  // namespace

std::span<const Endpoint> endpoints() {
  return kEndpoints;
}

}  // namespace millrace::registry
