#include "platform/rest/proxy_config.h"

#include "support/catch.h"

namespace millrace::rest {

TEST_CASE("callers get the proxy's rights only with client.login.shared") {
  using Values = service::Settings::Values;
  const Values own_login = {{"client.security.protocol", "SASL_PLAINTEXT"},
                            {"client.sasl.mechanism", "PLAIN"},
                            {"client.sasl.username", "proxy"},
                            {"client.sasl.password", "secret"}};
  for (Values values :
       {own_login, Values{{"client.security.protocol", "SSL"}, {"client.ssl.keystore.location", "proxy.pem"}},
        Values{{"authentication.method", "BASIC"}},
        Values{{"schema.registry.basic.auth.user.info", "proxy:secret"}},
        Values{{"schema.registry.url", "http://proxy:secret@localhost:8081"}}}) {
    CAPTURE(values.begin()->first);
    CHECK(proxy_config_of(service::Settings(values)).code() == ErrorCode::invalid_config);
    values["client.login.shared"] = "true";
    const auto shared = proxy_config_of(service::Settings(values));
    REQUIRE(shared.ok());
    CHECK(!shared->forwards_logins);
  }
  Values both = own_login;
  both["authentication.method"] = "BASIC";
  CHECK(proxy_config_of(service::Settings(both))->forwards_logins);
}

}  // namespace millrace::rest
