#include "cli/groups/transaction_commands.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "cli/output/json.h"
#include "cli/output/table.h"
#include "client/admin/groups/transactions.h"

namespace millrace::cli {
namespace {

Table table_of_hanging(const client::OpenTransactions& hanging) {
  Table table({{"topic", "TOPIC"},
               {"partition", "PARTITION"},
               {"start_offset", "START OFFSET"},
               {"producer_id", "PRODUCER"},
               {"producer_epoch", "EPOCH"},
               {"last_write", "LAST WRITE"}});
  for (const auto& [place, p] : hanging) {
    table.add({place.first.topic, int64_t{place.first.partition}, place.second, p.producer_id,
               int64_t{p.producer_epoch}, p.last_timestamp < 0 ? Cell() : Cell(utc_time(p.last_timestamp))});
  }
  return table;
}

/// Connects and prints the table that `make` returns. In text output, `if_empty` replaces an empty table.
Status print_table_of(const CommandContext& context, std::string_view if_empty,
                      const std::function<Result<Table>(Session&)>& make) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(const Table table, make(*session));
  return print_table(table, context.output, if_empty);
}

}  // namespace

Status execute(const TransactionList& options, const CommandContext& context) {
  return print_table_of(context, "there are no such transactional ids, or none that this user may see",
                        [&](Session& session) -> Result<Table> {
                          TRY_ASSIGN(const auto listed, client::list_transactions(session, options.states));
                          Table table({{"transactional_id", "TRANSACTIONAL ID"},
                                       {"state", "STATE"},
                                       {"producer_id", "PRODUCER"},
                                       {"coordinator", "COORDINATOR"}});
                          for (const auto& [id, t] : listed)
                            table.add({id, t.state, t.producer_id, int64_t{t.coordinator}});
                          return table;
                        });
}

Result<ExitCode> execute(const TransactionDescribe& options, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  ExitCode code = ExitCode::ok;
  Table table({{"transactional_id", "TRANSACTIONAL ID"},
               {"state", "STATE"},
               {"producer_id", "PRODUCER"},
               {"producer_epoch", "EPOCH"},
               {"timeout_ms", "TIMEOUT", Column::Unit::ms},
               {"open_ms", "OPEN FOR", Column::Unit::ms},
               {"partitions", "PARTITIONS"}});
  std::vector<Json> partitions;  // of each row: in JSON they are a list
  for (const std::string& id : options.ids) {
    const auto t = client::describe_transaction(*session, id);
    if (!t.ok()) {
      report_failure(t.error(), code);
      continue;
    }
    std::string names;
    partitions.push_back(Json::array());
    for (const auto& topic : t->topics) {
      names +=
          fmt::format("{}{}:{}", names.empty() ? "" : " ", topic.topic, fmt::join(topic.partitions, ","));
      for (const int32_t p : topic.partitions)
        partitions.back().push_back(Json{{"topic", topic.topic}, {"partition", p}});
    }
    // Apache Kafka also reports a start time for a transaction that has ended.
    const bool open = t->transaction_start_time_ms >= 0 && !t->transaction_state.starts_with("Complete");
    table.add({id, t->transaction_state, t->producer_id, int64_t{t->producer_epoch},
               int64_t{t->transaction_timeout_ms},
               open ? Cell(std::max<int64_t>(0, session->wall_ms() - t->transaction_start_time_ms)) : Cell(),
               names.empty() ? Cell() : Cell(names)});
  }
  if (table.size() == 0) return code;
  Json rows = json_of(table);
  for (size_t i = 0; i < partitions.size(); ++i) rows[i]["partitions"] = std::move(partitions[i]);
  return finish(print(context.output == Output::json ? render_json(rows) : table.text()), code);
}

Status execute(const TransactionAbort& options, const CommandContext& context) {
  if (options.id.empty() == options.topic.empty()) {
    return Error(ErrorCode::invalid_argument,
                 "specify either a transactional id, or --topic, --partition and --start-offset");
  }
  TRY(confirm_on_terminal(options.yes, "aborting a transaction"));
  return print_table_of(context, {}, [&](Session& session) -> Result<Table> {
    if (options.id.empty()) {
      TRY_ASSIGN(const auto aborted,
                 client::abort_by_marker(session, {options.topic, options.partition}, options.start_offset));
      return table_of_hanging(aborted);
    }
    TRY_ASSIGN(const int64_t producer_id, client::abort_by_fencing(session, options.id));
    Table table(
        {{"transactional_id", "TRANSACTIONAL ID"}, {"producer_id", "PRODUCER"}, {"fenced", "FENCED"}});
    table.add({options.id, producer_id, true});
    return table;
  });
}

Status execute(const TransactionFindHanging& options, const CommandContext& context) {
  return print_table_of(context, "no transaction hangs", [&](Session& session) -> Result<Table> {
    TRY_ASSIGN(const auto hanging, client::find_hanging_transactions(session, options.topics));
    return table_of_hanging(hanging);
  });
}

}  // namespace millrace::cli
