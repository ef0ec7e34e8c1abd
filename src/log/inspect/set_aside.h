// Keeps a copy of records that a replica has to remove although they may have been committed.
#pragma once

#include <string>

#include "log/log.h"

namespace millrace::log {

/// Copies the batches from `from` to the end of `log`, whose directory is `path`, into segment files in the new
/// directory TOPIC-N.FIRST-LAST.epochE.stray beside it. Returns that directory, which is then durable; the broker
/// never reads or deletes it. It appears only when it is complete; the next call removes what a crash has left of
/// an unfinished copy. Blocks. Errors: no_space, corrupt, io_error.
Result<std::string> set_aside(io::Disk& disk, Log& log, const std::string& path, Offset from);

}  // namespace millrace::log
