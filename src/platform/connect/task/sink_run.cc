// A sink task. An offset is committed only when the target has stored the records before it, and the dead letter
// topic has those that were skipped. After an error that may pass, the run stays in its group, goes back to these
// offsets, and makes a new task.
#include <fmt/format.h>
#include <re2/re2.h>

#include "base/strings/text.h"
#include "client/admin/groups/group_description.h"
#include "client/admin/topics/records.h"
#include "platform/blocking/consumer.h"
#include "platform/connect/store/sink_checkpoints.h"
#include "platform/connect/task/dead_letters.h"
#include "platform/connect/task/run.h"
#include "platform/connect/task/target_watch.h"
#include "record/batch_iterator.h"

namespace millrace::connect {
namespace {

constexpr int64_t kSinkPollMs = 500;
constexpr int64_t kSinkLookMs = 2'000;  // how often the lag and new topics are looked for
constexpr int64_t kCheckpointMs = 60'000;
constexpr int kNoteAttemptsMax = 10;

/// The run decides where a partition starts, and what an offset that is out of range means.
client::ConsumerOptions consumer_options_of(const service::Options& options) {
  return {.fetch_bytes_max = 2 << 20,
          .buffered_bytes_max = 4 << 20,
          .read_committed = options.text("isolation.level") == "read_committed",
          .start = client::StartAt::beginning,
          .stops_at_gaps = true,
          .commit = false};
}

class SinkRun final : public Run {
 public:
  SinkRun(TaskContext& context, Pipeline& pipeline, blocking::Session& session)
      : context_(context),
        config_(context.config()),
        pipeline_(pipeline),
        session_(session),
        group_(config_.consumer_group()),
        records_max_(static_cast<size_t>(config_.client_options().number("max.poll.records"))),
        dead_letters_(context, session),
        accepts_loss_(config_.kind_options().text("behavior.on.missing.records") == "warn"),
        checkpoints_(context.worker().offsets, config_.name, group_),
        watch_(context, checkpoints_) {
    const auto reject = [this](bool always, const Record& record, Error why) {
      why.code = ErrorCode::invalid_record;
      return skip({"TASK_PUT", &config_.connector.plugin->info}, why, record.origin, always);
    };
    context_.on_reject = std::bind_front(reject, false);
    context_.on_skip = std::bind_front(reject, true);
    context_.on_commit_note = std::bind_front(&SinkRun::commit_note, this);
    context_.on_match_record = std::bind_front(&SinkRun::match_record, this);
    context_.on_await_dead_letters = std::bind_front(&SinkRun::await_dead_letters, this);
    context_.on_retry = std::bind_front(&SinkRun::show_backlog, this);
    context_.on_report = std::bind_front(&SinkRun::report, this);
  }

  Status step() override {
    if (context_.mono_ms() >= look_ms_) TRY(look_around());
    if (!consumer_) {
      context_.describe("waiting for a topic that matches topics.regex", true);
      context_.sleep(kSinkPollMs);
      return {};
    }
    TRY(place_new_partitions());
    const Result<std::vector<client::FetchedBatch>> polled = consumer_->poll(kSinkPollMs, records_max_);
    if (!polled.ok()) {
      broken_ = true;
      return polled.error();
    }
    if (broken_) return unavailable("the task could not go back to its stored offsets");  // in a rebalance
    if (!unplaced_.empty()) return {};  // a poll that assigns partitions has no records
    if (Status handled = handle(*polled); !handled.ok()) {
      go_back();
      show_backlog();
      return handled;
    }
    context_.signals().lacks_brokers = !trouble_.empty();
    if (!trouble_.empty()) {
      context_.describe("waiting for the brokers: " + trouble_, true);
    } else if (partitions_.empty() && consumer_->identity().generation < 0) {
      context_.describe("waiting for the brokers: joining consumer group " + group_, true);
    } else if (!missing_topic_.empty()) {
      context_.describe(fmt::format("waiting for the topic {}, which does not exist yet", missing_topic_),
                        true);
    } else if (partitions_.empty()) {
      context_.describe("waiting for partitions: other tasks have them all", true);
    } else {
      context_.describe(polled->empty() ? "waiting for new records" : "writing records");
    }
    const bool is_due = context_.mono_ms() - committed_ms_ >= context_.worker().config.flush_interval_ms;
    if (std::exchange(context_.commit_requested, false) || is_due) TRY(commit());
    return {};
  }
  bool can_continue() const override { return !broken_; }

