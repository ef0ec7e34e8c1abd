#include "platform/service/health.h"

#include <fmt/core.h>

#include "base/strings/json_string.h"

namespace millrace::service {
namespace {

http::Response health_response(const Health& health) {
  constexpr std::string_view kStateNames[] = {"starting", "serving", "degraded", "unavailable"};
  const std::string reason = health.reason.empty() ? "" : R"(,"reason":)" + json_quoted(health.reason);
  return {health.works() ? 200 : 503,
          fmt::format("{{\"status\":\"{}\"{}}}\n", kStateNames[static_cast<size_t>(health.state)], reason),
          "application/json"};
}

}  // namespace

void probe_brokers(client::Session& session, client::Done<wire::MetadataResponse> done) {
  constexpr int64_t kProbeMs = 3'000;  // below the usual time limits of health checks
  wire::MetadataRequest request;
  request.topics.emplace();
  const auto once =
      [pending = std::make_shared<decltype(done)>(std::move(done))](Result<wire::MetadataResponse> answer) {
        if (*pending) std::exchange(*pending, nullptr)(std::move(answer));
      };
  // The limit of a call does not cover the handshake of a new connection.
  io::Loop& loop = session.client().loop();
  const auto timer =
      loop.call_after(kProbeMs, [once] { once(Error(ErrorCode::timed_out, "No broker answers.")); });
  session.client().call<wire::MetadataRequest>(client::Target::any(), request, {.timeout_ms = kProbeMs},
                                               nullptr,
                                               [once, &loop, timer](Result<wire::MetadataResponse> answer) {
                                                 loop.cancel(timer);
                                                 once(std::move(answer));
                                               });
}

void BrokerProbe::run(client::Session& session, Done done) const {
  constexpr size_t kWaitingMax = 256;
  session.client().loop().post([&session, waiting = waiting_, done = std::move(done)] {
    if (waiting->size() == kWaitingMax)
      return done(Error(ErrorCode::limit_exceeded, "Too many health checks are waiting."));
    waiting->push_back(done);
    if (waiting->size() > 1) return;
    probe_brokers(session, [waiting](const Result<wire::MetadataResponse>& answer) {
      const Status reached = answer.ok() ? Status() : Status(answer.error());
      for (const Done& one : std::exchange(*waiting, {})) one(reached);
    });
  });
}

void add_health_route(http::Api& api, std::function<Health()> health,
                      std::function<client::Session*()> brokers) {
  const auto serve = [health, brokers, probe = BrokerProbe()](const http::ExchangePtr& exchange) {
    const Health own = health();
    client::Session* session = own.works() ? brokers() : nullptr;
    if (session == nullptr) return exchange->respond(health_response(own));
    probe.run(*session, [exchange, own](const Status& reached) {
      if (reached.ok()) return exchange->respond(health_response(own));
      exchange->respond(
          health_response({Health::State::unavailable,
                           fmt::format("no broker was reached ({})", error_name(reached.code()))}));
    });
  };
  api.routes.push_back({.method = "GET",
                        .path = "/health",
                        .summary = "Whether the service works, and if not, why",
                        .deferred = serve,
                        .open = true});
}

}  // namespace millrace::service
