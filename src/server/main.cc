// The single binary: `millrace server`, `millrace dev` and the tool's commands.
#include <fmt/core.h>
#include <unistd.h>

#include <CLI/CLI.hpp>

#include "cli/commands.h"
#include "cli/profiles/profiles.h"
#include "cli/sql/migrate.h"
#include "cli/sql/shell.h"
#include "io/posix_host.h"
#include "millrace/version.h"
#include "platform/sql/testing/test_command.h"
#include "server/daemon.h"
#include "server/dev/dev_daemon.h"
#include "server/dev/embedded_limits.h"
#include "server/doctor/doctor.h"
#include "server/doctor/probes.h"

namespace {

using millrace::server::DaemonOptions;
using millrace::server::DevCommand;
using millrace::server::DevVerb;

void add_set_option(CLI::App* command, std::vector<std::string>& settings) {
  command
      ->add_option("--set", settings,
                   "key=value that overrides the file and the environment; may be repeated")
      ->type_name("KEY=VALUE")
      ->allow_extra_args(false);
}

// The commands that read the configuration of one node.
class NodeCommandLine {
 public:
  explicit NodeCommandLine(CLI::App& app) {
    const std::string installed =
        fmt::format(" (default: MILLRACE_CONFIG, else {}, if it exists)", kInstalledConfig);
    server_ = add(app, "server", "Run a broker until SIGTERM", "");
    server_->footer(
        "SIGHUP reloads the certificates. Exit codes: 0 stopped cleanly, 1 failed, 2 wrong configuration, 3 "
        "data "
        "directory in use or of another node, 4 port in use, 5 all data directories failed");
    for (const millrace::server::ServiceRole& role : millrace::server::kServiceRoles) {
      add(app, std::string(role.name), fmt::format("Run the {} alone until SIGTERM", role.title), "")
          ->footer(
              fmt::format("Keys and variables ({}*) are those of Confluent's. Exit codes: 0 stopped cleanly, "
                          "1 failed, 2 wrong configuration, 4 port in use",
                          role.variable_prefix))
          ->callback([this, &role] { options_.service = &role; });
    }
    doctor_ = add(app, "doctor", "Check this machine and a node's configuration, and say what to change",
                  installed);
    doctor_->add_flag("--json", json_, "Print the findings as JSON");
    doctor_->footer("Exit codes: 0 at most warnings, 1 errors");
    add(app, "health", "Ask the node on this machine whether it is healthy", installed)
        ->footer("Exit codes: 0 healthy, 1 not healthy");
  }

  DaemonOptions& options() { return options_; }

  int run() {
    if (server_->parsed() || options_.service != nullptr) return millrace::server::run_daemon(options_);
    if (options_.config_file.empty())
      options_.config_file = millrace::io::environment_text("MILLRACE_CONFIG");
    if (options_.config_file.empty() && (::access(kInstalledConfig, F_OK) == 0 || errno == EACCES))
      options_.config_file = kInstalledConfig;
    return doctor_->parsed() ? millrace::server::run_doctor(options_, json_)
                             : millrace::server::run_health(options_);
  }

 private:
  static constexpr const char* kInstalledConfig = "/etc/millrace/millrace.properties";

  CLI::App* add(CLI::App& app, const std::string& name, const std::string& what,
                const std::string& config_note) {
    CLI::App* command = app.add_subcommand(name, what);
    command->add_option("--config", options_.config_file, "Properties file" + config_note)->type_name("FILE");
    add_set_option(command, options_.settings);
    return command;
  }

