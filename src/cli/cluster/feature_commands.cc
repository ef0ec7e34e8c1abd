#include "cli/cluster/feature_commands.h"

#include <fmt/format.h>

#include "cli/output/table.h"
#include "client/admin/cluster/features.h"
#include "meta/format_level.h"

namespace millrace::cli {

Status execute(const ClusterFeatures&, const CommandContext& context) {
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  TRY_ASSIGN(const auto features, client::describe_features(*session));
  Table table({{"feature", "FEATURE"},
               {"level", "LEVEL"},
               {"highest", "HIGHEST"},
               {"older_brokers", "OLDER BROKERS"}});
  for (const auto& [name, levels] : features) {
    const std::vector<int32_t>& older = levels.older_brokers;
    table.add({name, levels.in_force, levels.highest,
               older.empty() ? Cell() : Cell(fmt::format("{}", fmt::join(older, ",")))});
  }
  return print(table.render(context.output));
}

Status execute(const ClusterFinalize& options, const CommandContext& context) {
  if (!options.dry_run) TRY(confirm_on_terminal(options.yes, "finalizing the upgrade"));
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  TRY(client::upgrade_feature(*session, meta::kFormatFeature, meta::kFormatLatest, options.dry_run));
  Table table({{"feature", "FEATURE"}, {"level", "LEVEL"}, {"state", "STATE"}});
  table.add({std::string(meta::kFormatFeature), int64_t{meta::kFormatLatest},
             std::string(options.dry_run ? "possible" : "in force")});
  return print(table.render(context.output));
}

}  // namespace millrace::cli