  void finish() override {
    if (!consumer_) return;
    give_up(client::Partitions(partitions_.begin(), partitions_.end()), true);
    (void)consumer_->close();  // else the group notices at the session timeout
    consumer_.reset();
  }

 private:
  Status look_around() {
    TRY_ASSIGN(std::vector<std::string> topics, topics_of_sink(context_.worker().config, config_, session_));
    if (topics != topics_) {
      finish();
      topics_ = std::move(topics);
      for (const std::string& topic : topics_) pipeline_.route(topic);
      if (!topics_.empty()) subscribe();
    }
    TRY(measure_lag());
    if (trouble_.empty()) TRY(check_topics());
    look_ms_ = context_.mono_ms() + kSinkLookMs;
    return {};
  }

  Status check_topics() {
    const Result<client::ClusterView> view =
        topics_.empty() ? client::ClusterView() : session_.metadata(topics_);
    if (view.ok()) {  // else the next look finds the same
      missing_topic_.clear();
      for (const std::string& name : topics_) {
        if (view->topic_error(name) == ErrorCode::unknown_topic_or_partition) missing_topic_ = name;
      }
      context_.set_lacks_input(topics_.empty() || !missing_topic_.empty());
      restart_recreated_topics(*view);
    }
    if (partitions_.empty()) return {};
    TRY(redeliver_on_request());
    return store_checkpoints(context_.mono_ms() - checkpointed_ms_ >= kCheckpointMs);
  }

  Result<client::ClusterView> read_topics() {
    Result<client::ClusterView> view = session_.metadata(topics_);
    if (!view.ok()) return unavailable(view.error().message);
    return view;
  }

  void subscribe() {
    const service::Options options = config_.client_options();
    client::GroupOptions group;
    group.group = group_;
    group.session_timeout_ms = static_cast<int32_t>(options.number("session.timeout.ms"));
    group.rebalance_timeout_ms = static_cast<int32_t>(options.number("max.poll.interval.ms"));
    group.heartbeat_interval_ms = 1'000;
    group.topics = topics_;
    group.cooperative = true;
    group.metadata_max_age_ms = 1'000;
    consumer_ = std::make_unique<blocking::Consumer>(session_, consumer_options_of(options));
    consumer_->subscribe(std::move(group),
                         {.on_assigned =
                              [this](const client::Partitions& added) {
                                partitions_.insert(added.begin(), added.end());
                                unplaced_.insert(added.begin(), added.end());
                                look_ms_ = 0;
                              },
                          .on_revoked = [this](const client::Partitions& revoked) { give_up(revoked, true); },
                          .on_lost = [this](const client::Partitions& lost) { give_up(lost, false); }});
  }

  Status measure_lag() {
    if (!consumer_) return {};
    const blocking::Consumer::Offsets positions = consumer_->positions();
    const bool read_committed = config_.client_options().text("isolation.level") == "read_committed";
    const auto ends =
        client::log_offsets(session_, client::Partitions(partitions_.begin(), partitions_.end()),
                            client::kLatest, read_committed, kSinkLookMs);
    trouble_ = ends.ok() ? "" : fmt::format("{} ({})", ends.error().message, error_name(ends.code()));
    if (!ends.ok()) {  // the consumer goes on with the partitions that it can read
      context_.signals().set_lag(std::nullopt);
      return ends.code() == ErrorCode::cancelled ? ends.error() : Status();
    }
    int64_t lag = 0;
    for (const auto& [where, end] : *ends) {
      const auto& known = stored_.contains(where) ? stored_ : positions;
      if (!known.contains(where)) {
        context_.signals().set_lag(std::nullopt);
        return {};
      }
      lag += std::max<int64_t>(0, end - known.at(where));
    }
    context_.signals().set_lag(lag);
    return {};
  }

