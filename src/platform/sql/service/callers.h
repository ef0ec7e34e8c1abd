// The connections and rights of those who send statements. With ServiceConfig::separate_logins, a request uses
// brokers and registry as its caller; for what only the server can do, the caller's ACLs are checked first.
#pragma once

#include <mutex>
#include "platform/blocking/producer.h"
#include "platform/service/callers.h"
#include "platform/sql/service/service_config.h"

namespace millrace::sql {

/// Thread-safe.
class Caller final : public service::Caller {
 public:
  Caller(Login& login, const ServiceConfig& config);

  /// Both are null if no registry is configured.
  registry::Client* registry_client() { return registry_.get(); }
  const SchemasPtr& schemas() const { return schemas_; }
  /// `sequence` is that of the ServiceState with the target. A command may have replaced its topic, so a later
  /// sequence discards what is known about partitions.
  blocking::Deliveries send(const std::vector<client::ProducerRecord>& records, int64_t sequence);
  /// Without the streams and tables whose topics the caller may not describe, and the queries that write them.
  Result<Catalog> visible(Catalog catalog);

 private:
  std::shared_ptr<registry::Client> registry_;
  SchemasPtr schemas_;
  std::mutex mutex_;  // guards the members below
  std::shared_ptr<blocking::Producer> producer_;
  int64_t producer_sequence_ = 0;
};

using Callers = service::Callers<Caller>;

}  // namespace millrace::sql
