// The SQL editor. A script is parsed here, and sent to the SQL server statement by statement, with its variables replaced.
// So read-only mode, masks and rights are checked on exactly the text that runs.
#include <fmt/core.h>

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "platform/console/api/connect_secrets.h"
#include "platform/sql/syntax/parser.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::console {
namespace {

using sql::ast::StatementKind;

constexpr size_t kScriptStatementsMax = 1'000;
constexpr size_t kResultLineBytesMax = 16 << 20;

Result<std::string> run_statement(const Call& call, const std::string& text,
                                  const Json& properties = Json::object(), bool question = true) {
  return call.console.sql.send(
      call.credentials(),
      {.method = "POST",
       .url = "/ksql",
       .body = serde::dump_json({{"ksql", text}, {"streamsProperties", properties}})},
      question);
}

bool is_query(const sql::ast::Statement& statement) {
  return statement.kind == StatementKind::query || statement.kind == StatementKind::print;
}

bool changes_nothing(const sql::ast::Statement& statement) {
  using enum StatementKind;
  switch (statement.kind) {
    case query:
    case print:
    case explain:
    case set:
    case unset:
    case define:
    case undefine:
    case show_streams:
    case show_tables:
    case show_topics:
    case show_queries:
    case show_types:
    case show_functions:
    case show_properties:
    case show_variables:
    case show_connectors:
    case show_connector_plugins:
    case describe_source:
    case describe_streams:
    case describe_tables:
    case describe_function:
    case describe_connector:
      return true;
    default:
      return false;
  }
}

/// The topics that a statement can read, or can make readable under a new name.
Result<std::set<std::string>> topics_read_by(const Call& call, const sql::ast::Statement& statement) {
  std::set<std::string> topics, sources{statement.query.from.name.text};
  if (statement.kind == StatementKind::print || statement.kind == StatementKind::create_source)
    topics = {statement.name.text, upper_case(statement.name.text), lower_case(statement.name.text)};
  if (const sql::ast::Property* topic = statement.property("KAFKA_TOPIC")) topics.insert(topic->value);
  for (const sql::ast::Join& join : statement.query.joins) sources.insert(join.right.name.text);
  if (statement.query.from.name.text.empty()) return topics;
  TRY_ASSIGN(const std::string body, run_statement(call, "SHOW STREAMS; SHOW TABLES;"));
  TRY_ASSIGN(const Json entities, serde::parse_json(body));
  for (const Json& entity : entities) {
    for (const char* list : {"streams", "tables"}) {
      for (const Json& source : member(entity, list)) {
        if (sources.contains(serde::text_member(source, "name")))
          topics.insert(serde::text_member(source, "topic"));
      }
    }
  }
  return topics;
}

Status admit(const Call& call, const sql::ast::Statement& statement) {
  const ConsoleConfig& config = call.console.config;
  if (config.read_only && !changes_nothing(statement))
    return Error(ErrorCode::permission_denied,
                 "The console is read-only: it runs only queries, SHOW, DESCRIBE and EXPLAIN.");
  if (statement.kind == StatementKind::run_script)
    return bad_request("Paste the script into the editor instead.");
  if (statement.kind == StatementKind::create_connector || statement.kind == StatementKind::drop_connector)
    TRY(call.visitor->check_administrator(kConnectorRefusal));
  if (config.masks.empty() && config.connect.urls.empty() && statement.kind != StatementKind::print)
    return {};
  const ConnectTopics of_connect(call);
  TRY_ASSIGN(const std::set<std::string> topics, topics_read_by(call, statement));
  for (const std::string& topic : topics) {
    if (config.masks.of(topic))
      return Error(ErrorCode::permission_denied,
                   fmt::format("The topic '{}' is masked, so the console runs no SQL on it.", topic));
    if (of_connect.contains(topic))
      return Error(
          ErrorCode::permission_denied,
          fmt::format("The topic '{}' can have the secrets of connectors, so the console runs no SQL on it.",
                      topic));
  }
  return {};
}

/// The error of a connector can quote its secrets. The connector's own page shows it without them.
void erase_traces(Json& json) {
  if (json.is_object()) json.erase("trace");
  if (!json.is_structured()) return;
  for (Json& inner : json) erase_traces(inner);
}

/// The lines of the stream: {"statement": {"line", "column", "text"}} begins each statement. Then follow
/// {"entities": [...]}, or {"line": TEXT} for each line of a query's result, or {"session": {...}}. The last line is
/// {"end": {"done": STATEMENTS, "of": STATEMENTS}}, unless it is an error.
class Script {
 public:
  Script(const Call& call, Stream& stream) : call_(call), stream_(stream) {
    for (const auto& entry : member(call.body, "properties").items())
      properties_[entry.key()] = entry.value();
    const Json& variables = member(call.body, "variables");
    for (const auto& entry : variables.items())
      variables_[entry.key()] = serde::text_member(variables, entry.key());
  }

