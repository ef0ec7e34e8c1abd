// Turns a node's SASL settings into what its listeners and its connections to other nodes need, and owns the
// threads for that. A node without SASL listeners starts none. Destroy it before the loops, to which its threads post.
#pragma once

#include <memory>
#include <vector>

#include "io/worker_pool.h"
#include "link/login_gate.h"
#include "server/logins/token_verifier.h"

namespace millrace::server {

class NodeLogins {
 public:
  /// May block to read the keys of an identity provider. Errors: invalid_config.
  Status start(const ServerConfig& config, size_t loops, io::Random& random, MetricsRegistry& metrics,
               const Trace& trace);

  const std::vector<link::SaslListener>& listeners() const { return listeners_; }
  /// Null if nodes do not use SASL among themselves.
  const std::shared_ptr<const security::ClientLogin>& node_login() const { return node_login_; }

 private:
  std::vector<link::SaslListener> listeners_;
  std::shared_ptr<const security::ClientLogin> node_login_;
  /// One for each listener, so that clients cannot delay the logins of nodes.
  std::vector<std::unique_ptr<io::WorkerPool>> pools_;
};

}  // namespace millrace::server
