// This broker's registration in the cluster, as the active controller sees it. The broker registers, sends a
// heartbeat every broker.heartbeat.interval.ms with its position in the metadata log, and is unfenced when it
// has caught up. It registers again if the controller does not know it any more, and asks to leave before it
// stops. Runs on the control loop.
//
//   catching up -> registering -> registered (fenced) -> serving -> leaving -> left
//
// The first request is a heartbeat without a registration. The controller refuses it, but this broker handles
// the refusal only after its own metadata has caught up with the controller's. So every partition is open
// before this broker registers, and the registration can name the damaged ones.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/monitoring/trace.h"
#include "control/broker_requests.h"
#include "io/clock.h"
#include "io/loop.h"

namespace millrace::broker {

class Lifecycle {
 public:
  /// Callbacks into the rest of the broker; all are called on the control loop.
  struct Links {
    std::function<void(control::RegisterBroker, std::function<void(Result<control::RegisterBrokerReply>)>)>
        register_broker;
    std::function<void(control::BrokerHeartbeat, std::function<void(Result<control::BrokerHeartbeatReply>)>)>
        heartbeat;
    /// Builds a registration request from the broker's current state.
    std::function<control::RegisterBroker()> registration;
    std::function<LogIndex()> published;
    std::function<std::vector<Uuid>()> offline_log_dirs;
    /// Replicas that were found damaged while they served.
    std::function<std::vector<control::DamagedReplica>()> damaged;
    std::function<int64_t()> interval_ms;  // broker.heartbeat.interval.ms
    /// Called when the controller has accepted a request that was sent at `asked_mono_ms`. The controller
    /// thus renewed this broker's session at that time or later.
    std::function<void(int64_t asked_mono_ms)> on_heard;
    /// Called when this broker's registration is valid and visible in the local metadata.
    std::function<void(BrokerEpoch)> on_registered;
    /// Called when this broker is unfenced for the first time.
    std::function<void()> on_serving;
    /// Called when the controller refuses this registration permanently.
    std::function<void(const Error&)> on_refused;
  };

  Lifecycle(io::Loop& loop, const io::Clock& clock, Trace trace, BrokerId self, Links links);
  ~Lifecycle();

  void begin();
  /// Starts in the serving state, with an existing registration that is already unfenced. Used for the
  /// cluster's first broker if its node is the only member of the metadata quorum. No heartbeats are needed
  /// until that node loses the leadership of the metadata log, or begin_heartbeats() is called.
  void adopt(BrokerEpoch epoch);
  /// Call it while adopted(), when a second broker has registered. The controller learns of damaged replicas
  /// and failed directories only from heartbeats, and can now do something about them.
  void begin_heartbeats();
  /// Call it when the controller changes, because requests to the old one may never be answered. `known`:
  /// there is a controller now. `here`: the controller is in this process.
  void on_controller_changed(bool known, bool here = false);
  /// Asks the controller to move the leadership of this broker's partitions to others; `done` runs when that
  /// is complete, or after `timeout_ms`.
  void leave(int64_t timeout_ms, std::function<void()> done);
  void stop();

  BrokerEpoch epoch() const { return epoch_; }
  /// Whether no heartbeats are sent; see adopt().
  bool adopted() const { return adopted_; }
  /// What the broker is waiting for, as text for the operator; empty while it serves.
  std::string waiting_for() const;

 private:
  enum class State { idle, catching_up, registering, registered, serving, leaving, left };

  void end_adoption();
  void step();
  void again_in(int64_t ms);
  void catch_up();
  void enroll();
  void beat();
  void on_beat(const Result<control::BrokerHeartbeatReply>& r);
  void finish_leaving();
  /// Wraps a callback: it is called only if no newer request was sent and this object still exists.
  template <class Reply>
  std::function<void(Result<Reply>)> current(std::function<void(Result<Reply>)> f);

  io::Loop& loop_;
  const io::Clock& clock_;
  Trace trace_;
  const BrokerId self_;
  const Links links_;
  State state_ = State::idle;
  BrokerEpoch epoch_{-1};
  bool served_ = false;
  bool adopted_ = false;
  bool fenced_ = true;
  bool controller_known_ = false;
  uint64_t attempt_ = 0;
  bool asking_ = false;
  io::TimerId timer_ = 0;
  int64_t leave_by_ms_ = 0;
  int64_t last_answer_ms_ = 0;
  int64_t asked_ms_ = 0;  // when the current or the last request was sent
  std::function<void()> left_;
  std::string refusal_;  // why the controller refused the last registration
  TraceLimit complaints_{1, 5'000};
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace millrace::broker
