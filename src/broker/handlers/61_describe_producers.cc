// DescribeProducers (61), version 0: the producers with an id that the leader of a partition remembers
// (KIP-664).
#include <set>

#include "broker/handlers/handlers.h"
#include "broker/request/handler_context.h"
#include "wire/messages/describe_producers.h"

namespace millrace::broker {
namespace {

using ProducersResponse = wire::DescribeProducersResponse;
using ProducersOfPartition = ProducersResponse::PartitionResponse;

struct ProducersJob {
  struct Asked {
    size_t topic = 0, partition = 0;  // of the response
    PartitionRef replica;
  };
  SharedCall call;
  ProducersResponse response;
  std::vector<Asked> asked;
};

void refuse_producers(ProducersOfPartition& answer, ErrorCode code, std::string message) {
  answer.error_code = static_cast<int16_t>(wire_code(code));
  answer.error_message.reset();
  if (!message.empty()) answer.error_message = std::move(message);
}

void run_describe_producers(ProducersJob& job) {
  for (const ProducersJob::Asked& asked : job.asked) {
    ProducersOfPartition& answer = job.response.topics[asked.topic].partitions[asked.partition];
    const auto producers = asked.replica->lookup().producers();
    if (!producers.ok()) {
      refuse_producers(answer, producers.code(), producers.error().message);
      continue;
    }
    answer.active_producers.reserve(producers->size());
    for (const partition::ActiveProducer& p : *producers) {
      answer.active_producers.push_back({p.id.v, p.epoch.v, p.last_sequence, p.last_timestamp_ms,
                                         p.coordinator_epoch, p.txn_first_offset.v});
    }
  }
}

}  // namespace

void handle(Call call, wire::DescribeProducersRequest& request) {
  auto job = std::make_shared<ProducersJob>();
  // A partition that is named twice is described once, so that the answer is never larger than one for all.
  std::set<std::pair<std::string_view, int32_t>> seen;
  for (const auto& topic : request.topics) {
    auto& out = job->response.topics.emplace_back();
    out.name = topic.name;
    const bool allowed = call.may(Operation::read, Resource::topic(topic.name));
    const meta::Topic* known = call.view().image->topic(topic.name);
    for (const int32_t index : topic.partition_indexes) {
      if (!seen.emplace(topic.name, index).second) continue;
      auto& answer = out.partitions.emplace_back();
      answer.partition_index = index;
      const PartitionRef* found = known == nullptr ? nullptr : call.view().partition(known->id, index);
      if (!allowed) {
        refuse_producers(answer, ErrorCode::topic_authorization_failed, "");
      } else if (found == nullptr) {
        const ErrorCode why = absence(known, index, call.broker().config().node_id);
        refuse_producers(answer, why,
                         why == ErrorCode::unknown_topic_or_partition ? "there is no such partition" : "");
      } else if ((*found)->in_doubt(call.now())) {
        refuse_producers(answer, ErrorCode::not_leader_or_follower, "");
      } else {
        job->asked.push_back({job->response.topics.size() - 1, out.partitions.size() - 1, *found});
      }
    }
  }
  job->call = share(std::move(call));
  // If a log is at rest, its producers are read from the disk.
  job->call->broker().environment().disk->run_in(
      io::Lane::read, job->call->loop(), [job] { run_describe_producers(*job); },
      [job] { job->call->reply(job->response); });
}

}  // namespace millrace::broker
