// The single binary: `millrace server`, `millrace dev` and the tool's commands.
#include <fmt/core.h>
#include <unistd.h>

#include <CLI/CLI.hpp>

#include "cli/commands.h"
#include "millrace/version.h"
#include "server/daemon.h"
#include "server/dev_daemon.h"
#include "server/doctor.h"
#include "server/embedded_limits.h"
#include "server/probes.h"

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
    const std::string installed = fmt::format(" (default: {}, if it exists)", kInstalledConfig);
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

  int run() {
    if (server_->parsed() || options_.service != nullptr) return millrace::server::run_daemon(options_);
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

}  // namespace

int main(int argc, char** argv) {
  CLI::App app{"Millrace: a log platform that speaks Kafka's protocol", "millrace"};
  app.set_version_flag("--version", std::string(millrace::kVersion));
  app.require_subcommand(1);

  NodeCommandLine node(app);
  DevCommandLine dev(app);

  const auto tool = millrace::cli::add_commands(app);
  return millrace::cli::parse_and_run(app, *tool, argc, argv,
                                      [&] { return dev.parsed() ? dev.run() : node.run(); });
}
