// Backup (21000), version 0: Millrace's own request for restore points and branches. Any broker answers it.
#include "broker/backup/backup_job.h"
#include "broker/handlers/security_change.h"
#include "broker/request/authorization.h"
#include "broker/tiering/tiering.h"

namespace millrace::broker {
namespace {

// A restore brings back records that were deleted, so the rights on a topic are not enough for it.
Status authorize_backup(const Call& call, const wire::BackupRequest& request) {
  const auto action = static_cast<BackupAction>(request.action);
  if (request.action < 0 || action > BackupAction::take_over)
    return Error(ErrorCode::invalid_request, "This action is not known.");
  const bool only_reads = action == BackupAction::list || action == BackupAction::list_clusters ||
                          action == BackupAction::clear_cache || action == BackupAction::list_deleted ||
                          action == BackupAction::list_timelines;
  if (action != BackupAction::branch)
    return check_cluster_permission(call, only_reads ? Operation::describe : Operation::alter);
  if (call.may(Operation::read, Resource::topic(request.topic)) && may_create_topic(call, request.new_topic))
    return {};
  return Error(ErrorCode::topic_authorization_failed,
               "A branch needs the permissions READ on its source and CREATE on itself.");
}

}  // namespace

void handle(Call call, wire::BackupRequest& request) {
  BackupService* service = call.broker().tiering().backups();
  Status admitted = authorize_backup(call, request);
  if (admitted && service == nullptr)
    admitted = Error(ErrorCode::invalid_config,
                     "Backups and branches need an object store: set remote.log.storage.url on all brokers.");
  if (!admitted) {
    wire::BackupResponse response;
    put_outcome(control::Outcome::of(admitted), response);
    return call.reply(response);
  }
  const auto action = static_cast<BackupAction>(request.action);
  const bool creates_topic = action == BackupAction::restore_topic || action == BackupAction::branch;
  const std::string changed =
      action == BackupAction::restore_cluster ? "the cluster, from " + request.cluster.to_string()
      : creates_topic                         ? "topic " + request.new_topic + ", from " + request.topic
      : action == BackupAction::take_over ? "the folder in the object store, from other copies of the cluster"
                                          : "";
  io::Loop& control_loop = *call.broker().environment().control_loop;
  const auto reply = reply_from_any_loop<wire::BackupResponse>(std::move(call), changed);
  control_loop.post(
      [service, request = std::move(request), reply] { BackupJob::serve(*service, request, reply).spawn(); });
}

}  // namespace millrace::broker
