// AlterReplicaLogDirs (34), versions 1-2: moves replicas to other data directories of this broker (KIP-113).
//   2 flexible
// Answered when the moves are recorded; DescribeLogDirs shows their progress. REPLICA_NOT_AVAILABLE: this
// broker has no replica of the partition; if it gets one later, the replica is created in that directory.
#include "broker/handlers/handlers.h"
#include "broker/request/handler_context.h"
#include "log/directory/checkpoints.h"
#include "wire/messages/alter_replica_log_dirs.h"

namespace millrace::broker {

void handle(Call call, wire::AlterReplicaLogDirsRequest& request) {
  struct Job {
    SharedCall call;
    wire::AlterReplicaLogDirsRequest request;
    wire::AlterReplicaLogDirsResponse response;
  };
  const bool allowed = call.may(Operation::alter, Resource::cluster());
  auto job = std::make_shared<Job>();
  job->request = std::move(request);
  job->call = share(std::move(call));
  HandlerContext& broker = job->call->broker();
  broker.environment().control_loop->post([&broker, job, allowed] {
    for (const auto& d : job->request.dirs) {
      for (const auto& t : d.topics) {
        auto& out = job->response.results.emplace_back();
        out.topic_name = t.name;
        for (const int32_t p : t.partitions) {
          const ErrorCode code = allowed ? broker.change_directory({t.name, PartitionId(p)}, d.path)
                                         : ErrorCode::cluster_authorization_failed;
          out.partitions.push_back({p, static_cast<int16_t>(wire_code(code))});
        }
      }
    }
    job->call->loop().post([job] {
      for (const auto& t : job->response.results) {
        for (const auto& p : t.partitions)
          job->call->audit(fmt::format("directory of {}-{}", t.topic_name.substr(0, 255), p.partition_index),
                           static_cast<ErrorCode>(p.error_code));
      }
      job->call->reply(job->response);
    });
  });
}

}  // namespace millrace::broker
