#include "meta/mirror_state.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/text.h"
#include "meta/config_view.h"
#include "meta/options.h"
#include "security/acls/roles.h"

namespace millrace::meta {

bool may_become(MirrorPhase from, MirrorPhase to) {
  using enum MirrorPhase;
  if (from == to) return true;
  if (from == sealing || has_ended(from)) return from == sealing && to == failed_over;
  switch (to) {
    case following:
    case stopped:
    case sealing:
      return true;
    case paused:
    case draining:
      return from != stopped && from != resyncing;
    case resyncing:
      return from == stopped || from == paused;
    case finishing:
      return from == draining;
    case promoted:
      return from == finishing;
    case failed_over:
      break;
  }
  return false;
}

int64_t MirroredTopic::tombstone_lifetime_ms() const {
  const auto lifetime = settings.find("delete.retention.ms");
  return lifetime == settings.end() ? 0 : parse_integer(lifetime->second).value_or(0);
}

Status check_copied_acl(const security::Acl& acl, bool source_has_roles) {
  TRY(security::check(acl));
  // The source's authorizer may know groups. Here the entry would deny nothing, while those that allow were copied.
  if (acl.permission != security::Permission::deny || acl.principal.starts_with("User:") ||
      (source_has_roles && acl.principal.starts_with(security::kRoleType)))
    return {};
  return Error(
      ErrorCode::policy_violation,
      fmt::format("'{}' would have no effect here. In the source, replace it by an entry for each user",
                  to_string(acl)));
}

SettingFate fate_of_setting(std::string_view key, std::string_view value, int8_t source) {
  // Another default here would delete records that the source still has.
  constexpr auto kAlsoAsDefault = std::to_array<std::string_view>(
      {"cleanup.policy", "delete.retention.ms", "min.compaction.lag.ms", "retention.bytes", "retention.ms"});
  const auto origin = static_cast<ConfigSource>(source);
  // A broker's minimum of one is Kafka's default, which it also reports as set. This cluster's default is safer.
  const bool is_weak_default =
      key == "min.insync.replicas" && value == "1" && origin != ConfigSource::dynamic_topic;
  const bool is_of_cluster = is_weak_default || key.ends_with(".throttled.replicas") ||
                             key.starts_with("unclean.") || key.starts_with("remote.") ||
                             key.starts_with("local.");
  if (is_of_cluster ||
      (origin == ConfigSource::default_config && !std::ranges::contains(kAlsoAsDefault, key)))
    return SettingFate::local;
  const OptionDef* option = find_topic_option(key);
  if (option != nullptr && option->used && check_option_value(*option, value).ok())
    return SettingFate::copied;
  return option != nullptr || origin == ConfigSource::dynamic_topic ? SettingFate::unsupported
                                                                    : SettingFate::local;
}

}  // namespace millrace::meta
