// Compares the topics of a sink with its tables, and writes the records that differ again.
#include "client/admin/groups/group_description.h"
#include "platform/connect/store/sink_checkpoints.h"
#include "platform/connect/task/run.h"
#include "platform/connect/verify/verify_run.h"

namespace millrace::connect {
namespace {

class SinkVerifyRun final : public VerifyRun {
 public:
  using VerifyRun::VerifyRun;

 private:
  Status compare(Comparison& comparison) override {
    reads_committed_ = config_.client_options().text("isolation.level") == "read_committed";
    TRY_ASSIGN(topics_, topics_of_sink(context_.worker().config, config_, session_));
    for (const std::string& topic : topics_) pipeline_.route(topic);
    TRY_ASSIGN(const TopicOffsets ends, bounds_of(topics_, client::kLatest));
    if (ends.empty())
      return Error(ErrorCode::invalid_config,
                   "the sink has no topic to compare; check topics or topics.regex");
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
    take_notes(*verifier_);
    return note_expired_topics(comparison);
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
      return bytes >= kRepairBatchBytesMax || !fetched.headers.empty() ? send() : Status();
    };
    TRY(read_latest_records([](const Difference&) { return true; }, collect));
    result_.repaired += std::ssize(to_repair_);
    return send();
  }

  std::unique_ptr<SinkVerifier> verifier_;
  std::map<std::string, TopicHistory> histories_;
};

}  // namespace

Result<VerifyResult> verify_sink(const WorkerParts& worker, const ConnectorConfig& config,
                                 blocking::Session& session, const VerifyOptions& options,
                                 TaskSignals& signals,
                                 const std::function<Status(const VerifyProgress&)>& report) {
  return SinkVerifyRun(worker, config, session, options, signals, report).run();
}

}  // namespace millrace::connect
