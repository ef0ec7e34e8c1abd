// `millrace completion`: prints scripts that complete commands and options, generated from the definition of
// the command line.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"

namespace millrace::cli {

/// What the manual says about an option or a positional argument.
struct ArgumentHelp {
  std::string names;  // "-b,--bootstrap-server", "topic"
  std::string value;  // "LIST"; empty for a flag
  std::string description;
  std::string default_value;
  bool required = false;
};

/// A command with its options and subcommands.
struct CommandTree {
  std::string name;
  std::string description;
  std::vector<std::string> options;  // "--output", "-b"
  std::vector<CommandTree> commands;
  std::vector<ArgumentHelp> arguments = {};
  std::string footer = {};  // the last lines of --help
};

/// `shell`: bash, zsh or fish. Errors: invalid_argument.
Result<std::string> completion_script(const CommandTree& program, const std::string& shell);

}  // namespace millrace::cli
