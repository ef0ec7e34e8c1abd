#include "platform/http/logins.h"

#include <algorithm>

#include "base/strings/text.h"
#include "security/acls/forwarded_addresses.h"
#include "security/crypto.h"

namespace millrace::http {
namespace {

constexpr size_t kRememberedLoginsMax = 10'000;
constexpr size_t kLoginChecksMax = 256;
constexpr size_t kLoginChecksPerPeerMax = 32;
constexpr int64_t kFailureWindowMs = 60'000;
constexpr size_t kFailuresPerUserMax = 10;
constexpr size_t kFailuresPerPeerMax = 100;
constexpr size_t kFailingPeersMax = 1'000;

}  // namespace

Credentials parse_credentials(const ServerConfig& config, std::string_view authorization) {
  const std::string scheme = lower_case(take_until(authorization, ' '));
  const std::string_view text = trim(authorization);
  if (scheme == "bearer" && config.bearer_login && !text.empty())
    return {Credentials::Kind::bearer, "", std::string(text)};
  if (scheme != "basic" || !config.basic_login) return {};
  const Bytes decoded = security::from_base64(text).value_or(Bytes());
  std::string_view password = as_text(decoded);
  const std::string_view user = take_until(password, ':');
  // NUL separates the fields of SASL PLAIN.
  if (user.empty() || password.empty() || std::ranges::count(decoded, 0) > 0) return {};
  return {Credentials::Kind::basic, std::string(user), std::string(password)};
}

std::string forwarded_addresses(const ServerConfig& config, const Request& request) {
  // A proxy appends to X-Forwarded-For. That comes last, so that a caller cannot push it out of the list.
  std::string received;
  for (const std::string_view wanted : {kForwardedHeader, std::string_view("x-forwarded-for")}) {
    for (const auto& [name, value] : request.headers) {
      if (name == wanted) received.append(",").append(value);
    }
  }
  const auto own = config.realm_forwarding_secrets.find(request.credentials.realm);
  return security::forward_address(
      received, request.peer,
      own == config.realm_forwarding_secrets.end() ? config.forwarding_secret : own->second);
}

Logins::Logins(std::string service, const ServerEnvironment& environment, io::Loop& loop,
               const io::Clock& clock, std::shared_ptr<Mailbox> mailbox)
    : service_(std::move(service)),
      authenticator_(environment.authenticator),
      loop_(loop),
      clock_(clock),
      mailbox_(std::move(mailbox)),
      audit_(environment.trace) {}

void Logins::check(const Request& request, const Offload& offload, Done done) {
  // A digest, so that the remembered logins hold no passwords. Equal credentials share one check.
  const Credentials& given = request.credentials;
  const std::string text = given.user + '\0' + given.secret + '\0' + given.realm +
                           (given.realm == kMetricsRealm ? given.forwarded_for : "");
  const std::string key(as_text(security::digest(security::Hash::sha256, as_bytes(text))));
  if (const auto known = remembered_.find(key); known != remembered_.end()) {
    const Now now = clock_.now();
    if (now.mono_ms < known->second.until_ms && now.wall_ms < known->second.identity.expiry_ms)
      return done(known->second.identity);
    remembered_.erase(known);
  }
  if (!checks_.contains(key)) {
    const auto work = [this, key, mailbox = mailbox_, verify = authenticator_,
                       credentials = request.credentials] {
      mailbox->post([this, key, outcome = verify(credentials)] { checked(key, outcome); });
    };
    size_t of_realm = 0, of_peer = 0;
    for (const auto& [other_key, other] : checks_) {
      of_realm += other.realm == given.realm ? 1U : 0U;
      of_peer += other.realm == given.realm && other.peer == request.peer ? 1U : 0U;
    }
    if (of_realm >= kLoginChecksMax || of_peer >= kLoginChecksPerPeerMax || !offload(work))
      return done(ErrorCode::limit_exceeded);
    checks_[key] = {given.realm, request.peer, given.kind == Credentials::Kind::basic ? given.user : "", {}};
  }
  checks_[key].waiting.push_back(std::move(done));
}

bool Logins::admits_attempt(const Request& request) {
  if (const int64_t now_ms = clock_.now().mono_ms; now_ms >= failures_until_ms_) {
    failures_.clear();
    failures_until_ms_ = now_ms + kFailureWindowMs;
  }
  const auto failed = failures_.find(request.peer);
  return failed == failures_.end() ||
         (failed->second.size() < kFailuresPerPeerMax &&
          (request.credentials.user.empty() ||  // a token names no user
           failed->second.count(bounded_text(request.credentials.user)) < kFailuresPerUserMax));
}

void Logins::checked(const std::string& key, const Result<Identity>& outcome) {
  const Check& ended = checks_[key];
  const int64_t now_ms = clock_.now().mono_ms;
  const std::string_view mechanism = ended.claimed_user.empty() ? "BEARER" : "BASIC";
  if (!outcome.ok()) {
    audit_.failed_login(now_ms, {ended.claimed_user, ended.peer, service_}, mechanism,
                        outcome.error().message);
    if (outcome.code() == ErrorCode::permission_denied && now_ms < failures_until_ms_) {
      if (failures_.size() >= kFailingPeersMax) failures_.erase(failures_.begin());
      failures_[ended.peer].insert(bounded_text(ended.claimed_user));
    }
    // The delay slows down guessing: the check counts towards the peer's limit until it is answered.
    loop_.call_after(kFailureDelayMs, mailbox_->while_open([this, key, outcome] { answer(key, outcome); }));
    return;
  }
  audit_.login(now_ms, {outcome->principal.text, ended.peer, service_}, mechanism);
  if (remembered_.size() >= kRememberedLoginsMax) remembered_.erase(remembered_.begin());
  remembered_[key] = {*outcome, now_ms + kRememberMs};
  answer(key, outcome);
}

void Logins::answer(const std::string& key, const Result<Identity>& outcome) {
  const auto ended = checks_.extract(key);
  for (const Done& done : ended.mapped().waiting) done(outcome);
}

}  // namespace millrace::http
