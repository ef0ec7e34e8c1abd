// The shell's input: lines become statements and commands, and errors point back into the lines.
#pragma once

#include <optional>
#include <string>

#include "platform/sql/syntax/position.h"

namespace millrace::cli {

/// The commands that the shell runs itself, except for SET CLI and RUN SCRIPT.
inline constexpr std::string_view kShellCommands =
    "CLEAR EXIT HELP HISTORY OUTPUT QUIT REQUEST SERVER SPOOL VERSION";

struct InputEntry {
  std::string text{};
  sql::Position start{};
  bool is_command = false;  ///< it ended at the end of its line, or at a semicolon that is not in `text`

  /// For a `message` that starts with a position in `text`: gives the position in the whole input instead,
  /// and adds the line with a mark under the column.
  std::string locate(std::string_view message) const;
};

class InputBuffer {
 public:
  void add_line(std::string_view line);
  /// The next complete entry. With `at_end`, a statement needs no semicolon.
  std::optional<InputEntry> next(bool at_end = false);
  /// After next() has returned nothing: whether no statement is unfinished.
  bool empty() const { return pending_.empty(); }

 private:
  std::string take(size_t size);

  std::string pending_;
  sql::Position start_{1, 1};
};

/// Several lines of SQL as one, without their comments.
std::string as_one_line(std::string_view text);

}  // namespace millrace::cli