  /// While the target fails, the next look_around() may be minutes away, or never come.
  void show_backlog() {
    if (trouble_.empty() && !context_.stopping()) (void)measure_lag();  // only for the status
  }

  Error refusal(const std::string& reason) const {
    return Error(ErrorCode::offset_out_of_range,
                 fmt::format("{}. {}", reason, how_to_set_offsets(config_.name)));
  }

  Status place_new_partitions() {
    if (unplaced_.empty()) return {};
    TRY(checkpoints_.sync());
    TRY(watch_.load(partitions_));
    TRY_ASSIGN(const client::ClusterView view, session_.metadata(topics_));
    TRY_ASSIGN(client::GroupOffsets committed, client::committed_of(session_, group_));
    for (; !unplaced_.empty(); unplaced_.erase(unplaced_.begin())) {
      const client::TopicPartition& where = *unplaced_.begin();
      const client::TopicInfo* topic = view.topic(where.topic);
      if (topic == nullptr || topic->partition(where.partition) == nullptr) {
        broken_ = true;  // the next run gets a new assignment
        return unavailable(fmt::format("the partition {} does not exist", to_string(where)));
      }
      TRY_ASSIGN(histories_[where], checkpoints_.history(where.topic, topic->id, view.cluster_id()));
      TRY(place(where, committed[where]));
    }
    TRY(commit());
    return store_checkpoints(false);
  }

  Status place(const client::TopicPartition& where, const client::CommittedOffset& committed) {
    if (committed.error != ErrorCode::none)
      return Error(committed.error, "cannot read the committed offset of " + to_string(where));
    Result<SinkStart> start =
        choose_start(where, histories_[where], committed, checkpoints_.find(where), accepts_loss_);
    if (!start.ok()) return refusal(start.error().message);
    if (!start->warning.empty()) context_.trace().warn("{}", start->warning);
    const service::Options options = config_.client_options();
    const std::string policy = options.text("auto.offset.reset");
    if (!start->offset && policy == "none")
      return refusal("the group has committed no offset for " + to_string(where));
    if (!start->offset && policy == "latest") {
      TRY_ASSIGN(auto ends, client::log_offsets(session_, {where}, client::kLatest,
                                                consumer_options_of(options).read_committed));
      start->offset = ends[where];
    }
    if (!start->offset) TRY(check_beginning(where));
    TRY(consumer_->seek(where, start->offset.value_or(client::kEarliest)));
    if (start->offset) stored_[where] = *start->offset;
    if (start->is_committed) committed_[where] = *start->offset;
    context_.notes[where] = std::move(start->note);
    return {};
  }

  /// A row that has not changed for a while has its only record at the beginning of the topic.
  Status check_beginning(const client::TopicPartition& where) {
    const auto& keeps_rows = config_.connector.plugin->keeps_rows_by_key;
    if (accepts_loss_ || !keeps_rows || !keeps_rows(config_.connector.options())) return {};
    TRY_ASSIGN(const int64_t log_start, client::log_offset(session_, where, client::kEarliest));
    if (log_start == 0) return {};
    return Error(
        ErrorCode::offset_out_of_range,
        fmt::format(
            "offsets 0 to {0} of {1} were deleted, so the copy would lack the rows that have not changed "
            "since. Give the topic cleanup.policy=compact and let its source send all rows again, for "
            "example with a new snapshot. Then, or if the remaining records are enough, run `millrace "
            "connect stop {2}`, set the offsets with `millrace connect offsets {2} --alter FILE`, and resume "
            "it. With behavior.on.missing.records=warn the sink accepts all missing records",
            log_start - 1, to_string(where), config_.name));
  }

  /// Unless `all` is set, only for partitions whose checkpoint would mislead a later task.
  Status store_checkpoints(bool all, bool paused = false) {
    SinkCheckpoints::ByPartition changed;
    for (const auto& [where, offset] : committed_) {
      const SinkCheckpoint now{histories_[where].id, offset, paused ? context_.note(where) : "", paused};
      const std::optional<SinkCheckpoint> before = checkpoints_.find(where);
      const bool is_same_topic = before && before->topic_id == now.topic_id;
      if (is_same_topic && !before->refusal.empty() && before->offset == offset) continue;
      if (all || !is_same_topic || before->paused || before->offset == 0 || before->offset > offset)
        changed[where] = now;
    }
    TRY(checkpoints_.store(changed));
    if (all) checkpointed_ms_ = context_.mono_ms();
    return {};
  }

