// DescribeClientQuotas (48) and AlterClientQuotas (49), versions 0-1 (KIP-546).
//   1 flexible
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "broker/handlers/security_change.h"
#include "security/ip_address.h"
#include "wire/messages/alter_client_quotas.h"
#include "wire/messages/describe_client_quotas.h"

namespace millrace::broker {
namespace {

// The match types of a filter.
constexpr int8_t kMatchName = 0;
constexpr int8_t kMatchDefault = 1;
constexpr int8_t kMatchAny = 2;  // every name, and the default

// Also rewrites an address to the spelling in which addresses are stored.
Status check_quota_filter(wire::DescribeClientQuotasRequest& filter) {
  const auto invalid = [](const char* why) { return Error(ErrorCode::invalid_request, why); };
  std::set<std::string_view> types;
  for (auto& c : filter.components) {
    const bool address = c.entity_type == security::kQuotaIp;
    if (c.entity_type.empty() || !types.insert(c.entity_type).second)
      return invalid("An entity type is empty or is given twice.");
    if (!address && c.entity_type != security::kQuotaUser && c.entity_type != security::kQuotaClientId)
      return Error(ErrorCode::unsupported_version, "The entity types are user, client-id and ip.");
    if (c.match ? c.match_type != kMatchName : c.match_type != kMatchDefault && c.match_type != kMatchAny)
      return invalid("Match type 0 needs a name; types 1 and 2 must have none.");
    if (address && filter.components.size() > 1)
      return invalid("An ip cannot be combined with a user or a client-id.");
    if (address && c.match) c.match = security::canonical_address(*c.match).value_or(*c.match);
  }
  return {};
}

bool matches_quota_filter(const wire::DescribeClientQuotasRequest& filter,
                          const security::QuotaEntity& entity) {
  if (filter.strict && entity.size() != filter.components.size()) return false;
  return std::ranges::all_of(filter.components, [&](const auto& c) {
    const auto name = entity.find(c.entity_type);
    return name != entity.end() && (c.match_type == kMatchAny || name->second == c.match);
  });
}

Status describe_quotas(const Call& call, wire::DescribeClientQuotasRequest& filter,
                       wire::DescribeClientQuotasResponse& response) {
  response.entries.reset();
  TRY(check_cluster_permission(call, Operation::describe_configs));
  TRY(check_quota_filter(filter));
  response.entries.emplace();
  const security::QuotaTable* table = call.view().image->quotas().get();
  if (table == nullptr) return {};
  table->for_each([&](const security::QuotaEntity& entity, const security::QuotaValues& values) {
    if (!matches_quota_filter(filter, entity)) return;
    auto& entry = response.entries->emplace_back();
    for (const auto& [type, name] : entity) entry.entity.push_back({type, name});
    for (const auto& [kind, limit] : values)
      entry.values.push_back({std::string(security::quota_key(kind)), limit});
  });
  return {};
}

// For the audit log: "quota user=ann producer_byte_rate=1000".
std::string quota_change_text(const control::QuotaChange& change) {
  std::string text = "quota";
  for (const control::NamedValue& part : change.entity)
    text += fmt::format(" {}={}", part.name, part.value.value_or("<default>"));
  for (const auto& [key, limit] : change.limits)
    text += fmt::format(" {}={}", key, limit ? fmt::to_string(*limit) : "none");
  return text;
}

}  // namespace

void handle(Call call, wire::DescribeClientQuotasRequest& request) {
  wire::DescribeClientQuotasResponse response;
  put_outcome(control::Outcome::of(describe_quotas(call, request, response)), response);
  call.reply(response);
}

void handle(Call call, wire::AlterClientQuotasRequest& request) {
  control::AlterQuotas ask;
  ask.validate_only = request.validate_only;
  for (auto& entry : request.entries) {
    control::QuotaChange& change = ask.entities.emplace_back();
    for (auto& part : entry.entity)
      change.entity.push_back({std::move(part.entity_type), std::move(part.entity_name)});
    for (auto& op : entry.ops)
      change.limits.emplace_back(std::move(op.key), op.remove ? std::nullopt : std::optional(op.value));
  }
  auto respond = [ask](const Call& answered, const Result<control::Outcomes>& reply) {
    wire::AlterClientQuotasResponse response;
    for (size_t i = 0; i < ask.entities.size(); ++i) {
      auto& entry = response.entries.emplace_back();
      for (const control::NamedValue& part : ask.entities[i].entity)
        entry.entity.push_back({part.name, part.value});
      const control::Outcome outcome = outcome_at(reply, i);
      put_outcome(outcome, entry);
      if (!ask.validate_only) answered.audit(quota_change_text(ask.entities[i]), outcome.error);
    }
    return response;
  };
  change_security(call, check_cluster_permission(call, Operation::alter_configs), std::move(ask),
                  std::move(respond));
}

}  // namespace millrace::broker
