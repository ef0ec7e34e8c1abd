#include "cli/records/replay_command.h"

#include <fmt/core.h>

#include "cli/output/table.h"
#include "cli/records/registry_access.h"
#include "cli/topics/topic_names.h"
#include "cli/units.h"
#include "client/admin/topics/records.h"

namespace millrace::cli {
namespace {

/// The ends are fixed before the first record is sent, so a record that fails again is not replayed in a loop.
Result<search::OffsetRanges> ranges_to_replay(Session& session, const client::TopicInfo& topic,
                                              const Replay& options) {
  TRY(search::check_topic_id(topic, options.topic_id));
  if (!options.offsets.empty()) return search::parse_ranges(options.offsets, topic);
  client::Partitions partitions;
  for (const client::PartitionInfo& p : topic.partitions) partitions.push_back({topic.name, p.id});
  TRY_ASSIGN(const auto starts, client::log_offsets(session, partitions, client::kEarliest));
  TRY_ASSIGN(const auto highs, client::log_offsets(session, partitions, client::kLatest));
  TRY_ASSIGN(const auto ends, client::log_offsets(session, partitions, client::kLatest, true));
  search::OffsetRanges ranges;
  int64_t undecided = 0;
  for (const auto& [where, end] : ends) {
    ranges[where.partition] = {starts.at(where), end};
    undecided += std::max<int64_t>(highs.at(where) - end, 0);
  }
  if (undecided > 0)
    complain(counted(undecided, "offset is", "offsets are") + " behind an open transaction, and left out");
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
  TRY_ASSIGN(const client::TopicInfo topic, topic_named(*session, options.topic));
  TRY_ASSIGN(scan.ranges, ranges_to_replay(*session, topic, options));
  scan.topic_id = topic.id;
  const auto goes_on = [&interrupts = session->interrupts()] { return !interrupts.arrived(); };

  search::ReplayReport counted_first, sent;
  TRY(search::count_replay(*session, scan, options.how, counted_first, goes_on));
  if (query.failures() > 0)
    complain(fmt::format("the condition failed for {}, which are left out: {}",
                         counted(query.failures(), "record"), printable(query.first_failure())));
  if (!options.execute || counted_first.total() == 0) {
    TRY(show_replay(counted_first, context.output));
    complain(counted_first.total() == 0 ? "no record matches"
                                        : "nothing was sent; use --execute to send these records");
    return {};
  }
  const Status done = search::replay(*session, scan, options.how, sent, [&] {
    progress(fmt::format("replayed {} of {}", sent.total(), counted(counted_first.total(), "record")));
    return goes_on();
  });
  progress("");
  TRY(show_replay(sent, context.output));
  complain("sent " + counted(sent.total(), "record"));
  if (done.code() == ErrorCode::cancelled) complain(done.error().message);
  if (!done.ok())
    complain(fmt::format("to continue, repeat the command with --offsets {} --topic-id {}",
                         search::format_ranges(sent.left), topic.id.to_string()));
  return done;
}

}  // namespace millrace::cli
