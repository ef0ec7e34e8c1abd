// The routes for SELECT and PRINT, and push queries.
#include <nlohmann/json.hpp>
#include "io/posix_random.h"
#include "platform/http/websocket.h"
#include "platform/sql/planner/dialect.h"
#include "platform/sql/service/handlers.h"
#include "platform/sql/service/queries/query_kinds.h"

namespace millrace::sql {
namespace {

constexpr int64_t kKeepAliveMs = 10'000;
constexpr std::string_view kDelimitedType = "application/vnd.ksqlapi.delimited.v1";
constexpr std::string_view kTaggedType = "application/vnd.ksql.v1+json";
constexpr std::string_view kProtobufType = "application/vnd.ksql.v1+protobuf";

std::string new_query_id(std::string_view kind) {
  return fmt::format("{}_{}", kind, io::PosixRandom().next_u64() >> 1);
}

Status run_push_query(ClientCall& call, const std::string& id, const ast::Statement& statement,
                      const Selection& selection, RowWriter& out) {
  Engine& engine = call.engine;
  const SqlSettings properties = engine.config.with(call.overrides);
  TRY_ASSIGN(streams::ApplicationOptions options, runtime_options(properties, selection.sources));
  options.transient = true;
  options.stop_at_end = selection.kind == Selection::Kind::stream_pull;
  options.from_beginning |= options.stop_at_end;
  const auto on_row = [&out](std::span<const Value> row, bool tombstone) { out.row(row, tombstone); };
  TRY_ASSIGN(auto topology,
             build_topology(selection.plan, engine.config.prefix() + id, call.caller->schemas(), on_row));
  const int64_t cache_bytes =
      std::ranges::any_of(topology->sub_topologies, [](const auto& sub) { return !sub.stores.empty(); })
          ? options.state_cache_bytes()
          : 0;
  TRY(engine.jobs.declare(call.job, {id, statement.text, call.user(), cache_bytes}));
  // The header tells the client that records which it writes from now on will be seen.
  const auto application = streams::Application::start(
      call.caller->session(), engine.directory, std::move(topology), std::move(options),
      {.on_started = [&out] { out.begin(); },
       .on_problem =
           [&out, report = engine.log.reporter(id, properties)](const streams::Problem& problem) {
             Status verdict = report(problem);
             if (verdict.ok()) out.count_skipped();
             return verdict;
           },
       .on_ended = [&call](const Status& outcome) { call.job.stop(outcome); }});
  if (!application.ok()) return refusal(Refusal::overloaded, application.error().message);
  while (call.job.pause(kKeepAliveMs)) {
    // The consumer would try for ever to log in again as a user who was deleted.
    const Status allowed = call.check_read(selection.sources);
    if (!allowed.ok() && !client::is_temporary(allowed.code())) call.job.stop(allowed);
    out.keep_alive();
  }
  return {};
}

Status run_select(ClientCall& call, const Json& body, const ast::Statement& statement, RowWriter& out) {
  const SqlSettings properties = call.engine.config.with(call.overrides);
  // A lookup in a table that this server knows does not wait for any broker.
  TRY_ASSIGN(StatePtr state, call.engine.state());
  const auto known = state->catalog.sources.find(statement.query.from.name.text);
  if (known == state->catalog.sources.end() || !known->second->table ||
      statement.query.emit != ast::Emit::none || properties.at(kDialectKey) == "5" ||
      serde::integer_member(body, "commandSequenceNumber") >= state->sequence) {
    TRY_ASSIGN(state, call.engine.current_state());
  }
  TRY(call.check_describe(statement, state->catalog));
  TRY_ASSIGN(const Selection selection, plan_select(statement.query, call.environment(state->catalog)));
  TRY(call.check_read(selection.sources));
  const bool pushes = selection.kind == Selection::Kind::push;
  const std::string id = new_query_id(pushes ? "transient" : "pull");
  if (selection.kind == Selection::Kind::table_pull) out.end_with_last_row();
  const auto start = properties.find(kOffsetResetKey);
  TRY(out.describe(id, selection.columns,
                   pushes && (start == properties.end() || start->second == "latest")));
  out.set_limit(selection.limit);
  if (selection.kind == Selection::Kind::table_pull)
    return run_pull_query(call, *state, statement, selection, out);
  return run_push_query(call, id, statement, selection, out);
}

Status run_streamed(ClientCall& call, std::string_view request, RowWriter& out) {
  TRY_ASSIGN(const Json body, parse_body(request));
  TRY_ASSIGN(const auto statements, call.read_statements(body));
  if (statements.size() != 1)
    return bad_statement(fmt::format("Expected one statement, found {}.", statements.size()));
  const ast::Statement& statement = statements[0];
  if (statement.kind == ast::StatementKind::query) return run_select(call, body, statement, out);
  if (statement.kind != ast::StatementKind::print)
    return bad_statement("Only SELECT and PRINT are served here. Send other statements to /ksql.");
  TRY(call.engine.jobs.declare(call.job, {new_query_id("print"), statement.text, call.user()}));
  out.set_limit(statement.print.limit);
  return print_topic(call, statement, out);
}

Status stream_result(ClientCall& call, std::string_view request, RowLayout layout, http::Response head) {
  RowWriter out(call.job, layout, std::move(head));
  call.job.stop(run_streamed(call, request, out));
  out.finish(call.job.stop_reason());
  return {};
}

Status negotiate_result(ClientCall& call, bool tagged) {
  const auto type = call.request().negotiate({tagged ? kTaggedType : kDelimitedType, kDelimitedType,
                                              kTaggedType, "application/json", kProtobufType});
  if (!type)
    return refusal(Refusal::not_acceptable,
                   fmt::format("Accept must allow {}, {} or application/json.", kDelimitedType, kTaggedType));
  RowLayout layout = tagged || type == kTaggedType ? RowLayout::tagged_array : RowLayout::plain_array;
  if (type == kDelimitedType) layout = tagged ? RowLayout::tagged_lines : RowLayout::plain_lines;
  if (type == kProtobufType) layout = RowLayout::protobuf;
  return stream_result(call, call.request().body, layout, {.content_type = std::string(*type)});
}

}  // namespace

Status serve_query(ClientCall& call) {
  // Clients that speak HTTP/2 without TLS were written for the layout of /query-stream.
  return negotiate_result(call, !call.request().http2 || call.request().tls);
}

Status serve_query_stream(ClientCall& call) {
  return negotiate_result(call, false);
}

Status serve_websocket_query(ClientCall& call) {
  std::optional<http::Response> head = http::accept_websocket(call.request());
  if (!head) return refusal(Refusal::bad_request, "This route needs a WebSocket handshake.");
  return stream_result(call, call.request().query("request").value_or(""), RowLayout::websocket,
                       std::move(*head));
}

Status serve_close_query(ClientCall& call) {
  TRY_ASSIGN(const Json body, parse_body(call.request().body));
  const std::string id = serde::text_member(body, "queryId");
  // Database drivers close every cursor, also that of a pull query that has ended.
  if (!call.close_query(id) && !id.starts_with("pull_"))
    return refusal(Refusal::bad_request, "No query with id " + id);
  call.job.exchange().respond({});
  return {};
}

}  // namespace millrace::sql
