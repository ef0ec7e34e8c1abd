// `millrace verify history`: checks what clients recorded (check/history_file.h). Needs no broker.
#pragma once

#include <string>

#include "check/rules.h"
#include "cli/context.h"
#include "io/disk.h"

namespace millrace::cli {

struct VerifyHistory {
  std::string path;
  int64_t timelines = 1;  // number of violations for which a timeline is printed
};

/// Exit code `failed` if a rule is broken.
Result<ExitCode> execute(const VerifyHistory& options, const CommandContext& context);
/// Reads the file in pieces. Errors: not_found, io_error, parse_error (with the line), limit_exceeded,
/// unsupported_version.
Result<check::History> read_history(io::Disk& disk, const std::string& path);
/// The text to print.
std::string render_verdict(const check::History& history, const check::Verdict& verdict,
                           const VerifyHistory& options, Output output);

}  // namespace millrace::cli
