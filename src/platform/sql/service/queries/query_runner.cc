#include "platform/sql/service/queries/query_runner.h"

#include "platform/sql/planner/query_plan.h"

#include <algorithm>

#include "base/binary/crc32c.h"
#include "base/strings/text.h"
#include "client/admin/topics/topics.h"
#include "platform/blocking/without_exceptions.h"
#include "platform/sql/planner/queries.h"
#include "platform/streams/state/state_directory.h"

namespace millrace::sql {

streams::ApplicationStatus RunningQuery::status() const {
  const std::shared_lock lock(mutex_);
  if (!application_) return without_application_;
  streams::ApplicationStatus status = application_->status();
  status.records.consumed = status.records.produced = 0;
  for (const streams::Topic& topic : topology_->topics) {
    const auto counted = status.topics.find(topic.name);
    if (topic.role != streams::TopicRole::external || counted == status.topics.end()) continue;
    status.records.consumed += counted->second.records.consumed;
    status.records.produced += counted->second.records.produced;
  }
  return status;
}

std::vector<streams::TaskHosts> RunningQuery::hosts(size_t sub_topology) const {
  const std::shared_lock lock(mutex_);
  return application_ ? application_->hosts(sub_topology) : std::vector<streams::TaskHosts>();
}

Status RunningQuery::read(streams::TaskId task, int64_t lag_max,
                          const std::function<void(streams::TaskState&)>& reader) const {
  const std::shared_lock lock(mutex_);
  if (!application_) return Error(ErrorCode::not_leader_or_follower, "the query has stopped");
  return application_->read(task, lag_max, reader);
}

void RunningQuery::sample_output(int64_t mono_ms) {
  const double seconds = static_cast<double>(mono_ms - sampled_mono_ms_) / 1000;
  if (seconds < 1) return;
  const int64_t output = status().topics[sink_topic_].records.produced;
  output_rate_ = static_cast<double>(output - sampled_output_) / seconds;
  sampled_output_ = output;
  sampled_mono_ms_ = mono_ms;
}

QueryRunner::QueryRunner(const ServiceConfig& config, Caller& server, streams::StateDirectory& directory,
                         ProcessingLog& log, std::string url, Trace trace)
    : config_(config),
      server_(server),
      directory_(directory),
      log_(log),
      url_(std::move(url)),
      trace_(std::move(trace)),
      thread_([this] { run(); }) {}

QueryRunner::~QueryRunner() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  thread_.join();
  reconcile({});
}

void QueryRunner::follow(StatePtr state) {
  const std::lock_guard lock(mutex_);
  wanted_ = state && state->damage.empty() ? std::move(state) : nullptr;
  changed_.notify_all();
}

bool QueryRunner::await(const CommandOutcome& command) {
  const int64_t deadline_ms = server_.session().mono_ms() + 30'000;
  std::unique_lock lock(mutex_);
  while (server_.session().mono_ms() < deadline_ms && !server_.session().cancelled()) {
    if (reached_sequence_ > command.sequence) {
      const auto found = running_.find(command.query_id);
      if (found == running_.end() || found->second->started_) return true;
      if (found->second->status().state == streams::ApplicationState::error) return false;
    }
    changed_.wait_for(lock, std::chrono::milliseconds(50));
  }
  return false;
}

QueryRunner::Queries QueryRunner::all() const {
  const std::lock_guard lock(mutex_);
  return running_;
}

std::shared_ptr<const RunningQuery> QueryRunner::find(const PersistentQuery& query) const {
  const std::lock_guard lock(mutex_);
  const auto found = running_.find(query.id);
  return found != running_.end() && found->second->plan_ == query.plan ? found->second : nullptr;
}

