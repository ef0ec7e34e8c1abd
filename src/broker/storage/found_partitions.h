// The partition directories that were found on disk at start-up and that are not open yet. If several
// directories have the same name, this class decides which one holds the partition's data. It also decides
// which directories are removed. Used on the control loop; the functions marked "blocking" run on the disk's
// thread pool.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/monitoring/trace.h"
#include "log/directory/commit_file.h"
#include "log/directory/data_directory.h"
#include "meta/image.h"

namespace millrace::broker {

class DataDirectories;
class PartitionPlacement;
class RecordedOffsets;
struct OpenPlan;

class FoundPartitions {
 public:
  /// A replica's copy for a move between data directories, left unfinished when the broker last stopped.
  struct FutureCopy {
    log::TopicPartition key;
    size_t directory = 0;
    std::string path;
  };

  struct Stray {
    std::string path;
    std::string tombstone;                       // `path` is renamed to it, then removed
    LeaderEpoch unclean_epoch = kNoLeaderEpoch;  // of the partition, if it still exists
    bool moved = false;                          // to other brokers; otherwise its topic was deleted
  };

  FoundPartitions(io::Disk& disk, DataDirectories& directories, RecordedOffsets& recorded,
                  PartitionPlacement& placement, Trace trace)
      : disk_(disk),
        directories_(directories),
        recorded_(recorded),
        placement_(placement),
        trace_(std::move(trace)) {}

  /// Adds the contents of the data directory at position `index` in log.dirs. Blocking.
  void add(size_t index, const log::DirectoryListing& listing);
  /// A move between data directories may have completed its copy without replacing the original. Such copies
  /// are marked for removal (take_leftovers()). Call it after the last add(). Blocking.
  void drop_unconfirmed_copies();

  /// If the topic id read from the partition's directory differs from `topic_id` in one bit, treats it as
  /// `topic_id`. The file on disk is corrected when the partition is opened.
  void recognise(const log::TopicPartition& key, const Uuid& topic_id);
  /// Whether a directory of this name belongs to another topic.
  bool holds_another(const log::TopicPartition& key, const Uuid& topic_id) const;
  /// Chooses among the directories with this partition name; the others are added to plan.stale. Returns
  /// whether the partition is damaged, which is the case if two directories may both hold its records and the
  /// metadata name neither. Errors, unless the replica is expendable: corrupt, if it is damaged;
  /// unknown_topic_id, if only newer metadata can decide.
  Result<bool> choose_directory(const log::TopicPartition& key, OpenPlan& plan);
  /// Discards the directory that choose_directory() chose: adds it to plan.stale, to be renamed.
  void give_up(const log::TopicPartition& key, const Uuid& topic_id, OpenPlan& plan);
  /// Sets plan.directory, plan.path and plan.identified_late for the chosen directory. False if there is none.
  bool claim(const log::TopicPartition& key, const Uuid& topic_id, OpenPlan& plan);
  void opened(const log::TopicPartition& key) { found_.erase(key); }
  /// Drops the claimed directory of a partition that is removed.
  void forget(const log::TopicPartition& key, const Uuid& topic_id);
  /// Whether the last stop interrupted the deletion of the partition.
  bool was_being_deleted(const log::CommitKey& key) const { return being_deleted_.contains(key); }

  std::vector<FutureCopy> take_future_copies() { return std::exchange(future_copies_, {}); }
  void add_leftovers(const std::vector<std::string>& paths) {
    leftovers_.insert(leftovers_.end(), paths.begin(), paths.end());
  }
  /// What was found of deleted topics at start, to be removed.
  std::vector<std::string> take_leftovers() { return std::exchange(leftovers_, {}); }
  /// Notes that the metadata log has, or had, these topics.
  void note_topics(const std::set<Uuid>& topics);
  /// The directories of noted topics that were deleted before this broker could open them. `image` must not be older
  /// than this broker's registration.
  std::vector<Stray> take_deleted(const meta::Image& image);
  /// Directories of partitions that are not open and do not belong here any more: their topic was deleted, or
  /// their replica was moved to other brokers, while this broker was down or could not open them. A directory
  /// that this broker never served is left alone, as it may come from another place. A directory is also kept
  /// if its topic was not in the metadata at the start, because the metadata log may have been recreated.
  /// `image` must not be older than this broker's registration.
  std::vector<Stray> take_strays(const meta::Image& image);
  /// The partitions that the start found and that are not open.
  std::vector<log::CommitKey> unopened() const;
  /// Call it after the first take_strays(): logs which directories are left alone, and drops the recorded
  /// durable ends (how far each log was synced) of topics that do not exist.
  void report_strays(const meta::Image& image);

 private:
  struct Found {
    size_t directory = 0;
    std::string path;
    std::optional<Uuid> topic_id;
    bool claimed = false;
    bool is_noted = false;                       // see note_topics()
    bool identified_late = false;                // see OpenPlan
    ErrorCode metadata_error = ErrorCode::none;  // see log::PartitionDirectory
    // All segments are empty. Only determined if another directory has a partition of the same name.
    bool empty = false;
    bool unconfirmed = false;  // see OpenPlan
    Uuid topic_at_start{};     // the topic that had this name when the broker started
  };
  enum class Owner : uint8_t {
    this_topic,
    other,     // an older topic of this name, or one that cannot be identified and has no synced record
    unsynced,  // this topic's, unless another directory is: partition.metadata was lost before the first sync
    unknown,   // only an operator can tell
  };

  /// `existed_at_start`: the topic had this name when the broker started.
  Owner owner_of(const Found& f, const log::TopicPartition& key, const Uuid& topic_id,
                 bool existed_at_start) const;
  bool has_synced_records(const Found& f, const log::TopicPartition& key, const Uuid& topic_id) const;
  bool has_no_record(const std::string& path) const;
  /// `moved` is the partition, or null if its topic was deleted.
  Stray make_stray(const log::TopicPartition& key, const Found& f, const meta::Partition* moved);

  io::Disk& disk_;
  DataDirectories& directories_;
  RecordedOffsets& recorded_;
  PartitionPlacement& placement_;
  Trace trace_;
  std::map<log::TopicPartition, Found> found_;
  /// More directories with the same partition name. Example: a directory failed, its topic was created again
  /// in another one, and the failed directory came back.
  std::multimap<log::TopicPartition, Found> rivals_;
  std::vector<std::string> leftovers_;
  std::vector<FutureCopy> future_copies_;
  std::set<log::CommitKey> being_deleted_;  // deletions that the last stop interrupted; see leftovers_
};

}  // namespace millrace::broker