  /// Those of `partitions` whose topic is not the one in which they were placed. A missing topic counts if
  /// `with_missing` is set.
  client::Partitions replaced_among(const client::ClusterView& view, const client::Partitions& partitions,
                                    bool with_missing) {
    client::Partitions replaced;
    for (const client::TopicPartition& where : partitions) {
      const client::TopicInfo* topic = view.topic(where.topic);
      if (!histories_.contains(where)) continue;
      if (topic != nullptr
              ? topic->id != histories_[where].id
              : with_missing && view.topic_error(where.topic) == ErrorCode::unknown_topic_or_partition)
        replaced.push_back(where);
    }
    return replaced;
  }

  /// The consumer reads a recreated topic from the offset that it had in the old one. True if there was such a topic;
  /// the run has then gone back to its stored offsets.
  bool restart_recreated_topics(const client::ClusterView& view) {
    const client::Partitions recreated =
        replaced_among(view, {partitions_.begin(), partitions_.end()}, false);
    if (recreated.empty()) return false;
    drain(recreated);
    forget(recreated);
    unplaced_.insert(recreated.begin(), recreated.end());
    go_back();
    return true;
  }

  /// Lets the task store its pending records of partitions in which they cannot be read again.
  void drain(const client::Partitions& partitions) {
    const Status drained = task_ ? task_->drain(partitions) : Status();
    if (drained.ok() && task_) note_stored();
    if (drained.ok()) return;
    for (const client::TopicPartition& where : partitions) {
      if (!taken_.contains(where) || taken_[where] <= stored_[where]) continue;
      context_.signals().missed += static_cast<uint64_t>(taken_[where] - stored_[where]);
      context_.trace().error("offsets {} to {} of {} were deleted before they could be stored: {}",
                             stored_[where], taken_[where] - 1, to_string(where), drained.error().message);
    }
    task_.reset();
  }

  Status handle(const std::vector<client::FetchedBatch>& batches) {
    const auto is_placed_topic = [this](const client::FetchedBatch& batch) {
      return histories_.contains(batch.where) && histories_[batch.where].id == batch.topic_id;
    };
    if (!std::ranges::all_of(batches, is_placed_topic)) {
      TRY_ASSIGN(const client::ClusterView view, read_topics());
      if (restart_recreated_topics(view)) return {};
    }
    for (const client::FetchedBatch& batch : batches) {
      stored_.try_emplace(batch.where, batch.records.front().offset);
      if (batch.after_reconnect) TRY(check_continuity(batch.where));
      const client::FetchedRecord& last = batch.records.back();
      last_read_[batch.where] = {last.offset, Fingerprint::of(last)};
    }
    TRY(deliver(batches));
    // Also while some partitions are busy, because the others must not wait for a pause.
    return batches.empty() || context_.mono_ms() >= positions_due_ms_ ? follow_positions() : Status();
  }

  /// A restored partition that has grown past the consumer's position gives no error, but other records.
  Status check_continuity(const client::TopicPartition& where) {
    if (!last_read_.contains(where)) return {};
    const auto [offset, fingerprint] = last_read_[where];
    TRY_ASSIGN(const RecordMatch match, match_record(where, offset, fingerprint));
    if (match != RecordMatch::other) return {};
    TRY_ASSIGN(const client::ClusterView view, read_topics());
    if (!replaced_among(view, {where}, true).empty())
      return unavailable(fmt::format("the topic of {} was deleted", to_string(where)));
    return refuse_history(where, fmt::format("the sink has read a record at offset {} of {} that the "
                                             "partition no longer has",
                                             offset, to_string(where)));
  }

