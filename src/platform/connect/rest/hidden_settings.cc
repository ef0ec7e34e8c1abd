#include "platform/connect/rest/hidden_settings.h"

#include "platform/connect/config/catalog.h"

namespace millrace::connect {
namespace {

bool is_secret_setting(const ConnectorPlan& plan, const std::string& key, const std::string& value) {
  if (value.empty() || is_reference(value)) return false;
  // Nothing is known about the keys of a plug-in that this worker lacks.
  if (plan.plugin == nullptr) return key != "name" && key != "connector.class";
  const service::Option* row = row_of(plan.plugin->info.options, key);
  return looks_secret(key) || plan.secret_keys.contains(key) || (row != nullptr && row->secret);
}

}  // namespace

Properties hidden_settings(const ConnectorPlan& plan, Properties settings) {
  for (auto& [key, value] : settings)
    value = is_secret_setting(plan, key, value) ? std::string(kHidden) : without_embedded_secrets(value);
  return settings;
}

Status restore_secrets(const ConnectorPlan& plan, const Properties& stored, Properties& given) {
  for (auto& [key, value] : given) {
    if (!value.contains(kHidden)) continue;
    std::optional<std::string> restored;
    if (const auto old = stored.find(key); old != stored.end()) {
      if (!is_secret_setting(plan, key, old->second)) {
        restored = with_embedded_secrets(value, old->second);
      } else if (value == kHidden) {
        restored = old->second;
      }
    }
    if (!restored)
      return Error(
          ErrorCode::invalid_argument,
          fmt::format("{} has {}, but the connector has no stored secret for that place. Send the secret.",
                      key, kHidden));
    value = std::move(*restored);
  }
  return {};
}

}  // namespace millrace::connect
