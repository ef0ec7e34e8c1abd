#include <nlohmann/json.hpp>
#include "base/strings/text.h"
#include "platform/sql/functions/regex.h"
#include "platform/sql/service/handlers.h"
#include "platform/sql/service/topics.h"

namespace millrace::sql {
namespace {

constexpr int kCommandAttemptsMax = 200;

std::string command_id(const ast::Statement& s) {
  using enum ast::StatementKind;
  const char* control = s.kind == terminate ? "terminate"
                        : s.kind == pause   ? "pause"
                        : s.kind == resume  ? "resume"
                                            : nullptr;
  if (control != nullptr) return fmt::format("{}/{}/execute", control, s.all ? "ALL" : s.name.text);
  const char* action = s.kind == drop_source || s.kind == drop_type ? "drop"
                       : s.kind == alter_source                     ? "alter"
                                                                    : "create";
  if (s.kind == create_type || s.kind == drop_type) return fmt::format("type/{}/{}", s.name.text, action);
  return fmt::format("{}/`{}`/{}", s.table ? "table" : "stream", s.name.text, action);
}

Json command_status(const CommandOutcome& outcome) {
  return {{"status", "SUCCESS"},
          {"message", outcome.message},
          {"queryId", outcome.query_id.empty() ? Json() : Json(outcome.query_id)}};
}

Json command_entity(const CommandOutcome& outcome) {
  return {{"@type", "currentStatus"},
          {"commandId", outcome.id},
          {"commandStatus", command_status(outcome)},
          {"commandSequenceNumber", outcome.sequence}};
}

/// By name; zero if the brokers have no topic ids.
using DoomedTopics = std::map<std::string, Uuid>;

/// Adds the topic to `doomed` and to StoredCommand::deletes, unless it is gone.
Status note_deletion(Caller& caller, const std::string& topic, DoomedTopics& doomed, StoredCommand& stored) {
  TRY(caller.check(security::Operation::remove, topic));  // the server's own login may finish the deletion
  caller.session().on_loop([&] { caller.session().client().forget_topic(topic); });
  const Result<client::TopicInfo> info = caller.session().topic(topic);
  if (info.code() == ErrorCode::unknown_topic_or_partition) return {};
  TRY(info);
  doomed[topic] = info->id;
  if (!info->id.is_zero()) stored.deletes.push_back(info->id);
  return {};
}

Status delete_data(ClientCall& call, const std::string& topic, const DoomedTopics& doomed,
                   const std::vector<std::string>& subjects) {
  Caller& caller = *call.caller;
  const auto remains = [](const std::string& what, const Error& why) {
    return Error(why.code,
                 fmt::format("The stream or table was dropped, but '{}' may not be deleted: {} ({})", what,
                             why.message, error_name(why.code)));
  };
  if (const auto id = doomed.find(topic); id != doomed.end()) {
    // By its id, because another server may have been faster, and the topic may have been created again since.
    const Status deleted = id->second.is_zero() ? client::delete_topic(caller.session(), topic)
                                                : client::delete_topic(caller.session(), id->second);
    caller.session().on_loop([&] { caller.session().client().forget_topic(topic); });
    const ErrorCode code = deleted.code();
    if (!deleted.ok() && code != ErrorCode::unknown_topic_or_partition &&
        code != ErrorCode::unknown_topic_id) {
      // The user may go on using topics that could not be deleted.
      std::vector<Uuid> all;
      for (const auto& entry : doomed) all.push_back(entry.second);
      if (code != ErrorCode::cancelled && !client::is_temporary(code)) TRY(call.engine.keep_topics(all));
      return remains(topic, deleted.error());
    }
  }
  if (caller.registry_client() == nullptr) return {};
  for (const std::string& subject : subjects) {
    const auto answer =
        caller.registry_client()->call("DELETE", fmt::format("/subjects/{}", http::percent_encode(subject)));
    if (!answer.ok() && answer.code() != ErrorCode::not_found) return remains(subject, answer.error());
  }
  return {};
}

/// The ids and messages name streams and queries, also dropped ones, whose topics can no longer be checked.
Result<std::vector<std::shared_ptr<const CommandOutcome>>> visible_outcomes(const ClientCall& call) {
  TRY_ASSIGN(const StatePtr state, call.engine.current_state());
  std::vector<std::shared_ptr<const CommandOutcome>> outcomes = state->outcomes;
  if (!call.check_administrator().ok())
    std::erase_if(outcomes, [&](const auto& outcome) { return outcome->user != call.user(); });
  return outcomes;
}

Error lost_race() {
  return refusal(Refusal::overloaded,
                 "Other statements were stored first. This one had no effect; send it again.");
}

/// The topics of query results whose whole name matches one of the regular expressions.
Result<std::set<std::string>> listed_topics(const Json& patterns, const Catalog& catalog) {
  if (!patterns.is_null() && !patterns.is_array()) return bad_statement("it must be an array");
  std::set<std::string> topics;
  Arena arena;
  RowContext context({}, arena);
  Regex regex;
  for (const Json& item : patterns) {
    if (!item.is_string()) return bad_statement("its items must be strings");
    const auto pattern = item.get<std::string>();
    TRY(regex.compile(pattern, context));  // alone first, so that it cannot close the group below
    TRY(regex.compile(fmt::format("^(?:{})$", pattern), context));
    for (const auto& [name, source] : catalog.sources) {
      regex.start(source->topic, context);
      if (source->derived && regex.find()) topics.insert(source->topic);
    }
    TRY(context.finish({}));
  }
  return topics;
}

/// How much of one of the server's limits the persistent queries use.
struct Usage {
  int64_t all = 0;
  int64_t own = 0;

