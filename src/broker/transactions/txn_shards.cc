#include "broker/transactions/txn_shards.h"

#include "broker/cluster/cluster_clock.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "broker/tiering/tiering.h"
#include "broker/transactions/marker_sender.h"
#include "ledger/machine_runner.h"
#include "txn/coordinator.h"

namespace millrace::broker {
namespace {

using TxnRunner =
    ledger::MachineRunner<txn::Coordinator, txn::Token, txn::Output, txn::RequestContext, txn::Response>;

constexpr int64_t kHeldCommitStepMs = 1;

// On the runner's loop, so that no commit can pass between the start of a hold and ask_for_prepared().
void submit_commit(HandlerContext& broker, io::Loop& home, const std::shared_ptr<TxnRunner>& runner,
                   txn::Request request, std::function<void(TxnRunner::Answer)> done) {
  if (!broker.tiering().holds_commits())
    return submit_to_runner(home, *runner, request, txn::RequestContext(), std::move(done));
  runner->loop().call_after(kHeldCommitStepMs, [&broker, &home, runner, request = std::move(request),
                                                done = std::move(done)]() mutable {
    submit_commit(broker, home, runner, std::move(request), std::move(done));
  });
}

}  // namespace

RunnerRef make_txn_runner(const CoordinatorStart& start) {
  auto runner = std::make_shared<TxnRunner>(start.env, start.partition, [trace = start.env.trace] {
    return std::make_unique<txn::Coordinator>(trace);
  });
  runner->set_send([state = &start.state, epoch = start.epoch](const txn::WriteMarkers& markers,
                                                               const TxnRunner::Events& events) {
    send_markers(*state, markers, epoch,
                 [events](const txn::MarkersWritten& written) { events.deliver(written); });
  });
  return runner;
}

void inform_txn_runner(ledger::RunnerBase& runner, const CoordinatorNews& news) {
  txn::Settings settings;
  settings.timeout_ms_max = news.config->setting_int(*news.image, "transaction.max.timeout.ms");
  settings.id_expiration_ms = news.config->setting_int(*news.image, "transactional.id.expiration.ms");
  settings.exists = [image = news.image](const txn::TopicPartition& p) {
    return partition_exists(*image, p);
  };
  settings.clock_trusted = [clock = news.clock](Now now) { return clock->trusted(now); };
  constexpr const char* kBytesMax = "transaction.coordinator.max.bytes";
  runner.set_bytes_max(static_cast<size_t>(news.config->setting_int(*news.image, kBytesMax)), kBytesMax);
  static_cast<TxnRunner&>(runner).inform(
      [settings](txn::Coordinator& coordinator, Now) { coordinator.configure(settings); });
}

void ask_txn_coordinator(const SharedCall& call, txn::Request request, TxnDone done) {
  if (request.id.empty()) return done({ErrorCode::invalid_request});
  const auto runner = find_runner<TxnRunner>(*call, CoordinatorType::transaction, request.id);
  if (!runner.ok()) return done({runner.code()});
  const bool may_need_id =
      std::holds_alternative<txn::Init>(request.what) || std::holds_alternative<txn::End>(request.what);
  auto on_answer = [call, again = may_need_id ? request : txn::Request(),
                    then = std::move(done)](TxnRunner::Answer answer) {
    if (!answer.ok()) return then({answer.code()});
    if (!answer->needs_fresh_id) return then(std::move(*answer));
    call->broker().next_producer_id(call->loop(), [call, again, then](Result<ProducerId> id) {
      if (!id.ok()) return then({id.code()});
      // The client has given up and may have a newer epoch by now, which this request would fence.
      if (!call->connected()) return then({ErrorCode::coordinator_not_available});
      ask_txn_coordinator(call, {again.id, again.what, *id}, then);
    });
  };
  const txn::End* end = std::get_if<txn::End>(&request.what);
  if (end != nullptr && end->commit) {
    return (*runner)->loop().post([&broker = call->broker(), &home = call->loop(), to = *runner,
                                   request = std::move(request), on_answer = std::move(on_answer)]() mutable {
      submit_commit(broker, home, to, std::move(request), std::move(on_answer));
    });
  }
  txn::RequestContext context;
  if (end == nullptr) context.user = budget_user(*call);  // a transaction can always be ended
  ask_runner(call->loop(), *runner, std::move(request), std::move(context), std::move(on_answer));
}

void list_transactions(const SharedCall& call, const RunnerRef& runner, txn::List request, TxnDone done) {
  ask_runner(call->loop(), std::static_pointer_cast<TxnRunner>(runner), std::move(request),
             txn::RequestContext(), [then = std::move(done)](TxnRunner::Answer answer) {
               then(answer.ok() ? std::move(*answer) : txn::Response{answer.code()});
             });
}

void ask_for_prepared(io::Loop& home, const RunnerRef& runner,
                      std::function<void(Result<txn::Response>)> done) {
  const txn::List prepared{[](const std::string&, const txn::Transaction& t) { return t.prepared(); }, true};
  ask_runner(home, std::static_pointer_cast<TxnRunner>(runner), prepared, txn::RequestContext(),
             [then = std::move(done)](TxnRunner::Answer answer) {
               answer.ok() ? then(std::move(*answer)) : then(answer.code());
             });
}

int16_t txn_error(const Call& call, ErrorCode error, int16_t fenced_from) {
  if (error == ErrorCode::producer_fenced && call.version() < fenced_from)
    error = ErrorCode::invalid_producer_epoch;
  return static_cast<int16_t>(wire_code(error));
}

bool partition_exists(const meta::Image& image, const txn::TopicPartition& partition) {
  const meta::Topic* topic = image.topic(partition.topic);
  return topic != nullptr && static_cast<size_t>(partition.partition) < topic->partitions.size();
}

}  // namespace millrace::broker
