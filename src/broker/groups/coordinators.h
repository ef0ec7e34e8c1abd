// The coordinators of this broker. Each partition of an internal topic that the broker leads has a runner
// (ledger/machine_runner.h), which drives a state machine on one loop. The hash of a key, such as a group id,
// selects the partition. Requests and answers are posted between the loops.
#pragma once

#include <array>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/request/call.h"
#include "broker/request/internal_topics.h"
#include "ledger/runner_base.h"

namespace millrace::broker {

class ClusterClock;
class ViewPublisher;
struct BrokerConfig;
struct BrokerEnvironment;

using RunnerRef = std::shared_ptr<ledger::RunnerBase>;

/// The runners of a View.
struct Coordinators {
  struct Shard {
    RunnerRef runner;                    // null if another broker coordinates
    LeaderEpoch epoch = kNoLeaderEpoch;  // the leader epoch in which the runner was started

    /// Whether the runner can continue after a metadata change. A new leader epoch always needs a new runner:
    /// another broker may have led in between, even if no metadata image shows it.
    bool continues(const PartitionRef& partition, LeaderEpoch current) const {
      return runner && epoch == current && &runner->partition() == partition.get();
    }
  };
  std::array<std::vector<Shard>, kInternalTopics.size()> shards;  // by type, then by partition

  const std::vector<Shard>& of(CoordinatorType type) const { return shards[static_cast<size_t>(type)]; }
};

/// What a new runner is made from, on the control loop.
struct CoordinatorStart {
  ledger::RunnerBase::Environment env;
  PartitionRef partition;
  LeaderEpoch epoch;
  LoopState& state;  // of the runner's loop; use it only there
};

/// What a metadata change means for the coordinators.
struct CoordinatorNews {
  bool any = false;  // topics, partition counts, replicas, brokers, configurations, features or ACLs changed
  std::shared_ptr<const meta::Image> image;
  std::vector<std::string> removed;  // names of deleted topics
  const BrokerConfig* config = nullptr;
  const ClusterClock* clock = nullptr;
};
CoordinatorNews coordinator_news(const meta::Delta& delta, const meta::Image& before,
                                 std::shared_ptr<const meta::Image> after);

/// Brings `view.coordinators` up to date: starts a runner for each partition of an internal topic that is led
/// here, informs those that continue and stops the others. `delta`: what changed from `views.image()` to
/// `view.image`. `registered`: `view.image` has the registration of this process. On the control loop.
void update_coordinators(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
                         const meta::Delta& delta, bool registered, View& view);
/// Stops the runners whose logs are in `directory`; all runners if it is empty.
void stop_coordinators(const View& view, std::string_view directory = {});

/// The partition of the internal topic that `key` belongs to. Error: coordinator_not_available (the topic
/// does not exist; its creation has been started).
Result<int32_t> coordinator_partition(const LoopState& state, CoordinatorType type, std::string_view key);
/// The live broker that coordinates `key`. Error: coordinator_not_available.
Result<BrokerId> find_coordinator(const LoopState& state, CoordinatorType type, std::string_view key);
/// This broker's runner for a partition of the internal topic, or null.
RunnerRef runner_of(const View& view, CoordinatorType type, int32_t partition);

/// This broker's runner for `key`. Errors: coordinator_not_available (the topic is being created),
/// not_coordinator.
Result<RunnerRef> find_any_runner(const Call& call, CoordinatorType type, std::string_view key);
/// Like find_any_runner(). `Runner` must be the class of the runners of `type`.
template <class Runner>
Result<std::shared_ptr<Runner>> find_runner(const Call& call, CoordinatorType type, std::string_view key) {
  TRY_ASSIGN(RunnerRef runner, find_any_runner(call, type, key));
  return std::static_pointer_cast<Runner>(std::move(runner));
}

/// All runners of `type` on this broker.
template <class Runner>
std::vector<std::shared_ptr<Runner>> local_runners(const View& view, CoordinatorType type) {
  std::vector<std::shared_ptr<Runner>> runners;
  if (!view.coordinators) return runners;
  for (const Coordinators::Shard& shard : view.coordinators->of(type)) {
    if (shard.runner) runners.push_back(std::static_pointer_cast<Runner>(shard.runner));
  }
  return runners;
}

/// Like ask_runner(), but called on the runner's loop.
template <class Runner, class Request, class Context, class Done>
void submit_to_runner(io::Loop& home, Runner& runner, const Request& request, const Context& context,
                      Done done) {
  runner.submit(request, context, [&home, done = std::move(done)](typename Runner::Answer answer) mutable {
    if (home.is_here()) {
      done(std::move(answer));
      return;
    }
    home.post([done = std::move(done), answer = std::move(answer)]() mutable { done(std::move(answer)); });
  });
}

/// Sends a request to `runner`; `done` gets a Runner::Answer on the loop `home`.
template <class Runner, class Request, class Context, class Done>
void ask_runner(io::Loop& home, const std::shared_ptr<Runner>& runner, Request request, Context context,
                Done done) {
  runner->loop().post([runner, &home, request = std::move(request), context = std::move(context),
                       done = std::move(done)]() mutable {
    submit_to_runner(home, *runner, request, context, std::move(done));
  });
}

}  // namespace millrace::broker
