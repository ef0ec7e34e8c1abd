#include "broker/storage/moved_partitions.h"

#include <algorithm>
#include <set>

#include "broker/storage/data_directories.h"
#include "broker/storage/open_plan.h"
#include "broker/storage/recorded_offsets.h"
#include "log/directory/pending_records.h"
#include "log/segment/file_names.h"

namespace millrace::broker {
namespace {

Status write_records(io::Disk& disk, const Trace& trace, log::PendingRecords records, const std::string& file,
                     const std::string& directory) {
  TRY_ASSIGN(const log::Restored restored, log::restore_pending(disk, std::move(records), directory));
  trace.info("{}: {} bytes restored from {}", directory, restored.bytes, file);
  if (restored.bytes_left_out > 0) trace.error("{}", restored.text_of_loss(directory, file));
  return {};
}

}  // namespace

Status MovedPartitions::follow(std::vector<log::DirectoryListing>& listings) {
  remove_empty(listings);
  for (size_t i = 0; i < listings.size(); ++i) {
    for (const std::string& path : listings[i].pending) TRY(restore(listings, i, path));
  }
  const auto give_up = [this](size_t i, const Error& error) { return directories_.give_up(i, error); };
  for (size_t i = 0; i < listings.size() && listings.size() > 1; ++i) {
    for (const log::PartitionDirectory& d : listings[i].partitions) {
      if (!d.topic_id || directories_.files(i) == nullptr) continue;
      const log::TopicPartition name{d.topic, d.partition};
      if (places_of(listings, name, *d.topic_id).size() != 1) continue;
      TRY(move_offsets(i, d.path, {*d.topic_id, d.partition}, recorded_.take_over(i, name, *d.topic_id),
                       give_up));
    }
  }
  return {};
}

// Some ways to move files leave their directory behind. It must not be taken for the partition, or for a second copy.
void MovedPartitions::remove_empty(std::vector<log::DirectoryListing>& listings) const {
  for (size_t i = 0; i < listings.size(); ++i) {
    if (directories_.files(i) == nullptr) continue;
    std::set<std::string> empty;
    for (const log::PartitionDirectory& d : listings[i].partitions) {
      // The topic id may be from the manifest. Listing every directory would slow the start down.
      if (d.topic_id && places_of(listings, {d.topic, d.partition}, *d.topic_id).size() == 1) continue;
      const Result<std::vector<io::DirectoryEntry>> entries = disk_.list(d.path);
      if (!entries.ok() || !entries->empty() || d.topic == kMetadataTopic) continue;
      trace_.info("{} is empty, and is removed", d.path);
      if (const Status removed = disk_.remove_tree(d.path); !removed.ok())
        trace_.warn("{}", removed.error().message);
      empty.insert(d.path);
    }
    std::erase_if(listings[i].partitions, [&](const auto& d) { return empty.contains(d.path); });
  }
}

Status MovedPartitions::move_offsets(size_t to, const std::string& path, const log::CommitKey& key,
                                     const std::optional<MovedOffsets>& moved,
                                     const std::function<Status(size_t, const Error&)>& failed) const {
  if (moved) {
    trace_.info("{} was moved here from {}", path, directories_.state(moved->from).path());
    const Status copied =
        directories_.recorder(to)->adopt(key, moved->entry.durable_end, moved->entry.log_start);
    if (!copied.ok()) return failed(to, copied.error());
  }
  for (size_t i = 0; i < directories_.size(); ++i) {
    if (i == to || directories_.recorder(i) == nullptr) continue;
    // Offsets elsewhere are left by a crash during a move, or by a start that ended after the copy above.
    const auto known = directories_.recorder(i)->known(key);
    const bool is_source = moved && moved->from == i;
    const bool has_offsets = known && (known->durable_end > Offset(0) || known->log_start > Offset(0));
    if (!is_source && !has_offsets) continue;
    // Also caps the recovery point there: the partition may be moved back before the next checkpoint.
    const Status left = directories_.recorder(i)->lower(key, Offset(0));
    directories_.recorder(i)->forget(key);
    if (!left.ok()) TRY(failed(i, left.error()));
  }
  return {};
}

std::vector<MovedPartitions::Place> MovedPartitions::places_of(
    const std::vector<log::DirectoryListing>& listings, const log::TopicPartition& key,
    const Uuid& topic_id) const {
  std::vector<Place> places;
  for (size_t i = 0; i < listings.size(); ++i) {
    const auto name_of = [](const auto& d) { return log::TopicPartition{d.topic, d.partition}; };
    const auto found = std::ranges::lower_bound(listings[i].partitions, key, {}, name_of);
    if (directories_.files(i) == nullptr || found == listings[i].partitions.end() || name_of(*found) != key)
      continue;
    if (found->may_be_of(topic_id)) places.push_back({i, &*found});
  }
  return places;
}

Status MovedPartitions::restore(const std::vector<log::DirectoryListing>& listings, size_t from,
                                const std::string& path) {
  if (directories_.files(from) == nullptr) return {};
  Result<log::PendingRecords> records = log::read_pending(disk_, path);
  if (records.code() == ErrorCode::io_error) return directories_.give_up(from, records.error());
  if (!records.ok()) {
    trace_.error("{}", records.error().message);
    // Its partition does not open while the file is there.
    if (const std::optional<log::CommitKey> key = log::pending_key(path)) waiting_.emplace_back(*key, path);
    return {};
  }
  const log::PartitionName name = *log::parse_partition_directory(records->partition);
  const log::CommitKey key{records->topic_id, name.partition};
  std::vector<Place> places = places_of(listings, {name.topic, name.partition}, key.topic_id);
  std::erase_if(places, [this](const Place& p) {
    const Result<bool> away = log::was_moved_away(disk_, p.partition->path);
    return !p.partition->topic_id || !away.ok() || *away;
  });
  if (places.size() != 1) {
    trace_.warn("{} has the newest records of {}; they are restored when its directory is identified", path,
                records->partition);
    waiting_.emplace_back(key, path);
    return {};
  }
  const Status written =
      write_records(disk_, trace_, std::move(*records), path, places.front().partition->path);
  if (!written.ok()) return directories_.give_up(places.front().directory, written.error());
  const Status removed = remove_file(path);
  return removed.ok() ? removed : directories_.give_up(from, removed.error());
}

Status MovedPartitions::remove_file(const std::string& path) const {
  TRY(disk_.remove_if_exists(path));
  return disk_.sync_directory(io::parent_path(path));
}

Status MovedPartitions::check_none_pending(const PartitionSpec& spec) const {
  for (const auto& [waiting, path] : waiting_) {
    if (waiting != log::CommitKey{spec.topic_id, spec.name.partition}) continue;
    return Error(ErrorCode::corrupt, "the segments of " +
                                         io::join_path(io::parent_path(path), spec.name.text()) +
                                         " are missing, but " + path +
                                         " has their newest records: move them back, or remove that file");
  }
  return {};
}

Status MovedPartitions::follow_late(const OpenPlan& plan) const {
  const log::CommitKey key{plan.spec.topic_id, plan.spec.name.partition};
  for (const auto& [waiting, path] : waiting_) {
    if (waiting != key || directories_.state_of(path)->failed()) continue;
    Result<log::PendingRecords> records = log::read_pending(disk_, path);
    if (records.code() == ErrorCode::not_found) continue;  // the partition was opened before
    if (!records.ok()) return records.error();
    TRY_ASSIGN(const bool away, log::was_moved_away(disk_, plan.path));
    if (away) return check_none_pending(plan.spec);
    TRY(write_records(disk_, trace_, std::move(*records), path, plan.path));
    TRY(remove_file(path));
  }
  if (!plan.identified_late) return {};
  return move_offsets(plan.directory, plan.path, key, plan.moved,
                      [](size_t, const Error& error) { return Status(error); });
}

Status MovedPartitions::drop_pending(const log::CommitKey& key) const {
  for (const auto& [waiting, path] : waiting_) {
    if (waiting == key && !directories_.state_of(path)->failed()) TRY(remove_file(path));
  }
  return {};
}

std::vector<std::string> MovedPartitions::unwanted(const meta::Image& image) const {
  std::vector<std::string> paths;
  for (const auto& [key, path] : waiting_) {
    const meta::Partition* p = image.partition(key.topic_id, key.partition);
    if (p == nullptr || !std::ranges::contains(p->replicas, directories_.node_id())) paths.push_back(path);
  }
  return paths;
}

}  // namespace millrace::broker
