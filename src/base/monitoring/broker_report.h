// Reports are Millrace's extension of DescribeConfigs: a resource of the type kReportResource returns text
// about the broker that answers, one line in the value of each entry. The command-line tool can therefore read
// metrics with the same address, TLS, login and ACLs as for any other request.
#pragma once

#include <cstdint>
#include <string_view>

namespace millrace {

/// Kafka's own resource types are powers of two.
inline constexpr int8_t kReportResource = 77;

// Resource names.
inline constexpr std::string_view kMetricsReport = "metrics";  // the text of /metrics
inline constexpr std::string_view kLogReport = "log";          // the latest lines of the program log
/// A line for each topic in the object store, and one with zeros for each failed read; client/admin/store/tier_status.cc reads it.
inline constexpr std::string_view kTierReport = "tier";
/// A line "KIND TEXT" for each problem of /health, the worst first.
inline constexpr std::string_view kProblemsReport = "problems";

}  // namespace millrace
