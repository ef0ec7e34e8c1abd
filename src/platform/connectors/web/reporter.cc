#include "platform/connectors/web/reporter.h"

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "base/strings/topic_name.h"
#include "platform/connect/converters/value_text.h"
#include "platform/connectors/web/template.h"

namespace millrace::connectors::web {

Result<Reporter> Reporter::of(const service::Options& options, std::string_view kind,
                              const connect::Context& context) {
  constexpr std::string_view kVariable = "${connector}";
  const std::string prefix = fmt::format("reporter.{}.topic.", kind);
  std::string topic(trim(options.text(prefix + "name")));
  if (!options.settings().find(prefix + "name") && options.settings().find("reporter.bootstrap.servers"))
    topic = fmt::format("{}-{}", kVariable, kind == "result" ? "success" : "error");
  if (const size_t at = topic.find(kVariable); at != topic.npos)
    topic.replace(at, kVariable.size(), context.connector());
  if (!topic.empty() && !is_topic_name(topic))
    return connect::wrong_setting(prefix + "name",
                                  fmt::format("'{}' is not a valid topic name", bounded_text(topic)));
  return Reporter{std::move(topic), static_cast<int32_t>(options.number(prefix + "partitions")),
                  static_cast<int16_t>(options.number(prefix + "replication.factor")),
                  options.text(prefix + "key.format") == "json",
                  options.text(prefix + "value.format") == "json"};
}

Status Reporter::report(connect::SinkContext& context, const connect::Record& record, int status,
                        std::string_view text) const {
  if (topic.empty()) return {};
  serde::Arena arena;
  const auto formatted = [&](std::string_view plain, bool quotes) {
    return quotes ? json_quoted(connect::converters::repaired_utf8(as_bytes(plain), arena))
                  : std::string(plain);
  };
  const std::pair<std::string_view, std::string> facts[] = {
      {"input_record_offset", std::to_string(record.origin.fetched->offset)},
      {"input_record_timestamp", std::to_string(record.origin.fetched->timestamp_ms)},
      {"input_record_partition", std::to_string(record.origin.where->partition)},
      {"input_record_topic", record.origin.where->topic},
      {"status_code", std::to_string(status)}};
  std::vector<record::Header> headers;
  for (const auto& [name, fact] : facts) headers.push_back({as_bytes(name), as_bytes(fact)});
  const Result<std::string> plain_key = text_of(record.key);
  const bool has_key = !record.key.value.is_null() && plain_key;
  const std::string key = has_key ? formatted(*plain_key, quotes_key) : "",
                    value = formatted(text, quotes_value);
  const Status written = context.report({topic, partitions, replication_factor,
                                         has_key ? record::OptionalBytes(as_bytes(key)) : std::nullopt,
                                         as_bytes(value), headers});
  if (written.code() != ErrorCode::invalid_record) return written;
  headers.push_back({as_bytes(std::string_view("omitted")), as_bytes(written.error().message)});
  const Status shortened =
      context.report({topic, partitions, replication_factor, std::nullopt, std::nullopt, headers});
  // The caller would take invalid_record for a rejection by the server, and send the records again.
  return shortened.code() == ErrorCode::invalid_record
             ? Error(ErrorCode::invalid_config, shortened.error().message)
             : shortened;
}

}  // namespace millrace::connectors::web
