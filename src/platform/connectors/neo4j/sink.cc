// The task of the Neo4j sink. A batch of records of one topic is one transaction, which unwinds them into the topic's
// template. The records are parameters, and never a part of the statement.
#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "platform/connectors/batch_sink.h"
#include "platform/connectors/neo4j/database.h"
#include "platform/connectors/neo4j/neo4j.h"
#include "platform/connectors/neo4j/options.h"
#include "platform/connectors/neo4j/typed_json.h"
#include "platform/http/syntax.h"

namespace millrace::connectors::neo4j {
namespace {

struct Template {
  std::string setting;
  std::string statement{};
  /// The members of each event: value, key, header, timestamp. In the older form there are none: the event is the value.
  std::vector<std::string_view> parts{};
};

using Templates = std::map<std::string, Template, std::less<>>;  // by topic

/// The subquery finishes one record before the next. Without it, Neo4j may run each clause for all records in turn.
Result<Template> template_with_variables(const service::Options& options, std::string setting,
                                         std::string_view cypher) {
  Template result{std::move(setting), "UNWIND $events AS __message WITH __message"};
  if (options.flag("neo4j.cypher.bind-value-as-event") &&
      options.text("neo4j.cypher.bind-value-as") != "event")
    result.statement += ", __message.value AS event";
  for (const std::string_view part : {"value", "key", "header", "timestamp"}) {
    const std::string key = fmt::format("neo4j.cypher.bind-{}-as", part);
    const std::string variable = options.text(key);
    if (!std::ranges::all_of(variable, [](char c) { return http::is_alphanumeric_or(c, "_"); }))
      return connect::wrong_setting(key, "a variable has letters, digits and _");
    const bool is_used = !variable.empty() && cypher.contains(variable);
    if (is_used) result.statement += fmt::format(", __message.{} AS `{}`", part, variable);
    if (is_used || part == "value") result.parts.push_back(part);
  }
  if (cypher.ends_with(';')) cypher.remove_suffix(1);
  result.statement += fmt::format(" CALL {{ WITH *\n{}\n}} RETURN count(*)", cypher);
  return result;
}

Result<Templates> templates_of(const service::Options& options) {
  Templates templates;
  for (const auto& [topic, cypher] : options.settings().with_prefix("neo4j.topic.cypher."))
    templates[topic] = {"neo4j.topic.cypher." + topic, "UNWIND $events AS event\n" + cypher};
  for (const auto& [topic, cypher] : options.settings().with_prefix("neo4j.cypher.topic.")) {
    const std::string key = "neo4j.cypher.topic." + topic;
    if (templates.contains(topic)) return connect::wrong_setting(key, "this topic has two templates");
    TRY_ASSIGN(templates[topic], template_with_variables(options, key, trim(cypher)));
  }
  if (templates.empty())
    return connect::wrong_setting("neo4j.cypher.topic.TOPIC", "a Cypher template is required for each topic");
  return templates;
}

/// After this, an error in a statement is the fault of a record.
Status explain(HttpCaller& database, const Templates& templates) {
  for (const auto& [topic, each] : templates) {
    const Status planned = run(database, "EXPLAIN " + each.statement, "");
    if (planned.code() == ErrorCode::invalid_record)
      return connect::wrong_setting(each.setting, planned.error().message);
    TRY(planned);
  }
  return {};
}

class Sink final : public BatchSink {
 public:
  Sink(HttpCaller::Config config, Templates templates, int64_t batch_records, connect::SinkContext& context)
      : BatchSink(context, batch_records),
        database_(std::move(config), context),
        templates_(std::move(templates)),
        timestamp_(context.schemas().timestamp()) {}

  Status start() { return explain(database_, templates_); }

  /// The evidence is a counter in a node of the sink's own, because only the template knows what the others mean.
  Result<connect::TargetFinding> inspect(const connect::TargetPart& part, const std::string& earlier,
                                         bool was_written) override {
    constexpr std::string_view kNode = "(m:MillraceSink {sink: $events[0]})";
    const std::string name = fmt::format("{} {} {}", context_.connector(), part.topic, part.routed);
    std::string events;
    TRY(append_typed({nullptr, serde::Value::string(name)}, events));
    // Both statements write, so that a cluster runs them on its leader.
    const auto add = [&](int step) {
      return run_for_number(
          database_,
          fmt::format("MERGE {} SET m.mark = coalesce(m.mark, 0) + {} RETURN max(m.mark)", kNode, step),
          events);
    };
    TRY_ASSIGN(int64_t mark, add(0));
    if (mark < parse_integer(earlier))
      return connect::TargetFinding{.loss =
                                        "the database was restored, or its node MillraceSink was deleted"};
    if (was_written) {
      TRY_ASSIGN(mark, add(1));
    }
    return connect::TargetFinding{std::to_string(mark)};
  }

