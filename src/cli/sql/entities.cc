#include "cli/sql/entities.h"

#include <fmt/core.h>

#include "base/strings/text.h"
#include "cli/output/json.h"

namespace millrace::cli {
namespace {

/// An empty array if there is no such member.
const Json& json_at(const Json& json, std::string_view path) {
  static const Json kAbsent = Json::array();
  const Json* member = &json;
  while (member != nullptr && !path.empty()) member = serde::find_member(*member, take_until(path, '.'));
  return member == nullptr || member->is_null() ? kAbsent : *member;
}

/// A `layout` is a list such as "Name=name, State=status.state": titles and the paths of their values. The
/// path "#items" is the length of an array, and "^items" its first item.
class EntityWriter {
 public:
  explicit EntityWriter(GridStyle style) : style_(style) {}

  std::string write(const Json& entity) {
    const std::string type = text_at(entity, "@type");
    if (!write_message(type, entity) && !write_listing(type, entity) && !write_description(type, entity))
      out_ += render_json(entity);
    for (const Json& warning : json_at(entity, "warnings"))
      out_ += fmt::format("Warning: {}\n", text_at(warning, "message"));
    return out_;
  }

 private:
  bool write_message(std::string_view type, const Json& e) {
    const auto message = [&](std::string_view wanted, std::string_view before, std::string_view path,
                             std::string_view after = "") {
      if (type == wanted) out_ += fmt::format("{}{}{}\n", before, text_at(e, path), after);
      return type == wanted;
    };
    const std::string_view exists = text_at(e, "exists") == "true" ? " exists." : " does not exist.";
    return message("currentStatus", "", "commandStatus.message") ||
           message("warning_entity", "Warning: ", "message") ||
           message("terminate_query", "Terminated query ", "queryId") ||
           message("connector_info", "Created connector ", "info.name") ||
           message("drop_connector", "Dropped connector ", "connectorName") ||
           message("assert_topic", "Topic ", "topicName", exists) ||
           message("assert_schema", "Schema ", text_at(e, "subject").empty() ? "id" : "subject", exists);
  }

  bool write_listing(std::string_view type, const Json& e) {
    const auto listing = [&](std::string_view wanted, std::string_view path, std::string_view layout,
                             std::string_view more = "") {
      if (type == wanted) table(json_at(e, path), fmt::format("{}, {}", layout, more));
      return type == wanted;
    };
    constexpr std::string_view kSource =
        "Kafka Topic=topic, Key Format=keyFormat, Value Format=valueFormat, Windowed=isWindowed";
    constexpr std::string_view kTopic =
        "Kafka Topic=name, Partitions=#replicaInfo, Partition Replicas=^replicaInfo";
    return listing("streams", "streams", "Stream Name=name", kSource) ||
           listing("tables", "tables", "Table Name=name", kSource) ||
           listing("kafka_topics", "topics", kTopic) ||
           listing("kafka_topics_extended", "topics", kTopic,
                   "Consumers=consumerCount, Consumer Groups=consumerGroupCount") ||
           listing("queries", "queries", "Query ID=id, Query Type=queryType, Status=state, Sink Name=sinks",
                   "Query String=queryString") ||
           listing("properties", "properties", "Property=name, Scope=scope, Effective Value=value") ||
           listing("variables", "variables", "Variable Name=name, Value=value") ||
           listing("function_names", "functions", "Function Name=name, Type=type, Category=category") ||
           listing("connector_list", "connectors",
                   "Connector Name=name, Type=type, Class=className, Status=state") ||
           listing("connector_plugins_list", "connectorsPlugins",
                   "Class=className, Type=type, Version=version");
  }

  bool write_description(std::string_view type, const Json& e) {
    if (type == "sourceDescription") {
      source(json_at(e, type));
    } else if (type == "source_descriptions") {
      for (const Json& one : json_at(e, "sourceDescriptions")) source(one);
    } else if (type == "queryDescription") {
      query(json_at(e, type));
    } else if (type == "query_descriptions") {
      for (const Json& one : json_at(e, "queryDescriptions")) query(one);
    } else if (type == "describe_function") {
      function(e);
    } else if (type == "type_list") {
      pairs(json_at(e, "types"), {"Type Name", "Schema"}, "sql");
    } else if (type == "connector_description") {
      facts(e,
            "Name=status.name, Class=connectorClass, Type=status.type, State=status.connector.state, "
            "Worker=status.connector.worker_id, Trace=status.connector.trace, Topics=topics");
      section("Tasks", json_at(e, "status.tasks"),
              "Task ID=id, State=state, Lag=lag, Activity=activity, Error Trace=trace");
      section("Streams and tables", json_at(e, "sources"), "Name=name, Kafka Topic=topic, Type=type");
    } else {
      return false;
    }
    return true;
  }

  void source(const Json& s) {
    if (!out_.empty()) out_ += '\n';
    const bool extended = text_at(s, "extended") == "true";
    facts(s, "Name=name, Window type=windowType");
    if (extended) {
      facts(s,
            "Type=type, Timestamp field=timestamp, Key format=keyFormat, Value format=valueFormat, Kafka "
            "topic=topic, "
            "Partitions=partitions, Replication=replication, Statement=statement");
    }
    fields(s);
    if (!extended) return;
    section("Queries that read", json_at(s, "readQueries"),
            "Query ID=id, Status=state, Query String=queryString");
    section("Queries that write", json_at(s, "writeQueries"),
            "Query ID=id, Status=state, Query String=queryString");
    paragraph("Local runtime statistics",
              fmt::format("{}\n{}", text_at(s, "statistics"), text_at(s, "errorStats")));
    for (const Json& group : json_at(s, "queryOffsetSummaries")) {
      for (const Json& topic : json_at(group, "topicSummaries")) {
        section(fmt::format("Consumer group {}, topic {}", text_at(group, "groupId"),
                            text_at(topic, "kafkaTopic")),
                json_at(topic, "offsets"),
                "Partition=partition, Start Offset=logStartOffset, End Offset=logEndOffset, "
                "Offset=consumerOffset");
      }
    }
  }

