// The services that a process can run, beside a broker or alone, and the names in their configuration.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

namespace millrace::server {

struct ServiceRole {
  std::string_view name;  // in process.roles, as a command, and in front of its keys in a node's file
  std::string_view title;
  uint16_t port;
  std::string_view variable_prefix;     // in Confluent's container image
  std::string_view bootstrap_variable;  // which that image requires
  std::string_view client_prefix;       // of the keys with which it connects to brokers
  std::string_view health_path;         // fails with 5xx unless the service works
};

/// In the order of their start.
inline constexpr ServiceRole kServiceRoles[] = {
    {"registry", "schema registry", 8081, "SCHEMA_REGISTRY_", "SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS",
     "kafkastore.", "/config"},
    {"rest", "REST proxy", 8082, "KAFKA_REST_", "KAFKA_REST_BOOTSTRAP_SERVERS", "client.", "/brokers"},
    {"sql", "SQL server", 8088, "KSQL_", "KSQL_BOOTSTRAP_SERVERS", "", "/healthcheck"},
};

/// The keys of one service, without the name of its role.
using ServiceKeys = std::map<std::string, std::string, std::less<>>;

}  // namespace millrace::server
