// Injects disk faults and damage into the storage simulation. Also decides whether an error is "excused",
// that is, explained by an injected fault.
#pragma once

#include <utility>
#include "sim/storage_report.h"
#include "sim/storage_slot.h"

namespace millrace::sim {

class StorageFaults {
 public:
  StorageFaults(const StorageSimOptions& options, SimDisk& disk, Dice& dice, StorageReport& report,
                const std::vector<std::string>& roots, const std::vector<std::unique_ptr<Slot>>& slots)
      : options_(options), disk_(disk), dice_(dice), report_(report), roots_(roots), slots_(slots) {}

  // --- injecting ---
  void break_disk();
  void break_start();
  void damage(Slot& slot);
  void damage_small_file();
  void damage_tail(Slot& slot);
  void evict(const Slot& slot);

  /// Called when the process starts: faults from before this start no longer excuse errors.
  void begin_start() {
    trouble_since_start_ = start_trouble_;
    sync_errors_at_start_ = disk_.counters.sync_errors;
  }
  /// Returns whether faults were active during the start.
  bool end_start() { return std::exchange(start_trouble_, false); }

  // --- judging ---
  bool judge_error(const Slot& slot, const Error& error, std::string_view what);
  bool excused(const Slot& slot, const Error& error);
  bool faulty(const Slot& slot) const;
  bool flips_bits(const Slot& slot) const;
  /// The device that holds the path.
  SimDisk::Device& device_of(const std::string& path);
  /// Whether a sync has failed since the process started. Pages marked clean may then not be on the medium.
  bool page_cache_lies() const { return disk_.counters.sync_errors > sync_errors_at_start_; }
  bool tampered() const { return tampered_; }
  bool start_trouble() const { return start_trouble_; }
  bool small_files_damaged() const { return small_files_damaged_; }

 private:
  void flip_on_the_way(SimDisk::Device& device);
  int64_t recorded_end(const Slot& slot);
  bool on_record(const std::string& path);

  const StorageSimOptions& options_;
  SimDisk& disk_;
  Dice& dice_;
  StorageReport& report_;
  const std::vector<std::string>& roots_;
  const std::vector<std::unique_ptr<Slot>>& slots_;
  bool tampered_ = false;
  bool trouble_since_start_ = false;  // faults were active since the process started
  uint64_t sync_errors_at_start_ = 0;
  bool start_trouble_ = false;        // faults are active during the start
  bool small_files_damaged_ = false;  // a file such as a checkpoint was damaged, in any directory
};

}  // namespace millrace::sim
