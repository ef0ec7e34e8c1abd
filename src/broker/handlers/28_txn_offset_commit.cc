// TxnOffsetCommit (28), versions 0-6: offsets that count when the producer's transaction commits.
//   2 leader epoch | 3 flexible, member and generation (KIP-447) | 4 TRANSACTION_ABORTABLE
//   5 adds the group's partition to the transaction (KIP-890) | 6 topic ids, and the errors of KIP-848 (KIP-1319)
#include "broker/groups/commit_topics.h"
#include "broker/groups/group_shards.h"
#include "broker/handlers/handlers.h"
#include "broker/transactions/txn_verification.h"
#include "wire/messages/txn_offset_commit.h"

namespace millrace::broker {
namespace {

// The error for the client whose transaction could not be verified.
ErrorCode unverified_commit_error(ErrorCode error, int16_t version) {
  if (error == ErrorCode::transaction_abortable && version < 4) return ErrorCode::invalid_txn_state;
  // With this error the client retries without looking for the group's coordinator again.
  return is_retriable(error) ? ErrorCode::coordinator_load_in_progress : error;
}

}  // namespace

void handle(Call call, wire::TxnOffsetCommitRequest& request) {
  using Response = wire::TxnOffsetCommitResponse;
  if (!call.may(Operation::write, Resource::transactional_id(request.transactional_id)))
    return call.reply(
        commit_refused<Response>(request.topics, ErrorCode::transactional_id_authorization_failed));
  const Result<std::shared_ptr<GroupRunner>> runner =
      find_group_runner(call, Operation::read, request.group_id);
  if (runner.code() == ErrorCode::group_authorization_failed)
    return call.reply(commit_refused<Response>(request.topics, runner.code()));
  const auto unknown = take_refused_partitions<Response>(call, request.topics, call.version() >= 6);
  if (request.topics.empty()) return call.reply(unknown);
  const SharedCall shared = share(std::move(call));
  const auto asked = std::make_shared<const wire::TxnOffsetCommitRequest>(std::move(request));
  const auto reply = [shared, asked, unknown](Result<group::Response> answer) {
    shared->reply(merge_commits(unknown, answer.ok()
                                             ? std::move(group::response_as<Response>(*answer))
                                             : commit_refused<Response>(asked->topics, answer.code())));
  };
  if (asked->producer_id < 0) return reply(ErrorCode::invalid_producer_id_mapping);
  if (!runner.ok()) return reply(runner.code());
  TxnWrite write{asked->transactional_id,
                 ProducerId(asked->producer_id),
                 ProducerEpoch(asked->producer_epoch),
                 shared->version() >= 5,
                 {(*runner)->partition().shared_from_this()}};
  verify_transaction(shared->loop_state(), std::move(write),
                     [shared, asked, runner, reply](const std::vector<ErrorCode>& errors) {
                       if (errors.front() != ErrorCode::none)
                         return reply(unverified_commit_error(errors.front(), shared->version()));
                       // Offsets have no sequence numbers: those of a client that gave up could replace its newer ones.
                       if (!shared->connected()) return reply(ErrorCode::coordinator_not_available);
                       ask_runner(shared, *runner, *asked, reply);
                     });
}

}  // namespace millrace::broker
