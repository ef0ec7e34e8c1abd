// The MQTT sink. It publishes each value under the record's topic, and put() returns when the server has acknowledged all.
#include "platform/connect/converters/json_data.h"
#include "platform/connectors/mqtt/client.h"
#include "platform/connectors/mqtt/mqtt.h"
#include "platform/connectors/mqtt/options.h"

namespace millrace::connectors::mqtt {
namespace {

class Sink final : public connect::SinkTask {
 public:
  Sink(const service::Options& options, connect::SinkContext& context, std::unique_ptr<Client> client)
      : context_(context),
        client_(std::move(client)),
        qos_(static_cast<int>(options.number("mqtt.qos"))),
        retains_(options.flag("mqtt.retained.enabled")),
        deadline_(context, 1000 * options.number("mqtt.connect.timeout.seconds")) {}

  Status put(std::span<const connect::Record> records) override {
    deadline_.renew();
    for (const connect::Record& record : records) {
      const Result<int> id = publish(record);
      if (id.ok()) unanswered_[*id] = &record;
      if (!id.ok()) TRY(failed(record, id.error()));
      while (unanswered_.size() >= kUnansweredMax) TRY(exchange());
    }
    do {  // also without records, to keep the connection alive
      TRY(exchange());
    } while (!unanswered_.empty());
    return {};
  }

 private:
  static constexpr size_t kUnansweredMax = 100;

  Result<int> publish(const connect::Record& record) {
    const serde::Value value = record.value.value;
    std::string payload;
    if (value.kind() == serde::Kind::bytes || value.kind() == serde::Kind::string) {
      payload = value.as_string();
    } else if (!value.is_null()) {
      TRY(connect::converters::append_json_value(record.value.schema, value, {.numeric_decimals = true},
                                                 payload));
    }
    return client_->publish(std::string(record.topic), payload, qos_, retains_);
  }

  Status exchange() {
    client_->messages.clear();  // there is no subscription
    TRY(client_->write());
    TRY(client_->read(unanswered_.size() > client_->answers.size() ? &deadline_ : nullptr));
    for (const auto& [id, outcome] : std::exchange(client_->answers, {})) {
      const auto entry = unanswered_.extract(id);
      if (entry && !outcome.ok()) TRY(failed(*entry.mapped(), outcome.error()));
      deadline_.renew();
    }
    return {};
  }

  Status failed(const connect::Record& record, const Error& why) {
    if (why.code == ErrorCode::invalid_record) return context_.reject(record, why);
    return Error(why.code, fmt::format("cannot publish to {}: {}", record.topic, why.message));
  }

  connect::SinkContext& context_;
  const std::unique_ptr<Client> client_;
  const int qos_;
  const bool retains_;
  Deadline deadline_;
  std::map<int, const connect::Record*> unanswered_;
};

}  // namespace

connect::ConnectorPlugin sink_plugin() {
  return {
      .info = {.class_name = "io.confluent.connect.mqtt.MqttSinkConnector",
               .summary = "Publishes the values of records to an MQTT server.",
               .options = kSinkOptions,
               .ignored = "max.retry.time.ms,mqtt.clean.session.enabled",
               .guarantee = "at least once",
               .tried = "tried against mosquitto 2.0.11",
               .example =
                   "topics=commands\nmqtt.server.uri=tcp://"
                   "localhost:1883\nkey.converter=ByteArrayConverter\nvalue.converter=ByteArrayConverter\n"},
      .make_sink = [](const service::Options& options,
                      connect::SinkContext& context) -> Result<std::unique_ptr<connect::SinkTask>> {
        TRY_ASSIGN(auto client, Client::open(options, context, client_id(options, context), 0));
        return {std::make_unique<Sink>(options, context, std::move(client))};
      },
      .check = check_settings,
      .test_connection = test_connection};
}

}  // namespace millrace::connectors::mqtt
