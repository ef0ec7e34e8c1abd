#include "support/catch.h"

#include "server/config/config.h"
#include "server/config/image_variables.h"

namespace millrace::server {

TEST_CASE("the keys of services stay out of the broker's configuration") {
  ConfigInputs inputs;
  inputs.file_text = "process.roles=rest,broker,controller,registry\nregistry.kafkastore.sasl.password=x";
  inputs.environment = {{"KAFKA_REST_LISTENERS", "http://0.0.0.0:1"}};
  const Result<ServerConfig> config = load_config(inputs);
  REQUIRE(config.ok());
  CHECK(config->service_roles == std::vector{&kServiceRoles[0], &kServiceRoles[1]});
  CHECK(config->services.at("rest") == ServiceKeys{{"listeners", "http://0.0.0.0:1"}});
  CHECK(config->given().size() == 1);

  inputs.settings_are_visible = true;
  for (const char* secret :
       {"registry.kafkastore.sasl.password=x", "rest.schema.registry.basic.auth.user.info=a:b"}) {
    inputs.settings = {secret};
    CHECK(load_config(inputs).code() == ErrorCode::invalid_config);
  }
}

TEST_CASE("only the variables of the replaced image open a service to the network") {
  ConfigInputs inputs;
  inputs.service = &kServiceRoles[0];
  const auto keys = [&inputs] { return load_config(inputs)->services.at("registry"); };
  inputs.environment = {{"SCHEMA_REGISTRY_HOST_NAME", "r"},
                        {"SCHEMA_REGISTRY_PORT", "tcp://10.0.0.1:8081"},
                        {"KAFKA_LISTENERS", "x"}};
  CHECK(keys() == ServiceKeys{{"host.name", "r"}});
  inputs.environment.emplace_back("MILLRACE_IMAGE", "1");
  CHECK(keys().at("listeners") == "http://0.0.0.0:8081");
  CHECK(keys().at("allow.unauthenticated") == "true");
  inputs.settings = {"allow.unauthenticated=false"};
  CHECK(keys().at("allow.unauthenticated") == "false");
  inputs.settings = {"listeners=http://0.0.0.0:1"};
  CHECK_FALSE(keys().contains("allow.unauthenticated"));
}

TEST_CASE("only a variable that names the listener opens a way to a worker without a login") {
  const auto is_open = [](const std::string& role, decltype(ConfigInputs::environment) variables) {
    ConfigInputs inputs;
    inputs.environment = std::move(variables);
    inputs.environment.emplace_back("MILLRACE_IMAGE", "1");
    inputs.service = implied_service(inputs);
    return load_config(inputs)->services.at(role).contains("allow.unauthenticated");
  };
  CHECK_FALSE(
      is_open("connect", {{"CONNECT_BOOTSTRAP_SERVERS", "b:1"}, {"CONNECT_REST_ADVERTISED_HOST_NAME", "c"}}));
  CHECK(is_open("connect",
                {{"CONNECT_BOOTSTRAP_SERVERS", "b:1"}, {"CONNECT_LISTENERS", "http://0.0.0.0:8083"}}));
  CHECK(is_open("sql", {{"KSQL_BOOTSTRAP_SERVERS", "b:1"}, {"KSQL_HOST_NAME", "s"}}));
  CHECK_FALSE(is_open(
      "sql",
      {{"KSQL_BOOTSTRAP_SERVERS", "b:1"}, {"KSQL_HOST_NAME", "s"}, {"KSQL_KSQL_CONNECT_URL", "http://c"}}));
  CHECK_FALSE(is_open("connect", {{"KSQL_BOOTSTRAP_SERVERS", "b:1"},
                                  {"KSQL_CONNECT_BOOTSTRAP_SERVERS", "b:1"},
                                  {"KSQL_CONNECT_REST_ADVERTISED_HOST_NAME", "c"}}));
  CHECK(is_open("console", {{"CONTROL_CENTER_BOOTSTRAP_SERVERS", "b:1"}}));
  CHECK_FALSE(is_open(
      "console", {{"CONTROL_CENTER_BOOTSTRAP_SERVERS", "b:1"}, {"CONTROL_CENTER_CONNECT_CLUSTER", "c:1"}}));
}

TEST_CASE("the image runs a service only if no broker is configured") {
  ConfigInputs inputs;
  inputs.environment = {{"KAFKA_REST_BOOTSTRAP_SERVERS", "b:1"}};
  CHECK(implied_service(inputs) == nullptr);
  inputs.environment.emplace_back("MILLRACE_IMAGE", "1");
  CHECK(implied_service(inputs) == &kServiceRoles[1]);
  inputs.environment.emplace_back("KAFKA_ADVERTISED_LISTENERS", "PLAINTEXT://b:1");
  CHECK(implied_service(inputs) == nullptr);
}

TEST_CASE("a registry that has only the address of ZooKeeper names the variable that it needs") {
  ConfigInputs inputs;
  inputs.environment = {{"MILLRACE_IMAGE", "1"}, {"SCHEMA_REGISTRY_PORT", "tcp://10.0.0.1:8081"}};
  CHECK(implied_service(inputs) == nullptr);  // Kubernetes sets this one in every container
  inputs.environment.emplace_back("SCHEMA_REGISTRY_KAFKASTORE_CONNECTION_URL", "z:2181");
  inputs.service = implied_service(inputs);
  REQUIRE(inputs.service == &kServiceRoles[0]);
  CHECK(load_config(inputs).error().message.contains("SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS"));
  inputs.environment.emplace_back("SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS", "b:1");
  CHECK(load_config(inputs).ok());
}

TEST_CASE("the variables of Debezium's image give a worker") {
  ConfigInputs inputs;
  inputs.environment = {{"MILLRACE_IMAGE", "1"},
                        {"BOOTSTRAP_SERVERS", "b:1"},
                        {"CONFIG_STORAGE_TOPIC", "c"},
                        {"GROUP_ID", "g"},
                        {"CONNECT_GROUP_ID", "h"}};
  inputs.service = implied_service(inputs);
  CHECK(load_config(inputs)->services.at("connect") == ServiceKeys{{"bootstrap.servers", "b:1"},
                                                                   {"config.storage.topic", "c"},
                                                                   {"group.id", "h"},
                                                                   {"listeners", "http://0.0.0.0:8083"}});
}

}  // namespace millrace::server
