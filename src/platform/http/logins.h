// Basic (RFC 7617) and bearer (RFC 6750) login. HTTP repeats the credentials in each request and a check takes
// milliseconds, so requests share a running check, and a success is remembered. Used on the server's loop.
#pragma once

#include <map>
#include <set>

#include "io/clock.h"
#include "platform/http/mailbox.h"
#include "platform/http/server.h"
#include "security/acls/audit_log.h"

namespace millrace::http {

/// Parses an Authorization header. The kind is `none` if it is malformed or `config` has no such login.
Credentials parse_credentials(const ServerConfig& config, std::string_view authorization);

/// The value for Credentials::forwarded_for.
std::string forwarded_addresses(const ServerConfig& config, const Request& request);

class Logins {
 public:
  static constexpr int64_t kRememberMs = 10'000;
  static constexpr int64_t kFailureDelayMs = 100;
  using Done = std::function<void(const Result<Identity>&)>;

  Logins(std::string service, const ServerEnvironment& environment, io::Loop& loop, const io::Clock& clock,
         std::shared_ptr<Mailbox> mailbox);
  /// Checks Request::credentials. `done` may run at once. Errors: the Authenticator's, limit_exceeded.
  void check(const Request& request, const Offload& offload, Done done);
  /// False if, in this minute, 10 logins of the user have failed at the request's address, or 100 of any users.
  bool admits_attempt(const Request& request);

 private:
  struct Remembered {
    Identity identity;
    int64_t until_ms = 0;  // monotonic
  };
  struct Check {
    std::string realm;
    std::string peer;
    std::string claimed_user;  // empty for a token
    std::vector<Done> waiting;
  };

  void checked(const std::string& key, const Result<Identity>& outcome);
  void answer(const std::string& key, const Result<Identity>& outcome);

  const std::string service_;
  const Authenticator authenticator_;
  io::Loop& loop_;
  const io::Clock& clock_;
  const std::shared_ptr<Mailbox> mailbox_;
  security::AuditLog audit_;
  // By the hash of the credentials.
  std::map<std::string, Remembered> remembered_;
  std::map<std::string, Check> checks_;
  std::map<std::string, std::multiset<std::string>> failures_;  // the claimed users, by address
  int64_t failures_until_ms_ = 0;
};

}  // namespace millrace::http
