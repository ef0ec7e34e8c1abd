// What the machine can tell a node that has no other node to notice a missing disk or a wrong clock.
#pragma once

#include <string>
#include <vector>

namespace millrace::server {

/// The value for an unset log.dirs.record.file: a file in the user's state directory, named after the first data
/// directory. Empty if there is no such place outside the data. Blocks.
std::string default_directory_record(const std::vector<std::string>& log_dirs);

/// Whether the kernel's clock follows a time service.
bool is_clock_synchronized();

}  // namespace millrace::server
