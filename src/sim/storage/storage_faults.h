// Injects disk faults and damage into the storage simulation, and decides beforehand what each may cost:
//
//   a failing or full device    errors of the partitions in that data directory, until the next start
//   an unreadable sector        errors of that partition
//   damaged records             errors of that partition (PartitionModel::damaged)
//   another damaged file        what charge() grants, to the partitions that the file describes (Allowance)
//
// A bit that flips during a read counts as damage to that file. All else is held to the full rules.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "sim/storage/storage_report.h"
#include "sim/storage/storage_slot.h"

namespace millrace::sim {

class StorageFaults {
 public:
  StorageFaults(SimDisk& disk, Dice& dice, StorageReport& report, const std::vector<std::string>& roots,
                const std::vector<std::unique_ptr<Slot>>& slots);

  // --- injecting ---
  /// From now on, break_disk() and break_start() may also make reads flip bits.
  void allow_read_flips() { read_flips_ = true; }
  void break_disk();
  void break_start();
  void damage(Slot& slot);
  void damage_small_file();
  void damage_tail(Slot& slot);
  /// An operator moves the partition's directory to another data directory, while no process runs.
  void move_by_hand(Slot& slot);
  void evict(const Slot& slot);

  /// Called when the process starts: devices that failed before this start no longer excuse errors.
  void begin_start();
  /// Returns whether faults were active during the start.
  bool end_start();

  // --- judging ---
  bool judge_error(const Slot& slot, const Error& error, std::string_view what);
  /// Whether the partition may refuse to open with this error. `needed`: the paths that opening it touches.
  bool excused(const Slot& slot, const Error& error, const std::vector<std::string>& needed);
  /// Whether calls of the partition may fail because of its device.
  bool faulty(const Slot& slot) const;
  /// Whether the data directory that holds `path` may go offline.
  bool may_fail(const std::string& path) const;
  /// Whether the commit file may lack a sync of the partition that is `age_us` old.
  bool commit_file_may_lag(const Slot& slot, int64_t age_us) const;
  bool was_damaged(const std::string& file) const { return damaged_files_.contains(file); }
  /// The device that holds the path.
  SimDisk::Device& device_of(const std::string& path) const;
  /// Whether a sync has failed since the process started. Pages marked clean may then not be on the medium.
  bool page_cache_lies() const { return disk_.counters.sync_errors > sync_errors_at_start_; }
  /// The durable end that the commit file of `root` has for the partition; 0 if it has none.
  int64_t recorded_end(const Slot& slot, const std::string& root) const;

 private:
  void flip_on_the_way(SimDisk::Device& device);
  bool before_read_flip(const std::string& file, uint64_t position, uint8_t mask);
  /// `file` is about to get the content `after`; an empty one stands for its loss.
  void charge(const std::string& file, ByteView after);
  void charge_commit_file(ByteView before, ByteView after);
  bool may_damage(const std::string& file) const;
  Slot* slot_of(const std::string& file) const;

  SimDisk& disk_;
  Dice& dice_;
  StorageReport& report_;
  const std::vector<std::string>& roots_;
  const std::vector<std::unique_ptr<Slot>>& slots_;
  std::set<std::string> failing_;  // devices that have refused calls or were full since the process started
  std::map<std::string, Bytes> damaged_files_;  // with what the last damage left of each
  uint64_t sync_errors_at_start_ = 0;
  bool read_flips_ = false;
  bool starting_ = false;
  bool start_trouble_ = false;  // faults are active during the start
  std::string failing_at_start_;
};

}  // namespace millrace::sim
