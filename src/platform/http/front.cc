#include "platform/http/front.h"

#include <algorithm>
#include <ctime>

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "platform/http/connection.h"

namespace millrace::http {
namespace {

// Deadlines are checked this often within the shortest time limit, so that a request needs no timer.
constexpr int64_t kChecksPerTimeLimit = 8;

}  // namespace

Front::Front(ServerConfig config, Api api, const ServerEnvironment& environment, Runtime runtime)
    : config_(std::move(config)),
      api_(with_own_routes(std::move(api), environment.metrics == nullptr)),
      router_(api_),
      runtime_(std::move(runtime)),
      trace_(environment.trace.named("http")),
      mailbox_(std::make_shared<Mailbox>(runtime_.loop)),
      metrics_(environment.metrics ? environment.metrics : std::make_shared<ServerMetrics>()),
      connections_gauge_(metrics_->connections(api_.name)),
      logins_(api_.name, environment, runtime_.loop, runtime_.clock, mailbox_) {
  metrics_->include(api_.name, api_.metrics);
}

Front::~Front() {
  metrics_->include(api_.name, nullptr);
  mailbox_->close();
  connections_.clear();
  connections_gauge_ = 0;
}

Api Front::with_own_routes(Api api, bool with_metrics) {
  api.routes.push_back({"GET", "/openapi.json", "This description.", [this](const Request&) {
                          return Response{200, router_.openapi(), "application/json"};
                        }});
  if (with_metrics) {
    api.routes.push_back({"GET", "/metrics", "Metrics for Prometheus.", [this](const Request&) {
                            return Response{200, metrics_->expose(), kPrometheusType};
                          }});
    api.routes.back().realm = kMetricsRealm;
  }
  if (!api.refusal)
    api.refusal = [](int status, std::string_view why) { return error_response(status, status, why); };
  return api;
}

void Front::accept(std::unique_ptr<io::Stream> stream, bool tls) {
  // The connection that has been idle longest makes room. If all are busy, the new one is refused.
  if (connections_.size() >= limits().connections_max) {
    const Connection* oldest = std::ranges::min_element(connections_, {}, [](const auto& c) {
                                 return c.first->idle_since_ms();
                               })->first;
    if (oldest->idle_since_ms() == kNoDeadline) return stream->close(false);
    forget(oldest);
  }
  auto connection = std::make_unique<Connection>(*this, std::move(stream), tls);
  const Connection* key = connection.get();
  connections_.emplace(key, std::move(connection));
  connections_gauge_ = connections_.size();
  check_deadlines_later();
}

void Front::forget(const Connection* connection) {
  connections_.erase(connection);
  connections_gauge_ = connections_.size();
  if (connections_.empty()) end_drain();
}

void Front::check_deadlines_later() {
  if (connections_.empty() || std::exchange(check_scheduled_, true)) return;
  const int64_t shortest_ms = std::min({limits().request_ms, limits().handler_ms, limits().idle_ms});
  runtime_.loop.call_after(shortest_ms / kChecksPerTimeLimit + 1, mailbox_->while_open([this] {
    check_scheduled_ = false;
    const int64_t now = now_ms();
    for (const auto& entry : connections_) entry.second->check_deadlines(now);
    check_deadlines_later();
  }));
}

void Front::drain(std::function<void()> done) {
  drained_ = std::move(done);
  if (connections_.empty()) return end_drain();
  for (const auto& entry : connections_) entry.second->drain();
  runtime_.loop.call_after(limits().stop_ms, mailbox_->while_open([this] { end_drain(); }));
}

void Front::end_drain() {
  // Posted, because the callback may destroy this object.
  if (drained_) runtime_.loop.post(std::exchange(drained_, nullptr));
}

std::shared_ptr<std::atomic<size_t>> Front::request_bytes_of(const Request& request) {
  const std::string user = request.credentials.realm + ' ' + request.principal.text;
  if (auto known = request_bytes_by_user_[user].lock()) return known;
  const auto bytes = std::make_shared<std::atomic<size_t>>(0);
  request_bytes_by_user_[user] = bytes;
  std::erase_if(request_bytes_by_user_, [](const auto& entry) { return entry.second.expired(); });
  return bytes;
}

void Front::count_unsent(size_t before, size_t after) {
  unsent_bytes_ = unsent_bytes_ - before + after;
  if (after <= before || unsent_bytes_ <= limits().memory_bytes_max) return;
  // The connection with the most unsent bytes is dropped, which need not be the one that has just added some.
  std::ranges::max_element(connections_, {}, [](const auto& c) {
    return c.first->counted_bytes();
  })->second->close(false);
}

const std::string& Front::date() {
  const std::time_t seconds = runtime_.clock.now().wall_ms / 1000;
  if (std::exchange(date_seconds_, seconds) == seconds) return date_;
  std::tm t{};
  ::gmtime_r(&seconds, &t);
  // strftime() would use the locale of a program that embeds the server.
  date_ = fmt::format("{:.3}, {:02} {:.3} {} {:02}:{:02}:{:02} GMT", &"SunMonTueWedThuFriSat"[3L * t.tm_wday],
                      t.tm_mday, &"JanFebMarAprMayJunJulAugSepOctNovDec"[3L * t.tm_mon], 1900 + t.tm_year,
                      t.tm_hour, t.tm_min, t.tm_sec);
  return date_;
}

void Front::record(const Request& request, const Route* route, int status, size_t body_bytes,
                   int64_t begun_ns) {
  const int64_t took_ns = runtime_.clock.mono_ns() - begun_ns;
  // The label is the route's pattern, not the request's path, so that clients cannot create time series.
  const std::pair key(route, status);
  auto cell = cells_.find(key);
  if (cell == cells_.end())
    cell = cells_
               .emplace(key, metrics_->of_route(api_.name, route ? route->method : "none",
                                                route ? route->path : "none", status))
               .first;
  cell->second.requests.add();
  cell->second.duration.observe_ns(took_ns);
  if (!config_.access_log) return;
  // Without the query, which may contain secrets.
  trace_.info("{} {} {} {} {} HTTP/{} {} {} bytes {:.3f} ms", api_.name, request.peer,
              json_quoted(request.principal.text), bounded_text(request.method),
              json_quoted(bounded_text(request.path())), request.http2 ? 2 : 1, status, body_bytes,
              static_cast<double>(took_ns) / 1e6);
}

}  // namespace millrace::http
