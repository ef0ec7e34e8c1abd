#include "client/admin/store/tier_status.h"

#include "base/strings/text.h"
#include "client/admin/cluster/reports.h"

namespace millrace::client {

Result<std::map<std::string, TierSums>> read_tier_status(Session& session) {
  TRY_ASSIGN(const ClusterView view, session.metadata(std::vector<std::string>{}));
  std::map<std::string, TierSums> topics;
  for (const auto& [id, broker] : view.brokers()) {
    TRY_ASSIGN(const std::string report, read_report(session, id, kTierReport));
    for (std::string_view rest = report; !rest.empty();) {
      std::string_view line = take_until(rest, '\n');
      if (line.empty()) continue;
      TierSums& sums = topics[std::string(take_until(line, ' '))];
      const auto number = [&] {
        return parse_integer<int64_t>(take_until(line, ' '), 0, INT64_MAX >> 16).value_or(0);
      };
      for (int64_t* sum : {&sums.partitions, &sums.local_bytes, &sums.remote_bytes, &sums.waiting_bytes,
                           &sums.restoring, &sums.borrowing})
        *sum += number();
      sums.lag_ms = std::max(sums.lag_ms, number());
      if (!line.empty()) sums.problems.emplace_back(line);
    }
  }
  return topics;
}

}  // namespace millrace::client
