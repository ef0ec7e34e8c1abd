// Watches the free space of every data directory. Runs on the control loop; the queries to the file systems
// run on the disk's thread pool, one round at a time.
//
// Each round reads the free bytes of every directory and compares them with the floor
// (log.dirs.free.bytes.min). While a directory is below the floor, on_low is called every few seconds, so
// that retention frees space at once. A line is logged when a directory falls below the floor and when it
// recovers.
//
// Each round also checks that the directory is still there. Writes to the open files of a directory that was
// deleted, or unmounted lazily, succeed, but the next start would not find them.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/monitoring/metrics.h"
#include "base/monitoring/trace.h"
#include "io/clock.h"
#include "io/disk.h"
#include "io/loop.h"
#include "partition/directory_state.h"

namespace millrace::broker {

/// The bytes to keep free on a volume of `total` bytes. A `setting` of -1 means the smaller of 1 GiB and 5 %
/// of the volume; 0 means no floor.
uint64_t free_bytes_floor(int64_t setting, uint64_t total);

class DiskWatch {
 public:
  using State = std::shared_ptr<partition::DirectoryState>;
  struct Environment {
    io::Loop* loop = nullptr;
    io::Disk* disk = nullptr;
    const io::Clock* clock = nullptr;
    Trace trace;
  };
  struct Handlers {
    std::function<int64_t()> floor_setting;
    /// A directory is below its floor: space should be freed. Called every kMakeRoomMs while that lasts.
    std::function<void(const std::string& directory)> on_low;
    /// A directory has disappeared. The handler must mark it as failed, or it is reported again.
    std::function<void(const std::string& directory, const Error&)> on_missing;
  };
  static constexpr int64_t kRoundMs = 200;
  static constexpr int64_t kMakeRoomMs = 2'000;

  explicit DiskWatch(Environment environment) : env_(std::move(environment)) {}

  /// Starts; the first round runs at once.
  void start(std::vector<State> directories, Handlers handlers);
  /// Stops checking the free space. The result of a check in progress is dropped.
  void stop() { *running_ = false; }

 private:
  struct Watched {
    State state;
    uint64_t no_space_seen = 0;
    int64_t make_room_at_ms = 0;
  };
  struct Room {
    bool known = false;
    uint64_t free = 0;
    uint64_t total = 0;
    bool is_missing = false;
  };
  void begin_round();
  void end_round(const std::vector<Room>& rooms);

  const Environment env_;
  Handlers handlers_;
  std::vector<Watched> watched_;
  std::shared_ptr<bool> running_ = std::make_shared<bool>(false);
};

/// Registers metrics for each directory: its state, and its free, total and floor bytes.
void register_directory_metrics(MetricsRegistry& metrics,
                                std::function<std::vector<DiskWatch::State>()> directories);

}  // namespace millrace::broker
