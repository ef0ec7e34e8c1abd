// The result of a load test, as a table in text or as JSON.
#pragma once

#include <string>

#include "cli/output/json.h"
#include "cli/perf/load_setup.h"

namespace millrace::cli::perf {

/// If the generator uses more than this share of a core, it may be the bottleneck instead of the broker.
inline constexpr double kGeneratorBoundAt = 0.85;

Json report_json(const PerfLoad& options, const LoadScene& scene, const LoadOutcome& outcome);
std::string report_text(const Json& report);
/// Prints `report` or `text`, and writes `report` to `json_file` unless that is empty. Errors: io_error.
Status give_report(const Json& report, const std::string& text, const std::string& json_file, Output output);

}  // namespace millrace::cli::perf
