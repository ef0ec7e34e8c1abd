// SHOW, DESCRIBE and EXPLAIN of what the catalog has.
#include <nlohmann/json.hpp>
#include "base/strings/text.h"
#include "client/admin/groups/group_description.h"
#include "platform/serde/time/iso_time.h"
#include "platform/sql/planner/queries.h"
#include "platform/sql/service/cluster.h"
#include "platform/sql/service/handlers.h"
#include "platform/sql/service/queries/row_writer.h"
#include "platform/sql/service/topics.h"

namespace millrace::sql {
namespace {

Json window_json(const Source* source) {
  return source != nullptr && source->windowed() ? Json(window_type_name(source->windows.kind)) : Json();
}

Json query_description(const std::string& statement, const Explanation& plan, const SqlSettings& overrides) {
  Json sources = Json::array();
  for (const SourcePtr& source : plan.sources) sources.push_back(source->name);
  return {{"id", ""},
          {"statementText", statement},
          {"windowType", window_json(plan.sink.get())},
          {"fields", fields_json(plan.columns)},
          {"sources", sources},
          {"sinks", plan.sink ? Json::array({plan.sink->name}) : Json::array()},
          {"topology", plan.topology},
          {"executionPlan", plan.execution_plan},
          {"overriddenProperties", overrides},
          {"queryType", plan.sink ? "PERSISTENT" : "PUSH"},
          {"ksqlHostQueryStatus", Json::object()},
          {"queryErrors", Json::array()},
          {"tasksMetadata", Json::array()},
          {"state", nullptr}};
}

Json transient_entity(const TransientQuery& query, bool extended) {
  Json entity = extended ? query_description(query.statement, {}, {})
                         : Json{{"queryString", query.statement},
                                {"sinks", Json::array()},
                                {"sinkKafkaTopics", Json::array()},
                                {"statusCount", {{"RUNNING", 1}}}};
  entity.update({{"id", query.id}, {"queryType", "PUSH"}, {"state", "RUNNING"}});
  return entity;
}

Result<Json> offset_summary(client::Session& session, const std::string& group) {
  TRY_ASSIGN(const client::GroupOffsets committed, client::committed_of(session, group));
  const auto bounds = [&](int64_t which) {
    std::map<client::TopicPartition, int64_t> asked;
    for (const auto& entry : committed) asked[entry.first] = which;
    return client::offsets_of_existing(session, asked);
  };
  TRY_ASSIGN(auto starts, bounds(client::kEarliest));
  TRY_ASSIGN(auto ends, bounds(client::kLatest));
  Json topics = Json::array();
  for (const auto& [where, at] : committed) {
    if (topics.empty() || serde::string_member(topics.back(), "kafkaTopic") != where.topic)
      topics.push_back(Json{{"kafkaTopic", where.topic}});
    topics.back()["offsets"].push_back({{"partition", where.partition},
                                        {"logStartOffset", starts[where].offset},
                                        {"logEndOffset", ends[where].offset},
                                        {"consumerOffset", at.offset}});
  }
  return Json{{"groupId", group}, {"topicSummaries", topics}};
}

/// States are those of all servers; counters, tasks and errors are those of this one.
class CatalogDescriber {
 public:
  CatalogDescriber(ClientCall& call, const Catalog& catalog) : call_(call), catalog_(catalog) {}

  Json summary(const PersistentQuery& query) {
    std::map<std::string, int> counts;
    for (const auto& [host, state] : states(query)) ++counts[state];
    return {{"queryString", query.statement},
            {"sinks", Json::array({query.sink})},
            {"sinkKafkaTopics", Json::array({catalog_.sources.at(query.sink)->topic})},
            {"id", query.id},
            {"statusCount", counts},
            {"queryType", "PERSISTENT"},
            {"state", counts.begin()->first}};  // ERROR, PAUSED, RUNNING: the first counts
  }