  /// Passes the transaction markers and aborted records behind the delivered records, and looks for gaps there.
  Status follow_positions() {
    positions_due_ms_ = context_.mono_ms() + kSinkPollMs;
    const blocking::Consumer::Offsets gaps = consumer_->gaps();
    if (!gaps.empty()) {
      TRY_ASSIGN(const client::ClusterView view, read_topics());
      if (restart_recreated_topics(view)) return {};
    }
    // A sink that begins at the oldest record has not missed those that were deleted before its first fetch.
    if (!gaps.empty() && !stored_.contains(gaps.begin()->first))
      return consumer_->seek(gaps.begin()->first, client::kEarliest);
    for (const auto& [where, offset] : consumer_->positions()) {
      if (histories_.contains(where)) taken_[where] = offset;
    }
    note_stored();
    if (gaps.empty()) return {};
    TRY(handle_gap(gaps.begin()->first, gaps.begin()->second));
    go_back();
    return {};
  }

  /// The refusal is stored, because the offset will be in range again when the partition has grown.
  Status refuse_history(const client::TopicPartition& where, std::string reason) {
    reason +=
        ". It has lost records, for example in a restore, and new records get offsets that the sink has "
        "already stored";
    TRY(commit());
    TRY(checkpoints_.store(
        {{where, {.topic_id = histories_[where].id, .offset = stored_[where], .refusal = reason}}}));
    return refusal(reason);
  }

  /// The consumer's position is out of range, and the partition now starts at `log_start`.
  Status handle_gap(const client::TopicPartition& where, int64_t log_start) {
    const int64_t next = taken_[where];
    if (log_start < next)
      return refuse_history(where, fmt::format("the sink has read {} up to offset {}, but the partition "
                                               "ended before that",
                                               to_string(where), next));
    if (log_start == next) return {};
    drain({where});
    context_.signals().missed += static_cast<uint64_t>(log_start - next);
    const std::string reason = fmt::format("offsets {} to {} of {} were deleted before the sink read them",
                                           next, log_start - 1, to_string(where));
    if (!accepts_loss_) return refusal(reason + ", and behavior.on.missing.records is fail");
    context_.trace().warn("{}; continuing at offset {}", reason, log_start);
    stored_[where] = log_start;
    return {};
  }

  /// Unless the group confirms that this task still has these partitions, it may have written old records after their
  /// next owner wrote newer ones.
  void request_redelivery(const client::Partitions& lost, bool may_be_member) {
    const auto& overwrites = config_.connector.plugin->overwrites_without_fence;
    if (!overwrites || !overwrites(config_.connector.options())) return;
    SinkCheckpoints::ByPartition from;
    for (const client::TopicPartition& where : lost) {
      if (unconfirmed_.contains(where)) from[where] = {histories_[where].id, unconfirmed_[where]};
    }
    blocking::Consumer::Offsets same;
    for (const auto& [where, start] : from) same[where] = stored_[where];
    if (from.empty() || (may_be_member && commit_as_member(same).ok())) return;
    // The brokers may still be unreachable, and nothing else repairs the target.
    for (Status requested; !(requested = checkpoints_.request_redelivery(from)).ok();) {
      if (context_.stopping() || !is_transient(requested.error())) {
        context_.trace().error("a replaced task may have written old records over new ones: {}",
                               requested.error().message);
        return;
      }
      context_.wait_to_retry("waiting for the brokers: " + requested.error().message, kSinkPollMs);
    }
  }

  Status redeliver_on_request() {
    for (const client::TopicPartition& where : partitions_) {
      const std::optional<SinkCheckpoint> request = checkpoints_.redelivery(where);
      if (!request || !stored_.contains(where)) continue;
      if (request->topic_id == histories_[where].id && request->offset < stored_[where]) {
        TRY_ASSIGN(const int64_t log_start, client::log_offset(session_, where, client::kEarliest));
        stored_[where] = std::min(stored_[where], std::max(request->offset, log_start));
        context_.trace().warn(
            "a replaced task may have written old records of {}; delivering them again from offset {}",
            to_string(where), stored_[where]);
        go_back();
      }
      if (committed_.contains(where) && committed_[where] <= stored_[where])
        TRY(checkpoints_.end_redelivery(where));
    }
    return {};
  }

