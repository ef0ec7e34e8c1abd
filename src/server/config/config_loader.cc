// Merges the sources of the configuration, checks every key, and derives the fields that server::Node reads.
// All faults are collected, so that one start reports them all.
#include <fmt/format.h>

#include <algorithm>

#include "base/strings/properties.h"
#include "base/strings/text.h"
#include "io/local_file.h"
#include "meta/options.h"
#include "meta/unsupported_settings.h"
#include "security/secret_references.h"
#include "server/config/config.h"
#include "server/config/image_variables.h"
#include "server/config/listener_security.h"
#include "server/config/sasl_settings.h"

namespace millrace::server {
namespace {

// Accepted but without effect: keys of Kafka before 4.0 that its 4.x brokers no longer have but that users'
// files still contain, and prefixes of keys that belong to other programs which share the file.
constexpr std::string_view kRetiredKeys[] = {
    "broker.id.generation.enable",   "control.plane.listener.name",
    "inter.broker.protocol.version", "log.message.downconversion.enable",
    "log.message.format.version",    "log.message.timestamp.difference.max.ms",
    "reserved.broker.max.id",
};
constexpr std::string_view kForeignPrefixes[] = {"confluent.", "zookeeper.", "client.quota.callback.",
                                                 "config.providers."};
constexpr std::string_view kMechanismPrefixes[] = {"plain.", "scram-sha-256.", "scram-sha-512.", "gssapi.",
                                                   "oauthbearer."};
// Of the services' keys, which are not in the option table.
constexpr std::string_view kSecretSuffixes[] = {".password",  ".jaas.config", ".keystore.key", ".key.pem",
                                                ".user.info", ".token",       ".client.secret"};

template <size_t N>
bool starts_with_any(const std::string_view (&prefixes)[N], std::string_view key) {
  return std::any_of(std::begin(prefixes), std::end(prefixes),
                     [&](std::string_view prefix) { return key.starts_with(prefix); });
}

/// The listener called `name`, or nullptr. `listeners` is a vector, const or not.
template <class Listeners>
auto find_listener(Listeners& listeners, std::string_view name) -> decltype(listeners.data()) {
  const auto at = std::ranges::find_if(listeners, [&](const Listener& l) { return l.name == name; });
  return at == listeners.end() ? nullptr : &*at;
}

/// 22 characters of base64 have four bits more than a uuid. Kafka ignores these bits, and the id in Confluent's
/// examples, MkU3OEVBNTcwNTJENDM2Qk, has one of them set. Returns `id` with them cleared.
std::string canonical_cluster_id(std::string id) {
  constexpr std::string_view kDigits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  const size_t last = id.size() == 22 ? kDigits.find(id.back()) : std::string_view::npos;
  if (last != std::string_view::npos) id.back() = kDigits[last & 0x30];
  return id;
}

/// Whether an unknown key may be a line of a private key, which no message must repeat.
bool may_be_secret_text(std::string_view key) {
  return !key.contains('.') && key.find_first_not_of("abcdefghijklmnopqrstuvwxyz") != key.npos;
}
constexpr std::string_view kContinuationHint =
    "unknown key; if this line continues a value, end the previous line with \\";

TraceLevel trace_level(std::string_view name) {
  if (name == "debug") return TraceLevel::debug;
  if (name == "warn") return TraceLevel::warn;
  if (name == "error") return TraceLevel::error;
  if (name == "off") return TraceLevel::off;
  return TraceLevel::info;
}

}  // namespace

class ConfigLoader {
 public:
  Result<ServerConfig> load(const ConfigInputs& inputs) {
    inputs_ = &inputs;
    for (const meta::OptionDef& option : meta::broker_options()) {
      ConfigValue value;
      if (option.default_value) value.text = std::string(*option.default_value);
      config_.values_.emplace(option.name, std::move(value));
    }
    read_file(inputs);
    inputs.service == nullptr ? read_environment(inputs) : read_service_environment(*inputs.service);
    read_settings(inputs);
    if (errors_.empty()) inputs.service == nullptr ? derive() : derive_service(*inputs.service);
    config_.log_level = trace_level(config_.text("log.level"));
    for (std::string& message : security_.faults) fault(std::move(message));
    for (std::string& message : security_.warnings) note(TraceLevel::warn, std::move(message));
    if (!errors_.empty())
      return Error(ErrorCode::invalid_config, fmt::format("{}", fmt::join(errors_, "\n")));
    if (!ignored_.empty()) {
      std::sort(ignored_.begin(), ignored_.end());
      ignored_.erase(std::unique(ignored_.begin(), ignored_.end()), ignored_.end());
      note(TraceLevel::warn,
           fmt::format("Kafka keys without effect in Millrace: {}", fmt::join(ignored_, ", ")));
    }
    return std::move(config_);
  }

