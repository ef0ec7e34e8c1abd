// The endpoints for the config and the mode of a subject, a context or the whole registry.
#include <fmt/core.h>

#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "platform/registry/client/contract.h"
#include "platform/registry/compatibility.h"
#include "platform/registry/endpoints.h"
#include "platform/registry/proposal.h"

namespace millrace::registry {
namespace {

using serde::Json;

enum class ConfigType : uint8_t { text, flag, level, policy, metadata, rule_set };

constexpr std::pair<const char*, ConfigType> kConfigMembers[] = {{"alias", ConfigType::text},
                                                                 {"aliasForDeks", ConfigType::text},
                                                                 {"normalize", ConfigType::flag},
                                                                 {"validateFields", ConfigType::flag},
                                                                 {"validateNewSchemas", ConfigType::flag},
                                                                 {"validateRules", ConfigType::flag},
                                                                 {"compatibility", ConfigType::level},
                                                                 {"compatibilityPolicy", ConfigType::policy},
                                                                 {"compatibilityGroup", ConfigType::text},
                                                                 {"defaultMetadata", ConfigType::metadata},
                                                                 {"overrideMetadata", ConfigType::metadata},
                                                                 {"defaultRuleSet", ConfigType::rule_set},
                                                                 {"overrideRuleSet", ConfigType::rule_set}};

/// Configs are parsed on the server's thread.
constexpr size_t kConfigBytesMax = 64 << 10;

Checked<Json> config_value(std::string_view name, ConfigType type, const Json& value) {
  switch (type) {
    case ConfigType::text:
      if (value.is_string()) return value;
      break;
    case ConfigType::flag:
      if (value.is_boolean()) return value;
      if (value == "true" || value == "false") return Json(value == "true");
      break;
    case ConfigType::level:
      if (const Level* level = value.is_string() ? find_level(value.get<std::string>()) : nullptr)
        return Json(level->name);
      return Refusal{Code::invalid_compatibility,
                     "Invalid compatibility level: use NONE, BACKWARD, FORWARD, FULL, or one of the last "
                     "three with _TRANSITIVE."};
    case ConfigType::policy:
      if (const std::string policy = upper_case(value.is_string() ? value.get<std::string>() : "");
          policy == "STRICT" || policy == "LENIENT")
        return Json(policy);
      return Refusal{Code::invalid_compatibility, "Invalid compatibility policy: use STRICT or LENIENT."};
    case ConfigType::metadata:
      if (const Result<std::string> text = canonical_metadata(&value); text.ok()) return object_of(*text);
      break;
    case ConfigType::rule_set: {
      TRY_ASSIGN(const std::string text, requested_rule_set(&value));
      return object_of(text);
    }
  }
  return Refusal{Code::bad_request, fmt::format("'{}' has an invalid value.", name)};
}

/// A setting that would have no effect here is refused.
Checked<> check_supported(std::string_view name, const Json& value) {
  if (name == "validateRules" && value == true)
    return Refusal{
        Code::not_permitted,
        "validateRules is not supported: the form of rules is always checked, their expressions never."};
  if (name == "aliasForDeks" && value != "")
    return Refusal{Code::not_permitted,
                   "aliasForDeks is not supported: this registry has no encryption keys."};
  return {};
}

/// These two have the defaults of the registry while nothing is stored for them.
bool always_has_settings(const std::string& scope) {
  return scope.empty() || split_subject(scope).context == ".__GLOBAL";
}

std::string mode_json(Mode mode) {
  return fmt::format(R"({{"mode":"{}"}})", mode_name(mode));
}

Checked<> check_mode_mutable(const RegistryCall& call) {
  if (call.policy.mode_mutable) return {};
  return Refusal{Code::not_permitted, "Modes cannot be changed, because mode.mutability is false."};
}

/// The answer is `before`, the setting that was in force.
Answer delete_setting(const RegistryCall& call, Setting setting, std::string before) {
  Answer answer{std::move(before)};
  if (call.store.setting(setting, call.scope()) != nullptr)
    answer.records.emplace_back(SettingRecord{setting, call.scope(), ""});
  return answer;
}

/// An import starts without schemas: soft-deleted ones are removed, and others prevent it.
Checked<std::vector<Record>> clear_for_import(const Store& store, const std::string& scope) {
  Store::Uses places;
  for (const std::string& subject : store.subjects_in(scope == ":.__GLOBAL:" ? ":*:" : scope)) {
    for (const Version& v : store.versions(subject)) {
      if (!v.deleted)
        return Refusal{
            Code::not_permitted,
            fmt::format("Cannot import, because the subject '{}' exists; force=true allows it.", subject)};
      places.insert({subject, v.number});
    }
  }
  return purge_versions(store, places);
}

}  // namespace

Outcome get_config(const RegistryCall& call) {
  const std::string scope = call.scope();
  if (call.request.flag("defaultToGlobal")) return Answer{serde::dump_json(call.config_of(scope))};
  const std::string* stored = call.store.setting(Setting::config, scope);
  if (stored != nullptr || always_has_settings(scope))
    return Answer{serde::dump_json(call.own_config_of(scope))};
  return Refusal{Code::config_not_set,
                 fmt::format("Subject '{}' does not have subject-level compatibility configured", scope)};
}

Outcome put_config(const RegistryCall& call) {
  const std::string scope = call.scope();
  TRY_ASSIGN(const Json body, call.body());
  TRY(call.check_storable(scope));
  TRY(call.check_writable(scope));
  const std::string* stored = call.store.setting(Setting::config, scope);
  Json config = object_of(stored != nullptr ? *stored : "");
  for (const auto& [name, type] : kConfigMembers) {
    const Json* value = serde::find_member(body, name);
    if (value == nullptr) continue;
    const std::string stored_name = type == ConfigType::level ? "compatibilityLevel" : name;
    if (value->is_null()) {
      config.erase(stored_name);
      continue;
    }
    TRY_ASSIGN(config[stored_name], config_value(name, type, *value));
    TRY(check_supported(name, config[stored_name]));
  }
  const std::string text = config.empty() ? "" : serde::dump_json(config);
  if (text.size() > kConfigBytesMax) return Refusal{Code::schema_too_large, "The config is too large."};
  // The answer has the form of the request.
  Json answer = Json::object();
  for (const auto& member : config.items())
    answer[member.key() == "compatibilityLevel" ? "compatibility" : member.key()] = member.value();
  return Answer{serde::dump_json(answer), {SettingRecord{Setting::config, scope, text}}};
}

Outcome delete_config(const RegistryCall& call) {
  const std::string scope = call.scope();
  const std::string* stored = call.store.setting(Setting::config, scope);
  if (stored == nullptr && !always_has_settings(scope)) return subject_not_found(scope);
  TRY(call.check_writable(scope));
  return delete_setting(call, Setting::config, serde::dump_json(call.own_config_of(scope)));
}

Outcome get_mode(const RegistryCall& call) {
  const std::string scope = call.scope();
  if (call.request.flag("defaultToGlobal")) return Answer{mode_json(call.mode_of(scope))};
  if (const std::string* stored = call.store.setting(Setting::mode, scope)) return Answer{*stored};
  if (always_has_settings(scope)) return Answer{mode_json(Mode::read_write)};
  return Refusal{Code::mode_not_set,
                 fmt::format("Subject '{}' does not have subject-level mode configured", scope)};
}

Outcome put_mode(const RegistryCall& call) {
  const std::string scope = call.scope();
  TRY_ASSIGN(const Json body, call.body());
  TRY(call.check_storable(scope));
  if (const Json* given = serde::find_member(body, "mode"); given != nullptr && given->is_null()) {
    TRY(check_mode_mutable(call));
    return delete_setting(call, Setting::mode, "{}");
  }
  const std::optional<Mode> mode = mode_from_name(serde::text_member(body, "mode"));
  if (!mode)
    return Refusal{Code::invalid_mode, "Invalid mode: use READWRITE, READONLY, READONLY_OVERRIDE or IMPORT."};
  if (mode == Mode::forward && scope != ":.__GLOBAL:")
    return Refusal{Code::invalid_mode,
                   "Invalid mode: only the context :.__GLOBAL: can have the mode FORWARD."};
  TRY(check_mode_mutable(call));
  Answer answer{mode_json(*mode)};
  if (mode == Mode::importing && call.mode_of(scope) != Mode::importing && !call.request.flag("force")) {
    TRY_ASSIGN(answer.records, clear_for_import(call.store, scope));
  }
  answer.records.emplace_back(SettingRecord{Setting::mode, scope, answer.body});
  return answer;
}

Outcome delete_mode(const RegistryCall& call) {
  const std::string scope = call.scope();
  TRY(check_mode_mutable(call));
  const std::string* stored = call.store.setting(Setting::mode, scope);
  const bool recursive = call.request.flag("recursive");
  if (stored == nullptr && !always_has_settings(scope) && !recursive) return subject_not_found(scope);
  Answer answer = delete_setting(call, Setting::mode,
                                 stored != nullptr            ? *stored
                                 : always_has_settings(scope) ? mode_json(Mode::read_write)
                                                              : "{}");
  if (!recursive || !split_subject(scope).name.empty()) return answer;
  for (const std::string& subject : call.store.subjects_with(Setting::mode, scope)) {
    if (subject != scope) answer.records.emplace_back(SettingRecord{Setting::mode, subject, ""});
  }
  return answer;
}

}  // namespace millrace::registry
