#include "platform/http/server_metrics.h"

namespace millrace::http {

ServerMetrics::ServerMetrics() {
  registry_.gauge("millrace_http_connections", "Open HTTP connections.", [this](MetricsRegistry::Samples& s) {
    for (const auto& [service, count] : connections_)
      s.push_back({{{"service", service}}, static_cast<double>(count.load())});
  });
}

ServerMetrics::OfRoute ServerMetrics::of_route(const std::string& service, const std::string& method,
                                               const std::string& path, int status) {
  const std::lock_guard lock(mutex_);
  Labels labels{{"service", service}, {"method", method}, {"route", path}};
  Histogram& duration = registry_.histogram(
      "millrace_http_request_seconds", "Time from a request's headers to the end of its response.", labels);
  labels.emplace_back("status", std::to_string(status));
  return {registry_.counter("millrace_http_requests_total",
                            "HTTP requests. Status 499: the client left before the response.", labels),
          duration};
}

std::atomic<size_t>& ServerMetrics::connections(const std::string& service) {
  const std::lock_guard lock(mutex_);
  return connections_[service];
}

void ServerMetrics::include(const std::string& service, const MetricsRegistry* metrics) {
  const std::lock_guard lock(mutex_);
  included_[service] = metrics;
}

std::string ServerMetrics::expose() const {
  const std::lock_guard lock(mutex_);
  std::string text = registry_.expose();
  for (const auto& [service, metrics] : included_) {
    if (metrics != nullptr) text += metrics->expose();
  }
  return text;
}

}  // namespace millrace::http
