#include "client/admin/store/backup.h"

namespace millrace::client {
namespace {

// The broker with the lowest id makes the regular points, so it knows why they fail. Metadata still list a lost broker for some seconds.
Result<int32_t> first_reachable_broker(Session& session) {
  TRY_ASSIGN(const ClusterView view, session.metadata(std::vector<std::string>{}));
  Result<Link> link = ErrorCode::broker_not_available;
  for (const auto& broker : view.brokers()) {
    link = session.wait<Link>([&](auto done) {
      session.client().reach(Target::broker(broker.first), session.client().deadline_after(0),
                             std::move(done));
    });
    if (link) return broker.first;
    if (link.code() != ErrorCode::closed) break;
  }
  return link.error();
}

}  // namespace

Result<wire::BackupResponse> ask_backup(Session& session, BackupAction action, wire::BackupRequest request,
                                        int32_t wait_ms) {
  TRY_ASSIGN(const int32_t broker, first_reachable_broker(session));
  request.action = static_cast<int8_t>(action);
  request.timeout_ms = wait_ms;
  const int64_t timeout_ms = wait_ms + session.timeout_ms();
  const CallOptions options{.timeout_ms = timeout_ms, .request_timeout_ms = timeout_ms, .once = true};
  TRY_ASSIGN(wire::BackupResponse response, session.wait<wire::BackupResponse>([&](auto done) {
    session.client().call(Target::broker(broker), request, options, nullptr, std::move(done));
  }));
  TRY(status_of_result(response));
  return response;
}

Status clear_remote_cache(Session& session, int32_t broker) {
  wire::BackupRequest request;
  request.action = static_cast<int8_t>(BackupAction::clear_cache);
  TRY_ASSIGN(const wire::BackupResponse response, session.call(Target::broker(broker), request));
  return status_of_result(response);
}

}  // namespace millrace::client
