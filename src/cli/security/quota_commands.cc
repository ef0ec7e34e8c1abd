#include "cli/security/quota_commands.h"

#include <fmt/format.h>

#include <charconv>

#include "cli/arguments.h"
#include "cli/output/table.h"
#include "wire/messages/alter_client_quotas.h"
#include "wire/messages/describe_client_quotas.h"

namespace millrace::cli {
namespace {

// Match types of DescribeClientQuotas.
constexpr int8_t kMatchName = 0;
constexpr int8_t kMatchDefault = 1;

Cell entity_cell(const security::QuotaEntity& entity, std::string_view type) {
  const auto part = entity.find(type);
  return part == entity.end() ? Cell() : Cell(part->second.value_or("<default>"));
}

}  // namespace

Status execute(const QuotaChange& options, const CommandContext& context) {
  if (options.entity.empty())
    return Error(ErrorCode::invalid_argument, "specify --user, --client-id, --ip or one of their defaults");
  wire::AlterClientQuotasRequest request;
  request.validate_only = options.dry_run;
  auto& entry = request.entries.emplace_back();
  for (const auto& [type, name] : options.entity) {
    auto& part = entry.entity.emplace_back();
    part.entity_type = type;
    part.entity_name = name;
  }
  for (const std::string& text : options.set) {
    TRY_ASSIGN(const auto pair, parse_pair(text));
    auto& op = entry.ops.emplace_back();
    op.key = pair.first;
    const char* const end = pair.second.data() + pair.second.size();
    const auto parsed = std::from_chars(pair.second.data(), end, op.value);
    if (parsed.ec != std::errc() || parsed.ptr != end)
      return Error(ErrorCode::invalid_argument, text + ": the value must be a number");
  }
  for (const std::string& key : options.unset) {
    auto& op = entry.ops.emplace_back();
    op.key = key;
    op.remove = true;
  }
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY(session->change(std::move(request), &wire::AlterClientQuotasResponse::entries));
  return {};
}

Status execute(const QuotaList& options, const CommandContext& context) {
  wire::DescribeClientQuotasRequest request;
  for (const auto& [type, name] : options.entity) {
    auto& component = request.components.emplace_back();
    component.entity_type = type;
    component.match_type = name ? kMatchName : kMatchDefault;
    component.match = name;
  }
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(auto response, session->call(client::Target::any(), std::move(request)));
  TRY(client::status_of_result(response));
  if (!response.entries) response.entries.emplace();
  Table table(
      {{"user", "USER"}, {"client_id", "CLIENT ID"}, {"ip", "IP"}, {"key", "KEY"}, {"value", "VALUE"}});
  for (const auto& entry : *response.entries) {
    security::QuotaEntity entity;
    for (const auto& part : entry.entity) entity[part.entity_type] = part.entity_name;
    for (const auto& quota : entry.values) {
      table.add({entity_cell(entity, security::kQuotaUser), entity_cell(entity, security::kQuotaClientId),
                 entity_cell(entity, security::kQuotaIp), quota.key, fmt::format("{}", quota.value)});
    }
  }
  return print(table.render(context.output));
}

}  // namespace millrace::cli
