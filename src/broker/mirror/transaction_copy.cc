#include "broker/mirror/transaction_copy.h"

#include "base/strings/text.h"
#include "broker/groups/coordinators.h"
#include "broker/request/broker_requests.h"
#include "client/admin/mirrors/mirrors.h"
#include "group/consumer/regex.h"
#include "meta/coordinator_topics.h"
#include "txn/transaction.h"
#include "wire/messages/describe_transactions.h"
#include "wire/messages/list_transactions.h"

namespace millrace::broker {
namespace {

constexpr size_t kTransactionsAtOnce = 500;

}  // namespace

void TransactionCopy::run(const Done& done) {
  const Done finish = [done](const Status& copied) {
    done(copied ? copied
                : Error(copied.code(),
                        "the transactional ids cannot be copied: " + text_of_error(copied.error())));
  };
  // No broker would list the ids of such a partition.
  const client::TopicInfo* stored = source_.view().topic(std::string(meta::kTransactionsTopic));
  if (stored != nullptr &&
      std::ranges::any_of(stored->partitions, [](const auto& p) { return p.leader < 0; }))
    return finish(Error(ErrorCode::coordinator_not_available, "some have no coordinator in the source"));
  const auto begin = [this, finish](const Status& sees_all) {
    if (!sees_all) return finish(sees_all);
    read([this, finish] { outcome_ ? hand_over(0, finish) : finish(outcome_); });
  };
  mirror_->transactional_ids == ".*" ? client::check_sees_all_transactional_ids(source_, guarded(begin))
                                     : begin({});
}

void TransactionCopy::read(const Next& then) {
  std::vector<int32_t> brokers;
  for (const auto& [id, broker] : source_.view().brokers()) brokers.push_back(id);
  const auto describe_part = [this](size_t i, const Next& next) { describe(parts_[i], next); };
  run_all(
      brokers.size(), [this, brokers](size_t i, const Next& next) { list(brokers[i], next); },
      [this, describe_part, then] { run_all(parts_.size(), describe_part, then); });
}

void TransactionCopy::list(int32_t broker, const Next& next) {
  const auto take = [this, broker](const Result<wire::ListTransactionsResponse>& response) -> Status {
    if (response.code() == ErrorCode::unsupported_version) return {};
    TRY(response);
    TRY(Status(error_from_wire(response->error_code)));
    TRY_ASSIGN(const group::Regex wanted, group::Regex::compile(mirror_->transactional_ids));
    for (const auto& listed : response->transaction_states) {
      if (!wanted.matches(listed.transactional_id)) continue;
      if (parts_.empty() || parts_.back().broker != broker || parts_.back().ids.size() == kTransactionsAtOnce)
        parts_.push_back({broker, {}});
      parts_.back().ids.push_back(listed.transactional_id);
    }
    return {};
  };
  source_.call<wire::ListTransactionsRequest>(client::Target::broker(broker), {}, {.once = true}, nullptr,
                                              guarded([this, take, next](const auto& response) {
                                                if (const Status taken = take(response); !taken)
                                                  outcome_ = taken;
                                                next();
                                              }));
}

void TransactionCopy::describe(const Part& part, const Next& next) {
  const auto take = [this](const Result<wire::DescribeTransactionsResponse>& response) -> Status {
    TRY(response);
    for (const auto& t : response->transaction_states) {
      const ErrorCode code = error_from_wire(t.error_code);
      if (code == ErrorCode::transactional_id_not_found) continue;  // it has just expired
      TRY(Status(code));
      const std::optional<txn::State> state = txn::state_named(t.transaction_state);
      if (state == txn::State::empty || state == txn::State::complete_commit ||
          state == txn::State::complete_abort) {
        finished_.push_back({t.transactional_id, t.producer_id, t.producer_epoch, t.transaction_state,
                             t.transaction_timeout_ms});
      } else if (std::ranges::any_of(t.topics,
                                     [this](const auto& in) { return topics_.contains(in.topic); })) {
        return Error(
            ErrorCode::concurrent_transactions,
            fmt::format("{} has an unfinished transaction in the source", bounded_text(t.transactional_id)));
      }
    }
    return {};
  };
  wire::DescribeTransactionsRequest request;
  request.transactional_ids = part.ids;
  source_.call<wire::DescribeTransactionsRequest>(client::Target::broker(part.broker), std::move(request),
                                                  {.once = true}, nullptr,
                                                  guarded([this, take, next](const auto& response) {
                                                    if (const Status taken = take(response); !taken)
                                                      outcome_ = taken;
                                                    next();
                                                  }));
}

// The first attempt may only create the topic of the coordinators.
void TransactionCopy::hand_over(int attempt, const Done& done) {
  constexpr int kAttemptsMax = 25;
  constexpr int64_t kAttemptPauseMs = 200;
  const auto conclude = [this, attempt, done] {
    if (outcome_ || !is_retriable(outcome_.code()) || attempt == kAttemptsMax) return done(outcome_);
    loop().call_after(kAttemptPauseMs, guarded([this, attempt, done] { hand_over(attempt + 1, done); }));
  };
  outcome_ = {};
  const auto requests = std::make_shared<std::vector<std::pair<BrokerId, wire::MirrorRequest>>>();
  std::map<BrokerId, size_t> last_request;
  for (const Finished& transaction : finished_) {
    const Result<BrokerId> coordinator =
        find_coordinator(state_, CoordinatorType::transaction, transaction.id);
    if (!coordinator) {
      outcome_ = coordinator.error();
      return conclude();
    }
    const auto [last, is_first] = last_request.try_emplace(*coordinator);
    if (is_first || (*requests)[last->second].second.transactions.size() == kTransactionsAtOnce) {
      last->second = requests->size();
      wire::MirrorRequest& request = requests->emplace_back(*coordinator, wire::MirrorRequest()).second;
      request.action = static_cast<int8_t>(MirrorAction::adopt_transactions);
      request.replaces_before_ms = mirror_->reversed_ms;
    }
    (*requests)[last->second].second.transactions.push_back(transaction);
  }
  const auto send = [this, requests](size_t i, const Next& next) {
    const auto& [coordinator, request] = (*requests)[i];
    requests_of(state_).send(coordinator, 0, request, kMirrorCallMs,
                             guarded([this, next](const Result<wire::MirrorResponse>& response) {
                               const Status taken =
                                   response ? client::status_of_result(*response) : response.error();
                               if (!taken) outcome_ = taken;
                               next();
                             }));
  };
  run_all(requests->size(), send, conclude);
}

}  // namespace millrace::broker