 private:
  void note(TraceLevel level, std::string message) { config_.notes_.push_back({level, std::move(message)}); }
  void fault(std::string message) { errors_.push_back(std::move(message)); }
  /// Reports a fault of `key`, with the place where the key was set.
  void fault_at(std::string_view key, std::string_view message) {
    const std::string& origin = config_.value(key).origin;
    fault(origin.empty() ? std::string(message) : fmt::format("{}: {}", origin, message));
  }

  // -- sources, in ascending priority

  void read_file(const ConfigInputs& inputs) {
    const Result<std::vector<Property>> properties = parse_properties(inputs.file_text);
    if (!properties.ok()) {
      fault(fmt::format("{}: {}", inputs.file_name, properties.error().message));
      return;
    }
    std::map<std::string_view, uint32_t> seen;
    for (const Property& p : *properties) {
      const auto [at, fresh] = seen.emplace(p.key, p.line);
      if (!fresh) {
        note(TraceLevel::warn, fmt::format("{}: {} is set on lines {} and {}; the last value is used",
                                           inputs.file_name, p.key, at->second, p.line));
        at->second = p.line;
      }
    }
    for (const Property& p : *properties) {
      if (seen[p.key] != p.line) continue;
      take(p.key, p.value, ConfigSource::file, fmt::format("{}:{}", inputs.file_name, p.line));
    }
  }

  void read_environment(const ConfigInputs& inputs) {
    for (const std::string_view prefix : {"CLUSTER_ID", "KAFKA_", "MILLRACE_"}) {
      for (const auto& [name, value] : inputs.environment) {
        if (prefix == "CLUSTER_ID") {
          if (name == prefix && config_.value("cluster.id").source == ConfigSource::default_value) {
            take("cluster.id", value, ConfigSource::environment, name);
          }
          continue;
        }
        if (!std::string_view(name).starts_with(prefix)) continue;
        const std::optional<std::string> key = property_of_variable(name);
        if (key) take(*key, value, ConfigSource::environment, name);
      }
      if (prefix != "KAFKA_") continue;
      for (const ImpliedSetting& s : implied_settings(inputs, config_.notes_))
        take(s.key, s.value, ConfigSource::environment, s.variable);
    }
  }

  void read_service_environment(const ServiceRole& role) {
    for (const ImpliedSetting& s : implied_service_settings(*inputs_)) {
      if (!config_.services[std::string(role.name)].contains(s.key))
        take(s.key, s.value, ConfigSource::environment, s.variable);
    }
    const std::string own = "MILLRACE_" + upper_case(role.name) + "_";
    for (const std::string_view prefix :
         {role.variable_prefix, std::string_view(own), std::string_view("MILLRACE_LOG_LEVEL")}) {
      for (const auto& [name, value] : inputs_->environment) {
        const std::optional<std::string> key = property_of_variable(name, role.variable_prefix);
        if (key && name.starts_with(prefix)) take(*key, value, ConfigSource::environment, name);
      }
    }
  }

  void read_settings(const ConfigInputs& inputs) {
    for (const std::string& setting : inputs.settings) {
      const size_t equals = setting.find('=');
      if (equals == std::string::npos || trim(std::string_view(setting).substr(0, equals)).empty()) {
        fault(fmt::format("--set {}: expected key=value", setting));
        continue;
      }
      take(trim(std::string_view(setting).substr(0, equals)), std::string_view(setting).substr(equals + 1),
           ConfigSource::command_line, "--set");
    }
  }