void QueryRunner::run() {
  StatePtr state;
  std::unique_lock lock(mutex_);
  while (true) {
    const bool changes =
        changed_.wait_for(lock, std::chrono::seconds(2), [&] { return stopping_ || wanted_ != state; });
    if (stopping_) return;
    state = wanted_;
    lock.unlock();
    const Status done = blocking::without_exceptions([&] {
      const auto failed = [](const auto& entry) { return !entry.second->application_; };
      if (changes || std::ranges::any_of(all(), failed)) reconcile(state ? *state : ServiceState());
      // Without any command, the broker that was asked may just not know the command topic yet.
      if (state && state->sequence > 0 && (changes || cleaned_.size() < state->ended.size()))
        clean_up(*state);
      if (state) finish_deletions(*state);
      report_failures();
      for (const auto& [id, running] : all()) running->sample_output(server_.session().mono_ms());
      return Status();
    });
    if (!done.ok()) trace_.error("the queries could not be updated: {}", done.error().message);
    lock.lock();
    reached_sequence_ = state ? state->sequence : 0;
    changed_.notify_all();
  }
}

void QueryRunner::reconcile(const ServiceState& state) {
  const Catalog& catalog = state.catalog;
  Queries outdated = all();
  Queries next;
  for (const auto& [id, query] : catalog.queries) {
    if (const auto running = find(*query); running && running->skipped_ == query->skipped)
      next.insert(outdated.extract(id));
  }
  // All are asked to stop before the first is waited for, so that they stop in parallel.
  for (const auto& [id, running] : outdated) {
    if (running->application_) running->application_->request_stop();
  }
  for (const auto& [id, running] : outdated) {
    std::unique_ptr<streams::Application> stopped;  // is destroyed without the lock
    const std::lock_guard lock(running->mutex_);
    stopped.swap(running->application_);
    trace_.info("stopping query {}", id);
  }
  for (const auto& [id, query] : catalog.queries) {
    std::shared_ptr<RunningQuery>& running = next[id];
    if (running && running->application_) {
      running->application_->set_paused(query->paused);
      continue;
    }
    const auto earlier_attempt = std::exchange(running, std::make_shared<RunningQuery>());
    if (const Status started = start(*query, state, *running); started.ok()) {
      trace_.info("starting query {}", id);
    } else if (earlier_attempt) {
      running = earlier_attempt;  // its error is reported already
    } else {
      trace_.error("query {} cannot start: {}", id, started.error().message);
      running->without_application_ = {streams::ApplicationState::error,
                                       {{server_.session().wall_ms(), started.error()}}};
    }
  }
  const std::lock_guard lock(mutex_);
  running_.swap(next);
}

Status QueryRunner::start(const PersistentQuery& query, const ServiceState& state, RunningQuery& running) {
  running.plan_ = query.plan;
  running.skipped_ = query.skipped;
  running.sampled_mono_ms_ = server_.session().mono_ms();
  std::vector<SourcePtr> sources;
  for (const std::string& name : query.sources) {
    TRY_ASSIGN(sources.emplace_back(), state.catalog.source({name}));
  }
  TRY_ASSIGN(const SourcePtr sink, state.catalog.source({query.sink}));
  running.sink_topic_ = sink->topic;
  const SqlSettings properties = config_.with(query.overrides);
  TRY_ASSIGN(running.topology_, build_topology(query.plan, config_.application_id(query), server_.schemas()));
  TRY_ASSIGN(streams::ApplicationOptions options, runtime_options(properties, sources));
  // A reader sees a result only after its commit. A table gains from waiting, because it combines the updates of a key.
  if (options.commits_when_idle && !query.plan->table) options.commit_interval_ms /= 2;
  options.endpoint = url_;
  options.paused = query.paused;
  if (config_.headless) {  // no command topic makes the servers agree
    uint32_t digest = crc32c(as_bytes(query.statement));
    for (const SourcePtr& source : sources) digest = crc32c(as_bytes(source->statement), digest);
    options.definition = fmt::format("{:08x}", digest);
  }
  if (state.starts.contains(query.id)) options.start_offsets = *state.starts.at(query.id);
  // A table that is derived from only the newer rows of another would be wrong.
  options.from_beginning |= std::ranges::all_of(sources, &Source::table);
  // A query of the first plan version that has lost its offsets begins where it first began.
  options.from_beginning |= query.plan->places_keys && !properties.contains(kOffsetResetKey);
  streams::ApplicationEvents events{
      .on_problem = log_.reporter(query.id, properties,
                                  config_.headless ? std::nullopt : std::optional(query.skipped))};
  events.on_started = [this, &running] {
    running.started_ = true;
    changed_.notify_all();
  };
  TRY_ASSIGN(running.application_,
             streams::Application::start(server_.session(), directory_, running.topology_, std::move(options),
                                         std::move(events), trace_));
  return {};
}

