// The keys of the SQL server, and the properties that a session may override. See docs/reference/sql-server.md.
#pragma once

#include "platform/registry/client/client.h"
#include "platform/service/settings.h"
#include "platform/sql/catalog/catalog.h"
#include "platform/streams/runtime/application_options.h"
#include "platform/streams/state/state_directory.h"

namespace millrace::sql {

inline constexpr char kStandbyReadsKey[] = "ksql.query.pull.enable.standby.reads";
inline constexpr char kStandbyLagKey[] = "ksql.query.pull.max.allowed.offset.lag";
inline constexpr char kPullWaitKey[] = "ksql.query.pull.wait.ms";
inline constexpr char kFailOnBadInputKey[] = "ksql.fail.on.deserialization.error";
inline constexpr char kFailOnProcessingKey[] = "ksql.fail.on.processing.error";
inline constexpr char kOffsetResetKey[] = "ksql.streams.auto.offset.reset";
inline constexpr char kFailOnBadResultKey[] = "ksql.fail.on.production.error";
inline constexpr char kSubstitutionKey[] = "ksql.variable.substitution.enable";

struct ProcessingLogConfig {
  std::string topic{};   ///< empty: problems are only counted and logged
  std::string stream{};  ///< empty: none is created
  int64_t partitions = 1;
  int64_t replicas = -1;
  bool include_rows = false;
};

struct ServiceConfig {
  std::string service_id{};
  http::ServerConfig server{};
  std::string advertised_url{};  ///< empty: derived from the listeners and `host_name`
  std::string host_name{};
  client::ClientProperties brokers{};
  /// Brokers, registry and Connect are used with the login of each caller.
  bool separate_logins = false;
  registry::ClientConfig schemas{};  ///< without `urls` there is no registry
  std::string connect_url{};
  http::ClientConfig connect{};
  std::string state_directory{};
  streams::StateLimits state_limits{};
  std::string extension_directory{};
  std::optional<std::vector<ast::Statement>> headless{};  ///< the statements of ksql.queries.file
  ProcessingLogConfig log{};
  std::function<bool(const std::string&)> hides_topic{};  ///< from SHOW TOPICS
  int64_t command_replicas = 0;
  int64_t requests_max = 0;
  int64_t push_queries_max = 0;
  int64_t persistent_queries_max = 0;
  int64_t push_cache_bytes_max = 0;        ///< of all push queries together
  int64_t persistent_cache_bytes_max = 0;  ///< likewise
  /// The defaults of all sessions. Those of the runtime begin with "ksql.streams.". None is secret.
  SqlSettings properties{};

  /// The start of the names of internal topics and groups.
  std::string prefix() const { return "_confluent-ksql-" + service_id; }
  std::string command_topic() const { return prefix() + "_command_topic"; }
  std::string application_prefix() const { return prefix() + "query_"; }
  std::string application_id(const PersistentQuery& query) const {
    return application_prefix() + query.id + query.application_suffix;
  }
  SqlSettings with(SqlSettings overrides) const;
};

/// Error: invalid_config.
Result<ServiceConfig> service_config_of(const service::Settings& settings);

/// The full names of the properties that have an effect when a session sets them.
std::vector<std::string> session_property_names();
/// The full name of a property that a session may set, or an empty one if it is accepted without effect.
Result<std::string> session_property(std::string_view name);
/// Checks the value and sets the property; without a value, removes it.
Status override_property(SqlSettings& overrides, std::string_view name,
                         const std::optional<std::string>& value);
/// Joined tables are read from their beginning, whatever auto.offset.reset says.
Result<streams::ApplicationOptions> runtime_options(const SqlSettings& properties,
                                                    const std::vector<SourcePtr>& sources);

}  // namespace millrace::sql
