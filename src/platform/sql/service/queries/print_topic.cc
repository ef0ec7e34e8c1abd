// PRINT shows the records of any topic, and guesses their formats.
#include <nlohmann/json.hpp>
#include "base/binary/endian.h"
#include "base/strings/utf8.h"
#include "platform/blocking/consumer.h"
#include "platform/registry/client/record_codec.h"
#include "platform/sql/expression/values.h"
#include "platform/sql/service/queries/query_kinds.h"
#include "platform/sql/service/topics.h"

namespace millrace::sql {
namespace {

struct PrintedData {
  std::string format;
  std::string text;
};

std::optional<PrintedData> print_primitive(ByteView data) {
  // Text with control characters could be a number, and would disturb the terminal.
  if (is_readable(as_text(data))) {
    std::string text(as_text(data));
    const bool json = (text.starts_with('{') || text.starts_with('[')) && serde::parse_json(text).ok();
    return PrintedData{json ? "JSON or KAFKA_STRING" : "KAFKA_STRING", std::move(text)};
  }
  if (data.size() == 4) return PrintedData{"KAFKA_INT", std::to_string(load_be<int32_t>(data.data()))};
  if (data.size() == 8)
    return PrintedData{"KAFKA_BIGINT or KAFKA_DOUBLE", std::to_string(load_be<int64_t>(data.data()))};
  return std::nullopt;
}

/// A time window adds its start to the key, a session its end and its start.
std::optional<PrintedData> print_windowed_key(ByteView data) {
  for (const size_t suffix : {size_t{16}, size_t{8}}) {
    if (data.size() <= suffix) continue;
    const auto key = print_primitive(data.first(data.size() - suffix));
    const auto start = load_be<int64_t>(data.last(8).data());
    const auto end = load_be<int64_t>(data.last(suffix).data());
    if (!key || start < 0 || end < start || end >> 48 != 0) continue;
    if (suffix == 16)
      return PrintedData{fmt::format("SESSION({})", key->format),
                         fmt::format("[{}@{}/{}]", key->text, start, end)};
    return PrintedData{fmt::format("HOPPING({0}) or TUMBLING({0})", key->format),
                       fmt::format("[{}@{}/-]", key->text, start)};
  }
  return std::nullopt;
}

/// For the keys or the values of one topic.
class DataPrinter {
 public:
  DataPrinter(registry::Client* schemas, serde::RecordPart part, RowWriter& out)
      : schemas_(schemas), part_(part), out_(out) {}

  /// First writes a line with the format, if that has changed.
  std::string print(record::OptionalBytes data, record::HeaderRange headers) {
    PrintedData printed =
        data ? guess(*data, headers) : PrintedData{format_.empty() ? "unknown" : format_, "<null>"};
    if (std::exchange(format_, printed.format) != printed.format)
      out_.line(fmt::format("{} format: {}", part_ == serde::RecordPart::key ? "Key" : "Value", format_),
                false);
    std::ranges::replace_if(printed.text, [](char c) { return c == '\n' || c == '\r'; }, ' ');
    return std::move(printed.text);
  }

 private:
  PrintedData guess(ByteView data, record::HeaderRange headers) {
    constexpr int kMissesMax = 20;  // numbers look like schema ids, and each miss is a request
    const auto header = serde::schema_header(headers, part_);
    std::string text;
    if (schemas_ != nullptr && misses_ < kMissesMax && serde::Frame::read(data, header).ok()) {
      const auto written = registry::record_to_json(*schemas_, data, header, text, registry::AvroJson::plain);
      misses_ = written.ok() ? 0 : misses_ + 1;
      if (written.ok()) {
        const serde::Format format = written->schema->format();
        return {format == serde::Format::json_schema ? "JSON_SR" : std::string(serde::format_name(format)),
                text};
      }
    }
    std::optional<PrintedData> known = print_primitive(data);
    if (!known && part_ == serde::RecordPart::key) known = print_windowed_key(data);
    if (known) return *known;
    for (const uint8_t c : data)
      text += c >= ' ' && c < 0x7f ? std::string(1, static_cast<char>(c)) : fmt::format("\\x{:02X}", c);
    return {"unknown", text};
  }

  registry::Client* const schemas_;
  const serde::RecordPart part_;
  RowWriter& out_;
  std::string format_;
  int misses_ = 0;
};

/// "2026/01/31 12:00:00.000 Z"
std::string printed_time(int64_t timestamp_ms) {
  if (timestamp_ms < 0) return "N/A";
  std::string text;
  append_value_text(TypeId::timestamp, Value::integer(timestamp_ms), text);
  std::ranges::replace(text, '-', '/');
  std::ranges::replace(text, 'T', ' ');
  return text + " Z";
}

}  // namespace

Status print_topic(ClientCall& call, const ast::Statement& statement, RowWriter& out) {
  blocking::Session& session = call.caller->session();
  const std::string& topic = statement.name.text;
  TRY(call.caller->check(security::Operation::read, topic));
  TRY_ASSIGN(const auto shape, topic_shape(session, topic));
  if (!shape)
    return error_at(
        statement.name.position,
        fmt::format(
            "The topic '{}' does not exist. Names of topics are case-sensitive; SHOW TOPICS lists them.",
            topic));
  TRY_ASSIGN(const std::vector<int64_t> ends, stable_end_offsets(session, topic));
  blocking::Consumer::Offsets starts;
  for (int32_t partition = 0; const int64_t end : ends)
    starts[{topic, partition++}] = statement.print.from_beginning ? client::kEarliest : end;
  blocking::Consumer consumer(session, {.fetch_bytes_max = 1 << 20,
                                        .buffered_bytes_max = 2 << 20,
                                        .read_committed = true,
                                        .start = client::StartAt::beginning});
  consumer.assign(starts);
  out.begin();

  DataPrinter keys(call.caller->registry_client(), serde::RecordPart::key, out);
  DataPrinter values(call.caller->registry_client(), serde::RecordPart::value, out);
  for (int64_t seen = 0; !call.job.stopped();) {
    TRY_ASSIGN(const auto batches, consumer.poll(200));
    for (const client::FetchedBatch& batch : batches) {
      for (const client::FetchedRecord& r : batch.records) {
        if (call.job.stopped() || seen++ % statement.print.interval != 0) continue;
        const std::string key = keys.print(r.key, r.headers);
        const std::string value = values.print(r.value, r.headers);
        out.line(fmt::format("rowtime: {}, key: {}, value: {}, partition: {}", printed_time(r.timestamp_ms),
                             key, value, batch.where.partition),
                 true);
      }
    }
  }
  return {};
}

}  // namespace millrace::sql