// Every server does this for every ended query: the server that took the statement may have crashed, and the
// group can be deleted only after its last member has left.
void QueryRunner::clean_up(const ServiceState& state) {
  std::set<std::string> needed;
  for (const auto& [id, query] : state.catalog.queries) needed.insert(config_.application_id(*query));
  for (const std::string& application : directory_.applications()) {
    std::string_view id = application;
    if (!take_prefix(id, config_.application_prefix()) || needed.contains(application)) continue;
    if (const Status removed = directory_.remove_application(application); !removed.ok())
      trace_.warn("cannot delete the state of query {}: {}", id, removed.error().message);
  }
  std::erase_if(cleaned_,
                [&](const PersistentQueryPtr& query) { return !std::ranges::contains(state.ended, query); });
  for (const PersistentQueryPtr& query : state.ended) {
    if (cleaned_.contains(query)) continue;
    const auto topology = build_topology(query->plan, config_.application_id(*query), server_.schemas());
    const Status deleted = topology.ok() ? streams::delete_from_cluster(server_.session(), **topology)
                                         : Status(topology.error());
    if (deleted.code() == ErrorCode::non_empty_group) continue;  // another server has not stopped it yet
    if (deleted.code() == ErrorCode::cancelled || client::is_temporary(deleted.code())) return;
    if (!deleted.ok())
      trace_.warn("cannot delete the internal topics of query {}: {} ({})", query->id,
                  deleted.error().message, error_name(deleted.code()));
    cleaned_.insert(query);
  }
}

// Completes DELETE TOPIC if the server that took the statement did not. By id, so that a later topic of the same
// name stays.
void QueryRunner::finish_deletions(const ServiceState& state) {
  std::erase_if(deleted_, [&](const Uuid& id) { return !std::ranges::contains(state.deleted_topics, id); });
  if (std::ranges::all_of(state.deleted_topics, [this](const Uuid& id) { return deleted_.contains(id); }))
    return;
  const Result<client::ClusterView> view = server_.session().metadata(std::nullopt);
  for (const Uuid& id : state.deleted_topics) {
    if (!view.ok() || deleted_.contains(id)) continue;
    const client::TopicInfo* topic = view->topic(id);
    const auto declared_again = [&](const auto& entry) { return entry.second->topic == topic->name; };
    const Status deleted = topic == nullptr || std::ranges::any_of(state.catalog.sources, declared_again)
                               ? Status()
                               : client::delete_topic(server_.session(), id);
    if (deleted.code() != ErrorCode::unknown_topic_id && !deleted.ok()) {
      if (deleted.code() == ErrorCode::cancelled || client::is_temporary(deleted.code())) return;
      // The statement's author deletes it with its own login, and gets that error if there is one.
      trace_.debug("cannot delete the dropped topic {}: {}", id.to_string(), error_name(deleted.code()));
    }
    deleted_.insert(id);
  }
}

void QueryRunner::report_failures() {
  for (const auto& [id, running] : all()) {
    for (const auto& failure : running->status().failures) {
      if (failure.wall_ms <= running->reported_wall_ms_) continue;
      running->reported_wall_ms_ = failure.wall_ms;
      log_.report_failure(id, failure.error);
    }
  }
}

}  // namespace millrace::sql
