// The connections and rights of those who send statements. With ServiceConfig::separate_logins, a request uses
// brokers and registry as its caller; for what only the server can do, the caller's ACLs are checked first.
#pragma once

#include <mutex>
#include "platform/blocking/producer.h"
#include "platform/sql/service/service_config.h"
#include "security/acls/acl.h"

namespace millrace::sql {

/// Thread-safe.
class Caller {
 public:
  /// Without `credentials` it has the rights of the server.
  Caller(const ServiceConfig& config, std::unique_ptr<blocking::Session> connection,
         const std::optional<http::Credentials>& credentials);

  blocking::Session& session() { return *session_; }
  /// Both are null if no registry is configured.
  registry::Client* registry_client() { return registry_.get(); }
  const SchemasPtr& schemas() const { return schemas_; }
  /// `sequence` is that of the ServiceState with the target. A command may have replaced its topic, so a later
  /// sequence discards what is known about partitions.
  blocking::Deliveries send(const std::vector<client::ProducerRecord>& records, int64_t sequence);

  /// Asks a broker for the caller's operations on a topic (KIP-430). A granted right is remembered for
  /// 10 seconds. Errors: topic_authorization_failed, and those of the request.
  Status check(security::Operation operation, const std::string& topic);
  /// The least right for a command that concerns no topic: Read or Write on any topic. Errors: as check().
  Status check_any();
  /// Without the streams and tables whose topics the caller may not describe, and the queries that write them.
  Result<Catalog> visible(Catalog catalog);

 private:
  const bool restricted_;
  const std::unique_ptr<blocking::Session> session_;
  std::shared_ptr<registry::Client> registry_;
  SchemasPtr schemas_;
  std::mutex mutex_;  // guards the members below
  std::shared_ptr<blocking::Producer> producer_;
  int64_t producer_sequence_ = 0;
  std::map<std::string, int32_t> granted_;  // a bit for each operation, by topic
  int64_t granted_until_ms_ = 0;
};

/// Thread-safe.
class Callers {
 public:
  Callers(const ServiceConfig& config, const blocking::Session& root);

  Caller& server() { return *server_; }
  /// Logs in to a broker if the credentials are new.
  Result<std::shared_ptr<Caller>> of(const http::Credentials& credentials);
  /// Ends all blocking calls to brokers.
  void cancel();

 private:
  struct Slot {
    std::shared_ptr<Caller> caller;
    int64_t used_ms = 0;
  };

  Result<std::unique_ptr<blocking::Session>> log_in(const http::Credentials& credentials);

  const ServiceConfig& config_;
  const std::shared_ptr<Caller> server_;
  std::mutex mutex_;
  std::map<std::pair<std::string, std::string>, Slot> slots_;  // by user and secret
};

}  // namespace millrace::sql