  // -- one key

  /// The value with its references to files and variables replaced.
  Result<std::string> resolve(std::string_view key, std::string_view raw, ConfigSource source) {
    const bool secret =
        meta::is_secret_key(key) ||
        std::ranges::any_of(kSecretSuffixes, [key](std::string_view end) { return key.ends_with(end); });
    const auto file = [&](const std::string& path) {
      if (secret) check_secret_file(path, source, security_);
      return io::read_local_file(path);
    };
    const auto variable = [&](const std::string& wanted) -> std::optional<std::string> {
      for (const auto& [name, text] : inputs_->environment) {
        if (name == wanted) return text;
      }
      return std::nullopt;
    };
    TRY_ASSIGN(std::string value, security::resolve_secrets(raw, {file, variable}));
    // A JAAS configuration without options only names a login module.
    const bool harmless = raw.empty() || (key.ends_with("sasl.jaas.config") && !raw.contains('='));
    if (!secret || harmless || value != raw) return value;
    if (source == ConfigSource::file && io::is_world_readable(inputs_->file_name))
      note(TraceLevel::warn, fmt::format("{} holds {}, and every user can read it", inputs_->file_name, key));
    if (source == ConfigSource::command_line && inputs_->settings_are_visible) {
      return Error(
          ErrorCode::invalid_config,
          "every user can read a secret in the process list; put it into a file and write ${file:PATH}");
    }
    return value;
  }

  void take(std::string_view key, std::string_view raw, ConfigSource source, std::string origin) {
    const Result<std::string> resolved = resolve(key, trim(raw), source);
    if (!resolved.ok()) return fault(fmt::format("{}: {}: {}", origin, key, resolved.error().message));
    const std::string& value = *resolved;
    if (take_service_key(key, value, source, origin) || take_aiven_key(key, raw, value, source, origin))
      return;
    if (const Status supported = meta::check_supported(key, value); !supported.ok())
      return fault(fmt::format("{}: {}", origin, supported.error().message));
    if (const meta::OptionDef* option = meta::find_broker_option(key)) {
      if (const Status status = meta::check_option_value(*option, value); !status.ok()) {
        fault(fmt::format("{}: {}", origin, status.error().message));
        return;
      }
      if (!option->used) ignored_.emplace_back(key);
      config_.values_.find(key)->second = ConfigValue{value, source, std::move(origin)};
      config_.given_.insert_or_assign(std::string(key), value);
      return;
    }
    if (is_understood(key)) {
      ignored_.emplace_back(key);
      config_.given_.insert_or_assign(std::string(key), value);
      return;
    }
    if (key.starts_with("listener.name.")) {
      take_listener_key(key, value, source, origin);
      return;
    }
    refuse(key, source, origin);
  }

  /// False if `key` is not a key of a service. The service checks the value when it is created.
  bool take_service_key(std::string_view key, const std::string& value, ConfigSource source,
                        const std::string& origin) {
    const ServiceRole* owner = key == "log.level" ? nullptr : inputs_->service;
    // A service that runs alone may have keys that begin with the name of another role, such as rest.port.
    for (const ServiceRole& role : kServiceRoles) {
      if ((owner != nullptr && &role != owner) || !take_prefix(key, fmt::format("{}.", role.name))) continue;
      owner = &role;
      break;
    }
    if (owner == nullptr) return false;
    if (source == ConfigSource::file && may_be_secret_text(key)) {
      fault(fmt::format("{}: {}", origin, kContinuationHint));
      return true;
    }
    config_.services[std::string(owner->name)].insert_or_assign(std::string(key), value);
    if (owner == inputs_->service && key.ends_with("listeners"))
      peer_variables_[std::string(key)] =
          source == ConfigSource::environment && !origin.starts_with("MILLRACE_") ? origin : "";
    return true;
  }

