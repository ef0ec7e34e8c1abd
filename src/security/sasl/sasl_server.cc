#include "security/sasl/sasl_server.h"

#include <fmt/format.h>

#include "base/strings/text.h"
#include "security/acls/roles.h"
#include "security/sasl/sasl_text.h"

namespace millrace::security {
namespace {

constexpr size_t kPasswordMessageBytesMax = 4096;  // PLAIN and SCRAM
constexpr std::string_view kMalformedMessage = "malformed message";
constexpr std::string_view kOtherAuthzid = "the authorization id is not the user";
constexpr std::string_view kWrongPassword = "unknown user or wrong password";

SaslStep failed_step(std::string_view reason) {
  return {.reason = std::string(reason)};
}

/// Removes the GS2 header (RFC 5801, section 4) and returns its authorization id, which may be empty. Channel
/// binding is not offered, so the flag `p` is refused.
std::optional<std::string> take_gs2_header(std::string_view& message) {
  if (!take_prefix(message, "n,") && !take_prefix(message, "y,")) return std::nullopt;
  std::string_view authzid = take_until(message, ',');
  if (!authzid.empty() && !take_prefix(authzid, "a=")) return std::nullopt;
  return from_saslname(authzid);
}

struct ScramProof {
  Hash hash;
  std::string auth_message;
  Bytes bytes;

  SaslStep check(const ScramCredential& credential, Principal principal, int64_t expiry_ms) const {
    const bool is_old = credential.has_old_password() && proves(credential.of_old_password());
    if (!is_old && !proves(credential)) return failed_step(kWrongPassword);
    return {
        .kind = SaslStep::Kind::success,
        .message = scram_server_final(hash, is_old ? credential.of_old_password() : credential, auth_message),
        .principal = std::move(principal),
        .expiry_ms = expiry_ms,
        .by_old_password = is_old};
  }

