#include "platform/rest/proxy_config.h"

#include "base/text.h"

namespace millrace::rest {
namespace {

constexpr int64_t kCallMsMax = 100'000;  // below the HTTP server's limit for a handler
constexpr int64_t kRegistryTimeoutMs = 10'000;
constexpr int32_t kPrefetchBytes = 1 << 20;

Error wrong_setting(std::string message) {
  return Error(ErrorCode::invalid_config, std::move(message));
}

bool has_certificate(const security::TlsConfig& tls) {
  return !tls.keystore_location.empty() || !tls.key_location.empty() || !tls.key_pem.empty();
}

Status read_registry_settings(const service::Settings& settings, registry::ClientConfig& out) {
  out.urls = settings.text("schema.registry.url", out.urls);
  TRY_ASSIGN(out.http, settings.http_client("schema.registry."));
  out.http.timeout_ms = kRegistryTimeoutMs;
  out.retries = 1;
  return {};
}

/// Without client.login.shared, a caller must have no rights but its own.
Status check_separate_logins(const ProxyConfig& config) {
  const std::string hint = ", or set client.login.shared=true to give all callers the rights of the proxy";
  if (config.brokers.login && !config.server.needs_login())
    return wrong_setting("the brokers need a login: set authentication.method" + hint);
  const bool identified = config.server.needs_login() ||
                          config.server.tls.client_auth != security::ClientAuth::none ||
                          (config.brokers.tls && has_certificate(*config.brokers.tls));
  if (identified && !config.brokers.login)
    return wrong_setting("callers can log in at the brokers only by SASL: change client.security.protocol" +
                         hint);
  const http::ClientConfig& own = config.schemas.http;
  if (own.credentials.kind != http::Credentials::Kind::none || has_certificate(own.tls) ||
      config.schemas.urls.find('@') != std::string::npos)
    return wrong_setting("remove the proxy's own login at the schema registry" + hint);
  return {};
}

Status read_producer_settings(const service::Settings& settings, client::ProducerOptions& out) {
  const std::string acks = settings.text("producer.acks", "all");
  if (acks != "all" && acks != "-1" && acks != "1") return wrong_setting("producer.acks must be all or 1");
  if (acks == "1") out.acks = 1;
  out.idempotent = out.acks == -1;
  const auto codec = record::parse_codec(settings.text("producer.compression.type", "none"));
  if (!codec) return wrong_setting("producer.compression.type must be none, gzip, snappy, lz4 or zstd");
  out.codec = *codec;
  TRY_ASSIGN(out.linger_ms, settings.number("producer.linger.ms", 0, 0, 10'000));
  TRY_ASSIGN(const int64_t batch_bytes, settings.number("producer.batch.size", 512 << 10, 1, 64 << 20));
  out.batch_bytes_max = static_cast<size_t>(batch_bytes);
  TRY_ASSIGN(out.delivery_timeout_ms, settings.number("producer.delivery.timeout.ms", 60'000, 1, INT32_MAX));
  out.create_topics = false;  // the Sender asks for that
  return {};
}

Status read_consumer_settings(const service::Settings& settings, InstanceConfig& out) {
  client::ConsumerOptions& options = out.consumer;
  const auto start = start_named(settings.text("consumer.auto.offset.reset", "latest"));
  if (!start) return wrong_setting("consumer.auto.offset.reset must be earliest, latest or none");
  options.start = *start;
  const std::string isolation = settings.text("consumer.isolation.level", "read_uncommitted");
  options.read_committed = isolation == "read_committed";
  if (!options.read_committed && isolation != "read_uncommitted")
    return wrong_setting("consumer.isolation.level must be read_committed or read_uncommitted");
  options.fetch_bytes_max = kPrefetchBytes;
  options.buffered_bytes_max = 2 * kPrefetchBytes;
  TRY_ASSIGN(options.commit, settings.flag("consumer.enable.auto.commit", true));
  TRY_ASSIGN(options.commit_interval_ms,
             settings.number("consumer.auto.commit.interval.ms", 5'000, 10, INT32_MAX));
  TRY_ASSIGN(out.metadata_max_age_ms, settings.number("consumer.metadata.max.age.ms", 10'000, 10, INT32_MAX));
  TRY_ASSIGN(out.read_wait_ms, settings.number("consumer.request.timeout.ms", 1'000, 0, INT32_MAX));
  TRY_ASSIGN(out.read_bytes_max, settings.number("consumer.request.max.bytes", 4 << 20, 1, INT32_MAX));
  return {};
}

}  // namespace

std::optional<client::StartAt> start_named(std::string_view name) {
  if (name == "earliest") return client::StartAt::beginning;
  if (name == "latest") return client::StartAt::end;
  if (name == "none") return client::StartAt::fail;
  return std::nullopt;
}

Result<ProxyConfig> proxy_config_of(const service::Settings& settings) {
  ProxyConfig out;
  TRY_ASSIGN(out.server, settings.http_server());
  const std::string advertised = settings.text("advertised.listeners");
  out.advertised_url = advertised.substr(0, advertised.find(','));
  if (out.advertised_url.ends_with('/')) out.advertised_url.pop_back();
  TRY_ASSIGN(const bool shared, settings.flag("client.login.shared", false));
  TRY_ASSIGN(out.brokers, shared ? settings.brokers("client.") : settings.brokers_for_callers("client."));
  if (out.brokers.client_id.empty()) out.brokers.client_id = "millrace-rest";
  TRY(read_registry_settings(settings, out.schemas));
  if (!shared) TRY(check_separate_logins(out));
  out.forwards_logins = !shared && out.brokers.login;
  TRY_ASSIGN(out.timeout_ms, settings.number("client.request.timeout.ms", 30'000, 1, kCallMsMax));
  TRY_ASSIGN(out.callers_max, settings.number("client.logins.max", 500, 1, 100'000));
  TRY(read_producer_settings(settings, out.producer));
  out.producer.request_timeout_ms = out.timeout_ms;
  TRY_ASSIGN(out.buffer_bytes, settings.number("producer.buffer.memory", 64 << 20, 1 << 20, INT64_MAX));
  TRY(read_consumer_settings(settings, out.instance));
  TRY_ASSIGN(out.instances_max, settings.number("consumer.instances.max", 500, 0, 100'000));
  TRY_ASSIGN(out.instance_idle_ms, settings.number("consumer.instance.timeout.ms", 300'000, 1, INT32_MAX));
  return out;
}

}  // namespace millrace::rest
