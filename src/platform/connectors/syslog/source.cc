// The task of the syslog source. Syslog has no acknowledgements, so there are no offsets.
#include <netdb.h>

#include "platform/connect/converters/value_text.h"
#include "platform/connectors/syslog/receiver.h"
#include "platform/connectors/syslog/syslog.h"

namespace millrace::connectors::syslog {
namespace {

using serde::Schema;
using serde::Type;
using serde::Value;
using service::OptionType;

constexpr service::Option kOptions[] = {
    {.name = "topic",
     .default_value = "syslog",
     .older_name = "kafka.topic",
     .topic = true,
     .doc = "Gets one record for each message."},
    {.name = "syslog.listener",
     .type = OptionType::choice,
     .allowed = "UDP,TCP,TCPSSL",
     .required = true,
     .doc = "The transport. `TCPSSL` is TLS."},
    {.name = "syslog.listen.address",
     .default_value = "127.0.0.1",
     .address = true,
     .doc =
         "`0.0.0.0`, which is Confluent's default, lets anyone who can reach the port write to the topic."},
    {.name = "syslog.port",
     .type = OptionType::number,
     .default_value = "5514",
     .min = 1,
     .max = 65535,
     .doc = "The port on the worker that runs the task."},
    {.name = "syslog.timezone",
     .default_value = "UTC",
     .doc = "The zone of times that have no offset, as in RFC 3164."},
    {.name = "syslog.reverse.dns.remote.ip",
     .type = OptionType::flag,
     .default_value = "false",
     .doc = "Whether `remoteAddress` has the sender's name. All messages wait during a look-up."},
    {.name = "syslog.reverse.dns.cache.ms",
     .type = OptionType::number,
     .default_value = "60000",
     .doc = "How long such names are kept."},
    {.name = "syslog.max.message.bytes",
     .type = OptionType::number,
     .default_value = "32768",
     .min = 480,
     .max = 1 << 20,
     .doc = "A longer message is cut and gets the header `syslog.truncated`. As JSON, a record can be 20 "
            "times as large; the topic must allow that."},
    {.name = "syslog.max.connections",
     .type = OptionType::number,
     .default_value = "512",
     .min = 1,
     .max = 10000,
     .doc = "Further connections wait."},
    {.name = "syslog.idle.timeout.ms",
     .type = OptionType::number,
     .default_value = "60000",
     .min = 1000,
     .doc = "A connection that is idle for this long is closed if another one is waiting."},
    {.name = "syslog.ssl.cert.chain.path", .doc = "For `TCPSSL`: the listener's certificates, as PEM."},
    {.name = "syslog.ssl.key.path", .doc = "Its private key, as PEM."},
    {.name = "syslog.ssl.key.password", .secret = true, .doc = "The password of that key."},
    {.name = "syslog.ssl.client.ca.path",
     .doc = "If set, a sender needs a certificate from one of these authorities."},
    {.name = "syslog.ssl.self.signed.certificate.enable",
     .type = OptionType::choice,
     .default_value = "false",
     .allowed = "false",
     .doc = "No certificate is generated, because no sender could verify it."},
};

struct Config {
  ReceiverConfig receiver;
  serde::Zone zone;
};

Result<Config> config_of(const service::Options& options, connect::Context& context) {
  const Result<serde::Zone> zone = serde::Zone::named(options.text("syslog.timezone"));
  if (!zone.ok()) return connect::wrong_setting("syslog.timezone", zone.error().message);
  ReceiverConfig receiver{
      .address = {options.text("syslog.listen.address"),
                  static_cast<uint16_t>(options.number("syslog.port"))},
      .udp = options.text("syslog.listener") == "UDP",
      .message_bytes_max = static_cast<size_t>(options.number("syslog.max.message.bytes")),
      .connections_max = static_cast<size_t>(options.number("syslog.max.connections")),
      .idle_ms = options.number("syslog.idle.timeout.ms")};
  if (receiver.address.host.empty()) return connect::wrong_setting("syslog.listen.address", "it is empty");
  security::TlsConfig tls;
  TRY_ASSIGN(tls.certificate_location, path_setting(options, "syslog.ssl.cert.chain.path", context));
  TRY_ASSIGN(tls.key_location, path_setting(options, "syslog.ssl.key.path", context));
  TRY_ASSIGN(tls.truststore_location, path_setting(options, "syslog.ssl.client.ca.path", context));
  if (options.text("syslog.listener") == "TCPSSL") {
    if (tls.key_location.empty() || tls.certificate_location.empty())
      return connect::wrong_setting("syslog.listener",
                                    "TCPSSL needs syslog.ssl.key.path and syslog.ssl.cert.chain.path");
    tls.key_password = options.text("syslog.ssl.key.password");
    if (!tls.truststore_location.empty()) tls.client_auth = security::ClientAuth::required;
    TRY_ASSIGN(receiver.tls, net::TlsContext::load(tls, net::TlsRole::server, context.trace()));
  } else if (tls != security::TlsConfig()) {
    return connect::wrong_setting("syslog.listener", "the keys syslog.ssl.* need TCPSSL");
  }
  return Config{receiver, *zone};
}

/// In the order of parser.h.
const Schema* message_schema(connect::Schemas& schemas) {
  const Schema* string = schemas.primitive(Type::string);
  const Schema* text = schemas.optional(string);
  const Schema* number = schemas.optional(schemas.primitive(Type::int32));
  const Schema* time = schemas.optional(schemas.timestamp());
  const Schema* pairs = schemas.optional(schemas.add({.type = Type::map, .key = string, .element = string}));
  const Schema* element = schemas.add({.type = Type::record,
                                       .name = "io.confluent.syslog.StructuredData",
                                       .fields = {{"id", text}, {"structuredDataElements", pairs}}});
  const Schema* elements = schemas.optional(schemas.add({.type = Type::array, .element = element}));
  const std::pair<const char*, const Schema*> fields[field::count] = {
      {"name", text},         {"type", string},        {"message", text},       {"host", text},
      {"version", number},    {"level", number},       {"tag", text},           {"extension", pairs},
      {"severity", text},     {"appName", text},       {"facility", number},    {"remoteAddress", text},
      {"rawMessage", text},   {"processId", text},     {"messageId", text},     {"structuredData", elements},
      {"deviceVendor", text}, {"deviceProduct", text}, {"deviceVersion", text}, {"deviceEventClassId", text},
      {"timestamp", time},    {"receivedDate", time}};
  Schema message{.type = Type::record, .name = "io.confluent.syslog.Message"};
  for (const auto& [name, schema] : fields) message.fields.push_back({name, schema});
  return schemas.add(std::move(message));
}

class Source final : public connect::SourceTask {
 public:
  Source(const service::Options& options, connect::Context& context, Config config,
         std::unique_ptr<Receiver> receiver)
      : context_(context),
        config_(std::move(config)),
        receiver_(std::move(receiver)),
        topic_(options.text("topic")),
        resolves_(options.flag("syslog.reverse.dns.remote.ip")),
        name_age_ms_(options.number("syslog.reverse.dns.cache.ms")) {}

