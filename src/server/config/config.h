// The configuration of one node: defaults < properties file < environment < command line, checked against the
// option table of meta. The configuration is built from strings passed in; loading reads only the files that
// values refer to (security/secret_references.h).
//
// Environment: KAFKA_LOG_DIRS sets log.dirs; MILLRACE_LOG_DIRS sets it too and overrides KAFKA_LOG_DIRS. One
// underscore stands for a dot, two for an underscore, three for a dash, as in Kafka's own container image.
// The variables that this image uses for the JVM (KAFKA_HEAP_OPTS, ...) are ignored. So are those that an
// orchestrator adds for a service called kafka or millrace. CLUSTER_ID sets cluster.id if nothing else does.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/monitoring/trace.h"
#include "base/result.h"
#include "security/acls/authorizer.h"
#include "server/config/listeners.h"
#include "server/config/service_roles.h"

namespace millrace::server {

/// Where a value comes from. A later source overrides an earlier one.
enum class ConfigSource : uint8_t { default_value, file, environment, command_line };

/// The value of one broker key.
struct ConfigValue {
  /// nullopt: the key has no value (Kafka's null).
  std::optional<std::string> text;
  ConfigSource source = ConfigSource::default_value;
  /// Where the value was set: "broker.properties:12", "KAFKA_LOG_DIRS", "--set"; empty for a default.
  std::string origin;
};

struct QuorumVoter {
  BrokerId id;
  HostPort address;
};

/// A message for the operator, logged at start.
struct ConfigNote {
  TraceLevel level = TraceLevel::info;
  std::string message;
};

struct ConfigInputs {
  /// Shown in messages; empty: there is no file.
  std::string file_name;
  std::string_view file_text;
  /// Name and value; see process_environment().
  std::vector<std::pair<std::string, std::string>> environment;
  /// "key=value", a later one wins.
  std::vector<std::string> settings;
  /// Whether `settings` are visible in the process list. They must then contain no secret.
  bool settings_are_visible = false;
  /// If set, the process runs only this service. All keys but log.level are then the service's, with or
  /// without its name in front, and so are the variables that begin with its variable_prefix.
  const ServiceRole* service = nullptr;
};

class ServerConfig {
 public:
  // -- used by server::Node

  /// 1 if neither node.id nor broker.id was given.
  BrokerId node_id{1};
  bool node_id_given = false;
  std::optional<std::string> cluster_id;
  std::optional<std::string> rack;
  security::AuthorizerConfig authorizer;
  bool is_broker = true;
  bool is_controller = true;
  /// False for a service that runs alone.
  bool is_node() const { return is_broker || is_controller; }
  /// Client listeners, in the order given. At least one if is_broker.
  std::vector<Listener> listeners;
  /// The listeners named in controller.listener.names.
  std::vector<Listener> controller_listeners;
  /// A warning for each listener that is open to the network without authentication.
  std::vector<std::string> exposures;
  std::vector<QuorumVoter> voters;              // controller.quorum.voters
  std::vector<HostPort> bootstrap_controllers;  // controller.quorum.bootstrap.servers
  /// Whether a connection to `at` certainly reaches this node's first controller listener.
  bool is_own_controller_address(const HostPort& at) const;
  /// From log.dirs or log.dir, in the order given, without duplicates; the first also holds the metadata log.
  std::vector<std::string> log_dirs;
  /// The HTTP address for metrics and health; nullopt: switched off.
  std::optional<HostPort> admin_listener;
  // From admin.security.protocol.
  std::optional<security::TlsConfig> admin_tls;
  bool admin_login = false;
  /// The number of event loops that serve clients; 0: one per core.
  uint32_t loops = 0;
  uint32_t recovery_threads = 1;  // per data directory
  TraceLevel log_level = TraceLevel::info;

  // -- used by server::Services

  std::vector<const ServiceRole*> service_roles;
  /// By the name of the role, also of one that this process does not have.
  std::map<std::string, ServiceKeys, std::less<>> services;

  // -- any key of meta::broker_options()

  /// The key's own value, ignoring its synonyms. `key` must be in meta::broker_options().
  const ConfigValue& value(std::string_view key) const;
  /// Returns the first of these that exists: the value set for the key, a value set for a synonym, the key's
  /// default, a synonym's default. Synonyms are tried in order. A synonym's value is not converted to the
  /// key's unit.
  const ConfigValue& effective(std::string_view key) const;
  /// The effective value, converted. The key must have a value. Conversion cannot fail: load_config() has
  /// checked it.
  int64_t number(std::string_view key) const;
  bool flag(std::string_view key) const;
  std::string text(std::string_view key) const;
  std::vector<std::string> list(std::string_view key) const;
  const std::map<std::string, ConfigValue, std::less<>>& values() const { return values_; }
  /// The keys that were set, without defaults: the STATIC_BROKER_CONFIG layer of DescribeConfigs. Includes
  /// keys that are accepted but have no effect; listener.name.* keys are stored under their full name.
  const std::map<std::string, std::string, std::less<>>& given() const { return given_; }
  /// `listener.name.<listener>.<key>` if given, else the effective value of `key`.
  std::optional<std::string> listener_value(std::string_view listener, std::string_view key) const;
  /// The same with the value's source.
  const ConfigValue& listener_setting(std::string_view listener, std::string_view key) const;

  const std::vector<ConfigNote>& notes() const { return notes_; }

 private:
  friend class ConfigLoader;

  std::map<std::string, ConfigValue, std::less<>> values_;
  std::map<std::string, ConfigValue, std::less<>> listener_values_;  // by listener_key()
  std::map<std::string, std::string, std::less<>> given_;
  std::vector<ConfigNote> notes_;
};

/// Loads the configuration from `inputs`. Error: invalid_config or parse_error; the message has one line for
/// every fault, with its key and place.
Result<ServerConfig> load_config(const ConfigInputs& inputs);

/// The property that an environment variable sets (`KAFKA_LOG_DIRS` -> `log.dirs`); nullopt: none.
std::optional<std::string> property_of_variable(std::string_view variable,
                                                std::string_view image_prefix = "KAFKA_");

/// The known key that is most similar to `key`, for "did you mean"; empty if none is similar.
std::string nearest_key(std::string_view key);

/// The text of a properties file. Error: not_found, io_error, limit_exceeded.
Result<std::string> read_config_file(const std::string& path);
/// This process's environment.
std::vector<std::pair<std::string, std::string>> process_environment();

}  // namespace millrace::server
