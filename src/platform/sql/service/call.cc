#include "platform/sql/service/call.h"

#include <nlohmann/json.hpp>
#include "base/strings/text.h"
#include "platform/sql/service/topics.h"

namespace millrace::sql {
namespace {

/// The members of the object `key`, with numbers and booleans as text.
Result<http::Fields> text_members(const Json& body, std::string_view key) {
  http::Fields all;
  const Json* object = serde::find_member(body, key);
  if (object == nullptr || object->empty()) return all;
  if (!object->is_object()) return refusal(Refusal::bad_request, fmt::format("'{}' must be an object.", key));
  for (const auto& item : object->items()) {
    const Json& value = item.value();
    if (!value.is_null())
      all.emplace_back(item.key(), value.is_string() ? value.get<std::string>() : serde::dump_json(value));
  }
  return all;
}

}  // namespace

Result<Json> parse_body(std::string_view text) {
  Result<Json> body = serde::parse_json(text, {.depth_max = 10, .members_max = 1'000, .values_max = 10'000});
  if (!body.ok())
    return refusal(Refusal::bad_request, "Invalid JSON in the request: " + body.error().message);
  if (!body->is_object()) return refusal(Refusal::bad_request, "The request must be a JSON object.");
  return body;
}

Json member_at(const Json& root, std::initializer_list<std::string_view> path) {
  const Json* at = &root;
  for (const std::string_view key : path) {
    if (at != nullptr) at = serde::find_member(*at, key);
  }
  return at != nullptr ? *at : Json();
}

Status ClientCall::read_properties(const Json& body, std::string_view key) {
  TRY_ASSIGN(const http::Fields properties, text_members(body, key));
  for (const auto& [name, value] : properties) {
    if (const Status set = override_property(overrides, name, value); !set.ok())
      return refusal(Refusal::bad_request, set.error().message);
  }
  return {};
}

Result<std::vector<ast::Statement>> ClientCall::read_statements(const Json& body) {
  auto text = serde::string_member(body, "ksql");
  if (!text) text = serde::string_member(body, "sql");
  if (!text) return refusal(Refusal::bad_request, "The request has no member 'ksql' or 'sql'.");
  TRY(read_properties(body, "streamsProperties"));
  TRY(read_properties(body, "properties"));
  TRY_ASSIGN(const http::Fields defined, text_members(body, "sessionVariables"));
  variables.insert(defined.begin(), defined.end());
  const bool substitute = engine.config.with(overrides).at(kSubstitutionKey) == "true";
  return parse_script(*text, substitute ? &variables : nullptr);
}

Result<Catalog> ClientCall::visible_catalog() const {
  TRY_ASSIGN(const StatePtr state, engine.current_state());
  return caller->visible(state->catalog);
}

Status ClientCall::check_describe(const ast::Statement& statement, const Catalog& catalog) const {
  using Kind = ast::StatementKind;
  const auto check = [&](const ast::Name& name, bool must_exist) -> Status {
    if (const auto found = catalog.sources.find(name.text); found != catalog.sources.end())
      return check_source(security::Operation::describe, *found->second);
    if (!must_exist || name.text.empty()) return {};
    // The error suggests a similar name, which must be one that the caller may see.
    TRY_ASSIGN(const Catalog visible, caller->visible(catalog));
    return visible.source(name).error();
  };
  if (statement.kind == Kind::insert_select || statement.kind == Kind::insert_values ||
      statement.kind == Kind::alter_source || statement.or_replace ||
      (statement.kind == Kind::drop_source && !catalog.sources.contains(statement.name.text)))
    TRY(check(statement.name, !statement.or_replace && !statement.conditional));
  if (statement.kind >= Kind::terminate && statement.kind <= Kind::resume && !statement.all &&
      !catalog.queries.contains(statement.name.text)) {
    TRY_ASSIGN(const Catalog visible, caller->visible(catalog));
    TRY(visible.query(statement.name));
  }
  TRY(check(statement.query.from.name, true));
  for (const ast::Join& join : statement.query.joins) TRY(check(join.right.name, true));
  return {};
}

Result<Prepared> ClientCall::prepare(const ast::Statement& statement, const Environment& in) const {
  Result<Prepared> prepared = sql::prepare(statement, in);
  if (prepared.code() != ErrorCode::invalid_argument || !caller->restricted()) return prepared;
  TRY_ASSIGN(const Catalog visible, caller->visible(in.catalog));
  if (visible.sources.size() == in.catalog.sources.size()) return prepared;
  TRY(sql::prepare(statement, {visible, in.functions, in.settings, in.describe_topic, in.schemas}));
  return bad_statement("The statement conflicts with a stream, table or query that you may not see.");
}

Status ClientCall::check_source(security::Operation operation, const Source& source) const {
  const Status allowed = caller->check(operation, source.topic);
  if (allowed.code() != ErrorCode::topic_authorization_failed ||
      caller->check(security::Operation::describe, source.topic).ok())
    return allowed;
  return Error(
      allowed.code(),
      "Authorization denied: this needs rights to the topic of a stream or table that you may not see.");
}

Status ClientCall::check_read(const std::vector<SourcePtr>& sources) const {
  for (const SourcePtr& source : sources) TRY(check_source(security::Operation::read, *source));
  return {};
}

Status ClientCall::check_write(const std::string& topic) const {
  if (is_reserved_topic(topic)) return bad_statement(fmt::format("The topic '{}' is read-only.", topic));
  return caller->check(security::Operation::write, topic);
}

Status ClientCall::check_administrator() const {
  return caller->check(security::Operation::write, engine.config.command_topic());
}

std::vector<TransientQuery> ClientCall::transient_queries() const {
  std::vector<TransientQuery> all = engine.jobs.queries();
  const auto foreign = [this](const TransientQuery& query) { return query.user != user(); };
  if (std::ranges::any_of(all, foreign) && !check_administrator().ok()) std::erase_if(all, foreign);
  return all;
}

std::optional<TransientQuery> ClientCall::transient_query(std::string_view id) const {
  for (const TransientQuery& query : transient_queries()) {
    if (upper_case(query.id) == upper_case(id)) return query;
  }
  return std::nullopt;
}

bool ClientCall::close_query(std::string_view id) const {
  const std::optional<TransientQuery> query = transient_query(id);
  if (query) engine.jobs.stop_query(query->id);
  return query.has_value();
}

void respond_json(http::Exchange& exchange, const Json& body, int status) {
  const auto type = exchange.request().negotiate({"application/json", "application/vnd.ksql.v1+json"});
  exchange.respond({status, serde::dump_json(body), std::string(type.value_or(""))});
}

Status ClientCall::respond(const Json& body) const {
  respond_json(job.exchange(), body, 200);
  return {};
}

}  // namespace millrace::sql
