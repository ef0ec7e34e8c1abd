#include "server/config/image_variables.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/text.h"

namespace millrace::server {
namespace {

using NamePair = std::pair<std::string_view, std::string_view>;

constexpr NamePair kSecretFileKeys[] = {
    {"KAFKA_SSL_KEYSTORE_FILENAME", "ssl.keystore.location"},
    {"KAFKA_SSL_KEYSTORE_CREDENTIALS", "ssl.keystore.password"},
    {"KAFKA_SSL_KEY_CREDENTIALS", "ssl.key.password"},
    {"KAFKA_SSL_TRUSTSTORE_FILENAME", "ssl.truststore.location"},
    {"KAFKA_SSL_TRUSTSTORE_CREDENTIALS", "ssl.truststore.password"},
};
constexpr NamePair kLog4jLevels[] = {{"TRACE", "debug"}, {"DEBUG", "debug"}, {"INFO", "info"},
                                     {"WARN", "warn"},   {"ERROR", "error"}, {"FATAL", "error"},
                                     {"OFF", "off"}};
/// Debezium's image of Connect has these without the prefix CONNECT_.
constexpr std::string_view kDebeziumVariables[] = {
    "BOOTSTRAP_SERVERS",    "GROUP_ID",      "CONFIG_STORAGE_TOPIC", "OFFSET_STORAGE_TOPIC",
    "STATUS_STORAGE_TOPIC", "KEY_CONVERTER", "VALUE_CONVERTER",      "OFFSET_FLUSH_INTERVAL_MS"};
constexpr uint16_t kFirstImpliedPort = 9093;

/// Empty if the variable is not set.
std::string value_of_variable(const ConfigInputs& inputs, std::string_view variable) {
  for (const auto& [name, value] : inputs.environment) {
    if (name == variable) return value;
  }
  return {};
}

bool is_for_debezium(const ConfigInputs& inputs) {
  return !value_of_variable(inputs, "BOOTSTRAP_SERVERS").empty() &&
         !value_of_variable(inputs, "CONFIG_STORAGE_TOPIC").empty();
}

// A Kafka node with only the broker role has no controller listener. Millrace replicates through that listener.
void add_controller_listener(const ConfigInputs& inputs, std::vector<ListenerAddress>& listeners) {
  std::string name = value_of_variable(inputs, "KAFKA_CONTROLLER_LISTENER_NAMES");
  name = upper_case(name.substr(0, name.find(',')));
  if (name.empty() || std::ranges::any_of(listeners, [&](const auto& l) { return l.name == name; })) return;
  uint16_t port = kFirstImpliedPort;
  while (std::ranges::any_of(listeners, [&](const auto& l) { return l.address.port == port; })) ++port;
  listeners.push_back({name, {"", port}});
}

// Without KAFKA_LISTENERS, the images bind the advertised ports on every address.
std::optional<ImpliedSetting> implied_listeners(const ConfigInputs& inputs) {
  const bool given = !value_of_variable(inputs, "KAFKA_LISTENERS").empty();
  const char* variable = given ? "KAFKA_LISTENERS" : "KAFKA_ADVERTISED_LISTENERS";
  auto listeners = parse_listeners("advertised.listeners", value_of_variable(inputs, variable));
  if (!listeners.ok() || listeners->empty()) return std::nullopt;  // the loader reports a wrong value
  if (value_of_variable(inputs, "KAFKA_PROCESS_ROLES") == "broker")
    add_controller_listener(inputs, *listeners);
  std::vector<std::string> items;
  for (ListenerAddress& l : *listeners) {
    if (!given) l.address.host.clear();
    items.push_back(l.name + "://" + l.address.to_string());
  }
  return ImpliedSetting{"listeners", fmt::format("{}", fmt::join(items, ",")), variable};
}

void add_log_level(const ConfigInputs& inputs, std::string_view prefix,
                   std::vector<ImpliedSetting>& settings) {
  const std::string variable = fmt::format("{}LOG4J_ROOT_LOGLEVEL", prefix);
  for (const auto& [theirs, ours] : kLog4jLevels) {
    if (value_of_variable(inputs, variable) == theirs)
      settings.push_back({"log.level", std::string(ours), variable});
  }
}

void note_older_variables(const ConfigInputs& inputs, std::vector<ConfigNote>& notes) {
  if (!value_of_variable(inputs, "KAFKA_BROKER_ID").empty())
    notes.push_back({TraceLevel::info, "KAFKA_BROKER_ID is the older name of KAFKA_NODE_ID"});
  if (!value_of_variable(inputs, "KAFKA_ZOOKEEPER_CONNECT").empty()) {
    notes.push_back({TraceLevel::warn,
                     "KAFKA_ZOOKEEPER_CONNECT is ignored: Millrace needs no ZooKeeper. Several brokers form "
                     "one cluster only with KAFKA_CONTROLLER_QUORUM_VOTERS"});
  }
}

}  // namespace

bool names_secret_file(std::string_view variable) {
  return std::any_of(std::begin(kSecretFileKeys), std::end(kSecretFileKeys),
                     [&](const NamePair& p) { return p.first == variable; });
}

std::vector<ImpliedSetting> implied_settings(const ConfigInputs& inputs, std::vector<ConfigNote>& notes) {
  std::vector<ImpliedSetting> settings;
  for (const auto& [variable, key] : kSecretFileKeys) {
    const std::string file = value_of_variable(inputs, variable);
    if (file.empty()) continue;
    const std::string path = "/etc/kafka/secrets/" + file;
    settings.push_back({std::string(key), key.ends_with(".password") ? "${file:" + path + "}" : path,
                        std::string(variable)});
  }
  constexpr std::string_view kJaasOption = "-Djava.security.auth.login.config=";
  const std::string java_options = value_of_variable(inputs, "KAFKA_OPTS");
  if (const size_t at = java_options.find(kJaasOption); at != std::string::npos) {
    const std::string rest = java_options.substr(at + kJaasOption.size());
    settings.push_back({"sasl.jaas.file", rest.substr(0, rest.find_first_of(" \t\n\"")), "KAFKA_OPTS"});
  }
  add_log_level(inputs, "KAFKA_", settings);
  if (!value_of_variable(inputs, "MILLRACE_IMAGE").empty()) {
    if (auto listeners = implied_listeners(inputs)) settings.push_back(std::move(*listeners));
  }
  note_older_variables(inputs, notes);
  return settings;
}

std::vector<ImpliedSetting> implied_service_settings(const ConfigInputs& inputs) {
  const ServiceRole& role = *inputs.service;
  std::vector<ImpliedSetting> settings;
  add_log_level(inputs, role.variable_prefix, settings);
  if (value_of_variable(inputs, "MILLRACE_IMAGE").empty()) return settings;
  const auto open_with = [&](const std::string& variable, const char* key, uint16_t port) {
    if (!value_of_variable(inputs, variable).empty())
      settings.push_back({key, fmt::format("http://0.0.0.0:{}", port), variable});
  };
  for (const std::string_view name : {"HOST_NAME", "REST_ADVERTISED_HOST_NAME"})
    open_with(fmt::format("{}{}", role.variable_prefix, name), "listeners", role.port);
  if (role.name == "console") open_with(std::string(role.bootstrap_variable), "listeners", role.port);
  if (role.name == "sql")
    open_with("KSQL_CONNECT_REST_ADVERTISED_HOST_NAME", "connect.listeners", connect::kDefaultPort);
  if (role.name != "connect" || !is_for_debezium(inputs)) return settings;
  open_with("CONFIG_STORAGE_TOPIC", "listeners", role.port);
  for (const std::string_view variable : kDebeziumVariables) {
    if (std::string value = value_of_variable(inputs, variable); !value.empty())
      settings.push_back({*property_of_variable(variable, ""), std::move(value), std::string(variable)});
  }
  return settings;
}

const ServiceRole* implied_service(const ConfigInputs& inputs) {
  const auto is_set = [&inputs](std::string_view name) { return !value_of_variable(inputs, name).empty(); };
  if (!is_set("MILLRACE_IMAGE")) return nullptr;
  for (const std::string key : {"PROCESS_ROLES", "LISTENERS", "ADVERTISED_LISTENERS"}) {
    if (is_set("KAFKA_" + key) || is_set("MILLRACE_" + key)) return nullptr;
  }
  if (inputs.file_text.contains("process.roles")) return nullptr;
  for (const ServiceRole& role : kServiceRoles) {
    if (is_set(role.bootstrap_variable) || (role.name == "connect" && is_for_debezium(inputs))) return &role;
  }
  // Old registries found the brokers through ZooKeeper.
  const ServiceRole& registry = kServiceRoles[0];
  for (const auto& [name, value] : inputs.environment) {
    if (name.starts_with(registry.variable_prefix) && property_of_variable(name, registry.variable_prefix))
      return &registry;
  }
  return nullptr;
}

}  // namespace millrace::server
