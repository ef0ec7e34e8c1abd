// POST /ksql/migrate: takes over the streams, tables, types and queries of a ksqlDB service. The answer has one JSON
// object on each line, as the work goes on: {kind, name, outcome, lines}. The last one has the kind "end".
//
// The command that creates a query is stored last, after its state and offsets are written under a name that no other
// attempt has. So an attempt that fails leaves nothing that a query uses, and a repeated one skips what exists.
#include <nlohmann/json.hpp>
#include <set>

#include "base/binary/crc32c.h"
#include "base/strings/text.h"
#include "client/admin/groups/group_changes.h"
#include "io/posix_random.h"
#include "platform/blocking/without_exceptions.h"
#include "platform/sql/migration/differences.h"
#include "platform/sql/migration/handover.h"
#include "platform/sql/migration/state_transfer.h"
#include "platform/sql/migration/translation.h"
#include "platform/sql/planner/dialect.h"
#include "platform/sql/planner/messages.h"
#include "platform/sql/planner/queries.h"
#include "platform/sql/planner/settings.h"
#include "platform/sql/service/handlers.h"
#include "platform/sql/service/topics.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::sql {
namespace {

constexpr std::string_view kCommandTopicSuffix = "_command_topic";

Result<KsqldbService> read_ksqldb_service(ClientCall& call, const std::string& id) {
  KsqldbService service{.id = id};
  const std::string topic = service.prefix().append(kCommandTopicSuffix);
  TRY_ASSIGN(const std::vector<LogRange> ranges, ranges_of_topic(call.caller->session(), topic));
  if (ranges.empty()) {
    TRY_ASSIGN(const client::ClusterView view, call.caller->session().metadata(std::nullopt));
    std::vector<std::string> ids;
    for (const auto& entry : view.topics()) {
      std::string_view name = entry.first;
      if (!take_prefix(name, "_confluent-ksql-") || !name.ends_with(kCommandTopicSuffix)) continue;
      name.remove_suffix(kCommandTopicSuffix.size());
      if (name != call.engine.config.service_id && ids.size() < 20) ids.push_back(quote_string(name));
    }
    return refusal(Refusal::not_found,
                   fmt::format("There is no topic {}. Check ksql.service.id of ksqlDB; the cluster has {}.",
                               topic, ids.empty() ? "no other service" : comma_list(ids)));
  }
  if (ranges.size() != 1 || ranges[0].start > 0)
    return bad_statement(fmt::format(
        "{} has several partitions or has lost its first commands. Restore it from a backup.", topic));
  PartitionReader reader(call.caller->session(), ranges[0], call.job.stopped());
  while (true) {
    TRY_ASSIGN(const auto batch, reader.next());
    if (!batch) return service;
    const client::FetchedRecord& record = batch->records[0];
    if (!record.value) continue;
    if (const Status folded = service.fold(as_text(*record.value), record.timestamp_ms); !folded)
      return bad_statement(
          fmt::format("Offset {} of {} cannot be used: {}.", record.offset, topic, folded.error().message));
  }
}

class Migration {
 public:
  Migration(ClientCall& call, KsqldbService service, bool executes, StatePtr state)
      : call_(call), service_(std::move(service)), executes_(executes), state_(*state) {}

  /// Also completes the ids of the queries that have no plan.
  Status check_stopped() {
    TRY_ASSIGN(const auto groups, client::list_groups(call_.caller->session()));
    std::vector<std::string> running;
    for (KsqldbQuery& query : service_.queries) {
      const std::string stem = query.group();
      int64_t number = -1;
      for (auto group = groups.lower_bound(stem);
           !query.has_plan && group != groups.end() && group->first.starts_with(stem); ++group)
        number = std::max(number, parse_integer(group->first.substr(stem.size())).value_or(-1));
      if (number >= 0) query.id += std::to_string(number);
      if (!groups.contains(query.group())) continue;
      TRY_ASSIGN(const client::GroupDescription group,
                 client::describe_group(call_.caller->session(), query.group()));
      if (!group.members.empty()) running.push_back(query.id);
    }
    if (running.empty()) return {};
    return Error(ErrorCode::non_empty_group,
                 fmt::format("ksqlDB still runs {}. Stop all its servers, and wait until their sessions have "
                             "ended, by default for 45 s.",
                             comma_list(running)));
  }

