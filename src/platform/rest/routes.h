// The table of routes, and what a handler gets. Each add_*() function is in the file of its subject.
#pragma once

#include "platform/rest/proxy.h"
#include "platform/serde/json/document.h"

namespace millrace::rest {

using serde::Json;
using Answer = Result<http::Response>;

/// A request that Proxy::admit() has accepted.
struct ProxyCall {
  Proxy& proxy;
  const http::Request& request;
  std::shared_ptr<Caller> caller;

  client::Session& session() const { return caller->session(); }
  /// A JSON object; empty if there is no body.
  Result<Json> body() const;
  /// A path parameter such as {broker_id}.
  Result<int32_t> index(std::string_view name) const;
  /// Fresh metadata: of the brokers, of {topic_name}, and of its {partition_id}.
  Result<client::ClusterView> brokers() const;
  Result<client::TopicInfo> topic() const;
  Result<client::PartitionInfo> partition() const;
  /// The first offset and the high watermark of that partition.
  Result<std::pair<int64_t, int64_t>> offset_range() const;
};

Version version_of(const http::Request& request);
http::Response json_response(const Json& body, int status = 200);
inline http::Response no_content() {
  return {.status = 204};
}

class Routes {
 public:
  /// Responds now or later, unless it returns an error.
  using Deferred = Status (*)(const ProxyCall& call, const http::ExchangePtr& exchange);

  explicit Routes(Proxy& proxy) : proxy_(proxy) {}

  /// `handler` runs on the server's pool and may block.
  void add(const char* method, const std::string& path, const char* summary,
           Answer (*handler)(const ProxyCall&), std::vector<std::string> query = {});
  /// `handler` runs on a worker. A request with a body is refused while too many records wait.
  void add_deferred(const char* method, const std::string& path, const char* summary, Deferred handler,
                    std::vector<std::string> query = {});
  /// `handler` runs on the server's thread, before the body has arrived.
  void add_streaming(const std::string& path, const char* summary,
                     void (*handler)(Proxy&, const http::ExchangePtr&));
  std::vector<http::Route> take() { return std::move(table_); }

 private:
  Proxy& proxy_;
  std::vector<http::Route> table_;
};

void add_v2_metadata(Routes& routes);
void add_v2_produce(Routes& routes);
void add_v2_consumers(Routes& routes);
void add_v3_cluster(Routes& routes);
void add_v3_configs(Routes& routes);
void add_v3_acls(Routes& routes);
void add_v3_groups(Routes& routes);
void add_v3_produce(Routes& routes);

}  // namespace millrace::rest
