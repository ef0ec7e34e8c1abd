// The section `quotas` of a manifest.
#include <fmt/format.h>

#include "base/strings/text.h"
#include "cli/arguments.h"
#include "cli/manifest/sections.h"
#include "client/admin/security/quotas.h"
#include "platform/serde/json/document.h"

namespace millrace::cli {
namespace {

constexpr char kDefaultEntity[] = "<default>";
constexpr std::pair<const char*, std::string_view> kEntityFields[] = {
    {"user", security::kQuotaUser}, {"client_id", security::kQuotaClientId}, {"ip", security::kQuotaIp}};

using QuotasByEntity = std::map<security::QuotaEntity, std::map<std::string, double>>;

Result<QuotasByEntity> current_quotas(Session& session) {
  TRY_ASSIGN(const auto settings, client::describe_quotas(session, {}));
  QuotasByEntity quotas;
  for (const client::QuotaSetting& setting : settings) quotas[setting.entity][setting.key] = setting.value;
  return quotas;
}

Status read_quota_entry(const Json& entry, QuotasByEntity& quotas) {
  TRY(check_fields(entry, {"user", "client_id", "ip"}, {}, {"limits"}));
  security::QuotaEntity given;
  for (const auto& [field, type] : kEntityFields) {
    if (const auto name = serde::string_member(entry, field))
      given[std::string(type)] = name == kDefaultEntity ? std::nullopt : name;
  }
  TRY_ASSIGN(const security::QuotaEntity entity, security::check_quota_entity(given));
  if (quotas.contains(entity))
    return Error(ErrorCode::invalid_argument, "an earlier entry is for the same clients");
  TRY_ASSIGN(const auto limits, text_mapping(serde::member(entry, "limits")));
  for (const auto& [key, text] : limits) {
    TRY_ASSIGN(const auto setting, parse_setting(key + "=" + text));
    const std::optional<double> value = parse_real(setting.second);
    if (!value) return Error(ErrorCode::invalid_argument, key + " must be a number");
    TRY(security::check_quota(entity, key, value));
    quotas[entity][key] = *value;
  }
  return {};
}

void plan_quota(const security::QuotaEntity& entity, const std::string& key, std::optional<double> current,
                std::optional<double> wanted, ManifestPlan& plan) {
  if (current == wanted) return;
  std::vector<std::string> parts;
  for (const auto& [type, name] : entity) parts.push_back(type + "=" + name.value_or(kDefaultEntity));
  const auto text = [](std::optional<double> value) { return value ? fmt::format("{}", *value) : "none"; };
  const char* action = current ? "update" : "create";
  plan.changes.push_back({wanted ? action : "delete", "quota", fmt::format("{}", fmt::join(parts, ",")),
                          fmt::format("{}: {} -> {}", key, text(current), text(wanted)),
                          [&session = plan.session, entity, key, wanted] {
                            return client::change_quotas(session, entity, {{key, wanted}});
                          }});
}

std::optional<double> find_quota(const QuotasByEntity& quotas, const security::QuotaEntity& entity,
                                 const std::string& key) {
  if (!quotas.contains(entity) || !quotas.at(entity).contains(key)) return std::nullopt;
  return quotas.at(entity).at(key);
}

}  // namespace

Result<Json> export_quotas(Session& session, const CommandContext&) {
  TRY_ASSIGN(const QuotasByEntity quotas, current_quotas(session));
  Json section = Json::array();
  for (const auto& [entity, limits] : quotas) {
    Json& entry = section.emplace_back();
    for (const auto& [field, type] : kEntityFields) {
      const auto part = entity.find(type);
      if (part == entity.end()) continue;
      if (part->second == kDefaultEntity)
        return Error(
            ErrorCode::invalid_argument,
            fmt::format("a {} has the name {}, which means all others in a file", type, kDefaultEntity));
      entry[field] = part->second.value_or(kDefaultEntity);
    }
    for (const auto& [key, value] : limits) entry["limits"][key] = fmt::format("{}", value);
  }
  return section;
}

Status plan_quotas(const Json& section, ManifestPlan& plan) {
  QuotasByEntity wanted;
  for (size_t i = 0; i < section.size(); ++i) {
    if (const Status read = read_quota_entry(section[i], wanted); !read.ok())
      return about(fmt::format("entry {}", i + 1), read.error());
  }
  TRY_ASSIGN(const QuotasByEntity current, current_quotas(plan.session));
  for (const auto& [entity, limits] : wanted) {
    for (const auto& [key, value] : limits)
      plan_quota(entity, key, find_quota(current, entity, key), value, plan);
  }
  if (!plan.prunes("quotas")) return {};
  for (const auto& [entity, limits] : current) {
    for (const auto& [key, value] : limits) {
      if (!find_quota(wanted, entity, key)) plan_quota(entity, key, value, std::nullopt, plan);
    }
  }
  return {};
}

}  // namespace millrace::cli
