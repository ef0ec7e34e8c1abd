#include "client/admin/cluster/nodes.h"

#include "client/admin/cluster/log_dirs.h"
#include "client/admin/topics/configs.h"
#include "wire/messages/add_raft_voter.h"
#include "wire/messages/remove_raft_voter.h"
#include "wire/messages/unregister_broker.h"

namespace millrace::client {
namespace {

template <class Request>
Status change_node(Session& session, const Request& request, ErrorCode done_before,
                   int64_t deadline_mono_ms) {
  const Status done = with_retries(session, deadline_mono_ms, [&]() -> Status {
    TRY_ASSIGN(const auto response, session.call(Target::any(), request));
    return status_of_result(response);
  });
  return done.code() == done_before ? Status() : done;
}

}  // namespace

Status add_voter(Session& session, const QuorumReplica& observer, int64_t deadline_mono_ms) {
  wire::AddRaftVoterRequest request;
  request.cluster_id.reset();
  request.timeout_ms = static_cast<int32_t>(session.timeout_ms());
  request.voter_id = observer.node;
  request.voter_directory_id = observer.directory;
  return change_node(session, request, ErrorCode::duplicate_voter, deadline_mono_ms);
}

Status remove_voter(Session& session, const QuorumReplica& voter, int64_t deadline_mono_ms) {
  wire::RemoveRaftVoterRequest request;
  request.cluster_id.reset();
  request.voter_id = voter.node;
  request.voter_directory_id = voter.directory;
  return change_node(session, request, ErrorCode::voter_not_found, deadline_mono_ms);
}

Status unregister_broker(Session& session, int32_t broker, int64_t deadline_mono_ms) {
  wire::UnregisterBrokerRequest request;
  request.broker_id = broker;
  return change_node(session, request, ErrorCode::broker_id_not_registered, deadline_mono_ms);
}

Status set_cordoned(Session& session, int32_t broker, bool cordoned, int64_t deadline_mono_ms) {
  const ConfigChanges change{
      {"cordoned.log.dirs", cordoned ? std::optional<std::string>("*") : std::nullopt}};
  return with_retries(session, deadline_mono_ms, [&] {
    return change_configs(session, {.broker = broker, .through_any_broker = true}, change);
  });
}

// If a broker does not answer, the controller still rejects moves to it.
Layout plannable_layout(Session& session, const ClusterState& state) {
  Layout layout = state.layout();
  for (auto& [id, broker] : layout.brokers) {
    if (!broker.alive) continue;
    const Result<LogDirs> directories = describe_log_dirs(session, id, PartitionsByTopic());
    if (directories.ok() && !directories->empty() && directories->front().is_cordoned) broker.alive = false;
  }
  return layout;
}

}  // namespace millrace::client
