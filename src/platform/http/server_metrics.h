// The metrics of a process's HTTP servers. A series appears with its first request, so unlike a MetricsRegistry
// this class is thread-safe. The returned cells are valid as long as this object.
#pragma once

#include <mutex>

#include "base/monitoring/metrics.h"

namespace millrace::http {

class ServerMetrics {
 public:
  struct OfRoute {
    Counter& requests;
    Histogram& duration;
  };

  ServerMetrics();
  OfRoute of_route(const std::string& service, const std::string& method, const std::string& path,
                   int status);
  std::atomic<size_t>& connections(const std::string& service);
  /// Adds the metrics of a service to expose(), until it is called again with null.
  void include(const std::string& service, const MetricsRegistry* metrics);
  /// As MetricsRegistry::expose().
  std::string expose() const;

 private:
  mutable std::mutex mutex_;
  MetricsRegistry registry_;
  std::map<std::string, std::atomic<size_t>> connections_;
  std::map<std::string, const MetricsRegistry*> included_;
};

inline constexpr char kPrometheusType[] = "text/plain; version=0.0.4; charset=utf-8";

}  // namespace millrace::http
