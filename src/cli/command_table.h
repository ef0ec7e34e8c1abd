// How a command declares its options and the function that it runs. CLI11 takes long to compile, so only
// command_line.cc and the options.cc of each folder include this file; they are compiled as one unit.
#pragma once

#include <CLI/CLI.hpp>
#include <algorithm>

#include "cli/commands.h"
#include "cli/context.h"
#include "cli/profiles/profiles.h"
#include "cli/units.h"

namespace millrace::cli {

/// Lets a number of `unit_ms` milliseconds be given with a unit, such as 5m.
inline CLI::Validator time_in(int64_t unit_ms) {
  const auto convert = [unit_ms](std::string& text) {
    if (text.empty() || std::isalpha(static_cast<unsigned char>(text.back())) == 0) return std::string();
    const Result<int64_t> ms = parse_duration(text);
    if (!ms.ok()) return ms.error().message;
    text = *ms % unit_ms == 0 ? std::to_string(*ms / unit_ms)
                              : std::to_string(static_cast<double>(*ms) / static_cast<double>(unit_ms));
    return std::string();
  };
  return {convert, ""};
}

/// CLI11's own checks name the largest double as their limit, with its 309 digits.
inline CLI::Validator with_message(const CLI::Validator& check, const std::string& message) {
  return {[check, message](std::string& text) { return check(text).empty() ? "" : text + message; }, ""};
}
inline CLI::Validator not_negative() {
  return with_message(CLI::NonNegativeNumber, " is not a number from 0 on");
}
inline CLI::Validator positive() {
  return with_message(CLI::PositiveNumber, " is not a number above 0");
}

/// Lets a number of bytes be given with a unit, such as 10MB.
inline CLI::Validator size_in_bytes() {
  const auto convert = [](std::string& text) {
    const Result<int64_t> bytes = parse_size(text);
    if (!bytes.ok()) return bytes.error().message;
    text = std::to_string(*bytes);
    return std::string();
  };
  return {convert, ""};
}

/// The commands that were added, with their options and the functions that run them.
class CommandTable final : public Commands {
 public:
  explicit CommandTable(CLI::App& app) : app_(app) {}

  bool chosen() const override { return find() != nullptr; }
  int run() override {
    const Leaf* leaf = find();
    if (leaf == nullptr) return static_cast<int>(ExitCode::usage);
    const bool connects = leaf->command->get_option_no_throw("--profile") != nullptr;
    const Status chosen_cluster = connects ? choose_cluster(context_) : Status();
    return static_cast<int>(chosen_cluster.ok() ? leaf->run() : fail(chosen_cluster.error()));
  }

  CLI::App& app() { return app_; }
  /// Its values are set while the command line is parsed.
  CommandContext& context() { return context_; }
  /// Creates an object that the parser fills in. It exists as long as this table.
  template <class Options, class... Arguments>
  Options& make_options(Arguments... arguments) {
    const auto options = std::make_shared<Options>(arguments...);
    options_.push_back(options);
    return *options;
  }

  CLI::App* command(CLI::App& parent, const std::string& name, const std::string& what,
                    std::function<ExitCode()> run) {
    CLI::App* c = parent.add_subcommand(name, what);
    c->footer(kExitCodesHelp);
    leaves_.push_back({c, std::move(run)});
    return c;
  }
  /// A command that only has subcommands.
  CLI::App* family(const std::string& name, const std::string& what) {
    CLI::App* f = app_.add_subcommand(name, what);
    f->require_subcommand(1);
    return f;
  }
  void add_output(CLI::App* c) {
    c->add_option_function<std::string>(
         "-o,--output",
         [this](const std::string& s) { context_.output = s == "json" ? Output::json : Output::text; },
         "text for people, json for programs")
        ->check(CLI::IsMember({"text", "json"}))
        ->type_name("FORMAT");
    c->add_flag_callback("--json", [this] { context_.output = Output::json; }, "The same as --output json");
  }
  void add_bootstrap(CLI::App* c) {
    c->add_option("-b,--bootstrap-server", context_.connection.bootstrap,
                  "Brokers for the first connection: host:port,... (default: MILLRACE_BOOTSTRAP, else those "
                  "of --command-config, else localhost:9092)")
        ->type_name("LIST")
        ->check([](const std::string& list) { return std::string(list.empty() ? "the list is empty" : ""); });
    c->add_option("--command-config", context_.connection.command_config,
                  "Client properties for TLS and the login, as for Java or librdkafka (default: "
                  "MILLRACE_COMMAND_CONFIG)")
        ->type_name("FILE");
    c->add_option(
         "--profile", context_.profile,
         "The cluster, by its name in \"millrace profile list\" (default: MILLRACE_PROFILE, else the "
         "current one)")
        ->type_name("NAME")
        ->excludes("--command-config");
  }
  void add_connection(CLI::App* c) {
    add_bootstrap(c);
    c->add_option_function<double>(
         "--timeout", [this](double s) { context_.connection.timeout_ms = static_cast<int64_t>(s * 1000); },
         "Timeout of a request, in seconds (default 30)")
        ->transform(time_in(1000))
        ->check(CLI::Range(0.001, 86400.0))
        ->type_name("SECONDS");
    add_output(c);
  }
  void add_registry(CLI::App* c) {
    c->add_option("--schema-registry", context_.registry_urls,
                  "The schema registry (default: MILLRACE_SCHEMA_REGISTRY, else schema.registry.url of "
                  "--command-config, else http://localhost:8081)")
        ->type_name("URL,...");
  }
  /// A command is an overload of execute(). It returns a Status, or a Result<ExitCode> if it can also end with an
  /// exit code whose reason it has printed.
  template <class Options>
  std::function<ExitCode()> runner(const Options& options) {
    return [this, &options] { return conclude(execute(options, context_)); };
  }
  template <class Options>
  CLI::App* broker_command(CLI::App& parent, const std::string& name, const std::string& what,
                           Options& options) {
    CLI::App* c = command(parent, name, what, runner(options));
    add_connection(c);
    return c;
  }
  /// A command that sends many requests and waits for what it has started.
  template <class Options>
  CLI::App* waiting_command(CLI::App& parent, const std::string& name, const std::string& what,
                            Options& options) {
    CLI::App* c = command(parent, name, what, runner(options));
    add_bootstrap(c);
    c->add_option_function<double>(
         "--timeout",
         [this](double s) {
           context_.wait_ms = static_cast<int64_t>(s * 1000);
           context_.connection.timeout_ms = std::min(context_.connection.timeout_ms, context_.wait_ms);
         },
         "Seconds to wait; operations that have started continue after that (default 3600)")
        ->transform(time_in(1000))
        ->check(CLI::Range(0.001, 1e6))
        ->type_name("SECONDS");
    add_output(c);
    return c;
  }

