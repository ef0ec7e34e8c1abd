// The simulator's disk: in memory, with the faults of real disks. Deterministic from its seed.
//
// What a power cut leaves of changes that were not synced:
//   bytes   per file there is a durable image and the ordered writes and truncations since. Every touched
//           page of 4 KiB, independently, gets: its newest content, the durable content, any content in
//           between, content torn at a sector of 512 bytes, or garbage or zeros in sectors that held nothing
//           durable. A sector that held durable bytes is old or new, never garbage. The size is that of any
//           moment since the last sync.
//   names   (create, rename, remove) each directory keeps a prefix of its changes since its last sync
// One power cut in ten loses nothing.
// When a process is killed, all files stay as they were, synced or not: the page cache survives.
//
// Stores into a mapping are unsynced changes like any other. A direct write must have whole sectors, drops its
// pages from the page cache, and is followed by a sync.
//
// Bytes that were written or read are in the page cache until a power cut or evict(). Only reads from the
// medium can go wrong (bit flips, unreadable sectors).
//
// Each data directory is a device with its own capacity and faults. As with the real disk, an I/O error is
// reported to the watch_failures() callback, lack of space is not, and a file whose sync failed once never
// syncs again. A power cut can be scheduled after a given number of further changes to the medium, so it can
// hit the middle of any operation.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "io/disk.h"
#include "sim/world/byte_change.h"
#include "sim/world/dice.h"
#include "sim/world/disk_counters.h"
#include "sim/world/disk_jobs.h"
#include "sim/world/inode.h"
#include "sim/world/scheduler.h"

namespace millrace::sim {

/// Deliberate bugs that a test can turn on: the disk behaves as if the program had left out a step.
struct DiskBugs {
  bool skip_directory_sync = false;   // sync_directory does nothing
  bool skip_file_sync = false;        // fdatasync does nothing
  bool skip_small_file_sync = false;  // fdatasync does nothing for *.tmp files
  bool sync_before_write = false;     // the completion runs before the work
  bool swallow_sync_error = false;    // a failed fdatasync reports success
  bool skip_truncate = false;         // truncating a .log file does nothing: a failed write stays
  bool keep_clean_marker = false;     // the clean-shutdown marker is not removed
  bool misdirected_write = false;     // one write in fifty goes to the sector before
  bool stale_read = false;            // one read in two hundred returns zeros
  bool swallow_no_space = false;      // a short write reports success
  bool swallow_write_error = false;   // a failed write reports success
  bool flip_on_write = false;         // one write in two hundred stores a wrong bit
  bool cold_unverified = false;       // every page counts as being in the page cache
  bool forget_caps = false;           // the commit file does not record truncations (frames of kind 2)
  bool forget_starts = false;         // the commit file does not record log starts (frames of kind 3)
  bool keep_old_epochs = false;       // leader-epoch-checkpoint is never replaced
  bool keep_old_checkpoints = false;  // the checkpoints of log starts and ends are never replaced
  bool private_mapping = false;       // the tail buffer is lost with the process
  bool skip_tail_index_sync = false;  // fdatasync does nothing for the tail buffer's index
  bool skip_durable_write = false;    // a durable direct write is not synced
  bool false_reservation = false;     // reserving blocks reports success and does nothing
  bool keep_zeros = false;            // truncating a .log file does nothing if it would cut only zeros
};

class SimDisk final : public io::Disk {
 public:
  struct Device {
    std::string root;
    uint64_t capacity = UINT64_MAX;
    uint64_t used = 0;
    // -- probability of each fault, per million calls
    std::array<uint64_t, kCalls> errors{};    // the medium reports an error
    std::array<uint64_t, kCalls> no_space{};  // no space left: create, rename, make, write
    uint64_t read_flip = 0;                   // a bit flips on a read from the medium
    bool dead = false;                        // every call fails
    uint64_t syncs_until_error = 0;           // n: the n-th sync from now fails; 0: none fails
  };
  struct Timing {
    int64_t work_us_max = 300;      // from run() to the work
    int64_t done_us_max = 100;      // from the work to its completion
    uint64_t slow_per_million = 0;  // jobs that take up to slow_us_max longer
    int64_t slow_us_max = 2'000'000;
  };

  SimDisk(Scheduler& scheduler, Dice dice) : scheduler_(scheduler), dice_(dice) {}

  Timing timing;
  bool direct_writes = true;        // false: the file system has none
  bool keeps_durable_bytes = true;  // false halves the memory, and forbids power cuts
  DiskBugs bugs;
  DiskCounters counters;
  /// Called before a read flips the bits of `mask` in a file (Device::read_flip); false prevents it.
  std::function<bool(const std::string& path, uint64_t position, uint8_t mask)> before_read_flip;

  /// Adds a device mounted at `root`; the directory exists and is durable.
  void add_device(const std::string& root);
  Device& device(size_t i) { return devices_[i]; }
  size_t devices() const { return devices_.size(); }
  void clear_faults();

