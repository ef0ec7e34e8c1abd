// The task of the BigQuery sink, on tabledata.insertAll. Its answer has the status 200 also if rows are refused, and names
// them. Each row has an insertId, by which BigQuery tries for about a minute to drop a repetition.
#include <nlohmann/json.hpp>

#include "base/binary/crc32c.h"
#include "base/strings/text.h"
#include "platform/connectors/batch_sink.h"
#include "platform/connectors/bigquery/bigquery.h"
#include "platform/connectors/bigquery/options.h"
#include "platform/connectors/bigquery/tables.h"

namespace millrace::connectors::bigquery {
namespace {

constexpr int64_t kBatchRows = 500;  // as Google recommends
constexpr size_t kRowBytesMax = 10'000'000;

class Sink final : public BatchSink {
 public:
  Sink(HttpCaller::Config config, Tables tables, connect::SinkContext& context)
      : BatchSink(context, kBatchRows), project_(std::move(config), context), tables_(std::move(tables)) {}

  Result<connect::TargetFinding> inspect(const connect::TargetPart& part, const std::string& earlier,
                                         bool) override {
    return tables_.inspect(project_, part.routed, earlier);
  }

 private:
  Result<bool> encode(Item& item) override {
    const connect::Record& record = *item.record;
    if (record.value.value.is_null()) return unwanted_tombstone();
    TRY_ASSIGN(const std::string row, tables_.format().row_of(record, context_.wall_ms()));
    if (row.size() > kRowBytesMax)
      return Error(ErrorCode::invalid_record, "a row of BigQuery has at most 10 MB");
    TRY_ASSIGN(item.target, tables_.prepare(project_, record));
    // An id has at most 128 characters. The timestamp keeps apart the records of a topic that was recreated.
    const client::TopicPartition& where = *record.origin.where;
    item.text = fmt::format(R"({{"insertId":"{:.60}-{:08x}-{}-{}-{}","json":{}}})", where.topic,
                            crc32c(as_bytes(where.topic)), where.partition, record.origin.fetched->offset,
                            record.timestamp_ms.value_or(0), row);
    return true;
  }

  Status send(std::span<const Item> batch) override {
    const std::string& table = batch[0].target;
    std::vector<Item> rows(batch.begin(), batch.end());
    for (int64_t attempt = 0;; ++attempt) {
      const std::string body = fmt::format(R"({{"skipInvalidRows":true,"rows":[{}]}})", joined(rows, ","));
      TRY_ASSIGN(const http::Response response, project_.send({"POST", table + "/insertAll", body}));
      const Result<serde::Json> answer = answer_of(response, table);
      std::string delay;
      if (answer) {
        TRY_ASSIGN(delay, judge(rows, *answer));
        if (rows.empty()) return {};
      } else if (response.status == 404 || (rows[0].record->value.schema != nullptr &&
                                            answer.error().message.contains("table has no schema"))) {
        delay = answer.error().message;  // a new table or schema is not known to all servers at once
      } else {
        const bool too_large = response.status == 413 ||
                               (response.status == 400 && response.body.contains("payload size exceeds"));
        return too_large ? Error(ErrorCode::invalid_record, answer.error().message) : answer.error();
      }
      TRY(project_.wait_to_repeat(attempt, connect::unavailable(delay)));
    }
  }

  /// Leaves in `rows` those that must be sent again, and returns why.
  Result<std::string> judge(std::vector<Item>& rows, const serde::Json& answer) {
    ASSERT(!rows.empty());
    std::vector<Item> sent = std::exchange(rows, {});
    std::string delay;
    const serde::Json* failures = serde::find_member(answer, "insertErrors");
    if (failures == nullptr) return delay;
    for (const serde::Json& failure : *failures) {
      const auto index = static_cast<size_t>(serde::integer_member(failure, "index").value_or(-1));
      const serde::Json* errors = serde::find_member(failure, "errors");
      if (index >= sent.size() || errors == nullptr || errors->empty())
        return Error(ErrorCode::parse_error, "a BigQuery error does not refer to a row of the request");
      Item row = std::exchange(sent[index], {});
      if (row.record == nullptr) continue;  // it was named before
      const Error why = error_of(row, errors->front());
      if (connect::is_transient(why)) {
        delay = why.message;
        rows.push_back(std::move(row));
      } else {
        TRY(why.code == ErrorCode::invalid_record ? reject(*row.record, why) : why);
      }
    }
    return delay;
  }

  Error error_of(const Item& row, const serde::Json& error) const {
    const auto member = [&](const char* name) { return bounded_text(serde::text_member(error, name)); };
    const std::string reason = member("reason");
    const std::string text = lower_case(member("message"));
    // Tables has made the columns fit this schema. Such a change takes minutes to reach all servers.
    const bool is_stale = row.record->value.schema != nullptr &&
                          (text.starts_with("no such field") ||
                           (tables_.relaxes() && text.starts_with("missing required field")));
    std::string message =
        fmt::format("{}: {} {}: {}", row.target, reason, member("location"), member("message"));
    if (is_stale || is_transient_reason(reason)) return connect::unavailable(std::move(message));
    return {reason == "invalid" ? ErrorCode::invalid_record : ErrorCode::invalid_request, std::move(message)};
  }

  HttpCaller project_;
  Tables tables_;
};

Status check(const service::Options& options, connect::Context& context) {
  for (const char* key : {"upsertEnabled", "deleteEnabled"}) {
    if (options.flag(key))
      return connect::wrong_setting(
          key,
          "this sink only appends. Select the latest row of each key in a view, or use the Iceberg sink");
  }
  if (options.flag("bigQueryMessageTimePartitioning"))
    return connect::wrong_setting("bigQueryMessageTimePartitioning",
                                  "use the transform InsertField and timestampPartitionFieldName instead");
  TRY(Tables::of(options));
  TRY(project_config(options, context));
  return {};
}

Status test_connection(const service::Options& options, connect::Context& context) {
  TRY_ASSIGN(HttpCaller::Config config, project_config(options, context));
  config.use_short_timeout();
  HttpCaller project(std::move(config), context);
  TRY_ASSIGN(const http::Response response,
             project.send({.url = http::percent_encode(options.text("defaultDataset"))}));
  if (response.status == 404)
    return connect::wrong_setting("defaultDataset", "the project has no such dataset");
  TRY(answer_of(response, "the dataset"));
  return {};
}

Result<std::unique_ptr<connect::SinkTask>> make_sink(const service::Options& options,
                                                     connect::SinkContext& context) {
  TRY_ASSIGN(HttpCaller::Config config, project_config(options, context));
  TRY_ASSIGN(Tables tables, Tables::of(options));
  return {std::make_unique<Sink>(std::move(config), std::move(tables), context)};
}

}  // namespace
}  // namespace millrace::connectors::bigquery

millrace::connect::ConnectorPlugin millrace::connectors::bigquery_sink() {
  return {.info = {.class_name = "com.wepay.kafka.connect.bigquery.BigQuerySinkConnector",
                   .summary = "Appends records as rows to tables of Google BigQuery.",
                   .options = bigquery::kOptions,
                   .ignored = bigquery::kIgnored,
                   .guarantee = "at least once",
                   .tried = "tried against an emulator, bqemulator 1.4.0; the login, errors and new columns "
                            "only against a script",
                   .example = "topics=orders\n"
                              "project=my-project\n"
                              "defaultDataset=shop\n"
                              "keyfile=/etc/millrace/bigquery-key.json\n"
                              "allowNewBigQueryFields=true\n"},
          .make_sink = bigquery::make_sink,
          .check = bigquery::check,
          .test_connection = bigquery::test_connection};
}
