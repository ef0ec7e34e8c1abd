// Acting as an HTTP caller. A service logs in at the brokers with the caller's password or token, so the brokers
// apply that user's ACLs and quotas. For what only the service can do, it asks a broker for the caller's rights.
#pragma once

#include <mutex>

#include "platform/blocking/session.h"
#include "platform/http/client.h"
#include "platform/http/server_config.h"
#include "security/acls/acl.h"

namespace millrace::service {

/// A sibling of `root` that a broker has accepted with these credentials. Blocks. Errors: permission_denied (neither
/// a password nor a token), sasl_authentication_failed, and those of Session::metadata().
Result<std::unique_ptr<blocking::Session>> log_in(const blocking::Session& root,
                                                  const http::Credentials& credentials);

/// Another service that is called for a caller, and the login that is configured for it.
struct Upstream {
  std::string_view urls;
  const http::ClientConfig& client;
};

/// For a service without client.login.shared, where a caller must have no rights but its own. True if callers log in
/// at the brokers; false if nobody has an identity. Error: invalid_config (a caller would get the service's rights).
Result<bool> separates_logins(const http::ServerConfig& server, const client::ClientProperties& brokers,
                              std::initializer_list<Upstream> upstreams);

/// The connections and rights of one login. A service derives from it to keep more for each login. Thread-safe.
class Caller {
 public:
  struct Login {
    std::unique_ptr<blocking::Session> session;
    std::optional<http::Credentials>
        credentials;  ///< none: the service's own login, whose rights are not checked
  };

  /// Takes `login.session`.
  explicit Caller(Login& login)
      : restricted_(login.credentials.has_value()), session_(std::move(login.session)) {}
  /// Not on the loop. The cache ensures that by holding the last reference.
  virtual ~Caller() = default;

  blocking::Session& session() { return *session_; }
  bool restricted() const { return restricted_; }

  /// Asks a broker for the caller's operations on a topic (KIP-430). A granted right is remembered for
  /// 10 seconds. Errors: topic_authorization_failed, and those of the request.
  Status check(security::Operation operation, const std::string& topic);
  /// The least right for a request that concerns no topic: Read or Write on any topic. Errors: as check().
  Status check_any();
  /// Whether the caller has at least one of these rights on topics. Always asks. Errors: those of the request.
  Result<bool> may_do_any(const std::map<std::string, security::Operation>& wanted);

  /// Called when the cache is destroyed: drop whatever holds a reference to this caller.
  virtual void release() {}

 private:
  const bool restricted_;
  const std::unique_ptr<blocking::Session> session_;
  std::mutex granted_mutex_;                             // guards the members below
  std::map<std::string, security::Operations> granted_;  // by topic
  int64_t granted_until_ms_ = 0;
};

struct CallerPolicy {
  bool separate_logins = false;  ///< false: all callers use the service's own login
  size_t logins_max = 200;       ///< beyond it, the longest idle login is replaced; one user can have half
  /// Whether a further login is refused while all are in use. If not, the service must limit its requests.
  bool refuses_when_full = false;
  /// A login is repeated by the first request after this time. Brokers keep the connections of a deleted user open.
  int64_t login_valid_ms = 60'000;
};

/// The part of Callers that does not depend on the type of the callers.
class CallerCache {
 public:
  CallerCache(const CallerCache&) = delete;
  /// No request may be running.
  ~CallerCache();

  /// Closes the connections of the callers that have been idle for five minutes. Each new login does that, too.
  void expire();
  /// Gives the callers of this Credentials::session their new token, for connections that they open from now on.
  void renew(const http::Credentials& credentials);
  /// Ends all blocking calls to brokers, and makes later ones fail.
  void cancel();

 protected:
  using Make = std::function<std::shared_ptr<Caller>(Caller::Login)>;

  CallerCache(const blocking::Session& root, CallerPolicy policy, Make make);
  Result<std::shared_ptr<Caller>> find_or_log_in(const http::Credentials& credentials);

  const std::shared_ptr<Caller> own_;

 private:
  struct Token;
  struct Slot {
    std::shared_ptr<Caller> caller;
    std::shared_ptr<Token> token;
    int64_t used_ms = 0;
    int64_t valid_until_ms = 0;
  };

  /// Asks a broker in a way that cancel() can end.
  Status try_login(blocking::Session& session);
  /// The next two need the lock.
  void drop_idle_since(int64_t ms);
  bool make_room(const std::string& user);

  const CallerPolicy policy_;
  const Make make_;
  std::mutex mutex_;  // guards the members below
  std::map<std::tuple<http::Credentials::Kind, std::string, std::string, std::string>, Slot> slots_;
  std::set<blocking::Session*> trials_;
};

/// The callers of a service, one for each user, secret and address. All their connections run on the loop of `root`.
/// Thread-safe, but not for that loop.
template <class T = Caller>
class Callers : public CallerCache {
 public:
  /// Each T is constructed from its Caller::Login and `context`, which must outlive this object.
  template <class... Context>
  Callers(const blocking::Session& root, CallerPolicy policy, Context&... context)
      : CallerCache(root, policy, [&context...](Caller::Login login) -> std::shared_ptr<Caller> {
          return std::make_shared<T>(login, context...);
        }) {}

  /// The service itself.
  T& own() { return static_cast<T&>(*own_); }
  /// Blocks if a login is due. Errors: those of log_in(), limit_exceeded, cancelled.
  Result<std::shared_ptr<T>> of(const http::Credentials& credentials) {
    TRY_ASSIGN(const std::shared_ptr<Caller> caller, find_or_log_in(credentials));
    return std::static_pointer_cast<T>(caller);
  }
};

}  // namespace millrace::service
