#include "platform/connect/verify/verification.h"

#include "base/text.h"
#include "client/admin/group_description.h"
#include "client/admin/records.h"
#include "platform/blocking/consumer.h"
#include "platform/connect/store/sink_checkpoints.h"
#include "platform/connect/task/log_writer.h"
#include "platform/connect/task/pipeline.h"
#include "platform/connect/task/run.h"

namespace millrace::connect {
namespace {

using TopicOffsets = blocking::Consumer::Offsets;
using TableAndKey = std::pair<std::string, std::string>;

constexpr int kRepairRoundsMax = 3;
/// Bounds the memory of a round of repair. More differences need more rounds, which count only if nothing improves.
constexpr size_t kRepairBytesMax = 16 << 20;
constexpr size_t kBatchBytesMax = 4 << 20;  // of the records that a repair writes at once

/// What the comparisons of sources and of sinks share.
class VerifyRun {
 public:
  VerifyRun(const WorkerParts& worker, const ConnectorConfig& config, blocking::Session& session,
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
    context_.on_is_other_history = [](const auto&...) { return false; };
    context_.on_await_dead_letters = [] { return Status(); };
  }
  virtual ~VerifyRun() = default;

  Result<VerifyResult> run() {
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

 protected:
  using VisitRecord = std::function<Status(const client::TopicPartition&, const client::FetchedRecord&)>;

  virtual Status compare(Comparison& comparison) = 0;
  /// Sends the keys of `to_repair_` again.
  virtual Status repair() = 0;
  virtual bool can_repair(const Difference& difference) const = 0;
  /// A record that the connector would skip gives no row.
  virtual Status describe(const client::TopicPartition& where, const client::FetchedRecord& record,
                          const VisitRow& visit) = 0;

  void begin(std::string phase, int64_t total = 0) {
    progress_ = {std::move(phase), 0, total};
    began_ms_ = context_.mono_ms();
    reported_ms_ = 0;
  }

  /// Counts rows, and keeps the rate.
  Status advance(int64_t rows) {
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

  /// Polls `obstacle` until it is empty.
  Status await(const std::function<Result<std::string>()>& obstacle) {
    begin("waiting for the connector to catch up");
    while (true) {
      TRY_ASSIGN(const std::string reason, obstacle());
      if (reason.empty()) return {};
      if (context_.mono_ms() - began_ms_ >= options_.wait_ms)
        return Error(
            ErrorCode::timed_out,
            fmt::format(
                "the connector has not caught up within {} s: {}. See `millrace connect status {}`, or "
                "raise --wait",
                options_.wait_ms / 1000, reason, config_.name));
      TRY(advance(0));
      context_.sleep(100);
    }
  }

  /// Topics that do not exist have no partitions.
  Result<TopicOffsets> bounds_of(const std::optional<std::vector<std::string>>& topics, int64_t which,
                                 bool with_open_transactions = false) {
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

  /// Visits the records from `next` up to `ends`, and moves `next` there.
  Status read(TopicOffsets& next, const TopicOffsets& ends, const VisitRecord& visit) {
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

  /// Adds the records up to `ends`. Those from `settled` on are recent.
  Status add_records(Comparison& comparison, const TopicOffsets& ends, const TopicOffsets& settled) {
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

  /// Reads the topics to their ends. Compaction may meanwhile remove a record for the sake of a newer one, so the
  /// newer ones are read, too.
  Status add_remaining_records(Comparison& comparison, const TopicOffsets& settled) {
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

  /// Visits the latest records of the keys in `to_repair_` that `is_wanted`, and their Difference::earlier.
  Status read_latest_records(bool (*is_wanted)(const Difference&), const VisitRecord& visit) {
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

  static TableAndKey key_of(const ComparableRow& row) { return {std::string(row.table), row.key}; }

  /// Removes from `to_repair_` the keys that have got a record since they were compared, because the pipeline itself
  /// is sending a newer version of them. `written` has the checksums of the records that a repair has just written.
  Status spare_changed_keys(std::map<TableAndKey, uint32_t> written = {}) {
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

  Status unless_invalid(const Status& status) {
    if (status.code() != ErrorCode::invalid_record) return status;
    if (!std::exchange(has_invalid_records_, true))
      result_.notes.insert("Records that cannot be converted were left out; the first: " +
                           status.error().message);
    return {};
  }

  const ConnectorConfig& config_;
  blocking::Session& session_;
  const VerifyOptions& options_;
  Status failure_;
  TaskContext context_;
  Pipeline pipeline_;
  serde::Arena arena_;
  bool reads_committed_ = true;
  std::vector<std::string> topics_;
  TopicOffsets next_;  // how far the topics have been read
  VerifyProgress progress_;
  VerifyResult result_;
  std::map<TableAndKey, Difference> to_repair_;

 private:
  Status collect_differences(Comparison& comparison) {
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

  const std::function<Status(const VerifyProgress&)>& report_;
  std::map<client::TopicPartition, int32_t> numbers_;  // for RecordPlace::partition
  std::map<std::string, std::set<std::string, std::less<>>> tables_of_topics_;
  /// Keys whose repair was written after a newer change. Further changes are no excuse if they differ.
  std::set<TableAndKey> overtaken_;
  int64_t began_ms_ = 0;
  int64_t reported_ms_ = 0;
  bool is_cut_short_ = false;
  bool has_invalid_records_ = false;
};

/// The columns and types of a key. Widths do not count, because a widened column keeps its keys.
std::string key_form(Datum key) {
  const serde::Value value = key.value.content();
  const serde::Schema* schema = key.schema != nullptr ? &key.schema->non_null() : nullptr;
  std::string form;
  if (value.kind() == serde::Kind::record && schema != nullptr) {
    for (size_t i = 0; const serde::Field& field : schema->fields)
      form += fmt::format("{}({})", field.name, key_form({.schema = field.schema, .value = value[i++]}));
  } else if (value.kind() == serde::Kind::map) {
    for (size_t i = 0; i < value.items().size(); i += 2)
      form += fmt::format("{}({})", value[i].kind() == serde::Kind::string ? value[i].as_string() : "",
                          key_form({.value = value[i + 1]}));
  } else {
    form = std::to_string(static_cast<int>(value.kind()));
    if (schema != nullptr)
      form += fmt::format(" {} {} {}", schema->name, static_cast<int>(schema->logical),
                          schema->scale.value_or(0));
  }
  return form;
}

/// The same for keys that a usual collation takes as equal, and for some that it does not: all letters of the other
/// alphabets below U+0800 become one.
std::string folded_key(std::string_view key) {
  constexpr uint32_t kFirstLatin = 0xC0, kFirstMark = 0x300, kLastMark = 0x36F;
  constexpr std::string_view kBaseLetters =
      "aaaaaaaceeeeiiiidnooooo#ouuuuy#saaaaaaaceeeeiiiidnooooo#ouuuuy#yaaaaaaccccccccddddeeeeeeeeeegggg"
      "gggghhhhiiiiiiiiiiiijjkk#llllllllllnnnnnn###oooooooorrrrrrssssssssttttttuuuuuuuuuuuuwwyyyzzzzzzs";
  const std::string lower = lower_case(key);
  std::string folded;
  for (size_t i = 0; i < lower.size(); ++i) {
    const auto byte = static_cast<uint8_t>(lower[i]);
    char letter = lower[i];
    if (byte >> 5 == 0b110 && i + 1 < lower.size()) {
      const uint32_t code = (byte & 0x1Fu) << 6 | (static_cast<uint8_t>(lower[++i]) & 0x3Fu);
      if (code >= kFirstMark && code <= kLastMark) continue;
      letter = code - kFirstLatin < kBaseLetters.size() ? kBaseLetters[code - kFirstLatin] : '#';
    }
    // A sharp s equals one s in some collations, and two in others.
    if (letter != ' ' && !(letter == 's' && folded.ends_with('s'))) folded += letter;
  }
  return folded;
}

/// Copies of the records that a repair is about to write.
class HeldRecords {
 public:
  void add(TableAndKey key, client::RecordView record) {
    record.topic = as_text(*copy(as_bytes(record.topic)));
    record.key = copy(record.key);
    record.value = copy(record.value);
    std::vector<record::Header>& headers = headers_.emplace_back();
    for (const record::Header& header : record.headers)
      headers.push_back({*copy(header.key), copy(header.value)});
    record.headers = headers;
    records.emplace_back(std::move(key), record);
  }
  bool is_full() const { return bytes_ >= kBatchBytesMax; }
  void clear() {
    records.clear();
    headers_.clear();
    arena_.reset();
    bytes_ = 0;
  }

  std::vector<std::pair<TableAndKey, client::RecordView>> records;

 private:
  record::OptionalBytes copy(record::OptionalBytes part) {
    if (!part) return part;
    bytes_ += part->size();
    return arena_.bytes(*part).as_bytes();
  }

  serde::Arena arena_;
  std::deque<std::vector<record::Header>> headers_;
  size_t bytes_ = 0;
};

class SourceVerifyRun final : public VerifyRun {
 public:
  using VerifyRun::VerifyRun;

 private:
  using VisitScanned = std::function<Status(const client::RecordView&, const ComparableRow&)>;

  Status compare(Comparison& comparison) override {
    // The scan tells which topics matter, but their ends must be known before it begins.
    TRY_ASSIGN(const TopicOffsets settled, bounds_of(std::nullopt, client::kLatest));
    std::set<std::string, std::less<>> topics;
    TRY(scan([&](const client::RecordView& record, const ComparableRow& row) {
      if (row.kind != ComparableRow::Kind::without_key && !topics.contains(record.topic))
        topics.emplace(record.topic);
      return comparison.add_table_row(row);
    }));
    for (const std::string& topic : verifier_->topics()) {
      const Pipeline::Route route = pipeline_.route(topic);
      topics.insert(route.topic);
      sends_tombstones_ = sends_tombstones_ && route.keeps_tombstones;
    }
    note_other_topics(topics);
    for (const std::string& topic : verifier_->topics_with_other_keys)
      comparison.set_shared(pipeline_.route(topic).topic);
    comparison.require_all_columns();
    topics_.assign(topics.begin(), topics.end());

    ConnectorOffsets offsets = context_.worker().offsets_of(config_, session_);
    TaskContext stored(context_.worker(), config_, 0, context_.signals());
    const auto find_obstacle = [&]() -> Result<std::string> {
      TRY_ASSIGN(stored.offsets, offsets.read());
      return verifier_->awaited(stored);
    };
    TRY(await(find_obstacle));
    for (const std::string& topic : topics_) {
      if (!options_.shared_topics.contains(topic)) continue;
      comparison.set_shared(topic);
      result_.notes.insert(
          fmt::format("Another connector writes to {}, so extra keys were not looked for.", topic));
    }
    next_.clear();
    TRY(add_remaining_records(comparison, settled));
    result_.notes.merge(verifier_->notes);
    return {};
  }

  void note_other_topics(const std::set<std::string, std::less<>>& compared) {
    std::vector<std::string> others;
    std::ranges::set_difference(options_.own_topics, compared, std::back_inserter(others));
    if (!others.empty())
      result_.notes.insert(fmt::format("These topics of the connector belong to no compared table: {}.",
                                       fmt::join(others, ", ")));
  }

  /// Each row passes the transforms and the converters, and is then read as the records of the topic are.
  Status scan(const VisitScanned& visit, const std::function<Status()>& after_batch = {}) {
    verifier_.reset();
    TRY_ASSIGN(verifier_,
               config_.connector.plugin->make_source_verifier(config_.connector.options(), context_));
    begin("reading the tables");
    client::TopicPartition where;
    client::RecordView view{};
    const VisitRow visit_row = [&](const ComparableRow& row) { return visit(view, row); };
    for (bool has_more = true; has_more;) {
      SourceBatch batch;
      TRY_ASSIGN(has_more, verifier_->scan(batch));
      for (Record& record : batch.records) {
        const Result<bool> kept = pipeline_.write(record, batch.arena, view);
        if (!kept.ok()) TRY(unless_invalid(kept.error()));
        if (!kept.ok() || !*kept) continue;
        where.topic = view.topic;
        TRY(describe(where, {.key = view.key, .value = view.value, .headers = {}}, visit_row));
      }
      if (after_batch) TRY(after_batch());
      if (batch.lag) progress_.total = progress_.done + std::ssize(batch.records) + *batch.lag;
      TRY(advance(std::ssize(batch.records)));
    }
    return {};
  }

  Status describe(const client::TopicPartition& where, const client::FetchedRecord& fetched,
                  const VisitRow& visit) override {
    arena_.reset();
    described_ = {};
    const Status converted = pipeline_.convert(where, fetched, arena_, described_);
    return unless_invalid(converted.ok() ? verifier_->describe(described_, visit) : converted);
  }

  bool can_repair(const Difference& difference) const override {
    return difference.kind != Difference::Kind::duplicate;
  }

  Status repair() override {
    LogWriter writer(context_, session_, [this](const std::string& topic) {
      return context_.worker().config.creates_topics ? std::optional(config_.topic_rules.topic(topic))
                                                     : std::nullopt;
    });
    // Another spelling or type of a key can be the same row in a copy, which a tombstone would then delete.
    std::set<TableAndKey> live_forms;
    std::map<TableAndKey, bool> has_live_twin;  // by the folded key
    for (const auto& [key, difference] : to_repair_) {
      if (is_extra(difference)) has_live_twin[{key.first, folded_key(key.second)}] = false;
    }
    const auto collect_row = [&](const client::RecordView& record, const ComparableRow& row) {
      if (!has_live_twin.empty()) {
        live_forms.emplace(row.table, key_form(described_.key));
        const auto twin = has_live_twin.find({std::string(row.table), folded_key(row.key)});
        if (twin != has_live_twin.end()) twin->second = true;
      }
      // A row that has come into the table since the comparison is sent as a row, and not deleted.
      if (const auto wanted = to_repair_.find(key_of(row)); wanted != to_repair_.end()) {
        wanted->second.kind = Difference::Kind::values;
        rows_.add(wanted->first, record);
      }
      return Status();
    };
    TRY(scan(collect_row, [&] { return rows_.is_full() ? send(rows_, writer) : Status(); }));

    HeldRecords tombstones;
    const auto collect_tombstone = [&](const client::TopicPartition& where,
                                       const client::FetchedRecord& record) {
      return describe(where, record, [&](const ComparableRow& row) {
        const auto first_form = live_forms.lower_bound({where.topic, ""});
        const bool has_rows = first_form != live_forms.end() && first_form->first == where.topic;
        if (!record.key) {
          result_.notes.insert("Records without a key cannot be deleted by a tombstone.");
        } else if (!sends_tombstones_) {
          result_.notes.insert(
              "Extra keys were not deleted, because a transform of the connector drops tombstones.");
        } else if (has_live_twin[{where.topic, folded_key(row.key)}] ||
                   (has_rows && !live_forms.contains({where.topic, key_form(described_.key)}))) {
          result_.notes.insert(fmt::format(
              "Some extra keys of {} were not deleted. They have other columns, types or spellings than the "
              "table's present keys, so their tombstones could delete live rows in a copy. To get rid of "
              "them, "
              "read the table into a new topic.",
              where.topic));
        } else {
          tombstones.add(key_of(row),
                         {.topic = where.topic, .partition = where.partition, .key = record.key});
        }
        return Status();
      });
    };
    TRY(read_latest_records(is_extra, collect_tombstone));
    TRY(send(tombstones, writer));
    return send(rows_, writer);
  }

  static bool is_extra(const Difference& difference) {
    return difference.kind == Difference::Kind::only_in_topic;
  }

  Status send(HeldRecords& held, LogWriter& writer) {
    if (held.records.empty()) return {};
    TRY(spare_changed_keys());
    std::map<TableAndKey, uint32_t> written;
    for (const auto& [key, record] : held.records) {
      if (!to_repair_.contains(key)) continue;
      TRY(writer.add(record));
      written[key] = crc32c(record.value.value_or(ByteView()));
    }
    TRY(writer.flush());
    held.clear();
    result_.repaired += std::ssize(written);
    return spare_changed_keys(std::move(written));
  }

  std::unique_ptr<SourceVerifier> verifier_;
  Record described_;  // valid while describe() visits its row
  HeldRecords rows_;
  bool sends_tombstones_ = true;
};

class SinkVerifyRun final : public VerifyRun {
 public:
  using VerifyRun::VerifyRun;

 private:
  Status compare(Comparison& comparison) override {
    reads_committed_ = config_.client_options().text("isolation.level") == "read_committed";
    TRY_ASSIGN(topics_, topics_of_sink(context_.worker().config, config_, session_));
    TRY_ASSIGN(const TopicOffsets ends, bounds_of(topics_, client::kLatest));
    TopicOffsets settled;
    const auto find_obstacle = [&]() -> Result<std::string> {
      TRY_ASSIGN(client::GroupOffsets committed, client::committed_of(session_, config_.consumer_group()));
      int64_t lag = 0;
      for (const auto& [where, end] : ends) {
        settled[where] = std::clamp<int64_t>(committed[where].offset, 0, end);
        lag += end - settled[where];
      }
      return lag == 0 ? "" : fmt::format("it is {} records behind", lag);
    };
    TRY(await(find_obstacle));

    verifier_.reset();
    TRY_ASSIGN(verifier_,
               config_.connector.plugin->make_sink_verifier(config_.connector.options(), context_));
    next_.clear();
    histories_.clear();
    TRY(add_records(comparison, settled, settled));
    const int64_t records = progress_.done;
    begin("reading the tables", records);
    const VisitRow add = [&](const ComparableRow& row) -> Status {
      TRY(advance(1));
      return comparison.add_table_row(row);
    };
    TRY(verifier_->scan(add));
    TRY(add_remaining_records(comparison, settled));
    result_.notes.merge(verifier_->notes);
    return {};
  }

  /// False if the task would not get the record.
  Result<bool> convert(const client::TopicPartition& where, const client::FetchedRecord& fetched,
                       Record& record) {
    const Result<bool> kept = pipeline_.read(where, fetched, arena_, record);
    if (!kept.ok()) TRY(unless_invalid(kept.error()));
    if (!histories_.contains(where.topic))
      histories_[where.topic] =
          SinkCheckpoints(context_.worker().offsets, config_.name, config_.consumer_group())
              .known_history(where.topic);
    record.origin.history = &histories_[where.topic];
    return kept.ok() && *kept;
  }

  Status describe(const client::TopicPartition& where, const client::FetchedRecord& fetched,
                  const VisitRow& visit) override {
    arena_.reset();
    Record record;
    TRY_ASSIGN(const bool kept, convert(where, fetched, record));
    return kept ? unless_invalid(verifier_->describe(record, visit)) : Status();
  }

  bool can_repair(const Difference& difference) const override { return difference.record.has_value(); }

  Status repair() override {
    // Records refer to where they were read, so that is copied.
    std::deque<std::pair<client::TopicPartition, client::FetchedRecord>> origins;
    std::vector<Record> records;
    size_t bytes = 0;
    const auto send = [&] {
      Status sent = verifier_->repair(records);
      records.clear();
      origins.clear();
      arena_.reset();
      bytes = 0;
      return sent;
    };
    const auto copy = [&](record::OptionalBytes part) -> record::OptionalBytes {
      bytes += sizeof(Record) + (part ? part->size() : 0);
      return part ? record::OptionalBytes(arena_.bytes(*part).as_bytes()) : part;
    };
    arena_.reset();
    const VisitRecord collect = [&](const client::TopicPartition& where,
                                    const client::FetchedRecord& fetched) -> Status {
      auto& [own_where, own] = origins.emplace_back(where, fetched);
      own.key = copy(fetched.key);
      own.value = copy(fetched.value);
      TRY_ASSIGN(const bool kept, convert(own_where, own, records.emplace_back()));
      if (!kept) records.pop_back();
      // Headers refer to the fetched batch, which may end with this record.
      return bytes >= kBatchBytesMax || !fetched.headers.empty() ? send() : Status();
    };
    TRY(read_latest_records([](const Difference&) { return true; }, collect));
    result_.repaired += std::ssize(to_repair_);
    return send();
  }

  std::unique_ptr<SinkVerifier> verifier_;
  std::map<std::string, TopicHistory> histories_;
};

}  // namespace

Status check_verifiable(const ConnectorConfig& config) {
  for (const TransformStep& step : config.transforms) {
    if (step.transform.plugin->info.class_name.ends_with(".EventRouter"))
      return Error(
          ErrorCode::invalid_argument,
          "The records of an outbox are events, and no copy of its table, so they cannot be verified.");
  }
  const ConnectorPlugin& plugin = *config.connector.plugin;
  if (plugin.make_source_verifier || plugin.make_sink_verifier) return {};
  return Error(
      ErrorCode::invalid_argument,
      "Only change data capture, the JDBC source, the JDBC sink and the Iceberg sink can be verified.");
}

Result<VerifyResult> verify(const WorkerParts& worker, const ConnectorConfig& config,
                            blocking::Session& session, const VerifyOptions& options, TaskSignals& signals,
                            const std::function<Status(const VerifyProgress&)>& report) {
  TRY(check_verifiable(config));
  if (config.is_sink()) return SinkVerifyRun(worker, config, session, options, signals, report).run();
  return SourceVerifyRun(worker, config, session, options, signals, report).run();
}

}  // namespace millrace::connect
