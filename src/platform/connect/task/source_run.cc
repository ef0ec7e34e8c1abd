// A source task. At least once: an offset is stored after the records before it are acknowledged. In transactions
// (KIP-618): records and offsets are committed together, and a task reads its offsets only after every earlier
// task that could have the same source partitions is fenced.
#include <nlohmann/json.hpp>

#include "platform/blocking/consumer.h"
#include "platform/blocking/producer.h"
#include "platform/connect/task/dead_letters.h"
#include "platform/connect/task/log_writer.h"
#include "platform/connect/task/run.h"
#include "platform/connect/task/table_topic_keeper.h"
#include "platform/serde/json/document.h"

namespace millrace::connect {
namespace {

std::string transactional_id_of(const std::string& group, const std::string& connector, int32_t task) {
  return fmt::format("{}-{}-{}", group, connector, task);
}

class SourceRun final : public Run {
 public:
  SourceRun(TaskContext& context, Pipeline& pipeline, blocking::Session& session, int64_t version)
      : context_(context),
        worker_(context.worker()),
        config_(context.config()),
        pipeline_(pipeline),
        session_(session),
        version_(version),
        transactional_(config_.is_transactional(worker_.config)),
        boundary_(config_.kind_options().text("transaction.boundary")),
        offsets_(worker_.offsets_of(config_, session)),
        dead_letters_(context, session),
        writer_(
            context, session,
            [this](const std::string& topic) {
              if (topic == dead_letters_.topic().name) return std::optional(dead_letters_.topic());
              return worker_.config.creates_topics
                         ? std::optional(tables_.completed(config_.topic_rules.topic(topic)))
                         : std::nullopt;
            },
            transactional_ ? transactional_id_of(worker_.config.group, config_.name, context.task()) : ""),
        tables_({context, pipeline, session, writer_, [this] { return settle(); }}) {
    context_.tables = &tables_;
    context_.on_store = std::bind_front(&SourceRun::store_at_once, this);
    context_.on_read_topic = std::bind_front(&SourceRun::read_topic, this);
    const service::Options options = config_.kind_options();
    if (transactional_ && options.is_set("transaction.boundary.interval.ms"))
      interval_ms_ = options.number("transaction.boundary.interval.ms");
    // The coordinator would abort each longer transaction, and the task would never get further.
    if (transactional_)
      interval_ms_ = std::min(interval_ms_, config_.client_options().number("transaction.timeout.ms") / 2);
  }

  Status step() override {
    Status stepped = task_ ? move_batch() : start();
    if (stepped.ok()) return stepped;
    committable_ = false;
    if (stepped.code() == ErrorCode::offset_out_of_range) return refuse(stepped.error());
    if (!transactional_) return stepped;
    if (stepped.code() == ErrorCode::transactional_id_authorization_failed)
      return Error(
          stepped.code(),
          fmt::format("the task's login needs the right Write on the transactional id {}{}",
                      transactional_id_of(worker_.config.group, config_.name, context_.task()),
                      worker_.config.exactly_once
                          ? ""
                          : ". With source.fencing=false it needs none, but a task that was replaced "
                            "can then write old records after new ones"));
    // A successor or a task that starts has fenced this one. The worker stops it if it is not the owner.
    const ErrorCode code = stepped.code();
    const bool is_aborted = code == ErrorCode::producer_fenced || code == ErrorCode::invalid_producer_epoch ||
                            code == ErrorCode::invalid_txn_state ||
                            code == ErrorCode::transaction_abortable ||
                            code == ErrorCode::invalid_producer_id_mapping;
    return is_aborted ? unavailable("the transaction was aborted: " + stepped.error().message) : stepped;
  }
  bool can_continue() const override { return false; }

