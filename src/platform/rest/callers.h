// The connections of the proxy, one set for each login, so that brokers and registry apply each caller's own
// ACLs and quotas. All broker connections run on one loop.
#pragma once

#include <mutex>

#include "platform/blocking/session.h"
#include "platform/rest/proxy_config.h"
#include "platform/rest/sender.h"

namespace millrace::rest {

/// Thread-safe.
class Caller : public std::enable_shared_from_this<Caller> {
 public:
  Caller(std::unique_ptr<blocking::Session> session, registry::ClientConfig schemas,
         client::ProducerOptions producer);
  /// Not on the loop. The table of callers ensures that by holding the last reference.
  ~Caller();

  blocking::Session& session() { return *session_; }
  registry::Client& schemas() { return schemas_; }
  /// Does not block. `shipment.done` runs on the loop.
  void send(Shipment shipment);
  /// Drops unfinished shipments and their callbacks. Not on the loop.
  void stop_sending();

 private:
  const std::unique_ptr<blocking::Session> session_;
  registry::Client schemas_;
  std::unique_ptr<Sender> sender_;  // on the loop
};

/// Thread-safe, but not for the loop.
class Callers {
 public:
  Callers(const ProxyConfig& config, blocking::Session& root) : config_(config), root_(root) {}
  /// No request may be running.
  ~Callers();

  /// The caller with the credentials of `request`. Does not wait for a broker.
  Result<std::shared_ptr<Caller>> of(const http::Request& request);
  /// Further connections with these credentials. A bearer login reads its token from `token`, on the loop.
  Result<std::unique_ptr<blocking::Session>> open(const http::Credentials& credentials,
                                                  std::shared_ptr<const std::string> token) const;
  /// Closes the connections of callers that have been idle for some minutes.
  void expire();
  /// Ends all blocking calls to brokers.
  void cancel();

 private:
  struct Slot {
    std::shared_ptr<Caller> caller;
    int64_t used_ms = 0;
  };

  void drop_unused_since(int64_t ms);

  const ProxyConfig& config_;
  blocking::Session& root_;
  std::mutex mutex_;  // guards the members below
  std::map<std::tuple<http::Credentials::Kind, std::string, std::string>, Slot> slots_;
  bool cancelled_ = false;
};

}  // namespace millrace::rest
