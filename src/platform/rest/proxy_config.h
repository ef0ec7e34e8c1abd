// The settings of the REST proxy. options.h has the keys.
#pragma once

#include "client/consumer.h"
#include "client/producer.h"
#include "platform/registry/client/client.h"
#include "platform/rest/embedded_format.h"
#include "platform/service/settings.h"

namespace millrace::rest {

/// The settings of a consumer instance. The request that creates it can override some.
struct InstanceConfig {
  EmbeddedFormat format = EmbeddedFormat::binary;
  client::ConsumerOptions consumer{};
  int64_t read_wait_ms = 0;
  int64_t read_bytes_max = 0;
  int64_t metadata_max_age_ms = 0;
};

struct ProxyConfig {
  http::ServerConfig server{};
  std::string advertised_url{};  // empty: as the caller addressed the proxy
  client::ClientProperties brokers{};
  int64_t timeout_ms = 0;
  /// Each caller logs in at the brokers and the registry. Of `brokers.login` only the mechanism is used then.
  bool forwards_logins = false;
  int64_t callers_max = 0;
  registry::ClientConfig schemas{};
  client::ProducerOptions producer{};
  int64_t buffer_bytes = 0;
  bool allows_null_with_schema = false;
  InstanceConfig instance{};
  int64_t instances_max = 0;
  int64_t instance_idle_ms = 0;
};

/// Error: invalid_config.
Result<ProxyConfig> proxy_config_of(const service::Settings& settings);
/// For a value of auto.offset.reset.
std::optional<client::StartAt> start_named(std::string_view name);

}  // namespace millrace::rest