  void finish() override {
    if (!task_) return;
    if (transactional_) {
      // A failure needs no handling: the next producer with this id aborts the transaction.
      if (in_transaction_ && !(committable_ && commit_transaction().ok())) (void)writer_.abort();
      return;
    }
    (void)writer_.flush();  // the rounds before a failure count nevertheless
    if (const Status stored = store_offsets(); !stored.ok())
      context_.trace().warn("the last records will be read again: {}", stored.error().message);
  }

 private:
  Status start() {
    if (transactional_) TRY(become_only_writer());
    TRY_ASSIGN(context_.offsets, offsets_.read());
    if (worker_.config.standalone()) TRY(check_cluster_of_offsets());
    const auto& recovers = config_.connector.plugin->recovers_from_refusal;
    const auto refusal = context_.offsets.find(kRefusalPartition);
    if (refusal != context_.offsets.end() && !(recovers && recovers(config_.connector.options()))) {
      TRY_ASSIGN(const serde::Json json, serde::parse_json(refusal->second));
      return Error(ErrorCode::offset_out_of_range, serde::text_member(json, "reason"));
    }
    TRY_ASSIGN(task_, config_.connector.plugin->make_source(config_.connector.options(), context_));
    stored_ms_ = context_.mono_ms();
    return move_batch();
  }

  /// An offset file is in no restore point, so it can be ahead of the topics of a restored cluster.
  Status check_cluster_of_offsets() {
    TRY_ASSIGN(const client::ClusterView view, session_.metadata(std::vector<std::string>()));
    const std::string earlier = offsets_.cluster_id();
    if (context_.offsets.empty() || earlier.empty() || earlier == view.cluster_id())
      return offsets_.set_cluster_id(view.cluster_id());
    return Error(ErrorCode::inconsistent_cluster_id,
                 fmt::format("the offsets in {} describe what was written to the cluster {}, but the brokers "
                             "now belong to {}, which may lack some of those records. Set the offsets back, "
                             "or confirm them by setting the same ones.\n{}",
                             worker_.config.offset_file, earlier, view.cluster_id(),
                             how_to_set_offsets(config_.name)));
  }

  /// Stores the reason, so that a restart fails as well.
  Error refuse(const Error& why) {
    if (!context_.offsets.contains(kRefusalPartition)) {
      // A task that has been replaced compares the source with offsets that its successor has passed.
      if (const Result<SourceOffsets> now = offsets_.read(); now.ok() && *now != context_.offsets)
        return unavailable("another task has stored newer offsets");
      const std::string reason = status_text(config_.secrets.remove_from(why.message));
      const Status stored =
          offsets_.write({{std::string(kRefusalPartition), serde::dump_json({{"reason", reason}})}});
      if (!stored.ok()) context_.trace().warn("cannot store why the task failed: {}", stored.error().message);
    }
    return Error(why.code, fmt::format("{}\n{}", why.message, how_to_set_offsets(config_.name)));
  }

  Result<StoredConnector> current_connector() {
    TRY_ASSIGN(const auto connectors, worker_.configs.current());
    const auto found = connectors->find(config_.name);
    if (found == connectors->end() || found->second.version != version_ ||
        found->second.target == TargetState::stopped)
      return unavailable("the connector has changed");
    return found->second;
  }

  /// New settings may divide the source differently, so all tasks of the old ones are fenced, once. Any task may do
  /// that. The others let task 0 go first, because a second round would fence the tasks that have just started.
  Status become_only_writer() {
    constexpr int64_t kTurnMs = 5'000;
    const int64_t turn_ms = context_.mono_ms() + (context_.task() == 0 ? 0 : kTurnMs);
    while (true) {
      TRY_ASSIGN(const StoredConnector stored, current_connector());
      if (stored.fenced_version == version_) break;
      if (context_.stopping()) return ErrorCode::cancelled;
      if (context_.mono_ms() < turn_ms) {
        context_.sleep(100);
        continue;
      }
      TRY(fence_tasks(session_, worker_.config.group, config_.name, stored.fenced_count));
      TRY(worker_.configs.put_fencing(config_.name, version_, context_.task_count()));
    }
    TRY(offsets_.primary().journal().prepare());
    TRY(writer_.begin_transactions());
    TRY(current_connector());  // or the tasks of newer settings might not have fenced this one
    return {};
  }