  DaemonOptions options_;
  bool json_ = false;
  CLI::App* server_ = nullptr;
  CLI::App* doctor_ = nullptr;
};

// `millrace sql` is a client, unless an option of the server is given.
class SqlCommandLine {
 public:
  SqlCommandLine(CLI::App& app, DaemonOptions& server) : sql_(app.get_subcommand("sql")) {
    sql_->description("Send SQL to a server, test SQL files, or run a SQL server alone");
    sql_->footer(fmt::format(
        "Exit codes of the client: 0 ok, 1 failed, 2 usage, 3 no server reachable, 4 file not found, 5 "
        "statement refused, 130 interrupted\nServer: {}",
        sql_->get_footer()));
    server_options_ = {sql_->get_option("--config"), sql_->get_option("--set"),
                       sql_->add_flag("--serve")->description(
                           "Run a server until SIGTERM; the other options of the server imply it"),
                       sql_->add_option_function<std::string>(
                               "--queries-file",
                               [&server](const std::string& file) {
                                 server.settings.push_back("ksql.queries.file=" + file);
                               },
                               "Run only the queries in this file (headless mode)")
                           ->type_name("FILE")};
    for (CLI::Option* option : server_options_) option->group("Options of the server");
    add_client_options();

    sql_->require_subcommand(0, 1);
    test_ = sql_->add_subcommand("test",
                                 "Run statements with given inputs and expected outputs, without a broker");
    test_->footer("Exit codes: 0 all tests passed, 1 failed, 2 usage");
    test_->add_option("paths,--test-directory", test_paths_, "Files, or directories with *.sql files")
        ->required();
    test_->add_option("--extension-dir", extension_dir_, "Directory with user functions")->type_name("DIR");

    migrate_ = sql_->add_subcommand("migrate",
                                    "Take over the streams, tables and queries of a stopped ksqlDB service");
    migrate_->footer(
        "-o json and the options for the login are those of \"millrace sql\".\n"
        "Exit codes: 0 ok, 1 failed, 2 usage, 3 no server reachable, 5 something was refused");
    migrate_->fallthrough();  // to the options for the login
    CLI::Option* url =
        migrate_->add_option("url", options_.url, "Millrace's SQL server (default: as for \"millrace sql\")");
    // A second argument falls through, too. It is probably a service id, and must not be ignored.
    migrate_->callback([this, url] {
      if (url->count() + sql_->count("url") > 1)
        throw CLI::ValidationError(
            "only one argument is expected, the URL. Name ksqlDB's service with --service-id");
    });
    migrate_
        ->add_option("--service-id", migration_.service_id,
                     "The ksql.service.id of ksqlDB (default: default_)")
        ->type_name("ID");
    migrate_->add_flag("--execute", migration_.execute,
                       "Apply the changes; otherwise only print what would be done");
  }

  bool parsed_without_server() const {
    return sql_->parsed() && std::ranges::all_of(server_options_, &CLI::Option::empty);
  }
  int run() const {
    if (test_->parsed()) return millrace::sql::run_sql_tests(test_paths_, extension_dir_);
    millrace::cli::CommandContext cluster = cluster_;
    if (const auto chosen = millrace::cli::choose_cluster(cluster); !chosen.ok())
      return static_cast<int>(millrace::cli::fail(chosen.error()));
    millrace::cli::SqlOptions options = options_;
    options.command_config = cluster.connection.command_config;
    if (migrate_->parsed()) return static_cast<int>(millrace::cli::run_sql_migration(options, migration_));
    return static_cast<int>(millrace::cli::run_sql_shell(options));
  }

 private:
  void add_client_options() {
    CLI::Option* url = sql_->add_option(
        "url", options_.url, "The server (default: ksql.url of --command-config, or http://localhost:8088)");
    CLI::Option* execute =
        sql_->add_option("-e,--execute", options_.execute, "Run these statements and exit")->type_name("SQL");
    CLI::Option* file = sql_->add_option("-f,--file", options_.file, "Run the statements in a file and exit")
                            ->type_name("FILE");
    execute->excludes(file);
    for (CLI::Option* option : server_options_) option->excludes(url, execute, file);
    sql_->add_option("-o,--output", options_.output, "Format of the results (default: tabular)")
        ->transform(CLI::IsMember({"tabular", "json"}, CLI::ignore_case));
    sql_->add_option("-d,--define", options_.definitions, "A variable; may be repeated")
        ->type_name("NAME=VALUE")
        ->allow_extra_args(false);
    sql_->add_option("-u,--user", options_.user, "Log in as this user");
    sql_->add_option("-p,--password", options_.password, "The user's password (default: ask on the terminal)")
        ->envname("MILLRACE_SQL_PASSWORD");
    sql_->add_option("--command-config,--config-file", cluster_.connection.command_config,
                     "Client properties with TLS settings and a login (default: MILLRACE_COMMAND_CONFIG)")
        ->type_name("FILE");
    sql_->add_option("--profile", cluster_.profile, "The cluster, by its name in \"millrace profile list\"")
        ->type_name("NAME")
        ->excludes("--command-config");
    sql_->add_option("--query-row-limit", options_.row_limit, "End each SELECT after this many rows")
        ->check(CLI::Range(0, INT32_MAX));
    sql_->add_option("--query-timeout", options_.query_timeout_ms,
                     "End each query after this many milliseconds")
        ->check(CLI::Range(0, INT32_MAX));
  }

