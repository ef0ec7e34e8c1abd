#include "client/admin/topics/expiry_check.h"

#include <fmt/format.h>

#include "base/strings/text.h"
#include "client/admin/topics/configs.h"

namespace millrace::client {

Result<ExpiryCheck::Limit> ExpiryCheck::read_limit(const std::string& topic) {
  constexpr int64_t kWeekMs = int64_t{7} * 86'400'000;
  const auto described = describe_configs(session_, {.topic = topic},
                                          {"cleanup.policy", "message.timestamp.type", "retention.ms"});
  if (described.code() == ErrorCode::topic_authorization_failed) return Limit{kWeekMs, false};
  TRY(described);
  std::map<std::string, std::string> values;
  for (const auto& config : described->configs) values[config.name] = config.value.value_or("");
  if (!values["cleanup.policy"].contains("delete") || values["message.timestamp.type"] == "LogAppendTime")
    return Limit();
  return Limit{parse_integer<int64_t>(values["retention.ms"], 0).value_or(INT64_MAX)};
}

Status ExpiryCheck::check(const std::string& topic, int64_t timestamp_ms) {
  if (timestamp_ms < 0) return {};
  auto limit = limits_.find(topic);
  if (limit == limits_.end()) {
    TRY_ASSIGN(const Limit read, read_limit(topic));
    limit = limits_.emplace(topic, read).first;
  }
  const int64_t age_ms = session_.wall_ms() - timestamp_ms;
  if (age_ms <= limit->second.age_ms) return {};
  constexpr double kDayMs = 86'400'000;
  const std::string age = fmt::format("the record is {:.1f} days old", static_cast<double>(age_ms) / kDayMs);
  return Error(
      ErrorCode::invalid_argument,
      limit->second.is_known
          ? fmt::format(
                "{} and has already expired: {} has retention.ms={}, and would delete it within minutes", age,
                topic, limit->second.age_ms)
          : fmt::format("{} and may have expired: this user may not read the retention.ms of {}", age,
                        topic));
}

}  // namespace millrace::client
