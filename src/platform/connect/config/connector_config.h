// The settings of one connector: references resolved, divided among its plug-ins, and checked against their tables.
#pragma once

#include "platform/connect/config/topic_rules.h"
#include "platform/connect/config/worker_config.h"

namespace millrace::connect {

/// A plug-in with its own keys.
template <class Plugin>
struct Configured {
  const Plugin* plugin = nullptr;
  std::string prefix{};  ///< of its keys in the connector's settings: "transforms.x."
  service::Settings settings{};

  /// Only if the configuration has no problems (asserted). Refers to this object.
  service::Options options() const { return service::Options::read(plugin->info.options, settings).value(); }
};

struct TransformStep {
  Configured<TransformPlugin> transform;
  Configured<PredicatePlugin> predicate{};  ///< may have no plug-in
  bool negate = false;
};

/// Begins the name of a dead letter topic that the user has not named.
inline constexpr std::string_view kDeadLetterPrefix = "connect-dead-letters-";

/// For one thread at a time. Refers to the worker's plug-ins.
struct ConnectorConfig {
  /// `trusted`: the settings come from the worker's own files. Reads the files of providers; does not connect.
  static ConnectorConfig read(const WorkerConfig& worker, const Properties& properties, bool trusted);

  /// With the keys as they were given, and without secrets. If there is any, only `connector.plugin` may be used.
  std::vector<service::OptionProblem> problems;
  /// The keys that are accepted and have no effect. Validation and the log warn of them.
  std::vector<std::string> ignored_keys;
  /// Adds a problem for the error of a plug-in whose keys have this prefix. See wrong_setting().
  void add_problem(const std::string& prefix, const Error& error);
  /// Adds a problem if the stored connector `other` uses what this one needs for itself (ConnectorPlugin::exclusive_use).
  void check_beside(const WorkerConfig& worker, const Properties& other);
  /// invalid_config, with all problems.
  Status status() const;

  std::string name;
  Configured<ConnectorPlugin> connector;
  Configured<ConverterPlugin> key_converter;
  Configured<ConverterPlugin> value_converter;
  Configured<ConverterPlugin> header_converter;  ///< may have no plug-in
  std::vector<TransformStep> transforms;
  TopicRules topic_rules;
  service::Settings all;
  service::Settings client;  ///< of a source's producer, or a sink's consumer and dead letter topic
  LocalAccess access;
  Secrets secrets;
  /// The keys that a plug-in declares as secrets, as they were given.
  std::set<std::string> secret_keys;

  bool is_sink() const { return connector.plugin->make_sink != nullptr; }
  /// Whether a source writes its records and offsets in transactions.
  bool is_transactional(const WorkerConfig& worker) const;
  /// The tables of connector_options.h: that of all connectors, and that of sinks or of sources.
  service::Options common_options() const;
  service::OptionTable kind_table() const;
  service::Options kind_options() const;
  service::Options client_options() const;
  int32_t task_count() const;
  std::string consumer_group() const;
  std::string dead_letter_topic() const;
};

}  // namespace millrace::connect
