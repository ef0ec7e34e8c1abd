// The MQTT source. The server's session is its position: a message is acknowledged when the log has its record. The
// offset only lists the session's subscriptions, which a client cannot ask for: {"client": ID} has {FILTER: QOS, ...}.
#include <nlohmann/json.hpp>

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "platform/connectors/mqtt/client.h"
#include "platform/connectors/mqtt/mqtt.h"
#include "platform/connectors/mqtt/options.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors::mqtt {
namespace {

using serde::Value;

/// The subscriptions until the server has answered. Each change may take effect or not, so its filter gets the QoS -1.
serde::Json while_changing(const serde::Json& before, const serde::Json& wanted) {
  serde::Json all = serde::Json::object();
  for (const serde::Json* side : {&before, &wanted}) {
    for (const auto& entry : side->items()) {
      const std::optional<int64_t> qos = serde::integer_member(before, entry.key());
      all[entry.key()] = qos == serde::integer_member(wanted, entry.key()) ? qos.value_or(-1) : -1;
    }
  }
  return all;
}

class Source final : public connect::SourceTask {
 public:
  Source(const service::Options& options, connect::SourceContext& context)
      : context_(context),
        topic_(options.text("kafka.topic")),
        deadline_(context, 1000 * options.number("mqtt.connect.timeout.seconds")) {}

  Status start(const service::Options& options) {
    const std::string id = client_id(options, context_);
    const bool is_clean = options.flag("mqtt.clean.session.enabled");
    TRY_ASSIGN(client_, Client::open(options, context_, id,
                                     is_clean ? 0 : options.number("mqtt.session.expiry.seconds")));
    const std::string partition = fmt::format(R"({{"client":{}}})", json_quoted(id));
    TRY_ASSIGN(serde::Json before, serde::parse_json(context_.offset(partition).value_or("{}")));
    if (!client_->has_resumed() && !before.empty()) {
      if (!is_clean)
        losses_ = {fmt::format("MQTT server {} no longer has the session {}: messages may be missing",
                               client_->server(), id)};
      before.clear();
      TRY(context_.store({{{partition, ""}}}));
    }
    // At QoS 2 the server forgets a message at PUBREC, and libmosquitto delivers it only after that.
    const int qos = options.number("mqtt.qos") == 0 ? 0 : 1;
    serde::Json wanted = serde::Json::object();
    for (const std::string& filter : options.list("mqtt.topics")) wanted[filter] = qos;
    if (!is_clean && wanted != before)
      TRY(context_.store({{{partition, serde::dump_json(while_changing(before, wanted))}}}));
    for (const std::string& filter : options.list("mqtt.topics")) {
      // Before MQTT 5, each SUBSCRIBE repeats the retained messages.
      if (!client_->is_version_5() && serde::integer_member(before, filter) == qos) continue;
      TRY_ASSIGN(const int request, client_->subscribe(filter, qos));
      unanswered_[request] = filter;
    }
    for (const auto& entry : before.items()) {
      if (wanted.contains(entry.key()) || !is_topic_filter(entry.key())) continue;
      TRY_ASSIGN(const int request, client_->unsubscribe(entry.key()));
      unanswered_[request] = entry.key();
    }
    if (!is_clean) unstored_ = {{partition, serde::dump_json(wanted)}};
    deadline_.renew();
    return {};
  }

  Status poll(connect::SourceBatch& batch) override {
    batch.losses = std::exchange(losses_, {});
    if (unanswered_.empty()) deadline_.renew();
    if (client_->messages.empty()) {  // the first ones can come with the login
      TRY(client_->write());
      TRY(client_->read(&deadline_));
    }
    for (const auto& [request, outcome] : std::exchange(client_->answers, {})) {
      if (!outcome.ok())
        return Error(outcome.code(), fmt::format("cannot subscribe to {}: {}", unanswered_[request],
                                                 outcome.error().message));
      unanswered_.erase(request);
    }
    if (unanswered_.empty()) batch.offsets = std::exchange(unstored_, {});
    for (const Client::Message& message : client_->messages) {
      const std::span<connect::Header> headers = connect::new_headers(batch.arena, 3);
      headers[0] = {"mqtt.message.id", {number_, Value::integer(message.id)}};
      headers[1] = {"mqtt.qos", {number_, Value::integer(message.qos)}};
      headers[2] = {"mqtt.retained", {flag_, Value::boolean(message.retained)}};
      batch.records.push_back({.topic = topic_,
                               .key = {string_, Value::string(message.topic)},
                               .value = {bytes_, Value::bytes(as_bytes(message.payload))},
                               .headers = headers});
    }
    batch.wants_confirmation = !batch.records.empty() || !batch.offsets.empty();
    if (!batch.wants_confirmation) describe();
    return {};
  }

  Status confirmed() override {
    client_->messages.clear();
    deadline_.renew();
    describe();
    return client_->write();
  }

 private:
  void describe() {
    context_.set_activity((unanswered_.empty() ? "subscribed at " : "subscribing at ") + client_->server());
  }

  connect::SourceContext& context_;
  const std::string topic_;
  const serde::Schema* const string_ = context_.schemas().primitive(serde::Type::string);
  const serde::Schema* const bytes_ = context_.schemas().primitive(serde::Type::bytes);
  const serde::Schema* const number_ = context_.schemas().primitive(serde::Type::int32);
  const serde::Schema* const flag_ = context_.schemas().primitive(serde::Type::boolean);
  Deadline deadline_;
  std::unique_ptr<Client> client_;
  std::map<int, std::string> unanswered_;  // the filter of each request
  std::vector<connect::SourceOffset> unstored_;
  std::vector<std::string> losses_;
};

Status check_source(const service::Options& options, connect::Context& context) {
  TRY(check_settings(options, context));
  for (const std::string& filter : options.list("mqtt.topics")) {
    if (!is_topic_filter(filter))
      return connect::wrong_setting("mqtt.topics",
                                    fmt::format("'{}' is not a valid topic filter", bounded_text(filter)));
  }
  return {};
}

}  // namespace

connect::ConnectorPlugin source_plugin() {
  return {
      .info =
          {.class_name = "io.confluent.connect.mqtt.MqttSourceConnector",
           .summary = "Subscribes to topics on an MQTT server and writes the messages to a topic.",
           .options = kSourceOptions,
           .ignored = "max.retry.time.ms,records.buffer.queue.*",
           .guarantee = "at least once",
           .tried = "tried against mosquitto 2.0.11",
           .example =
               "mqtt.server.uri=tcp://localhost:1883\nmqtt.topics=sensors/"
               "#\nkafka.topic=sensors\nkey.converter=StringConverter\nvalue.converter=ByteArrayConverter\n"},
      .make_source = [](const service::Options& options,
                        connect::SourceContext& context) -> Result<std::unique_ptr<connect::SourceTask>> {
        auto source = std::make_unique<Source>(options, context);
        TRY(source->start(options));
        return {std::move(source)};
      },
      .check = check_source,
      .test_connection = test_connection,
      .tasks_max = [](const service::Options&) { return 1; },
      .exclusive_use = [](const service::Options& options) -> std::pair<std::string, std::string> {
        const std::string id = options.text("mqtt.client.id");
        return {"mqtt.client.id",
                id.empty() ? "" : fmt::format("the session {} at {}", id, options.text("mqtt.server.uri"))};
      }};
}

}  // namespace millrace::connectors::mqtt
