#include "client/client_properties.h"

#include "support/catch.h"

namespace millrace::client {
namespace {

Result<ClientProperties> client_properties_of(std::string_view text) {
  return parse_client_properties(text, {[](const std::string& path) { return "content of " + path + "\n"; },
                                        [](const std::string&) { return std::nullopt; }});
}

TEST_CASE("client properties mean the same with Java's and librdkafka's keys") {
  for (const char* text :
       {"bootstrap.servers=a:1\nsecurity.protocol=SASL_SSL \nsasl.mechanism=PLAIN\nacks=all\n"
        "ssl.truststore.certificates=CA\nsasl.jaas.config=PlainLoginModule required \\\n"
        "  username=\"ann\" password=\"${file:/p}\";",
        "metadata.broker.list=a:1\nsecurity.protocol=sasl_ssl\nsasl.mechanisms=PLAIN\n"
        "ssl.ca.pem=CA\nsasl.username=ann\nsasl.password=${file:/p}"}) {
    const auto properties = client_properties_of(text);
    REQUIRE((properties.ok() && properties->tls && properties->login));
    CHECK(properties->bootstrap == "a:1");
    CHECK(properties->tls->trusted_pem == "CA");
    CHECK(properties->login->mechanism == security::SaslMechanism::plain);
    CHECK(properties->login->user == "ann");
    CHECK(properties->login->password == "content of /p");
  }
}

TEST_CASE("a token file is read for each login") {
  std::string content = "first\n";
  const auto properties = parse_client_properties(
      "security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=file:/t",
      {[&content](const std::string&) { return content; }, [](const std::string&) { return std::nullopt; }});
  REQUIRE(properties.ok());
  CHECK(*properties->login->bearer_token() == "first");
  content = "";
  CHECK(properties->login->bearer_token().code() == ErrorCode::timed_out);
  content = "second";
  CHECK(*properties->login->bearer_token() == "second");
}

TEST_CASE("client properties never fall back to plain text") {
  CHECK(!client_properties_of("")->tls);
  CHECK(!client_properties_of("security.protocol=PLAINTEXT\nssl.ca.location=x")->tls);
  for (const char* text :
       {"ssl.ca.location=x", "sasl.username=ann", "security.protocol=TLS", "security.protocol=${env:UNSET}"})
    CHECK(client_properties_of(text).code() == ErrorCode::invalid_config);
}

}  // namespace
}  // namespace millrace::client
