// ListGroups (16), versions 0-5: the groups of all coordinators of this broker.
//   3 flexible | 4 state filter | 5 type filter
#include <algorithm>

#include "broker/groups/gather.h"
#include "broker/groups/group_shards.h"
#include "broker/handlers/handlers.h"
#include "wire/messages/list_groups.h"

namespace millrace::broker {

namespace {

// There are fewer states and types than this. Each group is compared with the whole filter.
constexpr size_t kFilterMax = 32;

void narrow(std::vector<std::string>& filter) {
  std::sort(filter.begin(), filter.end());
  filter.erase(std::unique(filter.begin(), filter.end()), filter.end());
  if (filter.size() > kFilterMax) filter.resize(kFilterMax);
}

}  // namespace

void handle(Call call, wire::ListGroupsRequest& request) {
  narrow(request.states_filter);
  narrow(request.types_filter);
  const auto runners = local_runners<GroupRunner>(call.view(), CoordinatorType::group);
  auto gather = std::make_shared<Gather<wire::ListGroupsResponse>>(share(std::move(call)), runners.size());
  gather->before_reply = [asker = gather->call()](wire::ListGroupsResponse& r) {
    if (!asker->may_quietly(Operation::describe, Resource::cluster())) {
      std::erase_if(r.groups, [&](const auto& g) {
        return !asker->may_quietly(Operation::describe, Resource::group(g.group_id));
      });
    }
    std::ranges::sort(r.groups, [](const auto& a, const auto& b) { return a.group_id < b.group_id; });
  };
  if (runners.empty()) gather->finish();
  for (const auto& runner : runners) {
    ask_runner(gather->call(), runner, request, [gather](Result<group::Response> answer) {
      wire::ListGroupsResponse& r = gather->response;
      if (answer.ok()) {
        auto& part = std::get<wire::ListGroupsResponse>(*answer);
        r.groups.insert(r.groups.end(), part.groups.begin(), part.groups.end());
      } else if (r.error_code == 0 &&
                 answer.code() != ErrorCode::not_coordinator) {  // another broker lists them
        r.error_code = static_cast<int16_t>(wire_code(answer.code()));
      }
      gather->part_done();
    });
  }
}

}  // namespace millrace::broker
