#include "broker/shares/share_request.h"

#include <algorithm>

#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "broker/request/loop_state.h"
#include "broker/shares/share_read.h"

namespace millrace::broker {
namespace {

constexpr int64_t kShareBudgetStepMs = 20;  // a cold read without budget is tried again after this time

class ShareRun final : public PendingShareFetch, public std::enable_shared_from_this<ShareRun> {
 public:
  ShareRun(LoopState& state, ShareRequest request, std::function<void(ShareResponse)> done)
      : state_(state), request_(std::move(request)), done_(std::move(done)) {}

  void start(LocalShareGroup& group, ShareSession& session) {
    response_.lock_ms = static_cast<int32_t>(group.settings().limits.lock_ms);
    const size_t partitions_before = session.partitions.size();
    if (request_.is_fetch) {
      for (const auto& [at, acknowledgements] : request_.partitions) session.partitions.try_emplace(at);
      for (const share::TopicIdPartition& at : request_.forgotten) session.partitions.erase(at);
    }
    if (session.partitions.size() > kSharePartitionsMax) {
      response_.error = ErrorCode::invalid_request;
    } else if ((request_.epoch == 0 || session.partitions.size() > partitions_before) &&
               !ShareSessions::of(state_).within_share(session.principal)) {
      response_.error = ErrorCode::share_session_limit_reached;
    } else {
      acknowledge(group, session.holder);
    }
    if (request_.epoch == -1 || response_.error != ErrorCode::none) {
      ShareSessions::of(state_).close(group, request_.member);
    } else if (request_.demand.records > 0 && request_.bytes_max > 0 && !session.partitions.empty()) {
      group_ = &group;
      session_ = &session;
      session.fetch = shared_from_this();
    }
    resume();
  }

  void on_ready(const share::TopicIdPartition& at) override {
    if (session_->partitions.contains(at)) shared_from_this()->advance();
  }

  void detach() override {
    leave_session();
    advance();
  }

 private:
  // The topics of a session are checked whenever they are used, because ACLs change.
  ErrorCode denial(const share::TopicIdPartition& at) const {
    if (!request_.client) return ErrorCode::none;
    const meta::Topic* topic = state_.view->image->topic(at.topic_id);
    if (topic == nullptr) return ErrorCode::unknown_topic_id;
    const char* const api = request_.is_fetch ? "ShareFetch" : "ShareAcknowledge";
    return client_may(state_, *request_.client, api, Operation::read, Resource::topic(topic->name))
               ? ErrorCode::none
               : ErrorCode::topic_authorization_failed;
  }

  // A top-level error would say that the acknowledgements had no effect, so a fetch that had some is only
  // answered without records. The next request gets the error.
  bool group_denied() {
    if (!request_.client ||
        client_may(state_, *request_.client, "ShareFetch", Operation::read, Resource::group(request_.group)))
      return false;
    if (std::ranges::all_of(request_.partitions, [](const auto& p) { return p.second.empty(); }))
      response_ = {ErrorCode::group_authorization_failed};
    return true;
  }

  void acknowledge(LocalShareGroup& group, share::Holder holder) {
    for (const auto& [at, acknowledgements] : request_.partitions) {
      ErrorCode& outcome = response_.partitions[at].acknowledge_error;
      if (acknowledgements.empty()) continue;
      outcome = denial(at);
      if (outcome != ErrorCode::none) continue;
      const Result<std::shared_ptr<ShareLeader>> leader = group.find_leader(at);
      if (!leader) {
        outcome = leader.code();
      } else if (!*leader || (!group.settings().renew_enabled && has_renewal(acknowledgements))) {
        outcome = ErrorCode::invalid_record_state;
      } else {
        ++busy_;
        (*leader)->acknowledge(holder, acknowledgements, request_.renews,
                               [self = shared_from_this(), &outcome](ErrorCode code) {
                                 outcome = code;
                                 self->resume();
                               });
      }
    }
  }

  static bool has_renewal(const std::vector<share::Acknowledgement>& acknowledgements) {
    return std::ranges::any_of(acknowledgements, [](const auto& a) {
      return std::ranges::contains(a.types, static_cast<int8_t>(share::AcknowledgeType::renew));
    });
  }

  void resume() {
    --busy_;
    advance();
  }

  /// Answers, starts a cold read, or waits.
  void advance() {
    if (busy_ > 0) return;
    if (session_ == nullptr || request_.demand.any || failed_ || group_denied()) return answer();
    int64_t left_ms = request_.deadline_mono_ms - state_.broker.environment().clock->now().mono_ms;
    resolve();
    const std::shared_ptr<ShareLeader> cold = left_ms <= 0 || failed_ || has_enough() ? acquire() : nullptr;
    if (request_.demand.any) return answer();
    if (cold && (left_ms > 0 || !has_read_)) {
      if (read_cold(cold)) return;
      left_ms = std::min(left_ms, kShareBudgetStepMs);
    }
    if (failed_ || left_ms <= 0) return answer();
    if (!place_) place_ = group_->waiting().insert(group_->waiting().end(), this);
    if (timer_ != 0) state_.loop->cancel(timer_);
    timer_ = state_.loop->call_after(left_ms, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->advance();
    });
  }

