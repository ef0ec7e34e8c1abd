#include "platform/sql/service/processing_log.h"

#include <nlohmann/json.hpp>
#include "base/strings/json_string.h"
#include "platform/sql/service/errors.h"
#include "platform/sql/service/topics.h"
#include "platform/sql/syntax/printer.h"
#include "security/crypto.h"

namespace millrace::sql {
namespace {

enum EntryType : size_t {
  kDeserializationEntry,
  kProcessingEntry,
  kProductionEntry,
  kSerializationEntry,
  kThreadEntry
};
constexpr std::string_view kEntryMembers[] = {"deserializationError", "recordProcessingError",
                                              "productionError", "serializationError",
                                              "kafkaStreamsThreadError"};
constexpr size_t kLoggedBytesMax = 64 << 10;

/// The decoders quote a value in two forms: "expected int32, found X" and "field a: X does not fit decimal(4, 2)".
std::string without_data(std::string_view message) {
  std::string text(message.substr(0, message.find(", found ")));
  if (const size_t end = text.find(" does not fit decimal("); end != text.npos) {
    const size_t start = text.rfind(' ', end - 1) + 1;
    text.replace(start, end - start, "the number");
  }
  return text;
}

const char* key_that_skips(streams::ProblemKind kind) {
  return kind == streams::ProblemKind::deserialization ? kFailOnBadInputKey
         : kind == streams::ProblemKind::serialization ? kFailOnBadResultKey
                                                       : kFailOnProcessingKey;
}

Error stopped_by(const streams::Problem& problem, const std::string& query_id, bool can_resume) {
  const std::string_view message = problem.message.substr(0, 1'000);
  const char* key = key_that_skips(problem.kind);
  // A window has closed, or the cache has combined the updates of a row. The next attempt then finds the record.
  if (problem.topic.empty()) {
    return {
        ErrorCode::invalid_record,
        fmt::format("The query has stopped at a row of its result: {}. Correct the cause, for example with "
                    "CREATE OR REPLACE, or set {}=false to leave out all such rows.",
                    message, key)};
  }
  const std::string statement =
      fmt::format(" To skip this record, run: RESUME {} SKIP {} PARTITION {} OFFSET {};",
                  quote_name(query_id), quote_string(problem.topic), problem.partition, problem.offset);
  return {ErrorCode::invalid_record,
          fmt::format(
              "The query has stopped at offset {} of {}-{}: {}.{} To skip all such records, set {}=false.",
              problem.offset, problem.topic, problem.partition, message, can_resume ? statement : "", key)};
}

}  // namespace

ProcessingLog::ProcessingLog(const ProcessingLogConfig& config, blocking::Session& session, Trace trace)
    : config_(config),
      session_(session),
      trace_(std::move(trace)),
      producer_(session, {.create_topics = false}, 8 << 20) {}

ProcessingLog::~ProcessingLog() {
  const int64_t deadline_ms = session_.mono_ms() + 1'000;
  while (in_flight_ > 0 && session_.mono_ms() < deadline_ms && session_.pause(5).ok()) continue;
}

Status ProcessingLog::create_topic(client::Session& session) const {
  if (config_.topic.empty()) return {};
  return ensure_topic(session, {config_.topic,
                                static_cast<int32_t>(config_.partitions),
                                static_cast<int16_t>(config_.replicas),
                                {{"retention.bytes", std::to_string(1 << 30)}}});
}

std::string ProcessingLog::create_stream_statement() const {
  return fmt::format(R"(CREATE STREAM IF NOT EXISTS {} (
  logger STRING, level STRING, `TIME` BIGINT, message STRUCT<
    `TYPE` INT,
    deserializationError STRUCT<target STRING, errorMessage STRING, recordB64 STRING, cause ARRAY<STRING>,
      `topic` STRING, `PARTITION` INT, `OFFSET` BIGINT>,
    recordProcessingError STRUCT<errorMessage STRING, record STRING, cause ARRAY<STRING>,
      `topic` STRING, `PARTITION` INT, `OFFSET` BIGINT>,
    productionError STRUCT<errorMessage STRING>,
    serializationError STRUCT<target STRING, errorMessage STRING, record STRING, cause ARRAY<STRING>,
      `topic` STRING, `PARTITION` INT, `OFFSET` BIGINT>,
    kafkaStreamsThreadError STRUCT<errorMessage STRING, threadName STRING, cause ARRAY<STRING>>>)
  WITH (KAFKA_TOPIC={}, KEY_FORMAT='KAFKA', VALUE_FORMAT='JSON');)",
                     quote_name(config_.stream), quote_string(config_.topic));
}

