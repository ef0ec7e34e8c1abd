#include "broker/transactions/marker_sender.h"

#include "broker/request/broker_requests.h"
#include "broker/request/handler_context.h"
#include "broker/request/loop_state.h"
#include "wire/messages/write_txn_markers.h"

namespace millrace::broker {

class MarkerSender : public std::enable_shared_from_this<MarkerSender> {
 public:
  using Done = std::function<void(const txn::MarkersWritten&)>;

  explicit MarkerSender(LoopState& state) : state_(state) {}

  void add(const txn::WriteMarkers& markers, LeaderEpoch coordinator_epoch, Done done) {
    ASSERT(!markers.partitions.empty());
    if (batches_.empty()) state_.loop->at_end_of_tick([self = shared_from_this()] { self->flush(); });
    const auto round = std::make_shared<Round>(Round{{markers.id, markers.partitions}, std::move(done)});
    const meta::Image& image = *state_.view->image;
    for (const txn::TopicPartition& p : markers.partitions) {
      const meta::Topic* topic = image.topic(p.topic);
      const meta::Partition* known =
          topic == nullptr ? nullptr : image.partition(topic->id, PartitionId(p.partition));
      // A request to kNoBroker fails like any other request that cannot be sent.
      Batch& batch = batches_[known == nullptr ? kNoBroker : known->leader];
      if (batch.rounds.empty() || batch.rounds.back() != round) {
        batch.rounds.push_back(round);
        ++round->requests;
        batch.request.markers.push_back(marker_of(markers, coordinator_epoch));
      }
      auto& topics = batch.request.markers.back().topics;
      if (topics.empty() || topics.back().name != p.topic) topics.emplace_back().name = p.topic;
      topics.back().partition_indexes.push_back(p.partition);
      if (known != nullptr && !markers.raises_epoch)
        topics.back().leader_epochs.push_back(known->leader_epoch.v);
    }
  }

 private:
  static constexpr int16_t kVersion = 2;
  static constexpr int64_t kTimeoutMs = 5'000;

  // The markers of one transaction.
  struct Round {
    txn::MarkersWritten result;
    Done done;
    size_t requests = 0;  // unanswered
  };
  using Rounds = std::vector<std::shared_ptr<Round>>;
  struct Batch {
    wire::WriteTxnMarkersRequest request;
    Rounds rounds;  // one for each of request.markers
  };

  wire::WriteTxnMarkersRequest::WritableTxnMarker marker_of(const txn::WriteMarkers& markers,
                                                            LeaderEpoch coordinator_epoch) const {
    wire::WriteTxnMarkersRequest::WritableTxnMarker m;
    m.producer_id = markers.producer.id.v;
    m.producer_epoch = markers.producer.epoch.v;
    m.transaction_result = markers.commit;
    m.coordinator_epoch = coordinator_epoch.v;
    m.transaction_version = markers.raises_epoch ? 2 : 1;
    if (!markers.raises_epoch) m.sent_ms = state_.broker.environment().clock->now().mono_ms;
    return m;
  }

  void flush() {
    for (auto& [leader, batch] : std::exchange(batches_, {})) {
      requests_of(state_).send(
          leader, kVersion, batch.request, kTimeoutMs,
          [rounds = std::move(batch.rounds)](const Result<wire::WriteTxnMarkersResponse>& response) {
            on_response(rounds, response);
          });
    }
  }

  static void on_response(const Rounds& rounds, const Result<wire::WriteTxnMarkersResponse>& response) {
    for (size_t i = 0; i < rounds.size(); ++i) {
      Round& round = *rounds[i];
      if (response.ok() && response->markers.size() == rounds.size()) {
        for (const auto& topic : response->markers[i].topics) {
          for (const auto& p : topic.partitions) {
            if (txn::marker_is_done(error_from_wire(p.error_code)))
              round.result.failed.erase({topic.name, p.partition_index});
          }
        }
      }
      if (--round.requests == 0) round.done(round.result);
    }
  }

  LoopState& state_;
  std::map<BrokerId, Batch> batches_;
};

void send_markers(LoopState& state, const txn::WriteMarkers& markers, LeaderEpoch coordinator_epoch,
                  std::function<void(const txn::MarkersWritten&)> done) {
  if (!state.markers) state.markers = std::make_shared<MarkerSender>(state);
  state.markers->add(markers, coordinator_epoch, std::move(done));
}

}  // namespace millrace::broker