  void resolve() {
    for (auto& [at, leader] : session_->partitions) {
      if (const ErrorCode denied = denial(at); denied != ErrorCode::none) {
        leader = nullptr;
        fail(at, denied);
        continue;
      }
      if (leader && !leader->closed()) continue;
      const Result<std::shared_ptr<ShareLeader>> found = group_->leader_for(at);
      leader = found ? *found : nullptr;
      if (!found) fail(at, found.code());
    }
  }

  bool has_enough() const {
    if (request_.bytes_min <= 1) return true;
    size_t missing = request_.bytes_min;
    for (const auto& [at, leader] : session_->partitions) {
      missing -= leader->ready_bytes(missing);
      if (missing == 0) return true;
    }
    return false;
  }

  /// Acquires from the partitions in turn. Stops at one whose records are not in the page cache, and returns
  /// it. The next fetch begins after the last partition that delivered, so it gets to that one.
  std::shared_ptr<ShareLeader> acquire() {
    auto& partitions = session_->partitions;
    auto next = partitions.lower_bound(session_->first);
    for (size_t n = 0; n < partitions.size() && request_.demand.records > 0 && request_.bytes_max > 0; ++n) {
      if (next == partitions.end()) next = partitions.begin();
      const auto& [at, leader] = *next++;
      if (!leader || leader->ready_bytes(1) == 0) continue;
      Result<ShareDelivery> delivery = leader->acquire(session_->holder, request_.demand, request_.bytes_max);
      if (!delivery) {
        fail(at, delivery.code());
      } else if (delivery->cold) {
        return leader;
      } else if (delivery->acquired.empty() && request_.demand.any) {
        break;  // its batch does not fit, and would never be delivered if later partitions took the turn
      } else {
        deliver(at, std::move(*delivery));
      }
    }
    return nullptr;
  }

  bool read_cold(const std::shared_ptr<ShareLeader>& leader) {
    const auto then = [this, self = shared_from_this(), leader](const Result<ShareRead>& read) {
      if (session_ != nullptr) {
        pass_turn(leader->at());
        if (read) {
          deliver(leader->at(), leader->acquire(session_->holder, request_.demand, *read));
        } else if (read.code() != ErrorCode::offset_out_of_range) {  // the next look skips deleted records
          fail(leader->at(), read.code());
        }
      }
      resume();
    };
    if (!leader->read_cold(request_.bytes_max, then)) return false;
    ++busy_;
    has_read_ = true;
    return true;
  }

  void deliver(const share::TopicIdPartition& at, ShareDelivery delivery) {
    if (delivery.acquired.empty()) return;
    request_.bytes_max -= std::min(request_.bytes_max, delivery.records.size());
    response_.partitions[at].delivery = std::move(delivery);
    pass_turn(at);
  }

  void pass_turn(const share::TopicIdPartition& at) { session_->first = {at.topic_id, at.partition + 1}; }

  void fail(const share::TopicIdPartition& at, ErrorCode code) {
    response_.partitions[at].fetch_error = code;
    failed_ = true;
  }

  void leave_session() {
    if (timer_ != 0) state_.loop->cancel(std::exchange(timer_, 0));
    if (place_) group_->waiting().erase(*std::exchange(place_, std::nullopt));
    if (session_ != nullptr) std::exchange(session_, nullptr)->fetch = nullptr;
  }

  void answer() {
    leave_session();
    std::exchange(done_, nullptr)(std::move(response_));
  }

  LoopState& state_;
  ShareRequest request_;
  std::function<void(ShareResponse)> done_;
  ShareResponse response_;
  ShareSession* session_ = nullptr;   // null: nothing more is acquired
  LocalShareGroup* group_ = nullptr;  // of session_
  std::optional<LocalShareGroup::Waiting::iterator> place_;
  io::TimerId timer_ = 0;
  int busy_ = 1;           // start(), acknowledgements that are being stored, a cold read
  bool failed_ = false;    // a partition has an error, which is reported without waiting
  bool has_read_ = false;  // after the deadline, no second cold read is started
};

}  // namespace

void run_share_request(LoopState& state, ShareRequest request, std::function<void(ShareResponse)> done) {
  const Result<ShareSessions::Entered> entered = ShareSessions::of(state).enter(
      request.group, request.member, request.epoch, request.connection, request.principal);
  if (!entered) return done({entered.code()});
  std::make_shared<ShareRun>(state, std::move(request), std::move(done))
      ->start(*entered->group, *entered->session);
}

}  // namespace millrace::broker
