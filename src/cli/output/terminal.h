// The tool's output: results on standard output, everything else on standard error.
#pragma once

#include <string>
#include <string_view>

#include "base/error.h"
#include "base/result.h"
#include "cli/exit_codes.h"

namespace millrace::cli {

enum class Output : uint8_t { text, json };

/// Writes all of `text` to standard output. Errors: io_error (closed pipe, full disk).
Status print(std::string_view text);
/// One line on standard error, after "millrace: ".
void complain(std::string_view text);
/// Prints the error, with a hint what to do next, and returns its exit code.
ExitCode fail(const Error& error);
/// Like fail(), for a command that continues. The first failure determines the exit code `code`.
void report_failure(const Error& error, ExitCode& code);
/// The result of a command that has printed its output. An earlier failure in `code` takes precedence.
Result<ExitCode> finish(const Status& printed, ExitCode code = ExitCode::ok);
/// The exit code for the result of a command. An error is printed.
ExitCode conclude(const Result<ExitCode>& result);
inline ExitCode conclude(const Status& result) {
  return conclude(finish(result));
}
/// The error, with `what` before its message.
Error about(std::string_view what, const Error& error);
/// A hint what the user can do about the error; empty if there is none.
std::string advice(const Error& error);

/// Whether progress may be shown: standard error is a terminal.
bool progress_wanted();
/// One line of progress that replaces the one before; no effect unless progress_wanted().
void progress(std::string_view line);
/// Succeeds if a command that deletes something may continue, which needs --yes.
Status confirm(bool yes, std::string_view what);
/// For a command that deletes nothing: a script needs no --yes.
Status confirm_on_terminal(bool yes, std::string_view what);

/// The bytes of the control character with which `text` begins, or 0. U+0080 to U+009F take two in UTF-8.
size_t control_character_size(std::string_view text);
/// `text` with control characters as \xNN, so that text from a broker cannot move the cursor.
std::string printable(std::string_view text);
/// printable() that keeps line ends and tabs.
std::string printable_lines(std::string_view text);
struct TextPrefix {
  size_t bytes = 0;
  size_t width = 0;  // columns of a terminal
};
/// The longest prefix of UTF-8 `text` within `limit` columns. East Asian characters take two, combining ones none.
TextPrefix fitting_prefix(std::string_view text, size_t limit);
inline size_t display_width(std::string_view text) {
  return fitting_prefix(text, SIZE_MAX).width;
}
/// "2026-11-21T13:45:00.123Z"; "-" for negative times.
std::string utc_time(int64_t unix_ms);

}  // namespace millrace::cli
