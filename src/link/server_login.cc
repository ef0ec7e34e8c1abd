#include "link/server_login.h"

#include "base/saturating.h"
#include "link/server_connection.h"
#include "security/sasl/sasl_text.h"
#include "wire/messages/sasl_authenticate.h"
#include "wire/messages/sasl_handshake.h"

namespace millrace::link {
namespace {

// Clients repeat ApiVersions with a lower version. Without a limit, unread responses could pile up.
constexpr int kApiVersionsBeforeLoginMax = 4;

template <class Message>
bool decode_login_request(ByteView body, int16_t version, Message& message) {
  wire::Reader reader(body);
  return version >= Message::kMinVersion && version <= Message::kMaxVersion &&
         decode(reader, version, message).ok();
}

}  // namespace

ServerLogin::ServerLogin(LoginGate& gate, ServerConnection& connection, ConnectionContext& context)
    : gate_(gate),
      connection_(connection),
      context_(context),
      id_(context.id),
      connected_ms_(gate.clock_.now().mono_ms) {}

void ServerLogin::start() {
  gate_.pending_.emplace(id_, this);
  deadline_ = context_.loop->call_after(gate_.listener_.timeout_ms, [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self && !self->logged_in_) self->drop("no login within sasl.login.timeout.ms");
  });
}

void ServerLogin::stop() {
  ended_ = true;
  leave_pending();
}

void ServerLogin::leave_pending() {
  if (gate_.pending_.erase(id_) > 0) context_.loop->cancel(deadline_);
}

void ServerLogin::drop(std::string_view reason) {
  if (!ended_) {
    gate_.dropped_.add();
    audit_failure(reason);
  }
  stop();
  connection_.close(false);
}

template <class Response>
Payload ServerLogin::framed(const Response& response) const {
  wire::Writer writer;
  wire::encode_response_header(writer, Response::kApiKey, version_, correlation_id_);
  encode(writer, version_, response);
  return writer.take_framed();
}

bool ServerLogin::admits(Request& request) {
  const wire::ApiKey api = wire::api_key(request.header);
  const bool sasl = api == wire::ApiKey::sasl_handshake || api == wire::ApiKey::sasl_authenticate;
  if (logged_in_ && !sasl) {
    if (session_end_ms_ == kNoDeadline || gate_.clock_.now().mono_ms < session_end_ms_) return true;
    gate_.expired_.add();
    audit_failure("the session has expired");
    ended_ = true;
    request.responder.close_connection();
    return false;
  }
  if (api == wire::ApiKey::api_versions && !exchange_ &&
      ++api_versions_requests_ <= kApiVersionsBeforeLoginMax)
    return true;

  responder_ = std::move(request.responder);
  responder_.keep(0);
  correlation_id_ = request.header.correlation_id;
  version_ = request.header.request_api_version;
  if (!sasl) {
    fail(fmt::format("a request of API {} before the login; is the client configured for SASL?",
                     request.header.request_api_key));
  } else if (request.body.size() > gate_.listener_.frame_bytes_max) {
    fail("the request exceeds sasl.server.max.receive.size");
  } else if (api == wire::ApiKey::sasl_handshake) {
    on_handshake(request.body);
  } else {
    on_authenticate(request.body);
  }
  return false;
}

void ServerLogin::on_handshake(ByteView body) {
  wire::SaslHandshakeRequest request;
  if (!decode_login_request(body, version_, request)) return fail("malformed SaslHandshake");
  wire::SaslHandshakeResponse response;
  const security::MechanismConfig* chosen = nullptr;
  for (const security::MechanismConfig& offered : gate_.listener_.mechanisms) {
    if (response.mechanisms.emplace_back(name_of(offered.mechanism)) == request.mechanism) chosen = &offered;
  }
  const auto refuse = [&](ErrorCode code, std::string_view reason) {
    response.error_code = static_cast<int16_t>(code);
    fail(reason, framed(response));
  };
  if (exchange_ || (logged_in_ && version_ == 0))
    return refuse(ErrorCode::illegal_sasl_state, "unexpected SaslHandshake");
  if (chosen == nullptr) return refuse(ErrorCode::unsupported_sasl_mechanism, "the mechanism is not enabled");
  if (logged_in_ && chosen != mechanism_)
    return refuse(ErrorCode::illegal_sasl_state, "re-authentication with another mechanism");
  mechanism_ = chosen;
  bare_tokens_ = version_ == 0;
  const std::string nonce = security::make_nonce([this](MutableByteView out) { gate_.random_.fill(out); });
  exchange_ = std::make_unique<security::SaslServer>(*chosen, *gate_.credentials_, nonce);
  responder_.reply(framed(response));
}

