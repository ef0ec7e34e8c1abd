// The tool's commands, which are added to the program's command line.
//
//   CLI::App app{"...", "millrace"};
//   auto tool = millrace::cli::add_commands(app);    // before parsing; keep it as long as `app`
//   return millrace::cli::parse_and_run(app, *tool, argc, argv, [&] { ... own commands ... });
//
// A command runs after parsing, in parse_and_run(), never in a CLI11 callback. Errors are printed on standard
// error; the result is an exit code of exit_codes.h (as int).
#pragma once

#include <functional>
#include <memory>

namespace CLI {
class App;
}

namespace millrace::cli {

/// The options of all commands, and which command was chosen.
class Commands {
 public:
  virtual ~Commands() = default;
  /// Whether the parsed command line names one of these commands.
  virtual bool chosen() const = 0;
  /// Runs the chosen command; returns the exit code.
  virtual int run() = 0;
};

/// Adds the commands to `app`.
/// `app` must outlive the result, and the result must outlive parsing. The program's own commands
/// may be added before or after: completion reads `app` when it runs.
std::unique_ptr<Commands> add_commands(CLI::App& app);

/// Parses the command line, prints help and usage errors (exit codes 0 and 2), then runs the chosen command.
/// If the chosen command is not one of `commands`, calls `others` and returns its exit code.
int parse_and_run(CLI::App& app, Commands& commands, int argc, char** argv,
                  const std::function<int()>& others);

}  // namespace millrace::cli