  void run() {
    for (const std::string& note : service_.notes) tell("note", "", "left", {note});
    for (const auto& [name, text] : service_.types)
      attempt("type", name, [&](Lines&) { return create_type(name, text); });
    for (const auto& [name, source] : service_.sources) {
      const auto creates = [&](const KsqldbQuery& query) { return query.sink == name && !query.inserts; };
      if (std::ranges::none_of(service_.queries, creates)) declare(name);
    }
    for (const KsqldbQuery& query : service_.queries) {
      if (const Result<ast::Statement> statement = parse_statement(query.text);
          statement && !statement->read_only) {
        declare(statement->query.from.name.text);
        for (const ast::Join& join : statement->query.joins) declare(join.right.name.text);
      }
      if (query.inserts) declare(query.sink);
      // Without its query the stream or table is still declared, so that those who read it can go on.
      if (!attempt("query", query.id, [&](Lines& lines) { return start(query, lines); }, query.text))
        declare(query.sink);
      seen_.insert(query.sink);
    }
  }

  void tell_end() { tell("end", "", refused_ > 0 ? "refused" : executes_ ? "done" : "planned", {}); }

  void tell(std::string_view kind, const std::string& name, std::string_view outcome,
            const std::vector<std::string>& lines) {
    if (outcome == "refused") ++refused_;
    call_.job.write(
        serde::dump_json({{"kind", kind}, {"name", name}, {"outcome", outcome}, {"lines", lines}}) + "\n");
  }

 private:
  using Lines = std::vector<std::string>;
  using Facts = std::map<std::string, std::string>;
  using Created = Result<bool>;  // false: it exists

  /// `statement` is shown with a refusal, because the user must rewrite it and ksqlDB is stopped.
  bool attempt(std::string_view kind, const std::string& name, const std::function<Created(Lines&)>& step,
               std::string_view statement = {}) {
    if (call_.job.stopped()) return false;
    Lines lines;
    bool created = false;
    const Status done = blocking::without_exceptions([&]() -> Status {
      if (executes_) {
        TRY_ASSIGN(const StatePtr current, call_.engine.current_state());
        state_ = *current;
      }
      TRY_ASSIGN(created, step(lines));
      return {};
    });
    if (!done)
      lines = {done.error().message.empty() ? std::string(error_name(done.code())) : done.error().message};
    if (!done && !statement.empty()) lines.push_back(fmt::format("Its statement in ksqlDB: {}", statement));
    tell(kind, name, !done ? "refused" : !created ? "exists" : executes_ ? "done" : "planned", lines);
    return done.ok();
  }

  Created create_type(const std::string& name, const std::string& text) {
    TRY_ASSIGN(const ast::Statement statement, parse_statement(text));
    call_.overrides.clear();
    if (const auto known = state_.catalog.types.find(name); known != state_.catalog.types.end()) {
      TRY_ASSIGN(const SqlType type, resolve_type(statement.type, state_.catalog.custom_types()));
      if (type == known->second) return false;
    }
    TRY_ASSIGN(Prepared prepared, checked(statement, state_.catalog));
    TRY(store(fmt::format("type/{}/create", name), std::move(prepared), {}));
    return true;
  }

  /// Once for each name.
  void declare(const std::string& name) {
    const auto found = service_.sources.find(name);
    if (found == service_.sources.end() || !seen_.insert(name).second) return;
    const KsqldbSource& source = found->second;
    attempt(source.declaration.table ? "table" : "stream", name, [&](Lines& lines) -> Created {
      const auto known = state_.catalog.sources.find(name);
      if (known != state_.catalog.sources.end() && name == call_.engine.config.log.stream) {
        lines.emplace_back("This server has a processing log of its own under this name.");
        return false;
      }
      if (known != state_.catalog.sources.end()) {
        TRY(check_same_source(source, *known->second, state_.catalog));
        return false;
      }
      Facts facts;
      TRY_ASSIGN(const ast::Statement statement, translate_source(source, facts));
      if (statement.read_only && statement.table) return bad_statement("a SOURCE TABLE needs its query");
      call_.overrides = {{kDialectKey, source.has_plan ? "current" : "5"}};
      TRY_ASSIGN(Prepared prepared, checked(statement, state_.catalog));
      if (source.has_plan)
        TRY(check_same_source(source, *prepared.change.catalog.sources.at(name), state_.catalog));
      TRY(store(creation_id(statement), std::move(prepared), facts));
      return true;
    });
  }

