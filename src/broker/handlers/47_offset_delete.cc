// OffsetDelete (47), version 0: deletes committed offsets of topics to which no member of the group
// subscribes.
#include "broker/group_shards.h"
#include "broker/handlers/handlers.h"
#include "wire/messages/offset_delete.h"

namespace millrace::broker {

void handle(Call call, wire::OffsetDeleteRequest& request) {
  using Response = wire::OffsetDeleteResponse;
  const SharedCall shared = share(std::move(call));
  const auto denied = std::make_shared<Response>();
  const auto reply = [shared, denied, id = request.group_id](Result<group::Response> answer) {
    Response r;
    r.error_code = group::wire_number(answer.code());
    if (answer.ok()) r = std::move(group::response_as<Response>(*answer));
    if (r.error_code == 0) r.topics.insert(r.topics.end(), denied->topics.begin(), denied->topics.end());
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
  std::erase_if(request.topics, [&](const auto& t) {
    if (shared->may(Operation::read, Resource::topic(t.name))) return false;
    auto& out = denied->topics.emplace_back();
    out.name = t.name;
    for (const auto& p : t.partitions)
      out.partitions.push_back(
          {p.partition_index, group::wire_number(ErrorCode::topic_authorization_failed)});
    return true;
  });
  ask_runner(shared, *runner, std::move(request), reply);
}

}  // namespace millrace::broker