  static bool is_understood(std::string_view key) {
    if (meta::find_topic_option(key) != nullptr) return false;  // such as confluent.value.schema.validation
    return meta::is_kafka_known_key(key) || starts_with_any(kForeignPrefixes, key) ||
           std::find(std::begin(kRetiredKeys), std::end(kRetiredKeys), key) != std::end(kRetiredKeys);
  }

  /// listener.name.<listener>.[<mechanism>.]<key>: checks only <key>. Whether <listener> exists is checked in
  /// derive().
  void take_listener_key(std::string_view key, const std::string& value, ConfigSource source,
                         const std::string& origin) {
    std::string_view rest = key.substr(14);
    const size_t dot = rest.find('.');
    if (dot == 0 || dot == std::string_view::npos) {
      fault(fmt::format("{}: {} is not of the form listener.name.<listener>.<key>", origin, key));
      return;
    }
    const std::string listener = upper_case(rest.substr(0, dot));
    rest.remove_prefix(dot + 1);
    const std::string canonical = listener_key(listener, rest);
    for (const std::string_view mechanism : kMechanismPrefixes) {
      if (rest.starts_with(mechanism)) rest.remove_prefix(mechanism.size());
    }
    if (const meta::OptionDef* option = meta::find_broker_option(rest)) {
      if (const Status status = meta::check_option_value(*option, value); !status.ok()) {
        fault(fmt::format("{}: {}", origin, status.error().message));
        return;
      }
      if (!option->used) ignored_.emplace_back(key);
    } else if (is_understood(rest)) {
      ignored_.emplace_back(key);
    } else {
      const std::string near = nearest_key(rest);
      fault(fmt::format("{}: {}: unknown key {}{}", origin, key, rest,
                        near.empty() ? "" : fmt::format("; did you mean {}?", near)));
      return;
    }
    listener_keys_.emplace_back(listener, origin);
    config_.given_.insert_or_assign(canonical, value);
    config_.listener_values_.insert_or_assign(canonical, ConfigValue{value, source, origin});
  }

  void refuse(std::string_view key, ConfigSource source, std::string_view origin) {
    if (const meta::OptionDef* topic = meta::find_topic_option(key)) {
      fault(fmt::format("{}: {} is a topic key{}", origin, key,
                        topic->synonyms.empty() ? std::string("; set it on topics")
                                                : fmt::format("; the broker's default for it is {}",
                                                              topic->synonyms.front().name)));
      return;
    }
    const std::string near = nearest_key(key);
    if (near.empty() && source == ConfigSource::environment) {
      // Not a key of ours and not similar to one: the variable belongs to another program.
      note(TraceLevel::warn, fmt::format("{} is ignored: unknown key {}", origin, key));
      return;
    }
    if (near.empty() && may_be_secret_text(key))
      return fault(fmt::format("{}: {}", origin, kContinuationHint));
    fault(fmt::format("{}: unknown key {}{}", origin, key,
                      near.empty() ? "" : fmt::format("; did you mean {}?", near)));
  }

  // -- fields derived from the values

  // Aiven's plug-in is the usual store of Apache Kafka, so its keys for S3 are read, too.
  bool take_aiven_key(std::string_view key, std::string_view raw, const std::string& value,
                      ConfigSource source, const std::string& origin) {
    constexpr std::pair<std::string_view, std::string_view> kSame[] = {
        {"s3.endpoint.url", "endpoint"},
        {"s3.region", "region"},
        {"s3.path.style.access.enabled", "path.style"},
        {"aws.access.key.id", "access.key.id"},
        {"aws.secret.access.key", "secret.access.key"}};
    if (key == "rsm.config.encryption.enabled" && lower_case(value) == "true")
      fault(origin + ": Millrace does not encrypt objects itself; use remote.log.storage.sse instead of " +
            std::string(key));
    if (key == "rsm.config.key.prefix") aiven_prefix_ = value;
    if (key == "rsm.config.storage.s3.bucket.name") aiven_bucket_ = value;
    if (!take_prefix(key, "rsm.config.storage.")) return key == "rsm.config.key.prefix";
    const auto* same = std::ranges::find(kSame, key, &std::pair<std::string_view, std::string_view>::first);
    if (same == std::end(kSame)) return key == "s3.bucket.name";
    take(fmt::format("remote.log.storage.{}", same->second), raw, source, origin);
    return true;
  }

