#include "platform/connect/verify/verify_run.h"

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
  // A verifier gets no stored offsets, and what it stores is forgotten.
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
  TopicOffsets bounds;
  if (topics && topics->empty()) return bounds;
  TRY_ASSIGN(const client::ClusterView view, session_.metadata(topics));
  for (const auto& [name, topic] : view.topics()) {
    if (topic.internal || (topics && std::ranges::count(*topics, name) == 0)) continue;
    for (const client::PartitionInfo& partition : topic.partitions) bounds[{name, partition.id}] = which;
  }
  TRY_ASSIGN(const client::PartitionOffsets found,
             client::offsets_at(session_, bounds, reads_committed_ && !with_open_transactions));
  for (const auto& [where, at] : found) {
    if (at.error != ErrorCode::none && topics)
      return Error(at.error, "cannot read the offsets of " + to_string(where));
    bounds[where] = at.error == ErrorCode::none ? at.offset : 0;
  }
  return bounds;
}

Status VerifyRun::read(TopicOffsets& next, const TopicOffsets& ends, const VisitRecord& visit) {
  constexpr size_t kPollRecords = 1024;
  constexpr int64_t kPollMs = 200;
  TopicOffsets open;
  int64_t total = 0;
  for (const auto& [where, end] : ends) {
    if (next[where] >= end) continue;
    open[where] = next[where];
    total += end - next[where];
  }
  if (open.empty()) return {};
  begin("reading the topics", total);
  blocking::Consumer consumer(session_, {.fetch_wait_ms = 50,
                                         .fetch_bytes_max = 2 << 20,
                                         .buffered_bytes_max = 4 << 20,
                                         .read_committed = reads_committed_,
                                         .start = client::StartAt::beginning});
  consumer.assign(open);
  while (!open.empty()) {
    TRY_ASSIGN(const std::vector<client::FetchedBatch> batches, consumer.poll(kPollMs, kPollRecords));
    for (const client::FetchedBatch& batch : batches) {
      const int64_t end = ends.at(batch.where);
      for (const client::FetchedRecord& record : batch.records) {
        if (record.offset >= end) break;
        TRY(visit(batch.where, record));
        TRY(advance(1));
      }
    }
    TRY(advance(0));
    for (const auto& [where, position] : consumer.positions()) {
      if (position < ends.at(where) || open.erase(where) == 0) continue;
      next[where] = ends.at(where);
      consumer.pause({where});
    }
  }
  return {};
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
  TRY_ASSIGN(const TopicOffsets starts, bounds_of(topics_, client::kEarliest));
  for (const auto& [where, start] : starts) {
    if (start == 0) continue;
    comparison.set_expired(where.topic);
    for (const std::string& table : tables_of_topics_[where.topic]) comparison.set_expired(table);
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
  if (!std::exchange(has_invalid_records_, true))
    result_.notes.insert("Records that cannot be converted were left out; the first: " +
                         status.error().message);
  return {};
}

Status VerifyRun::collect_differences(Comparison& comparison) {
  constexpr size_t kDifferenceBytes = 300;
  begin("comparing");
  result_.differences.clear();
  to_repair_.clear();
  size_t bytes = 0;
  const auto keep = [&](Difference difference) {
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
  is_cut_short_ = bytes >= kRepairBytesMax;
  std::ranges::sort(result_.differences, {}, [](const Difference& d) {
    return std::tuple(std::string_view(d.table), d.key.size(), std::string_view(d.key));
  });
  return {};
}

}  // namespace millrace::connect
