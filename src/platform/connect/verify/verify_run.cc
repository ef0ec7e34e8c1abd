#include "platform/connect/verify/verify_run.h"

#include "platform/connect/verify/complete_topics.h"

namespace millrace::connect {
namespace {

constexpr int kRepairRoundsMax = 3;
/// Bounds the memory of a round of repair. More differences need more rounds, which count only if nothing improves.
constexpr size_t kRepairBytesMax = 16 << 20;

}  // namespace

VerifyRun::VerifyRun(const WorkerParts& worker, const ConnectorConfig& config, blocking::Session& session,
                     const VerifyOptions& options, TaskSignals& signals,
                     const std::function<Status(const VerifyProgress&)>& report)
    : config_(config),
      session_(session),
      options_(options),
      context_(worker, config, 0, signals),
      pipeline_(context_, [this](const std::string&, const Error& error) { failure_ = error; }),
      report_(report) {
  // What a verifier stores is forgotten.
  context_.on_store = [](std::span<const SourceOffset>) { return Status(); };
  context_.on_reject = [this](const Record&, const Error& why) {
    result_.notes.insert(result_.notes.size() < 20 ? "A repair was rejected: " + why.message : "");
    return Status();
  };
  context_.on_commit_note = [](const client::TopicPartition&, int64_t, const std::string&) {
    return Status();
  };
  context_.on_match_record = [](const auto&...) { return RecordMatch::same; };
  context_.on_await_dead_letters = [] { return Status(); };
}

Result<VerifyResult> VerifyRun::run() {
  TRY(failure_);
  int64_t fewest = INT64_MAX;
  for (int rounds = 0;; ++rounds) {
    Comparison comparison({});
    TRY(compare(comparison));
    TRY(collect_differences(comparison));
    if (result_.counts.different < fewest && is_cut_short_) rounds = 0;
    fewest = std::min(fewest, result_.counts.different);
    if (!options_.repair || to_repair_.empty() || rounds == kRepairRoundsMax) break;
    TRY(spare_changed_keys());
    const int64_t before = result_.repaired;
    TRY(repair());
    if (rounds > 0) result_.repaired = before;  // a further attempt for the same keys
  }
  if (!config_.is_sink() && result_.is_equal())
    TRY(CompleteTopics(context_.worker().offsets, session_).confirm(compared_starts_));
  result_.notes.erase("");
  return std::move(result_);
}

void VerifyRun::begin(std::string phase, int64_t total) {
  progress_ = {std::move(phase), 0, total};
  began_ms_ = context_.mono_ms();
  reported_ms_ = 0;
}

Status VerifyRun::advance(int64_t rows) {
  constexpr int64_t kRowsPerLook = 64, kReportMs = 1'000;
  progress_.done += rows;
  if (rows == 1 && progress_.done % kRowsPerLook != 0 && options_.rows_per_second == 0) return {};
  while (true) {
    if (context_.stopping()) return Error(ErrorCode::cancelled, "the verification was cancelled");
    const int64_t now_ms = context_.mono_ms();
    if (now_ms - reported_ms_ >= kReportMs) {
      reported_ms_ = now_ms;
      TRY(report_(progress_));
    }
    const int64_t due_ms =
        began_ms_ + (options_.rows_per_second == 0 ? 0 : progress_.done * 1000 / options_.rows_per_second);
    if (due_ms <= now_ms) return {};
    context_.sleep(std::min(due_ms - now_ms, kReportMs));
  }
}

Status VerifyRun::await(const std::function<Result<std::string>()>& obstacle) {
  begin("waiting for the connector to catch up");
  while (true) {
    TRY_ASSIGN(const std::string reason, obstacle());
    if (reason.empty()) return {};
    if (context_.mono_ms() - began_ms_ >= options_.wait_ms)
      return Error(
          ErrorCode::timed_out,
          fmt::format("the connector has not caught up within {} s: {}. See `millrace connect status {}`, or "
                      "raise --wait",
                      options_.wait_ms / 1000, reason, config_.name));
    TRY(advance(0));
    context_.sleep(100);
  }
}

Result<TopicOffsets> VerifyRun::bounds_of(const std::optional<std::vector<std::string>>& topics,
                                          int64_t which, bool with_open_transactions) {
  return topic_bounds(session_, topics, which, reads_committed_ && !with_open_transactions);
}

Status VerifyRun::read(TopicOffsets& next, const TopicOffsets& ends, const VisitRecord& visit) {
  int64_t total = 0;
  for (const auto& [where, end] : ends) total += std::max<int64_t>(0, end - next[where]);
  if (total == 0) return {};
  begin("reading the topics", total);
  const auto visit_and_count = [&](const client::TopicPartition& where,
                                   const client::FetchedRecord& record) -> Status {
    TRY(visit(where, record));
    return advance(1);
  };
  return read_topics(session_, next, ends, reads_committed_, visit_and_count, [this] { return advance(0); });
}

Status VerifyRun::add_records(Comparison& comparison, const TopicOffsets& ends, const TopicOffsets& settled) {
  const client::TopicPartition* known = nullptr;
  RecordPlace place;
  int64_t first_recent = 0;
  const VisitRow add = [&](const ComparableRow& row) {
    if (std::set<std::string, std::less<>>& tables = tables_of_topics_[known->topic];
        !tables.contains(row.table))
      tables.emplace(row.table);
    RecordPlace own = place;
    if (!overtaken_.empty() && overtaken_.contains(key_of(row))) own.is_recent = false;
    return comparison.add_record(row, own);
  };
  return read(next_, ends, [&](const client::TopicPartition& where, const client::FetchedRecord& record) {
    if (known == nullptr || *known != where) {
      const auto entry = numbers_.try_emplace(where, static_cast<int32_t>(numbers_.size())).first;
      known = &entry->first;
      place.partition = entry->second;
      first_recent = settled.contains(where) ? settled.at(where) : 0;
    }
    place = {place.partition, record.offset, record.timestamp_ms, record.offset >= first_recent};
    return describe(where, record, add);
  });
}

Status VerifyRun::add_remaining_records(Comparison& comparison, const TopicOffsets& settled) {
  for (int pass = 0; pass < 2; ++pass) {
    TRY_ASSIGN(const TopicOffsets ends, bounds_of(topics_, client::kLatest));
    TRY(add_records(comparison, ends, settled));
  }
  return {};
}

Status VerifyRun::note_expired_topics(Comparison& comparison) {
  TRY_ASSIGN(const TopicOffsets starts, bounds_of(topics_, client::kEarliest));
  TRY_ASSIGN(const std::set<std::string> doubtful,
             CompleteTopics(context_.worker().offsets, session_).find_doubtful(starts));
  for (const std::string& topic : doubtful) {
    result_.is_incomplete = true;
    result_.notes.insert(
        fmt::format("Retention has deleted the first records of {}, so the copy may lack their rows. Verify "
                    "its source first.",
                    topic));
    comparison.set_expired(topic);
    for (const std::string& table : tables_of_topics_[topic]) comparison.set_expired(table);
  }
  return {};
}

Status VerifyRun::read_latest_records(bool (*is_wanted)(const Difference&), const VisitRecord& visit) {
  std::set<std::pair<int32_t, int64_t>> places;
  for (const auto& [key, difference] : to_repair_) {
    if (!difference.record || !is_wanted(difference)) continue;
    places.emplace(difference.record->partition, difference.record->offset);
    for (const RecordPlace& place : difference.earlier) places.emplace(place.partition, place.offset);
  }
  TopicOffsets from, to;
  for (const auto& [where, number] : numbers_) {
    const auto first = places.lower_bound({number, 0}), last = places.lower_bound({number + 1, 0});
    if (first == last) continue;
    from[where] = first->second;
    to[where] = std::prev(last)->second + 1;
  }
  return read(from, to, [&](const client::TopicPartition& where, const client::FetchedRecord& record) {
    return places.contains({numbers_.at(where), record.offset}) ? visit(where, record) : Status();
  });
}

Status VerifyRun::spare_changed_keys(std::map<TableAndKey, uint32_t> written) {
  const auto interrupted = std::tuple(progress_, began_ms_);
  TRY_ASSIGN(const TopicOffsets ends, bounds_of(topics_, client::kLatest, true));
  TRY(read(next_, ends, [&](const client::TopicPartition& where, const client::FetchedRecord& record) {
    return describe(where, record, [&](const ComparableRow& row) {
      const TableAndKey key = key_of(row);
      to_repair_.erase(key);
      if (const auto own = written.extract(key)) {
        overtaken_.erase(key);
        if (own.mapped() != crc32c(record.value.value_or(ByteView()))) overtaken_.insert(key);
      }
      return Status();
    });
  }));
  std::tie(progress_, began_ms_) = interrupted;
  return {};
}

Status VerifyRun::unless_invalid(const Status& status) {
  if (status.code() != ErrorCode::invalid_record) return status;
  result_.is_incomplete = true;
  if (!std::exchange(has_invalid_records_, true))
    result_.notes.insert("Records that cannot be converted were left out; the first: " +
                         status.error().message);
  return {};
}

void VerifyRun::take_notes(Verifier& verifier) {
  result_.notes.merge(verifier.notes);
  result_.is_incomplete = result_.is_incomplete || verifier.is_incomplete;
  respelt_columns_ = std::move(verifier.respelt_columns);
}

Status VerifyRun::collect_differences(Comparison& comparison) {
  constexpr size_t kDifferenceBytes = 300;
  begin("comparing");
  result_.differences.clear();
  to_repair_.clear();
  size_t bytes = 0;
  int64_t undecided = 0;
  const auto keep = [&](Difference difference) {
    const std::set<std::string>& respelt = respelt_columns_[difference.table];
    const auto is_respelt = [&](const std::string& column) { return respelt.contains(column); };
    if (difference.kind == Difference::Kind::values && std::ranges::all_of(difference.columns, is_respelt)) {
      ++undecided;
      result_.is_incomplete = true;
      result_.notes.insert(
          fmt::format("Some values in the column {} of {} could not be compared, because of its type.",
                      difference.columns.front(), difference.table));
      return Status();
    }
    if (result_.differences.size() < VerifyResult::kListedMax) result_.differences.push_back(difference);
    if (!options_.repair || !can_repair(difference) || bytes >= kRepairBytesMax) return Status();
    bytes += kDifferenceBytes + 2 * difference.key.size();
    difference.columns = {};
    if (!config_.is_sink()) difference.earlier = {};
    bytes += difference.earlier.size() * sizeof(RecordPlace);
    to_repair_.emplace(TableAndKey(difference.table, difference.key), difference);
    return Status();
  };
  TRY_ASSIGN(result_.counts, comparison.finish(keep, [this] { return advance(0); }));
  result_.counts.different -= undecided;
  is_cut_short_ = bytes >= kRepairBytesMax;
  std::ranges::sort(result_.differences, {}, [](const Difference& d) {
    return std::tuple(std::string_view(d.table), d.key.size(), std::string_view(d.key));
  });
  return {};
}

}  // namespace millrace::connect