 private:
  Result<bool> encode(Item& item) override {
    const connect::Record& record = *item.record;
    item.target = record.topic;
    const auto found = templates_.find(record.topic);
    if (found == templates_.end())
      return connect::wrong_setting("neo4j.cypher.topic." + item.target, "this topic needs a template");
    if (found->second.parts.empty()) {
      if (record.value.value.is_null())
        return unwanted_tombstone(", or handle them in a template of neo4j.cypher.topic.TOPIC");
      TRY(append_typed(record.value, item.text));
      return true;
    }
    for (const std::string_view part : found->second.parts) {
      item.text.append(item.text.empty() ? kMapStart : ",").append(json_quoted(part)) += ':';
      TRY(append_part(record, part, item.text));
    }
    item.text += "}}";
    return true;
  }

  Status append_part(const connect::Record& record, std::string_view part, std::string& out) const {
    if (part == "timestamp")
      return append_typed(
          {timestamp_, record.timestamp_ms ? serde::Value::integer(*record.timestamp_ms) : serde::Value()},
          out);
    if (part != "header") return append_typed(part == "key" ? record.key : record.value, out);
    out += kMapStart;
    for (const auto& [name, datum] : record.headers) {
      out.append(out.back() == '{' ? "" : ",").append(json_quoted(name)) += ':';
      TRY(append_typed(datum, out));
    }
    out += "}}";
    return {};
  }

  Status send(std::span<const Item> batch) override {
    return run(database_, templates_.find(batch[0].target)->second.statement, joined(batch, ","));
  }

  HttpCaller database_;
  const Templates templates_;
  const serde::Schema* const timestamp_;
};

Status check(const service::Options& options, connect::Context& context) {
  TRY(database_config(options, context));
  TRY(templates_of(options));
  return {};
}

Status test_connection(const service::Options& options, connect::Context& context) {
  TRY_ASSIGN(HttpCaller::Config config, database_config(options, context));
  TRY_ASSIGN(const Templates templates, templates_of(options));
  config.use_short_timeout();
  config.client.timeout_ms = 10'000;  // a server that has just started plans slowly
  HttpCaller database(std::move(config), context);
  return explain(database, templates);
}

Result<std::unique_ptr<connect::SinkTask>> make_sink(const service::Options& options,
                                                     connect::SinkContext& context) {
  TRY_ASSIGN(HttpCaller::Config config, database_config(options, context));
  TRY_ASSIGN(Templates templates, templates_of(options));
  auto sink = std::make_unique<Sink>(std::move(config), std::move(templates),
                                     options.number("neo4j.batch-size"), context);
  TRY(sink->start());
  return {std::move(sink)};
}

}  // namespace
}  // namespace millrace::connectors::neo4j

millrace::connect::ConnectorPlugin millrace::connectors::neo4j_sink() {
  return {.info = {.class_name = "org.neo4j.connectors.kafka.sink.Neo4jConnector",
                   .other_names = {"streams.kafka.connect.sink.Neo4jSinkConnector"},
                   .summary = "Runs a Cypher statement in Neo4j for each record.",
                   .options = neo4j::kOptions,
                   .ignored = neo4j::kIgnored,
                   .guarantee = "at least once; no duplicates with MERGE; a late write of a replaced task is "
                                "overwritten once that task has noticed its replacement",
                   .tried = "tried against Neo4j 5.26",
                   .example = "topics=people\n"
                              "neo4j.uri=http://localhost:7474\n"
                              "neo4j.authentication.basic.username=neo4j\n"
                              "neo4j.authentication.basic.password=my-secret\n"
                              "neo4j.cypher.topic.people=MERGE (p:Person {id: event.id}) SET p += event\n"},
          .make_sink = neo4j::make_sink,
          .check = neo4j::check,
          .test_connection = neo4j::test_connection,
          .overwrites_without_fence = [](const service::Options&) { return true; },
          .keeps_rows_by_key =
              [](const service::Options& options) {
                return std::ranges::any_of(options.settings().values(), [](const auto& setting) {
                  return setting.first.contains(".cypher.") && upper_case(setting.second).contains("MERGE");
                });
              }};
}
