// Writes the program's trace lines to standard error through spdlog.
#pragma once

#include <memory>

#include "base/monitoring/trace.h"

namespace millrace::server {

std::unique_ptr<TraceSink> make_spdlog_sink();

}  // namespace millrace::server
