#include "cli/security/quota_commands.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/strings/similar_names.h"
#include "base/strings/text.h"
#include "cli/arguments.h"
#include "cli/output/table.h"
#include "cli/units.h"
#include "client/admin/security/quotas.h"

namespace millrace::cli {
namespace {

Cell entity_cell(const security::QuotaEntity& entity, std::string_view type) {
  const auto part = entity.find(type);
  return part == entity.end() ? Cell() : Cell(part->second.value_or("<default>"));
}

}  // namespace

Status execute(const QuotaChange& options, const CommandContext& context) {
  if (options.entity.empty())
    return Error(ErrorCode::invalid_argument, "specify --user, --client-id, --ip or one of their defaults");
  client::QuotaChanges changes;
  for (const std::string& text : options.set) {
    TRY_ASSIGN(const auto pair, parse_setting(text));
    const std::optional<double> value = parse_real(pair.second);
    if (!value) return Error(ErrorCode::invalid_argument, text + ": the value must be a number");
    changes.emplace_back(pair.first, value);
  }
  for (const std::string& key : options.unset) changes.emplace_back(key, std::nullopt);
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  const Status changed = client::change_quotas(*session, options.entity, changes, options.dry_run);
  const std::vector<std::string> keys = {"producer_byte_rate", "consumer_byte_rate", "request_percentage",
                                         "controller_mutation_rate", "connection_creation_rate"};
  for (const auto& change : changes) {
    if (changed.code() == ErrorCode::invalid_request && !std::ranges::contains(keys, change.first))
      return Error(changed.code(), changed.error().message + did_you_mean(similar_names(change.first, keys)));
  }
  return changed;
}

Status execute(const QuotaList& options, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(const auto quotas, client::describe_quotas(*session, options.entity));
  Table table(
      {{"user", "USER"}, {"client_id", "CLIENT ID"}, {"ip", "IP"}, {"key", "KEY"}, {"value", "VALUE"}});
  for (const auto& [entity, key, value] : quotas) {
    const std::string number = fmt::format("{}", value);
    table.add({entity_cell(entity, security::kQuotaUser), entity_cell(entity, security::kQuotaClientId),
               entity_cell(entity, security::kQuotaIp), key,
               context.output == Output::json ? number : with_unit(key, number)});
  }
  return print(table.render(context.output));
}

}  // namespace millrace::cli