void ServerLogin::on_authenticate(ByteView body) {
  wire::SaslAuthenticateRequest request;
  if (!decode_login_request(body, version_, request)) return fail("malformed SaslAuthenticate");
  if (exchange_) return advance(request.auth_bytes);
  const std::string reason = "SaslAuthenticate without SaslHandshake";
  fail(reason, error_response(ErrorCode::illegal_sasl_state, reason));
}

void ServerLogin::on_token(ByteView token, Responder responder) {
  responder_ = std::move(responder);
  advance(token);
}

void ServerLogin::advance(ByteView token) {
  on_step(exchange_->step(as_text(token), gate_.clock_.now().wall_ms));
}

void ServerLogin::on_step(security::SaslStep step) {
  using Kind = security::SaslStep::Kind;
  if (ended_) return;
  if (step.kind == Kind::success && logged_in_ &&
      (step.principal.text != context_.principal.text ||
       step.principal.by_token != context_.principal.by_token))
    step = {.reason = "re-authentication as another principal"};
  switch (step.kind) {
    case Kind::challenge:
      return responder_.reply(token_response(step.message, 0));
    case Kind::slow:
      return run_slowly(std::move(step.finish));
    case Kind::success:
      return succeed(step);
    case Kind::failure: {
      const std::string message = fmt::format(
          "Authentication failed: invalid credentials for SASL mechanism {}", name_of(mechanism_->mechanism));
      return fail(step.reason, error_response(ErrorCode::sasl_authentication_failed, message));
    }
  }
}

void ServerLogin::run_slowly(std::function<security::SaslStep()> work) {
  const bool queued =
      gate_.listener_.offload([weak = weak_from_this(), loop = context_.loop, run = std::move(work)] {
        if (weak.expired()) return;
        loop->post([weak, outcome = run()] {
          if (const auto self = weak.lock()) self->on_step(outcome);
        });
      });
  if (!queued) drop("too many logins are waiting to be checked");
}

bool ServerLogin::is_stored_user(std::string_view name) const {
  return std::ranges::any_of(security::kScramMechanisms, [&](security::ScramMechanism mechanism) {
    return gate_.credentials_->scram(name, mechanism).has_value();
  });
}

std::vector<security::ScramCredential> ServerLogin::stored_passwords() const {
  std::vector<security::ScramCredential> found;
  for (const security::ScramMechanism mechanism : security::kScramMechanisms) {
    if (scram_of(mechanism_->mechanism).value_or(mechanism) != mechanism) continue;
    if (auto credential = gate_.credentials_->scram(revocable_name_, mechanism))
      found.push_back(std::move(*credential));
  }
  return found;
}

void ServerLogin::check_revoked() {
  if (revocable_name_.empty() || ended_) return;
  if (!context_.principal.by_token) {
    if (!is_stored_user(revocable_name_)) return drop("the user was deleted");
    // The connection closes at its next request, so a user who changes its own password still gets the response.
    const std::vector<security::ScramCredential> present = stored_passwords();
    context_.has_old_password = false;
    for (const Bytes& key : password_keys_) {
      if (std::ranges::contains(present, key, &security::ScramCredential::old_stored_key)) {
        context_.has_old_password = true;
      } else if (!std::ranges::contains(present, key, &security::ScramCredential::stored_key)) {
        session_end_ms_ = gate_.clock_.now().mono_ms;
      }
    }
    return;
  }
  const auto token = gate_.credentials_->token(revocable_name_);
  const Now now = gate_.clock_.now();
  if (!token || token->expiry_ms <= now.wall_ms)
    return drop("the delegation token has expired or was removed");
  session_end_ms_ = std::min(session_end_ms_, saturating_add(now.mono_ms, token->expiry_ms - now.wall_ms));
}

