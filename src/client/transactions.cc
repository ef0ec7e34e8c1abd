#include "client/transactions.h"

#include "wire/messages/add_offsets_to_txn.h"
#include "wire/messages/add_partitions_to_txn.h"
#include "wire/messages/end_txn.h"
#include "wire/messages/init_producer_id.h"
#include "wire/messages/txn_offset_commit.h"

namespace millrace::client {
namespace {

constexpr int16_t kLastAddPartitionsForClients = 3;
constexpr int16_t kLastWithExplicitAdding =
    4;  // of EndTxn and TxnOffsetCommit; version 5 is KIP-890's protocol

ErrorCode transaction_error(const auto& response) {
  return error_from_wire(response.error_code);
}

ErrorCode transaction_error(const wire::TxnOffsetCommitResponse& response) {
  return first_partition_error(response);
}

ErrorCode transaction_error(const wire::AddPartitionsToTxnResponse& response) {
  ErrorCode out = ErrorCode::none;
  for (const auto& topic : response.results_by_topic_v3_and_below) {
    for (const auto& p : topic.results_by_partition) {
      if (p.partition_error_code == 0) continue;
      out = error_from_wire(p.partition_error_code);
      if (out != ErrorCode::operation_not_attempted) return out;
    }
  }
  return out;
}

Status without_value(const auto& result) {
  return result.ok() ? Status() : Status(result.error());
}

}  // namespace

template <class Request>
void Transactions::send(Target target, Request request, int16_t version_max,
                        Done<typename Request::Response> done) {
  using Response = typename Request::Response;
  if constexpr (std::is_same_v<Request, wire::AddPartitionsToTxnRequest>) {
    request.v3_and_below_transactional_id = id_;
    request.v3_and_below_producer_id = producer_id_;
    request.v3_and_below_producer_epoch = producer_epoch_;
  } else {
    request.transactional_id = id_;
    request.producer_id = producer_id_;
    request.producer_epoch = producer_epoch_;
  }
  client_.call<Request>(
      std::move(target), std::move(request), {.version_max = version_max},
      [](const Response& r) { return transaction_error(r); },
      [life = std::weak_ptr<void>(life_), done = std::move(done)](Result<Response> response) {
        if (life.expired()) return;
        const ErrorCode code = response.ok() ? transaction_error(*response) : ErrorCode::none;
        if (code == ErrorCode::none) return done(std::move(response));
        done(Error(code,
                   std::string(wire::api_name(Request::kApiKey)) + ": " + std::string(error_name(code))));
      });
}

Error Transactions::wrong_state() const {
  constexpr const char* kReasons[] = {"transactions are not initialized",
                                      "transactions are initialized already",
                                      "an earlier call has not finished", "the last commit must be repeated"};
  return {ErrorCode::invalid_txn_state, kReasons[static_cast<size_t>(state_)]};
}

Status Transactions::writable() const {
  return state_ == State::ready ? failure_ : Status(wrong_state());
}

void Transactions::note(const Status& outcome) {
  if (!failure_.ok()) return;
  failure_ = outcome;
  // From commit(), timed_out means that the commit is in doubt.
  if (outcome.code() == ErrorCode::timed_out)
    failure_ = Error(ErrorCode::request_timed_out, outcome.error().message);
}

void Transactions::reset() {
  state_ = State::ready;
  begun_ = false;
  partitions_.clear();
  failure_ = {};
}

void Transactions::init(Done<void> done) {
  if (state_ != State::uninitialized) return done(wrong_state());
  request_epoch(State::uninitialized, std::move(done));
}

void Transactions::request_epoch(State after_failure, Done<void> done) {
  state_ = State::busy;
  wire::InitProducerIdRequest request;
  request.transaction_timeout_ms = timeout_ms_;
  send(Target::transaction_coordinator(id_), request, INT16_MAX,
       [this, after_failure, done](const auto& response) {
         state_ = after_failure;
         if (!response.ok()) return done(response.error());
         producer_id_ = response->producer_id;
         producer_epoch_ = response->producer_epoch;
         reset();
         done({});
       });
}

void Transactions::add_partitions(const Partitions& added, std::function<void()> done) {
  begun_ = true;
  wire::AddPartitionsToTxnRequest request;
  auto& topics = request.v3_and_below_topics;
  for (const TopicPartition& where : added) {
    if (topics.empty() || topics.back().name != where.topic) topics.emplace_back().name = where.topic;
    topics.back().partitions.push_back(where.partition);
  }
  send(Target::transaction_coordinator(id_), request, kLastAddPartitionsForClients,
       [this, added, done](const auto& response) {
         note(without_value(response));
         if (response.ok()) partitions_.insert(added.begin(), added.end());
         done();
       });
}

void Transactions::send_offsets(const GroupIdentity& group, std::map<TopicPartition, int64_t> offsets,
                                const OffsetMetadata& metadata, Done<void> done) {
  if (!writable().ok() || offsets.empty()) return done(writable());
  begun_ = true;
  wire::AddOffsetsToTxnRequest add;
  add.group_id = group.group;
  wire::TxnOffsetCommitRequest request;
  fill_offset_commit(request, group, offsets, metadata);
  const auto finish = [this, done](const auto& response) {
    note(without_value(response));
    done(without_value(response));
  };
  send(Target::transaction_coordinator(id_), add, INT16_MAX, [this, request, finish](const auto& added) {
    if (!added.ok()) return finish(added);
    send(Target::coordinator(request.group_id), request, kLastWithExplicitAdding, finish);
  });
}

void Transactions::request_end(bool committed, Done<void> done) {
  if (!begun_) return done({});
  state_ = State::busy;
  wire::EndTxnRequest request;
  request.committed = committed;
  send(Target::transaction_coordinator(id_), request, kLastWithExplicitAdding,
       [done](const auto& response) { done(without_value(response)); });
}

void Transactions::commit(Done<void> done) {
  if (state_ != State::commit_in_doubt && !writable().ok()) return done(writable());
  request_end(true, [this, done](const Status& ended) {
    if (is_temporary(ended.code())) {
      state_ = State::commit_in_doubt;
      return done(
          Error(ErrorCode::timed_out, "the outcome of the commit is unknown: " + ended.error().message));
    }
    state_ = State::ready;
    ended.ok() ? reset() : note(ended);
    done(ended);
  });
}

void Transactions::abort(Done<void> done) {
  if (state_ != State::ready) return done(wrong_state());
  request_end(false, [this, done](const Status& ended) {
    note(ended);
    // This also recovers from a transaction that the coordinator has aborted at its timeout (KIP-588).
    if (!failure_.ok()) return request_epoch(State::ready, done);
    reset();
    done({});
  });
}

}  // namespace millrace::client
