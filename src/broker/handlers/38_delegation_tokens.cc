// CreateDelegationToken (38) and DescribeDelegationToken (41), versions 1-3; RenewDelegationToken (39) and
// ExpireDelegationToken (40), versions 1-2 (KIP-48).
//   2 flexible | 3 tokens for other users (KIP-373)
#include <algorithm>
#include <set>

#include "broker/handlers/security_change.h"
#include "wire/messages/create_delegation_token.h"
#include "wire/messages/describe_delegation_token.h"
#include "wire/messages/expire_delegation_token.h"
#include "wire/messages/renew_delegation_token.h"

namespace millrace::broker {
namespace {

using security::DelegationToken;

// A client that has logged in with a token must not get further tokens: its access would never end.
Status admit_token_request(const Call& call) {
  if (call.principal().anonymous() || call.principal().by_token)
    return Error(ErrorCode::delegation_token_request_not_allowed, "needs a login without a token");
  if (call.broker().config().token_secret.empty())
    return Error(ErrorCode::delegation_token_auth_disabled, "delegation.token.secret.key is not set");
  return {};
}

Bytes hmac_of_token(const Call& call, const DelegationToken& token) {
  return security::token_hmac(call.broker().config().token_secret, token.id);
}

Bytes token_fingerprint(ByteView hmac) {
  return security::digest(security::Hash::sha256, hmac);
}

Result<std::string> token_principal(const std::string& type, const std::string& name) {
  if (type != "User") return Error(ErrorCode::invalid_principal_type, "the type must be User");
  return security::Principal::user(name).text;
}

void split_principal(const std::string& text, std::string& type, std::string& name) {
  const security::Principal principal{text};
  type = principal.type();
  name = principal.name();
}

template <class Item>
void put_token_principals(const DelegationToken& token, Item& item) {
  split_principal(token.owner, item.principal_type, item.principal_name);
  split_principal(token.requester, item.token_requester_principal_type, item.token_requester_principal_name);
}

// A login with a token has no groups, so it would escape what the roles of the owner's groups deny.
bool is_restricted_by_groups(const Call& call) {
  const security::AclSet& acls = call.view().image->acls();
  const security::AclSet::Roles own = acls.roles_of(call.principal().text);
  const security::AclSet::Roles all = acls.roles_of(call.principal().text, call.principal().groups);
  return all != own && std::ranges::any_of(acls.matching({.permission = security::Permission::deny}),
                                           [&](const security::Acl& acl) {
                                             return std::ranges::binary_search(all, acl.principal) &&
                                                    !std::ranges::binary_search(own, acl.principal);
                                           });
}

// Fills in all but the times. The owner and the requester are also set if the request is refused.
Status prepare_token(const Call& call, const wire::CreateDelegationTokenRequest& request,
                     DelegationToken& token) {
  token.owner = token.requester = call.principal().text;
  TRY(admit_token_request(call));
  if (!request.owner_principal_name.value_or("").empty()) {
    TRY_ASSIGN(token.owner,
               token_principal(request.owner_principal_type.value_or(""), *request.owner_principal_name));
  }
  if (token.owner != token.requester &&
      !call.may(Operation::create_tokens, {security::ResourceType::user, token.owner}))
    return Error(ErrorCode::delegation_token_authorization_failed, "needs CREATE_TOKENS on the owner");
  if (token.owner == token.requester && is_restricted_by_groups(call))
    return Error(ErrorCode::delegation_token_authorization_failed,
                 "a role of the user's groups has DENY entries");
  for (const auto& r : request.renewers) {
    TRY_ASSIGN(std::string renewer, token_principal(r.principal_type, r.principal_name));
    token.renewers.push_back(std::move(renewer));
  }
  token.id = call.broker().environment().random->uuid().to_string();
  token.fingerprint = token_fingerprint(hmac_of_token(call, token));
  return {};
}

// Writes the result to the audit log, and returns the error code for the response.
int16_t audit_token_change(const Call& call, const Result<control::TokenReply>& reply) {
  const ErrorCode code = reply.ok() ? reply->outcome.error : reply.code();
  call.audit(code == ErrorCode::none ? "token " + reply->token.id + " of " + reply->token.owner : "token",
             code);
  return static_cast<int16_t>(wire_code(code));
}

template <class Response>
void change_token_expiry(Call& call, control::ChangeTokenExpiry::Kind kind, ByteView hmac,
                         int64_t period_ms) {
  const auto respond = [](const Call& answered, const Result<control::TokenReply>& reply) {
    Response response;
    response.error_code = audit_token_change(answered, reply);
    response.expiry_timestamp_ms = response.error_code == 0 ? reply->token.expiry_ms : -1;
    return response;
  };
  Status admitted = admit_token_request(call);
  if (admitted.ok() && kind == control::ChangeTokenExpiry::Kind::renew && is_restricted_by_groups(call))
    admitted = ErrorCode::delegation_token_authorization_failed;
  control::ChangeTokenExpiry ask{kind, admitted.ok() ? token_fingerprint(hmac) : Bytes(),
                                 call.principal().text, period_ms};
  change_security(call, admitted, std::move(ask), respond);
}

bool may_see_token(const Call& call, const DelegationToken& token) {
  return token.is_managed_by(call.principal().text) ||
         call.may_quietly(Operation::describe, {security::ResourceType::delegation_token, token.id}) ||
         call.may_quietly(Operation::describe_tokens, {security::ResourceType::user, token.owner});
}

void describe_token(const Call& call, const DelegationToken& token,
                    wire::DescribeDelegationTokenResponse& response) {
  Bytes hmac = hmac_of_token(call, token);
  if (token_fingerprint(hmac) != token.fingerprint) return;  // made with an earlier secret key, so it is void
  auto& out = response.tokens.emplace_back();
  put_token_principals(token, out);
  out.issue_timestamp = token.issue_ms;
  out.expiry_timestamp = token.expiry_ms;
  out.max_timestamp = token.max_ms;
  out.token_id = token.id;
  out.hmac = std::move(hmac);
  for (const std::string& principal : token.renewers) {
    auto& renewer = out.renewers.emplace_back();
    split_principal(principal, renewer.principal_type, renewer.principal_name);
  }
}

}  // namespace

void handle(Call call, wire::CreateDelegationTokenRequest& request) {
  control::CreateToken ask;
  ask.lifetime_ms = request.max_lifetime_ms;
  const Status admitted = prepare_token(call, request, ask.token);
  auto respond = [token = ask.token](const Call& answered, const Result<control::TokenReply>& reply) {
    wire::CreateDelegationTokenResponse response;
    response.error_code = audit_token_change(answered, reply);
    put_token_principals(token, response);
    if (response.error_code != 0) return response;
    response.issue_timestamp_ms = reply->token.issue_ms;
    response.expiry_timestamp_ms = reply->token.expiry_ms;
    response.max_timestamp_ms = reply->token.max_ms;
    response.token_id = token.id;
    response.hmac = hmac_of_token(answered, token);
    return response;
  };
  change_security(call, admitted, std::move(ask), std::move(respond));
}

void handle(Call call, wire::RenewDelegationTokenRequest& request) {
  change_token_expiry<wire::RenewDelegationTokenResponse>(call, control::ChangeTokenExpiry::Kind::renew,
                                                          request.hmac, request.renew_period_ms);
}

void handle(Call call, wire::ExpireDelegationTokenRequest& request) {
  change_token_expiry<wire::ExpireDelegationTokenResponse>(call, control::ChangeTokenExpiry::Kind::expire,
                                                           request.hmac, request.expiry_time_period_ms);
}

// As in Kafka, the list of owners also selects the tokens that these principals have requested or may renew.
void handle(Call call, wire::DescribeDelegationTokenRequest& request) {
  wire::DescribeDelegationTokenResponse response;
  response.error_code = static_cast<int16_t>(admit_token_request(call).code());
  if (response.error_code != 0) return call.reply(response);
  std::set<std::string> owners;
  if (request.owners) {
    for (const auto& o : *request.owners) owners.insert(o.principal_type + ":" + o.principal_name);
  }
  const auto listed = [&](const std::string& principal) {
    return !request.owners || owners.contains(principal);
  };
  call.view().image->tokens().for_each([&](const std::string&, const meta::TokenRef& token) {
    const bool selected =
        listed(token->owner) || listed(token->requester) || std::ranges::any_of(token->renewers, listed);
    if (selected && may_see_token(call, *token)) describe_token(call, *token, response);
  });
  call.reply(response);
}

}  // namespace millrace::broker