  Status poll(connect::SourceBatch& batch) override {
    received_.clear();
    receiver_->receive(batch.arena, received_);
    const int64_t now_ms = context_.wall_ms();
    for (const Received& message : received_) add(message, now_ms, batch);
    if (batch.records.empty() || std::abs(now_ms - described_ms_) >= 1000) {
      described_ms_ = now_ms;
      if (const uint32_t dropped = receiver_->dropped(); dropped != dropped_)
        batch.losses.push_back(
            fmt::format("the kernel has dropped {} datagrams; raise net.core.rmem_max, or use TCP",
                        dropped - std::exchange(dropped_, dropped)));
      context_.set_activity(fmt::format("listening on {}; {}; {} messages truncated",
                                        io::to_string(config_.receiver.address), receiver_->state(),
                                        truncated_));
    }
    return {};
  }

 private:
  static constexpr size_t kNamesMax = 10'000;

  void add(const Received& message, int64_t now_ms, connect::SourceBatch& batch) {
    std::string_view bytes = message.frame.text;
    while (bytes.ends_with('\n') || bytes.ends_with('\r') || bytes.ends_with('\0')) bytes.remove_suffix(1);
    if (bytes.empty()) return;
    const std::string_view text = connect::converters::repaired_utf8(as_bytes(bytes), batch.arena);
    const std::span<Value> fields = parse_message(text, now_ms, config_.zone, batch.arena);
    fields[field::remote_address] =
        resolves_ ? batch.arena.string(name_of(message.sender, now_ms)) : Value::string(message.sender);
    batch.records.push_back({.topic = topic_,
                             .key = {string_, fields[field::remote_address]},
                             .value = {schema_, Value::record(fields)}});
    const bool is_repaired = text.data() != bytes.data();
    if (!is_repaired && !message.frame.truncated) return;
    const std::span<connect::Header> headers = connect::new_headers(batch.arena, 2);
    size_t count = 0;
    if (is_repaired) headers[count++] = {"syslog.bytes", {bytes_, Value::bytes(as_bytes(bytes))}};
    if (message.frame.truncated) {
      headers[count++] = {"syslog.truncated", {string_, Value::string("true")}};
      ++truncated_;
    }
    batch.records.back().headers = headers.first(count);
  }

