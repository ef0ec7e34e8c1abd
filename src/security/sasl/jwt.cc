#include "security/sasl/jwt.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "security/sasl/sasl_text.h"

namespace millrace::security {

template <class T>
using OpensslOwner = std::unique_ptr<T, void (*)(T*)>;

struct JwtKey {
  std::string id;
  std::string algorithm;  // empty: any that fits the type
  std::string type;       // "RSA", or the name of the curve
  OpensslOwner<EVP_PKEY> key{nullptr, EVP_PKEY_free};
};

namespace {

using nlohmann::json;

constexpr size_t kJwtKeysMax = 256;
constexpr int kRsaBitsMin = 2048;
// The header is parsed before anything is verified, so its memory is limited.
constexpr size_t kJwtHeaderBytesMax = 3072;
constexpr ptrdiff_t kJwtHeaderContainersMax = 16;
constexpr double kJwtSecondsMax = 1e11;

struct JwtAlgorithm {
  std::string_view name;
  std::string_view key_type;
  const char* digest;
};
constexpr JwtAlgorithm kJwtAlgorithms[] = {
    {"RS256", "RSA", "SHA256"},    {"RS384", "RSA", "SHA384"},   {"RS512", "RSA", "SHA512"},
    {"PS256", "RSA", "SHA256"},    {"PS384", "RSA", "SHA384"},   {"PS512", "RSA", "SHA512"},
    {"ES256", "P-256", "SHA256"},  {"ES384", "P-384", "SHA384"}, {"ES512", "P-521", "SHA512"},
    {"EdDSA", "Ed25519", nullptr},
};

Error bad_token(std::string_view what) {
  return Error(ErrorCode::sasl_authentication_failed, std::string("the token ").append(what));
}

/// Empty if the text is malformed.
Bytes url_decoded(std::string_view text) {
  return from_base64(text, Base64::url).value_or(Bytes());
}

/// Malformed text gives a value without members.
json json_of(std::string_view text) {
  return json::parse(text, nullptr, false);
}

std::string text_member(const json& object, const std::string& name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : std::string();
}

std::optional<int64_t> time_member_ms(const json& object, const std::string& name) {
  const auto found = object.find(name);
  if (found == object.end() || !found->is_number()) return std::nullopt;
  return static_cast<int64_t>(std::clamp(found->get<double>(), 0.0, kJwtSecondsMax) * 1000);
}

Bytes key_member(const json& jwk, const std::string& name) {
  const std::string text = text_member(jwk, name);
  return url_decoded(text.substr(0, text.find('=')));  // some providers add padding
}

BIGNUM* big_number(ByteView bytes) {
  return BN_bin2bn(bytes.data(), static_cast<int>(bytes.size()), nullptr);
}

/// Null if the key cannot be used. RFC 7518, section 6; RFC 8037.
EVP_PKEY* public_key_of(const json& jwk, const std::string& type) {
  const Bytes x = key_member(jwk, "x");
  if (type == "Ed25519")
    return x.empty() ? nullptr : EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nullptr, x.data(), x.size());
  const OpensslOwner<OSSL_PARAM_BLD> builder(OSSL_PARAM_BLD_new(), OSSL_PARAM_BLD_free);
  const OpensslOwner<BIGNUM> n(big_number(key_member(jwk, "n")), BN_free);
  const OpensslOwner<BIGNUM> e(big_number(key_member(jwk, "e")), BN_free);
  std::string point(1, POINT_CONVERSION_UNCOMPRESSED);
  point.append(as_text(x)).append(as_text(key_member(jwk, "y")));
  if (type == "RSA" && BN_num_bits(n.get()) >= kRsaBitsMin && BN_num_bits(e.get()) > 1) {
    OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_N, n.get());
    OSSL_PARAM_BLD_push_BN(builder.get(), OSSL_PKEY_PARAM_RSA_E, e.get());
  } else if (type == "P-256" || type == "P-384" || type == "P-521") {
    OSSL_PARAM_BLD_push_utf8_string(builder.get(), OSSL_PKEY_PARAM_GROUP_NAME, type.c_str(), 0);
    OSSL_PARAM_BLD_push_octet_string(builder.get(), OSSL_PKEY_PARAM_PUB_KEY, point.data(), point.size());
  } else {
    return nullptr;
  }
  const OpensslOwner<OSSL_PARAM> parameters(OSSL_PARAM_BLD_to_param(builder.get()), OSSL_PARAM_free);
  const OpensslOwner<EVP_PKEY_CTX> context(
      EVP_PKEY_CTX_new_from_name(nullptr, type == "RSA" ? "RSA" : "EC", nullptr), EVP_PKEY_CTX_free);
  EVP_PKEY* key = nullptr;
  const bool made = EVP_PKEY_fromdata_init(context.get()) == 1 &&
                    EVP_PKEY_fromdata(context.get(), &key, EVP_PKEY_PUBLIC_KEY, parameters.get()) == 1;
  return made ? key : nullptr;
}

