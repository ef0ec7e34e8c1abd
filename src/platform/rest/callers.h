// What the proxy keeps for each login, so that brokers and registry apply each caller's own ACLs and quotas.
#pragma once

#include "platform/rest/proxy_config.h"
#include "platform/rest/sender.h"
#include "platform/service/callers.h"

namespace millrace::rest {

/// Thread-safe.
class Caller final : public service::Caller, public std::enable_shared_from_this<Caller> {
 public:
  Caller(Login& login, const ProxyConfig& config);
  ~Caller() override { release(); }

  registry::Client& schemas() { return schemas_; }
  /// Does not block. `shipment.done` runs on the loop.
  void send(Shipment shipment);
  /// Further connections with this login. A bearer login reads its token from `token`, on the loop.
  std::unique_ptr<blocking::Session> open(std::shared_ptr<const std::string> token);
  /// Drops unfinished shipments and their callbacks. Not on the loop.
  void release() override;

 private:
  registry::Client schemas_;
  std::unique_ptr<Sender> sender_;  // on the loop
};

using Callers = service::Callers<Caller>;

}  // namespace millrace::rest