  Status deliver(const std::vector<client::FetchedBatch>& batches) {
    if (!task_) {
      TRY_ASSIGN(task_, config_.connector.plugin->make_sink(config_.connector.options(), context_));
    }
    TRY(watch_.look(*task_, has_pending()));
    arena_.reset();
    records_.clear();
    // The records before a bad one are delivered, so that the task stops exactly there.
    blocking::Consumer::Offsets next;
    const Status converted = convert(batches, next);
    for (const client::FetchedBatch& batch : batches)
      unconfirmed_.try_emplace(batch.where, batch.records.front().offset);
    watch_.note(records_);
    TRY(task_->put(records_));
    TRY(watch_.look(*task_, has_pending()));  // a new part has evidence before its first offset is committed
    TRY(await_dead_letters());
    context_.signals().records += records_.size();
    for (const auto& [where, offset] : next) {
      if (histories_.contains(where)) taken_[where] = offset;
    }
    note_stored();
    if (!converted.ok() && task_->flush().ok()) note_stored();
    return converted;
  }

  Status await_dead_letters() {
    if (has_side_records_) TRY(side_writer_->flush());
    has_side_records_ = false;
    return {};
  }

  bool has_pending() const {
    return std::ranges::any_of(partitions_,
                               [this](const auto& where) { return task_->first_pending(where).has_value(); });
  }

  void note_stored() {
    for (const auto& [where, offset] : taken_) stored_[where] = task_->first_pending(where).value_or(offset);
  }

  Status convert(const std::vector<client::FetchedBatch>& batches, blocking::Consumer::Offsets& next) {
    for (const client::FetchedBatch& batch : batches) {
      context_.signals().use_topic(batch.where.topic);
      int64_t& reached = next[batch.where] = batch.records.front().offset;
      const TopicHistory& history = histories_[batch.where];
      for (const client::FetchedRecord& fetched : batch.records) {
        const Result<bool> kept = pipeline_.read(batch.where, fetched, arena_, records_.emplace_back());
        records_.back().origin.history = &history;
        if (!kept.ok() || !*kept) records_.pop_back();
        if (!kept.ok()) TRY(skip(pipeline_.stage(), kept.error(), {&batch.where, &fetched}));
        reached = fetched.offset + 1;
      }
    }
    return {};
  }

  /// For a dead letter or a report. `topic` is created if it is missing.
  LogWriter& side_writer(const client::NewTopic& topic) {
    new_topic_ = topic;
    if (!side_writer_)
      side_writer_ =
          std::make_unique<LogWriter>(context_, session_, [this](const std::string&) { return new_topic_; });
    has_side_records_ = true;
    return *side_writer_;
  }

  Status report(const SinkContext::Report& report) {
    if (std::ranges::count(topics_, report.topic) > 0)
      return Error(ErrorCode::invalid_config,
                   fmt::format("the connector reads {}, to which it writes its reports", report.topic));
    return side_writer({std::string(report.topic), report.partitions, report.replication_factor})
        .add({report.topic, std::nullopt, report.key, report.value, report.headers});
  }

  Status skip(Stage stage, const Error& why, Origin origin, bool always = false) {
    const client::FetchedRecord& fetched = *origin.fetched;
    TRY(pipeline_.tolerate(
        stage, why, fmt::format("the record at offset {} of {}", fetched.offset, to_string(*origin.where)),
        fetched.key, fetched.value, always));
    const std::vector<record::Header> headers(fetched.headers.begin(), fetched.headers.end());
    const client::RecordView view{origin.where->topic, std::nullopt, fetched.key,
                                  fetched.value,       headers,      fetched.timestamp_ms};
    return dead_letters_.add(
        side_writer(dead_letters_.topic()), view,
        {{"partition", std::to_string(origin.where->partition)}, {"offset", std::to_string(fetched.offset)}},
        stage, why);
  }

  /// Forgets all that the target has not stored, so that it is read again.
  void go_back() {
    task_.reset();
    side_writer_.reset();
    has_side_records_ = false;
    taken_.clear();
    for (const auto& [where, offset] : stored_) broken_ = broken_ || !consumer_->seek(where, offset).ok();
    (void)commit();  // the error that led here matters more
  }

