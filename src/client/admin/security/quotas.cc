#include "client/admin/security/quotas.h"

#include "wire/messages/alter_client_quotas.h"

namespace millrace::client {

Result<std::vector<QuotaSetting>> describe_quotas(Session& session, const security::QuotaEntity& filter) {
  constexpr int8_t kMatchName = 0;
  constexpr int8_t kMatchDefault = 1;
  wire::DescribeClientQuotasRequest request;
  for (const auto& [type, name] : filter) {
    auto& component = request.components.emplace_back();
    component.entity_type = type;
    component.match_type = name ? kMatchName : kMatchDefault;
    component.match = name;
  }
  TRY_ASSIGN(const auto response, session.call(Target::any(), std::move(request)));
  return quotas_in(response);
}

Result<std::vector<QuotaSetting>> quotas_in(const wire::DescribeClientQuotasResponse& response) {
  TRY(status_of_result(response));
  std::vector<QuotaSetting> out;
  if (!response.entries) return out;
  for (const auto& entry : *response.entries) {
    security::QuotaEntity entity;
    for (const auto& part : entry.entity) entity[part.entity_type] = part.entity_name;
    for (const auto& quota : entry.values) out.push_back({entity, quota.key, quota.value});
  }
  return out;
}

Status change_quotas(Session& session, const security::QuotaEntity& entity, const QuotaChanges& changes,
                     bool validate_only) {
  wire::AlterClientQuotasRequest request;
  request.validate_only = validate_only;
  auto& entry = request.entries.emplace_back();
  for (const auto& [type, name] : entity) {
    auto& part = entry.entity.emplace_back();
    part.entity_type = type;
    part.entity_name = name;
  }
  for (const auto& [key, value] : changes) {
    auto& op = entry.ops.emplace_back();
    op.key = key;
    op.value = value.value_or(0);
    op.remove = !value;
  }
  TRY(session.change(std::move(request), &wire::AlterClientQuotasResponse::entries));
  return {};
}

}  // namespace millrace::client
