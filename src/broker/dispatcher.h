// Checks the version of each request, decodes the request and calls the handler of its API. The response to
// an ApiVersions request of an unknown version (KIP-511) is built in that handler's file.
#pragma once

#include <memory>

#include "broker/request/admission.h"
#include "broker/request/call.h"
#include "broker/request/loop_state.h"
#include "ledger/quorum_messages.h"
#include "link/service.h"

namespace millrace::broker {

class Broker;

class Dispatcher final : public link::Service {
 public:
  explicit Dispatcher(Broker& broker, ConnectionCapacity capacity = {});
  void on_request(const std::shared_ptr<link::ConnectionContext>& context, link::Request request) override;
  void on_connection_closed(const link::ConnectionContext& context) override;
  void admit(const link::ConnectionContext& context, const Verdict& done) override;

 private:
  Broker& broker_;
  const ConnectionCapacity capacity_;
  security::ConnectionCounts connections_;  // on the control loop
};

/// The largest request that is forwarded to the controller; one that changes 100,000 partitions has a few
/// megabytes.
inline constexpr size_t kForwardBytesMax = size_t{8} << 20;

/// Runs a request that another node forwarded, with its usual handler, on `state`'s loop. `sink` gets the
/// body of the response. The sink is dropped if the request is of a kind that is not forwarded, cannot be
/// decoded, has a version that is not served, or cannot be authorized by this node.
void run_forwarded(LoopState& state, const ledger::ForwardRequest& request, ForwardSink sink);

/// Runs a request that has no connection, with the listener, peer and principal of `context`. `sink` is
/// used as in run_forwarded().
void run_locally(LoopState& state, wire::RequestHeader header,
                 std::shared_ptr<link::ConnectionContext> context, MutableByteView body, ForwardSink sink);

/// Whether the API has a handler; ApiVersions advertises only those.
bool is_handled(int16_t api_key);

}  // namespace millrace::broker