  Created start(const KsqldbQuery& theirs, Lines& lines) {
    const std::string mark = fmt::format("-ksqldb-{:08x}-", crc32c(as_bytes(theirs.group())));
    const auto is_successor = [&](const PersistentQueryPtr& query) {
      return query->application_suffix.starts_with(mark);
    };
    for (const auto& [id, query] : state_.catalog.queries) {
      if (is_successor(query)) return false;
    }
    if (std::ranges::any_of(state_.ended, is_successor)) {
      lines.emplace_back("It has been terminated here, and is not started again.");
      return false;
    }
    TRY_ASSIGN(const ast::Statement statement, translate_query(theirs, service_, state_.catalog));
    TRY_ASSIGN(Prepared prepared, prepare_query(theirs, statement, lines));
    PersistentQuery query = *prepared.change.query;
    query.application_suffix = mark + fmt::format("{:08x}", crc32c(io::PosixRandom().uuid().bytes));
    TRY_ASSIGN(
        const streams::TopologyPtr topology,
        build_topology(query.plan, call_.engine.config.application_id(query), call_.caller->schemas()));
    const Succession succession{theirs,
                                statement.query,
                                query.plan,
                                topology,
                                call_.caller->session(),
                                call_.caller->schemas(),
                                call_.job.stopped()};
    TRY_ASSIGN(Handover handover, plan_handover(succession));
    lines.insert(lines.begin(), handover.report.begin(), handover.report.end());
    if (query.id != theirs.id) lines.push_back(fmt::format("Its id here is {}.", query.id));
    if (theirs.paused) lines.emplace_back("It stays paused.");
    for (const std::string& reason : result_differences(statement.query, *query.plan))
      lines.push_back(fmt::format("Its results will differ from ksqlDB's: {}.", reason));
    if (executes_) TRY(transfer(succession, handover, prepared));
    // If this fails, the command may still have been stored, so its topics stay.
    TRY(store(creation_id(statement), std::move(prepared),
              {{kApplicationSuffixFact, query.application_suffix},
               {kPausedFact, theirs.paused ? "true" : "false"}}));
    if (executes_) delete_other_attempts(mark, query.application_suffix);
    return true;
  }

  Result<Prepared> prepare_query(const KsqldbQuery& theirs, const ast::Statement& statement, Lines& lines) {
    if (!theirs.inserts && state_.catalog.creator(theirs.sink))
      return bad_statement(
          fmt::format("another query fills {} here. If you have written it in place of this one, nothing is "
                      "left to do. Otherwise "
                      "drop it, or use another ksql.service.id",
                      quote_name(theirs.sink)));
    call_.overrides = {{kDialectKey, theirs.has_plan ? "current" : "5"}};
    for (const auto& [key, value] : theirs.properties) {
      if (!override_property(call_.overrides, key, value))
        lines.push_back(fmt::format("The property {} has no effect here.", bounded_text(key)));
    }
    // The query gets the number that it has in ksqlDB, unless that is used up.
    Catalog catalog = state_.catalog;
    const auto number = parse_integer(theirs.id.substr(theirs.id.rfind('_') + 1), 0, INT32_MAX);
    catalog.next_query_number = std::max(catalog.next_query_number, number.value_or(0));
    Result<Prepared> prepared = with_their_columns(theirs, statement, catalog);
    // The first releases with plans still kept the key as ROWKEY without a word in the statement.
    const std::vector<ast::Column>& columns = service_.sources.at(theirs.sink).declaration.columns;
    if (prepared ||
        std::ranges::none_of(columns, [](const ast::Column& column) { return column.name.text == "ROWKEY"; }))
      return prepared;
    // They count the items of arrays from 1, unlike KSQL 5.
    if (theirs.text.contains('[')) return prepared;
    call_.overrides[kDialectKey] = "5";
    Result<Prepared> older = with_their_columns(theirs, statement, catalog);
    if (!older) return prepared;
    lines.emplace_back("It runs in the dialect of KSQL 5.");
    return older;
  }

  Result<Prepared> with_their_columns(const KsqldbQuery& theirs, const ast::Statement& statement,
                                      const Catalog& catalog) {
    TRY_ASSIGN(Prepared prepared, checked(statement, catalog));
    if (!prepared.change.query) return bad_statement("its statement starts no query");
    const Catalog& after = prepared.change.catalog;
    std::vector<std::string> names = prepared.change.query->sources;
    names.push_back(theirs.sink);
    for (const std::string& name : names) {
      if (service_.sources.contains(name))
        TRY(check_same_source(service_.sources.at(name), *after.sources.at(name), after));
    }
    return prepared;
  }

  Status transfer(const Succession& succession, Handover& handover, const Prepared& prepared) {
    Engine& engine = call_.engine;
    TRY(create_resources(prepared, *call_.caller));  // first, because the registry may refuse the schemas
    TRY_ASSIGN(const streams::ApplicationOptions options,
               runtime_options(engine.config.with(call_.overrides), {}));
    blocking::Session& writer = engine.callers.own().session();
    Status done = transfer_state(succession, handover, writer, engine.directory, options);
    if (done) done = check_unchanged(succession.theirs, handover);
    if (!done)
      (void)streams::delete_from_cluster(writer, *succession.topology);  // or else the next attempt does
    return done;
  }

  Status check_unchanged(const KsqldbQuery& theirs, const Handover& handover) {
    const Result<client::GroupDescription> group =
        client::describe_group(call_.caller->session(), theirs.group());
    if (group.code() == ErrorCode::group_id_not_found) return {};
    TRY(group);
    const auto has_moved = [&](const auto& now) {
      const auto before = handover.committed.find(now.first);
      return now.second.offset != (before == handover.committed.end() ? -1 : before->second.offset);
    };
    if (group->members.empty() && std::ranges::none_of(group->offsets, has_moved)) return {};
    return bad_statement("ksqlDB has been started meanwhile. Stop it, and migrate again");
  }

