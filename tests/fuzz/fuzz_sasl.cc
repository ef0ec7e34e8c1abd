// SASL messages to a server and to a client, tokens, key sets and JAAS text. The first byte chooses the target,
// and the byte 0xff separates two messages. Without a password or a private key no login may succeed.
#include "base/strings/text.h"
#include "security/sasl/jaas.h"
#include "security/sasl/sasl_client.h"
#include "support/listed_credentials.h"

namespace {

using namespace millrace;
using namespace millrace::security;

// Public keys: the base points of the two curves, and an arbitrary modulus.
JwtKeys fixed_keys() {
  const JwtKeys keys = *JwtKeys::parse(R"({"keys": [
    {"kty": "EC", "crv": "P-256", "x": "axfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpY",
     "y": "T-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU"},
    {"kty": "OKP", "crv": "Ed25519", "x": "WGZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmZmY"},
    {"kty": "RSA", "e": "AQAB", "n": ")" +
                                       std::string(344, 'x') + "\"}]}");
  ASSERT(keys.size() == 3);
  return keys;
}

const test::ListedCredentials kCredentials;
const JwtKeys kKeys = fixed_keys();

Result<JwtClaims> verify(std::string_view token, int64_t wall_ms) {
  return kKeys.verify(token, {"i", {"a"}}, wall_ms);
}

void serve(SaslMechanism mechanism, std::string_view first, std::string_view second) {
  const MechanismConfig config{.mechanism = mechanism, .verify_token = verify};
  SaslServer server(config, kCredentials, "s");
  for (const std::string_view message : {first, second})
    ASSERT(server.step(message, 0).kind != SaslStep::Kind::success);
}

void verify_parts(std::string_view header, std::string_view signature) {
  ASSERT(!verify(to_base64(as_bytes(header), Base64::url) + ".e30." +
                     to_base64(as_bytes(signature), Base64::url),
                 0)
              .ok());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  std::string_view second = as_text(ByteView(data + 1, size - 1));
  const std::string first(take_until(second, '\xff'));
  // Some targets put the input into a valid frame, to get past the first checks.
  switch (data[0] % 11) {
    case 4:
      serve(SaslMechanism::scram_sha_256, "n,,n=user,r=c" + first,
            "c=biws,r=cs,p=" + to_base64(as_bytes(second)));
      break;
    case 5: {
      const auto login = test::login_of({SaslMechanism::scram_sha_256, "user", "pencil"});
      SaslClient client(*login, "c");
      if (client.next(first).ok()) (void)client.next(second);  // any outcome is allowed, here and below
      break;
    }
    case 6:
      verify_parts(first, second);
      break;
    case 7:
      verify_parts(R"({"alg":")" + first + "\"}", second);
      break;
    case 8:
      (void)JwtKeys::parse(R"({"keys":[{"crv":"P-256","x":")" + first + "\"}]}");
      (void)JwtKeys::parse(second);
      break;
    case 9:
      (void)parse_jaas(first);
      (void)parse_jaas_file(second, "s", "m");
      break;
    case 10:
      if (const auto bytes = from_base64(first)) ASSERT(to_base64(*bytes) == first);
      (void)parse_scram_credential(second);
      break;
    default:
      serve(static_cast<SaslMechanism>(data[0] % 11), first, second);
  }
  return 0;
}