  CLI::App* sql_;
  CLI::App* test_ = nullptr;
  CLI::App* migrate_ = nullptr;
  millrace::cli::MigrateOptions migration_;
  std::vector<CLI::Option*> server_options_;
  millrace::cli::SqlOptions options_;
  millrace::cli::CommandContext cluster_;
  std::vector<std::string> test_paths_;
  std::string extension_dir_;
};

// `millrace dev` runs brokers; `millrace dev VERB` sends a command to the process that runs them.
class DevCommandLine {
 public:
  explicit DevCommandLine(CLI::App& app)
      : dev_(app.add_subcommand("dev",
                                "Run a development cluster in one process, and inject faults into it")) {
    dev_->add_option("--brokers", options_.brokers, "Number of brokers in the cluster (default: 1)")
        ->check(CLI::Range(1, millrace::server::kEmbeddedBrokersMax));
    dev_->add_option("--port", options_.port,
                     "Port of broker 1; the other brokers use the following ports (default: 9092)")
        ->check(CLI::Range(1, 65535));
    dev_->add_option("--directory", options_.directory,
                     "Data directory that is kept between runs (default: a temporary one, removed at exit)");
    add_set_option(dev_, options_.settings);
    dev_->require_subcommand(0, 1);
    verb(DevVerb::kill, "Stop a broker at once, as kill -9 would");
    verb(DevVerb::stop, "Stop a broker cleanly, as SIGTERM would");
    verb(DevVerb::start, "Start a broker that was stopped or killed");
    verb(DevVerb::pause, "Pause a broker, as SIGSTOP would");
    verb(DevVerb::resume, "Resume a paused broker");
    verb(DevVerb::isolate, "Block all traffic between a broker and the other brokers")
        ->add_flag("--clients", command_.clients, "Also block the traffic of its clients");
    verb(DevVerb::heal, "End the isolation of a broker");
    verb(DevVerb::status, "Show the state of each broker");
  }

  bool parsed() const { return dev_->parsed(); }
  int run() const {
    if (!chosen_) return millrace::server::run_dev(options_);
    return millrace::server::send_dev_command(command_, options_.directory);
  }

 private:
  CLI::App* verb(DevVerb verb, const std::string& what) {
    CLI::App* command = dev_->add_subcommand(std::string(millrace::server::dev_verb_name(verb)), what);
    command->fallthrough();  // --directory may follow the verb
    if (millrace::server::names_broker(verb)) {
      command->add_option("broker", command_.broker, "Number of the broker")
          ->required()
          ->check(CLI::Range(1, millrace::server::kEmbeddedBrokersMax));
    }
    command->callback([this, verb] {
      chosen_ = true;
      command_.verb = verb;
    });
    return command;
  }

  CLI::App* dev_;
  millrace::server::DevOptions options_;
  DevCommand command_;
  bool chosen_ = false;
};

struct NoCommands final : millrace::cli::Commands {
  bool chosen() const override { return false; }
  int run() override { return 0; }
};

// A process that cannot get its first threads or descriptors ends with the remedy instead of a core dump. The stack is
// not unwound, because a node that has started only in part cannot be stopped.
[[noreturn]] void explain_shortage() {
  try {
    if (std::current_exception()) throw;
  } catch (const std::system_error& refused) {
    const int number = refused.code().value();
    if (number == EMFILE || number == ENFILE || number == EAGAIN) {
      fmt::print(stderr, "millrace: {}; raise the limit of {}\n", refused.what(),
                 number == EAGAIN ? "threads" : "open files");
      std::_Exit(1);
    }
  } catch (...) {  // NOLINT(bugprone-empty-catch): the usual handler describes it
  }
  __gnu_cxx::__verbose_terminate_handler();
  std::abort();
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): CLI11 throws here only for a wrong table of options
int main(int argc, char** argv) {
  std::set_terminate(explain_shortage);
  CLI::App app{"Millrace: a log platform that speaks Kafka's protocol", "millrace"};
  app.set_version_flag("--version", std::string(millrace::kVersion));
  app.require_subcommand(1);

  NodeCommandLine node(app);
  DevCommandLine dev(app);

  // A broker would keep the options of all the tool's commands in memory for as long as it runs.
  const bool is_broker = argc > 1 && std::string_view(argv[1]) == "server";
  const std::unique_ptr<millrace::cli::Commands> tool =
      is_broker ? std::make_unique<NoCommands>() : millrace::cli::add_commands(app);
  std::optional<SqlCommandLine> sql;
  if (!is_broker) sql.emplace(app, node.options());
  return millrace::cli::parse_and_run(app, *tool, argc, argv, [&] {
    if (sql && sql->parsed_without_server()) return sql->run();
    return dev.parsed() ? dev.run() : node.run();
  });
}
