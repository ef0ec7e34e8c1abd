// The leader epochs of one log, and whether their file is up to date. Every change increases a version; a
// sync of the log (sync_plan.h) writes the file and reports the version that it wrote. A part of Log: the
// rules for locks in log.h apply.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <utility>

#include "base/ids.h"
#include "log/epoch_cache.h"

namespace millrace::log {

class LogEpochs {
 public:
  /// The version that was last written to the file. Running sync plans read it without the lock.
  using VersionOnDisk = std::shared_ptr<std::atomic<uint64_t>>;

  explicit LogEpochs(VersionOnDisk on_disk) : on_disk_(std::move(on_disk)) {}

  const EpochCache& cache() const { return cache_; }
  /// Sets the epochs to the content of their file.
  void load(EpochCache from_file) { cache_ = std::move(from_file); }
  /// Replaces the epochs and marks the file as out of date.
  void replace(EpochCache restored) {
    cache_ = std::move(restored);
    ++version_;
  }
  /// See Log::begin_epoch().
  void begin(LeaderEpoch epoch, Offset log_end, bool lazily) {
    if (epoch <= cache_.latest_epoch() || !cache_.assign(epoch, log_end)) return;
    if (lazily) {
      epoch_is_new_ = true;
    } else {
      ++version_;
    }
  }
  /// Call it for every appended batch.
  void note_appended(LeaderEpoch epoch, Offset base_offset) {
    if (cache_.assign(epoch, base_offset) || epoch_is_new_) ++version_;
    epoch_is_new_ = false;
  }

  // These call the EpochCache functions of the same names, and increase the version after a change.
  void assign(LeaderEpoch epoch, Offset start) {
    if (cache_.assign(epoch, start)) ++version_;
  }
  void truncate_from_end(Offset end) {
    if (cache_.truncate_from_end(end)) ++version_;
  }
  void truncate_from_start(Offset start) {
    if (cache_.truncate_from_start(start)) ++version_;
  }
  void clear() { replace({}); }

  uint64_t version() const { return version_; }
  const VersionOnDisk& on_disk() const { return on_disk_; }
  /// True if the file must be written.
  bool dirty() const { return version_ != *on_disk_; }
  /// Call it when the epochs of version `written` are synced to the file.
  void synced(uint64_t written) {
    if (written > *on_disk_) on_disk_->store(written, std::memory_order_release);
  }

 private:
  EpochCache cache_;
  uint64_t version_ = 0;
  VersionOnDisk on_disk_;
  bool epoch_is_new_ = false;  // the latest epoch has no record yet
};

}  // namespace millrace::log