  void derive_tiering() {
    constexpr std::string_view kUrl = "remote.log.storage.url", kEnable = "remote.log.storage.system.enable";
    const ConfigValue enable = config_.value(kEnable);
    const bool is_enabled = lower_case(*enable.text) == "true";
    if (is_enabled && !config_.value(kUrl).text && !aiven_bucket_.empty())
      take(kUrl, fmt::format("s3://{}/{}", aiven_bucket_, aiven_prefix_), enable.source, enable.origin);
    const ConfigValue& url = config_.value(kUrl);
    const bool has_url = !url.text.value_or("").empty();
    if (has_url && enable.source == ConfigSource::default_value)
      return take(kEnable, "true", url.source, url.origin);
    if (has_url != is_enabled && config_.is_broker)
      fault_at(kEnable, fmt::format("{}={} {} {}", kEnable, is_enabled,
                                    is_enabled ? "needs an object store: set" : "contradicts", kUrl));
  }

  void derive() {
    derive_node();
    derive_quorum();
    derive_authorizer();
    const std::optional<std::string>& admin = config_.value("admin.listener").text;
    if (admin && !admin->empty()) {
      Result<HostPort> address = parse_host_port(*admin);
      if (address.ok()) {
        config_.admin_listener = std::move(*address);
      } else {
        fault_at("admin.listener", fmt::format("admin.listener: {}", address.error().message));
      }
    }
    derive_listeners();
    derive_directories();
    derive_tiering();
    config_.loops = static_cast<uint32_t>(config_.number("loops"));
    config_.recovery_threads = static_cast<uint32_t>(config_.number("num.recovery.threads.per.data.dir"));
  }

  /// A compose file for Confluent's image cannot have allow.unauthenticated; see is_named_for_kafka(). A worker reaches
  /// files and databases, so a host name is not enough to open it: the variable must name the listener.
  bool implies_consent(const std::string& key, bool leads_to_worker) {
    const std::string& variable = peer_variables_[key];
    return leads_to_worker ? variable.ends_with("LISTENERS") : !variable.empty();
  }

  void derive_service(const ServiceRole& role) {
    config_.is_broker = config_.is_controller = false;
    config_.service_roles = {&role};
    ServiceKeys& keys = config_.services[std::string(role.name)];
    const auto names_service = [](const auto& entry) {
      const std::string& key = entry.first;
      return !entry.second.empty() &&
             (key.starts_with("connect.") || (key.starts_with("ksql.") && key.ends_with(".url")));
    };
    const bool leads_to_worker =
        role.name == "connect" || (role.name == "console" && std::ranges::any_of(keys, names_service)) ||
        (role.name == "sql" &&
         (keys.contains("ksql.connect.url") || keys.contains("connect.bootstrap.servers")));
    if (implies_consent("listeners", leads_to_worker)) keys.emplace("allow.unauthenticated", "true");
    if (role.name == "sql" && keys.contains("connect.bootstrap.servers")) embed_worker(keys);
    if (keys.contains("kafkastore.connection.url") && !keys.contains("kafkastore.bootstrap.servers") &&
        !keys.contains("bootstrap.servers")) {
      fault(fmt::format(
          "kafkastore.connection.url names ZooKeeper, which Millrace does not have. Name the brokers: set {} "
          "(the key kafkastore.bootstrap.servers) to HOST:PORT",
          role.bootstrap_variable));
    }
  }

  /// ksqlDB's image runs a Connect worker in the SQL server, with the variables KSQL_CONNECT_*.
  void embed_worker(ServiceKeys& sql) {
    ServiceKeys& worker = config_.services["connect"];
    std::erase_if(sql, [&](const auto& entry) {
      std::string_view key = entry.first;
      return take_prefix(key, "connect.") && worker.emplace(key, entry.second).second;
    });
    if (implies_consent("connect.listeners", true)) worker.emplace("allow.unauthenticated", "true");
    config_.service_roles.insert(config_.service_roles.begin(),
                                 &*std::ranges::find(kServiceRoles, "connect", &ServiceRole::name));
  }