  Status run() {
    const std::string text = call_.text("text");
    const std::vector<sql::StatementText> all = sql::split_statements(text);
    if (all.size() > kScriptStatementsMax) return bad_request("A script can have at most 1,000 statements.");
    // A repetition leaves out the changes that the first request has made.
    Json& done_before = stream_.attempt->progress;
    size_t done_count = 0;
    for (const sql::StatementText& source : all) {
      const Json place{{"line", source.start.line}, {"column", source.start.column}, {"text", source.text}};
      if (*stream_.stopped || !stream_.write_line({{"statement", place}})) break;
      // Positions in errors count from the start of the statement, here and at the server.
      TRY_ASSIGN(const sql::ast::Statement statement, sql::parse_statement(source.text, &variables_));
      if (!changes_nothing(statement) && done_before > done_count) {
        stream_.write_line({{"entities", Json::array()}});
        ++done_count;
        continue;
      }
      TRY(admit(call_, statement));
      const Status done = is_query(statement) ? query(statement) : execute(statement);
      if (!changes_nothing(statement))
        call_.console.trace.info("{} at {}: SQL {}: {}", json_quoted(call_.request.principal.text),
                                 call_.request.peer,
                                 json_quoted(bounded_text(sql::text_without_secrets(statement))),
                                 done.ok() ? "done" : error_name(done.code()));
      if (!is_query(statement) || !*stream_.stopped) TRY(done);
      done_before = std::max(done_before, Json(++done_count));
    }
    stream_.write_line({{"end", {{"done", done_count}, {"of", all.size()}}}});
    return {};
  }

 private:
  Status execute(const sql::ast::Statement& statement) {
    const std::string& name = statement.name.text;
    switch (statement.kind) {
      case StatementKind::set:
        TRY(run_statement(call_, statement.text, properties_));  // checks the name and the value
        properties_[name] = statement.value;
        break;
      case StatementKind::unset:
        properties_.erase(name);
        break;
      case StatementKind::define:
        variables_[name] = statement.value;
        break;
      case StatementKind::undefine:
        variables_.erase(name);
        break;
      case StatementKind::show_variables: {
        Json rows = Json::array();
        for (const auto& [key, value] : variables_) rows.push_back({{"name", key}, {"value", value}});
        stream_.write_line({{"entities", Json::array({{{"variables", std::move(rows)}}})}});
        return {};
      }
      default: {
        TRY_ASSIGN(const std::string body, run_statement(call_, statement.text, properties_, false));
        TRY_ASSIGN(Json entities, serde::parse_json(body));
        // The answer to CREATE CONNECTOR repeats the settings.
        if (statement.kind == StatementKind::create_connector) entities = Json::array();
        if (statement.kind == StatementKind::describe_connector) erase_traces(entities);
        stream_.write_line({{"entities", std::move(entities)}});
        return {};
      }
    }
    stream_.write_line({{"session", {{"properties", properties_}, {"variables", variables_}}}});
    return {};
  }

  Status query(const sql::ast::Statement& statement) {
    std::string pending;
    bool logged_out = false;
    const auto pass_on = [&](std::string_view piece) {
      logged_out = call_.has_logged_out();
      if (logged_out) return false;
      std::string lines;
      while (piece.contains('\n')) {
        pending += take_until(piece, '\n');
        if (!pending.empty()) lines += "{\"line\":" + json_quoted(std::exchange(pending, {})) + "}\n";
      }
      pending += piece;
      return pending.size() <= kResultLineBytesMax && stream_.write(std::move(lines));
    };
    const Result<std::string> done = call_.console.sql.send(
        call_.credentials(),
        {.method = "POST",
         .url = "/query",
         .body = serde::dump_json({{"ksql", statement.text}, {"streamsProperties", properties_}}),
         .headers = {{"accept", "application/vnd.ksqlapi.delimited.v1"}},
         .on_piece = pass_on,
         .cancelled = stream_.stopped.get()});
    if (logged_out) return Error(ErrorCode::permission_denied, "Your session has ended.");
    if (pending.size() > kResultLineBytesMax) return bad_request("A row is larger than 16 MiB.");
    if (!done.ok()) return done.error();
    pass_on("\n");
    return {};
  }

  const Call& call_;
  Stream& stream_;
  Json properties_ = Json::object();
  sql::Variables variables_;
};

/// The syntax errors of a script, at their places in it.
Answer check_script(const Call& call) {
  const std::string text = call.text("text");
  const auto parsed = text.contains("${") ? std::vector<sql::ast::Statement>() : sql::parse_script(text);
  return json_answer({{"error", parsed.ok() ? Json() : Json(parsed.error().message)}});
}

auto show(const char* statements) {
  return [statements](const Call& call) -> Answer {
    TRY_ASSIGN(std::string entities, run_statement(call, statements));
    return http::Response{200, std::move(entities)};
  };
}

}  // namespace

void add_sql_routes(Routes& routes) {
  routes.add_stream("POST", "/sql", "Run a script",
                    [](const Call& call, Stream& stream) { return Script(call, stream).run(); });
  routes.add("POST", "/sql/check", "The first syntax error of a script", check_script, Effect::none);
  routes.add("GET", "/sql/sources", "The streams and tables with their columns",
             show("DESCRIBE STREAMS; DESCRIBE TABLES;"));
  routes.add("GET", "/sql/queries", "The queries, and the topics of the streams and tables",
             show("SHOW QUERIES EXTENDED; SHOW STREAMS; SHOW TABLES;"));
  routes.add("GET", "/sql/functions", "The functions", show("SHOW FUNCTIONS;"));
}

}  // namespace millrace::console
