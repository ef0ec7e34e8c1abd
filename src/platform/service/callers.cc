#include "platform/service/callers.h"

#include <fmt/core.h>

#include <algorithm>

namespace millrace::service {
namespace {

using security::SaslMechanism;
using TokenSource = std::function<Result<std::string>()>;

constexpr int64_t kGrantMs = 10'000;
constexpr size_t kGrantedTopicsMax = 10'000;
constexpr int64_t kCallerIdleMs = 300'000;

/// In the order in which to try them: a password does not tell for which mechanism it is stored. The service's own
/// mechanism is the likeliest.
std::vector<security::LoginConfig> possible_logins(const blocking::Session& root,
                                                   const http::Credentials& caller,
                                                   const TokenSource& token) {
  if (caller.kind == http::Credentials::Kind::bearer)
    return {{.mechanism = SaslMechanism::oauthbearer, .bearer_token = token}};
  const auto& own_login = root.client().options().login;
  const SaslMechanism own = own_login ? own_login->config().mechanism : SaslMechanism::scram_sha_512;
  std::vector<security::LoginConfig> all;
  for (const auto mechanism :
       {SaslMechanism::scram_sha_512, SaslMechanism::scram_sha_256, SaslMechanism::plain}) {
    if (mechanism == SaslMechanism::plain && !root.tls() && mechanism != own)
      continue;  // reveals the password
    all.push_back({mechanism, caller.user, caller.secret});
    if (mechanism == own) std::swap(all.front(), all.back());
  }
  return all;
}

Status reach_broker(blocking::Session& session) {
  TRY(session.metadata(std::vector<std::string>()));
  return {};
}

Result<std::unique_ptr<blocking::Session>> first_accepted(
    const blocking::Session& root, const http::Credentials& credentials, const TokenSource& token,
    const std::function<Status(blocking::Session&)>& reach) {
  if (!credentials.has_secret())
    return Error(ErrorCode::permission_denied, "The request needs a password or a token.");
  for (security::LoginConfig& login : possible_logins(root, credentials, token)) {
    login.forwarded_for = credentials.forwarded_for;
    std::unique_ptr<blocking::Session> session = root.with_login(login);
    const Status reached = reach(*session);
    if (reached.ok()) return session;
    if (reached.code() != ErrorCode::sasl_authentication_failed &&
        reached.code() != ErrorCode::unsupported_sasl_mechanism)
      return reached.error();
  }
  return Error(ErrorCode::sasl_authentication_failed, "The brokers refuse this login.");
}

/// The operations that the session's user may do on `topics`, or on all topics (nullopt).
Result<std::map<std::string, security::Operations>> authorized_operations(
    client::Session& session, const std::optional<std::vector<std::string>>& topics) {
  wire::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.include_topic_authorized_operations = true;
  request.topics.reset();
  if (topics) {
    request.topics.emplace();
    for (const std::string& name : *topics) request.topics->emplace_back().name = name;
  }
  TRY_ASSIGN(const auto response, session.call(client::Target::any(), std::move(request)));
  std::map<std::string, security::Operations> out;
  for (const auto& topic : response.topics) out[topic.name.value_or("")] = topic.topic_authorized_operations;
  return out;
}

security::SaslMechanism mechanism_of(const blocking::Session& session) {
  return session.client().options().login->config().mechanism;
}

bool presents_certificate(const security::TlsConfig& tls) {
  return !tls.keystore_location.empty() || !tls.key_location.empty() || !tls.key_pem.empty();
}

}  // namespace

Result<std::unique_ptr<blocking::Session>> log_in(const blocking::Session& root,
                                                  const http::Credentials& credentials) {
  return first_accepted(root, credentials, [token = credentials.secret] { return token; }, reach_broker);
}

Result<bool> separates_logins(const http::ServerConfig& server, const client::ClientProperties& brokers,
                              std::initializer_list<Upstream> upstreams) {
  const auto refuse = [](std::string_view remedy) {
    return Error(
        ErrorCode::invalid_config,
        fmt::format("{}, or set client.login.shared=true to give all callers the rights of the service",
                    remedy));
  };
  bool identified = brokers.login || (brokers.tls && presents_certificate(*brokers.tls)) ||
                    server.needs_login() || server.tls.client_auth != security::ClientAuth::none;
  for (const Upstream& upstream : upstreams) {
    // A caller's credentials replace basic.auth.user.info, but neither a certificate nor a login in the URL.
    if (presents_certificate(upstream.client.tls) || upstream.urls.contains('@'))
      return refuse("log in at other services neither with a certificate nor with a password in the URL");
    identified = identified || upstream.client.credentials.kind != http::Credentials::Kind::none;
  }
  if (identified && !(brokers.login && server.needs_login()))
    return refuse(
        "callers must log in as users of the cluster: set authentication.method and a security.protocol with "
        "SASL");
  return identified;
}

Status Caller::check(security::Operation operation, const std::string& topic) {
  if (!restricted_) return {};
  {
    const std::lock_guard lock(granted_mutex_);
    if (session_->mono_ms() >= granted_until_ms_ || granted_.size() > kGrantedTopicsMax) {
      granted_.clear();
      granted_until_ms_ = session_->mono_ms() + kGrantMs;
    }
    if (granted_.contains(topic) && (granted_[topic] & security::bit_of(operation)) != 0) return {};
  }
  TRY_ASSIGN(auto allowed, authorized_operations(*session_, std::vector{topic}));
  if ((allowed[topic] & security::bit_of(operation)) == 0)
    return Error(ErrorCode::topic_authorization_failed,
                 fmt::format("Authorization denied: this needs {} on the topic '{}'.",
                             security::name_of(operation), topic));
  const std::lock_guard lock(granted_mutex_);
  granted_[topic] = allowed[topic];
  return {};
}

Status Caller::check_any() {
  if (!restricted_) return {};
  TRY_ASSIGN(const auto allowed, authorized_operations(*session_, std::nullopt));
  const security::Operations wanted =
      security::bit_of(security::Operation::read) | security::bit_of(security::Operation::write);
  if (std::ranges::any_of(allowed, [&](const auto& topic) { return (topic.second & wanted) != 0; }))
    return {};
  return Error(ErrorCode::topic_authorization_failed,
               "Authorization denied: this needs Read or Write on at least one topic.");
}

Result<bool> Caller::may_do_any(const std::map<std::string, security::Operation>& wanted) {
  if (!restricted_) return true;
  std::vector<std::string> names;
  for (const auto& entry : wanted) names.push_back(entry.first);
  TRY_ASSIGN(auto allowed, authorized_operations(*session_, names));
  return std::ranges::any_of(
      wanted, [&](const auto& w) { return (allowed[w.first] & security::bit_of(w.second)) != 0; });
}

/// Connections read it on their loop.
struct CallerCache::Token {
  std::string get() {
    const std::lock_guard lock(mutex);
    return text;
  }
  void set(const std::string& renewed) {
    const std::lock_guard lock(mutex);
    text = renewed;
  }

