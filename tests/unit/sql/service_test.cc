#include "platform/sql/functions/registry.h"
#include "platform/sql/service/service_config.h"
#include "platform/sql/service/service_state.h"
#include "platform/sql/syntax/parser.h"
#include "support/catch.h"

namespace millrace::sql {
namespace {

std::string stored_command(int64_t sequence, const char* statement) {
  const auto no_topic = [](const std::string&) { return std::optional<TopicShape>(); };
  const auto any = prepare(parse_statement("CREATE TYPE t AS INT;").value(),
                           {Catalog(), FunctionRegistry(), {}, no_topic});
  return StoredCommand{.sequence = sequence, .nonce = statement, .command = {statement, any->command.facts}}
      .encode();
}

TEST_CASE("the first command of each sequence counts, and none after damage") {
  const FunctionRegistry functions;
  ServiceState state;
  state.fold(stored_command(0, "CREATE TYPE a AS INT;"), functions);
  state.fold(stored_command(0, "CREATE TYPE b AS INT;"), functions);
  CHECK_FALSE(state.fold("stray", functions));
  CHECK(state.damage.empty());
  CHECK(state.catalog.types.size() == 1);
  CHECK(state.catalog.types.contains("A"));

  const std::pair<std::string, std::string> cases[] = {{stored_command(2, "DROP TYPE a;"), "was deleted"},
                                                       {stored_command(1, "DROP TYPE b;"), "fails here"},
                                                       {R"({"millrace.command.version":2})", "Upgrade"}};
  for (const auto& [text, advice] : cases) {
    ServiceState damaged = state;
    damaged.fold(text, functions);
    damaged.fold(stored_command(1, "DROP TYPE a;"), functions);
    CHECK(damaged.damage.contains(advice));
    CHECK(damaged.sequence == 1);
  }
}

TEST_CASE("the server lends its login only if a key says so") {
  using Keys = service::Settings::Values;
  const Keys sasl{{"security.protocol", "SASL_PLAINTEXT"},
                  {"sasl.mechanism", "PLAIN"},
                  {"sasl.username", "u"},
                  {"sasl.password", "p"}};
  for (Keys keys :
       {sasl, Keys{{"authentication.method", "BASIC"}}, Keys{{"ksql.connect.url", "http://u:p@h"}},
        Keys{{"ksql.schema.registry.basic.auth.user.info", "u:p"}}}) {
    CHECK(service_config_of(service::Settings(keys)).code() == ErrorCode::invalid_config);
    keys["client.login.shared"] = "true";
    CHECK(service_config_of(service::Settings(keys)).ok());
  }
}

}  // namespace
}  // namespace millrace::sql