std::function<Status(const streams::Problem&)> ProcessingLog::reporter(
    const std::string& query_id, const SqlSettings& properties,
    std::optional<std::vector<ast::RecordAddress>> skipped) {
  return [this, query_id, properties, skipped](streams::Problem problem) -> Status {
    const std::string message =
        config_.include_rows ? std::string(problem.message) : without_data(problem.message);
    problem.message = message;
    report(query_id, problem);
    if (properties.at(key_that_skips(problem.kind)) == "false") return {};
    const ast::RecordAddress address{std::string(problem.topic), problem.partition, problem.offset};
    if (skipped && std::ranges::contains(*skipped, address)) return {};
    return stopped_by(problem, query_id, skipped.has_value());
  };
}

void ProcessingLog::report(const std::string& query_id, const streams::Problem& problem) {
  const std::string_view message = problem.message.substr(0, kLoggedBytesMax);
  const bool in_processing =
      problem.kind == streams::ProblemKind::placement || problem.kind == streams::ProblemKind::processing;
  {
    const std::lock_guard lock(mutex_);
    if (uint64_t held_back = 0; warnings_.admit(session_.mono_ms(), held_back))
      trace_.warn("query {} could not process offset {} of {}-{}: {}{}", query_id, problem.offset,
                  problem.topic, problem.partition, json_quoted(message.substr(0, 400)),
                  held_back > 0 ? fmt::format(" ({} more are only in the processing log)", held_back) : "");
  }
  // A query that fails on the entries of this log would otherwise feed itself.
  if (problem.topic == config_.topic) return;
  const bool unreadable = problem.kind == streams::ProblemKind::deserialization;
  const bool in_key = message.starts_with("Failed to deserialize the key");
  Json details{{"errorMessage", message},
               {"cause", Json::array()},
               {"topic", problem.topic},
               {"partition", problem.partition},
               {"offset", problem.offset}};
  if (!in_processing) details["target"] = in_key ? "key" : "value";
  if (const auto& data = in_key ? problem.key : problem.value; data && config_.include_rows) {
    const ByteView shown = data->first(std::min(data->size(), kLoggedBytesMax));
    details[unreadable ? "recordB64" : "record"] =
        unreadable ? security::to_base64(shown) : std::string(as_text(shown));
  }
  const EntryType otherwise = in_processing ? kProcessingEntry : kSerializationEntry;
  write(fmt::format("{}.{}", query_id, problem.step), unreadable ? kDeserializationEntry : otherwise,
        details);
}

void ProcessingLog::report_failure(const std::string& query_id, const Error& error) {
  write(query_id, kThreadEntry,
        {{"errorMessage", error.message},
         {"threadName", query_id},
         {"cause", Json::array({error_name(error.code)})}});
}

void ProcessingLog::write(const std::string& logger, size_t type, const Json& details) {
  if (config_.topic.empty()) return;
  const std::string text =
      fmt::format(R"({{"level":"ERROR","logger":{},"time":{},"message":{{"type":{},"{}":{}}}}})",
                  json_quoted("processing." + logger), session_.wall_ms(), type, kEntryMembers[type],
                  serde::dump_json(details));
  std::vector<client::ProducerRecord> records(1);
  records[0].topic = config_.topic;
  records[0].value.emplace(text.begin(), text.end());
  const auto finish = [this](bool stored) {
    if (!stored) ++dropped_;
    --in_flight_;
  };
  ++in_flight_;
  if (!producer_.enqueue(std::move(records), [finish](const blocking::Deliveries& d) { finish(d[0].ok()); })
           .ok())
    finish(false);
}

}  // namespace millrace::sql
