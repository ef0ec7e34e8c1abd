#include "platform/sql/migration/handover.h"

#include <fmt/format.h>

#include <algorithm>

#include "client/admin/topics/configs.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::sql {
namespace {

constexpr std::string_view kCreateAgain =
    "Create the query yourself, with a new topic if it must not change the results so far";
constexpr std::string_view kDrain =
    "Pause the producers of its inputs, run ksqlDB until the query has no lag, stop it, and migrate again";

template <class... Arguments>
Error unsound(fmt::format_string<Arguments...> format, Arguments&&... arguments) {
  return {ErrorCode::invalid_argument, fmt::format(format, std::forward<Arguments>(arguments)...)};
}

bool has_records(const std::vector<LogRange>& ranges) {
  return std::ranges::any_of(ranges, [](const LogRange& range) { return range.end > range.start; });
}

class HandoverPlanner {
 public:
  explicit HandoverPlanner(const Succession& succession)
      : succession_(succession),
        theirs_(succession.theirs),
        plan_(*succession.plan),
        session_(succession.session) {}

  Result<Handover> run() {
    TRY(find_starts());
    TRY(find_internal_topics());
    if (plan_.grouping) TRY(plan_aggregate());
    TRY(check_unread());
    for (size_t i = 0; i < plan_.inputs.size(); ++i) {
      if (plan_.inputs[i].source->table) TRY(plan_table(i));
    }
    for (size_t i = 0; i < plan_.joins.size(); ++i) {
      if (plan_.joins[i].method == PlanJoin::Method::streams) TRY(plan_stream_join(i));
    }
    if (out_.replays.empty() && !plan_.grouping) out_.report.emplace_back("It has no state.");
    return std::move(out_);
  }

 private:
  std::string their_topic(std::string_view name) const { return fmt::format("{}-{}", theirs_.group(), name); }

  Status find_starts() {
    Result<client::GroupOffsets> committed = client::committed_of(session_, theirs_.group());
    if (committed.code() != ErrorCode::group_id_not_found) {
      TRY_ASSIGN(out_.committed, std::move(committed));
    }
    std::erase_if(out_.committed, [](const auto& entry) { return entry.second.offset < 0; });
    bool may_have_run = false;
    if (out_.committed.empty() && plan_.sink) {
      TRY_ASSIGN(const std::vector<LogRange> results, ranges_of_topic(session_, plan_.sink->topic));
      may_have_run = std::ranges::any_of(results, [](const LogRange& range) { return range.end > 0; });
    }
    int64_t behind = 0;
    for (const PlanInput& input : plan_.inputs) {
      TRY_ASSIGN(const std::vector<LogRange> ranges, ranges_of_topic(session_, input.source->topic));
      if (ranges.empty()) return unsound("the topic '{}' does not exist", input.source->topic);
      // Other programs write the sink of INSERT INTO, too.
      if (may_have_run && (!theirs_.inserts || has_records(ranges))) return lost_offsets();
      for (const LogRange& range : ranges) {
        if (out_.starts.contains(range.where)) continue;
        TRY_ASSIGN(const int64_t start, start_in(range, input.source->table));
        out_.starts[range.where] = start;
        behind += std::max<int64_t>(range.end - start, 0);
      }
      input_ranges_.push_back(ranges);
    }
    out_.report.push_back(
        fmt::format("It continues where ksqlDB stopped, {} offset{} before the end of its inputs.", behind,
                    behind == 1 ? "" : "s"));
    return {};
  }

  Error lost_offsets() const {
    return unsound("the group {} has no offsets; they may have expired. {}", theirs_.group(), kCreateAgain);
  }

  // Kafka Streams commits nothing for a partition from which it has not read a record.
  Result<int64_t> start_in(const LogRange& range, bool table) {
    const auto committed = out_.committed.find(range.where);
    if (committed == out_.committed.end())
      return table || theirs_.from_beginning ? range.start : first_offset_since(range, theirs_.created_ms);
    const int64_t offset = committed->second.offset;
    if (offset > range.end) {
      TRY_ASSIGN(const auto written, client::offsets_at(session_, {{range.where, client::kLatest}}));
      if (offset > written.at(range.where).offset)
        return unsound("{} ends before offset {}, up to which ksqlDB has read. {}",
                       client::to_string(range.where), offset, kCreateAgain);
    }
    if (offset < range.start)
      out_.report.push_back(
          fmt::format("Warning: offsets {} to {} of {} were deleted before ksqlDB read them.", offset,
                      range.start - 1, client::to_string(range.where)));
    return std::max(offset, range.start);
  }

  /// The first record whose timestamp is at least `timestamp_ms`; its offset is -1 if there is none.
  Result<client::OffsetAt> first_record_since(const LogRange& range, int64_t timestamp_ms) {
    TRY_ASSIGN(const auto found,
               client::offsets_at(session_, {{range.where, std::max<int64_t>(timestamp_ms, 0)}}));
    const client::OffsetAt& first = found.at(range.where);
    if (first.error != ErrorCode::none) return first.error;
    return first;
  }

