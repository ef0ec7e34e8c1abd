// /connectors/NAME/verification, which Kafka Connect does not have.
#include "platform/connect/rest/call.h"

namespace millrace::connect {

Answer start_verification(const Call& call) {
  constexpr int64_t kDayMs = 86'400'000;
  TRY_ASSIGN(const serde::Json body, call.request.body.empty() ? serde::Json::object() : call.body());
  VerifyOptions options;
  bool is_valid = body.is_object();
  for (const auto& member : body.items()) {
    const std::string& key = member.key();
    const int64_t number = serde::integer_member(body, key).value_or(-1);
    if (key == "repair" && member.value().is_boolean()) {
      options.repair = member.value().get<bool>();
    } else if (key == "rows_per_second" && number >= 0) {
      options.rows_per_second = number;
    } else if (key == "wait_ms" && number >= 0 && number <= kDayMs) {
      options.wait_ms = number;
    } else {
      is_valid = false;
    }
  }
  if (!is_valid)
    return Error(ErrorCode::invalid_argument,
                 R"(The body must be like {"repair": false, "rows_per_second": 0, "wait_ms": 60000}.)");
  TRY_ASSIGN(const StoredConnector stored, call.connector());
  TRY_ASSIGN(ConnectorConfig config, call.valid_config(stored));
  const auto plans = call.worker.plans();
  for (const auto& [name, topics] : call.worker.statuses().topics()) {
    const ConnectorPlugin* plugin = plans.contains(name) ? plans.at(name).plugin : nullptr;
    if (plugin != nullptr && plugin->make_source)
      (name == config.name ? options.own_topics : options.shared_topics).insert(topics.begin(), topics.end());
  }
  TRY_ASSIGN(const serde::Json report, call.worker.verifications().start(std::move(config), options));
  return json_response(report, 202);
}

Answer get_verification(const Call& call) {
  TRY(call.known_connector());
  const serde::Json report = call.worker.verifications().report(call.name());
  if (report.is_null())
    return Error(ErrorCode::not_found, fmt::format("Connector {} has no verification.", call.name()));
  return json_response(report);
}

Answer delete_verification(const Call& call) {
  TRY(call.connector());
  TRY(call.worker.verifications().remove(call.name()));
  return http::Response{204};
}

}  // namespace millrace::connect
