// Answers the other nodes of the cluster on the internal listener, private APIs 20000-20099: Raft messages,
// requests to find (hello) and join the metadata quorum, and requests to the controller. These connections
// run on the control loop, so that a busy data loop or a slow disk does not make this node lose the
// leadership of the metadata log. Replication (Kafka's Fetch) uses the same listener and is served by the
// data loops.
#pragma once

#include <memory>

#include "base/monitoring/trace.h"
#include "link/service.h"
#include "security/acls/audit_log.h"

namespace millrace::broker {

class Broker;

/// Whether a connection that begins with these bytes (frame size, api key, ...) uses private APIs. The caller
/// must pass at least kFirstBytes bytes.
inline constexpr size_t kFirstBytes = 6;
bool begins_private(ByteView first_bytes);

class InternalService final : public link::Service {
 public:
  explicit InternalService(Broker& broker);
  void on_request(const std::shared_ptr<link::ConnectionContext>& context, link::Request request) override;
  void on_connection_closed(const link::ConnectionContext&) override {}

 private:
  Broker& broker_;
  security::AuditLog audit_;
  TraceLimit complaints_{5, 10'000};
};

}  // namespace millrace::broker
