#include "client/admin/service_topics.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace millrace::client {

bool is_service_topic(std::string_view name) {
  constexpr auto kConnectEnds =
      std::to_array<std::string_view>({"config", "configs", "offset", "offsets", "status", "statuses"});
  const bool is_of_connect =
      name.contains("connect") &&
      std::ranges::any_of(kConnectEnds, [name](std::string_view end) { return name.ends_with(end); });
  return is_of_connect || name.starts_with("_schemas") || name.ends_with("_schemas") ||
         name.starts_with("_confluent-") || name.starts_with("_connect");
}

Status check_not_service_topic(std::string_view name) {
  if (!is_service_topic(name)) return {};
  return Error(
      ErrorCode::policy_violation,
      fmt::format(
          "{} holds the state of a service, such as all schemas, connectors or queries. To give that up, "
          "stop the service, and use the command line with --yes --destroy-service-state",
          name));
}

}  // namespace millrace::client
