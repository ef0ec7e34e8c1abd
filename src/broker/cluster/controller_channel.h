// Carries requests to the active controller, which is in this process or on the node that leads the metadata
// log. Runs on the control loop.
#pragma once

#include <functional>
#include <utility>

#include "broker/quorum/metadata_ledger.h"
#include "control/codec.h"
#include "io/loop.h"

namespace millrace::broker {

class Quorum;

class ControllerChannel {
 public:
  /// An answer from a remote controller is delayed until this node's request handlers see the metadata that
  /// the answer is based on. This constant limits the delay.
  static constexpr int64_t kSeenTimeoutMs = 5'000;

  ControllerChannel(io::Loop& loop, BrokerId self, Peers& peers, MetadataLedger& metadata,
                    const Quorum& quorum);

  /// Sends a request to the active controller; `done(Result<Reply>)` runs on `home` when the change is
  /// visible there. From any loop. If another node leads the metadata log, requests of the kinds that brokers
  /// send (control::kTravels) go to that node. Other kinds are not sent on: the dispatcher has already
  /// forwarded the client's request to the controller's node. Errors: not_controller (there is no leader, or
  /// it lost the leadership), closed and timed_out (the change may or may not have been made), and the errors
  /// of writing the change to the metadata log.
  template <class Request, class Done>
  void ask_from(io::Loop& home, Request request, Done done) {
    loop_.post([this, &home, request = std::move(request), done = std::move(done)]() mutable {
      ask(std::move(request), [&home, done = std::move(done)](auto reply) mutable {
        home.post([done = std::move(done), reply = std::move(reply)]() mutable { done(std::move(reply)); });
      });
    });
  }
  /// As ask_from(), but called on the control loop, where `done` runs, too.
  template <class Request, class Done>
  void ask(Request request, Done done) {
    if constexpr (control::kTravels<Request>) {
      if (!ledger_.leading()) {
        ask_remote(control::BrokerRequest(std::move(request)), kSeenTimeoutMs,
                   expecting<control::ReplyTo<Request>>(std::move(done)));
        return;
      }
    }
    ledger_.submit(std::move(request), std::move(done));
  }
  /// As ask(). If the request raises millrace.version, the nodes without the broker role are first asked for
  /// the levels that they support, because they do not register with the controller.
  void update_features(control::UpdateFeatures request,
                       std::function<void(Result<control::UpdateFeaturesReply>)> done);
  /// Passes `read(controller)` to `done` on `home`; not_controller if another node is the controller. From
  /// any loop.
  template <class Read, class Done>
  void read_from(io::Loop& home, Read read, Done done) {
    loop_.post([this, &home, read = std::move(read), done = std::move(done)]() mutable {
      using Value = decltype(read(*ledger_.controller()));
      Result<Value> r = Error(ErrorCode::not_controller, "this node does not lead the metadata log");
      if (ledger_.leading()) r = read(*ledger_.controller());
      home.post([done = std::move(done), r = std::move(r)]() mutable { done(std::move(r)); });
    });
  }
  /// As ask(), but `done` does not wait until this node's metadata has caught up with the answer. Exception:
  /// if the broker has no broker epoch yet, `done` waits for the metadata without a time limit.
  void heartbeat(control::BrokerHeartbeat request,
                 std::function<void(Result<control::BrokerHeartbeatReply>)> done);
  /// The controller's committed index in the metadata log, as of its latest answer.
  LogIndex answered_at() const { return answered_at_; }
  /// Whether this node leads the metadata log as its only voter, so that no other node can have newer metadata.
  bool is_only_voter() const {
    return ledger_.leading() && ledger_.runner().membership().is_only_voter(self_);
  }
  /// Requests for another node fail from now on.
  void begin_stop() { stopping_ = true; }

  /// Passes the request of another broker to the controller in this process. `done` is called once.
  void on_broker_request(control::BrokerRequest request, std::function<void(control::BrokerAnswer)> done);

 private:
  /// Asks `nodes` one after the other. Error: invalid_update_version (one is too old or does not answer).
  void check_nodes_support(int16_t level, std::vector<BrokerId> nodes, std::function<void(Status)> done);
  /// Sends the request to the controller's node. After the answer, waits up to `seen_timeout_ms` until this
  /// node's metadata has caught up with that answer.
  void ask_remote(const control::BrokerRequest& request, int64_t seen_timeout_ms,
                  std::function<void(Result<control::BrokerReply>)> done);
  /// Turns `done(Result<Reply>)` into a callback for ask_remote().
  template <class Reply, class Done>
  static auto expecting(Done done) {
    return [done = std::move(done)](Result<control::BrokerReply> r) mutable {
      if (!r.ok()) {
        done(Result<Reply>(std::move(r).error()));
      } else if (Reply* reply = std::get_if<Reply>(&*r)) {
        done(Result<Reply>(std::move(*reply)));
      } else {
        done(Result<Reply>(Error(ErrorCode::corrupt, "the reply does not match the request")));
      }
    };
  }

  io::Loop& loop_;
  const BrokerId self_;
  Peers& peers_;
  MetadataLedger& ledger_;
  const Quorum& quorum_;
  LogIndex answered_at_{0};
  bool stopping_ = false;
};

}  // namespace millrace::broker