  Result<int64_t> first_offset_since(const LogRange& range, int64_t timestamp_ms) {
    TRY_ASSIGN(const client::OffsetAt first, first_record_since(range, timestamp_ms));
    return first.offset < 0 ? range.end : first.offset;
  }

  /// Lists ksqlDB's repartition topics, and those of their records that it has not processed.
  Status find_internal_topics() {
    TRY_ASSIGN(const client::ClusterView view, session_.metadata(std::nullopt));
    for (const auto& [name, topic] : view.topics()) {
      if (!name.starts_with(their_topic("")) || name.ends_with("-changelog")) continue;
      TRY_ASSIGN(const std::vector<LogRange> ranges, ranges_of_topic(session_, name));
      std::vector<LogRange>& unread = unread_[name];
      for (LogRange range : ranges) {
        if (out_.committed.contains(range.where))
          range.start = std::max(range.start, out_.committed[range.where].offset);
        TRY_ASSIGN(const auto first, PartitionReader(session_, range, succession_.stopped).next());
        if (first) unread.push_back(range);
      }
    }
    return {};
  }

  Status check_unread() {
    for (const auto& [topic, ranges] : unread_) {
      if (ranges.empty()) continue;
      if (!out_.aggregation || topic != their_topic(theirs_.aggregation->repartition) ||
          plan_.inputs[0].source->table || !out_.aggregation->has_rows() ||
          !aggregate_repartition(succession_))
        return unsound("ksqlDB has not processed all records of {}. {}", topic, kDrain);
      out_.unread = ranges;
      out_.report.emplace_back(
          "It first processes the records that are still in ksqlDB's repartition topic.");
    }
    return {};
  }

  Status plan_aggregate() {
    const Status taken = take_aggregate_changelog();
    if (taken) {
      out_.report.emplace_back("The aggregates come from ksqlDB's changelog.");
      if (plan_.keeps_rows)
        out_.report.emplace_back(
            "Warning: pull queries find a row only after its next update, because its results vary.");
      return {};
    }
    if (taken.code() != ErrorCode::invalid_argument) return taken;
    const std::string& reason = taken.error().message;
    out_.report.push_back(
        fmt::format("The aggregates are computed again from the input, because {}.", reason));
    if (plan_.inputs[0].source->table) return {};  // by the replay of its tables
    const streams::Windows& windows = plan_.grouping->windows;
    std::optional<int64_t> horizon_ms;
    if (windows.kind == streams::WindowKind::tumbling || windows.kind == streams::WindowKind::hopping)
      horizon_ms = std::max(windows.retention_ms, windows.size_ms + windows.grace_ms) + windows.size_ms;
    const Status replayed = plan_.joins.empty() ? replay_stream(0, horizon_ms, true)
                                                : unsound("the results of its join cannot be computed again");
    if (replayed.code() != ErrorCode::invalid_argument) return replayed;
    return unsound("{}, and {}. {}", reason, replayed.error().message, kCreateAgain);
  }

  Status take_aggregate_changelog() {
    if (!theirs_.aggregation) return unsound("its command has no plan");
    TRY_ASSIGN(
        ForeignAggregation aggregation,
        ForeignAggregation::make(*theirs_.aggregation, succession_.select, plan_, succession_.schemas));
    const std::string topic = their_topic(theirs_.aggregation->store + "-changelog");
    TRY_ASSIGN(std::vector<LogRange> ranges, ranges_of_topic(session_, topic));
    if (ranges.empty()) return unsound("the topic {} is missing", topic);
    // The changelog of windows is deleted from its start when they have expired.
    if (plan_.grouping->windows.kind == streams::WindowKind::none && is_truncated(ranges))
      return unsound("the start of {} was deleted", topic);
    out_.aggregation = std::move(aggregation);
    out_.aggregate_changelog = std::move(ranges);
    return {};
  }

  static bool is_truncated(const std::vector<LogRange>& ranges) {
    return std::ranges::any_of(ranges, [](const LogRange& range) { return range.start > 0; });
  }

