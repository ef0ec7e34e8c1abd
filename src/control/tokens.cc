// The life of delegation tokens (KIP-48): creation, renewal, expiry.
#include <algorithm>

#include "base/saturating.h"
#include "control/controller.h"
#include "control/draft.h"

namespace millrace::control {
namespace {

constexpr std::string_view kTokenPeriod = "delegation.token.expiry.time.ms";

Decision<TokenReply> refuse_token(ErrorCode code, std::string why) {
  return {{.outcome = {code, std::move(why)}}, {}};
}

// A client asks for the longest time by 0 or less.
int64_t granted_ms(int64_t asked_ms, int64_t most_ms) {
  return asked_ms > 0 ? std::min(asked_ms, most_ms) : most_ms;
}

Decision<TokenReply> store_token(security::DelegationToken token, int64_t period_ms, Now now) {
  token.expiry_ms = std::min(token.max_ms, saturating_add(now.wall_ms, period_ms));
  return {{.token = token}, {meta::TokenRecord{token}}};
}

}  // namespace

Decision<TokenReply> Controller::handle(const CreateToken& request, Now now) {
  security::DelegationToken token = request.token;
  size_t bytes = token.owner.size() + token.requester.size();
  for (const std::string& renewer : token.renewers) bytes += renewer.size();
  if (bytes > limits_.name_bytes)
    return refuse_token(ErrorCode::policy_violation, "The principals of the token are too long.");
  size_t of_requester = 0;
  image_.tokens().for_each([&](const std::string&, const meta::TokenRef& t) {
    if (t->requester == token.requester) ++of_requester;
  });
  if (image_.tokens().size() >= limits_.tokens_total || of_requester >= limits_.tokens_per_requester) {
    next_token_check_mono_ms_ = 0;  // some may have expired
    return refuse_token(ErrorCode::policy_violation, "There are too many tokens.");
  }
  token.issue_ms = now.wall_ms;
  token.max_ms = saturating_add(
      now.wall_ms,
      granted_ms(request.lifetime_ms, view(image_).broker_number("delegation.token.max.lifetime.ms")));
  return store_token(std::move(token), view(image_).broker_number(kTokenPeriod), now);
}

Decision<TokenReply> Controller::handle(const ChangeTokenExpiry& request, Now now) {
  meta::TokenRef token;
  image_.tokens().for_each([&](const std::string&, const meta::TokenRef& t) {
    if (t->fingerprint == request.fingerprint) token = t;
  });
  if (!token) return refuse_token(ErrorCode::delegation_token_not_found, "No token has this HMAC.");
  if (!token->is_managed_by(request.principal))
    return refuse_token(ErrorCode::delegation_token_owner_mismatch,
                        "The client is neither owner nor renewer.");
  const bool renew = request.kind == ChangeTokenExpiry::Kind::renew;
  if (!renew && request.period_ms < 0) {
    Decision<TokenReply> removal{{.token = *token}, {meta::RemoveTokenRecord{token->id}}};
    removal.reply.token.expiry_ms = now.wall_ms;
    return removal;
  }
  if (token->expired(now.wall_ms))
    return refuse_token(ErrorCode::delegation_token_expired, "The token has expired.");
  return store_token(
      *token,
      renew ? granted_ms(request.period_ms, view(image_).broker_number(kTokenPeriod)) : request.period_ms,
      now);
}

// This only frees memory: every login checks the token's expiry time itself.
void Controller::remove_expired_tokens(Draft& draft, Now now) {
  if (image_.tokens().empty() || now.mono_ms < next_token_check_mono_ms_) return;
  next_token_check_mono_ms_ =
      saturating_add(now.mono_ms, view(image_).broker_number("delegation.token.expiry.check.interval.ms"));
  image_.tokens().for_each([&](const std::string& id, const meta::TokenRef& token) {
    if (token->expired(now.wall_ms)) draft.add(meta::RemoveTokenRecord{id});
  });
}

}  // namespace millrace::control
