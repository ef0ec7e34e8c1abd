// The command lines of `millrace apply` and `millrace export`.
#include "cli/command_table.h"
#include "cli/manifest/manifest_commands.h"

namespace millrace::cli {

void add_manifest(CommandTable& table) {
  std::vector<std::string> sections = {"topics", "acls", "roles", "quotas", "schemas", "connectors"};
  auto& exported = table.make_options<ExportManifest>();
  CLI::App* e = table.broker_command(
      table.app(), "export", "Print topics, ACLs, roles, quotas, schemas and connectors as a file for apply",
      exported);
  add_repeated(e, "--only", exported.only, "Print only this section")
      ->delimiter(',')
      ->check(CLI::IsMember(sections));
  e->add_flag("--secrets", exported.with_secrets, "Print the passwords of connectors instead of [hidden]");

  sections.emplace_back("topic-configs");
  auto& applied = table.make_options<ApplyManifest>();
  CLI::App* a = table.broker_command(
      table.app(), "apply", "Make topics, ACLs, roles, quotas, schemas and connectors match a file", applied);
  a->add_option("-f,--file", applied.file, "A YAML or JSON file, as export prints it")
      ->required()
      ->type_name("FILE");
  a->add_flag("--dry-run", applied.dry_run, "Only show the differences");
  add_repeated(a, "--prune", applied.prune, "Delete everything of this kind that the file does not have")
      ->delimiter(',')
      ->check(CLI::IsMember(sections));
  a->add_flag("--delete-records", applied.deletes_records,
              "Allow changes that delete stored records: pruning a topic, or a shorter retention");

  for (CLI::App* c : {a, e}) {
    table.add_registry(c);
    c->get_option("--schema-registry")
        ->description(
            "The schema registry (default: MILLRACE_SCHEMA_REGISTRY, else schema.registry.url of "
            "--command-config)");
    c->add_option("--connect-url", table.context().connect_url,
                  "A Connect worker (default: MILLRACE_CONNECT_URL, else connect.url of --command-config)")
        ->type_name("URL");
  }
}

}  // namespace millrace::cli
