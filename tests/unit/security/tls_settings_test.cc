// The parts of the TLS configuration that are only text: mapping rules, ssl.* keys, references to secrets.
#include <map>

#include "security/principal_mapping.h"
#include "security/secret_references.h"
#include "security/tls_config.h"
#include "support/catch.h"

namespace millrace::security {

TEST_CASE("the first mapping rule that matches the whole subject gives the name", "[tls]") {
  const auto name = [](std::string_view rules, const std::string& subject) {
    return PrincipalMapping::parse(rules)->name_of(subject).value_or("none");
  };
  const std::string rules = "RULE:^CN=(.*?),OU=apps.*$/$1/L ,\n RULE:CN=([a-z]{1,3}),O=(.*?)/$1@$2/U";
  CHECK(name(rules, "CN=Till,OU=apps,O=shop") == "till");
  CHECK(name(rules, "CN=ann,O=shop") == "ANN@SHOP");
  CHECK(name(rules, "OU=x,CN=ann,O=shop") == "none");
  CHECK(name(rules + ",DEFAULT", "CN=other") == "CN=other");
  CHECK(name("", "CN=a") == "CN=a");
  CHECK(name(R"(RULE:CN=a\/(.)/\/\$1\\$1$2/)", "CN=a/b") == R"(/$1\b$2)");
  CHECK(name("RULE:CN=a|CN=b/x/", "CN=ab") == "none");
  CHECK(name("RULE:CN=(.*)/$1/,DEFAULT", "CN=") == "none");
  for (const char* bad :
       {"default", "RULE:a/b", "RULE:a/b/X", "RULE:(/b/", "RULE:a)|(b/c/", "RULE:(?=a)/b/", "RULE:a/${n}/"})
    CHECK(PrincipalMapping::parse(bad).code() == ErrorCode::invalid_config);
}

TEST_CASE("the first Kerberos rule for this number of components gives the name") {
  const auto name = [](std::string_view rules, const std::string& principal) {
    return KerberosMapping::parse(rules)->name_of(principal, "HOME").value_or("none");
  };
  CHECK(name("", "ann@HOME") == "ann");
  CHECK(name("DEFAULT", "kafka/host@HOME") == "kafka");
  CHECK(name("DEFAULT", "ann@AWAY") == "none");
  const std::string rules =
      R"(RULE:[1:$1@$0](.*@AWAY)s/@.*//L, RULE:[2:$2.$1](db.*)s/\./-/g/U,RULE:[2:$1/$2],DEFAULT)";
  CHECK(name(rules, "Ann@AWAY") == "ann");
  CHECK(name(rules, "Ann@AWAY.NOT") == "none");
  CHECK(name(rules, "app/db.shop@AWAY") == "DB-SHOP-APP");
  CHECK(name(rules, "app/web@HOME") == "none");  // the third rule leaves a slash, which ends the search
  CHECK(name("RULE:[1:$1]s/(.)(.)/$2$1/", "abcd@X") == "bacd");
  for (const char* odd : {"ann", "a/b/c@HOME", "@HOME", R"(ann\@HOME@HOME)", R"(a\/b@HOME)"})
    CHECK(name("DEFAULT", odd) == "none");
  for (const char* bad :
       {"default", "RULE:[1:$2]", "RULE:[1:$]", "RULE:[3:$1]", "RULE:[1:$1](*)", "RULE:[1:$1]s/a"})
    CHECK(KerberosMapping::parse(bad).code() == ErrorCode::invalid_config);
}

TEST_CASE("a misspelled ssl value is an error and never switches a check off", "[tls]") {
  const auto with = [](std::string_view key, const std::string& value) {
    return tls_config_of(
        [&](std::string_view asked) { return asked == key ? std::optional(value) : std::nullopt; });
  };
  CHECK(*with("", "") == TlsConfig{});
  CHECK(with("ssl.client.auth", "REQUIRED")->client_auth == ClientAuth::required);
  CHECK_FALSE(with("ssl.client.auth", "require").ok());
  CHECK_FALSE(with("ssl.endpoint.identification.algorithm", "")->verify_host);
  CHECK_FALSE(with("ssl.endpoint.identification.algorithm", "http").ok());
  CHECK_FALSE(with("ssl.enabled.protocols", "TLSv1.2, TLSv1.1")->tls_1_3);
  CHECK_FALSE(with("ssl.enabled.protocols", "TLSv1.1").ok());
  CHECK_FALSE(with("ssl.key.location", "without-certificate").ok());
}

TEST_CASE("references to secrets are replaced once", "[tls]") {
  const std::map<std::string, std::string> files{{"/run/a", "one\r\n"}, {"/p", "k=old\nk=${file:/run/a}\n"}};
  const SecretSources sources{
      [&](const std::string& path) {
        return files.contains(path) ? Result<std::string>(files.at(path)) : ErrorCode::not_found;
      },
      [](const std::string& name) {
        return name == "CREDENTIALS_DIRECTORY" ? std::optional<std::string>("/run") : std::nullopt;
      }};
  CHECK(*resolve_secrets("<${file:/run/a} ${credential:a} ${dir:/run:a}>", sources) == "<one one one>");
  CHECK(*resolve_secrets("${env:CREDENTIALS_DIRECTORY}/b", sources) == "/run/b");
  CHECK(*resolve_secrets("${file:/p:k}", sources) == "${file:/run/a}");
  CHECK(*resolve_secrets("a${b}${c:d}${file:", sources) == "a${b}${c:d}${file:");
  for (const char* missing : {"${file:/x}", "${file:/p:x}", "${env:X}", "${credential:x}"})
    CHECK(resolve_secrets(missing, sources).code() == ErrorCode::invalid_config);
}

}  // namespace millrace::security
