// Holds the log of one partition, together with its name, configuration and data directory. The log is
//   - open: this object converts to true, and `->` gives the log::Log; or
//   - at rest: it was never written, was closed cleanly before the last start, or was closed when idle; or
//   - taken out: one thread truncates or closes it without the partition's lock.
// In the last two states this object holds only the log's offsets and sizes, called its "outline".
//
// The log::Log has the authoritative log start offset and durable end (the end of the synced records). In the
// other two states the outline has them; this object never holds both. start() and durable_end() read from
// whichever exists.
// All other places hold copies:
//   - replica::Leader and replica::Follower, to calculate the high watermark and the next fetch without I/O.
//     LocalReplica updates them. With durability=replicated they get the log end as the durable end.
//   - The commit file (CommitRecorder), for the start after a crash. Its durable end may lag behind, and is
//     lowered before a truncation. Its log start is written before the segments below it are removed.
//   - Kafka's checkpoint files (log/directory/checkpoints.h). The recovery point says where the scan after a crash
//     begins. Their log start is used only if the commit file has none.
//   - The manifest (log/directory/manifest.h): the outlines at a clean stop, so that the next start opens no log.
//
// Guarded by the partition's lock, except where a comment says otherwise.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/uuid.h"
#include "log/log.h"
#include "partition/log_home.h"
#include "partition/partition_config.h"
#include "partition/verified_aborts.h"
#include "partition/verified_ranges.h"

namespace millrace::partition {

struct PartitionName {
  std::string topic;
  PartitionId partition;
  std::string text() const { return topic + "-" + std::to_string(partition.v); }
  bool operator==(const PartitionName&) const = default;
};

/// What a cut needs of a leader's log (held_log.h).
struct LogHold {
  Offset local_start{0};      ///< when the hold began
  Offset keep_from{0};        ///< the records from here on are not uploaded yet, so their files stay
  Offset compactable_end{0};  ///< compaction must not use later records
  int64_t until_ms = 0;       ///< monotonic
};

class PartitionLog {
 public:
  /// If `log` is null, the log is at rest and `rest` describes it.
  PartitionLog(PartitionName name, Uuid topic_id, LogHome home, std::shared_ptr<const PartitionConfig> config,
               std::unique_ptr<log::Log> log, const log::RestingLog& rest);

  // --- any thread, without the lock ---
  const PartitionName& name() const { return name_; }
  const Uuid& topic_id() const { return topic_id_; }
  log::CommitKey commit_key() const { return {topic_id_, name_.partition}; }
  const LogHome& home() const { return *home_.load(std::memory_order_acquire); }
  /// The name of the log's directory within the data directory, and its full path.
  std::string directory_name() const;
  std::string path() const;
  /// Whether the data directory has failed. usable() then returns the error.
  bool offline() const { return home().state && home().state->failed(); }
  Status usable() const { return home().state ? home().state->usable() : Status(); }
  bool at_rest() const { return resting_.load(std::memory_order_acquire); }
  /// Whether damage was found in the log, and has not been deleted since. Needs the lock.
  bool damaged() const {
    return damaged_.load(std::memory_order_relaxed) || start() < damage_end_ || unreadable();
  }
  /// Whether one of its files has an unreadable sector.
  bool unreadable() const {
    return home().state && home().state->damaged() && home().state->is_unreadable(directory_name());
  }
  /// For damage whose place is not known: it counts as long as this log exists.
  void mark_damaged();
  /// For damage below the offset `end`: it counts until the log starts there. Needs the lock. A mark that outlasted its
  /// segment would keep the controller from rebuilding another, really damaged replica from this one.
  void mark_damaged_below(Offset end);

  // --- the log ---
  explicit operator bool() const { return log_ != nullptr; }
  log::Log* operator->() const { return log_.get(); }
  log::Log& operator*() const { return *log_; }
  /// Only while the log is at rest or taken out.
  const log::RestingLog& outline() const { return *rest_; }
  Offset start() const { return log_ ? log_->log_start_offset() : rest_->log_start; }
  Offset durable_end() const { return log_ ? log_->durable_end() : rest_->log_end; }
  Offset end() const { return log_ ? log_->log_end_offset() : rest_->log_end; }
  /// Reports the durable end and the log start for the commit file. Does not wait for the write.
  void record_durable_end();
  const std::shared_ptr<const PartitionConfig>& config() const { return config_; }
  void configure(std::shared_ptr<const PartitionConfig> config);

