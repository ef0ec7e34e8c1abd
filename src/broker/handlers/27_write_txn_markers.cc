// WriteTxnMarkers (27), versions 1-2. Answered when the markers are committed. A client may only abort a
// hanging transaction (broker/transactions/operator_abort.h).
//   2 transaction version (KIP-1228)
#include "broker/handlers/handlers.h"
#include "broker/request/authorization.h"
#include "broker/request/handler_context.h"
#include "broker/transactions/operator_abort.h"
#include "broker/transactions/txn_shards.h"
#include "wire/messages/write_txn_markers.h"

namespace millrace::broker {
namespace {

// A tag is the position of a marker's error code in errors_.
class MarkerWrites final : public partition::CommitWaiter, public std::enable_shared_from_this<MarkerWrites> {
 public:
  explicit MarkerWrites(Call call) : call_(std::move(call)), loop_(call_.loop()) {}

  void start(const wire::WriteTxnMarkersRequest& request) {
    response_.markers.reserve(request.markers.size());
    for (const auto& m : request.markers) {
      auto& result = response_.markers.emplace_back();
      result.producer_id = m.producer_id;
      result.topics.reserve(m.topics.size());
      log::TxnMarker marker{{ProducerId(m.producer_id), ProducerEpoch(m.producer_epoch), m.transaction_result,
                             m.coordinator_epoch},
                            m.transaction_version >= 2,
                            m.sent_ms};
      for (const auto& topic : m.topics) {
        auto& out = result.topics.emplace_back();
        out.name = topic.name;
        out.partitions.resize(topic.partition_indexes.size());
        const meta::Topic* known = call_.view().image->topic(topic.name);
        for (size_t i = 0; i < out.partitions.size(); ++i) {
          out.partitions[i].partition_index = topic.partition_indexes[i];
          out.partitions[i].error_code = txn_error(call_, ErrorCode::request_timed_out);
          errors_.push_back(&out.partitions[i].error_code);
          ++left_;
          marker.leader_epoch =
              i < topic.leader_epochs.size() ? LeaderEpoch(topic.leader_epochs[i]) : kNoLeaderEpoch;
          admit(errors_.size() - 1, known, topic.partition_indexes[i], marker);
        }
      }
    }
    if (--left_ == 0) return call_.reply(response_);
    timer_ = loop_.call_after(kWaitMs, [self = shared_from_this()] {
      if (std::exchange(self->left_, 0) > 0) self->call_.reply(self->response_);
    });
  }

  io::Loop& loop() override { return loop_; }
  void on_commit(uint64_t tag, ErrorCode outcome) override {
    if (left_ == 0) return;  // timed out
    *errors_[tag] = txn_error(call_, outcome);
    if (--left_ > 0) return;
    loop_.cancel(timer_);
    call_.reply(response_);
  }

 private:
  // A partition that cannot commit delays the other transactions of the request for at most this time.
  static constexpr int64_t kWaitMs = 2'000;
  static constexpr size_t kOperatorAbortsMax = 100;  // in one request; each asks all coordinators

  void admit(uint64_t tag, const meta::Topic* known, int32_t index, const log::TxnMarker& marker) {
    if (!call_.may_quietly(Operation::cluster_action, Resource::cluster()) &&
        !call_.may(Operation::alter, Resource::cluster()))
      return on_commit(tag, ErrorCode::cluster_authorization_failed);
    const PartitionRef* p = known == nullptr ? nullptr : call_.view().partition(known->id, index);
    if (p == nullptr) return on_commit(tag, absence(known, index, call_.broker().config().node_id));
    if (marker.content.producer_id.v < 0) return on_commit(tag, ErrorCode::invalid_request);
    if (from_broker(call_)) return write(tag, *p, marker);
    if (marker.content.commit) return on_commit(tag, ErrorCode::cluster_authorization_failed);
    if (tag >= kOperatorAbortsMax) return on_commit(tag, ErrorCode::operation_not_attempted);
    check_operator_abort(
        call_.loop_state(), *p, marker.content,
        [self = shared_from_this(), tag, replica = *p](const Result<log::TxnMarker>& checked) {
          self->call_.audit("abort of a transaction in " + replica->name().text(), checked.code());
          if (!checked.ok()) return self->on_commit(tag, checked.code());
          self->write(tag, replica, *checked);
        });
  }

  // A marker for __consumer_offsets goes through the group coordinator, on that coordinator's loop.
  void write(uint64_t tag, const PartitionRef& replica, const log::TxnMarker& marker) {
    if (replica->name().topic != kOffsetsTopic) return append(loop_, tag, replica, nullptr, marker);
    const RunnerRef runner = runner_of(call_.view(), CoordinatorType::group, replica->name().partition.v);
    if (!runner) return on_commit(tag, ErrorCode::not_leader_or_follower);
    runner->loop().post([self = shared_from_this(), tag, replica, runner, marker] {
      self->append(runner->loop(), tag, replica, runner, marker);
    });
  }

  // Runs on the loop `here`.
  void append(io::Loop& here, uint64_t tag, const PartitionRef& replica, const RunnerRef& runner,
              const log::TxnMarker& marker) {
    const auto then = [self = shared_from_this(), &here, tag, replica, runner, marker](const Status& open) {
      if (!open.ok()) return self->post_outcome(tag, open.code());
      const Result<partition::Appended> appended =
          runner ? runner->append_marker(marker) : replica->append_marker(marker, here, self->call_.now());
      if (!appended.ok() || replica->await_commit(appended->last_offset + 1, self, tag,
                                                  {true, appended->flush, appended->leadership_id}))
        self->post_outcome(tag, appended.code());
    };
    if (replica->gate().awake_for(here) || replica->gate().wake(here, then)) then({});
  }

  void post_outcome(uint64_t tag, ErrorCode outcome) {
    if (loop_.is_here()) return on_commit(tag, outcome);
    loop_.post([self = shared_from_this(), tag, outcome] { self->on_commit(tag, outcome); });
  }

  Call call_;
  io::Loop& loop_;
  io::TimerId timer_ = 0;
  wire::WriteTxnMarkersResponse response_;
  std::vector<int16_t*> errors_;  // point into response_
  size_t left_ = 1;               // markers without an outcome, plus one until start() ends
};

}  // namespace

void handle(Call call, wire::WriteTxnMarkersRequest& request) {
  std::make_shared<MarkerWrites>(std::move(call))->start(request);
}

}  // namespace millrace::broker
