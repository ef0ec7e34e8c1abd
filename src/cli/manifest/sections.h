// The sections of a manifest. Each has a function that reads it from the cluster, and one that plans the changes which
// make the cluster match it. Planning changes nothing.
#pragma once

#include <functional>
#include <initializer_list>
#include <set>

#include "cli/manifest/manifest_commands.h"
#include "cli/output/json.h"
#include "security/acls/acl.h"

namespace millrace::cli {

struct PlannedChange {
  std::string action;  // create, update or delete
  std::string kind;    // such as topic
  std::string name;
  std::string details;  // without secrets
  std::function<Status()> carry_out;
};

struct ManifestPlan {
  Session& session;
  const CommandContext& context;
  const ApplyManifest& options;
  std::vector<PlannedChange> changes{};
  /// By action: the ACLs of the sections `acls` and `roles` that are not sent yet.
  std::map<std::string, std::shared_ptr<std::set<security::Acl>>> unsent_acls{};

  bool prunes(std::string_view what) const;
};

Result<Json> export_topics(Session& session, const CommandContext& context);
Status plan_topics(const Json& section, ManifestPlan& plan);
Result<Json> export_acls(Session& session, const CommandContext& context);
Status plan_acls(const Json& section, ManifestPlan& plan);
Result<Json> export_roles(Session& session, const CommandContext& context);
Status plan_roles(const Json& section, ManifestPlan& plan);
Result<Json> export_quotas(Session& session, const CommandContext& context);
Status plan_quotas(const Json& section, ManifestPlan& plan);
Result<Json> export_schemas(Session& session, const CommandContext& context);
Status plan_schemas(const Json& section, ManifestPlan& plan);
Result<Json> export_connectors(Session& session, const CommandContext& context);
Result<Json> export_connectors_with_secrets(Session& session, const CommandContext& context);
Status plan_connectors(const Json& section, ManifestPlan& plan);

// For reading the entries of a section. Error: invalid_argument.

using FieldNames = std::initializer_list<std::string_view>;
/// Checks that `entry` is a mapping whose fields all have one of these names, and the type of their list.
Status check_fields(const Json& entry, FieldNames texts, FieldNames lists = {}, FieldNames mappings = {});
/// A mapping of texts; empty for null.
Result<std::map<std::string, std::string>> text_mapping(const Json& mapping);
/// A number from 1 to `max`; -1 if the field is absent.
Result<int32_t> positive_field(const Json& entry, std::string_view name, int32_t max = INT32_MAX);

}  // namespace millrace::cli
