// The command line of `millrace connect VERB`.
#include "cli/command_table.h"
#include "cli/connect/connect_commands.h"

namespace millrace::cli {

void add_connect(CommandTable& table) {
  using Verb = ConnectCommand::Verb;
  // The program may have the command already, to run a worker.
  const auto existing =
      table.app().get_subcommands([](const CLI::App* c) { return c->get_name() == "connect"; });
  CLI::App* connect =
      existing.empty() ? table.family("connect", "") : existing.front()->require_subcommand(0, 1);
  connect->description("Manage connectors; without a subcommand, run a Connect worker alone until SIGTERM");
  auto& o = table.make_options<ConnectCommand>();

  const auto command = [&](Verb verb, const char* name, const char* what) {
    CLI::App* c = table.broker_command(*connect, name, what, o)->callback([&o, verb] { o.verb = verb; });
    c->remove_option(c->get_option("-b"));
    c->add_option("--url", table.context().connect_url,
                  "A worker (default: MILLRACE_CONNECT_URL, else connect.url of --command-config, else "
                  "http://localhost:8083)")
        ->type_name("URL");
    c->add_option("-u,--user", table.context().connect_user,
                  "The login (default: MILLRACE_CONNECT_USER; with https, else that of --command-config)")
        ->type_name("NAME:PASSWORD");
    return c;
  };
  const auto of_connector = [&](Verb verb, const char* name, const char* what) {
    CLI::App* c = command(verb, name, what);
    c->add_option("connector", o.name, "Its name")->required()->type_name("NAME");
    return c;
  };
  const auto with_settings = [&](CLI::App* c) {
    c->add_option("file", o.file, "The settings, as JSON or as properties")->type_name("FILE");
    c->add_option("--name", o.name, "The name of the connector, instead of that in the file")
        ->type_name("NAME");
    add_repeated(c, "--set", o.settings, "A further setting")->type_name("KEY=VALUE");
    return c;
  };

  command(Verb::list, "list", "List the connectors");
  of_connector(
      Verb::status, "status",
      "Show what each task does and how far behind it is; fails if one has failed or skipped records");
  with_settings(command(Verb::create, "create", "Create a connector"))
      ->add_flag("--replace", o.replace, "If it exists, replace its settings");
  CLI::App* alter =
      of_connector(Verb::alter, "alter", "Change some settings of a connector, and keep the others");
  add_repeated(alter, "--set", o.settings, "Set a key")->type_name("KEY=VALUE");
  add_repeated(alter, "--unset", o.unset, "Remove a key")->type_name("KEY");
  with_settings(
      command(Verb::validate, "validate", "Check settings and test their connection; create nothing"));
  CLI::App* restart = of_connector(Verb::restart, "restart", "Restart a connector and its tasks");
  restart->add_option("--task", o.task, "Only this task")
      ->type_name("N")
      ->check(not_negative())
      ->excludes(restart->add_flag("--failed", o.only_failed, "Restart only failed instances"));
  of_connector(Verb::pause, "pause", "Pause a connector");
  of_connector(Verb::resume, "resume", "Resume a paused or stopped connector");
  of_connector(Verb::stop, "stop", "Stop a connector, so that its offsets can be changed");
  add_yes(of_connector(Verb::remove, "delete", "Delete a connector; its offsets stay"), o.yes);
  CLI::App* offsets =
      of_connector(Verb::offsets, "offsets", "Show the offsets of a connector, or change them");
  offsets
      ->add_option("--alter", o.file,
                   "Store the offsets in this file, which is like the output of --json; - is standard input")
      ->type_name("FILE")
      ->excludes(offsets->add_flag("--reset", o.reset, "Delete them all"));
  offsets->add_flag("--secrets", o.with_secrets, "Show passwords and keys in the offsets");
  add_yes(offsets, o.yes);
  CLI::App* verify =
      of_connector(Verb::verify, "verify",
                   "Compare the tables of a connector with the latest record of each key, while it runs");
  CLI::Option* repair =
      verify->add_flag("--repair", o.repair, "Send the keys that differ again, and compare once more");
  CLI::Option* last =
      verify->add_flag("--last", o.shows_last, "Show the latest result, or follow a running verification");
  verify->add_flag("--cancel", o.cancel, "Cancel a running verification")->excludes(repair, last);
  last->excludes(repair);
  verify
      ->add_option("--rate", o.rows_per_second, "Maximum rows and records to read per second; 0 is unlimited")
      ->type_name("N")
      ->check(not_negative());
  verify
      ->add_option("--wait", o.wait_seconds,
                   "How long the connector may take to catch up; 60 unless it is set")
      ->type_name("SECONDS")
      ->check(CLI::Range(0, 86'400));
  CLI::App* plugins =
      command(Verb::plugins, "plugins", "List the plug-ins of a worker, or the example and the keys of one");
  plugins->add_option("class", o.name, "A class name, or its last part")->type_name("CLASS");
  plugins->add_option("--type", o.type, "source, sink, transform, predicate or converter")
      ->type_name("TYPE")
      ->check(CLI::IsMember({"source", "sink", "transform", "transformation", "predicate", "converter"}));
}

}  // namespace millrace::cli