/// A token has the two numbers of an ECDSA signature side by side; OpenSSL expects them in DER.
Bytes ecdsa_as_der(ByteView signature) {
  const size_t half = signature.size() / 2;
  const OpensslOwner<ECDSA_SIG> numbers(ECDSA_SIG_new(), ECDSA_SIG_free);
  ECDSA_SIG_set0(numbers.get(), big_number(signature.first(half)), big_number(signature.subspan(half)));
  Bytes der(static_cast<size_t>(i2d_ECDSA_SIG(numbers.get(), nullptr)));
  uint8_t* out = der.data();
  i2d_ECDSA_SIG(numbers.get(), &out);
  return der;
}

bool signature_matches(const JwtAlgorithm& algorithm, EVP_PKEY* key, ByteView content, Bytes signature) {
  if (signature.empty()) return false;
  if (algorithm.name.starts_with("ES")) {
    if (signature.size() != (static_cast<size_t>(EVP_PKEY_get_bits(key)) + 7) / 8 * 2) return false;
    signature = ecdsa_as_der(signature);
  }
  const OpensslOwner<EVP_MD_CTX> context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  EVP_PKEY_CTX* options = nullptr;
  bool good =
      EVP_DigestVerifyInit_ex(context.get(), &options, algorithm.digest, nullptr, nullptr, key, nullptr) == 1;
  if (good && algorithm.name.starts_with("PS")) {
    good = EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) > 0 &&
           EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) > 0;
  }
  good = good && EVP_DigestVerify(context.get(), signature.data(), signature.size(), content.data(),
                                  content.size()) == 1;
  ERR_clear_error();  // TLS connections on this thread read the same error queue
  return good;
}

bool has_audience(const json& claims, const JwtRules& rules) {
  const auto expected = [&rules](const json& one) {
    return one.is_string() &&
           std::count(rules.audiences.begin(), rules.audiences.end(), one.get<std::string>()) > 0;
  };
  const auto found = claims.find("aud");
  if (found == claims.end()) return false;
  return found->is_array() ? std::ranges::any_of(*found, expected) : expected(*found);
}

// The names of some claims are URLs with dots, so the whole name is tried before the path.
std::vector<std::string> groups_in(const json& claims, std::string_view path) {
  const json* at = &claims;
  while (!path.empty()) {
    const std::string whole(path);
    const auto found = at->find(at->contains(whole) ? std::string(std::exchange(path, {}))
                                                    : std::string(take_until(path, '.')));
    if (found == at->end()) return {};
    at = &*found;
  }
  if (at->is_object()) return {};
  std::vector<std::string> groups;
  for (const json& group : *at) {  // a single text counts as a list
    if (group.is_string()) groups.push_back(group.get<std::string>());
  }
  return groups;
}