  Status move_batch() {
    batch_.arena.reset();
    batch_.records.clear();
    batch_.offsets.clear();
    batch_.losses.clear();
    batch_.ends_transaction = true;
    batch_.wants_confirmation = false;
    batch_.lag = batch_.delay_ms = batch_.unread_bytes = batch_.retained_bytes = std::nullopt;
    TRY(task_->poll(batch_));
    TRY(store_failure_);
    if (Status written = write_records(); !written.ok()) {
      // The batch is read again at each attempt, so its first records would be written as often.
      if (is_transient(written.error())) writer_.discard_unsent();
      return written;
    }
    TaskSignals& signals = context_.signals();
    if (batch_.lag) signals.set_lag(*batch_.lag < 0 ? std::nullopt : batch_.lag);
    if (batch_.delay_ms) signals.delay_ms = *batch_.delay_ms;
    if (batch_.unread_bytes) signals.unread_bytes = *batch_.unread_bytes;
    if (batch_.retained_bytes) signals.retained_bytes = *batch_.retained_bytes;
    context_.describe(batch_.records.empty() ? "waiting for new records" : "writing records");

    ConnectorOffsets::Changes changes;
    for (SourceOffset& position : batch_.offsets) {
      TRY_ASSIGN(const std::string partition, canonical_partition(position.partition));
      changes[partition] = std::move(position.offset);
    }
    if (!batch_.records.empty() || !changes.empty() || !batch_.losses.empty()) {
      in_transaction_ = true;
      TRY_ASSIGN(const uint64_t round, writer_.send());
      ASSERT(sent_.empty() || sent_.back().first < round);
      sent_.emplace_back(round, std::move(changes));
    }
    TRY(writer_.check());
    if (batch_.wants_confirmation) return confirm();
    const bool is_due = context_.mono_ms() - stored_ms_ >= interval_ms_;
    if (!transactional_) return is_due ? store_offsets() : Status();
    committable_ = boundary_ != "connector" || batch_.ends_transaction;
    return in_transaction_ && committable_ && (is_due || !joins_next_batch()) ? commit_transaction()
                                                                              : Status();
  }

  /// A task that is only fenced commits at once while it keeps up, and at intervals while it has a backlog.
  bool joins_next_batch() const {
    constexpr size_t kBacklogRecords = 500;
    if (boundary_ == "interval") return true;
    return !worker_.config.exactly_once && boundary_ == "poll" && batch_.records.size() >= kBacklogRecords;
  }

  Status confirm() {
    if (!transactional_) {
      TRY(writer_.flush());
      TRY(store_offsets());
    } else if (in_transaction_) {
      TRY(commit_transaction());
    }
    return task_->confirmed();
  }

