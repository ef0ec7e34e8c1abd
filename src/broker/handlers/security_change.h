// What the handlers for ACLs, users, delegation tokens, quotas and features share.
#pragma once

#include "broker/cluster/controller_channel.h"
#include "broker/handlers/handlers.h"
#include "broker/request/handler_context.h"

namespace millrace::broker {

/// Error: cluster_authorization_failed.
inline Status check_cluster_permission(const Call& call, Operation operation) {
  if (call.may(operation, Resource::cluster())) return {};
  return Error(
      ErrorCode::cluster_authorization_failed,
      "This request needs the permission " + std::string(security::name_of(operation)) + " on the cluster.");
}

/// Sets the error code and the error message of a response or of one of its items.
template <class Item>
void put_outcome(const control::Outcome& outcome, Item& item) {
  item.error_code = static_cast<int16_t>(wire_code(outcome.error));
  item.error_message = outcome.ok() ? std::nullopt : std::optional(outcome.message);
}

/// The outcome of one item, or the error of the whole request.
inline control::Outcome outcome_at(const Result<control::Outcomes>& reply, size_t item) {
  return reply.ok() ? (*reply)[item] : control::Outcome::of(reply.error());
}

/// Passes `request` to the controller, and replies with `respond(call, Result<Reply>)`. If `admitted` is an
/// error or the cluster's format level is too low, `respond` gets that error at once.
template <class Request, class Respond>
void change_security(Call& call, Status admitted, Request request, Respond respond) {
  if (admitted.ok())
    admitted = meta::check_format_level(call.view().image->format_level(), meta::kFormatSecurity);
  if (!admitted.ok()) return call.reply(respond(call, admitted.error()));
  const SharedCall shared = share(std::move(call));
  shared->broker().controller().ask_from(
      shared->loop(), std::move(request),
      [shared, respond = std::move(respond)](const auto& reply) { shared->reply(respond(*shared, reply)); });
}

/// A callback that answers `call`, and writes `changed` to the audit log unless that is empty. Call it once.
template <class Response>
std::function<void(Response)> reply_from_any_loop(Call call, std::string changed) {
  // The call must end on its own loop, so the callback has only a pointer to this holder.
  const auto held = std::make_shared<SharedCall>(share(std::move(call)));
  return [held, changed = std::move(changed), &home = (*held)->loop()](Response response) {
    home.post([shared = std::move(*held), changed, response = std::move(response)] {
      if (!changed.empty()) shared->audit(changed, static_cast<ErrorCode>(response.error_code));
      shared->reply(response);
    });
  };
}

}  // namespace millrace::broker