void ServerLogin::succeed(const security::SaslStep& step) {
  const std::string& name = exchange_->claimed_name();
  const bool has_password =
      mechanism_->mechanism == security::SaslMechanism::plain || scram_of(mechanism_->mechanism).has_value();
  const bool is_configured = mechanism_->plain_users.contains(name) || mechanism_->scram_users.contains(name);
  revocable_name_ = has_password && (!is_configured || is_stored_user(name)) ? name : "";
  password_keys_.clear();
  for (const security::ScramCredential& stored : stored_passwords()) {
    if (!step.by_old_password || stored.has_old_password())
      password_keys_.push_back(step.by_old_password ? stored.old_stored_key : stored.stored_key);
  }
  if (step.by_old_password && password_keys_.empty()) return drop("the old password was retired");
  const Now now = gate_.clock_.now();
  // Java clients convert the session lifetime to nanoseconds, which must not overflow.
  constexpr int64_t kSessionMsMax = int64_t{10} * 365 * 86'400'000;
  int64_t session_ms = std::min(mechanism_->session_ms_max, kSessionMsMax);
  if (step.expiry_ms != kNoDeadline)
    session_ms =
        std::clamp<int64_t>(step.expiry_ms - now.wall_ms, 1, session_ms > 0 ? session_ms : kSessionMsMax);
  session_end_ms_ = session_ms > 0 ? now.mono_ms + session_ms : kNoDeadline;
  if (logged_in_) {
    gate_.renewed_.add();
    context_.principal.groups = step.principal.groups;
    context_.authorizer = nullptr;
  } else {
    logged_in_ = true;
    context_.principal = step.principal;
    leave_pending();
    gate_.succeeded_.add();
    gate_.audit_.login(now.mono_ms, {step.principal.text, context_.peer.host, context_.listener},
                       name_of(mechanism_->mechanism));
  }
  check_revoked();  // a password is checked on another thread, and its user can be deleted meanwhile
  if (ended_) return;
  // With bare tokens, the last message of GSSAPI is the client's.
  const bool is_silent = bare_tokens_ && mechanism_->mechanism == security::SaslMechanism::gssapi;
  is_silent ? responder_.no_reply() : responder_.reply(token_response(step.message, session_ms));
  exchange_.reset();
}

void ServerLogin::fail(std::string_view reason, Payload response) {
  ended_ = true;
  gate_.failed_.add();
  audit_failure(reason);
  context_.loop->call_after(gate_.listener_.failure_delay_ms,
                            [weak = weak_from_this(), last = std::move(response)] {
                              if (const auto self = weak.lock()) self->responder_.close_connection(last);
                            });
}

void ServerLogin::audit_failure(std::string_view reason) {
  std::string_view who;
  if (exchange_) who = exchange_->claimed_name();
  if (logged_in_) who = context_.principal.text;
  gate_.audit_.failed_login(gate_.clock_.now().mono_ms, {who, context_.peer.host, context_.listener},
                            mechanism_ ? name_of(mechanism_->mechanism) : "", reason);
}

Payload ServerLogin::token_response(std::string_view token, int64_t session_ms) const {
  if (!expects_token())
    return framed(wire::SaslAuthenticateResponse{0, std::nullopt, to_bytes(token), session_ms});
  wire::Writer writer;
  writer.write_raw(as_bytes(token));
  return writer.take_framed();
}

Payload ServerLogin::error_response(ErrorCode code, std::string message) const {
  if (expects_token()) return {};  // a bare token has no place for an error
  return framed(wire::SaslAuthenticateResponse{static_cast<int16_t>(code), std::move(message), {}, 0});
}

}  // namespace millrace::link