  /// The address itself if it has no name.
  std::string_view name_of(std::string_view sender, int64_t now_ms) {
    if (names_.size() >= kNamesMax || std::abs(now_ms - names_ms_) > name_age_ms_) {
      names_.clear();
      names_ms_ = now_ms;
    }
    const auto [entry, is_new] = names_.emplace(sender, sender);
    net::Address address;
    char name[NI_MAXHOST];
    if (is_new && !context_.stopping() && net::Address::parse(entry->first, 0, address) &&
        ::getnameinfo(address.get(), address.length, name, sizeof(name), nullptr, 0, 0) == 0)
      entry->second = name;
    return entry->second;
  }

  connect::Context& context_;
  const Config config_;
  const std::unique_ptr<Receiver> receiver_;
  const std::string topic_;
  const bool resolves_;
  const int64_t name_age_ms_;
  const Schema* const schema_ = message_schema(context_.schemas());
  const Schema* const string_ = context_.schemas().primitive(Type::string);
  const Schema* const bytes_ = context_.schemas().primitive(Type::bytes);
  std::vector<Received> received_;
  std::map<std::string, std::string, std::less<>> names_;
  int64_t names_ms_ = 0;
  uint32_t dropped_ = 0;
  int64_t described_ms_ = 0;
  uint64_t truncated_ = 0;
};

}  // namespace

connect::ConnectorPlugin source_plugin() {
  return {.info = {.class_name = "io.confluent.connect.syslog.SyslogSourceConnector",
                   .summary = "Receives syslog messages over UDP, TCP or TLS.",
                   .options = kOptions,
                   .ignored = "syslog.queue.*,syslog.write.timeout.millis,"
                              "syslog.ssl.provider",
                   .guarantee = "at most once, because syslog has no acknowledgements",
                   .tried = "tried against rsyslog 8.2302 and logger 2.38",
                   .example = "topic=syslog\nsyslog.listener=TCP\nsyslog.port=5514\n"},
          .make_source = [](const service::Options& options,
                            connect::SourceContext& context) -> Result<std::unique_ptr<connect::SourceTask>> {
            TRY_ASSIGN(Config config, config_of(options, context));
            TRY_ASSIGN(auto receiver, Receiver::listen(config.receiver));
            return {std::make_unique<Source>(options, context, std::move(config), std::move(receiver))};
          },
          .check = [](const service::Options& options, connect::Context& context) -> Status {
            TRY(config_of(options, context));
            return {};
          },
          .test_connection = [](const service::Options& options, connect::Context& context) -> Status {
            TRY_ASSIGN(Config config, config_of(options, context));
            config.receiver.address.port =
                0;  // the running task may have the port, and no message must arrive here
            TRY(Receiver::listen(config.receiver));
            return {};
          },
          .tasks_max = [](const service::Options&) { return 1; },
          .exclusive_use = [](const service::Options& options) -> std::pair<std::string, std::string> {
            return {"syslog.port",
                    fmt::format("{} port {} of {}", options.text("syslog.listener") == "UDP" ? "UDP" : "TCP",
                                options.number("syslog.port"), options.text("syslog.listen.address"))};
          }};
}

}  // namespace millrace::connectors::syslog
