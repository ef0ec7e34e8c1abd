#include "cli/cluster/move_report.h"

#include <fmt/format.h>

#include "cli/output/terminal.h"

namespace millrace::cli {

ExitCode complain_about(const client::MoveReport& report, int64_t timeout_ms) {
  constexpr size_t kComplaintsMax = 20;
  ExitCode code = ExitCode::ok;
  size_t told = 0;
  for (const auto& [partition, error] : report.failed) {
    if (code == ExitCode::ok) code = exit_code_of(error);
    if (told++ < kComplaintsMax) (void)fail_about(client::to_string(partition), error);
  }
  if (told > kComplaintsMax) complain(fmt::format("and {} more failed", told - kComplaintsMax));
  if (report.unfinished > 0) {
    complain(
        fmt::format("{} partitions have not been moved within {} s; moves that have started continue: repeat "
                    "the command to wait for them, or see \"millrace partition list --reassigning\"",
                    report.unfinished, timeout_ms / 1000));
    if (code == ExitCode::ok) code = ExitCode::unfinished;
  }
  return code;
}

}  // namespace millrace::cli
