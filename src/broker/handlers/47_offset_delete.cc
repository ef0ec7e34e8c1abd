// OffsetDelete (47), version 0: deletes committed offsets of topics to which no member of the group
// subscribes.
#include "broker/groups/commit_topics.h"
#include "broker/groups/group_shards.h"
#include "broker/handlers/handlers.h"
#include "wire/messages/offset_delete.h"

namespace millrace::broker {

void handle(Call call, wire::OffsetDeleteRequest& request) {
  using Response = wire::OffsetDeleteResponse;
  const SharedCall shared = share(std::move(call));
  const auto refused = std::make_shared<Response>();
  const auto reply = [shared, refused, id = request.group_id](Result<group::Response> answer) {
    Response r;
    r.error_code = group::wire_number(answer.code());
    if (answer.ok()) r = std::move(group::response_as<Response>(*answer));
    if (r.error_code == 0) r = merge_commits(*refused, std::move(r));
    for (const auto& t : r.topics) {
      if (!t.partitions.empty())
        shared->audit("offsets of group " + id + " for topic " + t.name,
                      static_cast<ErrorCode>(t.partitions.front().error_code));
    }
    shared->reply(r);
  };
  const Result<std::shared_ptr<GroupRunner>> runner =
      find_group_runner(*shared, Operation::remove, request.group_id);
  if (!runner.ok()) return reply(runner.error());
  std::erase_if(request.topics, [&](auto& t) {
    const bool allowed = shared->may(Operation::read, Resource::topic(t.name));
    const meta::Topic* known = allowed ? shared->view().image->topic(t.name) : nullptr;
    const ErrorCode error =
        allowed ? ErrorCode::unknown_topic_or_partition : ErrorCode::topic_authorization_failed;
    Response::OffsetDeleteResponseTopic out{t.name, {}};
    std::erase_if(t.partitions, [&](const auto& p) {
      if (known != nullptr && static_cast<size_t>(p.partition_index) < known->partitions.size()) return false;
      out.partitions.push_back({p.partition_index, group::wire_number(error)});
      return true;
    });
    if (!out.partitions.empty()) refused->topics.push_back(std::move(out));
    return t.partitions.empty();
  });
  ask_runner(shared, *runner, std::move(request), reply);
}

}  // namespace millrace::broker
