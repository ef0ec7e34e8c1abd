// A sink task. An offset is committed only when the target has stored the records before it, and the dead letter
// topic has those that were skipped. After an error that may pass, the run stays in its group, goes back to these
// offsets, and makes a new task.
#include <fmt/format.h>
#include <re2/re2.h>

#include "base/text.h"
#include "client/admin/group_description.h"
#include "client/admin/records.h"
#include "platform/blocking/consumer.h"
#include "platform/connect/task/log_writer.h"
#include "platform/connect/task/run.h"

namespace millrace::connect {
namespace {

constexpr int64_t kSinkPollMs = 500;
constexpr int64_t kSinkLookMs = 2'000;  // how often the lag and new topics are looked for
constexpr int kNoteAttemptsMax = 10;

client::ConsumerOptions consumer_options_of(const service::Options& options) {
  const std::string reset = options.text("auto.offset.reset");
  return {.fetch_bytes_max = 2 << 20,
          .buffered_bytes_max = 4 << 20,
          .read_committed = options.text("isolation.level") == "read_committed",
          .start = reset == "earliest" ? client::StartAt::beginning
                   : reset == "latest" ? client::StartAt::end
                                       : client::StartAt::fail,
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
        dead_letter_topic_(trim(config_.kind_options().text("errors.deadletterqueue.topic.name"))) {
    context_.on_reject = [this](const Record& record, Error why) {
      why.code = ErrorCode::invalid_record;
      return skip({"TASK_PUT", &config_.connector.plugin->info}, why, record.origin);
    };
    context_.on_commit_note = std::bind_front(&SinkRun::commit_note, this);
    context_.on_committed_note = std::bind_front(&SinkRun::committed_note, this);
    context_.on_topic_id = std::bind_front(&SinkRun::topic_id, this);
    context_.on_retry = std::bind_front(&SinkRun::show_backlog, this);
  }

  Status step() override {
    if (context_.mono_ms() >= look_ms_) TRY(look_around());
    if (!consumer_) {
      context_.describe("waiting for a topic that matches topics.regex", true);
      context_.sleep(kSinkPollMs);
      return {};
    }
    Result<std::vector<client::FetchedBatch>> batches = consumer_->poll(kSinkPollMs, records_max_);
    if (!batches.ok()) {
      broken_ = true;
      return batches.error();
    }
    if (broken_) return unavailable("the task could not go back to its stored offsets");  // in a rebalance
    for (const client::FetchedBatch& batch : *batches)
      stored_.try_emplace(batch.where, batch.records.front().offset);
    // The consumer does not say from which topic of that name a batch is.
    if (uses_topic_ids_ && !batches->empty()) {
      const Result<bool> has_gone_back = look_for_lost_records();
      if (!has_gone_back.ok()) {
        go_back();
        return has_gone_back.error();
      }
      if (*has_gone_back) return {};
    }
    if (Status delivered = deliver(*batches); !delivered.ok()) {
      go_back();
      show_backlog();
      return delivered;
    }
    if (!trouble_.empty()) {
      context_.describe("waiting for the brokers: " + trouble_, true);
    } else if (partitions_.empty() && consumer_->identity().generation < 0) {
      context_.describe("waiting for the brokers: joining consumer group " + group_, true);
    } else if (partitions_.empty()) {
      context_.describe("waiting for partitions: its topics do not exist yet, or other tasks have them all",
                        true);
    } else {
      context_.describe(batches->empty() ? "waiting for new records" : "writing records");
    }
    const bool is_due = context_.mono_ms() - committed_ms_ >= context_.worker().config.flush_interval_ms;
    return std::exchange(context_.commit_requested, false) || is_due ? commit() : Status();
  }
  bool can_continue() const override { return !broken_; }

  void finish() override {
    if (!consumer_) return;
    give_up(client::Partitions(partitions_.begin(), partitions_.end()), true);
    (void)consumer_->close();  // else the group notices at the session timeout
    consumer_.reset();
    // The consumer may have had partitions that it has not reported yet.
    for (auto* offsets : {&taken_, &stored_, &committed_}) offsets->clear();
  }

 private:
  Result<std::vector<std::string>> wanted_topics() {
    const service::Options options = config_.kind_options();
    const std::string listed = options.text("topics");
    const std::vector<std::string_view> names = split_list(listed);
    std::set<std::string> topics(names.begin(), names.end());
    if (names.empty()) {
      const RE2 pattern(std::string(trim(options.text("topics.regex"))), RE2::Quiet);
      TRY_ASSIGN(const client::ClusterView view, session_.metadata(std::nullopt));
      // The topic for configs has the passwords of all connectors.
      for (const auto& [name, topic] : view.topics()) {
        if (!topic.internal && name != context_.worker().config.config_topic.name &&
            RE2::FullMatch(name, pattern))
          topics.insert(name);
      }
    }
    return std::vector(topics.begin(), topics.end());
  }

  Status look_around() {
    TRY_ASSIGN(std::vector<std::string> topics, wanted_topics());
    if (topics != topics_) {
      finish();
      topics_ = std::move(topics);
      if (!topics_.empty()) subscribe();
    }
    TRY(measure_lag());
    if (!partitions_.empty() && trouble_.empty())
      (void)look_for_lost_records();  // after an error, the next look finds the same
    look_ms_ = context_.mono_ms() + kSinkLookMs;
    return {};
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

  /// The consumer goes on by itself when its offset is gone, and reads a topic that was created again from the offset
  /// that it had in the old one. True if the run has gone back for that reason.
  Result<bool> look_for_lost_records() {
    for (const auto& [where, offset] : consumer_->take_resets()) {
      context_.trace().warn("the next record of {} was deleted before it was read; going on at offset {}",
                            to_string(where), offset);
    }
    const Result<client::ClusterView> view = session_.metadata(topics_);
    if (!view.ok()) return unavailable(view.error().message);
    client::Partitions recreated;
    for (const client::TopicPartition& where : partitions_) {
      const client::TopicInfo* topic = view->topic(where.topic);
      if (topic == nullptr) continue;
      const Uuid before = std::exchange(topic_ids_[where], topic->id);
      if (!before.is_zero() && before != topic->id) recreated.push_back(where);
    }
    if (recreated.empty()) return false;
    if (task_ && task_->flush().ok()) note_stored();  // the records of the old topic cannot be read again
    for (const client::TopicPartition& where : recreated) {
      context_.trace().warn("the topic of {} was created again; reading it from the start", to_string(where));
      stored_[where] = 0;
      notes_[where] = "";
    }
    go_back();
    return true;
  }

  Status deliver(const std::vector<client::FetchedBatch>& batches) {
    if (!task_) {
      TRY_ASSIGN(task_, config_.connector.plugin->make_sink(config_.connector.options(), context_));
    }
    arena_.reset();
    records_.clear();
    // The records before a bad one are delivered, so that the task stops exactly there.
    blocking::Consumer::Offsets next;
    const Status converted = convert(batches, next);
    TRY(task_->put(records_));
    if (std::exchange(has_dead_letters_, false)) TRY(dead_letters_->flush());
    context_.signals().records += records_.size();
    // Without records the positions may have passed transaction markers.
    for (const auto& [where, offset] : batches.empty() ? consumer_->positions() : next)
      taken_[where] = offset;
    note_stored();
    if (!converted.ok() && task_->flush().ok()) note_stored();
    return converted;
  }

  void note_stored() {
    for (const auto& [where, offset] : taken_) stored_[where] = task_->first_pending(where).value_or(offset);
  }

  Status convert(const std::vector<client::FetchedBatch>& batches, blocking::Consumer::Offsets& next) {
    for (const client::FetchedBatch& batch : batches) {
      context_.signals().use_topic(batch.where.topic);
      int64_t& reached = next[batch.where] = batch.records.front().offset;
      for (const client::FetchedRecord& fetched : batch.records) {
        const Result<bool> kept = pipeline_.read(batch.where, fetched, arena_, records_.emplace_back());
        if (!kept.ok() || !*kept) records_.pop_back();
        if (!kept.ok()) TRY(skip(pipeline_.stage(), kept.error(), {&batch.where, &fetched}));
        reached = fetched.offset + 1;
      }
    }
    return {};
  }

  Status skip(Stage stage, const Error& why, Origin origin) {
    const client::FetchedRecord& fetched = *origin.fetched;
    TRY(pipeline_.tolerate(
        stage, why, fmt::format("the record at offset {} of {}", fetched.offset, to_string(*origin.where)),
        fetched.key, fetched.value));
    if (dead_letter_topic_.empty()) return {};
    const service::Options options = config_.kind_options();
    if (!dead_letters_) {
      const auto replicas =
          static_cast<int16_t>(options.number("errors.deadletterqueue.topic.replication.factor"));
      dead_letters_ = std::make_unique<LogWriter>(context_, session_, [replicas](const std::string& name) {
        return client::NewTopic{name, 1, replicas};
      });
    }
    const std::string message = config_.secrets.remove_from(why.message);
    const std::pair<std::string_view, std::string> described[] = {
        {"__connect.errors.topic", origin.where->topic},
        {"__connect.errors.partition", std::to_string(origin.where->partition)},
        {"__connect.errors.offset", std::to_string(fetched.offset)},
        {"__connect.errors.connector.name", config_.name},
        {"__connect.errors.task.id", std::to_string(context_.task())},
        {"__connect.errors.stage", std::string(stage.name)},
        {"__connect.errors.class.name", stage.plugin == nullptr ? "" : stage.plugin->class_name},
        {"__connect.errors.exception.class.name", "org.apache.kafka.connect.errors.DataException"},
        {"__connect.errors.exception.message", message},
        {"__connect.errors.exception.stacktrace", message}};
    std::vector<record::Header> headers(fetched.headers.begin(), fetched.headers.end());
    if (options.flag("errors.deadletterqueue.context.headers.enable")) {
      for (const auto& [name, text] : described) headers.push_back({as_bytes(name), as_bytes(text)});
    }
    has_dead_letters_ = true;
    const Status added = dead_letters_->add(
        {dead_letter_topic_, std::nullopt, fetched.key, fetched.value, headers, fetched.timestamp_ms});
    if (added.code() != ErrorCode::invalid_record) return added;
    return Error(ErrorCode::invalid_config,
                 fmt::format("the dead letter topic cannot take offset {} of {}: {}", fetched.offset,
                             to_string(*origin.where), added.error().message));
  }

  /// Forgets all that the target has not stored, so that it is read again.
  void go_back() {
    task_.reset();
    dead_letters_.reset();
    has_dead_letters_ = false;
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
    for (const auto& [where, offset] : changed) TRY(committed_note(where));  // the commit must not erase it
    const Status committed = consumer_->commit_as_member(changed, notes_);
    if (committed.ok()) committed_ = stored_;
    return rebalances(committed) ? Status() : committed;
  }

  /// After a rebalance the next commit succeeds, or the partitions are reported as lost.
  static bool rebalances(const Status& committed) {
    const ErrorCode code = committed.code();
    return code == ErrorCode::rebalance_in_progress || code == ErrorCode::illegal_generation ||
           code == ErrorCode::unknown_member_id;
  }

  Status commit_note(const client::TopicPartition& where, int64_t offset, std::string note) {
    if (has_dead_letters_) TRY(dead_letters_->flush());
    // Also if the commit fails: go_back() must not read from before the note.
    stored_[where] = offset;
    notes_[where] = std::move(note);
    // An error makes the task read again all that it holds, so a short rebalance is waited for.
    for (int attempt = 1;; ++attempt) {
      const Status committed = consumer_->commit_as_member({{where, offset}}, notes_);
      if (committed.ok()) committed_[where] = offset;
      if (!rebalances(committed)) return committed;
      if (attempt == kNoteAttemptsMax || committed.code() == ErrorCode::unknown_member_id)
        return unavailable("the consumer group is rebalancing");
      context_.sleep(100);
    }
  }

  Result<std::string> committed_note(const client::TopicPartition& where) {
    if (!notes_.contains(where)) {
      TRY_ASSIGN(client::GroupOffsets found, client::committed_of(session_, group_));
      for (const client::TopicPartition& own : partitions_) notes_.try_emplace(own, found[own].metadata);
      notes_.try_emplace(where, found[where].metadata);
    }
    return notes_[where];
  }

  /// The id that look_for_lost_records() compares, so a task ends when it changes.
  Result<Uuid> topic_id(const client::TopicPartition& where) {
    uses_topic_ids_ = true;
    if (!topic_ids_.contains(where)) {
      TRY_ASSIGN(const client::ClusterView view, session_.metadata(topics_));
      const client::TopicInfo* topic = view.topic(where.topic);
      if (topic == nullptr) return unavailable(fmt::format("the topic {} does not exist", where.topic));
      topic_ids_[where] = topic->id;
    }
    return topic_ids_[where];
  }

  void give_up(const client::Partitions& partitions, bool may_commit) {
    if (task_ && may_commit) {
      task_->flush().ok() ? note_stored() : go_back();  // the next task reports the error if it lasts
    }
    if (const Status committed = may_commit ? commit() : Status(); !committed.ok())
      context_.trace().warn("the last records will be delivered again: {}", committed.error().message);
    if (task_) task_->close(partitions);
    for (const client::TopicPartition& where : partitions) {
      partitions_.erase(where);
      notes_.erase(where);
      topic_ids_.erase(where);
      for (auto* offsets : {&taken_, &stored_, &committed_}) offsets->erase(where);
    }
  }

  TaskContext& context_;
  const ConnectorConfig& config_;
  Pipeline& pipeline_;
  blocking::Session& session_;
  const std::string group_;
  const size_t records_max_;
  const std::string dead_letter_topic_;

  std::vector<std::string> topics_;
  std::unique_ptr<blocking::Consumer> consumer_;  // null without topics
  bool broken_ = false;
  std::string trouble_;  // why the ends of the partitions are unknown
  std::set<client::TopicPartition> partitions_;
  std::map<client::TopicPartition, Uuid> topic_ids_;
  bool uses_topic_ids_ = false;  // a task has asked for one
  // The next offsets: after what the task has taken, what its target has stored, and what the group has.
  blocking::Consumer::Offsets taken_;
  blocking::Consumer::Offsets stored_;
  blocking::Consumer::Offsets committed_;
  client::OffsetMetadata notes_;  // fetched when they are first needed
  int64_t committed_ms_ = 0;
  int64_t look_ms_ = 0;

  std::unique_ptr<LogWriter> dead_letters_;
  bool has_dead_letters_ = false;  // that are not acknowledged
  serde::Arena arena_;
  std::vector<Record> records_;
  std::unique_ptr<SinkTask> task_;
};

}  // namespace

std::unique_ptr<Run> make_sink_run(TaskContext& context, Pipeline& pipeline, blocking::Session& session) {
  return std::make_unique<SinkRun>(context, pipeline, session);
}

}  // namespace millrace::connect