Result<JwtClaims> check_claims(const json& claims, const JwtRules& rules, int64_t wall_ms) {
  if (rules.issuer.empty() || text_member(claims, "iss") != rules.issuer)
    return bad_token("has another issuer");
  if (!has_audience(claims, rules)) return bad_token("has another audience");
  const auto expiry_ms = time_member_ms(claims, "exp");
  if (!expiry_ms) return bad_token("has no expiry time");
  if (*expiry_ms + rules.clock_skew_ms <= wall_ms) return bad_token("has expired");
  if (claims.contains("nbf") &&
      time_member_ms(claims, "nbf").value_or(INT64_MAX) > wall_ms + rules.clock_skew_ms)
    return bad_token("is not valid yet");
  std::string subject = text_member(claims, rules.subject_claim);
  if (!is_user_name(subject)) return bad_token("has no user name in the claim " + rules.subject_claim);
  return JwtClaims{std::move(subject), *expiry_ms + rules.clock_skew_ms,
                   groups_in(claims, rules.groups_claim)};
}

}  // namespace

Result<JwtKeys> JwtKeys::parse(std::string_view jwks) {
  const json document = json_of(jwks);
  const auto list = document.find("keys");
  if (list == document.end() || !list->is_array()) return Error(ErrorCode::parse_error, "not a JWK set");
  if (list->size() > kJwtKeysMax) return Error(ErrorCode::parse_error, "the JWK set has too many keys");
  JwtKeys set;
  for (const json& jwk : *list) {
    if (jwk.contains("use") && text_member(jwk, "use") != "sig") continue;
    auto entry = std::make_shared<JwtKey>();
    entry->id = text_member(jwk, "kid");
    entry->algorithm = text_member(jwk, "alg");
    entry->type = text_member(jwk, text_member(jwk, "kty") == "RSA" ? "kty" : "crv");
    entry->key.reset(public_key_of(jwk, entry->type));
    if (entry->key) set.keys_.push_back(std::move(entry));
  }
  ERR_clear_error();
  return set;
}

Result<JwtClaims> JwtKeys::verify(std::string_view token, const JwtRules& rules, int64_t wall_ms) const {
  std::string_view rest = token;
  const Bytes header_bytes = url_decoded(take_until(rest, '.'));
  const std::string_view payload = take_until(rest, '.');
  const auto opens = [](uint8_t c) { return c == '[' || c == '{'; };
  if (header_bytes.size() > kJwtHeaderBytesMax ||
      std::ranges::count_if(header_bytes, opens) > kJwtHeaderContainersMax)
    return bad_token("has a header that is too large");
  const json header = json_of(as_text(header_bytes));
  if (!header.is_object()) return bad_token("is not a JWT");
  if (header.contains("crit")) return bad_token("needs an unsupported extension");
  const std::string name = text_member(header, "alg");
  const JwtAlgorithm* algorithm = std::find_if(std::begin(kJwtAlgorithms), std::end(kJwtAlgorithms),
                                               [&](const JwtAlgorithm& a) { return a.name == name; });
  if (algorithm == std::end(kJwtAlgorithms)) return bad_token("is not signed with a supported algorithm");

  // Only one key is tried, so that a token costs at most one signature check.
  const std::string id = text_member(header, "kid");
  const auto key = std::ranges::find_if(keys_, [&](const auto& k) {
    return (id.empty() || k->id == id) && k->type == algorithm->key_type &&
           (k->algorithm.empty() || k->algorithm == name);
  });
  if (key == keys_.end()) return Error(ErrorCode::not_found, "the token is signed with an unknown key");
  const ByteView content = as_bytes(token.substr(0, token.rfind('.')));
  if (!signature_matches(*algorithm, (*key)->key.get(), content, url_decoded(rest)))
    return bad_token("has a wrong signature");
  return check_claims(json_of(as_text(url_decoded(payload))), rules, wall_ms);
}

}  // namespace millrace::security