  Status commit() {
    committed_ms_ = context_.mono_ms();
    blocking::Consumer::Offsets changed = stored_;
    std::erase_if(changed, [this](const auto& e) {
      return committed_.contains(e.first) && committed_[e.first] == e.second;
    });
    if (changed.empty()) return {};
    const Status committed = commit_as_member(changed);
    return rebalances(committed) ? Status() : committed;
  }

  Status commit_as_member(const blocking::Consumer::Offsets& offsets) {
    client::OffsetMetadata metadata;
    for (const auto& [where, offset] : offsets)
      metadata[where] = commit_metadata(histories_[where].id, context_.note(where));
    TRY(consumer_->commit_as_member(offsets, metadata));
    for (const auto& [where, offset] : offsets) {
      committed_[where] = offset;
      // The partition had no other owner so far. But a put() that is running can still write from this offset on.
      if (unconfirmed_.contains(where)) unconfirmed_[where] = offset;
    }
    return {};
  }

  /// After a rebalance the next commit succeeds, or the partitions are reported as lost.
  static bool rebalances(const Status& committed) {
    const ErrorCode code = committed.code();
    return code == ErrorCode::rebalance_in_progress || code == ErrorCode::illegal_generation ||
           code == ErrorCode::unknown_member_id;
  }

  Status commit_note(const client::TopicPartition& where, int64_t offset, std::string note) {
    TRY(await_dead_letters());
    // Also if the commit fails: go_back() must not read from before the note.
    stored_[where] = offset;
    context_.notes[where] = std::move(note);
    // An error makes the task read again all that it holds, so a short rebalance is waited for.
    for (int attempt = 1;; ++attempt) {
      const Status committed = commit_as_member({{where, offset}});
      if (!rebalances(committed)) return committed;
      if (attempt == kNoteAttemptsMax || committed.code() == ErrorCode::unknown_member_id)
        return unavailable("the consumer group is rebalancing");
      context_.sleep(100);
    }
  }

  Result<RecordMatch> match_record(const client::TopicPartition& where, int64_t offset,
                                   std::optional<Fingerprint> last) {
    TRY_ASSIGN(const int64_t end, client::log_offset(session_, where, client::kLatest));
    if (offset >= end) return RecordMatch::other;
    if (!last) return RecordMatch::same;
    // The consumer would hide markers and aborted records, which can be at that offset in another history.
    const Result<Bytes> bytes = client::batch_at(session_, where, offset);
    if (bytes.code() == ErrorCode::offset_out_of_range)
      return RecordMatch::same;  // a gap is reported elsewhere
    TRY(bytes);
    TRY_ASSIGN(const std::optional<record::BatchView> batch, record::BatchIterator(*bytes).next());
    if (batch && batch->is_control() && batch->base_offset().v == offset) return RecordMatch::other;
    if (batch && !batch->is_control()) {
      record::Codecs codecs;
      TRY_ASSIGN(const client::FetchedBatch found,
                 client::FetchedBatch::read(where, *batch, offset, codecs,
                                            client::ConsumerOptions().inflated_bytes_max, 1));
      if (!found.records.empty() && found.records[0].offset == offset)
        return Fingerprint::of(found.records[0]).bits == last->bits ? RecordMatch::same : RecordMatch::other;
    }
    return RecordMatch::compacted;
  }

  void give_up(const client::Partitions& partitions, bool may_commit) {
    const auto is_pending = [this](const auto& where) { return task_ && task_->first_pending(where); };
    if (std::ranges::any_of(partitions, is_pending)) {
      const Result<client::ClusterView> view = read_topics();
      const client::Partitions deleted =
          view.ok() ? replaced_among(*view, partitions, true) : client::Partitions();
      if (!deleted.empty()) {
        drain(deleted);
        forget(deleted);
        if (!task_) go_back();
      }
    }
    if (task_ && may_commit) {
      task_->flush().ok() ? note_stored() : go_back();  // the next task reports the error if it lasts
    }
    if (task_ && may_commit) (void)watch_.look(*task_, false, true);  // the next task reports a loss
    if (const Status committed = may_commit ? commit() : Status(); !committed.ok()) {
      context_.trace().warn("the last records will be delivered again: {}", committed.error().message);
    } else if (may_commit && trouble_.empty()) {
      (void)store_checkpoints(true, context_.stopping() && is_paused());  // an older one stops the next task
    }
    request_redelivery(partitions, may_commit);
    forget(partitions);
    for (const client::TopicPartition& where : partitions) partitions_.erase(where);
  }

