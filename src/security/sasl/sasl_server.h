// The server's side of one SASL exchange, without any transport: PLAIN (RFC 4616), SCRAM (RFC 5802, RFC 7677;
// with delegation tokens, KIP-48), OAUTHBEARER (RFC 7628) and GSSAPI (RFC 4752).
#pragma once

#include <functional>
#include <map>
#include <string>

#include "base/time.h"
#include "security/principal.h"
#include "security/sasl/credentials.h"
#include "security/sasl/jwt.h"
#include "security/sasl/sasl_mechanism.h"

namespace millrace::security {

struct SaslStep;
/// Takes the messages of one GSSAPI exchange in turn, and reads files. Its outcome is never `slow`. net/kerberos.h implements it.
using KerberosAcceptor = std::function<SaslStep(std::string_view message)>;

/// The settings of one mechanism on one listener.
struct MechanismConfig {
  SaslMechanism mechanism = SaslMechanism::plain;
  int64_t session_ms_max = 0;  // connections.max.reauth.ms; 0: no limit
  // Users from the configuration. They are checked before those of Credentials.
  std::map<std::string, std::string, std::less<>> plain_users{};
  std::map<std::string, ScramCredential, std::less<>> scram_users{};
  /// Required for OAUTHBEARER. Must be thread-safe.
  std::function<Result<JwtClaims>(std::string_view token, int64_t wall_ms)> verify_token{};
  /// Required for GSSAPI. Must be thread-safe.
  std::function<KerberosAcceptor()> begin_kerberos{};
};

/// The outcome of one message from the client.
struct SaslStep {
  enum class Kind : uint8_t {
    failure,
    challenge,  // the client must answer `message`
    success,
    slow,  // `finish` gives the outcome
  };
  Kind kind = Kind::failure;
  std::string message{};  // for the client
  std::string reason{};   // of a failure: for the audit log, not for the client
  Principal principal{};
  int64_t expiry_ms = kNoDeadline;  // of the credential; wall clock
  bool by_old_password = false;     // see ScramCredential
  /// Takes milliseconds. May run on any thread and outlive the SaslServer.
  std::function<SaslStep()> finish{};
};

class SaslServer {
 public:
  /// `config` and `credentials` must outlive this object. `nonce` is from make_nonce().
  SaslServer(const MechanismConfig& config, const Credentials& credentials, std::string nonce)
      : config_(config), credentials_(credentials), server_nonce_(std::move(nonce)) {}

  /// The exchange ends with the first success or failure. Call it again only after a challenge.
  SaslStep step(std::string_view message, int64_t wall_ms);
  /// The unverified user name or token id, if the client has sent one.
  const std::string& claimed_name() const { return name_; }

 private:
  enum class State : uint8_t { first, scram_final, ended };

  SaslStep plain(std::string_view message);
  SaslStep bearer(std::string_view message, int64_t wall_ms) const;
  SaslStep kerberos(std::string_view message);
  SaslStep scram_first(std::string_view message, int64_t wall_ms);
  SaslStep scram_final(std::string_view message, int64_t wall_ms) const;
  ScramCredential scram_credential() const;

  const MechanismConfig& config_;
  const Credentials& credentials_;
  const std::string server_nonce_;
  State state_ = State::first;
  std::string name_;
  KerberosAcceptor kerberos_;
  // Between the two steps of SCRAM.
  bool by_token_ = false;
  ScramCredential challenged_;
  int64_t challenged_wall_ms_ = 0;
  std::string gs2_header_;
  std::string client_nonce_;
  std::string transcript_;  // the start of the AuthMessage
};

}  // namespace millrace::security
