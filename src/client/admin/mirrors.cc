#include "client/admin/mirrors.h"

namespace millrace::client {

Result<wire::MirrorResponse> ask_mirror(Session& session, MirrorAction action, wire::MirrorRequest request) {
  request.action = static_cast<int8_t>(action);
  std::function<ErrorCode(const wire::MirrorResponse&)> error_of;
  if (action != MirrorAction::status) error_of = [](const auto&) { return ErrorCode::none; };
  TRY_ASSIGN(wire::MirrorResponse response, session.call(Target::any(), std::move(request), error_of));
  TRY(status_of_result(response));
  return response;
}

}  // namespace millrace::client
