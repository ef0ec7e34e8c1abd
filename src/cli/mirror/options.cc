// The options of `millrace mirror`.
#include "cli/command_table.h"
#include "cli/mirror/mirror_commands.h"

namespace millrace::cli {
namespace {

void add_mirror_topics(CLI::App* c, std::string& topics) {
  c->add_option("--topics", topics, "Only the topics whose whole name matches (default: all)")
      ->type_name("REGEX")
      ->check(
          [](const std::string& text) { return std::string(text.empty() ? "the expression is empty" : ""); });
}

CLI::Option* add_mirror_source(CLI::App* c, std::string& bootstrap) {
  return c->add_option("--source", bootstrap, "Brokers of the source cluster: host:port,...")
      ->type_name("LIST");
}

void add_source_config(CLI::App* c, ConnectionOptions& source) {
  c->add_option("--source-config", source.command_config,
                "Client properties for TLS and the login at the source")
      ->type_name("FILE");
}

CLI::Option* add_mirror_rate(CLI::App* c, const char* name, int64_t& bytes_per_second, const char* what) {
  return c->add_option(name, bytes_per_second, what)->type_name("BYTES/S")->transform(size_in_bytes());
}

/// What a mirror copies, and how it logs in.
void add_mirror_choices(CLI::App* c, wire::MirrorRequest& request) {
  c->add_option("--secrets", request.secrets,
                "Log in with NAME.properties in the brokers' mirror.secrets.dir")
      ->type_name("NAME");
  c->add_option("--groups", request.groups,
                "Copy the offsets and settings of these groups only (default: all)")
      ->type_name("REGEX");
  c->add_option("--transactional-ids", request.transactional_ids,
                "Copy only these transactional ids at the promotion (default: all)")
      ->type_name("REGEX");
  c->add_flag("--no-acls", request.leaves_out_acls, "Copy no ACLs; those that were copied stay")
      ->excludes(
          c->add_flag("--acls", request.copies_acls, "Copy all ACLs, as a new mirror does by default"));
  c->add_flag("--no-settings", request.leaves_out_settings,
              "Copy no quotas, settings of groups, subscriptions to client metrics or defaults")
      ->excludes(
          c->add_flag("--settings", request.copies_settings, "Copy them, as a new mirror does by default"));
}

void add_mirror_verb(CommandTable& table, CLI::App& family, MirrorAction action, const char* name,
                     const char* what) {
  using enum MirrorAction;
  auto& options = table.make_options<MirrorVerb>();
  options.action = action;
  wire::MirrorRequest& request = options.request;
  const bool waits = action == promote || action == failover;
  CLI::App* c = waits ? table.waiting_command(family, name, what, options)
                      : table.broker_command(family, name, what, options);
  if (action == describe) return;
  c->add_option("name", request.name, "The name of the mirror")
      ->type_name("MIRROR")
      ->required(action != status);
  if (action != MirrorAction::remove) add_mirror_topics(c, request.topics);
  if (waits) c->add_flag("--no-wait", options.no_wait, "Do not wait until the topics are writable");
  if (action == promote) {
    c->add_flag("--ignore-users", options.ignores_users,
                "Promote although the clusters have different SCRAM users");
    c->add_flag("--no-verify", options.no_verify, "Do not compare the records of both clusters first");
  }
  if (action == failover || action == resync || action == reverse) add_yes(c, options.yes);
  if (action == resume)
    c->add_flag("--accept-compaction", request.accepts_compaction,
                "Continue, now and later, even if the source may have removed tombstones or transaction "
                "markers that the copy lacks");
  if (action != create && action != reverse && action != alter) return;
  add_mirror_source(c, request.source)->required(action != alter);
  add_mirror_choices(c, request);
  add_mirror_rate(c, "--throttle", request.bytes_per_second,
                  "Limit what each broker fetches, such as 50MB; 0 removes the limit");
  if (action == alter) return;
  c->add_flag("--keep-deleted", request.keeps_deleted,
              "Keep the old records that the source deletes, until you set a retention here");
}

}  // namespace

void add_mirror(CommandTable& table) {
  CLI::App* mirror =
      table.family("mirror", "Copy another cluster's topics with their offsets, and switch over");
  auto& check = table.make_options<MirrorCheck>();
  CLI::App* c = table.broker_command(
      *mirror, "check", "Show what would move and what would stay behind; with -b, also try the new cluster",
      check);
  add_mirror_source(c, check.source.bootstrap)->required();
  add_source_config(c, check.source);
  add_mirror_topics(c, check.request.topics);
  add_mirror_choices(c, check.request);
  add_mirror_rate(c, "--rate", check.bytes_per_second,
                  "The speed for the estimate of the time (default 100MB)")
      ->check(positive());

  const auto add = [&](MirrorAction action, const char* name, const char* what) {
    add_mirror_verb(table, *mirror, action, name, what);
  };
  add(MirrorAction::create, "create", "Begin to copy topics, groups, ACLs, quotas and settings");
  add(MirrorAction::describe, "list", "Show the mirrors with their settings");
  add(MirrorAction::status, "status", "Show the state and the lag of mirrored topics");
  add(MirrorAction::alter, "alter", "Change the addresses, login, filters or throttle; the rest stays");
  add(MirrorAction::pause, "pause", "Suspend copying");
  add(MirrorAction::resume, "resume", "Continue copying, or cancel a promotion");
  add(MirrorAction::promote, "promote",
      "Compare the clusters, and make the topics writable once the source is quiet and everything is copied");
  add(MirrorAction::failover, "failover", "Make the topics writable at once, without the source");
  add(MirrorAction::reverse, "reverse",
      "On the old cluster: turn its topics into copies of the promoted ones");
  add(MirrorAction::resync, "resync", "Delete stopped topics, and copy them again");
  add(MirrorAction::remove, "delete", "Remove a mirror that has no read-only topics any more");

  auto& verify = table.make_options<MirrorVerify>();
  c = table.broker_command(*mirror, "verify", "Read the records of both clusters, and compare them", verify);
  c->add_option("name", verify.request.name, "The name of the mirror")->type_name("MIRROR")->required();
  add_mirror_source(c, verify.source.bootstrap);
  add_source_config(c, verify.source);
  add_mirror_topics(c, verify.request.topics);
}

}  // namespace millrace::cli
