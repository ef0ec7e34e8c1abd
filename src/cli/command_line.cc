// The command line of the tool: the list of its commands, and the two that describe the others.
#include "cli/command_table.h"
#include "cli/command_words.h"
#include "cli/completion.h"
#include "cli/manual.h"
#include "cli/output/terminal.h"
#include "cli/units.h"

namespace millrace::cli {
namespace {

CommandTree tree_of(const CLI::App& app) {
  CommandTree tree;
  tree.name = app.get_name();
  tree.description = app.get_description();
  tree.footer = app.get_footer();
  for (const CLI::Option* o : app.get_options()) {
    if (o != app.get_help_ptr() && !o->get_group().empty()) {
      const bool is_flag = o->get_expected_max() == 0;
      tree.arguments.push_back({o->get_name(false, o->nonpositional()), is_flag ? "" : o->get_type_name(),
                                o->get_description(), is_flag ? "" : o->get_default_str(),
                                o->get_required()});
    }
    for (const std::string& name : o->get_lnames()) tree.options.push_back("--" + name);
    for (const std::string& name : o->get_snames()) tree.options.push_back("-" + name);
  }
  for (const CLI::App* c : app.get_subcommands([](const CLI::App*) { return true; })) {
    if (!c->get_name().empty()) tree.commands.push_back(tree_of(*c));
  }
  return tree;
}

/// CLI11 would reject 1,000, and read 010 as 8.
void accept_typed_numbers(CLI::App& command) {
  for (CLI::Option* option : command.get_options()) {
    const std::string type = option->get_type_name();
    if (const std::string name = type.substr(0, type.find(':')); name == "N" || name == "OFFSET")
      option->transform([](const std::string& typed) { return plain_number(typed); });
  }
  for (CLI::App* subcommand : command.get_subcommands({})) accept_typed_numbers(*subcommand);
}

void add_manual(CommandTable& table) {
  auto& directory = table.make_options<std::string>();
  CLI::App* c = table.command(table.app(), "manual", "Write the manual pages", [&table, &directory] {
    const CommandTree program = tree_of(table.app());
    return conclude(directory == "-" ? print(command_reference(program)) : write_manual(program, directory));
  });
  c->add_option("directory", directory, "An existing directory, or - for Markdown on standard output")
      ->required()
      ->type_name("DIR");
}

void add_completion(CommandTable& table) {
  auto& shell = table.make_options<std::string>();
  CLI::App* c = table.command(table.app(), "completion", "Print a completion script", [&table, &shell] {
    const auto script = completion_script(tree_of(table.app()), shell);
    if (!script.ok()) return fail(script.error());
    const Status printed = print(*script);
    return conclude(printed);
  });
  c->add_option("shell", shell, "bash, zsh or fish")->required()->type_name("SHELL");
}

/// Prints the reason, and returns the exit code.
ExitCode refuse_command_line(CLI::App& app, const CLI::ParseError& error) {
  std::vector<std::string> path;
  std::string words = app.get_name();
  const CLI::App* command = &app;
  while (!command->get_subcommands().empty()) {
    command = command->get_subcommands().front();
    path.push_back(command->get_name());
    words += " " + path.back();
  }
  std::vector<std::string> left = app.remaining(true);
  std::erase(left, "--");
  const bool needs_command = command->get_require_subcommand_min() > 0;
  if (left.empty() && needs_command) {
    std::cerr << app.help();
    return ExitCode::usage;
  }
  complain(printable(left.empty() ? error.what() : about_unknown_word(tree_of(app), path, left.front())));
  std::cerr << "  \"" << words << " --help\" shows the " << (needs_command ? "commands" : "arguments")
            << "\n";
  return ExitCode::usage;
}

}  // namespace

std::unique_ptr<Commands> add_commands(CLI::App& app) {
  app.footer(kExitCodesHelp);
  auto table = std::make_unique<CommandTable>(app);
  add_topic(*table);
  add_produce(*table);
  add_consume(*table);
  add_replay(*table);
  add_schema(*table);
  add_connect(*table);
  add_group(*table);
  add_transaction(*table);
  add_config(*table);
  add_cluster(*table);
  add_partition(*table);
  add_secure_init(*table);
  add_user(*table);
  add_acl(*table);
  add_quota(*table);
  add_manifest(*table);
  add_profile(*table);
  add_dump(*table);
  add_monitoring(*table);
  add_store(*table);
  add_mirror(*table);
  add_verify(*table);
  add_disk(*table);
  add_perf(*table);
  add_completion(*table);
  add_manual(*table);
  accept_typed_numbers(table->app());
  return table;
}

int parse_and_run(CLI::App& app, Commands& commands, int argc, char** argv,
                  const std::function<int()>& others) {
  std::vector<std::string> words = in_our_spelling(tree_of(app), {argv + std::min(argc, 1), argv + argc});
  std::ranges::reverse(words);  // as CLI11 takes them
  try {
    app.parse(words);
  } catch (const CLI::ParseError& e) {
    // Help and version are "errors" of code 0.
    return e.get_exit_code() == 0 ? app.exit(e) : static_cast<int>(refuse_command_line(app, e));
  }
  return commands.chosen() ? commands.run() : others();
}

}  // namespace millrace::cli
