// `millrace group explain`: reads a group's offsets twice, and gives a reason for the lag of each partition.
#include <fmt/core.h>

#include "cli/monitoring/monitoring_commands.h"
#include "cli/output/json.h"
#include "cli/output/progress_line.h"
#include "cli/output/table.h"
#include "cli/units.h"
#include "client/admin/groups/lag.h"

namespace millrace::cli {
namespace {

Table table_of_lag(const client::LagExplanation& found) {
  Table table({{"topic", "TOPIC"},
               {"partition", "PARTITION"},
               {"lag", "LAG"},
               {"produced_per_s", "PRODUCED/s"},
               {"consumed_per_s", "CONSUMED/s"},
               {"client_id", "CLIENT"},
               {"reason", "REASON"}});
  for (const auto& [at, p] : found.partitions) {
    table.add({at.topic, int64_t{at.partition}, p.lag ? Cell(*p.lag) : Cell(), p.produced_per_s,
               p.consumed_per_s ? Cell(*p.consumed_per_s) : Cell(),
               p.clients.empty() ? Cell() : Cell(p.clients), p.reason.empty() ? Cell() : Cell(p.reason)});
  }
  return table;
}

}  // namespace

Status execute(const GroupExplain& options, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(client::GroupReading first, client::read_group_lag(*session, options.group));
  {
    const ProgressLine line(fmt::format("watching the group for {} s", options.seconds));
    TRY(session->pause(static_cast<int64_t>(options.seconds * 1000)));
  }
  TRY_ASSIGN(const client::GroupReading second, client::read_group_lag(*session, options.group));
  const client::Throttling throttling = client::read_throttling(*session, second);
  for (const auto& [broker, code] : throttling.unknown)
    complain(fmt::format("throttling on broker {} cannot be checked ({})", broker, error_name(code)));
  const client::LagExplanation found = client::explain_lag(std::move(first), second, throttling);
  const Table table = table_of_lag(found);
  if (context.output == Output::json) {
    Json json = Json::object();
    json["group"] = options.group;
    json["state"] = second.group.state;
    json["known_lag"] = found.total;
    json["reasons"] = found.reasons;
    json["partitions"] = json_of(table);
    return print(render_json(json));
  }
  std::string text =
      fmt::format("{}  {}  {}  lag {}\n{}\n", printable(options.group), printable(second.group.state),
                  counted(second.group.members.size(), "member"), found.total, table.text());
  for (const auto& [name, meaning] : found.reasons) text += fmt::format("{}: {}\n", name, meaning);
  return print(found.reasons.empty() ? text + "No partition is behind.\n" : text);
}

}  // namespace millrace::cli
