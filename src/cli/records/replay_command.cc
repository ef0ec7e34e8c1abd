#include "cli/records/replay_command.h"

#include <fmt/core.h>

#include "cli/output/json.h"
#include "cli/output/table.h"
#include "cli/records/registry_access.h"
#include "cli/topics/topic_names.h"
#include "cli/units.h"
#include "client/admin/records.h"

namespace millrace::cli {
namespace {

/// The ends are fixed before the first record is sent, so a record that fails again is not replayed in a loop.
Result<search::OffsetRanges> ranges_to_replay(Session& session, const Replay& options) {
  TRY_ASSIGN(const client::TopicInfo topic, topic_named(session, options.topic));
  client::Partitions partitions;
  for (const client::PartitionInfo& p : topic.partitions) partitions.push_back({topic.name, p.id});
  TRY_ASSIGN(const auto starts, client::log_offsets(session, partitions, client::kEarliest));
  TRY_ASSIGN(const auto ends, client::log_offsets(session, partitions, client::kLatest, true));
  TRY_ASSIGN(search::OffsetRanges ranges, search::parse_ranges(options.offsets, topic));
  for (const auto& [where, end] : ends) {
    if (options.offsets.empty()) ranges[where.partition] = {starts.at(where), end};
    if (const auto range = ranges.find(where.partition); range != ranges.end())
      range->second = {std::max(range->second.begin, starts.at(where)), std::min(range->second.end, end)};
  }
  return ranges;
}

Status show_replay(const search::ReplayReport& report, Output output) {
  Table table({{"topic", "TO"}, {"records", "RECORDS"}});
  for (const auto& [topic, records] : report.by_topic) table.add({topic, records});
  return print(table.render(output));
}

}  // namespace

Status execute(const Replay& options, const CommandContext& context) {
  TRY_ASSIGN(const auto schemas, open_registry(context));
  TRY_ASSIGN(search::RecordQuery query, search::RecordQuery::of(options.query));
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  search::RecordText text(schemas.get(), std::nullopt);
  search::Scan scan{.topic = options.topic,
                    .matches = [&](int32_t partition, const client::FetchedRecord& record) {
                      return query.matches(partition, record, text);
                    }};
  TRY_ASSIGN(scan.ranges, ranges_to_replay(*session, options));

  search::ReplayReport counted_first, sent;
  TRY(search::count_replay(*session, scan, options.how, counted_first, [] { return true; }));
  if (query.failures() > 0)
    complain(fmt::format("the condition failed for {}, which are left out: {}",
                         counted(query.failures(), "record"), printable(query.first_failure())));
  if (!options.execute) {
    TRY(show_replay(counted_first, context.output));
    complain("nothing was sent; use --execute to send these records");
    return {};
  }
  const Status done = search::replay(*session, scan, options.how, sent, [&] {
    progress(fmt::format("replayed {} of {}", sent.total(), counted(counted_first.total(), "record")));
    return true;
  });
  progress("");
  TRY(show_replay(sent, context.output));
  if (!done.ok())
    complain(
        fmt::format("to continue, repeat the command with --offsets {}", search::format_ranges(sent.left)));
  return done;
}

}  // namespace millrace::cli