  std::mutex mutex;
  std::string text;
};

CallerCache::CallerCache(const blocking::Session& root, CallerPolicy policy, Make make)
    : own_(make({root.sibling(), std::nullopt})), policy_(policy), make_(std::move(make)) {}

CallerCache::~CallerCache() {
  own_->release();
  for (auto& [key, slot] : slots_) slot.caller->release();
}

Result<std::shared_ptr<Caller>> CallerCache::find_or_log_in(const http::Credentials& credentials) {
  if (!policy_.separate_logins) return own_;
  const bool is_renewable =
      credentials.kind == http::Credentials::Kind::bearer && !credentials.session.empty();
  const std::tuple key{credentials.kind, credentials.user,
                       is_renewable ? credentials.session : credentials.secret, credentials.forwarded_for};
  std::unique_lock lock(mutex_);
  const int64_t now_ms = own_->session().mono_ms();
  if (const auto known = slots_.find(key); known == slots_.end() || now_ms >= known->second.valid_until_ms) {
    // A login takes milliseconds, so other callers do not wait for it. Two requests may log in for the same key.
    lock.unlock();
    const auto token = std::make_shared<Token>();
    if (credentials.kind == http::Credentials::Kind::bearer) token->set(credentials.secret);
    TRY_ASSIGN(auto session, first_accepted(
                                 own_->session(), credentials, [token] { return token->get(); },
                                 [this](blocking::Session& s) { return try_login(s); }));
    lock.lock();
    if (own_->session().cancelled()) return Error(ErrorCode::cancelled, "The service is stopping.");
    // The user may have lost the mechanism of the earlier login, whose connections could then not be opened again.
    if (const auto old = slots_.find(key);
        old != slots_.end() && old->second.caller.use_count() == 1 &&
        mechanism_of(old->second.caller->session()) != mechanism_of(*session))
      slots_.erase(old);
    if (!slots_.contains(key)) {
      if (!make_room(credentials.user)) return Error(ErrorCode::limit_exceeded, "Too many users at once.");
      slots_[key] = {make_({std::move(session), credentials}), token};
    }
    slots_[key].valid_until_ms = now_ms + policy_.login_valid_ms;
  }
  Slot& found = slots_.at(key);
  if (is_renewable) found.token->set(credentials.secret);
  found.used_ms = own_->session().mono_ms();
  return found.caller;
}

Status CallerCache::try_login(blocking::Session& session) {
  std::unique_lock lock(mutex_);
  if (own_->session().cancelled()) session.cancel();
  trials_.insert(&session);
  lock.unlock();
  Status reached = reach_broker(session);
  lock.lock();
  trials_.erase(&session);
  return reached;
}

// A caller is idle if the cache has the only reference to it.
void CallerCache::drop_idle_since(int64_t ms) {
  std::erase_if(slots_, [ms](const auto& slot) {
    return slot.second.used_ms <= ms && slot.second.caller.use_count() == 1;
  });
}

bool CallerCache::make_room(const std::string& user) {
  drop_idle_since(own_->session().mono_ms() - kCallerIdleMs);
  const auto is_own = [&](const auto& slot) { return std::get<1>(slot.first) == user; };
  while (true) {
    // One user can have many tokens and claim many addresses, and then replaces only their own logins.
    const bool has_share = std::ranges::count_if(slots_, is_own) >=
                           std::max<int64_t>(static_cast<int64_t>(policy_.logins_max) / 2, 1);
    if (!has_share && slots_.size() < policy_.logins_max) return true;
    const auto idle_since_ms = [&](const auto& slot) {
      return slot.second.caller.use_count() == 1 && (!has_share || is_own(slot)) ? slot.second.used_ms
                                                                                 : INT64_MAX;
    };
    const auto oldest = std::ranges::min_element(slots_, {}, idle_since_ms);
    if (idle_since_ms(*oldest) == INT64_MAX) return !policy_.refuses_when_full;
    slots_.erase(oldest);
  }
}

void CallerCache::expire() {
  const std::lock_guard lock(mutex_);
  drop_idle_since(own_->session().mono_ms() - kCallerIdleMs);
}

void CallerCache::renew(const http::Credentials& credentials) {
  const std::lock_guard lock(mutex_);
  for (auto& [key, slot] : slots_) {
    if (std::get<2>(key) == credentials.session) slot.token->set(credentials.secret);
  }
}

void CallerCache::cancel() {
  const std::lock_guard lock(mutex_);
  own_->session().cancel();
  for (blocking::Session* trial : trials_) trial->cancel();
  for (auto& [key, slot] : slots_) slot.caller->session().cancel();
}

}  // namespace millrace::service
