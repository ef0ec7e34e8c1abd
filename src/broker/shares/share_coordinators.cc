#include "broker/shares/share_coordinators.h"

#include "broker/request/broker_config.h"
#include "ledger/machine_runner.h"
#include "share/coordinator.h"

namespace millrace::broker {

using ShareRunner = ledger::MachineRunner<share::Coordinator, share::Token, share::Output, share::NoContext,
                                          share::StateReply>;

RunnerRef make_share_runner(const CoordinatorStart& start) {
  return std::make_shared<ShareRunner>(start.env, start.partition,
                                       [] { return std::make_unique<share::Coordinator>(); });
}

void inform_share_runner(ledger::RunnerBase& runner, const CoordinatorNews& news) {
  const share::CoordinatorLimits limits{
      news.config->setting_int(*news.image, "share.coordinator.snapshot.update.records.per.snapshot"),
      news.config->setting_int(*news.image, "share.coordinator.state.topic.prune.interval.ms")};
  static_cast<ShareRunner&>(runner).inform([limits, image = news.image](share::Coordinator& machine, Now) {
    machine.set_metadata(image, limits);
  });
}

void ask_local_share_coordinator(LoopState& state, share::StateRequest request, ShareStateDone done) {
  const Result<int32_t> number = coordinator_partition(state, CoordinatorType::share, request.key.text());
  const RunnerRef runner = number ? runner_of(*state.view, CoordinatorType::share, *number) : nullptr;
  if (!runner) return state.loop->post([done] { done({ErrorCode::not_coordinator}); });
  ask_runner(*state.loop, std::static_pointer_cast<ShareRunner>(runner), std::move(request),
             share::NoContext(), [then = std::move(done)](Result<share::StateReply> answer) {
               then(answer ? std::move(*answer) : share::StateReply{answer.code()});
             });
}

}  // namespace millrace::broker
