#include "broker/storage/found_partitions.h"

#include <algorithm>

#include "broker/storage/data_directories.h"
#include "broker/storage/open_plan.h"
#include "broker/storage/partition_placement.h"
#include "broker/storage/recorded_offsets.h"
#include "log/directory/partition_metadata.h"
#include "log/segment/file_names.h"

namespace millrace::broker {

void FoundPartitions::add(size_t index, const log::DirectoryListing& listing) {
  for (const log::PartitionDirectory& d : listing.partitions) {
    if (d.topic == kMetadataTopic) continue;
    const log::TopicPartition key{d.topic, d.partition};
    Found found{.directory = index,
                .path = d.path,
                .topic_id = d.topic_id,
                .identified_late = !d.topic_id,
                .metadata_error = d.metadata_error};
    // A data directory with a copy that is not open gets no clean-shutdown marker.
    found.unconfirmed = !directories_.files(index)->was_clean() &&
                        disk_.exists(io::join_path(d.path, log::kUnconfirmedCopyName));
    const auto [it, added] = found_.emplace(key, found);
    if (added) continue;
    trace_.warn("{} and {} hold partitions with the same name", it->second.path, d.path);
    it->second.empty = has_no_record(it->second.path);
    found.empty = has_no_record(found.path);
    rivals_.emplace(key, found);
  }
  for (const std::string& path : listing.being_deleted) {
    const auto name = log::parse_partition_directory(path.substr(path.rfind('/') + 1));
    const auto metadata = log::read_partition_metadata(disk_, path);
    if (name && metadata.ok() && *metadata) being_deleted_.insert({(*metadata)->topic_id, name->partition});
  }
  add_leftovers(listing.being_deleted);
  for (const log::PartitionDirectory& d : listing.future)
    future_copies_.push_back({{d.topic, d.partition}, index, d.path});
  placement_.set_count(index, listing.partitions.size());
}

bool FoundPartitions::has_no_record(const std::string& path) const {
  const Result<std::vector<io::DirectoryEntry>> entries = disk_.list(path);
  return entries.ok() && std::ranges::none_of(*entries, [&](const io::DirectoryEntry& e) {
           if (!e.name.ends_with(".log")) return false;
           const auto file = disk_.open(io::join_path(path, e.name), io::OpenMode::read);
           const Result<uint64_t> size = file.ok() ? (*file)->size() : Result<uint64_t>(file.error());
           return !size.ok() || *size > 0;
         });
}

// A copy was about to take the place of a partition's log when the broker ended or a disk failed. The original has
// at least the same records.
void FoundPartitions::drop_unconfirmed_copies() {
  for (auto it = rivals_.begin(); it != rivals_.end();) {
    const auto first = found_.find(it->first);
    Found& second = it->second;
    const bool same = first != found_.end() && first->second.topic_id == second.topic_id;
    if (!same || first->second.unconfirmed == second.unconfirmed) {
      ++it;
      continue;
    }
    if (first->second.unconfirmed) std::swap(first->second, second);
    const std::string directory = io::parent_path(second.path);
    const std::string gone = directories_.tombstone(directory, it->first);
    Status renamed = disk_.rename(second.path, gone);
    if (renamed.ok()) renamed = disk_.sync_directory(directory);
    if (!renamed.ok()) {
      trace_.error("{}: {}", second.path, renamed.error().message);
      ++it;
      continue;
    }
    trace_.info("{} is a copy of {} left by an unfinished move, and is removed", second.path,
                first->second.path);
    leftovers_.push_back(gone);
    if (second.topic_id)
      directories_.recorder(second.directory)->forget({*second.topic_id, it->first.partition});
    placement_.removed(second.directory);
    it = rivals_.erase(it);
  }
}

void FoundPartitions::recognise(const log::TopicPartition& key, const Uuid& topic_id) {
  const auto mend = [&](Found& f) {
    if (!f.topic_id || !log::is_flipped(*f.topic_id, topic_id)) return;
    f.topic_id = topic_id;
    f.identified_late = true;
  };
  if (const auto found = found_.find(key); found != found_.end()) mend(found->second);
  const auto [rival, end] = rivals_.equal_range(key);
  std::for_each(rival, end, [&](auto& r) { mend(r.second); });
}

bool FoundPartitions::holds_another(const log::TopicPartition& key, const Uuid& topic_id) const {
  const auto of_another = [&](const auto& entry) {
    const Found& f = entry.second;
    if (f.topic_id) return *f.topic_id != topic_id;
    return f.metadata_error == ErrorCode::none && owner_of(f, key, topic_id, true) == Owner::other;
  };
  const auto found = found_.find(key);
  const auto [rival, end] = rivals_.equal_range(key);
  return (found != found_.end() && of_another(*found)) || std::any_of(rival, end, of_another);
}

bool FoundPartitions::has_synced_records(const Found& f, const log::TopicPartition& key,
                                         const Uuid& topic_id) const {
  const auto known = directories_.recorder(f.directory)->known({topic_id, key.partition});
  if (known && known->durable_end != Offset(0)) return true;
  return f.metadata_error != ErrorCode::none &&
         recorded_.checkpoints()[f.directory].reached_disk(key, topic_id);
}

// The evidence is weighed from the strongest to the weakest.
FoundPartitions::Owner FoundPartitions::owner_of(const Found& f, const log::TopicPartition& key,
                                                 const Uuid& topic_id, bool existed_at_start) const {
  // If partition.metadata disagrees, the partition is damaged. Opening it reports that, and nothing is moved away.
  if (has_synced_records(f, key, topic_id)) return Owner::this_topic;
  if (f.topic_id) return *f.topic_id == topic_id ? Owner::this_topic : Owner::other;
  // A file that cannot be read may be intact, and the records may have been acknowledged.
  if (f.metadata_error == ErrorCode::corrupt && existed_at_start) return Owner::unknown;
  // The first sync writes partition.metadata, so no record was acknowledged as synced here if that file is torn.
  const bool may_be_moved = recorded_.lost({topic_id, key.partition}).has_value();
  if (f.metadata_error != ErrorCode::none) return may_be_moved ? Owner::unknown : Owner::other;

  // Without the file, the directory is this topic's only if another file says so.
  const RecordedOffsets::Checkpoints& recorded = recorded_.checkpoints()[f.directory];
  const partition::CommitRecorder& recorder = *directories_.recorder(f.directory);
  const std::optional<log::Presence> presence = recorder.presence({topic_id, key.partition});
  const bool listed = recorded.topic_ids && recorded.topic_ids->contains(key);
  // The checkpoints can be a minute older than the commit file.
  if (listed && recorded.is_of(key, topic_id)) {
    if (presence == log::Presence::left) return may_be_moved ? Owner::unsynced : Owner::other;  // moved back
    const bool synced = directories_.files(f.directory)->was_clean() || recorded.reached_disk(key, topic_id);
    return synced ? Owner::this_topic : Owner::unsynced;
  }
  if (presence == log::Presence::served) return Owner::unsynced;
  if (listed || recorded.topic_ids_damaged) return Owner::other;
  const bool entry_may_be_lost = !presence && recorder.was_incomplete() && existed_at_start;
  return may_be_moved || entry_may_be_lost ? Owner::unsynced : Owner::other;
}

Result<bool> FoundPartitions::choose_directory(const log::TopicPartition& key, OpenPlan& plan) {
  const PartitionSpec& spec = plan.spec;
  const Uuid& topic_id = spec.topic_id;
  const auto first = found_.find(key);
  if (first == found_.end()) return false;
  bool damaged = false;
  std::vector<Found> mine;
  std::vector<std::string> stale;
  const Found* unknown = nullptr;
  size_t unsynced = 0;
  const auto sort = [&](Found& f) {
    if (spec.existing && !spec.expendable) f.topic_at_start = topic_id;
    const Owner owner = owner_of(f, key, topic_id, f.topic_at_start == topic_id);
    if (owner == Owner::unknown) unknown = &f;
    if (owner == Owner::unsynced) ++unsynced;
    if (owner == Owner::this_topic || owner == Owner::unsynced) {
      mine.push_back(f);
    } else {
      stale.push_back(f.path);
    }
  };
  sort(first->second);
  const auto [rival, end] = rivals_.equal_range(key);
  std::for_each(rival, end, [&](auto& r) { sort(r.second); });
  if (unknown != nullptr && mine.size() == unsynced && !spec.expendable) {
    TRY(directories_.state(unknown->directory).usable());
    // The command sees only one data directory, and the log start may be recorded in another.
    const log::CommitKey commit_key{topic_id, key.partition};
    const auto from = recorded_.lost(commit_key);
    const auto start = from ? directories_.recorder(from->first)->known(commit_key)->log_start : std::nullopt;
    const std::string option =
        start > Offset(0) ? " with --log-start-offset " + std::to_string(start->v) : "";
    return Error(ErrorCode::corrupt, unknown->path +
                                         ": partition.metadata cannot be read; if the directory belongs to "
                                         "this topic, run `millrace disk adopt`" +
                                         option +
                                         "; if it is left from a deleted "
                                         "topic with the same name, move it away");
  }
  if (unsynced > 1 && unsynced == mine.size()) {  // they cannot be told apart
    for (const Found& f : std::exchange(mine, {})) stale.push_back(f.path);
  }
  if (mine.size() > 1) {
    const auto has_records = [&](const Found& f) { return has_synced_records(f, key, topic_id); };
    // A directory without a topic id, of which nothing is known, yields to one that names this topic. Among
    // those, an empty one yields: the partition was started there, the directory failed, and it was started
    // again in another one.
    const auto named = std::stable_partition(
        mine.begin(), mine.end(), [&](const Found& f) { return f.topic_id == topic_id || has_records(f); });
    const auto used = std::stable_partition(
        mine.begin(), named, [&](const Found& f) { return !f.empty || f.unconfirmed || has_records(f); });
    if (named == mine.begin() || used - mine.begin() > 1) {
      // The disks do not show which one has the records that the cluster relies on. If it relies on none of
      // them, all are put aside. Otherwise the replica was rebuilt while a directory was offline, and it
      // came into the ISR only after the metadata had named its new directory.
      const auto assigned = std::find_if(mine.begin(), used, [&](const Found& f) {
        return directories_.files(f.directory)->id() == spec.directory;
      });
      const std::string both = "the partition exists in " + mine[0].path + " and in " + mine[1].path;
      if (spec.expendable) {
        damaged = true;
      } else if (spec.has_peers && spec.existing) {
        return Error(ErrorCode::unknown_topic_id, both + "; the newest metadata will decide");
      } else if (spec.has_peers && assigned != used) {
        std::iter_swap(mine.begin(), assigned);
      } else {
        return Error(ErrorCode::corrupt, both + "; move the outdated one out of its data directory");
      }
    }
    std::for_each(mine.begin() + 1, mine.end(), [&](const Found& f) { stale.push_back(f.path); });
    mine.resize(1);
    // The offsets in other data directories are those of the other copies, and must not follow this one.
    mine.front().identified_late = false;
  }
  rivals_.erase(rival, end);
  plan.stale.insert(plan.stale.end(), stale.begin(), stale.end());
  if (mine.empty()) {
    found_.erase(first);
  } else {
    first->second = std::move(mine.front());
  }
  return damaged;
}

void FoundPartitions::give_up(const log::TopicPartition& key, const Uuid& topic_id, OpenPlan& plan) {
  if (const auto it = found_.find(key);
      it != found_.end() && (!it->second.topic_id || *it->second.topic_id == topic_id)) {
    plan.stale.push_back(it->second.path);
    found_.erase(it);
  }
}

bool FoundPartitions::claim(const log::TopicPartition& key, const Uuid& topic_id, OpenPlan& plan) {
  const auto it = found_.find(key);
  if (it == found_.end()) return false;
  Found& f = it->second;
  f.claimed = true;
  f.topic_id = topic_id;  // written when the partition is opened, even if that fails
  plan.directory = f.directory;
  plan.path = f.path;
  plan.identified_late = f.identified_late;
  plan.unconfirmed = f.unconfirmed;
  return true;
}

void FoundPartitions::forget(const log::TopicPartition& key, const Uuid& topic_id) {
  // Drops what the start found of the partition, whether or not the directory named the topic.
  const auto found = found_.find(key);
  if (found != found_.end() && found->second.claimed &&
      (!found->second.topic_id || *found->second.topic_id == topic_id))
    found_.erase(found);
}

FoundPartitions::Stray FoundPartitions::make_stray(const log::TopicPartition& key, const Found& f,
                                                   const meta::Partition* moved) {
  trace_.info("{} is removed: the {}", f.path,
              moved != nullptr ? "partition was reassigned to other brokers" : "topic was deleted");
  recorded_.forget_offsets({*f.topic_id, key.partition});
  recorded_.forget_checkpoints(key);
  placement_.removed(f.directory);
  return {f.path, directories_.tombstone(io::parent_path(f.path), key),
          moved != nullptr ? moved->unclean_epoch : kNoLeaderEpoch, moved != nullptr};
}

void FoundPartitions::note_topics(const std::set<Uuid>& topics) {
  for (auto& [key, f] : found_) f.is_noted = f.is_noted || (f.topic_id && topics.contains(*f.topic_id));
}

std::vector<FoundPartitions::Stray> FoundPartitions::take_deleted(const meta::Image& image) {
  std::vector<Stray> strays;
  std::erase_if(found_, [&](const auto& entry) {
    const auto& [key, f] = entry;
    if (!f.is_noted || f.claimed || rivals_.contains(key) || image.topic(*f.topic_id) != nullptr)
      return false;
    strays.push_back(make_stray(key, f, nullptr));
    return true;
  });
  return strays;
}

std::vector<FoundPartitions::Stray> FoundPartitions::take_strays(const meta::Image& image) {
  std::vector<Stray> strays;
  for (auto it = found_.begin(); it != found_.end();) {
    const auto& [key, f] = *it;
    const RecordedOffsets::Checkpoints& c = recorded_.checkpoints()[f.directory];
    partition::CommitRecorder* recorder = directories_.recorder(f.directory);
    // Only for topics that these metadata have, or had since the start, and for partitions that were served
    // here.
    const bool topic_is_gone = f.claimed && f.topic_id && image.topic(*f.topic_id) == nullptr;
    const meta::Partition* known = f.topic_id ? image.partition(*f.topic_id, key.partition) : nullptr;
    const bool moved = known != nullptr && !std::ranges::contains(known->replicas, directories_.node_id()) &&
                       (f.claimed || (c.topic_ids && c.is_of(key, *f.topic_id)) ||
                        (recorder && recorder->known({*f.topic_id, key.partition})));
    if (!topic_is_gone && !moved) {
      ++it;
      continue;
    }
    strays.push_back(make_stray(key, f, moved ? known : nullptr));
    it = found_.erase(it);
  }
  return strays;
}

std::vector<log::CommitKey> FoundPartitions::unopened() const {
  std::vector<log::CommitKey> keys;
  for (const auto& [key, f] : found_) {
    if (f.topic_id) keys.push_back({*f.topic_id, key.partition});
  }
  return keys;
}

void FoundPartitions::report_strays(const meta::Image& image) {
  for (const auto& recorder : directories_.recorders())
    if (recorder) recorder->keep_only([&](const log::CommitKey& key) { return image.topic(key.topic_id); });
  for (const auto& [key, f] : found_) {
    if (!f.claimed)
      trace_.warn("{} holds a partition that is not assigned to this broker; it is ignored", f.path);
  }
}

}  // namespace millrace::broker
