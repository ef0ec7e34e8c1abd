// GetTelemetrySubscriptions (71) and PushTelemetry (72), version 0 (KIP-714). They need no ACL.
//
// Nothing is kept of a client until it pushes metrics. Clients are asked for cumulative sums, as Prometheus
// needs them, and for no compression.
#include "broker/client_metrics.h"
#include "broker/client_subscriptions.h"
#include "broker/handler_context.h"
#include "broker/handlers/handlers.h"
#include "wire/messages/get_telemetry_subscriptions.h"
#include "wire/messages/push_telemetry.h"

namespace millrace::broker {
namespace {

ClientSubscription subscription_of(const Call& call, const Uuid& instance) {
  std::shared_ptr<ClientSubscriptions>& all = call.loop_state().client_subscriptions;
  if (!all) all = std::make_shared<ClientSubscriptions>();
  const link::ConnectionContext& c = call.connection();
  return all->find(*call.view().image, {instance.to_string(), call.client_id(), c.software_name,
                                        c.software_version, c.peer.host, std::to_string(c.peer.port)});
}

int32_t telemetry_bytes_max(const Call& call) {
  return static_cast<int32_t>(call.broker().config().setting_int(*call.view().image, "telemetry.max.bytes"));
}

ErrorCode accept_push(const Call& call, const wire::PushTelemetryRequest& request) {
  if (request.client_instance_id.is_zero()) return ErrorCode::invalid_request;
  const ClientSubscription subscription = subscription_of(call, request.client_instance_id);
  if (request.subscription_id != subscription.id()) return ErrorCode::unknown_subscription_id;
  if (request.compression_type != 0) return ErrorCode::unsupported_compression_type;
  if (std::ssize(request.metrics) > telemetry_bytes_max(call)) return ErrorCode::telemetry_too_large;
  return call.broker().client_metrics().accept(
      {std::string(call.principal().name()), call.client_id(), request.client_instance_id,
       request.terminating, request.metrics},
      subscription);
}

}  // namespace

void handle(Call call, wire::GetTelemetrySubscriptionsRequest& request) {
  wire::GetTelemetrySubscriptionsResponse response;
  response.client_instance_id = request.client_instance_id.is_zero()
                                    ? call.broker().environment().random->uuid()
                                    : request.client_instance_id;
  const ClientSubscription subscription = subscription_of(call, response.client_instance_id);
  response.subscription_id = subscription.id();
  response.push_interval_ms = subscription.interval_ms;
  response.telemetry_max_bytes = telemetry_bytes_max(call);
  response.requested_metrics.assign(subscription.prefixes.begin(), subscription.prefixes.end());
  call.reply(response);
}

void handle(Call call, wire::PushTelemetryRequest& request) {
  wire::PushTelemetryResponse response;
  response.error_code = static_cast<int16_t>(accept_push(call, request));
  call.reply(response);
}

}  // namespace millrace::broker