  /// One user can have half, and the last quarter is reserved for administrators.
  bool is_within_share(int64_t limit) const { return own <= limit - limit / 2 && all <= limit - limit / 4; }
};

/// Also checks the properties of `added` together; so far each was checked alone.
Status check_limits(const ClientCall& call, const ServiceState& base, const Catalog& catalog,
                    const PersistentQuery& added) {
  const ServiceConfig& config = call.engine.config;
  Usage queries, cache_bytes;
  for (const auto& [id, query] : catalog.queries) {
    const auto options = runtime_options(config.with(id == added.id ? call.overrides : query->overrides), {});
    if (id == added.id) TRY(options);
    const int64_t bytes = options.ok() ? options->state_cache_bytes() : 0;
    const bool is_own = id == added.id || base.query_owners.at(id) == call.user();
    queries = {queries.all + 1, queries.own + (is_own ? 1 : 0)};
    cache_bytes = {cache_bytes.all + bytes, cache_bytes.own + (is_own ? bytes : 0)};
  }
  const bool is_further = catalog.queries.size() > base.catalog.queries.size();
  if (cache_bytes.all > config.persistent_cache_bytes_max)
    return bad_statement(
        "The caches of the persistent queries would be too large "
        "(ksql.query.persistent.max.bytes.buffering.total). "
        "Terminate one, or set a smaller cache.max.bytes.buffering.");
  if (is_further && queries.all > config.persistent_queries_max)
    return bad_statement(
        "There are too many persistent queries (ksql.query.persistent.active.limit). Terminate one first.");
  if (cache_bytes.is_within_share(config.persistent_cache_bytes_max) &&
      (!is_further || queries.is_within_share(config.persistent_queries_max)))
    return {};
  const Status is_administrator = call.check_administrator();
  if (is_administrator.code() != ErrorCode::topic_authorization_failed) return is_administrator;
  return bad_statement(
      "This query would exceed your share of the persistent queries or of their caches. One user can have "
      "half of ksql.query.persistent.active.limit and of ksql.query.persistent.max.bytes.buffering.total, "
      "and the last quarter is reserved for administrators. Terminate a query, or set a smaller "
      "cache.max.bytes.buffering.");
}

}  // namespace

// Rights follow from what changes, so that no kind of statement can be forgotten.
Status check_command(const ClientCall& call, const ServiceState& base, const Prepared& prepared) {
  const Catalog& before = base.catalog;
  const Catalog& after = prepared.change.catalog;
  for (const std::string& topic : prepared.topics_read)
    TRY(call.caller->check(security::Operation::read, topic));
  for (const std::string& topic : prepared.topics_written) TRY(call.check_write(topic));
  if (prepared.create_topic) TRY(call.check_write(prepared.create_topic->name));
  for (const auto& [name, source] : before.sources) {
    if (source->topic == prepared.delete_topic)
      TRY(call.check_source(security::Operation::describe, *source));
  }
  if (prepared.delete_topic) {
    TRY(call.check_write(*prepared.delete_topic));
    TRY(call.caller->check(security::Operation::remove, *prepared.delete_topic));
  }
  const auto check_change = [&](const std::string& name) {
    if (base.source_owners.at(name) == call.user()) return Status();
    return call.check_source(security::Operation::write, *before.sources.at(name));
  };
  for (const auto& [name, source] : before.sources) {
    if (!after.sources.contains(name) || after.sources.at(name) != source) TRY(check_change(name));
  }
  for (const auto& [id, query] : before.queries) {
    if (after.queries.contains(id) && after.queries.at(id) == query) continue;
    TRY(query->kind == PersistentQuery::Kind::source_table
            ? check_change(query->sink)
            : call.check_source(security::Operation::write, *before.sources.at(query->sink)));
  }
  for (const auto& [name, owner] : base.type_owners) {
    if (!after.types.contains(name) && owner != call.user()) TRY(call.check_administrator());
  }
  const bool drops =
      after.sources.size() < before.sources.size();  // its topic may have been the user's last one
  if (prepared.topics_read.empty() && prepared.topics_written.empty() && !prepared.create_topic && !drops)
    TRY(call.caller->check_any());
  return prepared.change.query ? check_limits(call, base, after, *prepared.change.query) : Status();
}

Result<Json> run_command(ClientCall& call, const ast::Statement& statement) {
  if (statement.kind == ast::StatementKind::terminate && call.close_query(statement.name.text))
    return Json{{"@type", "terminate_query"}, {"queryId", statement.name.text}, {"wasTerminated", true}};
  for (int attempt = 0; attempt < kCommandAttemptsMax && !call.job.stopped(); ++attempt) {
    TRY_ASSIGN(const StatePtr base, call.engine.current_state());
    TRY(call.check_describe(statement, base->catalog));
    TRY_ASSIGN(const Prepared prepared, call.prepare(statement, call.environment(base->catalog)));
    if (prepared.change.skipped) {
      const bool drops = statement.kind == ast::StatementKind::drop_source ||
                         statement.kind == ast::StatementKind::drop_type;
      if (!drops) return warning_entity(prepared.change.message);
      return command_entity(
          {.sequence = base->sequence - 1, .id = command_id(statement), .message = prepared.change.message});
    }
    TRY(check_command(call, *base, prepared));
    TRY(create_resources(prepared, *call.caller));
    StoredCommand stored{.id = command_id(statement), .user = call.user(), .command = prepared.command};
    stored.command.overrides = call.overrides;
    if (prepared.change.query) {
      for (const std::string& topic : prepared.topics_read) {
        TRY_ASSIGN(const client::TopicInfo info, call.caller->session().topic(topic));
        TRY_ASSIGN(stored.starts[streams::ApplicationOptions::start_key(topic, info.id)],
                   stable_end_offsets(call.caller->session(), topic));
      }
    }
    DoomedTopics doomed;
    if (prepared.delete_topic) TRY(note_deletion(*call.caller, *prepared.delete_topic, doomed, stored));
    TRY_ASSIGN(const auto outcome, call.engine.submit(*base, std::move(stored)));
    if (!outcome) continue;
    call.warnings = prepared.warnings;
    if (!call.engine.runner.await(*outcome))
      call.warnings.emplace_back(
          "The statement is stored, but has not taken effect yet. See SHOW QUERIES EXTENDED.");
    if (prepared.delete_topic)
      TRY(delete_data(call, *prepared.delete_topic, doomed, prepared.delete_subjects));
    return command_entity(*outcome);
  }
  return lost_race();
}

Status serve_termination(ClientCall& call) {
  TRY(call.check_administrator());
  TRY_ASSIGN(Json body, parse_body(call.request().body.empty() ? "{}" : call.request().body));
  TRY_ASSIGN(const StatePtr base, call.engine.current_state());
  const auto topics = listed_topics(body["deleteTopicList"], base->catalog);
  if (!topics.ok())
    return refusal(Refusal::bad_request, fmt::format("deleteTopicList: {}", topics.error().message));
  StoredCommand stored{.id = "terminate/CLUSTER/execute", .user = call.user(), .clears = true};
  DoomedTopics doomed;
  for (const std::string& topic : *topics) TRY(note_deletion(*call.caller, topic, doomed, stored));
  TRY_ASSIGN(const auto outcome, call.engine.submit(*base, std::move(stored)));
  if (!outcome) return lost_race();
  call.engine.runner.await(*outcome);
  for (const auto& [name, source] : base->catalog.sources) {
    if (!source->derived || !topics->contains(source->topic)) continue;
    std::vector<std::string> subjects;
    for (const Encoding* part : {&source->key, &source->value}) {
      if (part->registry_format()) subjects.push_back(part->subject);
    }
    TRY(delete_data(call, source->topic, doomed, subjects));
  }
  Json entity = command_entity(*outcome);
  entity.update({{"statementText", "TERMINATE CLUSTER;"}, {"warnings", Json::array()}});
  return call.respond(Json::array({entity}));
}

Status serve_command_statuses(ClientCall& call) {
  TRY_ASSIGN(const auto outcomes, visible_outcomes(call));
  Json all = Json::object();
  for (const auto& outcome : outcomes) all[outcome->id] = "SUCCESS";
  return call.respond({{"commandStatuses", all}});
}

Status serve_command_status(ClientCall& call) {
  TRY_ASSIGN(const auto outcomes, visible_outcomes(call));
  const auto plain = [](std::string text) {
    std::erase(text, '`');
    return upper_case(text);
  };
  const http::Request& request = call.request();
  const std::string id =
      plain(fmt::format("{}/{}/{}", request.param("type"), request.param("entity"), request.param("action")));
  const auto found =
      std::find_if(outcomes.rbegin(), outcomes.rend(), [&](const auto& o) { return plain(o->id) == id; });
  if (found == outcomes.rend()) return refusal(Refusal::not_found, "Command not found");
  return call.respond(command_status(**found));
}

}  // namespace millrace::sql