  /// None of them can be stored any more, now that the query exists. What cannot be deleted only takes space.
  void delete_other_attempts(const std::string& mark, const std::string& own_suffix) {
    blocking::Session& session = call_.engine.callers.own().session();
    const auto is_other = [&](const std::string& name) {
      return name.starts_with(call_.engine.config.application_prefix()) && name.contains(mark) &&
             !name.contains(own_suffix);
    };
    const Result<client::ClusterView> view = session.metadata(std::nullopt);
    const auto groups = client::list_groups(session);
    if (!view || !groups) return;
    for (const auto& [name, topic] : view->topics()) {
      if (is_other(name)) (void)client::delete_topic(session, name);
    }
    for (const auto& [name, group] : *groups) {
      if (is_other(name)) (void)client::delete_group(session, name);
    }
  }

  Result<Prepared> checked(const ast::Statement& statement, const Catalog& catalog) {
    TRY(call_.check_describe(statement, catalog));
    Environment environment = call_.environment(catalog);
    environment.settings[kNarrowTypesKey] = "true";  // the topics and their schemas stay
    TRY_ASSIGN(Prepared prepared, prepare(statement, environment));
    if (prepared.create_topic)
      return bad_statement(fmt::format("the topic '{}' does not exist", prepared.create_topic->name));
    TRY(check_command(call_, state_, prepared));
    return prepared;
  }

  static std::string creation_id(const ast::Statement& statement) {
    return fmt::format("{}/`{}`/create", statement.table ? "table" : "stream", statement.name.text);
  }

  /// In a dry run only this object's catalog changes.
  Status store(std::string id, Prepared prepared, const Facts& facts) {
    if (!executes_) {
      state_.set_catalog(std::move(prepared.change.catalog), call_.user());
      return {};
    }
    TRY(create_resources(prepared, *call_.caller));
    StoredCommand stored{.id = std::move(id), .user = call_.user(), .command = std::move(prepared.command)};
    stored.command.overrides = call_.overrides;
    // If the offsets are lost, the query fails or repeats its work, but does not skip to the end of its inputs.
    for (const std::string& topic : prepared.topics_read) {
      TRY_ASSIGN(const client::TopicInfo info, call_.caller->session().topic(topic));
      stored.starts[streams::ApplicationOptions::start_key(topic, info.id)] = {};
    }
    for (const auto& [key, value] : facts) stored.command.facts[key] = value;
    TRY_ASSIGN(const auto outcome, call_.engine.submit(state_, std::move(stored)));
    if (!outcome) return bad_statement("another statement was run in the meantime. Migrate again");
    call_.engine.runner.await(*outcome);
    return {};
  }

  ClientCall& call_;
  KsqldbService service_;
  const bool executes_;
  ServiceState state_;
  std::set<std::string> seen_;  // the streams and tables that have been reported
  size_t refused_ = 0;
};

}  // namespace

Status serve_migration(ClientCall& call) {
  TRY(call.check_administrator());
  TRY_ASSIGN(const Json body, parse_body(call.request().body));
  const std::optional<std::string> id = serde::string_member(body, "serviceId");
  const bool executes = serde::boolean_member(body, "execute").value_or(false);
  if (!id) return refusal(Refusal::bad_request, "serviceId must be the ksql.service.id of ksqlDB.");
  if (*id == call.engine.config.service_id)
    return refusal(Refusal::bad_request,
                   fmt::format("This server has the ksql.service.id '{}', too. Give it another one, so that "
                               "ksqlDB's topics stay as they are.",
                               *id));
  std::unique_lock alone(call.engine.migration, std::try_to_lock);
  if (!alone) return refusal(Refusal::overloaded, "Another migration is running on this server.");
  TRY_ASSIGN(KsqldbService service, read_ksqldb_service(call, *id));
  TRY_ASSIGN(const StatePtr state, call.engine.current_state());
  Migration migration(call, std::move(service), executes, state);
  const Status stopped = migration.check_stopped();
  if (stopped.code() != ErrorCode::non_empty_group) TRY(stopped);
  if (!stopped && executes) return bad_statement(stopped.error().message);
  call.job.exchange().begin({.status = 200, .content_type = "application/vnd.ksqlapi.delimited.v1"});
  if (!stopped) migration.tell("service", *id, "refused", {stopped.error().message});
  migration.run();
  alone.unlock();  // the client may start the next one as soon as it has the last line
  migration.tell_end();
  call.job.exchange().end();
  return {};
}

}  // namespace millrace::sql
