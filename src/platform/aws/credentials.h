// AWS credentials: those of a connector's settings, or else the worker's own, which are found where AWS's SDKs look for
// them. Source: "AWS SDKs and Tools Reference Guide", standardized credential providers.
//
// A request shows the id and the token to its server, and that server can replay it. So the worker's credentials, and
// those of a role that was assumed with them, must go to no host that a connector's settings have chosen.
#pragma once

#include "base/monitoring/trace.h"
#include "platform/aws/signature.h"

namespace millrace::aws {

/// AWS_ENDPOINT_URL_`service`, or else AWS_ENDPOINT_URL. Empty means AWS.
std::string worker_endpoint_url(std::string_view service);
/// Whether `region` can be a part of a host name of AWS without changing the domain.
bool is_aws_region(const std::string& region);
/// "SERVICE.REGION.amazonaws.com".
std::string aws_host(std::string_view service, std::string_view region);

struct Role {
  std::string arn{};  ///< empty for none
  std::string session_name{};
  std::string external_id{};
};

struct CredentialsConfig {
  /// In the order in which they are tried.
  enum class Source : uint8_t { any, environment, web_identity, profile, container, instance };

  AccessKey key{};              ///< empty for the worker's credentials
  Source source = Source::any;  ///< of the worker's credentials
  Role role{};                  ///< is assumed with those credentials
  std::string region{};         ///< of STS
  http::Proxy proxy{};          ///< for STS, if that has TLS
  std::string profile{};        ///< for Source::profile; empty: AWS_PROFILE, or the default one
};

struct Caller {
  const Trace& trace;
  int64_t wall_ms = 0;
  const std::atomic<bool>* cancelled = nullptr;
};

/// Keeps one key, and gets a new one before it expires. For one thread.
class Credentials {
 public:
  /// Does not connect.
  explicit Credentials(CredentialsConfig config) : config_(std::move(config)) {}

  /// While a renewal fails, the old key is used until it expires. Errors: closed (transient), invalid_config, and those of TLS.
  Result<AccessKey> key(const Caller& caller);
  /// For a key that a server has refused: it can be revoked, or expire early by the server's clock. The next call of
  /// key() gets a new one.
  void forget() { renew_at_ms_ = expires_ms_ = 0; }

 private:
  const CredentialsConfig config_;
  AccessKey key_;
  int64_t renew_at_ms_ = 0;
  int64_t expires_ms_ = 0;
};

}  // namespace millrace::aws