  /// Power fails after `changes` further changes (writes, syncs, names); every call fails from then on.
  void cut_power_after(uint64_t changes) { changes_until_cut_ = changes + 1; }
  void cancel_cut() { changes_until_cut_ = 0; }
  bool power_is_out() const { return power_out_; }
  /// Whether a write or a sync has failed since the machine was last switched on.
  bool errors_met() const { return errors_met_; }
  /// Switches the machine off and on: only the content of the medium remains. Jobs and handles are gone.
  void power_cycle();
  /// While `held` (a paused process), jobs wait.
  void hold(bool held) { jobs_.hold(held); }
  /// Ends the process: jobs, handles and locks are gone, files stay as they were.
  void kill_process();

  // --- damage to stored data ---
  /// Replaces all devices by empty ones. No process may be running.
  void replace_all();
  void replace(size_t device);
  /// A snapshot of the device's files.
  std::shared_ptr<Inode> copy(size_t device) const;
  /// Replaces the device's files by those of a copy(). No process may be running.
  void restore(size_t device, const Inode& copy);
  void flip_bit(const std::string& path, uint64_t position, uint32_t bit);
  /// Whether the file still has a wrong byte from flip_bit(), also after a rename. False once the right byte
  /// was written over it (as recovery from the journal does) or the file was truncated before it.
  bool is_rotten(const std::string& path) const;
  void lose_file(const std::string& path);
  /// Reads of this sector fail until it is written.
  void lose_sector(const std::string& path, uint64_t position);
  /// Truncates the file to `size`.
  void cut_file(const std::string& path, uint64_t size);
  void fill_with(const std::string& path, uint8_t byte);
  /// Drops the file from the page cache.
  void evict(const std::string& path);
  /// Empties the page cache. This also undoes the bit flips that happened during reads.
  void evict_all();

  // --- for the checks of the simulation ---
  std::vector<std::string> files_under(const std::string& directory) const;
  /// The root directory of a device.
  const Inode& top(size_t device) const { return *find(devices_[device].root); }
  const Bytes* content(const std::string& path) const;
  const Bytes* durable_content(const std::string& path) const;
  /// A range of the file as the network would send it, from the page cache or the tail buffer; nullopt if the
  /// file is too short.
  std::optional<Bytes> cached_content(const io::File& file, uint64_t position, size_t length) const;

  // --- io::Disk ---
  Result<std::shared_ptr<io::File>> open(const std::string& path, io::OpenMode mode) override;
  Status rename(const std::string& from, const std::string& to) override;
  Status remove(const std::string& path) override;
  Status remove_tree(const std::string& path) override;
  Status make_directories(const std::string& path) override;
  Status sync_directory(const std::string& path) override;
  Result<std::vector<io::DirectoryEntry>> list(const std::string& path) override;
  bool exists(const std::string& path) override;
  Result<uint64_t> free_bytes(const std::string& path) override;
  Result<uint64_t> total_bytes(const std::string& path) override;
  Result<std::unique_ptr<io::DirectoryLock>> lock_directory(const std::string& path) override;
  void run(io::Loop& home, std::function<void()> work, std::function<void()> done) override;
  void watch_failures(io::FailureWatch watch) override { watch_ = std::move(watch); }

 private:
  /// Makes an I/O error and reports it to the watch_failures() callback.
  Error refused(const std::string& path, std::string_view what) const;
  class SimFile;
  class SimMapping;
  class Lock;

  Status write(Inode& inode, const std::string& path, uint64_t position, std::span<const ByteView> pieces);
  Status write_direct(Inode& inode, const std::string& path, uint64_t position,
                      std::span<const ByteView> pieces);
  Status store_mapped(Inode& inode, const std::string& path, uint64_t position, ByteView bytes);
  bool reserve(Inode& inode, const std::string& path, uint64_t size);
  Status truncate(Inode& inode, const std::string& path, uint64_t size);
  Status sync(Inode& inode, const std::string& path);
  Result<size_t> read(Inode& inode, const std::string& path, uint64_t position, MutableByteView out);
  /// The error with which the device refuses the call; nullopt if the call may proceed.
  std::optional<Error> refuses(DiskCall call, size_t device, const std::string& path,
                               bool needs_space = true);
  /// Counts a change to the medium. False: power is out, and the change must not happen.
  bool powered();
  size_t device_of(const std::string& path) const;
  void store(Inode& inode, ByteChange change);
  /// nullptr: does not exist.
  std::shared_ptr<Inode> find(const std::string& path) const;
  void give_back(const Inode& inode);

  Scheduler& scheduler_;
  Dice dice_;
  std::vector<Device> devices_;
  std::shared_ptr<Inode> root_ = std::make_shared<Inode>(true, size_t{0});
  std::set<std::string> locks_;
  DiskJobs jobs_{scheduler_};
  uint64_t generation_ = 0;  // raised when the process ends; older handles fail
  uint64_t changes_until_cut_ = 0;
  bool power_out_ = false;
  bool errors_met_ = false;
  io::FailureWatch watch_;
};

}  // namespace millrace::sim
