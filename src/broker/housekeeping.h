// A broker's background work on its logs: retention, checkpoints, compaction, the scrub (a search for damaged
// segments), watching the free space, and retrying work that could not be done earlier. Runs on the control
// loop; everything that blocks runs on the disk's thread pool.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "broker/monitoring/group_metrics.h"
#include "broker/request/broker_config.h"
#include "broker/storage/cleaner.h"
#include "broker/storage/disk_watch.h"
#include "broker/storage/scrubber.h"
#include "broker/storage/write_refusals.h"
#include "partition/replication/lease.h"

namespace millrace::broker {

class ImageApplier;
class PartitionHost;
class ReplicaMoves;
class Tiering;
class ViewPublisher;

class Housekeeping {
 public:
  Housekeeping(const BrokerEnvironment& env, const BrokerConfig& config, const ViewPublisher& views,
               PartitionHost& host, ImageApplier& applier, ReplicaMoves& moves, Tiering& tiering,
               std::shared_ptr<const partition::Lease> lease);

  /// Begins to watch the data directories and their free space. Call it when they are open.
  void watch_disks(std::function<void(const std::string& directory, const Error&)> on_missing);
  /// Starts all other work. Call it once, when the broker has registered.
  void start();
  /// Asks for the checkpoints to be written soon. From any loop.
  void request_checkpoint();
  /// Call it when a metadata change of these topics has become visible to request handlers.
  void on_applied(const std::vector<Uuid>& topics);
  /// Which topics refuse writes on this broker, as text for the operator; empty if none does.
  std::string refused_writes() const { return write_refusals_.text(); }
  /// Which defaults for retention differ between the brokers, as text for the operator; empty if none does.
  const std::string& differing_defaults() const { return differing_defaults_; }

  // The steps of the stop, in order.
  /// No retention and no checkpoint begins from now on.
  void begin_stop() { stopping_ = true; }
  /// Stops the background work that begin_stop() left running; `done` runs when the last step of a compaction
  /// is finished.
  void stop(std::function<void()> done);
  /// Calls `then` when the running checkpoint is written, at once if there is none.
  void after_checkpoint(std::function<void()> then);

 private:
  Cleaner::Environment cleaner_environment();
  Scrubber::Settings scrubber_settings() const;
  void step();
  void run_retention();
  void retain(std::vector<PartitionRef> partitions, bool urgent, Offset confirmed_end,
              std::function<void()> done);
  void retain_when_stored(const PartitionRef& partition, bool urgent, Offset end);
  void note_differing_defaults();
  void run_checkpoint();
  void checkpoint_from(size_t first, const std::shared_ptr<std::vector<PartitionRef>>& all, bool changed);
  void resume_moves();
  void note_full_directories();
  void make_room(const std::string& directory);

  const BrokerEnvironment& env_;
  const BrokerConfig& config_;
  const Trace trace_ = env_.trace.named("broker");
  const ViewPublisher& views_;
  PartitionHost& host_;
  ImageApplier& applier_;
  ReplicaMoves& moves_;
  Tiering& tiering_;
  // Without a session this broker may have missed a change of the settings, so it deletes and compacts nothing.
  const std::shared_ptr<const partition::Lease> lease_;
  Cleaner cleaner_;
  Scrubber scrubber_;
  DiskWatch disk_watch_;
  WriteRefusals write_refusals_;
  GroupMetrics group_metrics_{env_, config_, views_};
  int64_t retention_due_ms_ = 0;   // monotonic
  int64_t checkpoint_due_ms_ = 0;  // monotonic
  std::string differing_defaults_;
  LogIndex defaults_compared_at_{-1};
  bool checkpoint_wanted_ = false;
  bool checkpointing_ = false;
  std::function<void()> after_checkpoint_;
  bool making_room_ = false;
  bool stopping_ = false;
};

}  // namespace millrace::broker
