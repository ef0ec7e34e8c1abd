// API v2: produces a list of records. No record is sent unless all of them can be converted.
#include <fmt/format.h>

#include "base/strings/json_string.h"
#include "platform/rest/json_reader.h"
#include "platform/rest/routes.h"
#include "platform/serde/cpu_budget.h"

namespace millrace::rest {
namespace {

Result<Encoder> v2_encoder(const ProxyCall& call, EmbeddedFormat format, const RecordList& list,
                           serde::RecordPart part) {
  if (!has_schema(format)) return Encoder{format};
  const bool is_key = part == serde::RecordPart::key;
  Encoding encoding = is_key ? list.key : list.value;
  encoding.format = format;
  if (encoding.schema_id || encoding.schema)
    return Encoder::make(call.caller->schemas(), call.request.param("topic_name"), part, encoding);
  for (const client::ProducerRecord& r : list.records) {
    if (!(is_key ? r.key : r.value)) continue;
    return problem(
        is_key ? Problem::key_schema_missing : Problem::value_schema_missing,
        fmt::format("records with a {0} need {0}_schema or {0}_schema_id", serde::part_name(part)));
  }
  return Encoder();
}

std::string schema_id_of(const Encoder& encoder) {
  return encoder.writer ? std::to_string(encoder.writer->id) : "null";
}

http::Response offsets_response(const Deliveries& deliveries, const Encoder& keys, const Encoder& values) {
  http::Response response{200, R"({"offsets":[)", kV2Type};
  std::string& out = response.body;
  for (const Result<client::Delivery>& delivery : deliveries) {
    if (delivery.ok()) {
      out.append(R"({"partition":)").append(fmt::format_int(delivery->partition).c_str());
      out.append(R"(,"offset":)").append(fmt::format_int(delivery->offset).c_str());
      out.append(R"(,"error_code":null,"error":null},)");
      continue;
    }
    int code = code_of(delivery.error(), Version::v2);
    if (status_of(code) == 401 || status_of(code) == 403) {
      response.status = status_of(code);
    } else if (status_of(code) != 500) {
      code = static_cast<int>(is_retriable(delivery.code()) ? Problem::kafka_retriable : Problem::kafka);
    }
    out += fmt::format(R"({{"partition":null,"offset":null,"error_code":{},"error":{}}},)", code,
                       json_quoted(message_of(delivery.error())));
  }
  out.back() = ']';
  out +=
      fmt::format(R"(,"key_schema_id":{},"value_schema_id":{}}})", schema_id_of(keys), schema_id_of(values));
  return response;
}

Status v2_produce(const ProxyCall& call, const http::ExchangePtr& exchange) {
  const auto format = format_of_media_type(call.request.media_type());
  if (!format)
    return problem(Problem::unsupported_media_type,
                   "use a Content-Type such as " + media_type_of(EmbeddedFormat::json));
  std::optional<int32_t> partition;
  if (!call.request.param("partition_id").empty()) {
    TRY_ASSIGN(partition, call.index("partition_id"));
  }
  TRY_ASSIGN(RecordList list, JsonReader().record_list(call.request.body));
  TRY_ASSIGN(const Encoder keys, v2_encoder(call, *format, list, serde::RecordPart::key));
  TRY_ASSIGN(const Encoder values, v2_encoder(call, *format, list, serde::RecordPart::value));
  size_t bytes = 0;
  const bool allows_null = call.proxy.config().allows_null_with_schema;
  const serde::CpuBudget budget(kConversionTimeMax);
  for (client::ProducerRecord& r : list.records) {
    Status encoded = keys.encode(r.key, allows_null);
    if (encoded.ok()) encoded = values.encode(r.value, allows_null);
    if (!encoded.ok())
      return Error(encoded.code(),
                   fmt::format("records[{}]: {}", &r - list.records.data(), encoded.error().message));
    if (!r.partition) r.partition = partition;
    bytes += memory_of(r);
    if (bytes > kShipmentBytesMax) return problem(Problem::too_large, "the encoded records are too large");
    if (has_schema(*format) && budget.exhausted())
      return problem(Problem::too_large, "the conversion of the records takes too long");
  }
  const auto respond = [exchange, keys, values,
                        count = list.records.size()](const Result<Deliveries>& result) {
    if (result.ok()) return exchange->respond(offsets_response(*result, keys, values));
    const int status = status_of(code_of(result.error(), Version::v2));
    exchange->respond(status == 401 || status == 403
                          ? response_of(result.error(), Version::v2)
                          : offsets_response(Deliveries(count, result.error()), keys, values));
  };
  call.caller->send({.topic = call.request.param("topic_name"),
                     .records = std::move(list.records),
                     .lease = call.proxy.unsent().take(bytes),
                     .done = respond});
  return {};
}

}  // namespace

void add_v2_produce(Routes& routes) {
  routes.add_deferred("POST", "/topics/{topic_name}", "Produce records", v2_produce);
  routes.add_deferred("POST", "/topics/{topic_name}/partitions/{partition_id}",
                      "Produce records to one partition", v2_produce);
}

}  // namespace millrace::rest
