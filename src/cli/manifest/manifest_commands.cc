#include "cli/manifest/manifest_commands.h"

#include <algorithm>

#include <fmt/core.h>

#include "cli/manifest/sections.h"
#include "cli/manifest/yaml_tree.h"
#include "io/text_file.h"

namespace millrace::cli {
namespace {

struct ManifestSection {
  std::string_view name;
  Result<Json> (*read)(Session&, const CommandContext&);
  Status (*plan)(const Json&, ManifestPlan&);
};

/// Each may depend on those before it, so creations have this order, and deletions the opposite one.
constexpr ManifestSection kManifestSections[] = {
    {"topics", export_topics, plan_topics},    {"acls", export_acls, plan_acls},
    {"roles", export_roles, plan_roles},       {"quotas", export_quotas, plan_quotas},
    {"schemas", export_schemas, plan_schemas}, {"connectors", export_connectors, plan_connectors}};

Result<Json> read_manifest(const ApplyManifest& options) {
  constexpr size_t kManifestMibMax = 16;
  TRY_ASSIGN(const std::string text, io::read_text_file(options.file, kManifestMibMax));
  TRY_ASSIGN(Json manifest, parse_yaml(text));
  // As in compose files, such sections hold anchors.
  for (auto section = manifest.begin(); manifest.is_object() && section != manifest.end();)
    section = section.key().starts_with("x-") ? manifest.erase(section) : std::next(section);
  TRY(check_fields(manifest, {}, {"acls", "quotas"}, {"topics", "roles", "schemas", "connectors"}));
  for (const std::string& pruned : options.prune) {
    const std::string section = pruned == "topic-configs" ? "topics" : pruned;
    if (!manifest.contains(section))
      return Error(ErrorCode::invalid_argument,
                   fmt::format("--prune {} needs the section {}", pruned, section));
  }
  return manifest;
}

Result<std::vector<PlannedChange>> plan_manifest(const Json& manifest, ManifestPlan plan) {
  for (const ManifestSection& section : kManifestSections) {
    const std::string name(section.name);
    if (!manifest.contains(name)) continue;
    if (const Status planned = section.plan(manifest[name], plan); !planned.ok())
      return about("nothing was changed: " + name, planned.error());
  }
  const auto is_kept = [](const PlannedChange& change) { return change.action != "delete"; };
  std::reverse(std::stable_partition(plan.changes.begin(), plan.changes.end(), is_kept), plan.changes.end());
  return std::move(plan.changes);
}

/// Whether the address of the section's service is known. A default address may belong to another cluster.
Result<bool> has_service_for(std::string_view section, const CommandContext& context) {
  if (section != "schemas" && section != "connectors") return true;
  const bool is_registry = section == "schemas";
  TRY_ASSIGN(const std::string url,
             client_property(context.connection, is_registry ? "schema.registry.url" : "connect.url"));
  return !url.empty() || !(is_registry ? context.registry_urls : context.connect_url).empty();
}

Error unknown_service(std::string_view section) {
  return {ErrorCode::invalid_argument,
          fmt::format("the section {} needs {}", section,
                      section == "schemas" ? "--schema-registry" : "--connect-url")};
}

}  // namespace

Status execute(const ApplyManifest& options, const CommandContext& context) {
  const Result<Json> manifest = read_manifest(options);
  if (!manifest.ok()) return about(options.file, manifest.error());
  for (const auto& section : manifest->items()) {
    TRY_ASSIGN(const bool is_known, has_service_for(section.key(), context));
    if (!is_known) return unknown_service(section.key());
  }
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(const auto changes, plan_manifest(*manifest, {*session, context, options}));
  Table table({{"action", "ACTION"}, {"kind", "KIND"}, {"name", "NAME"}, {"details", "DETAILS"}});
  for (const PlannedChange& change : changes)
    table.add({change.action, change.kind, change.name, change.details});
  TRY(print_table(table, context.output, "the cluster matches the file"));
  if (options.dry_run) return {};
  for (size_t done = 0; const PlannedChange& change : changes) {
    const Status changed =
        session->interrupts().arrived() ? Error(ErrorCode::cancelled, "interrupted") : change.carry_out();
    if (!changed.ok()) {
      return about(fmt::format("stopped at change {} of {}: cannot {} {} {}", done + 1, changes.size(),
                               change.action, change.kind, change.name),
                   changed.error());
    }
    ++done;
  }
  return {};
}

Status execute(const ExportManifest& options, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  Json manifest = Json::object();
  for (const ManifestSection& section : kManifestSections) {
    const std::string name(section.name);
    if (!options.only.empty() && !std::ranges::contains(options.only, name)) continue;
    TRY_ASSIGN(const bool is_known, has_service_for(name, context));
    const auto reader =
        options.with_secrets && name == "connectors" ? export_connectors_with_secrets : section.read;
    const Result<Json> read = is_known ? reader(*session, context) : unknown_service(name);
    if (read.ok()) {
      manifest[name] = *read;
    } else if (options.only.empty() && (!is_known || read.code() == ErrorCode::security_disabled)) {
      complain(fmt::format("{} are left out: {}", name, read.error().message));
    } else {
      return about(name, read.error());
    }
  }
  if (context.output == Output::json) return print(render_json(manifest));
  TRY_ASSIGN(const std::string text, render_yaml(manifest));
  return print(text);
}

}  // namespace millrace::cli
