#include "platform/rest/proxy_config.h"

#include "platform/rest/options.h"
#include "platform/service/callers.h"
#include "platform/service/options.h"

namespace millrace::rest {
namespace {

constexpr int64_t kRegistryTimeoutMs = 10'000;
constexpr int32_t kPrefetchBytes = 1 << 20;

Status read_logins(const service::Options& options, ProxyConfig& out) {
  const service::Settings& settings = options.settings();
  const bool shared = options.flag("client.login.shared");
  TRY_ASSIGN(out.brokers, shared ? settings.brokers("client.") : settings.brokers_for_callers("client."));
  if (out.brokers.client_id.empty()) out.brokers.client_id = "millrace-rest";
  out.schemas.urls = options.text("schema.registry.url");
  TRY_ASSIGN(out.schemas.http, settings.http_client("schema.registry."));
  out.schemas.http.timeout_ms = kRegistryTimeoutMs;
  out.schemas.retries = 1;
  if (shared) return {};
  if (options.is_set(
          "schema.registry.basic.auth.user.info"))  // the proxy never calls the registry for itself
    return Error(ErrorCode::invalid_config,
                 "remove schema.registry.basic.auth.user.info, or set client.login.shared=true");
  TRY_ASSIGN(out.forwards_logins,
             service::separates_logins(out.server, out.brokers, {{out.schemas.urls, out.schemas.http}}));
  return {};
}

Status read_producer_settings(const service::Options& options, client::ProducerOptions& out) {
  if (options.text("producer.acks") == "1") out.acks = 1;
  out.idempotent = out.acks == -1;
  TRY_ASSIGN(out.codec, record::parse_codec(options.text("producer.compression.type")));
  out.linger_ms = options.number("producer.linger.ms");
  out.batch_bytes_max = static_cast<size_t>(options.number("producer.batch.size"));
  out.delivery_timeout_ms = options.number("producer.delivery.timeout.ms");
  out.create_topics = false;  // the Sender asks for that
  return {};
}

void read_consumer_settings(const service::Options& options, InstanceConfig& out) {
  client::ConsumerOptions& consumer = out.consumer;
  consumer.start = *start_named(options.text("consumer.auto.offset.reset"));
  consumer.read_committed = options.text("consumer.isolation.level") == "read_committed";
  consumer.fetch_bytes_max = kPrefetchBytes;
  consumer.buffered_bytes_max = 2 * kPrefetchBytes;
  consumer.commit = options.flag("consumer.enable.auto.commit");
  consumer.commit_interval_ms = options.number("consumer.auto.commit.interval.ms");
  out.metadata_max_age_ms = options.number("consumer.metadata.max.age.ms");
  out.read_wait_ms = options.number("consumer.request.timeout.ms");
  out.read_bytes_max = options.number("consumer.request.max.bytes");
}

}  // namespace

std::optional<client::StartAt> start_named(std::string_view name) {
  if (name == "earliest") return client::StartAt::beginning;
  if (name == "latest") return client::StartAt::end;
  if (name == "none") return client::StartAt::fail;
  return std::nullopt;
}

Result<ProxyConfig> proxy_config_of(const service::Settings& settings) {
  TRY_ASSIGN(const service::Options options, service::Options::read(kOptions, settings));
  ProxyConfig out;
  TRY_ASSIGN(out.server, settings.http_server());
  const std::string advertised = options.text("advertised.listeners");
  out.advertised_url = advertised.substr(0, advertised.find(','));
  if (out.advertised_url.ends_with('/')) out.advertised_url.pop_back();
  TRY(read_logins(options, out));
  out.timeout_ms =
      options.number("client.request.timeout.ms");  // at most what the HTTP server allows a handler
  out.callers_max = options.number("client.logins.max");
  TRY(read_producer_settings(options, out.producer));
  out.producer.request_timeout_ms = out.timeout_ms;
  out.buffer_bytes = options.number("producer.buffer.memory");
  out.allows_null_with_schema = options.flag("null.request.body.always.publishes.empty.record");
  read_consumer_settings(options, out.instance);
  out.instances_max = options.number("consumer.instances.max");
  out.instance_idle_ms = options.number("consumer.instance.timeout.ms");
  return out;
}

}  // namespace millrace::rest
