// POST /ksql, and the statements that need no catalog.
#include <nlohmann/json.hpp>
#include "base/strings/text.h"
#include "client/admin/groups/group_description.h"
#include "platform/sql/functions/registry.h"
#include "platform/sql/service/dry_run.h"
#include "platform/sql/service/handlers.h"
#include "platform/sql/service/topics.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::sql {
namespace {

constexpr int64_t kAssertionMsMax = 100'000;  // below the HTTP server's limit for a handler
constexpr size_t kEntitiesBytesMax = 16 << 20;

struct TopicConsumers {
  std::set<std::string> groups;
  std::set<std::string> members;
};

Result<std::map<std::string, TopicConsumers>> consumers_by_topic(client::Session& session) {
  std::map<std::string, TopicConsumers> all;
  TRY_ASSIGN(const auto groups, client::list_groups(session, "Stable"));
  for (const auto& [name, listing] : groups) {
    const auto group = client::describe_group(session, name);
    if (!group.ok()) continue;  // deleted meanwhile, or not visible to the caller
    for (const auto& member : group->members) {
      for (const client::TopicPartition& where : member.partitions) {
        all[where.topic].groups.insert(name);
        all[where.topic].members.insert(member.member_id);
      }
    }
  }
  return all;
}

Result<Json> list_topics(ClientCall& call, const ast::Statement& statement) {
  TRY_ASSIGN(const client::ClusterView view, call.caller->session().metadata(std::nullopt));
  std::map<std::string, TopicConsumers> consumers;
  if (statement.extended) {
    TRY_ASSIGN(consumers, consumers_by_topic(call.caller->session()));
  }
  Json topics = Json::array();
  for (const auto& [name, topic] : view.topics()) {
    if (!statement.all && call.engine.config.hides_topic(name)) continue;
    Json& item = topics.emplace_back(Json{{"name", name}, {"replicaInfo", Json::array()}});
    for (const auto& partition : topic.partitions) item["replicaInfo"].push_back(partition.replicas.size());
    if (!statement.extended) continue;
    item["consumerCount"] = consumers[name].members.size();
    item["consumerGroupCount"] = consumers[name].groups.size();
  }
  return Json{{"@type", statement.extended ? "kafka_topics_extended" : "kafka_topics"}, {"topics", topics}};
}

Json list_functions(const FunctionRegistry& functions) {
  Json all = Json::array();
  for (const auto& [name, f] : functions.all())
    all.push_back({{"name", name}, {"type", kind_name(f.kind)}, {"category", f.category}});
  return {{"@type", "function_names"}, {"functions", all}};
}

Result<Json> function_entity(const FunctionRegistry& functions, const ast::Name& name) {
  const Function* function = functions.find(upper_case(name.text));
  if (function == nullptr)
    return error_at(name.position,
                    fmt::format("There is no function {}. SHOW FUNCTIONS lists them.", name.text));
  Json overloads = Json::array();
  for (const Overload& overload : function->overloads) {
    Json arguments = Json::array();
    for (const Parameter& p : overload.signature.parameters)
      arguments.push_back({{"name", p.name},
                           {"type", p.type.text},
                           {"description", p.optional ? "optional" : ""},
                           {"isVariadic", p.variadic}});
    overloads.push_back(
        {{"arguments", arguments}, {"returnType", overload.signature.result.text}, {"description", ""}});
  }
  return Json{{"@type", "describe_function"},
              {"name", function->name},
              {"description", function->description},
              {"author", ""},
              {"version", ""},
              {"path", "internal"},
              {"functions", overloads},
              {"type", kind_name(function->kind)}};
}

Json list_properties(const ClientCall& call) {
  const ServiceConfig& config = call.engine.config;
  const auto shown = [](const std::string& url) { return !url.contains('@') ? url : "[hidden]"; };
  SqlSettings values = config.with(call.overrides);
  values.insert({{"ksql.service.id", config.service_id},
                 {"ksql.streams.bootstrap.servers", config.brokers.bootstrap},
                 {"ksql.schema.registry.url", shown(config.schemas.urls)},
                 {"ksql.connect.url", shown(config.connect_url)}});
  // These are listed without a value, because the default can depend on the query.
  for (const std::string& name : session_property_names()) values.try_emplace(name);
  Json properties = Json::array();
  Json overwritten = Json::array();
  for (const auto& [name, value] : values) {
    const bool editable = session_property(name).ok();
    properties.push_back({{"name", name},
                          {"scope", "KSQL"},
                          {"value", value},
                          {"editable", editable},
                          {"level", editable ? "QUERY" : "SERVER"}});
    if (call.overrides.contains(name)) overwritten.push_back(name);
  }
  return {{"@type", "properties"},
          {"properties", properties},
          {"overwrittenProperties", overwritten},
          {"defaultProperties", Json::array()}};
}

Json list_variables(const Variables& variables) {
  Json all = Json::array();
  for (const auto& [name, value] : variables) all.push_back({{"name", name}, {"value", value}});
  return {{"@type", "variables"}, {"variables", all}};
}

// These two say what is not as asserted, or nothing.

Result<std::string> topic_mismatch(Caller& caller, const ast::Statement& s) {
  TRY_ASSIGN(const auto shape, topic_shape(caller.session(), s.name.text));
  if (shape.has_value() != s.assertion.exists)
    return fmt::format("Topic {} {}", s.name.text, shape ? "exists" : "does not exist");
  if (!shape) return std::string();
  for (const ast::Property& p : s.properties) {
    if (p.name.text != "PARTITIONS" && p.name.text != "REPLICAS")
      return error_at(p.name.position, "Only PARTITIONS and REPLICAS can be asserted.");
    const int32_t actual = p.name.text == "REPLICAS" ? shape->replicas : shape->partitions;
    if (p.value != std::to_string(actual))
      return fmt::format("Topic {} has {}={}, not {}", s.name.text, p.name.text, actual, p.value);
  }
  return std::string();
}

Result<std::string> schema_mismatch(Caller& caller, const ast::Statement& s) {
  if (caller.registry_client() == nullptr) return no_registry();
  const std::optional<int32_t> id = s.assertion.schema_id;
  const std::string& subject = s.name.text;
  const Result<Json> listed = caller.registry_client()->call(
      "GET", id ? fmt::format("/schemas/ids/{}/subjects", *id)
                : fmt::format("/subjects/{}/versions", http::percent_encode(subject)));
  if (!listed.ok() && listed.code() != ErrorCode::not_found) return listed.error();
  const bool exists = listed.ok() && (!id || subject.empty() ||
                                      std::count(listed->begin(), listed->end(), Json(subject)) > 0);
  return std::string(exists == s.assertion.exists ? ""
                     : exists                     ? "The schema exists"
                                                  : "The schema does not exist");
}

Result<Json> run_assertion(ClientCall& call, const ast::Statement& s) {
  const bool of_topic = s.kind == ast::StatementKind::assert_topic;
  const int64_t deadline_ms =
      call.engine.session.mono_ms() + std::min(s.assertion.timeout_ms.value_or(1'000), kAssertionMsMax);
  while (true) {
    TRY_ASSIGN(const std::string mismatch, (of_topic ? topic_mismatch : schema_mismatch)(*call.caller, s));
    if (mismatch.empty()) break;
    if (call.engine.session.mono_ms() >= deadline_ms || !call.job.pause(100))
      return refusal(Refusal::assertion_failed, mismatch);
  }
  if (of_topic)
    return Json{{"@type", "assert_topic"}, {"topicName", s.name.text}, {"exists", s.assertion.exists}};
  return Json{{"@type", "assert_schema"},
              {"subject", s.name.text.empty() ? Json() : Json(s.name.text)},
              {"id", s.assertion.schema_id ? Json(*s.assertion.schema_id) : Json()},
              {"exists", s.assertion.exists}};
}

/// Null if the statement has no entity.
Result<Json> run_statement(ClientCall& call, const ast::Statement& s) {
  using Kind = ast::StatementKind;
  if (s.kind != Kind::insert_values) call.inserter.reset();
  if (is_command(s.kind)) return run_command(call, s);
  switch (s.kind) {
    case Kind::insert_values:
      TRY(insert_values(call, s));
      break;
    case Kind::set:
      TRY(override_property(call.overrides, s.name.text, s.value));
      break;
    case Kind::unset:
      TRY(override_property(call.overrides, s.name.text, std::nullopt));
      break;
    case Kind::define:
      call.variables[s.name.text] = s.value;
      break;
    case Kind::undefine:
      call.variables.erase(s.name.text);
      break;
    case Kind::explain:
      return explain_query(call, s);
    case Kind::show_streams:
    case Kind::show_tables:
    case Kind::describe_streams:
    case Kind::describe_tables:
      return list_sources(call, s);
    case Kind::describe_source:
      return describe_source(call, s);
    case Kind::show_topics:
      return list_topics(call, s);
    case Kind::show_queries:
      return list_queries(call, s);
    case Kind::show_types:
      return list_types(call);
    case Kind::show_functions:
      return list_functions(call.engine.functions);
    case Kind::describe_function:
      return function_entity(call.engine.functions, s.name);
    case Kind::show_properties:
      return list_properties(call);
    case Kind::show_variables:
      return list_variables(call.variables);
    case Kind::create_connector:
    case Kind::drop_connector:
    case Kind::show_connectors:
    case Kind::show_connector_plugins:
    case Kind::describe_connector:
      return run_connector_statement(call, s);
    case Kind::assert_topic:
    case Kind::assert_schema:
      return run_assertion(call, s);
    case Kind::alter_system:
      return error_at(s.position, "Change the server's configuration instead, or use SET for this session.");
    case Kind::run_script:
      return error_at(s.position, "RUN SCRIPT works only in `millrace sql`. Send the content of the file.");
    default:
      return error_at(s.position, "This statement works only in `millrace sql test`.");
  }
  return Json();
}

/// The statements after these may need a topic or schema that another program creates meanwhile.
bool ends_dry_run(const ast::Statement& s) {
  using Kind = ast::StatementKind;
  return s.kind == Kind::assert_topic || s.kind == Kind::assert_schema;
}

bool has_lasting_effect(const ast::Statement& s) {
  using Kind = ast::StatementKind;
  return is_command(s.kind) || s.kind == Kind::insert_values || s.kind == Kind::create_connector ||
         s.kind == Kind::drop_connector;
}

/// Whether run_statement() uses and changes nothing but `call`.
bool is_local_statement(const ClientCall& call, const ast::Statement& s) {
  using Kind = ast::StatementKind;
  if (s.kind == Kind::create_connector || s.kind == Kind::drop_connector)
    return call.engine.config.connect_url.empty();
  return s.kind == Kind::set || s.kind == Kind::unset || s.kind == Kind::describe_function ||
         s.kind == Kind::alter_system || s.kind == Kind::run_script;
}

struct RefusedStatement {
  const ast::Statement* statement;
  Error error;
};

/// Checks the statements before the first that ends_dry_run(). `call` is a copy, because SET changes it.
std::optional<RefusedStatement> first_refused(ClientCall call, std::span<const ast::Statement> rest) {
  const std::span<const ast::Statement> checked(rest.begin(), std::ranges::find_if(rest, ends_dry_run));
  if (checked.empty() || std::none_of(checked.begin(), checked.end() - 1, has_lasting_effect))
    return std::nullopt;
  const Result<StatePtr> state = call.engine.current_state();
  if (!state.ok()) return RefusedStatement{&checked.front(), state.error()};
  DryRun dry_run(call, **state);
  const auto check = [&](const ast::Statement& s) -> Status {
    TRY(call.job.stop_reason());
    if (is_local_statement(call, s)) TRY(run_statement(call, s));
    return dry_run.check(s);
  };
  for (const ast::Statement& s : checked) {
    if (const Status valid = check(s); !valid.ok()) return RefusedStatement{&s, valid.error()};
  }
  return std::nullopt;
}

}  // namespace

Json warning_entity(const std::string& message) {
  return {{"@type", "warning_entity"}, {"message", message}};
}

// Each statement, or run of inserts, reads the command topic to its end first, so commandSequenceNumber needs no attention.
Status serve_statements(ClientCall& call) {
  TRY_ASSIGN(const Json body, parse_body(call.request().body));
  Json entities = Json::array();
  const auto fail = [&](const Error& error, const std::string& text) {
    Json entity = error_entity(error);
    entity.update({{"@type", "statement_error"}, {"statementText", text}, {"entities", entities}});
    call.job.exchange().respond(failure_response(entity));
    return Status();
  };
  const auto statements = call.read_statements(body);
  if (!statements.ok()) return fail(statements.error(), "");  // the text may contain a password
  for (const ast::Statement& s : *statements) {
    if (s.kind == ast::StatementKind::query || s.kind == ast::StatementKind::print)
      return fail(refusal(Refusal::wrong_endpoint, "Send SELECT and PRINT to /query or /query-stream."),
                  s.text);
  }
  size_t bytes = 0;
  const std::span<const ast::Statement> all = *statements;
  for (size_t i = 0; i < all.size(); ++i) {
    if (i == 0 || ends_dry_run(all[i - 1])) {
      if (const auto refused = first_refused(call, all.subspan(i)))
        return fail(refused->error, text_without_secrets(*refused->statement));
    }
    const ast::Statement& s = all[i];
    const std::string text = text_without_secrets(s);
    if (call.job.stopped()) return fail(call.job.stop_reason().error(), text);
    if (bytes > kEntitiesBytesMax)
      return fail(bad_statement("The response is too large. Send fewer statements at once."), text);
    Result<Json> entity = run_statement(call, s);
    if (!entity.ok()) return fail(entity.error(), text);
    if (entity->is_null()) continue;
    entity->update({{"statementText", text}, {"warnings", Json::array()}});
    for (const std::string& warning : std::exchange(call.warnings, {}))
      (*entity)["warnings"].push_back(Json{{"message", warning}});
    bytes += serde::dump_json(*entity).size();
    entities.push_back(std::move(*entity));
  }
  return call.respond(entities);
}

}  // namespace millrace::sql
