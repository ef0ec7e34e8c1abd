// DeleteGroups (42), versions 0-3: each group is deleted by its own coordinator. The state of a share group is
// removed from the share coordinators first.
//   2 flexible | 3 error messages, which only the failures of Kafka's plug-ins need
#include "broker/groups/gather.h"
#include "broker/groups/group_shards.h"
#include "broker/handlers/handlers.h"
#include "broker/shares/share_work.h"
#include "wire/messages/delete_groups.h"

namespace millrace::broker {
namespace {

void delete_one_group(const SharedCall& call, const std::string& id, bool first_attempt,
                      const std::function<void(ErrorCode)>& done) {
  const Result<std::shared_ptr<GroupRunner>> runner = find_group_runner(*call, Operation::remove, id);
  if (!runner.ok()) return done(runner.code());
  wire::DeleteGroupsRequest one;
  one.groups_names.push_back(id);
  ask_runner(call, *runner, std::move(one), [call, id, first_attempt, done](Result<group::Response> answer) {
    if (!answer.ok()) return done(answer.code());
    const auto& results = std::get<wire::DeleteGroupsResponse>(*answer).results;
    ASSERT(results.size() == 1);
    const auto code = static_cast<ErrorCode>(results.front().error_code);
    if (code != group::kShareStateRemains || !first_attempt) return done(code);
    ask_share_group(call, Operation::remove, group::RemoveShareState{id},
                    [call, id, done](const group::ShareStateReply& reply) {
                      if (!reply.status) return done(reply.status.code());
                      delete_one_group(call, id, false, done);
                    });
  });
}

}  // namespace

void handle(Call call, wire::DeleteGroupsRequest& request) {
  const size_t count = request.groups_names.size();
  auto gather = std::make_shared<Gather<wire::DeleteGroupsResponse>>(share(std::move(call)), count);
  gather->response.results.resize(count);
  if (count == 0) gather->finish();
  for (size_t i = 0; i < count; ++i) {
    gather->response.results[i].group_id = request.groups_names[i];
    delete_one_group(gather->call(), request.groups_names[i], true, [gather, i](ErrorCode code) {
      gather->response.results[i].error_code = group::wire_number(code);
      gather->call()->audit("group " + gather->response.results[i].group_id, code);
      gather->part_done();
    });
  }
}

}  // namespace millrace::broker
