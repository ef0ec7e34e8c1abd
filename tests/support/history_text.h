// Writes a history as the file that `millrace verify history` reads.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "check/history_file.h"

namespace millrace::check {

/// The whole history as one string; meant for small histories.
inline std::string encode_history(const History& history) {
  std::string out = encode_history_start();
  for (uint32_t p = 0; p < history.facts.size(); ++p) {
    if (!history.facts[p].compacted) continue;
    out.append("{\"compacted\":[" + nlohmann::json(history.partitions.name(p)).dump() + "]");
    if (const int64_t kept = history.facts[p].tombstones_kept; kept != kUnknown)
      out.append(",\"tombstones_kept\":" + std::to_string(kept));
    out.append("}\n");
  }
  for (const Operation& o : history.operations) out.append(encode_operation(history, o));
  if (history.final_reads_complete) out.append("{\"final_reads\":true}\n");
  return out;
}

}  // namespace millrace::check