  bool is_paused() const {
    const auto connectors = context_.worker().configs.snapshot();
    return connectors && connectors->contains(config_.name) &&
           connectors->at(config_.name).target == TargetState::paused;
  }

  void forget(const client::Partitions& partitions) {
    if (task_) task_->close(partitions);
    for (const client::TopicPartition& where : partitions) {
      unplaced_.erase(where);
      histories_.erase(where);
      last_read_.erase(where);
      context_.notes.erase(where);
      for (auto* offsets : {&taken_, &stored_, &committed_, &unconfirmed_}) offsets->erase(where);
    }
  }

  TaskContext& context_;
  const ConnectorConfig& config_;
  Pipeline& pipeline_;
  blocking::Session& session_;
  const std::string group_;
  const size_t records_max_;
  DeadLetters dead_letters_;
  const bool accepts_loss_;
  SinkCheckpoints checkpoints_;
  TargetWatch watch_;

  std::vector<std::string> topics_;
  std::unique_ptr<blocking::Consumer> consumer_;  // null without topics
  bool broken_ = false;
  std::string trouble_;        // why the ends of the partitions are unknown
  std::string missing_topic_;  // one of `topics_`, or empty
  std::set<client::TopicPartition> partitions_;
  std::set<client::TopicPartition> unplaced_;  // assigned, but their start is not decided yet
  std::map<client::TopicPartition, TopicHistory> histories_;
  // The next offsets: after what the task has taken, what its target has stored, and what the group has.
  blocking::Consumer::Offsets taken_;
  blocking::Consumer::Offsets stored_;
  blocking::Consumer::Offsets committed_;
  // From these offsets on, the task may have written after losing the partition.
  blocking::Consumer::Offsets unconfirmed_;
  std::map<client::TopicPartition, std::pair<int64_t, Fingerprint>> last_read_;  // with its offset
  int64_t positions_due_ms_ = 0;
  int64_t checkpointed_ms_ = 0;
  int64_t committed_ms_ = 0;
  int64_t look_ms_ = 0;

  client::NewTopic new_topic_;
  std::unique_ptr<LogWriter> side_writer_;  // for dead letters and reports
  bool has_side_records_ = false;           // that are not acknowledged
  serde::Arena arena_;
  std::vector<Record> records_;
  std::unique_ptr<SinkTask> task_;
};

}  // namespace

Result<std::vector<std::string>> topics_of_sink(const WorkerConfig& worker, const ConnectorConfig& config,
                                                blocking::Session& session) {
  const service::Options options = config.kind_options();
  const std::string listed = options.text("topics");
  const std::vector<std::string_view> names = split_list(listed);
  std::set<std::string> topics(names.begin(), names.end());
  if (names.empty()) {
    const RE2 pattern(std::string(trim(options.text("topics.regex"))), RE2::Quiet);
    TRY_ASSIGN(const client::ClusterView view, session.metadata(std::nullopt));
    // The topic for configs has the passwords of all connectors. Two sinks could pass a dead letter back and forth.
    for (const auto& [name, topic] : view.topics()) {
      if (!topic.internal && name != worker.config_topic.name && !name.starts_with(kDeadLetterPrefix) &&
          RE2::FullMatch(name, pattern))
        topics.insert(name);
    }
  }
  return std::vector(topics.begin(), topics.end());
}

std::unique_ptr<Run> make_sink_run(TaskContext& context, Pipeline& pipeline, blocking::Session& session) {
  return std::make_unique<SinkRun>(context, pipeline, session);
}

}  // namespace millrace::connect
