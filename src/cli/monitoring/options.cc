// The options of the commands for metrics and logs.
#include "cli/command_table.h"
#include "cli/monitoring/monitoring_commands.h"
#include "cli/topics/config_commands.h"

namespace millrace::cli {

void add_monitoring(CommandTable& table) {
  auto& top = table.make_options<Top>();
  CLI::App* c =
      table.broker_command(table.app(), "top", "Show the load of brokers, topics, groups and APIs", top);
  add_pause(c, "--interval", top.interval_s, "Time between updates");
  c->add_option("-n,--count", top.count,
                "Number of updates (default: until Ctrl-C on a terminal, otherwise 1)")
      ->type_name("N")
      ->check(positive());
  c->add_option("--rows", top.rows, "Topics, groups and APIs to show")
      ->type_name("N")
      ->check(positive())
      ->capture_default_str();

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
