#include "platform/connect/task/dead_letters.h"

#include "base/strings/text.h"
#include "client/admin/topics/configs.h"
#include "platform/connect/converters/json_data.h"
#include "platform/connect/converters/value_text.h"

namespace millrace::connect {
namespace {

/// A record is often given up because it is too large for its own topic.
constexpr int64_t kDeadLetterBytesMax = 64 << 20;

record::OptionalBytes dead_letter_bytes(Datum datum, serde::Arena& arena) {
  const serde::Kind kind = datum.value.kind();
  if (kind == serde::Kind::null) return std::nullopt;
  if (kind == serde::Kind::string || kind == serde::Kind::bytes) return datum.value.as_bytes();
  std::string text;
  if (!converters::append_json_value(datum.schema, datum.value, {.numeric_decimals = true}, text).ok()) {
    text.clear();
    converters::ValueText().append_header(datum.schema, datum.value, text);
  }
  return arena.string(text).as_bytes();
}

}  // namespace

DeadLetters::DeadLetters(TaskContext& context, client::Session& session)
    : context_(context),
      session_(session),
      topic_{context.config().dead_letter_topic(),
             1,
             static_cast<int16_t>(
                 context.config().common_options().number("errors.deadletterqueue.topic.replication.factor")),
             {{"cleanup.policy", "delete"},
              {"retention.ms", "-1"},
              {"max.message.bytes", std::to_string(kDeadLetterBytesMax)}}} {}

Result<bool> DeadLetters::would_expire(int64_t timestamp_ms) {
  if (!retention_ms_) {
    TRY_ASSIGN(const bool is_missing, is_topic_missing(session_, topic_.name));
    if (is_missing) return false;
    TRY_ASSIGN(auto values, client::config_of_topics(session_, {topic_.name}, "retention.ms"));
    retention_ms_ = parse_integer(values[topic_.name]).value_or(-1);
  }
  return *retention_ms_ >= 0 && timestamp_ms < context_.wall_ms() - *retention_ms_ / 2;
}

Status DeadLetters::add(LogWriter& writer, client::RecordView record, Facts origin, Stage stage,
                        const Error& why) {
  const ConnectorConfig& config = context_.config();
  const std::string message = config.secrets.remove_from(why.message);
  Facts facts{{"topic", std::string(record.topic)}};
  facts.append_range(origin);
  facts.append_range(Facts{{"connector.name", config.name},
                           {"task.id", std::to_string(context_.task())},
                           {"stage", std::string(stage.name)},
                           {"class.name", stage.plugin == nullptr ? "" : stage.plugin->class_name},
                           {"exception.class.name", "org.apache.kafka.connect.errors.DataException"},
                           {"exception.message", message},
                           {"exception.stacktrace", message}});
  TRY_ASSIGN(const bool is_old, record.timestamp_ms < 0 ? false : would_expire(record.timestamp_ms));
  if (is_old) facts.emplace_back("timestamp", std::to_string(std::exchange(record.timestamp_ms, -1)));

  std::vector<record::Header> headers(record.headers.begin(), record.headers.end());
  for (auto& [name, text] : facts)
    headers.push_back({as_bytes(name.insert(0, "__connect.errors.")), as_bytes(text)});
  const Status added =
      writer.add({topic_.name, std::nullopt, record.key, record.value, headers, record.timestamp_ms});
  if (!added.ok())
    return Error(added.code() == ErrorCode::invalid_record ? ErrorCode::invalid_config : added.code(),
                 fmt::format("cannot keep a skipped record of {} in the dead letter topic: {}",
                             bounded_text(record.topic), added.error().message));
  ++context_.signals().skipped;
  return {};
}

Status DeadLetters::add(LogWriter& writer, const Record& record, Facts origin, Stage stage,
                        const Error& why) {
  serde::Arena arena;
  std::vector<record::Header> headers;
  for (const Header& header : record.headers)
    headers.push_back({as_bytes(header.name), dead_letter_bytes(header.datum, arena)});
  const client::RecordView view{record.topic,
                                std::nullopt,
                                dead_letter_bytes(record.key, arena),
                                dead_letter_bytes(record.value, arena),
                                headers,
                                record.timestamp_ms.value_or(-1)};
  return add(writer, view, std::move(origin), stage, why);
}

}  // namespace millrace::connect
