// Moves replicas to another data directory of this broker (AlterReplicaLogDirs, KIP-113). The number of
// concurrent moves is at most the number of directories. The moves run in bounded steps on the disk's thread
// pool, and share the rate limit replica.alter.log.dirs.io.max.bytes.per.second. A partition serves while it
// is copied (partition/log_copy.h). When the copy is complete, producers wait for the short time in which it
// takes the place of the log (the exchange). A copy that was unfinished when the broker ended starts again
// from the beginning.
//
// Used on the control loop.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/monitoring/trace.h"
#include "broker/request/view.h"
#include "broker/storage/partition_host.h"
#include "io/clock.h"
#include "io/disk.h"
#include "io/loop.h"
#include "io/random.h"
#include "partition/log_copy.h"

namespace millrace::broker {

class ReplicaMoves {
 public:
  struct Environment {
    io::Loop* loop = nullptr;
    io::Disk* disk = nullptr;
    const io::Clock* clock = nullptr;
    io::Random* random = nullptr;
    Trace trace;
    PartitionHost* host = nullptr;
    std::function<int64_t()> bytes_per_second_max;
    /// True while partitions are opened, removed or given a role: no exchange begins then. Metadata changes
    /// that arrive during an exchange wait for on_exchanged().
    std::function<bool()> busy;
    std::function<void()> on_exchanged;  // an exchange has ended, with or without success
    std::function<void(const PartitionRef&)> on_moved;
  };

  explicit ReplicaMoves(Environment environment) : env_(std::move(environment)) {}

  /// Moves `partition` to log.dirs[directory], unless it is there or on its way. A move of the partition to
  /// another directory is cancelled first, or undone if it is too late for that. The last call counts.
  void move(const PartitionRef& partition, size_t directory);
  /// Restarts the moves that the last stop interrupted, for the partitions that `hosted` returns. The
  /// unfinished copies are deleted.
  void resume(const std::function<PartitionRef(const log::TopicPartition&)>& hosted);
  /// Whether a copy is taking the place of a log now.
  bool exchanging() const { return exchanging_ != nullptr; }
  /// Starts no more steps; `done` runs when the last one is finished.
  void stop(std::function<void()> done);

  struct Copy {
    PartitionRef partition;
    std::string directory;
    uint64_t bytes = 0;
    Offset end{0};
  };
  /// The moves in progress, for DescribeLogDirs.
  std::vector<Copy> copies() const;

 private:
  struct Move;
  struct Request;

  void begin_more();
  void step(const std::shared_ptr<Move>& move);
  void on_step(const std::shared_ptr<Move>& move);
  void exchange(const std::shared_ptr<Move>& move);
  void on_exchange(const std::shared_ptr<Move>& move);
  void later(const std::shared_ptr<Move>& move, int64_t delay_ms);
  void end(const std::shared_ptr<Move>& move);
  void maybe_stopped();

  const Environment env_;
  std::vector<std::shared_ptr<Move>> moves_;  // in the order in which they were asked for
  std::shared_ptr<Move> exchanging_;
  int64_t throttled_until_ms_ = 0;  // monotonic
  bool stopping_ = false;
  std::function<void()> on_stopped_;
};

}  // namespace millrace::broker
