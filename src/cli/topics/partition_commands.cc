#include "cli/topics/partition_commands.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/arguments.h"
#include "cli/output/json.h"
#include "cli/output/progress_line.h"
#include "cli/output/table.h"
#include "cli/units.h"
#include "client/admin/moves/replication_throttle.h"

namespace millrace::cli {
namespace {

using client::TopicPartition;

Cell list_cell(const std::vector<int32_t>& numbers) {
  return numbers.empty() ? Cell() : Cell(comma_list(numbers));
}

/// The partitions named on the command line; a topic alone means all its partitions.
Result<std::vector<TopicPartition>> partitions_named(Session& session,
                                                     const std::vector<std::string>& texts) {
  std::vector<TopicPartition> out;
  for (const std::string& text : texts) {
    TRY_ASSIGN(const auto named, parse_topic_partitions(text));
    std::vector<int32_t> numbers = named.second;
    if (numbers.empty()) {
      TRY_ASSIGN(const client::TopicInfo topic, session.topic(named.first));
      for (const client::PartitionInfo& p : topic.partitions) numbers.push_back(p.id);
    }
    for (const int32_t n : numbers) out.push_back({named.first, n});
  }
  std::sort(out.begin(), out.end());
  out.erase(std::unique(out.begin(), out.end()), out.end());
  return out;
}

Result<ExitCode> cancel(Session& session, const PartitionReassign& options, const CommandContext& context) {
  const int64_t deadline = session.mono_ms() + context.wait_ms;
  TRY_ASSIGN(const auto moves, with_retries(session, deadline, [&] { return read_moves(session); }));
  std::vector<TopicPartition> chosen;
  std::vector<TopicPartition> throttled;  // may be throttled
  if (options.moves.empty()) {
    for (const auto& [partition, move] : moves) chosen.push_back(partition);
  } else {
    TRY_ASSIGN(auto named, partitions_named(session, options.moves));
    throttled = named;
    // If a whole topic is named, only those of its partitions that are being moved.
    for (const TopicPartition& p : named) {
      const bool alone = !std::ranges::contains(options.moves, p.topic);
      if (alone || moves.contains(p)) chosen.push_back(p);
    }
  }
  ExitCode code = ExitCode::ok;
  Table table({{"topic", "TOPIC"}, {"partition", "PARTITION"}, {"cancelled", "CANCELLED"}});
  if (!chosen.empty()) {
    TRY_ASSIGN(const auto said, cancel_moves(session, chosen));
    for (const auto& [partition, error] : said) {
      if (error.code != ErrorCode::none) {
        report_failure(about(client::to_string(partition), error), code);
      }
      table.add({partition.topic, int64_t{partition.partition}, error.code == ErrorCode::none});
    }
  }
  if (const Status lifted = lift_throttle(session, throttled, options.moves.empty()); !lifted.ok()) {
    report_failure(about("the throttle could not be removed", lifted.error()), code);
  }
  return finish(print_table(table, context.output, "no partition is being moved"), code);
}

using ChosenPartitions = std::optional<std::vector<TopicPartition>>;  // nullopt: all that need an election

/// Says which replicas would be elected and what would be lost: as the command's result if `is_result`, otherwise
/// on standard error. `which` then names the partitions that were shown, so that no other one is changed.
Status preview(Session& session, ChosenPartitions& which, wire::ElectionType type, bool is_result,
               const CommandContext& context) {
  TRY_ASSIGN(const auto elections, elect_leaders(session, which, type, session.mono_ms() + context.wait_ms));
  which.emplace();
  Json rows = Json::array();
  std::string text;
  for (const client::Election& e : elections) {
    which->push_back(e.partition);
    const bool possible = e.error == ErrorCode::none;
    const bool has_leader = e.error == ErrorCode::election_not_needed;
    const std::string line =
        fmt::format("{}: {}", client::to_string(e.partition),
                    has_leader ? "skipped, because it has a leader" : printable(e.message));
    if (!is_result && (possible || has_leader)) complain(line);
    text += line + "\n";
    rows.push_back({{"topic", e.partition.topic},
                    {"partition", e.partition.partition},
                    {"possible", possible},
                    {"description", e.message}});
  }
  if (!is_result) return {};
  if (text.empty()) text = "every partition has a leader\n";
  return print(context.output == Output::json ? render_json(rows) : text);
}

Result<ExitCode> elect(Session& session, const ChosenPartitions& which, wire::ElectionType type,
                       const CommandContext& context) {
  const int64_t deadline = session.mono_ms() + context.wait_ms;
  auto elections = [&] {
    const ProgressLine line("electing leaders");
    return elect_leaders(session, which, type, deadline);
  }();
  if (!elections.ok()) return elections.error();
  TRY_ASSIGN(const auto state,
             with_retries(session, deadline, [&] { return session.metadata(std::nullopt); }));
  std::ranges::sort(*elections, {}, &client::Election::partition);
  ExitCode code = ExitCode::ok;
  const Column outcome =
      type == wire::ElectionType::reset ? Column{"reset", "RESET"} : Column{"elected", "ELECTED"};
  Table table({{"topic", "TOPIC"}, {"partition", "PARTITION"}, {"leader", "LEADER"}, outcome});
  for (const client::Election& e : *elections) {
    const bool not_needed = e.error == ErrorCode::election_not_needed;
    if (e.error != ErrorCode::none && !not_needed) {
      report_failure(about(client::to_string(e.partition), Error(e.error, e.message)), code);
    }
    const client::TopicInfo* topic = state.topic(e.partition.topic);
    const client::PartitionInfo* p = topic == nullptr ? nullptr : topic->partition(e.partition.partition);
    table.add({e.partition.topic, int64_t{e.partition.partition},
               p == nullptr || p->leader < 0 ? Cell() : Cell(int64_t{p->leader}),
               e.error == ErrorCode::none});
  }
  return finish(print_table(table, context.output, "no partition needs an election"), code);
}

}  // namespace

Result<ExitCode> execute(const PartitionReassign& options, const CommandContext& context) {
  std::map<TopicPartition, std::vector<int32_t>> targets;
  if (!options.cancel) {
    if (options.moves.empty())
      return Error(ErrorCode::invalid_argument, "specify TOPIC:PARTITION=BROKER,BROKER,... or --cancel");
    for (const std::string& text : options.moves) {
      TRY_ASSIGN(const auto parsed, parse_reassignment(text));
      for (const int32_t p : parsed.partitions) {
        if (!targets.emplace(TopicPartition{parsed.topic, p}, parsed.replicas).second) {
          return Error(ErrorCode::invalid_argument, fmt::format("{}-{} is named twice", parsed.topic, p));
        }
      }
    }
  }
  TRY_ASSIGN(const auto opened, Session::open(context.connection));
  Session& session = *opened;
  if (options.cancel) return cancel(session, options, context);

  const int64_t deadline = session.mono_ms() + context.wait_ms;
  TRY_ASSIGN(const auto state, with_retries(session, deadline, [&] { return read_cluster(session); }));
  std::vector<client::PartitionMove> moves;
  for (const auto& [partition, to] : targets) {
    const client::TopicInfo* topic = state.view.topic(partition.topic);
    const client::PartitionInfo* p = topic == nullptr ? nullptr : topic->partition(partition.partition);
    if (p == nullptr)
      return about(client::to_string(partition), Error(ErrorCode::unknown_topic_or_partition));
    for (const int32_t b : to) {
      if (!state.brokers.contains(b)) {
        return about(client::to_string(partition),
                     Error(ErrorCode::invalid_replica_assignment, fmt::format("there is no broker {}", b)));
      }
    }
    // During a move, the replicas include those that will be removed.
    const auto move = state.moves.find(partition);
    const size_t replicas = move == state.moves.end() ? p->replicas.size() : move->second.target().size();
    if (to.size() < replicas) {
      TRY(confirm_on_terminal(options.yes, fmt::format("{} goes from {} replicas to {}",
                                                       client::to_string(partition), replicas, to.size())));
    }
    moves.push_back({partition.topic, partition.partition, p->replicas, to});
  }
  const auto report = carry_out_with_progress(
      session, moves, {static_cast<size_t>(options.at_once), deadline, options.throttle});
  if (!report.ok()) {
    if (report.code() == ErrorCode::cancelled)
      complain(
          fmt::format("interrupted: moves that have started continue (\"millrace partition reassign "
                      "--cancel\" cancels them{})",
                      options.throttle > 0 ? ", or removes the throttle if they have finished" : ""));
    return report.error();
  }
  const ExitCode code = complain_about(*report, context.wait_ms);
  if (options.throttle > 0 && report->unfinished > 0) {
    complain(
        "the throttle is still set; to remove it, repeat the command and let it finish, or use --cancel");
  }
  Table table({{"topic", "TOPIC"}, {"partition", "PARTITION"}, {"from", "FROM"}, {"to", "TO"}});
  for (const client::PartitionMove& m : moves)
    table.add({m.topic, int64_t{m.partition}, comma_list(m.from), comma_list(m.to)});
  return finish(print(table.render(context.output)), code);
}

Result<ExitCode> execute(const PartitionElect& options, const CommandContext& context) {
  if (options.unclean && options.partitions.empty() && !options.all)
    return Error(ErrorCode::invalid_argument,
                 "--unclean can lose records: name the partitions, or use --all");
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  ChosenPartitions which;
  if (!options.partitions.empty()) {
    TRY_ASSIGN(auto named, partitions_named(*session, options.partitions));
    which = std::move(named);
  }
  if (!options.unclean) return elect(*session, which, wire::ElectionType::preferred, context);

  const bool acts = options.yes && !options.dry_run;
  TRY(preview(*session, which, wire::ElectionType::unclean_preview, !acts, context));
  if (acts) return elect(*session, which, wire::ElectionType::unclean, context);
  if (!options.dry_run)
    return Error(ErrorCode::invalid_argument, "nothing was changed: --unclean needs --yes, even in a script");
  complain("this was a dry run; nothing was changed");
  return ExitCode::ok;
}

Result<ExitCode> execute(const PartitionReset& options, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(auto named, partitions_named(*session, options.partitions));
  ChosenPartitions which = std::move(named);
  TRY(preview(*session, which, wire::ElectionType::reset_preview, !options.yes, context));
  if (options.yes) return elect(*session, which, wire::ElectionType::reset, context);
  complain("nothing was changed; with --yes the command resets those partitions that are lost");
  return ExitCode::ok;
}

Status execute(const PartitionList& options, const CommandContext& context) {
  TRY_ASSIGN(const auto opened, Session::open(context.connection));
  Session& session = *opened;
  TRY_ASSIGN(const auto state, with_retries(session, session.mono_ms() + context.wait_ms,
                                            [&] { return read_cluster(session); }));
  std::vector<Column> columns{
      {"topic", "TOPIC"}, {"partition", "PARTITION"}, {"leader", "LEADER"}, {"replicas", "REPLICAS"},
      {"isr", "ISR"},     {"offline", "OFFLINE"},     {"adding", "ADDING"}, {"removing", "REMOVING"}};
  Table table(std::move(columns));
  Json rows = Json::array();
  for (const auto& [name, topic] : state.view.topics()) {
    for (const client::PartitionInfo& p : topic.partitions) {
      const auto at = state.moves.find({name, p.id});
      const bool moving = at != state.moves.end();
      const bool wanted = (!options.reassigning && !options.under_replicated && !options.leaderless) ||
                          (options.reassigning && moving) || (options.leaderless && p.leader < 0) ||
                          (options.under_replicated && p.isr.size() < p.replicas.size());
      if (!wanted) continue;
      const std::vector<int32_t> adding = moving ? at->second.adding : std::vector<int32_t>();
      const std::vector<int32_t> removing = moving ? at->second.removing : std::vector<int32_t>();
      table.add({name, int64_t{p.id}, p.leader < 0 ? Cell() : Cell(int64_t{p.leader}), comma_list(p.replicas),
                 list_cell(p.isr), list_cell(p.offline), list_cell(adding), list_cell(removing)});
      Json row = Json::object();
      row["topic"] = name;
      row["partition"] = p.id;
      row["leader"] = p.leader < 0 ? Json() : Json(p.leader);
      row["replicas"] = p.replicas;
      row["isr"] = p.isr;
      row["offline"] = p.offline;
      row["adding"] = adding;
      row["removing"] = removing;
      rows.push_back(std::move(row));
    }
  }
  if (table.size() == 0 && context.output == Output::text) {
    complain(options.reassigning ? "no partition is being moved" : "no partition matches");
    return {};
  }
  return print(context.output == Output::json ? render_json(rows) : table.text());
}

}  // namespace millrace::cli