  void query(const Json& q) {
    if (!out_.empty()) out_ += '\n';
    facts(q, "ID=id, Query type=queryType, Status=state, Sources=sources, Sinks=sinks, SQL=statementText");
    fields(q);
    paragraph("Execution plan", text_at(q, "executionPlan"));
    paragraph("Processing topology", text_at(q, "topology"));
    section("Tasks on this server", json_at(q, "tasksMetadata"), "Task=taskId, Role=role, Lag=lag");
    section("Errors", json_at(q, "queryErrors"), "Message=errorMessage");
    if (const Json& hosts = json_at(q, "ksqlHostQueryStatus"); !hosts.empty())
      pairs(hosts, {"Server", "Status"});
    if (const Json& set = json_at(q, "overriddenProperties"); !set.empty())
      pairs(set, {"Overridden Property", "Value"});
  }

  void function(const Json& f) {
    facts(f, "Name=name, Type=type, Overview=description");
    std::vector<GridRow> rows;
    for (const Json& overload : json_at(f, "functions")) {
      std::string arguments;
      for (const Json& argument : json_at(overload, "arguments"))
        arguments +=
            fmt::format("{}{} {}{}", arguments.empty() ? "" : ", ", text_at(argument, "name"),
                        text_at(argument, "type"), text_at(argument, "isVariadic") == "true" ? "..." : "");
      rows.push_back({fmt::format("{}({})", text_at(f, "name"), arguments), text_at(overload, "returnType")});
    }
    out_ += Grid::render({"Variation", "Returns"}, rows, style_);
  }

  void fields(const Json& owner) {
    std::vector<GridRow> rows;
    for (const Json& field : json_at(owner, "fields")) {
      const std::string role = lower_case(text_at(field, "type"));
      const bool primary = role == "key" && text_at(owner, "type") == "TABLE";
      rows.push_back({text_at(field, "name"), text_at(field, "schema.sql")});
      if (!role.empty()) rows.back()[1] += fmt::format(" ({}{})", primary ? "primary " : "", role);
    }
    out_ += Grid::render({"Field", "Type"}, rows, style_);
  }

  static std::string cell(const Json& item, std::string_view path) {
    if (take_prefix(path, "#")) return std::to_string(json_at(item, path).size());
    if (take_prefix(path, "^") && !json_at(item, path).empty())
      return text_at(json_at(item, path).front(), "");
    std::string text = text_at(item, path);
    std::replace(text.begin(), text.end(), '\n', ' ');
    return text;
  }

  void table(const Json& items, std::string_view layout) {
    GridRow titles;
    std::vector<GridRow> rows(items.size());
    for (std::string_view column : split_list(layout)) {
      titles.emplace_back(take_until(column, '='));
      size_t row = 0;
      for (const Json& item : items) rows[row++].push_back(cell(item, column));
    }
    out_ += Grid::render(titles, rows, style_);
  }

  void pairs(const Json& object, const GridRow& titles, std::string_view path = "") {
    std::vector<GridRow> rows;
    for (const auto& member : object.items()) rows.push_back({member.key(), cell(member.value(), path)});
    out_ += Grid::render(titles, rows, style_);
  }

  // These three leave out what is empty.

  void facts(const Json& object, std::string_view layout) {
    for (std::string_view fact : split_list(layout)) {
      const std::string_view title = take_until(fact, '=');
      if (const std::string value = text_at(object, fact); !value.empty())
        out_ += fmt::format("{:<15} : {}\n", title, value);
    }
  }

  void section(std::string_view title, const Json& items, std::string_view layout) {
    if (items.empty()) return;
    out_ += fmt::format("\n{}\n", title);
    table(items, layout);
  }

  void paragraph(std::string_view title, std::string_view text) {
    if (!trim(text).empty())
      out_ += fmt::format("\n{}\n{}\n{}\n", title, std::string(title.size(), '-'), trim(text));
  }

  GridStyle style_;
  std::string out_;
};

void collect_names(const Json& json, std::vector<std::string>& names) {
  if (!json.is_structured()) return;
  for (const char* key : {"name", "id"}) {
    if (auto name = serde::string_member(json, key)) names.push_back(std::move(*name));
  }
  for (const Json& member : json) collect_names(member, names);
}

}  // namespace

std::string entity_text(const Json& entity, GridStyle style) {
  return EntityWriter(style).write(entity);
}

std::vector<std::string> entity_names(const Json& entities) {
  std::vector<std::string> names;
  collect_names(entities, names);
  return names;
}

std::string text_at(const Json& json, std::string_view path) {
  const Json& value = json_at(json, path);
  if (value.is_string()) return value.get<std::string>();
  if (!value.is_array()) return serde::dump_json(value);
  std::string out;
  for (const Json& item : value) out.append(out.empty() ? "" : ", ").append(text_at(item, ""));
  return out;
}

}  // namespace millrace::cli
