#include "cli/cluster/feature_commands.h"

#include <fmt/format.h>

#include "cli/output/table.h"
#include "client/admin/cluster_state.h"
#include "meta/format_level.h"
#include "wire/messages/api_versions.h"
#include "wire/messages/update_features.h"

namespace millrace::cli {
namespace {

Status show_features(const CommandContext& context) {
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  TRY_ASSIGN(auto brokers, client::read_brokers(*session));
  std::erase_if(brokers, [](const auto& entry) { return !entry.second.alive; });
  struct Levels {
    int64_t in_force = 0;
    std::map<int32_t, int64_t> highest;  // by broker; 0 if the broker does not know the feature
  };
  std::map<std::string, Levels> features;
  for (const auto& [id, broker] : brokers) {
    wire::ApiVersionsRequest request;
    request.client_software_name = "millrace";
    request.client_software_version = session->client().options().software_version;
    TRY_ASSIGN(const auto answer, session->call(client::Target::broker(id), std::move(request)));
    for (const auto& f : answer.supported_features) features[f.name].highest[id] = f.max_version;
    for (const auto& f : answer.finalized_features) features[f.name].in_force = f.max_version_level;
  }
  Table table({{"feature", "FEATURE"},
               {"level", "LEVEL"},
               {"highest", "HIGHEST"},
               {"older_brokers", "OLDER BROKERS"}});
  for (auto& [name, levels] : features) {
    int64_t highest = 0;
    for (const auto& [id, broker] : brokers) highest = std::max(highest, levels.highest[id]);
    std::vector<int32_t> older;
    for (const auto& [id, level] : levels.highest) {
      if (level < highest) older.push_back(id);
    }
    table.add({name, levels.in_force, highest,
               older.empty() ? Cell() : Cell(fmt::format("{}", fmt::join(older, ",")))});
  }
  return print(table.render(context.output));
}

Status finalize_format(const ClusterFinalize& options, const CommandContext& context) {
  if (!options.dry_run) TRY(confirm(options.yes, "finalizing the upgrade"));
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(context.connection));
  wire::UpdateFeaturesRequest request;
  request.feature_updates.emplace_back().feature = meta::kFormatFeature;
  request.feature_updates.back().max_version_level = meta::kFormatLatest;
  request.validate_only = options.dry_run;
  TRY_ASSIGN(const auto answer, session->call(client::Target::controller(), std::move(request)));
  if (answer.error_code != 0)
    return Error(error_from_wire(answer.error_code), answer.error_message.value_or(""));
  Table table({{"feature", "FEATURE"}, {"level", "LEVEL"}, {"state", "STATE"}});
  table.add({std::string(meta::kFormatFeature), int64_t{meta::kFormatLatest},
             std::string(options.dry_run ? "possible" : "in force")});
  return print(table.render(context.output));
}

}  // namespace

ExitCode run(const ClusterFeatures&, const CommandContext& context) {
  const Status shown = show_features(context);
  return shown.ok() ? ExitCode::ok : fail(shown.error());
}

ExitCode run(const ClusterFinalize& options, const CommandContext& context) {
  const Status done = finalize_format(options, context);
  return done.ok() ? ExitCode::ok : fail(done.error());
}

}  // namespace millrace::cli
