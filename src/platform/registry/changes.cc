#include "platform/registry/changes.h"

#include <nlohmann/json.hpp>

#include "platform/registry/client/contract.h"
#include "platform/registry/forwarded.h"
#include "platform/registry/history.h"
#include "platform/service/signature.h"
#include "security/crypto.h"

namespace millrace::registry {
namespace {

constexpr int64_t kProbeMs = 2'000;
constexpr int64_t kForwardMs = 5'000;

// Asks each time, so that a registry whose cluster has been replaced forwards nothing.
Result<std::string> cluster_id_of(blocking::Session& session) {
  TRY_ASSIGN(const client::ClusterView view, session.metadata(std::vector<std::string>()));
  return view.cluster_id();
}

/// Whoever receives a signature can test guesses of the password with it, so each guess is made slow.
std::string password_key(const blocking::Session& session, const std::string& topic) {
  constexpr int32_t kIterations = 4096;
  const auto& login = session.client().options().login;
  if (!login || login->config().password.empty()) return "";
  return security::to_base64(
      security::pbkdf2(security::Hash::sha256, login->config().password, as_bytes(topic), kIterations));
}

/// The subject whose rights the change needs.
std::string changed_subject(const Endpoint& endpoint, const RegistryCall& call) {
  return endpoint.action == Action::add || endpoint.action == Action::remove ? call.subject() : call.scope();
}

/// The changes that put lost schemas back. They come before the loss is accepted, while consumers still wait.
bool restores(const Endpoint& endpoint, const RegistryCall& call) {
  if (endpoint.run == accept_loss || endpoint.run == put_mode || endpoint.run == delete_mode) return true;
  return (endpoint.run == register_version || endpoint.run == delete_version) &&
         call.mode_of(call.subject()) == Mode::importing;
}

Outcome run_change(const Endpoint& endpoint, const RegistryCall& call) {
  Outcome outcome = endpoint.run(call);
  if (outcome.ok() && !outcome->records.empty() && !restores(endpoint, call)) TRY(check_no_loss(call.store));
  return outcome;
}

/// For the error of a request to the brokers. `may_retry` is false if the change may have been made.
Checked<http::Response> after_error(const Error& error, bool may_retry) {
  const std::string why = fmt::format("{} ({})", error.message, error_name(error.code));
  switch (error.code) {
    case ErrorCode::message_too_large:
    case ErrorCode::record_list_too_large:
      return response_of(Refusal{Code::schema_too_large, "The change exceeds max.message.bytes: " + why});
    case ErrorCode::policy_violation:
      return response_of(
          Refusal{Code::store_error, "The registry is read-only until its mirror is promoted: " + why});
    case ErrorCode::invalid_config:
    case ErrorCode::topic_authorization_failed:
      return response_of(Refusal{Code::store_error, "The change cannot be stored: " + why});
    default:
      const Refusal unknown{Code::timeout, "The change was not confirmed, but may take effect: " + why};
      if (may_retry) return unknown;
      return response_of(unknown);
  }
}

}  // namespace

http::Response response_of(Outcome outcome) {
  if (!outcome.ok())
    return http::error_response(outcome.error().status(), outcome.error().number(), outcome.error().message);
  const int status = outcome->body.empty() ? 204 : 200;
  return {status, std::move(outcome).value().body};
}

Changes::Changes(blocking::Session& session, SchemasTopic& topic, const RegistryOptions& options,
                 WriterClaim self, Trace trace)
    : session_(session),
      topic_(topic),
      options_(options),
      self_(self),
      password_key_(password_key(session, options.topic.name)),
      trace_(std::move(trace)),
      prober_({.tls = options.peer_tls, .timeout_ms = kProbeMs, .body_bytes_max = 4096}),
      forwarder_({.tls = options.peer_tls, .timeout_ms = kForwardMs}),
      writer_(topic, std::move(self)) {}

http::Response Changes::execute(const Endpoint& endpoint, const http::Request& request) {
  return persist(endpoint, request, nullptr);
}

http::Response Changes::execute_forwarded(const http::Request& request) {
  const bool trusted = !self_.nonce.empty() && service::is_signed(request, self_.nonce + password_key_,
                                                                  session_.wall_ms(), self_.url);
  const std::optional<Forwarded> change = trusted ? decode_forwarded(request.body) : std::nullopt;
  if (!change)
    return response_of(Refusal{Code::not_signed, "This route is for the instances of one registry."});
  if (const std::string_view theirs = request.header(service::kClusterHeader); !theirs.empty()) {
    const Result<std::string> own = cluster_id_of(session_);
    if (!own.ok() || *own != theirs)
      return response_of(Refusal{Code::not_signed, "This registry belongs to another cluster."});
  }
  return persist(*change->endpoint, change->request, &change->subject);
}

http::Response Changes::persist(const Endpoint& endpoint, const http::Request& request,
                                const std::string* permitted) {
  const int64_t deadline_ms = session_.mono_ms() + options_.write_timeout_ms;
  for (int64_t pause_ms = 2;; pause_ms = std::min<int64_t>(2 * pause_ms, 200)) {
    Attempt result = attempt(endpoint, request, permitted);
    if (result.ok()) return std::move(result).value();
    if (session_.mono_ms() >= deadline_ms || !session_.pause(pause_ms).ok())
      return response_of(result.error());
  }
}

Changes::Attempt Changes::attempt(const Endpoint& endpoint, const http::Request& request,
                                  const std::string* permitted) {
  const Result<StorePtr> current = topic_.current();
  const StorePtr store = current.ok() ? *current : topic_.snapshot();
  if (!store) return after_error(current.error(), true);
  // A loss that only this instance knows of must reach the writer first, and be there to be accepted.
  const StorePtr earlier = topic_.earlier();
  if (current.ok() && earlier && lacks_loss(*store, *earlier)) {
    if (const Status s = topic_.record_loss(*store); !s.ok()) return after_error(s.error(), true);
  }
  const RegistryCall call{*store, options_.policy, request};
  Outcome outcome = run_change(endpoint, call);
  // Producers register their schema at each start. If it exists, that needs no right, writer or broker.
  const bool unchanged = outcome.ok() && outcome->records.empty();
  // But a restored cluster may give its id to another schema, and the service may be stopping for that reason.
  const bool may_be_replaced =
      current.code() == ErrorCode::inconsistent_cluster_id || current.code() == ErrorCode::cancelled;
  if (!current.ok() && (may_be_replaced || !(unchanged && endpoint.action == Action::add)))
    return after_error(current.error(), true);
  if (!outcome.ok() || unchanged) return response_of(std::move(outcome));

  const WriterClaim& claim = store->claim();
  if (permitted != nullptr) {
    if (claim.instance != self_.instance || *permitted != changed_subject(endpoint, call))
      return response_of(Refusal{Code::not_the_writer, "The writer or the subject's alias has changed."});
    return commit(endpoint, call, std::move(outcome).value());
  }
  const Status allowed = check_access(callers_, options_.topic.name, options_.grants, request,
                                      endpoint.action, changed_subject(endpoint, call));
  if (allowed.code() == ErrorCode::permission_denied)
    return response_of(Refusal{Code::forbidden, allowed.error().message});
  if (!allowed.ok()) return after_error(allowed.error(), true);

  if (claim.instance != self_.instance) {
    if (can_forward(claim, request)) {
      if (std::optional<Attempt> forwarded = forward(claim, endpoint, call)) return std::move(*forwarded);
    }
    if (!options_.may_lead)
      return response_of(
          Refusal{Code::no_writer, "No writer answers, and this instance has leader.eligibility=false."});
  }
  return commit(endpoint, call, std::move(outcome).value());
}

Changes::Attempt Changes::commit(const Endpoint& endpoint, const RegistryCall& call, Answer answer) {
  if (const Status prepared = topic_.prepare_for_writes(); !prepared.ok())
    return after_error(prepared.error(), true);
  const std::lock_guard lock(mutex_);
  const Result<int64_t> lost_term = endpoint.run == accept_loss || !call.store.history().loss.empty()
                                        ? topic_.lost_term()
                                        : Result<int64_t>(-1);
  if (!lost_term.ok()) return after_error(lost_term.error(), true);
  const Result<StorePtr> base = writer_.acquire(call.store.claim().term, *lost_term);
  if (!base.ok()) return after_error(base.error(), true);
  if (base->get() != &call.store) {
    const RegistryCall again{**base, call.policy, call.request};
    if (changed_subject(endpoint, again) != changed_subject(endpoint, call))
      return Refusal{Code::timeout, "The subject's alias has changed."};
    Outcome outcome = run_change(endpoint, again);
    if (!outcome.ok() || outcome->records.empty()) return response_of(std::move(outcome));
    answer = std::move(outcome).value();
  }
  if (const Status written = writer_.write(**base, answer.records); !written.ok())
    return after_error(written.error(),
                       endpoint.repeatable() || written.code() == ErrorCode::producer_fenced);
  trace_.info("{} {} by {}, in term {}", call.request.method, call.request.target,
              call.request.principal.text, (*base)->claim().term);
  return response_of(std::move(answer));
}

bool Changes::can_forward(const WriterClaim& claim, const http::Request& request) const {
  // What arrived encrypted must stay so.
  if (claim.nonce.empty() || (request.tls && !claim.url.starts_with("https://"))) return false;
  // The process may be paused, or its address may now belong to the registry of another cluster.
  const Result<http::Response> probed =
      prober_.send({.url = claim.url + std::string(kInstancePath), .cancelled = &cancelled_});
  if (probed.ok() && serde::string_member(object_of(probed->body), "instance") == claim.instance) return true;
  trace_.info("the writer at {} does not answer: {}", claim.url,
              probed.ok() ? "another process has its address" : probed.error().message);
  return false;
}

std::optional<Changes::Attempt> Changes::forward(const WriterClaim& claim, const Endpoint& endpoint,
                                                 const RegistryCall& call) {
  http::ClientRequest copy{.method = "POST",
                           .url = claim.url + std::string(kForwardedPath),
                           .body = encode_forwarded(endpoint, changed_subject(endpoint, call), call.request),
                           .content_type = "application/octet-stream",
                           .cancelled = &cancelled_};
  const Result<std::string> cluster_id = cluster_id_of(session_);
  if (!cluster_id.ok()) return after_error(cluster_id.error(), true);
  copy.headers = {
      service::signature_header(claim.nonce + password_key_, session_.wall_ms(), copy.url, copy.body),
      {service::kClusterHeader, *cluster_id}};
  Result<http::Response> response = forwarder_.send(copy);
  if (!response.ok()) {
    const Refusal failed{
        Code::forwarding_failed,
        "The writer did not confirm the change, but it may take effect: " + response.error().message};
    if (endpoint.repeatable() || response.code() == ErrorCode::closed) return failed;
    return response_of(failed);
  }
  if (response->status == static_cast<int>(Code::not_signed)) {
    trace_.warn(
        "the writer at {} rejects the change: its cluster, its password at the brokers or its clock differs",
        claim.url);
    return std::nullopt;
  }
  if (response->status == static_cast<int>(Code::not_the_writer))
    return Refusal{Code::no_writer, "The writer keeps changing."};
  if (response->status / 100 == 2) {
    if (const Result<StorePtr> seen = topic_.current(); !seen.ok())
      return after_error(seen.error(), endpoint.repeatable());
  }
  return http::Response{response->status, std::move(response->body)};
}

}  // namespace millrace::registry
