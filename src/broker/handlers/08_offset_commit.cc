// OffsetCommit (8), versions 2-10. Unknown topics are answered here; the rules of groups are in group/.
//   2-4 retention time (ignored) | 6 leader epoch | 7 group instance id | 8 flexible
//   9 member epoch (KIP-848) | 10 topic ids instead of names
#include "broker/groups/commit_topics.h"
#include "broker/groups/group_shards.h"
#include "broker/handlers/handlers.h"
#include "wire/messages/offset_commit.h"

namespace millrace::broker {

void handle(Call call, wire::OffsetCommitRequest& request) {
  using Response = wire::OffsetCommitResponse;
  constexpr int16_t kTopicIdsFrom = 10;
  const Result<std::shared_ptr<GroupRunner>> runner =
      find_group_runner(call, Operation::read, request.group_id);
  if (runner.code() == ErrorCode::group_authorization_failed)
    return call.reply(commit_refused<Response>(request.topics, runner.code()));
  auto unknown = take_refused_partitions<Response>(call, request.topics, call.version() >= kTopicIdsFrom);
  if (request.topics.empty()) return call.reply(unknown);
  const auto is_late = [&](const auto& topic) {
    return is_late_copy(*call.view().image, topic.name, topic.mirror_phase_revision);
  };
  if (std::ranges::any_of(request.topics, is_late))
    return call.reply(
        merge_commits(unknown, commit_refused<Response>(request.topics, ErrorCode::invalid_update_version)));
  const SharedCall shared = share(std::move(call));
  auto reply = [shared, topics = request.topics,
                refused = std::move(unknown)](Result<group::Response> answer) {
    shared->reply(merge_commits(refused, answer.ok() ? std::move(group::response_as<Response>(*answer))
                                                     : commit_refused<Response>(topics, answer.code())));
  };
  if (!runner.ok()) return reply(runner.error());
  ask_runner(shared, *runner, std::move(request), std::move(reply));
}

}  // namespace millrace::broker