  Json describe(const PersistentQuery& query) {
    const std::string group = call_.engine.config.application_id(query);
    const streams::ApplicationStatus own = status(query);
    Json out = query_description(query.statement, explain(query.plan, group), query.overrides);
    out.update({{"id", query.id},
                {"queryType", "PERSISTENT"},
                {"state", summary(query)["state"]},
                {"ksqlHostQueryStatus", states(query)},
                {"consumerGroupId", group}});
    out["counters"] = {{"consumed", own.records.consumed}, {"produced", own.records.produced},
                       {"problems", own.records.problems}, {"late", own.records.late},
                       {"restored", own.restored},         {"commits", own.commits},
                       {"rebalances", own.rebalances},     {"restarts", own.restarts}};
    for (const auto& failure : own.failures)
      out["queryErrors"].push_back({{"timestamp", failure.wall_ms},
                                    {"errorMessage", error_entity(failure.error)["message"]},
                                    {"type", "UNKNOWN"}});
    for (const streams::TaskStatus& task : own.tasks)
      out["tasksMetadata"].push_back({{"taskId", task.id.name()},
                                      {"role", task_role_name(task.role)},
                                      {"lag", task.lag},
                                      {"topicOffsets", Json::array()}});
    return out;
  }

  Result<Json> describe(const Source& source, bool extended) {
    TRY_ASSIGN(const auto shape, topic_shape(call_.caller->session(), source.topic));
    if (!shape) call_.warnings.push_back(fmt::format("The topic '{}' does not exist.", source.topic));
    Json out{{"name", source.name},
             {"windowType", window_json(&source)},
             {"fields", fields_json(source.columns)},
             {"type", upper_case(source.noun())},
             {"timestamp", source.timestamp_column},
             {"extended", extended},
             {"keyFormat", format_name(source.key.format)},
             {"valueFormat", format_name(source.value.format)},
             {"topic", source.topic},
             {"partitions", shape ? shape->partitions : 0},
             {"replication", shape ? shape->replicas : 0},
             {"statement", source.statement}};
    for (const char* key : {"readQueries", "writeQueries", "queryOffsetSummaries", "sourceConstraints",
                            "clusterStatistics", "clusterErrorStats"})
      out[key] = Json::array();
    for (const PersistentQueryPtr& query : catalog_.readers(source.name)) {
      out["readQueries"].push_back(summary(*query));
      if (query->kind == PersistentQuery::Kind::create_as) out["sourceConstraints"].push_back(query->sink);
    }
    for (const PersistentQueryPtr& query : catalog_.writers(source.name)) {
      out["writeQueries"].push_back(summary(*query));
      if (!extended) continue;
      const Result<Json> offsets =
          offset_summary(call_.engine.callers.own().session(), call_.engine.config.application_id(*query));
      if (offsets.ok()) {
        out["queryOffsetSummaries"].push_back(*offsets);
      } else {
        call_.warnings.push_back(
            fmt::format("The offsets of {} are not available: {}", query->id, error_name(offsets.code())));
      }
    }
    out.update(extended ? statistics(source.topic) : Json{{"statistics", ""}, {"errorStats", ""}});
    return out;
  }

 private:
  streams::ApplicationStatus status(const PersistentQuery& query) const {
    const auto running = call_.engine.runner.find(query);
    return running ? running->status() : streams::ApplicationStatus();
  }

  /// What the persistent queries on this server have read from `topic` and written to it. The totals of a query
  /// cannot be used: they include its other sources and its repartition topics.
  Json statistics(const std::string& topic) const {
    streams::TopicCounters total;
    double rate = 0;
    int64_t last_wall_ms = 0;
    for (const auto& [id, query] : catalog_.queries) {
      const auto running = call_.engine.runner.find(*query);
      if (!running) continue;
      const streams::TopicStatus now = running->status().topics[topic];
      total.consumed += now.records.consumed;
      total.produced += now.records.produced;
      total.unreadable += now.records.unreadable;
      if (now.records.produced > 0) rate += running->output_rate();
      last_wall_ms = std::max(last_wall_ms, now.last_record_wall_ms);
    }
    return {
        {"statistics",
         fmt::format(
             "consumer-total-messages: {} messages-per-sec: {:.2f} total-messages: {} last-message: {}",
             total.consumed, rate, total.produced, last_wall_ms > 0 ? serde::iso_time(last_wall_ms) : "n/a")},
        {"errorStats", fmt::format("consumer-failed-messages: {}", total.unreadable)}};
  }

