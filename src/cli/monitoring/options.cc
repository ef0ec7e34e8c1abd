// The options of the commands for metrics and logs.
#include "cli/command_table.h"
#include "cli/monitoring/connection_commands.h"
#include "cli/monitoring/monitoring_commands.h"
#include "cli/topics/config_commands.h"

namespace millrace::cli {
namespace {

void add_connections(CommandTable& table) {
  CLI::App* connections = table.family("connections", "The clients that are connected to the brokers");
  const CLI::Validator not_empty(
      [](const std::string& text) { return std::string(text.empty() ? "the value is empty" : ""); }, "");
  for (const bool closes : {false, true}) {
    auto& o = table.make_options<ConnectionsCommand>();
    o.closes = closes;
    CLI::App* c =
        table.broker_command(*connections, closes ? "close" : "list",
                             closes ? "Close the connections that match all given filters"
                                    : "Show connections with their topics and rates, the busiest first",
                             o);
    c->add_option("--user", o.user, "Only those of this user")->type_name("NAME")->check(not_empty);
    c->add_option("--client-id", o.client_id, "Only those with this client id")
        ->type_name("ID")
        ->check(not_empty);
    c->add_option("--address", o.address, "Only those from this IP address, ADDRESS:PORT or range")
        ->type_name("ADDRESS")
        ->check(not_empty);
    c->add_option("--topic", o.topic, "Only those that wrote or read this topic in the last five minutes")
        ->type_name("NAME")
        ->check(not_empty);
    c->add_flag("--old-password", o.only_old_passwords,
                "Only those that logged in with the old one of two passwords");
    c->add_option("--limit", o.limit, "Connections to show")
        ->type_name("N")
        ->check(CLI::Range(1, 10'000))
        ->capture_default_str();
    if (!closes) continue;
    c->add_flag("--dry-run", o.dry_run, "Only show the connections");
    add_yes(c, o.yes);
  }
}

}  // namespace

void add_monitoring(CommandTable& table) {
  auto& top = table.make_options<Top>();
  CLI::App* c = table.broker_command(table.app(), "top",
                                     "Show the load of brokers, topics, producers, groups and APIs", top);
  add_pause(c, "--interval", top.interval_s, "Time between updates");
  c->add_option("-n,--count", top.count,
                "Number of updates (default: until Ctrl-C on a terminal, otherwise 1)")
      ->type_name("N")
      ->check(positive());
  c->add_option("--rows", top.rows, "Topics, producers, groups and APIs to show")
      ->type_name("N")
      ->check(positive())
      ->capture_default_str();

  add_connections(table);

  auto& level = table.make_options<LogLevel>();
  c = table.broker_command(table.app(), "log-level", "Show log levels, or change one until the next restart",
                           level);
  c->add_option("level", level.level, "debug, info, warn or error; \"default\": the level of the root logger")
      ->type_name("LEVEL");
  c->add_option("--logger", level.logger, "Only this component")->type_name("NAME");
  c->add_option("--broker", level.broker, "Only this broker")->type_name("ID")->check(not_negative());

  auto& bundle = table.make_options<DebugBundle>();
  c = table.broker_command(table.app(), "debug-bundle", "Collect state, metrics and logs for a bug report",
                           bundle);
  c->add_option("file", bundle.file, "The .tar.gz file to create (default: named after the time)")
      ->type_name("FILE");
  add_pause(c, "--seconds", bundle.seconds, "Time between the two readings of the metrics");
}

}  // namespace millrace::cli
