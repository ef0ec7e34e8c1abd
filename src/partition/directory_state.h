// The state of one data directory: whether it serves, and how much free space it has. One object per
// directory. The broker's free space monitor (the "disk watch") updates it; every partition in the directory
// reads it before an append, from any thread and without a lock.
//
//   serving   more free space than the configured minimum (the "floor")
//   full      less free space than the floor: clients' batches are refused before anything is written. The
//             broker's own appends (group offsets, metadata) may use the rest, and reads continue
//   failed    a file operation failed because of the disk: no more reads or writes before a restart
//
// The disk watch switches between serving and full. Any thread may set failed, which is final.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <set>
#include <string>

#include "base/result.h"

namespace millrace::partition {

enum class Origin : uint8_t { client, broker };  // of an append

class DirectoryState {
 public:
  explicit DirectoryState(std::string path) : path_(std::move(path)) {}

  const std::string& path() const { return path_; }

  bool serving() const { return state_.load(std::memory_order_relaxed) == State::serving; }
  bool full() const { return state_.load(std::memory_order_relaxed) == State::full; }
  bool failed() const { return state_.load(std::memory_order_acquire) == State::failed; }
  /// Ok, or kafka_storage_error with the reason: nothing may be appended.
  Status may_append(Origin origin) const {
    if (serving()) return {};
    return refusal(origin);
  }
  /// Ok, or kafka_storage_error with the reason. For reads and for all other operations that do not append.
  Status usable() const {
    if (!failed()) return {};
    return refusal(Origin::broker);
  }

  /// Marks the directory as failed. True the first time; later reasons are ignored.
  bool fail(const Error& why);
  /// Why it failed; empty if it did not.
  std::string failure() const;

  /// Records the free space that the file system reports. Below `floor_bytes` (0: no floor) the directory
  /// becomes full. It serves again when there is a little more free space than the floor, so that the state
  /// does not change with every batch. True if the state changed.
  bool note_room(uint64_t free_bytes, uint64_t total_bytes, uint64_t floor_bytes);
  /// Reports that a write failed with no_space. If there is a floor, clients are refused until note_room()
  /// finds enough space.
  void note_no_space();

  /// Reports that a file in the directory is damaged.
  void note_damage() { damaged_.store(true, std::memory_order_relaxed); }
  /// Whether damage was found since the start. If false, no partition needs to be checked for it.
  bool damaged() const { return damaged_.load(std::memory_order_relaxed); }

  /// Takes a report of io::FailureWatch, whose code is corrupt if only a read has failed.
  /// Returns true if it costs only one replica: a file of a partition has an
  /// unreadable sector, and few other partitions have one. Otherwise the caller must call fail().
  bool confine(const std::string& file, const Error& why);
  /// Whether confine() has accepted a file of the partition directory with this name.
  bool is_unreadable(const std::string& name) const;
  /// Call it when that partition directory is removed or created again.
  void forget_unreadable(const std::string& name);

  uint64_t free_bytes() const { return free_bytes_.load(std::memory_order_relaxed); }
  uint64_t total_bytes() const { return total_bytes_.load(std::memory_order_relaxed); }
  uint64_t floor_bytes() const { return floor_bytes_.load(std::memory_order_relaxed); }
  /// Writes that failed with no_space since the start.
  uint64_t no_space_count() const { return no_space_.load(std::memory_order_relaxed); }

 private:
  enum class State : uint8_t { serving, full, failed };
  Status refusal(Origin origin) const;

  const std::string path_;
  std::atomic<State> state_{State::serving};
  std::atomic<uint64_t> free_bytes_{0};
  std::atomic<uint64_t> total_bytes_{0};
  std::atomic<uint64_t> floor_bytes_{0};
  std::atomic<uint64_t> no_space_{0};
  std::atomic<bool> damaged_ = false;
  mutable std::mutex failure_mutex_;
  std::string failure_;
  std::set<std::string> unreadable_;  // guarded by failure_mutex_, too
};

}  // namespace millrace::partition
