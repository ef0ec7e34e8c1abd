#include "platform/connectors/bigquery/tables.h"

#include <nlohmann/json.hpp>

#include "base/strings/json_string.h"
#include "base/strings/text.h"

namespace millrace::connectors::bigquery {
namespace {

Result<std::string> layout_of(const service::Options& options) {
  const std::string unit = options.text("timePartitioningType");
  std::string details, layout;
  if (const std::string field = options.text("timestampPartitionFieldName"); !field.empty())
    details += fmt::format(R"(,"field":{})", json_quoted(field));
  if (const int64_t ms = options.number("partitionExpirationMs"); ms > 0)
    details += fmt::format(R"(,"expirationMs":"{}")", ms);
  if (unit == "NONE" && !details.empty())
    return connect::wrong_setting("timePartitioningType", "other settings need partitions");
  if (unit != "NONE") layout = fmt::format(R"("timePartitioning":{{"type":"{}"{}}},)", unit, details);
  const std::vector<std::string> clustering = options.list("clusteringPartitionFieldNames");
  if (clustering.size() > 4)
    return connect::wrong_setting("clusteringPartitionFieldNames", "BigQuery allows four columns");
  if (!clustering.empty())
    layout += fmt::format(R"("clustering":{{"fields":{}}},)", serde::dump_json(clustering));
  return layout;
}

}  // namespace

Result<Tables> Tables::of(const service::Options& options) {
  Tables tables;
  tables.format_ = {options.flag("sanitizeFieldNames"), options.flag("allBQFieldsNullable"),
                    options.text("kafkaKeyFieldName"), options.text("kafkaDataFieldName")};
  tables.project_ = options.text("project");
  tables.dataset_ = options.text("defaultDataset");
  tables.sanitizes_ = options.flag("sanitizeTopics");
  tables.creates_ = options.flag("autoCreateTables");
  tables.adds_ = options.flag("allowNewBigQueryFields");
  tables.relaxes_ = options.flag("allowBigQueryRequiredFieldRelaxation");
  TRY_ASSIGN(tables.layout_, layout_of(options));
  for (std::string_view pair : options.list("topic2TableMap")) {
    const std::string_view topic = trim(take_until(pair, ':'));
    if (topic.empty() || pair.empty() || !tables.names_.emplace(topic, trim(pair)).second)
      return connect::wrong_setting("topic2TableMap", "expected TOPIC:TABLE,... with each topic once");
  }
  return tables;
}

Result<std::string> Tables::prepare(HttpCaller& project, const connect::Record& record) {
  std::tuple key{std::string(record.topic), record.key.schema, record.value.schema};
  auto found = prepared_.find(key);
  if (found == prepared_.end()) {
    TRY_ASSIGN(Prepared prepared, look_at_table(project, record));
    if (prepared_.size() == kPreparedMax) prepared_.clear();
    found = prepared_.emplace(std::move(key), std::move(prepared)).first;
  }
  TRY(found->second.doubts.check(record.value));
  return found->second.path;
}

Result<Tables::Place> Tables::place_of(std::string_view topic) const {
  const auto mapped = names_.find(topic);
  std::string_view name = mapped != names_.end() ? mapped->second : topic;
  const std::string dataset(name.contains(':') ? take_until(name, ':') : dataset_);
  const std::string table = sanitizes_ && mapped == names_.end() ? sanitized(name) : std::string(name);
  if (table.empty() || (dataset + table).contains('.'))
    return connect::wrong_setting(
        "sanitizeTopics",
        fmt::format("'{}' is not a valid table name; set this key, or topic2TableMap", table));
  return Place{dataset, table, http::percent_encode(dataset) + "/tables/" + http::percent_encode(table)};
}

Result<connect::TargetFinding> Tables::inspect(HttpCaller& project, std::string_view topic,
                                               const std::string& earlier) const {
  TRY_ASSIGN(const Place place, place_of(topic));
  const serde::Json before = serde::parse_json_or_null(earlier);
  const bool is_known = serde::text_member(before, "path") == place.path;
  const auto loss = [&](std::string_view what) {
    return connect::TargetFinding{.loss =
                                      fmt::format("the table {}.{} {}", place.dataset, place.table, what)};
  };
  TRY_ASSIGN(const http::Response response, project.send({.url = place.path}));
  if (response.status == 404) return is_known ? loss("was deleted") : connect::TargetFinding();
  TRY_ASSIGN(const serde::Json table, answer_of(response, place.path));
  const std::string created = serde::text_member(table, "creationTime");
  if (is_known && created != serde::text_member(before, "created")) return loss("was recreated");
  // The count leaves out the rows that are still in the streaming buffer.
  const bool expires =
      serde::find_member(serde::member(table, "timePartitioning"), "expirationMs") != nullptr;
  const int64_t rows = expires ? -1 : parse_integer(serde::text_member(table, "numRows")).value_or(-1);
  // Users remove duplicates and single rows.
  if (const auto had = serde::integer_member(before, "rows");
      is_known && rows >= 0 && rows < had.value_or(0) - rows)
    return loss(fmt::format("has {} rows, but had {}", rows, *had));
  return connect::TargetFinding{
      serde::dump_json({{"path", place.path}, {"created", created}, {"rows", rows}})};
}

Result<Tables::Prepared> Tables::look_at_table(HttpCaller& project, const connect::Record& record) const {
  TRY_ASSIGN(const Place place, place_of(record.topic));
  const auto& [dataset, table, path] = place;
  TRY_ASSIGN(const serde::Json wanted, record.value.schema != nullptr ? format_.columns_of(record)
                                                                      : Result<serde::Json>(serde::Json()));
  TRY_ASSIGN(const http::Response response, project.send({.url = path}));
  if (response.status == 404) {
    TRY(create(project, dataset, table, wanted));
    return Prepared{path, {}};
  }
  TRY_ASSIGN(const serde::Json existing, answer_of(response, path));
  if (!wanted.is_null()) TRY(update(project, path, existing, wanted));
  const serde::Json* schema = serde::find_member(existing, "schema");
  const serde::Json* columns = schema != nullptr ? serde::find_member(*schema, "fields") : nullptr;
  return Prepared{path, columns != nullptr ? doubts_of(*columns) : ColumnDoubts()};
}

Status Tables::create(HttpCaller& project, const std::string& dataset, const std::string& table,
                      const serde::Json& columns) const {
  if (!creates_ || columns.is_null())
    return connect::wrong_setting(
        "autoCreateTables",
        fmt::format("the table {}.{} does not exist{}", dataset, table,
                    creates_ ? ", and the record has no schema for it. Create the table" : ""));
  const std::string body = fmt::format(
      R"({{"tableReference":{{"projectId":{},"datasetId":{},"tableId":{}}},{}"schema":{{"fields":{}}}}})",
      json_quoted(project_), json_quoted(dataset), json_quoted(table), layout_, serde::dump_json(columns));
  TRY_ASSIGN(const http::Response response,
             project.send({"POST", http::percent_encode(dataset) + "/tables", body}));
  if (response.status == 409) return connect::unavailable("another task has just created the table " + table);
  TRY(answer_of(response, "creating the table " + table));
  return {};
}

Status Tables::update(HttpCaller& project, const std::string& path, const serde::Json& table,
                      const serde::Json& wanted) const {
  const serde::Json* schema = serde::find_member(table, "schema");
  const serde::Json* before = schema != nullptr ? serde::find_member(*schema, "fields") : nullptr;
  serde::Json columns = before != nullptr ? *before : serde::Json();
  if (const std::string added = widen(columns, wanted, relaxes_); !added.empty() && !adds_)
    return connect::wrong_setting("allowNewBigQueryFields",
                                  fmt::format("{} has no column {}. Add it, or set this key", path, added));
  if (before != nullptr && columns == *before) return {};
  http::ClientRequest request{"PATCH", path,
                              fmt::format(R"({{"schema":{{"fields":{}}}}})", serde::dump_json(columns))};
  if (const auto etag = serde::string_member(table, "etag")) request.headers.emplace_back("if-match", *etag);
  TRY_ASSIGN(const http::Response response, project.send(std::move(request)));
  if (response.status == 412) return connect::unavailable("another task has just changed " + path);
  TRY(answer_of(response, "changing " + path));
  return {};
}

}  // namespace millrace::connectors::bigquery