  Status write_records() {
    uint64_t written = 0;
    std::string_view used_topic;
    for (Record& record : batch_.records) {
      client::RecordView view{};
      const std::string_view own_topic = record.topic;
      TRY_ASSIGN(const auto former, tables_.former_place(record, batch_.arena));
      const Result<bool> kept = pipeline_.write(record, batch_.arena, view);
      if (kept.ok() && !*kept) continue;  // a transform has dropped it
      if (kept.ok() && former && former->topic != view.topic) {
        TRY(tables_.note_destination(own_topic, former->topic));
        TRY(writer_.add({.topic = former->topic, .key = as_bytes(former->key)}));
        ++written;
      }
      if (kept.ok() && view.topic != used_topic) TRY(tables_.note_destination(own_topic, view.topic));
      const Status added = kept.ok() ? writer_.add(view) : kept.error();
      if (added.ok()) {
        ++written;
        if (view.topic != used_topic) context_.signals().use_topic(view.topic);
        used_topic = view.topic;
        continue;
      }
      const auto index = static_cast<size_t>(&record - batch_.records.data());
      if (added.code() == ErrorCode::invalid_record &&
          task_->hand_back(index, config_.secrets.remove_from(added.error().message)))
        continue;
      const Stage stage = kept.ok() ? Stage{"KAFKA_PRODUCE"} : pipeline_.stage();
      TRY(pipeline_.tolerate(stage, added.error(), fmt::format("a record for topic {}", record.topic),
                             view.key, view.value));
      TRY(kept.ok() ? dead_letters_.add(writer_, view, origin_of_batch(), stage, added.error())
                    : dead_letters_.add(writer_, record, origin_of_batch(), stage, added.error()));
    }
    for (const std::string& loss : batch_.losses) {
      context_.trace().warn("{}", loss);
      TRY(dead_letters_.add(writer_, Record(), origin_of_batch(),
                            {"TASK_POLL", &config_.connector.plugin->info},
                            Error(ErrorCode::invalid_record, loss)));
    }
    context_.signals().records += written;
    return {};
  }

  /// A record has no offset of its own, so its dead letter gets the one that follows its batch.
  DeadLetters::Facts origin_of_batch() const {
    if (batch_.offsets.empty()) return {};
    return {{"source.partition", without_embedded_secrets(batch_.offsets.back().partition)},
            {"source.offset", without_embedded_secrets(batch_.offsets.back().offset)}};
  }

  /// See SourceOutput::settle. The task is in a call, so it hears of the stored offsets at the next commit.
  Status settle() {
    if (!transactional_ || (in_transaction_ && !committable_)) return writer_.flush();
    collect(UINT64_MAX);
    if (store_failure_.ok()) store_failure_ = commit_with(unstored_);
    return store_failure_;
  }

  Status store_at_once(std::span<const SourceOffset> positions) {
    ConnectorOffsets::Changes changes;
    for (const SourceOffset& position : positions) {
      TRY_ASSIGN(const std::string partition, canonical_partition(position.partition));
      changes[partition] = position.offset.empty() ? std::nullopt : std::optional(position.offset);
    }
    if (changes.empty()) return {};
    if (transactional_ && (committable_ || !in_transaction_)) {
      // This also commits the earlier batches. The task hears of that at the next commit, because it is in a call now.
      collect(UINT64_MAX);
      ConnectorOffsets::Changes all = changes;
      all.insert(unstored_.begin(), unstored_.end());
      // Or the worker's own topic would supply a deleted offset after a crash.
      if (std::ranges::any_of(changes, [](const auto& change) { return !change.second; }))
        TRY(offsets_.copy_to_shared(changes));
      if (store_failure_.ok()) store_failure_ = commit_with(all);
      TRY(store_failure_);
    } else {
      // The connector has chosen where its transaction ends, so only a replacement by new settings can be noticed.
      if (transactional_) TRY(current_connector());
      TRY(offsets_.write(changes));
    }
    for (const auto& [partition, offset] : changes) {
      unstored_.erase(partition);
      for (auto& round : sent_) round.second.erase(partition);
      context_.offsets.erase(partition);
      if (offset) context_.offsets[partition] = *offset;
    }
    return {};
  }

  Result<std::vector<SourceContext::Message>> read_topic(const std::string& topic, int64_t offset) {
    constexpr size_t kMessagesMax = 100;
    std::vector<SourceContext::Message> messages;
    if (!consumer_) {
      TRY_ASSIGN(const bool is_missing, is_topic_missing(session_, topic));
      if (is_missing) return messages;
      consumer_.emplace(session_, client::ConsumerOptions{.buffered_bytes_max = 1 << 20,
                                                          .read_committed = true,
                                                          .start = client::StartAt::beginning});
      consumer_->assign({{{topic, 0}, offset}});
    }
    TRY_ASSIGN(const std::vector<client::FetchedBatch> batches, consumer_->poll(0, kMessagesMax));
    const auto text = [](record::OptionalBytes bytes) {
      return std::string(as_text(bytes.value_or(ByteView())));
    };
    for (const client::FetchedBatch& batch : batches) {
      for (const client::FetchedRecord& record : batch.records)
        messages.push_back({record.offset, text(record.key), text(record.value)});
    }
    return messages;
  }

