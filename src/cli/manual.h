// `millrace manual`: manual pages in the format of man(7), generated from the definition of the command line.
#pragma once

#include <string>

#include "base/result.h"
#include "cli/completion.h"

namespace millrace::cli {

/// Writes PROGRAM.1, and PROGRAM-COMMAND.1 for each command, into an existing directory. Errors: io_error.
Status write_manual(const CommandTree& program, const std::string& directory);

/// The same content as one page of Markdown: docs/reference/commands.md.
std::string command_reference(const CommandTree& program);

}  // namespace millrace::cli