  Status plan_table(size_t index) {
    const Source& table = *plan_.inputs[index].source;
    const auto same_topic = [&](const PlanInput& other) { return other.source->topic == table.topic; };
    std::vector<LogRange> changelog;
    // ksqlDB's copy must have all columns that the table has now.
    if (index < theirs_.inputs.size() && theirs_.inputs[index].topic == table.topic &&
        theirs_.inputs[index].columns.size() == table.columns.size() &&
        std::ranges::count_if(plan_.inputs, same_topic) == 1 &&
        std::ranges::none_of(table.columns, &Column::is_header)) {
      TRY_ASSIGN(changelog,
                 ranges_of_topic(session_, their_topic(theirs_.inputs[index].store + "-changelog")));
    }
    if (changelog.size() == input_ranges_[index].size() && !is_truncated(changelog)) {
      out_.replays.push_back({index, true, std::move(changelog)});
      out_.report.push_back(
          fmt::format("The rows of {} come from ksqlDB's changelog.", quote_name(table.name)));
      return {};
    }
    if (is_truncated(input_ranges_[index]))
      return unsound("no changelog of ksqlDB has the rows of {}, and the start of '{}' was deleted. {}",
                     quote_name(table.name), table.topic, kCreateAgain);
    add_replay(index);
    out_.report.push_back(
        fmt::format("The rows of {} are read again from its topic.", quote_name(table.name)));
    const auto is_behind = [&](const LogRange& range) {
      return out_.starts[range.where] > 0 && out_.starts[range.where] < range.end;
    };
    TRY_ASSIGN(const bool compacted, is_compacted(table.topic));
    if (compacted && std::ranges::any_of(input_ranges_[index], is_behind))
      out_.report.emplace_back(
          "Warning: if that topic was compacted since ksqlDB stopped, a changed row is missing until its "
          "update is read.");
    return {};
  }

  Status plan_stream_join(size_t index) {
    if (index > 0)
      return unsound("its join of streams keeps results of another join, which cannot be computed again. {}",
                     kCreateAgain);
    const ast::Within& within = plan_.joins[0].within;
    const int64_t horizon_ms = within.before_ms + within.after_ms + within.grace_ms.value_or(kDefaultGraceMs);
    for (const size_t side : {size_t{0}, size_t{1}}) {
      const Status replayed = replay_stream(side, horizon_ms, false);
      if (replayed.code() == ErrorCode::invalid_argument)
        return unsound("the windows of its join must be read again, but {}. {}", replayed.error().message,
                       kCreateAgain);
      TRY(replayed);
    }
    out_.report.emplace_back("The windows of the join are read again from its inputs.");
    return {};
  }

  /// State that is older than `horizon_ms` has expired. With `exact`, records that ksqlDB has not processed by the present
  /// statement must not count.
  Status replay_stream(size_t index, std::optional<int64_t> horizon_ms, bool exact) {
    const Source& stream = *plan_.inputs[index].source;
    TRY_ASSIGN(const bool compacted, is_compacted(stream.topic));
    if (compacted) return unsound("the topic '{}' is compacted", stream.topic);
    for (const LogRange& range : input_ranges_[index]) {
      const int64_t stop = out_.starts[range.where];
      if (stop == 0) continue;
      TRY_ASSIGN(const client::OffsetAt first, first_record_since(range, 0));
      const bool differs =
          exact && (theirs_.replaced || (!theirs_.from_beginning && first.timestamp < theirs_.created_ms));
      if (range.start == 0 && !differs) continue;
      // The brokers know only the timestamps of the records, not a TIMESTAMP column.
      if (horizon_ms && stream.timestamp_column.empty() && first.offset >= 0) {
        const int64_t known_ms = std::clamp(differs ? theirs_.defined_ms : 0, first.timestamp,
                                            std::max(first.timestamp, streams::kTimeMsMax));
        TRY_ASSIGN(const int64_t expired_at,
                   first_offset_since(range, std::min(known_ms, streams::kTimeMsMax) + *horizon_ms + 1));
        if (expired_at < stop) continue;
      }
      if (range.start > 0) return unsound("the start of {} was deleted", client::to_string(range.where));
      return unsound("{} has records from before the query was {}", client::to_string(range.where),
                     theirs_.replaced ? "replaced" : "created at the end of its input");
    }
    add_replay(index);
    return {};
  }

  /// A topic is read once, also if it is several inputs.
  void add_replay(size_t index) {
    Handover::Replay replay{index, false, input_ranges_[index]};
    for (LogRange& range : replay.ranges) range.end = out_.starts[range.where];
    const auto same = [&](const Handover::Replay& other) {
      return other.ranges[0].where == replay.ranges[0].where;
    };
    if (std::ranges::none_of(out_.replays, same)) out_.replays.push_back(std::move(replay));
  }

  Result<bool> is_compacted(const std::string& topic) {
    TRY_ASSIGN(const auto found, client::describe_configs(session_, {.topic = topic}, {"cleanup.policy"}));
    return found.configs.size() != 1 || found.configs[0].value.value_or("").contains("compact");
  }

  const Succession& succession_;
  const KsqldbQuery& theirs_;
  const QueryPlan& plan_;
  blocking::Session& session_;
  Handover out_;
  std::vector<std::vector<LogRange>> input_ranges_;      // for each input
  std::map<std::string, std::vector<LogRange>> unread_;  // by repartition topic of ksqlDB
};

}  // namespace

Result<Handover> plan_handover(const Succession& succession) {
  return HandoverPlanner(succession).run();
}

std::optional<size_t> aggregate_repartition(const Succession& succession) {
  return succession.topology->find_topic(
      fmt::format("{}-{}-repartition", succession.topology->application_id, result_store(*succession.plan)));
}

}  // namespace millrace::sql
