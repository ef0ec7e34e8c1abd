// The JDBC sink's table of offsets, as far as other connectors must know it.
#pragma once

#include <string_view>

namespace millrace::connectors::database {

/// The default of offsets.table. Sources leave it out, because a sink that reads its changes would cause new ones.
inline constexpr std::string_view kSinkOffsetsTable = "millrace_sink_offsets";

}  // namespace millrace::connectors::database
