#include "cli/sql/input.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdio>

#include "base/strings/text.h"
#include "platform/sql/syntax/lexer.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::cli {
namespace {

constexpr size_t kQuotedLineBytesMax = 400;

}  // namespace

std::string InputEntry::locate(std::string_view message) const {
  unsigned line = 0;
  unsigned column = 0;
  int prefix = 0;
  // NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion): nine digits cannot overflow
  if (std::sscanf(std::string(message).c_str(), "line %9u:%9u: %n", &line, &column, &prefix) != 2)
    return std::string(message);
  const sql::Position position{start.line + line - 1, line == 1 ? start.column + column - 1 : column};
  const std::string located = sql::error_at(position, message.substr(static_cast<size_t>(prefix))).message;

  std::string_view rest = text;
  for (; line > 1 && !rest.empty(); --line) take_until(rest, '\n');
  std::string shown(take_until(rest, '\n'));
  // Columns count after variables are replaced.
  if (shown.size() > kQuotedLineBytesMax || column > shown.size() + 1 || shown.contains("${") ||
      sql::mentions_secret(shown))
    return located;
  std::ranges::replace(shown, '\t', ' ');
  return fmt::format("{}\n  {}\n  {:>{}}", located, shown, '^', column);
}

void InputBuffer::add_line(std::string_view line) {
  pending_.append(line).append("\n");
}

std::optional<InputEntry> InputBuffer::next(bool at_end) {
  sql::Lexer lexer(pending_);
  sql::Token first = lexer.next();
  while (first.is(";")) first = lexer.next();
  const auto begin = static_cast<size_t>(first.text.data() - pending_.data());
  sql::Token token = lexer.next();
  const bool is_command = first.is_any(kShellCommands) || (first.is("SET") && token.is("CLI")) ||
                          (first.is("RUN") && token.is("SCRIPT"));

  size_t end = pending_.find_first_of(is_command ? ";\n" : ";", begin);
  if (!is_command && end != std::string::npos) {  // that semicolon can be in quotes
    while (token.kind != sql::TokenKind::end && !token.is(";")) token = lexer.next();
    end = token.is(";") ? static_cast<size_t>(token.text.data() - pending_.data()) + 1 : std::string::npos;
  }
  take(begin);
  if (pending_.empty() || (end == std::string::npos && !at_end)) return std::nullopt;
  const sql::Position start = start_;
  return InputEntry{take(end - begin), start, is_command};
}

std::string InputBuffer::take(size_t size) {
  std::string taken = pending_.substr(0, size);
  pending_.erase(0, size);
  start_ = sql::position_after(start_, taken);
  return taken;
}

std::string as_one_line(std::string_view text) {
  text = trim(text);
  if (!text.contains('\n')) return std::string(text);
  std::string line;
  sql::Lexer lexer(text);
  const char* previous_end = nullptr;
  for (sql::Token token = lexer.next(); token.kind != sql::TokenKind::end; token = lexer.next()) {
    if (!line.empty() && token.text.data() != previous_end) line += ' ';
    line += token.text;
    previous_end = token.text.data() + token.text.size();
  }
  return line;
}

}  // namespace millrace::cli