  void derive_node() {
    const ConfigValue& node = config_.value("node.id");
    const ConfigValue& broker = config_.value("broker.id");
    if (node.source != ConfigSource::default_value && broker.source != ConfigSource::default_value &&
        *node.text != *broker.text) {
      fault_at("broker.id",
               fmt::format("broker.id {} and node.id {} differ; set only node.id", *broker.text, *node.text));
    }
    if (const int64_t id = config_.number("node.id"); id >= 0) {
      config_.node_id = BrokerId(static_cast<int32_t>(id));
      config_.node_id_given = true;
    }
    const std::optional<std::string>& cluster = config_.value("cluster.id").text;
    if (cluster && !cluster->empty()) config_.cluster_id = canonical_cluster_id(*cluster);
    const std::optional<std::string>& rack = config_.value("broker.rack").text;
    if (rack && !rack->empty()) config_.rack = *rack;
    const std::vector<std::string> roles = config_.list("process.roles");
    const auto has = [&](std::string_view role) { return std::ranges::contains(roles, role); };
    config_.is_broker = has("broker");
    config_.is_controller = has("controller");
    if (!config_.is_broker && !config_.is_controller) {
      fault_at("process.roles", fmt::format("process.roles: a node must be a broker, a controller or both; "
                                            "`millrace {} --config FILE` runs a service alone",
                                            roles.empty() ? "ROLE" : roles.front()));
    }
    for (const ServiceRole& role : kServiceRoles) {
      if (has(role.name)) {
        config_.service_roles.push_back(&role);
      } else if (config_.services.contains(role.name)) {
        note(TraceLevel::warn, fmt::format("{0}.* keys are set, but process.roles lacks {0}", role.name));
      }
    }
  }

  void derive_authorizer() {
    Result<security::AuthorizerConfig> parsed = security::parse_authorizer_config(
        config_.value("authorizer.class.name").text.value_or(""),
        config_.value("super.users").text.value_or(""), config_.flag("allow.everyone.if.no.acl.found"));
    if (!parsed.ok()) {
      const std::string& message = parsed.error().message;  // begins with the key
      return fault_at(message.substr(0, message.find(':')), message);
    }
    config_.authorizer = std::move(*parsed);
  }

  void derive_quorum() {
    constexpr std::string_view kVoters = "controller.quorum.voters";
    for (const std::string& item : config_.list(kVoters)) {
      const size_t at = item.find('@');
      const Result<int64_t> id = meta::parse_config_int(item.substr(0, at));
      Result<HostPort> address = at == std::string::npos
                                     ? Result<HostPort>(ErrorCode::invalid_config)
                                     : parse_host_port(std::string_view(item).substr(at + 1));
      if (!id.ok() || *id < 0 || *id > INT32_MAX || !address.ok()) {
        fault_at(kVoters, fmt::format("{}: {} is not of the form id@host:port", kVoters, item));
        continue;
      }
      const BrokerId voter(static_cast<int32_t>(*id));
      if (std::ranges::any_of(config_.voters, [&](const QuorumVoter& v) { return v.id == voter; })) {
        fault_at(kVoters, fmt::format("{}: the id {} appears twice", kVoters, voter.v));
        continue;
      }
      config_.voters.push_back({voter, std::move(*address)});
    }
    constexpr std::string_view kBootstrap = "controller.quorum.bootstrap.servers";
    for (const std::string& item : config_.list(kBootstrap)) {
      Result<HostPort> address = parse_host_port(item);
      if (address.ok()) {
        config_.bootstrap_controllers.push_back(std::move(*address));
      } else {
        fault_at(kBootstrap, fmt::format("{}: {}", kBootstrap, address.error().message));
      }
    }
    const bool listed =
        std::ranges::any_of(config_.voters, [&](const QuorumVoter& v) { return v.id == config_.node_id; });
    if (config_.is_controller && !config_.voters.empty() && !listed) {
      fault_at(kVoters, fmt::format("{}: this controller's node.id {} is not among the voters", kVoters,
                                    config_.node_id.v));
    }
  }