  /// By host.
  std::map<std::string, std::string> states(const PersistentQuery& query) {
    if (reports_.is_null()) reports_ = gather_reports(call_);
    std::map<std::string, std::string> all;
    for (const auto& item : reports_.items()) {
      const bool failed = member_at(item.value(), {query.id, "failing"}) == Json(true);
      all[item.key()] = item.value().is_null() ? "UNRESPONSIVE"
                        : failed               ? "ERROR"
                        : query.paused         ? "PAUSED"
                                               : "RUNNING";
    }
    return all;
  }

  ClientCall& call_;
  const Catalog& catalog_;
  Json reports_;
};

}  // namespace

Result<Json> list_sources(ClientCall& call, const ast::Statement& statement) {
  using Kind = ast::StatementKind;
  const bool tables = statement.kind == Kind::show_tables || statement.kind == Kind::describe_tables;
  const bool described = statement.extended || statement.kind == Kind::describe_streams ||
                         statement.kind == Kind::describe_tables;
  TRY_ASSIGN(const Catalog catalog, call.visible_catalog());
  CatalogDescriber describer(call, catalog);
  Json all = Json::array();
  for (const auto& [name, source] : catalog.sources) {
    if (source->table != tables) continue;
    if (described) {
      TRY_ASSIGN(all.emplace_back(), describer.describe(*source, statement.extended));
    } else {
      all.push_back({{"type", upper_case(source->noun())},
                     {"name", name},
                     {"topic", source->topic},
                     {"keyFormat", format_name(source->key.format)},
                     {"valueFormat", format_name(source->value.format)},
                     {"isWindowed", source->windowed()}});
    }
  }
  if (described) return Json{{"@type", "source_descriptions"}, {"sourceDescriptions", all}};
  const char* plural = tables ? "tables" : "streams";
  return Json{{"@type", plural}, {plural, all}};
}

Result<Json> describe_source(ClientCall& call, const ast::Statement& statement) {
  TRY_ASSIGN(const Catalog catalog, call.visible_catalog());
  TRY_ASSIGN(const SourcePtr source, catalog.source(statement.name));
  TRY_ASSIGN(const Json description, CatalogDescriber(call, catalog).describe(*source, statement.extended));
  return Json{{"@type", "sourceDescription"}, {"sourceDescription", description}};
}

Result<Json> list_queries(ClientCall& call, const ast::Statement& statement) {
  TRY_ASSIGN(const Catalog catalog, call.visible_catalog());
  CatalogDescriber describer(call, catalog);
  Json all = Json::array();
  for (const auto& [id, query] : catalog.queries)
    all.push_back(statement.extended ? describer.describe(*query) : describer.summary(*query));
  for (const TransientQuery& query : call.transient_queries())
    all.push_back(transient_entity(query, statement.extended));
  if (statement.extended) return Json{{"@type", "query_descriptions"}, {"queryDescriptions", all}};
  return Json{{"@type", "queries"}, {"queries", all}};
}

Result<Json> explain_query(ClientCall& call, const ast::Statement& statement) {
  const auto entity = [](const Json& description) {
    return Json{{"@type", "queryDescription"}, {"queryDescription", description}};
  };
  TRY_ASSIGN(const Catalog catalog, call.visible_catalog());
  if (statement.explained) {
    TRY_ASSIGN(const Explanation plan, explain(*statement.explained, call.environment(catalog)));
    return entity(query_description(statement.explained->text, plan, call.overrides));
  }
  if (const auto transient = call.transient_query(statement.name.text))
    return entity(transient_entity(*transient, true));
  TRY_ASSIGN(const PersistentQueryPtr query, catalog.query(statement.name));
  return entity(CatalogDescriber(call, catalog).describe(*query));
}

Result<Json> list_types(ClientCall& call) {
  TRY_ASSIGN(const StatePtr state, call.engine.current_state());
  Json types = Json::object();
  for (const auto& [name, type] : state->catalog.types) types[name] = type_json(type);
  return Json{{"@type", "type_list"}, {"types", types}};
}

}  // namespace millrace::sql
