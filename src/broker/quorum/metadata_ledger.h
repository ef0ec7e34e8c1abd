// This node's metadata log: follows the log, publishes committed metadata (makes it visible to request
// handlers) and keeps snapshots. While this node leads the log, it also runs the controller: requests are
// handled in order, their records become log entries, and the reply is sent when the entries are committed
// and the change is published. Runs on the control loop.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "base/monitoring/trace.h"
#include "broker/quorum/peers.h"
#include "control/controller.h"
#include "ledger/raft_runner.h"
#include "meta/image.h"

namespace millrace::broker {

class MetadataLedger {
 public:
  using Environment = ledger::RaftRunner::Environment;
  /// Called with a newly committed image and what changed since the last one. Call `published`, on the loop,
  /// when every reader has the image: the replies that depend on it are sent then. The next image comes only
  /// after that.
  using OnCommitted =
      std::function<void(std::shared_ptr<const meta::Image>, meta::Delta, std::function<void()> published)>;

  struct Start {
    ledger::RaftRunner::Quorum quorum;
    Uuid cluster_id;                         // the first leader records it as the first entry
    std::function<bool(Now)> clock_trusted;  // see ClusterClock::trusted()
    /// A snapshot is written when this many bytes have been committed since the last one (Kafka:
    /// metadata.log.max.record.bytes.between.snapshots).
    size_t snapshot_every_bytes = size_t{20} << 20;

    std::shared_ptr<const meta::ConfigValues> settings;
    std::vector<meta::Record> first_users;  // see broker/cluster/credentials.h
    OnCommitted on_committed;
    /// Called when a leader is known (it may be this node) or lost. This node may not yet have all entries
    /// that the leader has committed.
    std::function<void(BrokerId leader)> on_leader;
    /// Called when the log cannot be written any more. The node must then be stopped.
    std::function<void(const Error&)> on_failure;
  };

  MetadataLedger(Environment environment, Peers& peers)
      : env_(environment), peers_(peers), runner_(std::move(environment)) {}

  /// Reads the log. Blocking; call it once, before start(). `alone`: this node is the only voter.
  Status open(const std::string& directory, bool alone) { return runner_.open(directory, alone); }
  /// Takes part in the quorum, as voter or follower.
  void start(Start start);
  const ledger::RaftRunner& runner() const { return runner_; }
  ledger::RaftRunner& runner() { return runner_; }
  bool leading() const { return leading_; }
  LogIndex committed() const { return committed_.applied_index(); }
  /// The last entry that is committed and published (visible to request handlers) on this node.
  LogIndex published() const { return published_; }
  /// Calls `f` once, on the loop: when entry `index` is published here, or when `timeout_ms` have passed.
  void when_published(LogIndex index, int64_t timeout_ms, std::function<void()> f);
  /// The controller's state, for reading; nullptr unless this node leads.
  const control::Controller* controller() const { return controller_.get(); }
  /// Stops the controller's timer-driven decisions. Call it before the node shuts down.
  void stop();
  /// Blocking. Nothing may be submitted afterwards.
  Status close() { return runner_.close(); }
  /// Stops using the log because its directory failed in another operation.
  void abandon(const Error& why) { runner_.abandon(why); }
  /// Why the log failed permanently; empty while it works.
  const std::string& failure() const { return failure_; }
  bool failed() const { return !failure_.empty(); }

  enum class Until : uint8_t { committed, published };
  /// Sends one request to the controller. `done(Result<Reply>)` is called once, on the loop, when the state
  /// that the reply is based on is committed. With Until::published, that state must also be published on
  /// this node. Errors: not_controller, kafka_storage_error (the metadata log failed, or its disk is full;
  /// nothing was recorded), those of meta::check_writable().
  template <class Request, class Done>
  void submit(Request request, Done done, Until until = Until::published) {
    using Reply = decltype(decide(request).reply);
    if (!leading_) {
      done(Result<Reply>(
          failure_.empty() ? Error(ErrorCode::not_controller, "this node does not lead the metadata log")
                           : Error(ErrorCode::kafka_storage_error, "the metadata log failed: " + failure_)));
      return;
    }
    store_first_users();
    auto decision = decide(request);
    if (Status appended = append(decision.records, decision.atomic); !appended.ok()) {
      done(Result<Reply>(std::move(appended).error()));
      return;
    }
    hold(until, [reply = std::move(decision.reply), done = std::move(done)](ErrorCode code) mutable {
      if (code != ErrorCode::none) {
        done(Result<Reply>(Error(code, "the metadata log could not be written")));
      } else {
        done(Result<Reply>(std::move(reply)));
      }
    });
  }

 private:
  struct Held {
    LogIndex at;
    std::function<void(ErrorCode)> release;
  };

  auto decide(const control::CreateTopics& r) {
    return controller_->handle(r, [this] { return env_.random->uuid(); }, env_.clock->now());
  }
  template <class Request>
  auto decide(const Request& r) {
    return controller_->handle(r, env_.clock->now());
  }

  /// Proposes the records as one entry, or as several if `atomic` is false, and applies them to the
  /// controller's state, so that the next request sees them. If `atomic` is false, some entries may have been
  /// proposed in spite of an error.
  Status append(std::span<const meta::Record> records, bool atomic);
  void store_first_users();
  void arm_tick(int64_t at_mono_ms);
  void tick();
  /// Keeps a reply until everything that the controller has applied is committed or published.
  void hold(Until until, std::function<void(ErrorCode)> release);
  static void release_up_to(std::deque<Held>& held, LogIndex index);
  void on_commit(const std::vector<raft::Entry>& entries);
  void on_snapshot(const raft::SnapshotMeta& meta, const Slice& state);
  void on_leadership(bool leading);
  void on_leader(BrokerId leader);
  void keep_snapshot();
  void publish();
  void release();
  void fail(const Error& why);

  const Environment env_;
  Peers& peers_;
  ledger::RaftRunner runner_;
  Start start_;
  std::unique_ptr<control::Controller> controller_;  // while leading
  meta::Image committed_;
  size_t bytes_since_snapshot_ = 0;
  meta::Delta delta_;     // since the last publication
  LogIndex appended_{0};  // the last entry that the controller has applied
  LogIndex published_{0};
  std::deque<Held> held_;                                                    // until published
  std::deque<Held> held_committed_;                                          // until committed
  std::multimap<LogIndex, std::shared_ptr<std::function<void()>>> waiting_;  // for publication
  io::TimerId tick_timer_ = 0;
  bool stopped_ = false;
  std::string failure_;  // why the log failed, empty if it did not
  bool leading_ = false;
  bool publishing_ = false;
};

}  // namespace millrace::broker