  bool proves(const ScramCredential& credential) const {
    const Bytes client_key = xor_client_signature(hash, credential, auth_message, bytes);
    return equal_secrets(digest(hash, client_key), credential.stored_key);
  }
};

}  // namespace

SaslStep SaslServer::step(std::string_view message, int64_t wall_ms) {
  if (config_.mechanism == SaslMechanism::gssapi) return kerberos(message);
  const State state = std::exchange(state_, State::ended);
  if (state == State::ended) return failed_step("the exchange has ended");
  if (config_.mechanism == SaslMechanism::oauthbearer) return bearer(message, wall_ms);
  if (message.size() > kPasswordMessageBytesMax) return failed_step("the message is too long");
  if (config_.mechanism == SaslMechanism::plain) return plain(message);
  return state == State::first ? scram_first(message, wall_ms) : scram_final(message, wall_ms);
}

// [authzid] NUL user NUL password
SaslStep SaslServer::plain(std::string_view message) {
  const std::string_view authzid = take_until(message, '\0');
  const std::string_view user = take_until(message, '\0');
  const std::string_view password = message;
  if (!is_user_name(user) || password.empty() || password.contains('\0'))
    return failed_step(kMalformedMessage);
  name_ = user;
  if (!authzid.empty() && authzid != user) return failed_step(kOtherAuthzid);

  const SaslStep success{.kind = SaslStep::Kind::success, .principal = Principal::user(user)};
  // Digests are compared, so that the time does not show the length of the password.
  const auto listed = config_.plain_users.find(user);
  if (listed != config_.plain_users.end() &&
      equal_secrets(digest(Hash::sha256, as_bytes(listed->second)), digest(Hash::sha256, as_bytes(password))))
    return success;
  const auto finish = [success, check = credentials_.password_check(user, password)] {
    const PasswordMatch match = check();
    SaslStep step = match == PasswordMatch::none ? failed_step(kWrongPassword) : success;
    step.by_old_password = match == PasswordMatch::old;
    return step;
  };
  return {.kind = SaslStep::Kind::slow, .finish = finish};
}

// gs2-header ^A key=value ^A ... ^A. Keys other than `auth` (extensions, KIP-342) are ignored.
SaslStep SaslServer::bearer(std::string_view message, int64_t wall_ms) const {
  const auto authzid = take_gs2_header(message);
  if (!authzid || !take_prefix(message, "\1") || !message.ends_with("\1\1"))
    return failed_step(kMalformedMessage);
  while (!message.empty() && !take_prefix(message, "auth=")) take_until(message, '\1');
  std::string_view token = take_until(message, '\1');
  if (lower_case(take_until(token, ' ')) != "bearer") return failed_step(kMalformedMessage);

  const Result<JwtClaims> claims = config_.verify_token(token, wall_ms);
  if (!claims.ok()) return failed_step(claims.error().message);
  if (!authzid->empty() && *authzid != claims->subject) return failed_step(kOtherAuthzid);
  Principal principal = Principal::user(claims->subject);
  for (const std::string& group : claims->groups) principal.groups.push_back(std::string(kGroupType) + group);
  return {.kind = SaslStep::Kind::success, .principal = std::move(principal), .expiry_ms = claims->expiry_ms};
}

SaslStep SaslServer::kerberos(std::string_view message) {
  if (!kerberos_) kerberos_ = config_.begin_kerberos();
  return {.kind = SaslStep::Kind::slow,
          .finish = [accept = kerberos_, token = std::string(message)] { return accept(token); }};
}

// gs2-header n=user,r=nonce[,extension]...
SaslStep SaslServer::scram_first(std::string_view message, int64_t wall_ms) {
  std::string_view rest = message;
  const auto authzid = take_gs2_header(rest);
  const std::string_view bare = rest;
  if (!authzid || !take_prefix(rest, "n=")) return failed_step(kMalformedMessage);
  const auto user = from_saslname(take_until(rest, ','));
  if (!user || !is_user_name(*user) || !take_prefix(rest, "r=")) return failed_step(kMalformedMessage);
  name_ = *user;
  client_nonce_ = take_until(rest, ',');
  if (client_nonce_.empty()) return failed_step(kMalformedMessage);
  if (!authzid->empty() && *authzid != name_) return failed_step(kOtherAuthzid);
  while (!rest.empty()) {
    if (take_until(rest, ',') == "tokenauth=true") by_token_ = true;
  }

  challenged_wall_ms_ = wall_ms;
  challenged_ = scram_credential();
  std::string challenge = fmt::format("r={}{},s={},i={}", client_nonce_, server_nonce_,
                                      to_base64(challenged_.salt), challenged_.iterations);
  gs2_header_ = message.substr(0, message.size() - bare.size());
  transcript_ = fmt::format("{},{},", bare, challenge);
  state_ = State::scram_final;
  return {.kind = SaslStep::Kind::challenge, .message = std::move(challenge)};
}

// c=base64(gs2-header),r=nonce[,extension]...,p=proof
SaslStep SaslServer::scram_final(std::string_view message, int64_t wall_ms) const {
  const ScramMechanism mechanism = *scram_of(config_.mechanism);
  const size_t proof_at = message.rfind(",p=");
  if (proof_at == std::string_view::npos) return failed_step(kMalformedMessage);
  std::string_view rest = message.substr(0, proof_at);
  const ScramProof proof{hash_of(mechanism), std::string(transcript_).append(rest),
                         from_base64(message.substr(proof_at + 3)).value_or(Bytes())};
  if (proof.bytes.size() != digest_bytes(proof.hash) || !take_prefix(rest, "c=") ||
      take_until(rest, ',') != to_base64(as_bytes(gs2_header_)) || !take_prefix(rest, "r="))
    return failed_step(kMalformedMessage);
  // librdkafka before 2.6.1 repeats its own part of the nonce.
  const std::string_view nonce = take_until(rest, ',');
  const std::string sent = client_nonce_ + server_nonce_;
  if (nonce != sent && nonce != client_nonce_ + sent) return failed_step("wrong nonce");

  // The proof belongs to the salt of the challenge. Storing a password changes the salt, even if the password is the
  // same, and clients do not repeat a failed login. A deleted user is rejected at once, and a changed password soon.
  constexpr int64_t kChallengeHoldsMs = 10'000;
  const bool holds =
      credentials_.scram(name_, mechanism) && wall_ms - challenged_wall_ms_ <= kChallengeHoldsMs;
  const ScramCredential current = scram_credential();
  const ScramCredential credential = holds && current.salt != challenged_.salt ? challenged_ : current;
  if (!by_token_) return proof.check(credential, Principal::user(name_), kNoDeadline);
  const auto token = credentials_.token(name_);
  if (!token || token->expiry_ms <= wall_ms) return failed_step("unknown or expired delegation token");
  const auto finish = [=] {
    const ScramCredential derived =
        credential_of_password(mechanism, to_base64(token->hmac), credential.salt, credential.iterations);
    return proof.check(derived, {token->owner, true}, token->expiry_ms);
  };
  return {.kind = SaslStep::Kind::slow, .finish = finish};
}

// For a token only the salt and the iterations are real: its keys are derived when the proof is checked.
ScramCredential SaslServer::scram_credential() const {
  const ScramMechanism mechanism = *scram_of(config_.mechanism);
  if (by_token_) {
    // If this were the salt of an unknown user of that name, comparing the two would show which users exist.
    ScramCredential credential = credentials_.decoy("\ntoken " + name_, mechanism);
    credential.iterations = kScramIterationsMin;
    return credential;
  }
  const ScramCredential decoy = credentials_.decoy(name_, mechanism);
  const auto listed = config_.scram_users.find(name_);
  return listed != config_.scram_users.end() ? listed->second
                                             : credentials_.scram(name_, mechanism).value_or(decoy);
}

}  // namespace millrace::security