 private:
  struct Leaf {
    CLI::App* command;
    std::function<ExitCode()> run;
  };

  const Leaf* find() const {
    for (const Leaf& leaf : leaves_) {
      if (leaf.command->parsed()) return &leaf;
    }
    return nullptr;
  }

  CLI::App& app_;
  std::vector<Leaf> leaves_;
  CommandContext context_;
  std::vector<std::shared_ptr<void>> options_;
};

// Options that commands of several folders have.

inline void add_at_once(CLI::App* c, int32_t& at_once) {
  c->add_option("--at-once", at_once, "Partitions that are moved at a time")
      ->type_name("N")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
}

inline void add_throttle(CLI::App* c, int64_t& bytes_per_second) {
  c->add_option("--throttle", bytes_per_second,
                "Limit the rate at which each broker sends and fetches data for the moves, such as 50MB")
      ->type_name("BYTES/S")
      ->transform(size_in_bytes())
      ->check(CLI::Range(int64_t{1}, int64_t{1} << 50));
}

inline void add_pause(CLI::App* c, const std::string& name, double& seconds, const std::string& what) {
  c->add_option(name, seconds, what)
      ->type_name("SECONDS")
      ->transform(time_in(1000))
      ->check(CLI::Range(0.1, 3600.0))
      ->capture_default_str();
}

inline void add_yes(CLI::App* c, bool& yes) {
  c->add_flag("--yes", yes, "Confirm the operation");
}

/// `orders` begins with "name".
inline void add_sort(CLI::App* c, std::string& sort, const std::vector<std::string>& orders) {
  c->add_option("--sort", sort, "The order of the rows; the largest number comes first")
      ->check(CLI::IsMember(orders))
      ->type_name("BY")
      ->capture_default_str();
}

inline void add_dry_run(CLI::App* c, bool& dry_run) {
  c->add_flag("--dry-run", dry_run, "Only validate the request; change nothing");
}

inline CLI::Option* add_repeated(CLI::App* c, const char* name, std::vector<std::string>& values,
                                 const std::string& what) {
  return c->add_option(name, values, what + "; may be repeated")->type_name("NAME")->allow_extra_args(false);
}

// The commands, in the options.cc of these folders.

void add_topic(CommandTable& table);  // topics/
void add_config(CommandTable& table);
void add_partition(CommandTable& table);
void add_produce(CommandTable& table);  // records/
void add_consume(CommandTable& table);
void add_replay(CommandTable& table);
void add_schema(CommandTable& table);
void add_group(CommandTable& table);  // groups/
void add_transaction(CommandTable& table);
void add_cluster(CommandTable& table);      // cluster/
void add_secure_init(CommandTable& table);  // security/
void add_user(CommandTable& table);
void add_acl(CommandTable& table);
void add_quota(CommandTable& table);
void add_dump(CommandTable& table);  // disk/
void add_verify(CommandTable& table);
void add_disk(CommandTable& table);
void add_connect(CommandTable& table);     // connect/
void add_monitoring(CommandTable& table);  // monitoring/
void add_store(CommandTable& table);       // store/; after add_topic()
void add_mirror(CommandTable& table);      // mirror/
void add_manifest(CommandTable& table);    // manifest/
void add_perf(CommandTable& table);        // perf/
void add_profile(CommandTable& table);     // profiles/

}  // namespace millrace::cli