  // --- changes of state; the caller also holds LocalReplica::files_mutex() ---
  /// Installs the log that was just opened; at_rest() becomes false.
  void set_opened(std::unique_ptr<log::Log> log);
  /// Takes the log out for work that blocks. The caller holds files_mutex() until put_back() or set_closed().
  /// With `to_rest`, at_rest() is true from now on, so that new requests wait and then open the log again.
  std::unique_ptr<log::Log> take_out(bool to_rest = false);
  void put_back(std::unique_ptr<log::Log> log);
  /// Reports that the log that was taken out is now closed and at rest.
  void set_closed(const log::RestingLog& rest);
  /// Reports that the records from `end` on were removed.
  void note_cut(Offset end);
  /// Reports that a compacted segment replaces its sources.
  void note_compacted(const log::CleanedGroup& group);
  /// Counts the changes that invalidate a copy in progress: truncations, and removals of tombstones or markers.
  uint64_t cuts() const { return cuts_; }
  /// Swaps the open log with `other`, which is in the data directory `to`.
  void exchange(std::unique_ptr<log::Log>& other, const LogHome& to);
  /// While `exchanging` is true, the log is being replaced by a copy, and nothing may be appended or deleted.
  void set_exchanging(bool exchanging) { exchanging_ = exchanging; }
  void mark_removed() { removed_ = true; }

  // --- the caller holds the partition's lock or files_mutex() ---
  bool exchanging() const { return exchanging_; }
  /// True after the partition was deleted. The log's paths may then belong to a new partition of the same
  /// name.
  bool removed() const { return removed_; }

  VerifiedAborts& aborts() { return aborts_; }

  /// Null if there is none, or its time is over.
  const LogHold* hold(Now now) const {
    return hold_ && now.mono_ms < hold_->until_ms ? hold_.get() : nullptr;
  }
  void set_hold(const std::optional<LogHold>& hold) {
    hold_ = hold ? std::make_unique<LogHold>(*hold) : nullptr;
  }

  // --- the page cache ---
  VerifiedRanges& verified() { return verified_; }
  /// Forgets which records had their checksums verified. To be called after any read from the disk that does
  /// not verify checksums, because that read may have reloaded pages that were verified earlier.
  void forget_verified();
  /// Takes over the indexes that a copy of the log has loaded. The copy has read from the disk, so this also
  /// calls forget_verified().
  void take_over(const log::Log& copy);

  // --- for housekeeping; take_...() returns the flag and clears it ---
  /// The log was appended to or read, so it is not idle.
  void mark_used() { used_ = true; }
  bool used() const { return used_; }
  bool take_used() { return std::exchange(used_, false); }
  /// Something that a checkpoint records may have changed.
  void mark_changed() { changed_ = true; }
  bool take_changed() { return std::exchange(changed_, false); }

 private:
  void install(std::unique_ptr<log::Log> log);
  void move_home(LogHome to);
  void set_write_options();

  const PartitionName name_;
  const Uuid topic_id_;
  std::vector<std::unique_ptr<const LogHome>> homes_;  // old ones are kept: threads may still use them
  std::atomic<const LogHome*> home_;                   // the current one
  std::shared_ptr<const PartitionConfig> config_;
  std::unique_ptr<log::Log> log_;          // null while at rest (resting_) or taken out
  std::unique_ptr<log::RestingLog> rest_;  // the outline, while log_ is null
  std::unique_ptr<const LogHold> hold_;
  VerifiedRanges verified_;
  VerifiedAborts aborts_;
  uint64_t cuts_ = 0;
  std::atomic<bool> resting_;
  std::atomic<bool> damaged_ = false;
  Offset damage_end_{0};
  bool exchanging_ = false;
  bool removed_ = false;
  bool came_back_failed_ = false;  // in put_back(): after half a truncation, its durable end may be too high
  bool used_;
  bool changed_;
};

}  // namespace millrace::partition