  void derive_listeners() {
    constexpr std::string_view kMap = "listener.security.protocol.map";
    const auto protocols = parse_protocol_map(config_.text(kMap));
    if (!protocols.ok()) return fault_at(kMap, protocols.error().message);
    const auto addresses = parse_listeners("listeners", config_.text("listeners"));
    if (!addresses.ok()) return fault_at("listeners", addresses.error().message);
    std::vector<std::string> controller_names = config_.list("controller.listener.names");
    for (std::string& name : controller_names) name = upper_case(name);

    const bool defaulted = config_.value("listeners").source == ConfigSource::default_value;
    for (const ListenerAddress& a : *addresses) {
      const bool controller = std::ranges::contains(controller_names, a.name);
      if (defaulted && !config_.is_broker) continue;
      Listener listener{a.name, a.address, SecurityProtocol::plaintext, a.address};
      if (is_wildcard(listener.advertised.host)) listener.advertised.host.clear();
      if (const auto p = protocols->find(a.name); p != protocols->end()) {
        listener.protocol = p->second;
      } else if (!controller || config_.value(kMap).source != ConfigSource::default_value) {
        fault_at("listeners",
                 fmt::format("listeners: {} has no protocol; add {}:PLAINTEXT to {}", a.name, a.name, kMap));
        continue;
      }
      (controller ? config_.controller_listeners : config_.listeners).push_back(std::move(listener));
    }
    if (!errors_.empty()) return;
    advertise();
    judge_listeners();
    judge_node_principal();
    secure_listeners(config_, security_);
    check_sasl_settings(config_, security_);
    if (const ConfigValue& users = config_.value("bootstrap.users.file"); users.text)
      check_secret_file(*users.text, users.source, security_);
  }

  void advertise() {
    constexpr std::string_view kKey = "advertised.listeners";
    const std::optional<std::string>& text = config_.value(kKey).text;
    if (!text) return;
    const auto advertised = parse_listeners(kKey, *text);
    if (!advertised.ok()) return fault_at(kKey, advertised.error().message);
    for (const ListenerAddress& a : *advertised) {
      Listener* listener = find_listener(config_.listeners, a.name);
      if (listener == nullptr) listener = find_listener(config_.controller_listeners, a.name);
      if (listener == nullptr && config_.value(kKey).source < config_.value("listeners").source) {
        // A container image's file advertises its own listeners. A user who overrides `listeners` need not
        // override this key as well.
        note(TraceLevel::warn, fmt::format("{}: {} names {}, which is not in listeners",
                                           config_.value(kKey).origin, kKey, a.name));
        continue;
      }
      if (listener == nullptr) {
        fault_at(kKey, fmt::format("{}: no listener is called {}", kKey, a.name));
      } else if (a.address.host == "0.0.0.0" || a.address.host == "::") {
        fault_at(kKey, fmt::format("{}: no client can connect to {}; name an address of this machine", kKey,
                                   a.address.host));
      } else {
        listener->advertised = a.address;
      }
    }
  }

  // Nodes are anonymous on a plain controller listener, and a node serves only super users there.
  void judge_node_principal() {
    constexpr std::string_view kAnonymous = "User:ANONYMOUS";
    if (!config_.authorizer.enabled || config_.authorizer.is_super_user(kAnonymous)) return;
    if (config_.controller_listeners.empty() ||
        config_.controller_listeners.front().protocol != SecurityProtocol::plaintext)
      return;
    const bool others =
        config_.voters.empty()
            ? !std::ranges::all_of(
                  config_.bootstrap_controllers,
                  [this](const HostPort& at) { return config_.is_own_controller_address(at); })
            : std::ranges::any_of(config_.voters,
                                  [this](const QuorumVoter& v) { return v.id != config_.node_id; });
    if (!others) return;
    fault_at("super.users",
             fmt::format(
                 "super.users: the nodes would refuse each other, because they are {0} on the listener {1}; "
                 "add {0} to super.users, or let the nodes log in on that listener by TLS or SASL",
                 kAnonymous, config_.controller_listeners.front().name));
  }

