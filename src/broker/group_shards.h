// The group coordinators of this broker. Each partition of __consumer_offsets that it leads has a runner,
// which drives the coordinator's state machine on one loop. The hash of the group id selects the runner.
// Requests and answers are posted between the loops.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "broker/call.h"
#include "group/output.h"
#include "group/partition_for.h"
#include "group/shard.h"
#include "ledger/machine_runner.h"
#include "meta/image.h"

namespace millrace::broker {

struct BrokerConfig;
struct BrokerEnvironment;

using GroupRunner = ledger::MachineRunner<group::GroupShard, group::Token, group::Output,
                                          group::ClientContext, group::Response>;

struct GroupShards {
  std::vector<std::shared_ptr<GroupRunner>> by_partition;  // null where another broker coordinates
  std::vector<LeaderEpoch> epochs;  // the leader epoch in which each runner was started

  /// Returns the partition's runner if it can continue after a metadata change, or null if a new one is
  /// needed. A new leader epoch always needs a new runner: another broker may have led in between, even if no
  /// metadata image shows it.
  std::shared_ptr<GroupRunner> kept(size_t number, const PartitionRef& partition, LeaderEpoch epoch) const {
    if (number >= by_partition.size() || !by_partition[number] || epochs[number] != epoch) return nullptr;
    return &by_partition[number]->partition() == partition.get() ? by_partition[number] : nullptr;
  }
};

/// What a metadata change means for the coordinators.
struct GroupNews {
  bool any = false;  // topics were created or deleted, or a configuration changed
  std::shared_ptr<const meta::Image> image;
  std::vector<std::string> removed;  // names of deleted topics
};
std::shared_ptr<const GroupNews> group_news(const meta::Delta& delta, const meta::Image& before,
                                            std::shared_ptr<const meta::Image> after);
/// Returns a function that passes `news` and `limits` to the coordinator whose log is `partition`. The
/// partition's max.message.bytes limits what the coordinator may write at once.
GroupRunner::Inform inform_group(group::GroupLimits limits, const partition::Partition& partition,
                                 std::shared_ptr<const GroupNews> news);

/// Brings `view.groups` up to date: starts a coordinator for each partition of __consumer_offsets that is led
/// here, informs those that continue and stops the others. `delta`: what changed from `before` to
/// `view.image`. `registered`: `view.image` has the registration of this process. On the control loop.
void update_groups(const BrokerEnvironment& env, const BrokerConfig& config, const meta::Delta& delta,
                   const meta::Image& before, bool registered, View& view);

/// The coordinator of `group`, or why there is none: coordinator_not_available (the topic is being created),
/// not_coordinator.
Result<std::shared_ptr<GroupRunner>> find_group_runner(const Call& call, std::string_view group);

group::ClientContext group_context(const Call& call);

/// Replaces coordinator_not_available by not_coordinator. Some clients give up if the answer to a join, a
/// sync or a fetch of offsets is coordinator_not_available. With not_coordinator all clients look for the
/// coordinator again.
inline ErrorCode coordinator_gone(ErrorCode code) {
  return code == ErrorCode::coordinator_not_available ? ErrorCode::not_coordinator : code;
}

/// Sends a request to `runner`; `done` gets a Result<group::Response> on the call's loop.
template <class Request, class Done>
void ask_runner(const SharedCall& call, const std::shared_ptr<GroupRunner>& runner, Request request,
                Done done) {
  io::Loop& home = call->loop();
  runner->loop().post([runner, &home, request = std::move(request), context = group_context(*call),
                       done = std::move(done)]() mutable {
    runner->submit(request, context, [&home, done = std::move(done)](Result<group::Response> answer) mutable {
      if (home.is_here()) {
        done(std::move(answer));
        return;
      }
      home.post([done = std::move(done), answer = std::move(answer)]() mutable { done(std::move(answer)); });
    });
  });
}

/// Handles a request that names one group and has a response type of its own. `refuse(code)` makes the
/// response when there is no coordinator or it failed.
template <class Request, class Refuse>
void forward_to_group(Call call, std::string_view group, Request request, Refuse refuse) {
  using Response = typename Request::Response;
  const Result<std::shared_ptr<GroupRunner>> runner = find_group_runner(call, group);
  if (!runner.ok()) {
    call.reply(Response(refuse(wire_code(runner.code()))));
    return;
  }
  const SharedCall shared = share(std::move(call));
  ask_runner(shared, *runner, std::move(request),
             [shared, refuse = std::move(refuse)](Result<group::Response> answer) {
               if (!answer.ok()) {
                 shared->reply(Response(refuse(wire_code(answer.code()))));
                 return;
               }
               shared->reply(std::get<Response>(*answer));
             });
}

}  // namespace millrace::broker
