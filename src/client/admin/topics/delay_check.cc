#include "client/admin/topics/delay_check.h"

#include <fmt/format.h>

#include "client/admin/topics/configs.h"

namespace millrace::client {

Status check_delays(Session& session, const std::string& topic) {
  const std::string key = "message.deliver.at.enable";
  const auto described = describe_configs(session, {.topic = topic}, {key});
  if (described.code() == ErrorCode::topic_authorization_failed ||
      described.code() == ErrorCode::unknown_topic_or_partition)
    return {};
  TRY(described);
  if (!described->configs.empty() && described->configs[0].value == "true") return {};
  return Error(ErrorCode::invalid_argument,
               "the records would be delivered at once, because " +
                   (described->configs.empty() ? "this cluster has no delayed delivery"
                                               : fmt::format("{} has {}=false", topic, key)));
}

}  // namespace millrace::client
