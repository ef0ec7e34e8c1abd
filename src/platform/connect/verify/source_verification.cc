// Compares the tables of a source with its topics, and sends the rows that differ again.
#include "base/strings/text.h"
#include "platform/connect/task/log_writer.h"
#include "platform/connect/verify/verify_run.h"

namespace millrace::connect {
namespace {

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
  bool is_full() const { return bytes_ >= kRepairBatchBytesMax; }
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
    ConnectorOffsets offsets = context_.worker().offsets_of(config_, session_);
    TRY_ASSIGN(context_.offsets, offsets.read());
    std::erase_if(context_.offsets, [](const auto& offset) { return !offset.first.contains(kFormatMember); });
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
    TRY_ASSIGN(compared_starts_, bounds_of(topics_, client::kEarliest));
    // Rows of the other sources may have been lost.
    std::erase_if(compared_starts_,
                  [&](const auto& start) { return options_.shared_topics.contains(start.first.topic); });
    TRY(add_remaining_records(comparison, settled));
    take_notes(*verifier_);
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
    for (const std::string& topic : verifier_->topics()) pipeline_.route(topic);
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
    HeldRecords rows;
    const auto collect_row = [&](const client::RecordView& record, const ComparableRow& row) {
      if (!has_live_twin.empty()) {
        live_forms.emplace(row.table, key_form(described_.key));
        const auto twin = has_live_twin.find({std::string(row.table), folded_key(row.key)});
        if (twin != has_live_twin.end()) twin->second = true;
      }
      // A row that has come into the table since the comparison is sent as a row, and not deleted.
      if (const auto wanted = to_repair_.find(key_of(row)); wanted != to_repair_.end()) {
        wanted->second.kind = Difference::Kind::values;
        rows.add(wanted->first, record);
      }
      return Status();
    };
    TRY(scan(collect_row, [&] { return rows.is_full() ? send(rows, writer) : Status(); }));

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
              "them, read the table into a new topic.",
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
    return send(rows, writer);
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
  bool sends_tombstones_ = true;
};

}  // namespace

Result<VerifyResult> verify_source(const WorkerParts& worker, const ConnectorConfig& config,
                                   blocking::Session& session, const VerifyOptions& options,
                                   TaskSignals& signals,
                                   const std::function<Status(const VerifyProgress&)>& report) {
  return SourceVerifyRun(worker, config, session, options, signals, report).run();
}

}  // namespace millrace::connect
