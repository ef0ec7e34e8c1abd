#include "platform/sql/service/engine.h"

#include "client/admin/groups/group_description.h"
#include "platform/sql/planner/query_plan.h"
#include "platform/sql/planner/settings.h"

#include <nlohmann/json.hpp>
#include "base/strings/json_string.h"
#include "io/posix_random.h"
#include "platform/blocking/without_exceptions.h"
#include "platform/service/peers.h"
#include "platform/sql/service/topics.h"
#include "platform/sql/syntax/parser.h"

namespace millrace::sql {
namespace {

http::ClientConfig peer_client(const ServiceConfig& config, int64_t timeout_ms) {
  return {.tls = service::peer_tls(config.server.tls), .connect_timeout_ms = 2'000, .timeout_ms = timeout_ms};
}

Result<bool> has_run_without_suffix(client::Session& session, const std::string& application_id) {
  const Result<client::GroupOffsets> committed = client::committed_of(session, application_id);
  if (committed.code() != ErrorCode::group_id_not_found) TRY(committed);
  if (committed.ok() && !committed->empty()) return true;
  TRY_ASSIGN(const client::ClusterView view, session.metadata(std::nullopt));
  return std::ranges::any_of(
      view.topics(), [&](const auto& topic) { return topic.first.starts_with(application_id + "-"); });
}

}  // namespace

Engine::Engine(const ServiceConfig& settings, const FunctionRegistry& known_functions,
               blocking::SessionSetup connection, streams::StateDirectory& state_directory,
               std::string own_url, const Trace& parent_trace)
    : config(settings),
      functions(known_functions),
      directory(state_directory),
      url(std::move(own_url)),
      trace(parent_trace),
      session(std::move(connection)),
      callers(session, {.separate_logins = config.separate_logins}, config),
      log(config.log, session, trace),
      runner(config, callers.own(), directory, log, url, trace),
      peers(peer_client(config, 5'000)),
      scanning_peers(peer_client(config, 600'000)),
      jobs({.requests = config.requests_max,
            .queries = config.push_queries_max,
            .cache_bytes = config.push_cache_bytes_max,
            .shared_by_users = config.server.needs_login()}) {
  if (config.headless) {
    headless_ = std::thread([this] { run_headless(); });
  } else {
    commands_.emplace(config, callers.own().session(), functions, trace,
                      [this](StatePtr next) { publish(std::move(next)); });
  }
}

Engine::~Engine() {
  jobs.stop();
  callers.cancel();
  if (commands_) commands_->stop();
  if (headless_.joinable()) headless_.join();
  jobs.join();
}

void Engine::publish(StatePtr next) {
  runner.follow(next);
  const std::lock_guard lock(mutex_);
  state_.swap(next);
  published_.notify_all();
}

Result<StatePtr> Engine::state() const {
  const std::lock_guard lock(mutex_);
  if (!state_) return refusal(Refusal::not_ready, "The server has not loaded its statements yet.");
  if (state_->damage.empty()) return state_;
  return refusal(Refusal::degraded, fmt::format("The server cannot use its command topic {}. {}",
                                                config.command_topic(), state_->damage));
}

service::Health Engine::health() const {
  using State = service::Health::State;
  const std::lock_guard lock(mutex_);
  if (!state_)
    return {State::starting,
            commands_ ? commands_->loading_reason() : "ksql.queries.file does not run yet; see the log"};
  if (commands_ && commands_->is_deleted())
    return {State::degraded, fmt::format("the command topic {} was deleted", config.command_topic())};
  if (state_->damage.empty()) return {};
  return {State::unavailable,
          fmt::format("the command topic {} cannot be used; see the log", config.command_topic())};
}

Result<StatePtr> Engine::current_state() {
  TRY(commands_->sync());
  {
    std::unique_lock lock(mutex_);
    published_.wait_for(lock, std::chrono::seconds(1), [this] { return state_ != nullptr; });
  }
  TRY_ASSIGN(const StatePtr base, state());
  TRY(create_processing_log(*base));
  return state();
}

// The first request does this, so that a server that nobody uses creates no topic.
Status Engine::create_processing_log(const ServiceState& base) {
  const bool needs_stream = base.unused && !config.log.stream.empty();
  if (needs_stream || !has_log_) TRY(log.create_topic(callers.own().session()));
  has_log_ = true;
  if (!needs_stream) return {};
  TRY_ASSIGN(const ast::Statement statement, parse_statement(log.create_stream_statement()));
  TRY_ASSIGN(const Prepared prepared, prepare(statement, environment(base.catalog, callers.own(), {})));
  TRY(submit(base,
             {.id = fmt::format("stream/`{}`/create", config.log.stream), .command = prepared.command}));
  return {};
}

Result<std::optional<CommandOutcome>> Engine::submit(const ServiceState& base, StoredCommand command) {
  command.sequence = base.sequence;
  command.nonce = io::PosixRandom().uuid().to_string();
  // A record that cannot be applied would stop every server.
  ServiceState trial = base;
  trial.fold(command.encode(), functions);
  if (trial.sequence == base.sequence)
    return bad_statement("The statement cannot be stored. " + trial.damage);

  TRY(commands_->append(command));
  std::unique_lock lock(mutex_);
  if (published_.wait_for(lock, std::chrono::seconds(5),
                          [&] { return state_ && state_->sequence > base.sequence; })) {
    for (const auto& outcome : state_->outcomes) {
      if (outcome->sequence == command.sequence)
        return outcome->nonce == command.nonce ? std::optional(*outcome) : std::nullopt;
    }
  }
  return Error(ErrorCode::timed_out,
               "The statement may or may not take effect: this server has not read it back.");
}

Status Engine::keep_topics(std::vector<Uuid> topics) {
  return commands_->append({.sequence = -1, .id = "topic/keep", .keeps = std::move(topics)});
}

Environment Engine::environment(const Catalog& catalog, Caller& caller, const SqlSettings& overrides) const {
  return {catalog, functions, config.with(overrides),
          [&caller](const std::string& name) { return topic_shape(caller.session(), name); },
          caller.schemas()};
}

// Retries, because brokers, input topics and schemas may appear after the server has started.
void Engine::run_headless() {
  std::string reported;
  do {
    const Status loaded = blocking::without_exceptions([this] { return load_queries_file(); });
    if (loaded.ok() || loaded.code() == ErrorCode::cancelled) return;
    if (std::exchange(reported, loaded.error().message) != loaded.error().message)
      trace.error("ksql.queries.file: {} (retrying)", reported);
  } while (callers.own().session().pause(1'000).ok());
}

Status Engine::load_queries_file() {
  ServiceState loaded;
  SqlSettings overrides;
  int64_t insert_count = 0;
  for (const ast::Statement& statement : *config.headless) {
    if (statement.kind == ast::StatementKind::set)
      TRY(override_property(overrides, statement.name.text, statement.value));
    if (statement.kind == ast::StatementKind::unset)
      TRY(override_property(overrides, statement.name.text, std::nullopt));
    if (!is_command(statement.kind)) continue;
    // A query keeps its id, and so its offsets and state, when other statements are added to the file.
    loaded.catalog.next_query_number =
        statement.kind == ast::StatementKind::insert_select ? insert_count++ : 0;
    TRY_ASSIGN(Change change, load_statement(statement, loaded.catalog, overrides));
    loaded.catalog = std::move(change.catalog);
  }
  TRY(log.create_topic(callers.own().session()));
  publish(std::make_shared<const ServiceState>(std::move(loaded)));
  return {};
}

// No stored command says by which version a query of the file was planned, so its group and its topics do: those of
// the first version have no suffix.
Result<Change> Engine::load_statement(const ast::Statement& statement, const Catalog& catalog,
                                      const SqlSettings& overrides) {
  Environment planning = environment(catalog, callers.own(), overrides);
  TRY_ASSIGN(Prepared prepared, prepare(statement, planning));
  if (prepared.change.skipped) return std::move(prepared.change);
  if (const PersistentQueryPtr query = prepared.change.query; query) {
    const auto same = catalog.queries.find(query->id);
    if (same != catalog.queries.end() && same->second->sink != query->sink)
      return error_at(statement.position,
                      fmt::format("The queries of {} and {} would both have the id {}. Rename one of them.",
                                  same->second->sink, query->sink, query->id));
    TRY_ASSIGN(const bool is_first_version,
               has_run_without_suffix(callers.own().session(), config.application_prefix() + query->id));
    if (is_first_version) {
      planning.settings[kPlanVersionKey] = kFirstPlanVersion;
      TRY_ASSIGN(prepared, prepare(statement, planning));
    }
  }
  TRY(create_resources(prepared, callers.own()));
  prepared.command.overrides = overrides;
  TRY_ASSIGN(Change change, sql::apply(prepared.command, catalog, functions));
  if (change.query && change.query->plan->places_keys) {
    auto marked = std::make_shared<PersistentQuery>(*change.query);
    marked->application_suffix = fmt::format(".{}", kPlanVersion);
    change.catalog.queries[change.query->id] = std::move(marked);
  }
  return change;
}

Status create_resources(const Prepared& prepared, Caller& caller) {
  for (const NewSchema& schema : prepared.register_schemas) {
    if (!caller.schemas()) return no_registry();
    // Not through the client's cache: the subject may have been deleted since.
    const std::string body = fmt::format(R"({{"schemaType":"{}","schema":{}}})",
                                         serde::format_name(schema.format), json_quoted(schema.text));
    const auto added = caller.registry_client()->call(
        "POST", fmt::format("/subjects/{}/versions", http::percent_encode(schema.subject)), body);
    if (added.ok()) continue;
    const bool is_open_object = added.error().message.contains("OPEN_CONTENT_MODEL");
    return Error(
        added.code(),
        fmt::format(
            "Cannot register the schema of {}: {}{}", schema.subject, added.error().message,
            is_open_object
                ? " To add a column with JSON_SR, first set compatibilityPolicy=LENIENT for the subject."
                : ""));
  }
  if (!prepared.create_topic) return {};
  const TopicToCreate& topic = *prepared.create_topic;
  const auto replicas = static_cast<int16_t>(std::min<int32_t>(topic.shape.replicas, INT16_MAX));
  return ensure_topic(caller.session(), {topic.name, topic.shape.partitions, replicas, topic.configs});
}

}  // namespace millrace::sql
