#include "cli/command_words.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "base/assert.h"
#include "base/strings/similar_names.h"
#include "base/strings/text.h"

namespace millrace::cli {
namespace {

/// `typed` is a list. A row applies to a command that lacks the typed word and has ours.
struct Spelling {
  std::string_view typed;
  std::string_view ours;
};

constexpr Spelling kCommandSpellings[] = {
    {"ls", "list"},
    {"rm,remove", "delete"},
    {"rm,delete", "remove"},
    {"add", "create"},
    {"create", "add"},
    {"create,add", "register"},
    {"describe,show", "get"},
    {"get,show,info", "describe"},
    {"describe,health", "status"},
    {"metadata", "info"},
    {"alter-config", "alter"},
    {"connector,connectors", "connect"},
    {"txn", "transaction"},
    {"consumer-groups", "group"},
    {"context", "profile"},
    {"ksql", "sql"},
    {"console-consumer", "consume"},
    {"console-producer", "produce"},
};

/// Ours without a dash is a positional argument.
constexpr Spelling kOptionSpellings[] = {
    {"--brokers,--broker-list,--bootstrap,--bootstrap-servers", "--bootstrap-server"},
    {"-F,--consumer.config,--producer.config", "--command-config"},
    {"--override", "--set"},
    {"--format", "--output"},
    {"-y,--no-confirm", "--yes"},
    {"--replicas", "--replication-factor"},
    {"--topic-config", "--config"},
    {"--from-beginning", "--from=beginning"},
    {"--offset", "--from"},
    {"--to-datetime", "--to-timestamp"},
    {"-c,--num,--max-messages", "--count"},
    {"-G", "--group"},
    {"--partitions", "--partition"},
    {"--compression-codec", "--compression"},
    {"-t,--topic", "topic"},
    {"-t,--topic", "topics"},
    {"--group", "group"},
    {"--group", "groups"},
};

/// Options of other tools that need more than another name.
constexpr Spelling kOptionAdvice[] = {
    {"-X,--consumer-property,--producer-property", "put client properties into the file of --command-config"},
    {"--property", "produce reads keys with -K SEPARATOR, and consume prints them with -f '%k %s\\n'"},
    {"--include,--whitelist", "use --regex PATTERN"},
    {"--isolation-level", "committed records are the default; --read-uncommitted shows all"},
    {"--zookeeper", "name a broker with -b HOST:PORT"},
    {"-J", "use --json"},
    {"-l", "use --file PATH --lines"},
    {"--by-duration", "use --to-timestamp with a time before now, such as -2h"},
    {"--timeout-ms", "consume stops at the end with -e; --timeout takes seconds or a unit"},
    {"-D,--line-reader", "each line is a record, and --file sends a whole file as one"},
    {"-C,-P", "the commands are consume and produce"},
};

bool is_option_word(std::string_view word) {
  return word.size() > 1 && word[0] == '-' && (word[1] < '0' || word[1] > '9');
}

const CommandTree* subcommand_named(const CommandTree& parent, std::string_view name) {
  const auto found = std::ranges::find(parent.commands, name, &CommandTree::name);
  return found == parent.commands.end() ? nullptr : &*found;
}

const CommandTree* subcommand_meant(const CommandTree& parent, std::string_view word) {
  if (const CommandTree* exact = subcommand_named(parent, word)) return exact;
  for (const Spelling& s : kCommandSpellings) {
    const CommandTree* ours = subcommand_named(parent, s.ours);
    if (ours != nullptr && std::ranges::contains(split_list(s.typed), word)) return ours;
  }
  return word.ends_with('s') ? subcommand_named(parent, word.substr(0, word.size() - 1)) : nullptr;
}

const ArgumentHelp* argument_named(const CommandTree& command, std::string_view name) {
  for (const ArgumentHelp& a : command.arguments) {
    if (std::ranges::contains(split_list(a.names), name)) return &a;
  }
  return nullptr;
}

/// Our spelling of the option `name`; empty if the command has no such option.
std::string_view option_meant(const CommandTree& command, std::string_view name) {
  if (std::ranges::contains(command.options, name)) return name;
  for (const Spelling& s : kOptionSpellings) {
    if (std::ranges::contains(split_list(s.typed), name) &&
        argument_named(command, s.ours.substr(0, s.ours.find('='))))
      return s.ours;
  }
  // The commands of `topic` call their topics "name" or "names".
  const bool of_topic = std::ranges::any_of(command.arguments, [](const ArgumentHelp& a) {
    return a.names.starts_with("name") && a.description.starts_with("Topic");
  });
  return of_topic && (name == "--topic" || name == "-t") ? "name" : "";
}

/// Whether the next word belongs to this option. For an option that precedes its command, the first subcommand that
/// has the option decides.
bool takes_next_word(const CommandTree& command, std::string_view word) {
  const std::string_view ours = option_meant(command, word);
  if (ours.empty()) {
    return std::ranges::any_of(command.commands,
                               [word](const CommandTree& c) { return takes_next_word(c, word); });
  }
  const ArgumentHelp* argument = argument_named(command, ours);
  return !ours.starts_with('-') || (argument != nullptr && !argument->value.empty());
}

bool is_option_below(const CommandTree& command, std::string_view word) {
  return !option_meant(command, word).empty() ||
         std::ranges::any_of(command.commands,
                             [word](const CommandTree& c) { return is_option_below(c, word); });
}

void add_options_below(const CommandTree& command, std::vector<std::string>& out) {
  for (const std::string& option : command.options) {
    if (!std::ranges::contains(out, option)) out.push_back(option);
  }
  for (const CommandTree& c : command.commands) add_options_below(c, out);
}

bool has_positionals(const CommandTree& command) {
  return std::ranges::any_of(command.arguments,
                             [](const ArgumentHelp& a) { return !a.names.starts_with('-'); });
}

/// `server FILE`, as with Kafka's script.
bool is_config_file(const CommandTree& command, std::string_view word) {
  const ArgumentHelp* config = argument_named(command, "--config");
  return config != nullptr && config->value == "FILE" &&
         (word.ends_with(".properties") || (!has_positionals(command) && command.commands.empty()));
}

/// An option with its value, or a positional argument.
struct TypedArgument {
  std::string word;
  std::optional<std::string> value{};
  bool attached = false;  // "--name=value"
};

void append_argument(const CommandTree& command, const TypedArgument& typed, std::vector<std::string>& out) {
  std::string name = typed.word;
  if (!is_option_word(name)) {
    if (is_config_file(command, name)) out.emplace_back("--config");
  } else if (const std::string_view ours = option_meant(command, typed.word); !ours.empty()) {
    if (!ours.starts_with('-')) return out.push_back(typed.value.value_or(typed.word));
    name = ours;
    // For kcat and rpk, -o is the offset.
    if (name == "-o" && std::ranges::contains(command.options, "--from") && typed.value &&
        *typed.value != "json" && *typed.value != "text")
      name = "--from";
  }
  out.push_back(typed.attached ? name + "=" + typed.value.value_or("") : name);
  if (typed.value && !typed.attached) out.push_back(*typed.value);
}

void add_command_paths(const CommandTree& parent, const std::string& path, std::string_view word,
                       std::vector<std::string>& out) {
  for (const CommandTree& c : parent.commands) {
    if (c.name == word) out.push_back(fmt::format("\"{} {}\"", path, c.name));
    add_command_paths(c, path + " " + c.name, word, out);
  }
}

}  // namespace

std::vector<std::string> in_our_spelling(const CommandTree& program, std::vector<std::string> words) {
  if (!words.empty() && words[0] == "version") return {"--version"};
  const CommandTree* command = &program;
  std::vector<std::string> out;
  std::vector<TypedArgument> arguments;
  bool in_commands = true;  // no positional argument has come yet
  size_t at = 0;
  for (; at < words.size() && words[at] != "--"; ++at) {
    const std::string& word = words[at];
    const CommandTree* next = in_commands ? subcommand_meant(*command, word) : nullptr;
    // Kafka's scripts have `--list` where we have `list`.
    if (in_commands && !out.empty() && word.starts_with("--") && option_meant(*command, word).empty())
      next = subcommand_named(*command, word.substr(2));
    if (next == nullptr && command->name == "topic" && (word == "produce" || word == "consume")) {
      next = subcommand_named(program, word);
      out.clear();
    }
    if (next != nullptr) {
      command = next;
      out.push_back(next->name);
    } else if (word == "help" && in_commands && !command->commands.empty()) {
      arguments.push_back({"--help"});
    } else if (!is_option_word(word)) {
      if (!command->commands.empty() && !has_positionals(*command) && !is_config_file(*command, word)) {
        // The command is mistyped, or the option whose value this is. The other words cannot be judged.
        const bool is_value = at > 0 && !arguments.empty() && arguments.back().word == words[at - 1] &&
                              !is_option_below(*command, words[at - 1]);
        out.push_back(is_value ? words[at - 1] : word);
        return out;
      }
      in_commands = false;
      arguments.push_back({word});
    } else if (const size_t equals = word.find('='); word.starts_with("--") && equals != std::string::npos) {
      arguments.push_back({word.substr(0, equals), word.substr(equals + 1), true});
    } else {
      arguments.push_back({word});
      if (at + 1 < words.size() && takes_next_word(*command, word)) arguments.back().value = words[++at];
    }
  }
  for (const TypedArgument& typed : arguments) append_argument(*command, typed, out);
  out.insert(out.end(), words.begin() + static_cast<std::ptrdiff_t>(at), words.end());
  return out;
}

std::string about_unknown_word(const CommandTree& program, const std::vector<std::string>& path,
                               const std::string& word) {
  const CommandTree* command = &program;
  std::string prefix = program.name;
  for (const std::string& name : path) {
    command = subcommand_named(*command, name);
    ASSERT(command != nullptr);
    prefix += " " + name;
  }
  if (is_option_word(word)) {
    const std::string name = word.substr(0, word.find('='));  // the value may be a password
    std::vector<std::string> options;
    add_options_below(*command, options);
    if (std::ranges::contains(options, name))
      return fmt::format("{} needs a command of \"{}\"", name, prefix);
    std::string advice = did_you_mean(similar_names(name, options));
    for (const Spelling& s : kOptionAdvice) {
      if (std::ranges::contains(split_list(s.typed), name)) advice = fmt::format("; {}", s.ours);
    }
    return fmt::format("\"{}\" has no option {}{}", prefix, name, advice);
  }
  if (command->commands.empty())
    return fmt::format("\"{}\" is one argument too many for \"{}\"", word, prefix);
  std::vector<std::string> names, meant;
  for (const CommandTree& c : command->commands) names.push_back(c.name);
  for (const std::string& name : similar_names(word, names))
    meant.push_back(fmt::format("\"{} {}\"", prefix, name));
  if (meant.empty()) add_command_paths(program, program.name, word, meant);
  if (meant.size() > 3 && path.empty())
    return fmt::format("the subject comes before \"{}\", as in {}", word, meant.front());
  if (meant.size() > 3) meant.clear();
  return fmt::format(
      "\"{}\" has no command \"{}\"{}", prefix, word,
      meant.empty() ? fmt::format("; it has {}", fmt::join(names, ", ")) : did_you_mean(meant));
}

}  // namespace millrace::cli