  void judge_listeners() {
    if (config_.is_broker && config_.listeners.empty()) {
      fault_at("listeners", "listeners: a broker needs a listener that is not in controller.listener.names");
    }
    if (!config_.is_broker && !config_.listeners.empty()) {
      fault_at("listeners",
               fmt::format(
                   "listeners: {} is not a controller listener, but this node does not have the broker role",
                   config_.listeners.front().name));
    }
    const bool cluster = config_.voters.size() > 1;
    if (config_.is_controller && config_.controller_listeners.empty() && (cluster || !config_.is_broker)) {
      fault_at("controller.listener.names",
               "controller.listener.names: a controller of a cluster needs a listener of its own");
    }
    if (!config_.is_controller && config_.controller_listeners.empty()) {
      fault_at("controller.listener.names",
               "controller.listener.names: a node with only the broker role also needs a controller "
               "listener, because other nodes connect to it");
    }
    const bool distant =
        std::ranges::any_of(config_.voters,
                            [](const QuorumVoter& v) { return !is_loopback(v.address.host); }) ||
        std::ranges::any_of(config_.bootstrap_controllers,
                            [](const HostPort& a) { return !is_loopback(a.host); });
    for (const Listener& l : config_.controller_listeners) {
      if (!distant || !is_loopback(l.advertised.host)) continue;
      note(TraceLevel::warn,
           fmt::format("listener {} ({}) cannot be reached by the other nodes of the cluster; give it an "
                       "address of this machine, or an empty host for all addresses",
                       l.name, l.advertised.to_string()));
    }
    const std::optional<std::string>& inter_broker = config_.value("inter.broker.listener.name").text;
    if (inter_broker && !inter_broker->empty() &&
        find_listener(config_.listeners, upper_case(*inter_broker)) == nullptr && config_.is_broker) {
      fault_at("inter.broker.listener.name",
               fmt::format("inter.broker.listener.name: no client listener is called {}", *inter_broker));
    }
    for (const auto& [name, origin] : listener_keys_) {
      if (name != kAdminListenerName && find_listener(config_.listeners, name) == nullptr &&
          find_listener(config_.controller_listeners, name) == nullptr) {
        note(TraceLevel::warn,
             fmt::format("{}: no listener is called {}; the key has no effect", origin, name));
      }
    }
  }

  void derive_directories() {
    const std::string_view key =
        config_.value("log.dirs").source == ConfigSource::default_value ? "log.dir" : "log.dirs";
    for (const std::string& directory : config_.list("log.dirs")) {
      if (directory.empty() || std::ranges::contains(config_.log_dirs, directory)) {
        fault_at(key, fmt::format("{}: '{}' is empty or appears twice", key, directory));
        continue;
      }
      config_.log_dirs.push_back(directory);
    }
    if (config_.log_dirs.empty()) {
      fault_at(key, fmt::format("{}: at least one data directory is needed", key));
      return;
    }
    const std::optional<std::string>& metadata = config_.value("metadata.log.dir").text;
    if (metadata && !metadata->empty() && *metadata != config_.log_dirs.front())
      fault_at("metadata.log.dir", "metadata.log.dir: the metadata log must be in the first of log.dirs");
  }

  const ConfigInputs* inputs_ = nullptr;
  ServerConfig config_;
  SecurityFindings security_;
  std::map<std::string, std::string>
      peer_variables_;  // by key of listeners: another image's variable that has set it
  std::vector<std::string> errors_;
  std::vector<std::string> ignored_;
  std::string aiven_bucket_, aiven_prefix_;
  std::vector<std::pair<std::string, std::string>> listener_keys_;  // listener, origin
};

Result<ServerConfig> load_config(const ConfigInputs& inputs) {
  return ConfigLoader().load(inputs);
}

}  // namespace millrace::server
