// The options of the commands for certificates, users, ACLs, roles and quotas.
#include "cli/command_table.h"
#include "cli/security/acl_commands.h"
#include "cli/security/quota_commands.h"
#include "cli/security/role_commands.h"
#include "cli/security/secure_init.h"
#include "cli/security/user_commands.h"

namespace millrace::cli {
namespace {

void add_acl_action(CommandTable& table, CLI::App& acl, AclCommand::Action action, const char* name,
                    const char* what) {
  auto& o = table.make_options<AclCommand>();
  o.action = action;
  CLI::App* c = table.broker_command(acl, name, what, o);
  if (acl.get_name() == "role") {
    c->add_option("role", o.roles, "Role")
        ->required()
        ->expected(1)
        ->allow_extra_args(false)
        ->type_name("NAME");
  } else {
    add_repeated(c, "--user", o.users, "A user, or * for everybody");
    add_repeated(c, "--role", o.roles, "A role");
  }
  c->add_option("--host", o.host, "The client's IP address (default: all)")->type_name("ADDRESS");
  add_repeated(c, "--topic", o.topics, "A topic, or *");
  add_repeated(c, "--group", o.groups, "A group, or *");
  add_repeated(c, "--transactional-id", o.transactional_ids, "A transactional id, or *");
  add_repeated(c, "--token", o.tokens, "The id of a delegation token, or *");
  add_repeated(c, "--token-owner", o.token_owners, "A user as the owner of delegation tokens, or *");
  c->add_flag("--cluster", o.cluster, "The cluster");
  c->add_flag("--prefix", o.prefix, "The names of the resources are prefixes");
  add_repeated(c, "--operation", o.operations, "read, write, create, delete, alter, describe, all, ...")
      ->delimiter(',');
  c->add_flag("--producer", o.producer,
              "The operations write and create of topics, and write of transactional ids");
  c->add_flag("--consumer", o.consumer, "The operation read of topics and groups");
  c->add_flag("--deny", o.deny, "Entries that deny; they override entries that allow");
  if (action != AclCommand::Action::list) c->add_flag("--dry-run", o.dry_run, "Only show the entries");
  if (action == AclCommand::Action::remove) add_yes(c, o.yes);
}

void add_role(CommandTable& table) {
  CLI::App* role =
      table.family("role", "Roles: sets of ACLs for users and for the groups of an identity provider");
  const auto add_name = [](CLI::App* c, std::string& name) {
    c->add_option("role", name, "Role")->required()->type_name("NAME");
  };
  add_acl_action(table, *role, AclCommand::Action::add, "grant", "Add ACLs to a role, which creates it");
  add_acl_action(table, *role, AclCommand::Action::remove, "revoke", "Remove the ACLs of a role that match");
  for (const bool assigns : {true, false}) {
    auto& o = table.make_options<RoleAssignment>();
    o.assigns = assigns;
    CLI::App* c = table.broker_command(
        *role, assigns ? "assign" : "unassign",
        assigns ? "Give a role to users and groups" : "Take a role from users and groups", o);
    add_name(c, o.role);
    add_repeated(c, "--user", o.users, "A user, or * for everybody");
    add_repeated(c, "--oidc-group", o.groups, "A group in the users' OAuth tokens");
  }
  auto& listed = table.make_options<RoleList>();
  table.broker_command(*role, "list", "Show all roles", listed)
      ->add_option("--user", listed.user, "Only the roles that are assigned to this user")
      ->type_name("NAME");
  auto& described = table.make_options<RoleDescribe>();
  add_name(table.broker_command(*role, "describe", "Show the members and the ACLs of a role", described),
           described.role);
  auto& deleted = table.make_options<RoleDelete>();
  CLI::App* c = table.broker_command(*role, "delete", "Delete a role with its ACLs and assignments", deleted);
  add_name(c, deleted.role);
  add_yes(c, deleted.yes);
}

void add_quota_entity(CLI::App* c, security::QuotaEntity& entity) {
  for (const std::string_view part : {security::kQuotaUser, security::kQuotaClientId, security::kQuotaIp}) {
    const std::string type(part);
    CLI::Option* named = c->add_option_function<std::string>(
        "--" + type, [&entity, type](const std::string& name) { entity[type] = name; }, "This " + type);
    c->add_flag_callback(
         "--" + type + "-default", [&entity, type] { entity[type].reset(); },
         "Each " + type + " that has no quota of its own")
        ->excludes(named);
  }
}

}  // namespace

void add_secure_init(CommandTable& table) {
  auto& o = table.make_options<SecureInit>();
  CLI::App* c = table.command(table.app(), "secure-init",
                              "Write the files of a cluster with TLS, logins and ACLs", table.runner(o));
  c->add_option("folder", o.folder, "Where the files go; use it again to add nodes or to renew certificates")
      ->required()
      ->type_name("DIR");
  add_repeated(
      c, "--node", o.nodes,
      "A node: clients use PORT (9092), nodes use PORT+1, and the certificate is also valid for each NAME")
      ->type_name("[ID@]HOST[:PORT][,NAME...]");
  c->add_option(
       "--node-dir", o.node_dir,
       "Where you will copy each node's files, such as /etc/millrace (default: they stay in DIR/node-ID)")
      ->type_name("PATH");
  c->add_option("--data-dir", o.data_dir,
                "log.dirs (default: /var/lib/millrace with --node-dir, else DIR/node-ID/data)")
      ->type_name("PATH");
  c->add_option("--bind", o.bind,
                "Address to listen on (default: HOST if it is an address or localhost, else all addresses)")
      ->type_name("ADDRESS");
  c->add_option("--days", o.days, "Lifetime of the nodes' certificates")
      ->check(CLI::Range(1, 3650))
      ->capture_default_str();
  c->add_flag(
      "--services", o.services,
      "First run only: also configure a schema registry, a REST proxy, a Connect worker, a SQL server and a "
      "console for each node, "
      "as processes of their own, on 8081, 8082, 8083, 8088 and 9021 (moved by as much as PORT differs from "
      "9092)");
  c->add_flag("--renew", o.renew, "Give all nodes new keys and certificates");
}

void add_user(CommandTable& table) {
  CLI::App* user = table.family("user", "Users who log in with a password (SCRAM and PLAIN)");
  for (const bool create : {true, false}) {
    auto& o = table.make_options<UserPassword>();
    o.create = create;
    CLI::App* c = table.broker_command(*user, create ? "create" : "password",
                                       create ? "Create a user" : "Give a user a new password", o);
    c->add_option("name", o.name, "User")->required()->type_name("NAME");
    c->add_option("--password-file", o.password_file,
                  "Read the password from this file; - is standard input (default: print a random password)")
        ->type_name("FILE");
    c->add_option("--client-dir", o.client_dir,
                  "Write the user's client properties to this folder, and print no password")
        ->type_name("DIR");
    if (!create)
      c->add_flag("--keep-old", o.keeps_old, "The present password works, too, until retire-password");
  }
  auto& retired = table.make_options<UserRetirePassword>();
  CLI::App* retire =
      table.broker_command(*user, "retire-password", "Remove the old one of a user's two passwords", retired);
  retire->add_option("name", retired.name, "User")->required()->type_name("NAME");
  retire->add_flag("--force", retired.force, "Also if connections still use it");
  table.broker_command(*user, "list", "Show all users", table.make_options<UserList>());
  auto& o = table.make_options<UserDelete>();
  CLI::App* c = table.broker_command(*user, "delete", "Delete a user; ACLs, roles and quotas remain", o);
  c->add_option("name", o.name, "User")->required()->type_name("NAME");
  add_yes(c, o.yes);

  auto& imported = table.make_options<UserImport>();
  c = table.broker_command(*user, "import", "Take the SCRAM users of a Kafka cluster, with their passwords",
                           imported);
  c->add_option("directory", imported.directory, "Kafka's __cluster_metadata-0, of any node, or a copy of it")
      ->required()
      ->type_name("DIR");
  c->add_flag("--replace", imported.replace, "Also replace the passwords of users that exist here");
  add_dry_run(c, imported.dry_run);
}

void add_acl(CommandTable& table) {
  CLI::App* acl = table.family("acl", "Access control: what each user may do");
  add_acl_action(table, *acl, AclCommand::Action::add, "add", "Allow or deny operations");
  add_acl_action(table, *acl, AclCommand::Action::list, "list",
                 "Show all entries, or those that apply to a resource");
  add_acl_action(table, *acl, AclCommand::Action::remove, "remove", "Remove the entries that match");
  add_role(table);
}

void add_quota(CommandTable& table) {
  CLI::App* quota = table.family("quota", "Limits for users, client ids and addresses");
  for (const bool set : {true, false}) {
    auto& o = table.make_options<QuotaChange>();
    CLI::App* c =
        table.broker_command(*quota, set ? "set" : "unset", set ? "Set quotas" : "Remove quotas", o);
    c->add_option("quotas", set ? o.set : o.unset,
                  "producer_byte_rate, consumer_byte_rate, request_percentage, controller_mutation_rate; for "
                  "--ip: connection_creation_rate")
        ->required()
        ->type_name(set ? "KEY=VALUE..." : "KEY...");
    add_quota_entity(c, o.entity);
    add_dry_run(c, o.dry_run);
  }
  auto& o = table.make_options<QuotaList>();
  add_quota_entity(table.broker_command(*quota, "list", "Show quotas", o), o.entity);
}

}  // namespace millrace::cli
