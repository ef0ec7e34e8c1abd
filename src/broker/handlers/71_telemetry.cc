// GetTelemetrySubscriptions (71) and PushTelemetry (72), version 0 (KIP-714). They need no ACL.
//
// Nothing is kept of a client until it pushes metrics. Clients are asked for cumulative sums, as Prometheus
// needs them, and for no compression.
#include "broker/handlers/handlers.h"
#include "broker/monitoring/client_metrics.h"
#include "broker/monitoring/client_subscriptions.h"
#include "broker/request/handler_context.h"
#include "broker/request/throttling.h"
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

ErrorCode check_push(const Call& call, const wire::PushTelemetryRequest& request, int32_t subscription_id) {
  if (request.client_instance_id.is_zero()) return ErrorCode::invalid_request;
  if (request.subscription_id != subscription_id) return ErrorCode::unknown_subscription_id;
  if (request.compression_type != 0) return ErrorCode::unsupported_compression_type;
  if (std::ssize(request.metrics) > telemetry_bytes_max(call)) return ErrorCode::telemetry_too_large;
  return ErrorCode::none;
}

void reply_to_push(Call call, ErrorCode error) {
  wire::PushTelemetryResponse response;
  response.error_code = static_cast<int16_t>(error);
  call.reply(response);
}

/// On the loop of the call, so that parsing does not delay the control loop.
void parse_and_store_push(const SharedCall& shared, const ClientSubscription& subscription,
                          ClientMetrics::Push parsed, ByteView otlp) {
  RequestMeter meter(shared->loop_state());
  meter.resume(*shared);
  ClientMetrics& metrics = shared->broker().client_metrics();
  if (!metrics.parse(otlp, subscription, parsed))
    return reply_to_push(std::move(*shared), ErrorCode::invalid_record);
  shared->broker().environment().control_loop->post(
      [&metrics, shared, subscription, push = std::move(parsed)]() mutable {
        const ErrorCode error = metrics.accept(std::move(push), subscription);
        shared->loop().post([shared, error] { reply_to_push(std::move(*shared), error); });
      });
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
  const ClientSubscription subscription = subscription_of(call, request.client_instance_id);
  const ErrorCode refusal = check_push(call, request, subscription.id());
  if (refusal != ErrorCode::none || subscription.prefixes.empty())
    return reply_to_push(std::move(call), refusal);
  ClientMetrics::Push push{std::string(call.principal().name()), call.client_id(), request.client_instance_id,
                           request.terminating};
  const SharedCall shared = share(std::move(call));
  const auto otlp = std::make_shared<const Bytes>(to_bytes(request.metrics));
  shared->broker().environment().control_loop->post([shared, subscription, push, otlp] {
    const ErrorCode error = shared->broker().client_metrics().check_turn(push, subscription.id());
    shared->loop().post([shared, subscription, push, otlp, error] {
      if (error != ErrorCode::none) return reply_to_push(std::move(*shared), error);
      parse_and_store_push(shared, subscription, push, *otlp);
    });
  });
}

}  // namespace millrace::broker
