// DescribeLogDirs (35), versions 1-5: sizes per directory and partition. Replicas that are being moved to
// another directory (AlterReplicaLogDirs) are listed there as future replicas, with the records that they
// lack.
//   2 also, only in Millrace: how long an fdatasync takes there, whether clients may not write
//   3 top-level error | 4 total and usable bytes of the volume
//   5 whether the directory is cordoned (KIP-1066): all directories of a drained broker are
#include <algorithm>
#include <map>
#include <set>

#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "broker/storage/partition_host.h"
#include "broker/storage/replica_moves.h"
#include "control/partitions/placement.h"
#include "wire/messages/describe_log_dirs.h"

namespace millrace::broker {
namespace {

struct LogDirsJob {
  SharedCall call;
  std::shared_ptr<const View> view;
  std::vector<DirectoryInfo> directories;
  std::vector<ReplicaMoves::Copy> copies;
  std::optional<std::map<std::string, std::set<int32_t>>> wanted;
  wire::DescribeLogDirsResponse response;
};

void run_log_dirs(LogDirsJob& job) {
  io::Disk& disk = *job.call->broker().environment().disk;
  std::map<std::string, wire::DescribeLogDirsResponse::DescribeLogDirsResult> results;
  for (const DirectoryInfo& d : job.directories) {
    auto& r = results[d.path];
    r.log_dir = d.path;
    r.is_cordoned = control::is_cordoned(*job.view->image, job.call->broker().config().node_id);
    if (d.state->failed()) {
      r.error_code = static_cast<int16_t>(ErrorCode::kafka_storage_error);
      continue;
    }
    r.sync_micros = d.sync_us;
    r.refuses_writes = d.state->full();
    if (const Result<uint64_t> total = disk.total_bytes(d.path); total.ok())
      r.total_bytes = static_cast<int64_t>(*total);
    if (const Result<uint64_t> free = disk.free_bytes(d.path); free.ok())
      r.usable_bytes = static_cast<int64_t>(*free);
  }
  job.view->image->topics().for_each([&](const std::string& name, const meta::TopicRef& topic) {
    const HostedTopic* hosted = job.view->hosted_topic(topic->id);
    if (hosted == nullptr || (job.wanted && !job.wanted->contains(name))) return;
    for (size_t i = 0; i < hosted->partitions.size(); ++i) {
      const PartitionRef& p = hosted->partitions[i];
      if (!p || (job.wanted && !job.wanted->at(name).contains(static_cast<int32_t>(i)))) continue;
      const auto r = results.find(p->directory());
      if (r == results.end() || r->second.error_code != 0) continue;
      if (r->second.topics.empty() || r->second.topics.back().name != name)
        r->second.topics.emplace_back().name = name;
      auto& out = r->second.topics.back().partitions.emplace_back();
      out.partition_index = static_cast<int32_t>(i);
      out.partition_size = static_cast<int64_t>(p->usage().bytes);
    }
  });
  for (const ReplicaMoves::Copy& c : job.copies) {
    const partition::PartitionName& name = c.partition->name();
    const auto r = results.find(c.directory);
    if (r == results.end() || r->second.error_code != 0) continue;
    if (job.wanted &&
        (!job.wanted->contains(name.topic) || !job.wanted->at(name.topic).contains(name.partition.v)))
      continue;
    auto topic = std::ranges::find_if(r->second.topics, [&](const auto& t) { return t.name == name.topic; });
    if (topic == r->second.topics.end()) {
      topic = r->second.topics.emplace(topic);
      topic->name = name.topic;
    }
    auto& out = topic->partitions.emplace_back();
    out.partition_index = name.partition.v;
    out.partition_size = static_cast<int64_t>(c.bytes);
    out.offset_lag = std::max<int64_t>(c.partition->usage().offsets.log_end - c.end, 0);
    out.is_future_key = true;
  }
  for (auto& [path, r] : results) job.response.results.push_back(std::move(r));
}

}  // namespace

void handle(Call call, wire::DescribeLogDirsRequest& request) {
  if (!call.may(Operation::describe, Resource::cluster()))
    return deny_cluster<wire::DescribeLogDirsResponse>(call);
  auto job = std::make_shared<LogDirsJob>();
  if (request.topics) {
    job->wanted.emplace();
    for (const auto& t : *request.topics)
      (*job->wanted)[t.topic].insert(t.partitions.begin(), t.partitions.end());
  }
  job->view = call.loop_state().view;
  job->call = share(std::move(call));
  HandlerContext& broker = job->call->broker();
  broker.environment().control_loop->post([&broker, job] {
    job->directories = broker.host().data_directories().describe();
    job->copies = broker.moves().copies();
    job->call->loop().post([&broker, job] {
      broker.environment().disk->run(
          job->call->loop(), [job] { run_log_dirs(*job); }, [job] { job->call->reply(job->response); });
    });
  });
}

}  // namespace millrace::broker
