// Signed tokens are tested in tests/e2e/security/test_authentication.py, where another program signs them.
#include "security/sasl/jaas.h"
#include "security/sasl/sasl_client.h"
#include "support/catch.h"
#include "support/listed_credentials.h"

namespace millrace::security {
namespace {

using namespace std::string_literals;

// RFC 7677, section 3.
const std::string kRfcClientNonce = "rOprNGfwEbeRWgbNEkqO";
const std::string kRfcServerNonce = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
const std::string kRfcNonce = kRfcClientNonce + kRfcServerNonce;
const std::string kRfcClientFirst = "n,,n=user,r=" + kRfcClientNonce;
const std::string kRfcServerFirst = "r=" + kRfcNonce + ",s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
const std::string kRfcClientFinal =
    "c=biws,r=" + kRfcNonce + ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
const std::string kRfcServerFinal = "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=";

struct SaslRig {
  test::ListedCredentials credentials;
  MechanismConfig config{.mechanism = SaslMechanism::scram_sha_256};
  int64_t wall_ms = 0;

  /// The outcome of the last message of a new exchange.
  SaslStep after(const std::vector<std::string>& messages) const {
    SaslServer server(config, credentials, kRfcServerNonce);
    SaslStep last;
    for (const std::string& message : messages) last = server.step(message, wall_ms);
    return last.kind == SaslStep::Kind::slow ? last.finish() : last;
  }
  bool refuses(const std::vector<std::string>& messages) const {
    return after(messages).kind == SaslStep::Kind::failure;
  }
  /// Empty if the login fails.
  std::optional<Principal> log_in(LoginConfig login) {
    config.mechanism = login.mechanism;
    const auto shared = test::login_of(std::move(login));
    SaslClient client(*shared);
    for (std::vector<std::string> sent{*client.first()};;) {
      const SaslStep step = after(sent);
      if (step.kind == SaslStep::Kind::failure) return std::nullopt;
      const std::optional<std::string> next = *client.next(step.message);
      if (!next) return step.principal;
      sent.push_back(*next);
    }
  }
  /// Adds the right proof, so that only the other fields can be the reason for a refusal.
  std::string proven(const std::string& start) const {
    const ScramCredential stored = *credentials.scram("user", ScramMechanism::sha256);
    const Bytes key =
        hmac(Hash::sha256, pbkdf2(Hash::sha256, "pencil", stored.salt, 4096), as_bytes("Client Key"));
    const std::string all = kRfcClientFirst.substr(3) + "," + kRfcServerFirst + "," + start;
    return start + ",p=" + to_base64(xor_client_signature(Hash::sha256, stored, all, key));
  }
};

TEST_CASE("sasl: base64 has the vectors of RFC 4648 and one form for each value") {
  size_t size = 0;
  for (const std::string text : {"", "Zg==", "Zm8=", "Zm9v", "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy"}) {
    const Bytes bytes = to_bytes(std::string_view("foobar", size++));
    CHECK(to_base64(bytes) == text);
    CHECK(from_base64(text) == bytes);
  }
  CHECK(to_base64(Bytes{0xfb, 0xff}, Base64::url) == "-_8");
  for (const char* text : {"Zg", "Zh==", "Z===", "====", "Zg==Zg==", "Zm9 ", "-_8="})
    CHECK_FALSE(from_base64(text));
}

TEST_CASE_METHOD(SaslRig, "sasl: both sides repeat the exchange of RFC 7677") {
  CHECK(after({kRfcClientFirst}).message == kRfcServerFirst);
  const SaslStep last = after({kRfcClientFirst, kRfcClientFinal});
  CHECK(last.message == kRfcServerFinal);
  CHECK(last.principal.text == "User:user");

  const auto login = test::login_of({SaslMechanism::scram_sha_256, "user", "pencil"});
  SaslClient client(*login, kRfcClientNonce);
  CHECK(*client.first() == kRfcClientFirst);
  CHECK(*client.next(kRfcServerFirst) == kRfcClientFinal);
  CHECK_FALSE(client.next("").ok());
  CHECK_FALSE(client.next("v=7" + kRfcServerFinal.substr(3)).ok());
  CHECK_FALSE(client.next(kRfcServerFinal)->has_value());
}

TEST_CASE("sasl: the client refuses a weak or foreign challenge") {
  const auto login = test::login_of({SaslMechanism::scram_sha_256, "user", "pencil"});
  CHECK(SaslClient(*login, "a").next("r=ab,s=AAAA,i=4096").ok());
  for (const char* challenge : {"", "r=a,s=AAAA,i=4096", "r=xb,s=AAAA,i=4096", "r=ab,s=,i=4096",
                                "r=ab,s=AAAA,i=4095", "r=ab,s=AAAA,i=16385"})
    CHECK_FALSE(SaslClient(*login, "a").next(challenge).ok());
}

TEST_CASE_METHOD(SaslRig, "sasl: SCRAM checks every field") {
  for (const char* first :
       {"", "p=tls-unique,,n=user,r=a", "n,a=other,n=user,r=a", "n,,m=x,n=user,r=a", "n,,n=,r=a",
        "n,,n=a=b,r=a", "n,,n=a\nb,r=a", "n,,n=\xff,r=a", "n,,n=user,r=", "n,,n=user"})
    CHECK(refuses({first}));
  CHECK(refuses({kRfcClientFirst + std::string(4096, 'a')}));
  CHECK_FALSE(refuses({"y,a=user,n=user,r=a,x=y"}));

  CHECK(proven("c=biws,r=" + kRfcNonce) == kRfcClientFinal);
  CHECK_FALSE(refuses({kRfcClientFirst, proven("c=biws,r=" + kRfcClientNonce + kRfcNonce)}));
  for (const std::string& nonce : {""s, kRfcClientNonce, kRfcNonce + "x", "x" + kRfcNonce})
    CHECK(after({kRfcClientFirst, proven("c=biws,r=" + nonce)}).reason == "wrong nonce");
  CHECK(refuses({kRfcClientFirst, proven("c=eSws,r=" + kRfcNonce)}));
  CHECK(refuses({kRfcClientFirst, "c=biws,r=" + kRfcNonce + ",p="}));
  CHECK(refuses({kRfcClientFirst, "wrong", kRfcClientFinal}));
}

TEST_CASE_METHOD(SaslRig, "sasl: a user that is deleted during the exchange is refused") {
  SaslServer server(config, credentials, kRfcServerNonce);
  REQUIRE(server.step(kRfcClientFirst, 0).message == kRfcServerFirst);
  credentials.users.clear();
  CHECK(server.step(kRfcClientFinal, 0).kind == SaslStep::Kind::failure);
}

TEST_CASE_METHOD(SaslRig, "sasl: storing the same password again does not break a running exchange") {
  SaslServer server(config, credentials, kRfcServerNonce);
  REQUIRE(server.step(kRfcClientFirst, 0).message == kRfcServerFirst);
  credentials.users[{"user", ScramMechanism::sha256}] =
      credential_of_password(ScramMechanism::sha256, "pencil", Bytes(16, 7), kScramIterationsMin);
  SECTION("within seconds") {
    CHECK(server.step(kRfcClientFinal, 0).kind == SaslStep::Kind::success);
  }
  SECTION("but the old credential expires") {
    CHECK(server.step(kRfcClientFinal, 60'000).kind == SaslStep::Kind::failure);
  }
}

TEST_CASE_METHOD(SaslRig, "sasl: an unknown user gets a stable challenge of its own") {
  const SaslStep step = after({"n,,n=ann,r=a"});
  CHECK(step.kind == SaslStep::Kind::challenge);
  CHECK(step.message == after({"n,,n=ann,r=a"}).message);
  CHECK(step.message != after({"n,,n=bob,r=a"}).message);
  CHECK_FALSE(after({"n,,n=ann,r=a,tokenauth=true"})
                  .message.starts_with(step.message.substr(0, step.message.rfind(','))));
}

TEST_CASE_METHOD(SaslRig, "sasl: passwords") {
  const auto mechanism =
      GENERATE(SaslMechanism::plain, SaslMechanism::scram_sha_256, SaslMechanism::scram_sha_512);
  CHECK(log_in({mechanism, "user", "pencil"}) == Principal::user("user"));
  CHECK_FALSE(log_in({mechanism, "user", "pen"}));
  CHECK_FALSE(log_in({mechanism, "ann", "pencil"}));
  credentials.users[{"a=b,c", ScramMechanism::sha512}] = *credentials.scram("user", ScramMechanism::sha512);
  CHECK(log_in({mechanism, "a=b,c", "pencil"}).has_value() == (mechanism != SaslMechanism::scram_sha_256));
}

TEST_CASE_METHOD(SaslRig, "sasl: PLAIN with the examples of RFC 4616") {
  config = {.plain_users = {{"tim", "tanstaaftanstaaf"}, {"Kurt", "xipj3plmq"}}};
  CHECK(after({"\0tim\0tanstaaftanstaaf"s}).principal.text == "User:tim");
  CHECK(after({"Kurt\0Kurt\0xipj3plmq"s}).principal.text == "User:Kurt");
  for (const std::string& message :
       {"Ursel\0Kurt\0xipj3plmq"s, "\0tim\0tanstaaf"s, "\0tim\0"s, "\0user\0pencil\0"s, ""s})
    CHECK(refuses({message}));
}

TEST_CASE_METHOD(SaslRig, "sasl: a delegation token logs in as its owner until it expires") {
  const auto mechanism = SaslMechanism::scram_sha_512;
  CHECK(log_in({mechanism, "id", "bWFj", true}) == Principal{"User:owner", true});
  CHECK_FALSE(log_in({mechanism, "id", "bWFk", true}));
  CHECK_FALSE(log_in({mechanism, "id", "bWFj", false}));
  CHECK_FALSE(log_in({mechanism, "user", "pencil", true}));
  wall_ms = credentials.only_token.expiry_ms;
  CHECK_FALSE(log_in({mechanism, "id", "bWFj", true}));
}

TEST_CASE_METHOD(SaslRig, "sasl: the message of OAUTHBEARER") {
  config.verify_token = [](std::string_view token, int64_t) { return JwtClaims{std::string(token), 7}; };
  CHECK(log_in({.mechanism = SaslMechanism::oauthbearer, .bearer_token = [] { return "ann"s; }}) ==
        Principal::user("ann"));
  CHECK(after({"n,a=ann,\1host=example.com\1auth=bearer ann\1x=y\1\1"}).expiry_ms == 7);
  for (const char* message : {"n,a=bob,\1auth=Bearer ann\1\1", "n,,\1auth=Digest ann\1\1",
                              "n,,\1auth=Bearer ann", "n,,\1x=y\1\1", "\1"})
    CHECK(refuses({message}));
}

TEST_CASE("sasl: a client sends the OAuth extensions of Java's and of librdkafka's settings") {
  const std::map<std::string, std::string, std::less<>> settings{
      {"sasl.mechanism", "OAUTHBEARER"},
      {"sasl.jaas.config", "a.Module required extension_cluster=\"east\";"},
      {"sasl.oauthbearer.extensions", "pool=a,zone=b"},
      {"sasl.oauthbearer.token", "ann"}};
  const auto login = test::login_of(*parse_login_config([&](std::string_view key) {
    const auto found = settings.find(key);
    return found == settings.end() ? "" : found->second;
  }));
  CHECK(*SaslClient(*login).first() == "n,,\1auth=Bearer ann\1cluster=east\1pool=a\1zone=b\1\1");
}

TEST_CASE_METHOD(SaslRig, "sasl: the text form of a credential") {
  const auto stored = std::pair(ScramMechanism::sha512, *credentials.scram("user", ScramMechanism::sha512));
  CHECK(parse_scram_credential(format_scram_credential(stored.first, stored.second)) == stored);
  CHECK_FALSE(parse_scram_credential(format_scram_credential(ScramMechanism::sha256, stored.second)));
}

TEST_CASE("sasl: JAAS") {
  const JaasOptions expected{{"a", "x\";//"}, {"user_b-c", "y"}, {"d", "true"}};
  CHECK(*parse_jaas("a.Module required a=\"x\\\";//\" /* ; */ user_b-c = 'y' // ;\n d=true;") == expected);
  for (const char* text :
       {"M;", "M required a=\"secret", "M required secret;", "M required a=secret", "M required; secret"})
    CHECK(!parse_jaas(text).error().message.contains("secret"));
  const char* file =
      "Client { x.Plain required a=1; };\nServer {\n x.Scram required a=2;\n x.Plain required a=3; };";
  CHECK(parse_jaas_file(file, "Server", "Plain")->value().at("a") == "3");
  CHECK(parse_jaas_file(file, "Client", "Scram")->value().empty());
  CHECK_FALSE(parse_jaas_file(file, "Other", "Plain")->has_value());
}

}  // namespace
}  // namespace millrace::security
