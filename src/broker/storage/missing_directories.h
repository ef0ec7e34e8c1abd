// The data directories that this broker registered earlier and does not have now, and the partitions whose
// data may be in them ("missed" partitions). A missed partition must not start again from empty in another
// directory. Used on the control loop.
#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/uuid.h"
#include "log/directory/checkpoints.h"

namespace millrace::broker {

class DataDirectories;
struct OpenPlan;

class MissingDirectories {
 public:
  explicit MissingDirectories(const DataDirectories& directories) : directories_(directories) {}

  /// Sets the directories that this broker registered last time. Those that are gone or were replaced count
  /// as missing. Call it before the first OpenPlan is made.
  void expect(const std::vector<Uuid>& registered);
  /// The directory ids to register: those of all open directories and, while any partition is missed, those
  /// of the missing directories.
  std::vector<Uuid> ids_to_register() const;
  /// Checks whether a partition that was not found on disk may start with an empty log.
  /// `in_offline_directory`: there is a reason to look for its records in an offline directory. Error: kafka_storage_error;
  /// the partition is then missed.
  Status check_may_create(const OpenPlan& plan, bool in_offline_directory);
  /// Checks a partition that was found while a directory is missing. It may be an older copy;
  /// or it was moved from there, and its newest records may have stayed behind. Errors:
  /// kafka_storage_error; unknown_topic_id, if only newer metadata can decide.
  Status check_may_adopt(const OpenPlan& plan);
  /// Reports that the partition was not found on disk. It then counts as missed if any directory is missing.
  void note_not_found(const log::TopicPartition& key, const Uuid& topic_id);
  bool is_missed(const log::TopicPartition& key, const Uuid& topic_id) const {
    return missed_.contains({key, topic_id});
  }
  /// The partition is not missed any more: it was found or removed.
  void forget(const log::TopicPartition& key, const Uuid& topic_id) { missed_.erase({key, topic_id}); }
  /// The paths of the directories that could not be opened, separated by commas.
  std::string unreadable_paths() const;

 private:
  Error keep_offline(const OpenPlan& plan, std::string_view why);

  const DataDirectories& directories_;
  std::vector<Uuid> missing_ids_;                          // registered, but not there
  bool all_missing_ = false;                               // none of the registered directories is there
  std::set<std::pair<log::TopicPartition, Uuid>> missed_;  // partitions whose data were not found
};

}  // namespace millrace::broker
