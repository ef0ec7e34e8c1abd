// ElectLeaders (43), versions 0-2: elects the preferred leader (0), or any replica if no other is left (1).
//   1 election type, top-level error | 2 flexible
#include <map>

#include "broker/cluster/controller_channel.h"
#include "broker/handlers/handlers.h"
#include "broker/handlers/named_partitions.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "wire/messages/elect_leaders.h"

namespace millrace::broker {

void handle(Call call, wire::ElectLeadersRequest& request) {
  control::ElectLeaders ask;
  ask.type = call.version() == 0 ? control::ElectionType::preferred
                                 : static_cast<control::ElectionType>(request.election_type);
  if (request.topic_partitions) {
    ask.partitions.emplace();
    for (auto& t : *request.topic_partitions) {
      clip_topic_name(t.topic);
      for (const int32_t p : t.partitions) {
        if (ask.partitions->size() < kNamedPartitionsMax)
          ask.partitions->push_back({t.topic, PartitionId(p)});
      }
    }
  }
  auto asked = ask.partitions;
  const SharedCall shared = share(std::move(call));
  auto reply = [shared, asked = std::move(asked)](Result<control::ElectLeadersReply> r) {
    wire::ElectLeadersResponse response;
    std::map<std::string, std::vector<wire::ElectLeadersResponse::PartitionResult>> topics;
    const auto add = [&](const control::NamedPartition& p, ErrorCode code, const std::string& message) {
      wire::ElectLeadersResponse::PartitionResult out;
      out.partition_id = p.partition.v;
      out.error_code = static_cast<int16_t>(wire_code(code));
      out.error_message.reset();
      if (code != ErrorCode::none) out.error_message = message;
      if (code != ErrorCode::election_not_needed)
        shared->audit(fmt::format("leader of {}-{}", p.topic, p.partition.v), code);
      topics[p.topic].push_back(std::move(out));
    };
    if (r.ok()) {
      for (const control::ElectedPartition& p : r->partitions)
        add(p.partition, p.outcome.error, p.outcome.message);
    } else {
      response.error_code = static_cast<int16_t>(wire_code(r.code()));
      if (asked) {
        for (const control::NamedPartition& p : *asked) add(p, r.code(), r.error().message);
      }
    }
    for (auto& [topic, results] : topics)
      response.replica_election_results.push_back({topic, std::move(results)});
    shared->reply(response);
  };
  if (!shared->may(Operation::alter, Resource::cluster()))
    return reply(Error(ErrorCode::cluster_authorization_failed, kNotAuthorized));
  shared->broker().controller().ask_from(shared->loop(), std::move(ask), std::move(reply));
}

}  // namespace millrace::broker
