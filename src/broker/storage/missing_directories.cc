#include "broker/storage/missing_directories.h"

#include <fmt/core.h>

#include <algorithm>

#include "broker/storage/data_directories.h"
#include "broker/storage/open_plan.h"

namespace millrace::broker {
namespace {

// A log that was moved by hand has no offsets in its new data directory. The commit file's "opened here" proves
// nothing: a partition that was never written is placed again at each start.
bool was_synced_there(const OpenPlan& plan) {
  return plan.clean || std::max(plan.durable_end, plan.recovery_point) > Offset(0);
}

}  // namespace

void MissingDirectories::expect(const std::vector<Uuid>& registered) {
  missing_ids_.clear();
  for (const Uuid& id : registered) {
    if (!directories_.has(id)) missing_ids_.push_back(id);
  }
  all_missing_ = !registered.empty() && missing_ids_.size() == registered.size();
  // All registered directories are there, so nothing is missing: what was missed before came from an older
  // image.
  if (missing_ids_.empty()) missed_.clear();
}

std::vector<Uuid> MissingDirectories::ids_to_register() const {
  std::vector<Uuid> ids;
  for (size_t i = 0; i < directories_.size(); ++i) {
    if (const log::DataDirectory* d = directories_.files(i)) ids.push_back(d->id());
  }
  if (!missed_.empty()) ids.insert(ids.end(), missing_ids_.begin(), missing_ids_.end());
  return ids;
}

Status MissingDirectories::check_may_create(const OpenPlan& plan, bool in_offline_directory) {
  const PartitionSpec& spec = plan.spec;
  const std::pair<log::TopicPartition, Uuid> identity{{spec.name.topic, spec.name.partition}, spec.topic_id};
  // If the partition has data somewhere, it never starts again from empty in another directory.
  const bool elsewhere =
      in_offline_directory || (!spec.directory.is_zero() && !directories_.has(spec.directory));
  if (!plan.rebuild && (elsewhere || (spec.existing && !missing_ids_.empty()))) missed_.insert(identity);
  // Other replicas have the data. If its directory was replaced, the partition is copied again; a directory
  // that only cannot be read now may come back.
  const std::string unreadable = unreadable_paths();
  if (spec.expendable && (all_missing_ || unreadable.empty())) missed_.erase(identity);
  if (!missed_.contains(identity)) return {};
  return Error(ErrorCode::kafka_storage_error,
               unreadable.empty()
                   ? "its data directory was replaced by an empty one, or is not in log.dirs any more"
                   : "the partition is not in any readable directory; it may be in " + unreadable);
}

Status MissingDirectories::check_may_adopt(const OpenPlan& plan) {
  const PartitionSpec& spec = plan.spec;
  if (spec.expendable) return {};
  // A broker without peers does not keep spec.directory up to date, so the log may come from any directory.
  const bool named_is_missing = !spec.directory.is_zero() && !directories_.has(spec.directory);
  if (plan.unconfirmed && (named_is_missing || !missing_ids_.empty()))
    return keep_offline(plan, "is a copy from an unfinished move");
  if (!named_is_missing && (spec.has_peers || was_synced_there(plan))) return {};
  // Recovered metadata may name a disk that was replaced long ago. The controller compares this log with the others.
  if (spec.awaits_comparison && unreadable_paths().empty()) return {};
  // Without another replica to copy from, only a reset makes a second log.
  const bool only_log = (!spec.has_peers || spec.leadership.replicas == 1) && !spec.was_reset;
  // A directory that was moved by hand has no durable end in its new place. This one was served here, before the
  // replica was rebuilt to the directory that is missing now.
  if (plan.durable_end > Offset(0)) {
    if (only_log) return {};
    if (spec.existing)
      return Error(ErrorCode::unknown_topic_id, "the metadata name another directory, but may be outdated");
    return Error(
        ErrorCode::kafka_storage_error,
        plan.path + " is an older copy: the replica is in the data directory " + spec.directory.to_string() +
            ", which is missing. Restore that directory, or elect another replica with an unclean election");
  }
  const std::string unreadable = unreadable_paths();
  if (!unreadable.empty()) {
    return Error(ErrorCode::kafka_storage_error,
                 plan.path + " seems to have been moved here, and its newest records may still be in " +
                     unreadable + ": repair that directory, or remove it from log.dirs if it is lost");
  }
  if (!only_log || was_synced_there(plan) || (!named_is_missing && missing_ids_.empty())) return {};
  // A data directory gets no clean-shutdown marker while a partition in it is offline, so a restart changes nothing.
  if (directories_.files(plan.directory)->was_clean()) return {};
  return keep_offline(plan, "seems to have been moved here after a crash");
}

Error MissingDirectories::keep_offline(const OpenPlan& plan, std::string_view why) {
  const PartitionSpec& spec = plan.spec;
  if (!spec.has_peers) note_not_found({spec.name.topic, spec.name.partition}, spec.topic_id);
  return Error(ErrorCode::kafka_storage_error,
               fmt::format("{} {}, and its newest records may still be in a missing data directory. Restore "
                           "that directory, or run `millrace disk adopt` to continue without them",
                           plan.path, why));
}

void MissingDirectories::note_not_found(const log::TopicPartition& key, const Uuid& topic_id) {
  if (!missing_ids_.empty()) missed_.insert({key, topic_id});
}

std::string MissingDirectories::unreadable_paths() const {
  std::string text;
  for (size_t i = 0; i < directories_.size(); ++i) {
    if (directories_.files(i) == nullptr) text += (text.empty() ? "" : ", ") + directories_.state(i).path();
  }
  return text;
}

}  // namespace millrace::broker
