#include "platform/console/console_config.h"

#include "platform/console/user_slots.h"
#include "support/catch.h"

namespace millrace::console {

TEST_CASE("the secret of a client goes to no other provider, and with no other client") {
  service::Settings::Values keys{
      {"authentication.method", "BEARER"},        {"client.security.protocol", "SASL_PLAINTEXT"},
      {"oidc.issuer.url", "https://one.example"}, {"oidc.client.id", "console"},
      {"oidc.client.secret", "secret"},           {"clusters.b.oidc.client.id", "other"},
      {"clusters.c.oidc.client.id", "console"},   {"clusters.c.oidc.issuer.url", "https://two.example"}};
  for (const std::string name : {"a", "b", "c"}) {
    keys["clusters." + name + ".bootstrap.servers"] = "localhost:9092";
    keys["clusters." + name + ".client.security.protocol"] = "SASL_PLAINTEXT";
  }
  const auto clusters = console_configs_of(service::Settings(keys));
  REQUIRE(clusters.ok());
  std::vector<std::string> secrets;
  for (const ConsoleConfig& cluster : *clusters) secrets.push_back(cluster.oidc.client_secret);
  CHECK(secrets == std::vector<std::string>{"secret", "secret", "", ""});
}

TEST_CASE("a user leaves slots for the others") {
  UserSlots slots(12, 2);
  std::vector<std::shared_ptr<void>> taken;
  const auto take_all = [&](const std::string& user) {
    const size_t before = taken.size();
    while (auto slot = slots.take(user)) taken.push_back(std::move(slot));
    return taken.size() - before;
  };
  CHECK(take_all("ann") == 8);
  CHECK(take_all("bob") == 3);
  CHECK(take_all("cat") == 1);
  taken.clear();
  CHECK(take_all("") == 12);
}

}  // namespace millrace::console
