// The state that all routes share. Three kinds of threads use it: the HTTP server's; the workers, which convert
// records and may wait for the registry; and the loop of the broker connections, which never blocks.
#pragma once

#include "platform/rest/consumer_instances.h"
#include "platform/rest/errors.h"

namespace millrace::rest {

class Proxy {
 public:
  Proxy(ProxyConfig config, blocking::SessionSetup setup);
  /// Stop the HTTP server first.
  ~Proxy();

  const ProxyConfig& config() const { return config_; }
  io::Loop& loop() { return loop_; }
  io::WorkerPool& workers() { return workers_; }
  Callers& callers() { return callers_; }
  ConsumerInstances& instances() { return instances_; }
  /// Records that wait for a broker.
  service::Budget& unsent() { return unsent_; }
  /// Open streams and their incomplete records.
  service::Budget& streamed() { return streamed_; }

  /// The start of the URLs in responses.
  std::string base_url(const http::Request& request) const;
  /// The caller of the request, after checking the parameters {cluster_id} and {topic_name} if it has them.
  /// Blocks if the credentials or the cluster's id are not known yet.
  Result<std::shared_ptr<Caller>> admit(const http::Request& request);
  /// Makes blocking calls to brokers fail, so that the HTTP server can stop.
  void cancel();

 private:
  void expire_later();

  const ProxyConfig config_;
  service::Budget unsent_;
  service::Budget streamed_;
  io::WorkerPool workers_;
  std::mutex mutex_;
  std::string cluster_id_;  // guarded by mutex_
  blocking::Session root_;  // owns the loop; never connects
  io::Loop& loop_;
  Callers callers_;
  ConsumerInstances instances_;
};

inline constexpr char kClusterPath[] = "/v3/clusters/{cluster_id}";

}  // namespace millrace::rest
