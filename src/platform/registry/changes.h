// Executes requests that change the registry. An instance forwards them to the writer. If the writer does not
// answer, the instance takes over, which is always safe (writer.h): forwarding only saves changes of the writer.
//
// The instance that got the request checks the caller's rights, and signs what it forwards. The key is made of the
// nonce in the writer's claim and the registry's password at the brokers, so Read on the topic does not reveal it.
#pragma once

#include "platform/http/client.h"
#include "platform/registry/access.h"
#include "platform/registry/schemas_topic.h"

namespace millrace::registry {

/// Needs no login, and answers {"instance": the random name of this instance, "writer": true or false}.
inline constexpr std::string_view kInstancePath = "/v1/metadata/instance";
/// Takes a signed change (forwarded.h) instead of a login.
inline constexpr std::string_view kForwardedPath = "/v1/internal/change";

struct RegistryOptions {
  TopicOptions topic{};
  Policy policy{};
  std::vector<Grant> grants{};
  bool may_lead = true;
  int64_t write_timeout_ms = 0;    ///< no further attempt starts after this time
  security::TlsConfig peer_tls{};  ///< towards other instances
};

http::Response response_of(Outcome outcome);

class Changes {
 public:
  /// The first three arguments must outlive this object.
  Changes(blocking::Session& session, SchemasTopic& topic, const RegistryOptions& options, WriterClaim self,
          Trace trace);

  /// Thread-safe; blocks. After a success this instance's snapshot has the change.
  http::Response execute(const Endpoint& endpoint, const http::Request& request);
  /// The same for a request to kForwardedPath. Answers 401 if its signature is wrong.
  http::Response execute_forwarded(const http::Request& request);
  /// Ends requests to other instances, and the checks of rights.
  void cancel() {
    cancelled_ = true;
    callers_.cancel();
  }

 private:
  /// A Refusal means that another attempt is safe and can help.
  using Attempt = Checked<http::Response>;

  /// `permitted` is the subject for which another instance has checked the caller's rights, or null.
  http::Response persist(const Endpoint& endpoint, const http::Request& request,
                         const std::string* permitted);
  Attempt attempt(const Endpoint& endpoint, const http::Request& request, const std::string* permitted);
  /// `answer` is the endpoint's result for `call`.
  Attempt commit(const Endpoint& endpoint, const RegistryCall& call, Answer answer);
  bool can_forward(const WriterClaim& claim, const http::Request& request) const;
  /// nullopt if the writer has refused the signature.
  std::optional<Attempt> forward(const WriterClaim& claim, const Endpoint& endpoint,
                                 const RegistryCall& call);

  blocking::Session& session_;
  SchemasTopic& topic_;
  const RegistryOptions& options_;
  const WriterClaim self_;
  const std::string password_key_;  // empty without a password
  const Trace trace_;
  const http::Client prober_;
  const http::Client forwarder_;
  service::Callers<> callers_{session_, {.separate_logins = true, .login_valid_ms = 0}};
  std::atomic<bool> cancelled_{false};
  std::mutex mutex_;  // for writer_
  Writer writer_;
};

}  // namespace millrace::registry
