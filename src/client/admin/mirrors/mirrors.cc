#include "client/admin/mirrors/mirrors.h"

#include <fmt/format.h>

#include "client/offsets.h"
#include "wire/messages/describe_transactions.h"
#include "wire/messages/fetch.h"

namespace millrace::client {

Result<wire::MirrorResponse> ask_mirror(Session& session, MirrorAction action, wire::MirrorRequest request) {
  request.action = static_cast<int8_t>(action);
  std::function<ErrorCode(const wire::MirrorResponse&)> error_of;
  if (action != MirrorAction::status && action != MirrorAction::describe &&
      action != MirrorAction::read_source && action != MirrorAction::compare_users)
    error_of = [](const auto&) { return ErrorCode::none; };
  TRY_ASSIGN(wire::MirrorResponse response, session.call(Target::any(), std::move(request), error_of));
  TRY(status_of_result(response));
  return response;
}

void check_mirror_source(Client& source, Done<void> done) {
  source.reach(Target::any(), source.deadline_after(0), [done = std::move(done)](const Result<Link>& link) {
    if (!link) return done(link.error());
    // By name, the records of a recreated topic would arrive without any sign.
    if ((*link)->ranges().choose(wire::ApiKey::fetch, kLastFetchByName + 1, wire::FetchRequest::kMaxVersion,
                                 ""))
      return done({});
    done(
        Error(ErrorCode::unsupported_version, "it cannot fetch by topic id, which needs Kafka 3.1 or later"));
  });
}

void check_sees_all_transactional_ids(Client& source, Done<void> done) {
  wire::DescribeTransactionsRequest request;
  request.transactional_ids = {"(any id, for a Millrace mirror)"};
  const auto answered = [done = std::move(done)](const Result<wire::DescribeTransactionsResponse>& response) {
    constexpr ErrorCode kDenied = ErrorCode::transactional_id_authorization_failed;
    if (!response)
      return done(response.code() == ErrorCode::unsupported_version ? Status() : response.error());
    if (response->transaction_states.empty() ||
        error_from_wire(response->transaction_states[0].error_code) != kDenied)
      return done({});
    done(
        Error(kDenied,
              "the user may not describe all transactional ids. Allow that in the source, or name those that "
              "matter with --transactional-ids"));
  };
  source.call<wire::DescribeTransactionsRequest>(Target::any(), std::move(request), {}, nullptr, answered);
}

MirrorLag::MirrorLag(const wire::MirrorResponse::TopicStatus& topic) : problem(topic.problem) {
  int64_t unreported = 0;
  for (const auto& partition : topic.partitions) {
    unreported += partition.leader_epoch < 0 ? 1 : 0;
    unknown += partition.source_end < 0 ? 1 : 0;
    records += std::max(partition.source_end, partition.end) - partition.end;
    ms = std::max(ms, partition.lag_ms);
    aborted += partition.aborted;
  }
  if (problem.empty() && unreported > 0)
    problem = fmt::format("no leader has reported on {} of its partitions", unreported);
}

}  // namespace millrace::client
