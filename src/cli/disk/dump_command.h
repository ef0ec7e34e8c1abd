// `millrace dump`: shows the content of the files in a data directory. It only reads, needs no broker, and
// continues after damage.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "cli/context.h"
#include "io/disk.h"

namespace millrace::cli {

struct Dump {
  std::vector<std::string> paths;  // files, or a partition's directory
  bool records = false;            // also the records of segments
  std::string decode = "auto";  // auto, none, offsets, transactions, shares, metadata: how records are read
};

/// Exit code `failed` if anything was damaged.
Result<ExitCode> execute(const Dump& options, const CommandContext& context);
/// Takes the text that has been made so far.
using DumpWriter = std::function<void(std::string_view)>;
/// Dumps one path: the content goes to `write`, problems to `problems`. Errors: not_found, io_error,
/// invalid_argument (not a kind of file that belongs in a data directory).
Status dump_path(io::Disk& disk, const std::string& path, const Dump& options, Output output,
                 const DumpWriter& write, std::vector<std::string>& problems);

}  // namespace millrace::cli
