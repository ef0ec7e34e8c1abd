#include <fmt/format.h>

#include <map>

#include "cli/manual.h"

namespace millrace::cli {
namespace {

constexpr size_t kSharedByCommands = 12;  // an option of so many commands is listed once

using RowCounts = std::map<std::string, size_t>;

std::string markdown_text(std::string_view text) {
  std::string out;
  for (const char c : text) {
    if (std::string_view("\\|*<[").contains(c)) out += '\\';
    out += c == '\n' ? ' ' : c;
  }
  return out;
}

std::string argument_row(const ArgumentHelp& a) {
  return fmt::format("| `{}` {} | {}{}{} |\n", a.names, markdown_text(a.value), markdown_text(a.description),
                     a.default_value.empty() ? "" : " (default: " + markdown_text(a.default_value) + ")",
                     a.required ? " (required)" : "");
}

void count_option_rows(const CommandTree& command, RowCounts& counts) {
  for (const ArgumentHelp& argument : command.arguments) {
    if (argument.names.starts_with('-')) ++counts[argument_row(argument)];
  }
  for (const CommandTree& child : command.commands) count_option_rows(child, counts);
}

std::string argument_table(const std::string& rows) {
  return rows.empty() ? "" : "\n| argument | meaning |\n|---|---|\n" + rows;
}

std::string command_sections(const CommandTree& parent, const std::string& words, const RowCounts& shared) {
  std::string out;
  for (const CommandTree& command : parent.commands) {
    std::string rows;
    for (const ArgumentHelp& argument : command.arguments) {
      if (const std::string row = argument_row(argument); !shared.contains(row)) rows += row;
    }
    out += fmt::format("\n{} {}{}\n\n{}.\n{}", words.empty() ? "##" : "###", words, command.name,
                       markdown_text(command.description), argument_table(rows));
    out += command_sections(command, words + command.name + " ", shared);
  }
  return out;
}

}  // namespace

std::string command_reference(const CommandTree& program) {
  RowCounts shared;
  count_option_rows(program, shared);
  std::erase_if(shared, [](const auto& row) { return row.second < kSharedByCommands; });
  std::string rows;
  for (const auto& [row, count] : shared) rows += row;
  return fmt::format(
      "# Commands\n\n<!-- Written by scripts/dev/generate_docs. -->\n\n{}\n\nMany commands have these "
      "options; "
      "`millrace help COMMAND` shows which.\n{}{}",
      markdown_text(program.footer), argument_table(rows), command_sections(program, "", shared));
}

}  // namespace millrace::cli
