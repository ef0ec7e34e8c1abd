// Mirror (21001), version 0: Millrace's own request for mirrors. Any broker answers it.
#include "broker/handlers/security_change.h"
#include "broker/mirror/mirrors.h"
#include "broker/request/authorization.h"
#include "wire/mirror_action.h"

namespace millrace::broker {

void handle(Call call, wire::MirrorRequest& request) {
  constexpr std::string_view kVerbs[] = {"",       "",        "create",   "alter",  "delete",  "pause",
                                         "resume", "promote", "failover", "resync", "reverse", ""};
  static_assert(std::size(kVerbs) == static_cast<size_t>(MirrorAction::describe) + 1);
  const size_t action = static_cast<uint8_t>(request.action);
  const Status admitted =
      action >= std::size(kVerbs)
          ? Error(ErrorCode::invalid_request, "This action is not known.")
          : check_cluster_permission(call, kVerbs[action].empty() ? Operation::describe : Operation::alter);
  if (!admitted) return call.reply(mirror_response_of(admitted));
  const std::string changed =
      kVerbs[action].empty() ? "" : fmt::format("mirror {}: {}", request.name, kVerbs[action]);
  Mirrors& mirrors = *call.loop_state().mirrors;
  mirrors.loop().post([&mirrors, request = std::move(request),
                       reply = reply_from_any_loop<wire::MirrorResponse>(std::move(call), changed)] {
    mirrors.serve(request, reply);
  });
}

}  // namespace millrace::broker
