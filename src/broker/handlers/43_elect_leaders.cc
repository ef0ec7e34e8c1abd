// ElectLeaders (43), versions 0-2: elects the preferred leader (0), or the live replica with the best log if none is
// in sync (1). wire/election_type.h has the types that only Millrace knows.
//   1 election type, top-level error | 2 flexible
#include <map>

#include "broker/cluster/controller_channel.h"
#include "broker/handlers/handlers.h"
#include "broker/handlers/named_partitions.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "wire/messages/elect_leaders.h"

namespace millrace::broker {
namespace {

constexpr int64_t kLogReportsWaitMs = 8'000;  // less than the timeouts of clients and of forwarded requests
constexpr int64_t kLogReportsStepMs = 100;

using Elected = std::function<void(Result<control::ElectLeadersReply>)>;

// An unclean election needs the replicas' log reports, which arrive with their next heartbeats.
void elect_when_reported(const SharedCall& call, control::ElectLeaders ask, int64_t wait_ms,
                         const Elected& done) {
  ask.may_wait = wait_ms > 0;
  call->broker().controller().ask_from(call->loop(), ask, [=](Result<control::ElectLeadersReply> r) {
    if (!r.ok() || !r->waits) return done(std::move(r));
    call->loop().call_after(kLogReportsStepMs,
                            [=] { elect_when_reported(call, ask, wait_ms - kLogReportsStepMs, done); });
  });
}

}  // namespace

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
  auto reply = [shared, asked = std::move(asked),
                preview = is_preview(ask.type)](Result<control::ElectLeadersReply> r) {
    wire::ElectLeadersResponse response;
    std::map<std::string, std::vector<wire::ElectLeadersResponse::PartitionResult>> topics;
    const auto add = [&](const control::NamedPartition& p, ErrorCode code, const std::string& message) {
      wire::ElectLeadersResponse::PartitionResult out;
      out.partition_id = p.partition.v;
      out.error_code = static_cast<int16_t>(wire_code(code));
      out.error_message.reset();
      if (code != ErrorCode::none || preview) out.error_message = message;
      if (code != ErrorCode::election_not_needed && !preview)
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
  elect_when_reported(shared, std::move(ask), std::min<int64_t>(request.timeout_ms, kLogReportsWaitMs),
                      reply);
}

}  // namespace millrace::broker