  /// Moves the offsets of the rounds up to `round` to `unstored_`.
  void collect(uint64_t round) {
    for (; !sent_.empty() && sent_.front().first <= round; sent_.pop_front()) {
      for (auto& [partition, offset] : sent_.front().second) unstored_[partition] = std::move(offset);
    }
  }

  Status store_offsets() {
    ASSERT(!transactional_);
    (void)writer_.check();  // move_batch() reports a failure
    collect(writer_.last_done());
    TRY(offsets_.write(unstored_));
    return report_stored();
  }

  Status commit_with(const ConnectorOffsets::Changes& changes) {
    ASSERT(transactional_);
    const std::string own_topic = config_.kind_options().text("offsets.storage.topic");
    const std::string& topic = own_topic.empty() ? worker_.config.offset_topic.name : own_topic;
    for (const auto& [partition, offset] : changes) {
      const Journal::Entry entry = offsets_.primary().entry(config_.name, partition, offset);
      TRY(writer_.add({.topic = topic,
                       .key = as_bytes(entry.key),
                       .value = entry.value ? record::OptionalBytes(as_bytes(*entry.value)) : std::nullopt}));
    }
    TRY(writer_.commit());
    return offsets_.copy_to_shared(changes);
  }

  Status commit_transaction() {
    collect(UINT64_MAX);
    TRY(commit_with(unstored_));
    in_transaction_ = false;
    return report_stored();
  }

  Status report_stored() {
    stored_ms_ = context_.mono_ms();
    std::vector<SourceOffset> stored;
    for (auto& [partition, offset] : std::exchange(unstored_, {})) {
      ASSERT(offset.has_value());
      context_.offsets[partition] = *offset;
      stored.push_back({partition, std::move(*offset)});
    }
    return stored.empty() ? Status() : task_->committed(stored);
  }

  TaskContext& context_;
  const WorkerParts& worker_;
  const ConnectorConfig& config_;
  Pipeline& pipeline_;
  blocking::Session& session_;
  const int64_t version_;
  const bool transactional_;
  const std::string boundary_;
  int64_t interval_ms_ = worker_.config.flush_interval_ms;
  ConnectorOffsets offsets_;
  DeadLetters dead_letters_;
  LogWriter writer_;
  TableTopicKeeper tables_;
  std::optional<blocking::Consumer> consumer_;  // for read_topic()
  std::unique_ptr<SourceTask> task_;
  SourceBatch batch_;
  std::deque<std::pair<uint64_t, ConnectorOffsets::Changes>> sent_;  // the offsets after each round in flight
  ConnectorOffsets::Changes unstored_;
  Status store_failure_;  // it may have aborted earlier batches, so it counts even if the task ignores it
  int64_t stored_ms_ = 0;
  bool in_transaction_ = false;
  bool committable_ = false;
};

}  // namespace

std::unique_ptr<Run> make_source_run(TaskContext& context, Pipeline& pipeline, blocking::Session& session,
                                     int64_t version) {
  return std::make_unique<SourceRun>(context, pipeline, session, version);
}

Status fence_tasks(blocking::Session& session, const std::string& group, const std::string& connector,
                   int32_t count) {
  for (int32_t task = 0; task < count; ++task) {
    blocking::Producer successor(session, {.transactional_id = transactional_id_of(group, connector, task)});
    TRY(successor.init_transactions());
  }
  return {};
}

}  // namespace millrace::connect
