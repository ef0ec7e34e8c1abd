#include "broker/shares/share_work.h"

#include "broker/request/handler_context.h"
#include "broker/shares/share_state_channel.h"

namespace millrace::broker {
namespace {

constexpr int64_t kShareWorkPauseMs = 50;

struct ShareWorkRun : std::enable_shared_from_this<ShareWorkRun> {
  LoopState* state = nullptr;
  std::shared_ptr<GroupRunner> runner;
  group::ShareWork work;
  std::function<void(ErrorCode)> done;
  std::vector<share::StateRequest> open;

  // Nothing is sent that could still be on its way at the deadline, or after the group has moved.
  void attempt() {
    const int64_t now_ms = state->broker.environment().clock->now().mono_ms;
    if (now_ms + ShareStateChannel::kTimeoutMs >= work.deadline_ms || !runner->partition().offsets())
      return report();
    ShareStateChannel::of(*state).ask_all(
        open, [self = shared_from_this()](const auto& replies) { self->on_replies(replies); });
  }

  void on_replies(const std::vector<share::StateReply>& replies) {
    std::vector<share::StateRequest> failed;
    for (size_t i = 0; i < open.size(); ++i) {
      const bool exists = replies[i].error == ErrorCode::fenced_state_epoch && work.state_epoch == 0;
      if (replies[i].error != ErrorCode::none && !exists) failed.push_back(std::move(open[i]));
    }
    open = std::move(failed);
    if (open.empty()) return report();
    state->loop->call_after(kShareWorkPauseMs, [self = shared_from_this()] { self->attempt(); });
  }

  void report() {
    ask_runner(*state->loop, runner, group::ShareWorkDone{std::move(work), open.empty()},
               group::ClientContext(), [then = std::move(done)](Result<group::Response> answer) {
                 then(answer ? group::response_as<group::ShareStateReply>(*answer).status.code()
                             : ErrorCode::coordinator_not_available);
               });
  }
};

}  // namespace

void do_share_work(LoopState& state, std::shared_ptr<GroupRunner> runner, group::ShareWork work,
                   std::function<void(ErrorCode)> done) {
  if (work.partitions.empty()) return done(ErrorCode::none);
  const auto run = std::make_shared<ShareWorkRun>();
  for (const auto& [at, start] : work.partitions) {
    run->open.push_back(
        {.operation = work.removes ? share::StateOperation::remove : share::StateOperation::initialize,
         .key = {work.group_id, {at.topic_id, at.partition}},
         .state_epoch = work.state_epoch,
         .state = {Offset(start)}});
  }
  run->state = &state;
  run->runner = std::move(runner);
  run->work = std::move(work);
  run->done = std::move(done);
  run->attempt();
}

}  // namespace millrace::broker
