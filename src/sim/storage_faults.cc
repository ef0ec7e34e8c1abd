#include "sim/storage_faults.h"

#include <algorithm>
#include <array>

#include "log/checkpoints.h"
#include "log/commit_file.h"
#include "log/file_names.h"
#include "log/tail_index.h"
#include "sim/log_files.h"

namespace millrace::sim {

SimDisk::Device& StorageFaults::device_of(const std::string& path) {
  for (size_t i = 0; i < roots_.size(); ++i) {
    if (path.starts_with(disk_.device(i).root + "/")) return disk_.device(i);
  }
  return disk_.device(0);
}

bool StorageFaults::faulty(const Slot& slot) const {
  return slot.failed || tampered_ || trouble_since_start_;
}

bool StorageFaults::flips_bits(const Slot& slot) const {
  return !slot.path.empty() && const_cast<StorageFaults*>(this)->device_of(slot.path).read_flip > 0;
}

// Whether a call may have failed with this code.
bool StorageFaults::judge_error(const Slot& slot, const Error& error, std::string_view what) {
  const ErrorCode code = error.code;
  if (disk_.power_is_out()) return true;
  // A write that failed in part is in doubt until its truncation is on disk.
  const bool in_doubt = code == ErrorCode::request_timed_out && what == "append";
  const bool storage = code == ErrorCode::kafka_storage_error || code == ErrorCode::io_error ||
                       code == ErrorCode::no_space || code == ErrorCode::closed || in_doubt;
  if (storage && faulty(slot)) return true;
  // The directory failed during the start, or the log could not be opened.
  if (code == ErrorCode::not_leader_or_follower &&
      (slot.failed || (slot.ref->needs_opening() && faulty(slot))))
    return true;
  if ((slot.model.damaged || slot.model.suspect) && (storage || code == ErrorCode::corrupt)) {
    report_.saw("damage found while serving");
    // Once the damage has put the partition offline, later callers get only the error code.
    const bool told = slot.ref->role() == partition::Partition::Role::none || error.message.empty();
    if (!told && error.message.find(slot.path) == std::string::npos && !slot.failed && !faulty(slot))
      report_.fail("{}: {}: damage without a name: {}", slot.name(), what, error.message);
    return true;
  }
  if (code == ErrorCode::corrupt && trouble_since_start_ && disk_.counters.read_flips > 0) return true;
  report_.fail("{}: {} failed with {}: {}", slot.name(), what, static_cast<int>(code), error.message);
  return false;
}

// Whether a partition or a directory may refuse to open with this error.
bool StorageFaults::excused(const Slot& slot, const Error& error) {
  const bool storage = error.code == ErrorCode::kafka_storage_error || error.code == ErrorCode::io_error ||
                       error.code == ErrorCode::no_space;
  if (start_trouble_ && (storage || (flips_bits(slot) && (error.code == ErrorCode::corrupt ||
                                                          error.code == ErrorCode::parse_error)))) {
    report_.saw("partition offline: failing disk");
    return true;
  }
  if (tampered_ && !slot.model.damaged && storage) return true;
  if (!slot.model.damaged && !slot.model.suspect) return false;
  if (error.code != ErrorCode::corrupt && !storage) return false;
  report_.saw(slot.model.damaged ? "damage found at the start" : "damaged small file found at the start");
  if (error.message.find(slot.path) == std::string::npos && error.message.find("/d") == std::string::npos) {
    report_.fail("{}: damage without a name: {}", slot.name(), error.message);
  }
  return true;
}

// --- faults ---

void StorageFaults::break_disk() {
  trouble_since_start_ = true;
  SimDisk::Device& device = disk_.device(dice_.index(disk_.devices()));
  switch (dice_.below(10)) {
    case 0:
      device.capacity = device.used + static_cast<uint64_t>(dice_.skewed(0, 20'000));
      report_.say("{} is almost full", device.root);
      break;
    case 1:
      device.syncs_until_error = static_cast<uint64_t>(dice_.between(1, 5));
      report_.say("{}: a sync is going to fail", device.root);
      break;
    case 2:
    case 3: {
      const size_t call = dice_.index(kCalls);
      device.errors[call] = 100'000;
      report_.say("{}: calls of kind {} fail", device.root, call);
      break;
    }
    case 4: {
      const std::array calls{Call::create, Call::rename, Call::make, Call::write};
      const auto call = static_cast<size_t>(calls[dice_.index(calls.size())]);
      device.no_space[call] = 200'000;
      report_.say("{}: calls of kind {} find no room", device.root, call);
      break;
    }
    case 5:
      if (options_.flips_on_the_way) {
        flip_on_the_way(device);
        break;
      }
      [[fallthrough]];
    case 6:
      disk_.timing.slow_per_million = 300'000;
      report_.say("the disks are slow");
      break;
    default:
      if (device.capacity != UINT64_MAX) report_.saw("space came back");
      device.capacity = UINT64_MAX;
      device.errors = device.no_space = {};
      if (device.read_flip > 0) disk_.evict_all();
      device.read_flip = 0;
      report_.say("{} is well again", device.root);
      break;
  }
}

void StorageFaults::flip_on_the_way(SimDisk::Device& device) {
  device.read_flip = 50'000;
  for (const auto& slot : slots_) slot->model.loose_epochs = true;
  report_.say("{}: bits flip on the way", device.root);
}

// Faults that exist when the broker starts.
void StorageFaults::break_start() {
  SimDisk::Device& device = disk_.device(dice_.index(disk_.devices()));
  start_trouble_ = true;
  switch (dice_.below(4)) {
    case 0:
      device.dead = true;
      ++disk_.counters.dead_devices;
      report_.say("{} is gone", device.root);
      break;
    case 1: {
      const size_t call = dice_.index(kCalls);
      device.errors[call] = 50'000;
      report_.say("{}: calls of kind {} fail", device.root, call);
      break;
    }
    case 2:
      if (options_.flips_on_the_way) {
        flip_on_the_way(device);
        break;
      }
      [[fallthrough]];
    default:
      device.no_space[static_cast<size_t>(Call::create)] = device.no_space[static_cast<size_t>(Call::write)] =
          device.no_space[static_cast<size_t>(Call::rename)] = 50'000;
      report_.say("{} is almost full", device.root);
      break;
  }
}

// The next reads of these files come from the medium. The active segment stays in the page cache, as it was
// just written.
void StorageFaults::evict(const Slot& slot) {
  if (slot.path.empty()) return;
  std::vector<std::string> files = disk_.files_under(slot.path);
  std::string active;
  for (const std::string& f : files) {
    if (f.ends_with(log::kLogSuffix)) active = std::max(active, f);
  }
  for (const std::string& f : files) {
    if (f != active) disk_.evict(f);
  }
  report_.say("{}: leaves the page cache", slot.name());
}

// Damages a batch below a recorded end, so that it cannot be taken for the effect of a power cut.
void StorageFaults::damage(Slot& slot) {
  if (!slot.ref || slot.model.damaged) return;
  const std::string root = slot.ref->directory();
  const Bytes* sheet = disk_.durable_content(io::join_path(root, log::kRecoveryPointCheckpoint));
  if (sheet == nullptr) return;
  const Result<log::OffsetCheckpoint> points = log::parse_checkpoint(as_text(*sheet));
  if (!points.ok()) return;
  const Bytes* ids = disk_.durable_content(io::join_path(root, log::kTopicIdCheckpoint));
  const Result<log::TopicIdCheckpoint> topics = ids == nullptr
                                                    ? Result<log::TopicIdCheckpoint>(ErrorCode::not_found)
                                                    : log::parse_topic_ids(as_text(*ids));
  if (!topics.ok()) return;
  const auto topic = topics->find({slot.topic, PartitionId(slot.number)});
  if (topic == topics->end() || topic->second != slot.id) return;
  const auto it = points->find({slot.topic, PartitionId(slot.number)});
  if (it == points->end()) return;
  const std::optional<FoundBatch> victim =
      find_batch_below(disk_, slot.path, std::max<int64_t>(slot.model.log_start, 0), it->second.v, dice_);
  if (!victim) return;
  slot.model.damaged = tampered_ = true;
  const uint64_t roll = dice_.below(12);
  if (roll < 6) {
    const uint64_t at = victim->position + 16 + dice_.below(victim->size - 16);
    disk_.flip_bit(victim->path, at, static_cast<uint32_t>(dice_.below(8)));
    report_.say("{}: a bit flips in {} at {}", slot.name(), victim->path, at);
    report_.saw("bit flipped");
  } else if (roll < 8) {
    disk_.lose_sector(victim->path, victim->position);
    report_.say("{}: a sector of {} at {} is unreadable", slot.name(), victim->path, victim->position);
    report_.saw("sector lost");
  } else if (roll < 10) {
    disk_.lose_file(victim->path);
    report_.say("{}: {} is lost", slot.name(), victim->path);
    report_.saw("file lost");
  } else {
    const uint64_t size = victim->position + dice_.below(victim->size);
    disk_.cut_file(victim->path, size);
    slot.model.cut_short = true;
    report_.say("{}: {} ends at {}", slot.name(), victim->path, size);
    report_.saw("file cut short");
  }
  // What the broker wrote last counts as being in the page cache: see evict().
  const std::vector<std::string> files = disk_.files_under(slot.path);
  const bool active = std::none_of(files.begin(), files.end(), [&](const std::string& f) {
    return f.ends_with(log::kLogSuffix) && f > victim->path;
  });
  if (!active && dice_.percent(70)) disk_.evict(victim->path);
  if (active && !disk_.exists(victim->path)) slot.nameless_from = slot.model.end();
}

// The durable end in the commit file; 0: none.
int64_t StorageFaults::recorded_end(const Slot& slot) {
  const Bytes* file = disk_.durable_content(io::join_path(device_of(slot.path).root, log::kCommitFileName));
  if (file == nullptr) return 0;
  const log::CommitFile::Replayed known = log::CommitFile::replay(*file);
  const auto it = known.ends.find({slot.id, PartitionId(slot.number)});
  return it == known.ends.end() ? 0 : it->second.v;
}

bool StorageFaults::on_record(const std::string& path) {
  return std::any_of(slots_.begin(), slots_.end(), [&](const auto& slot) {
    return path.starts_with(slot->path + "/") && recorded_end(*slot) > 0;
  });
}

// Damages one of the files beside the records, while no process runs.
void StorageFaults::damage_small_file() {
  std::vector<std::string> files;
  for (const std::string& root : roots_) {
    for (const std::string& f : disk_.files_under(root)) {
      const bool named = f.ends_with("-checkpoint") || f.ends_with("commit-file") ||
                         f.ends_with("log-manifest") || f.ends_with("cleanshutdown") ||
                         f.ends_with("partition.metadata") || f.ends_with("index") ||
                         f.ends_with(log::kSnapshotSuffix);
      // Without partition.metadata, the owner of a directory is only known if a durable end was recorded for
      // it.
      const bool recorded = !f.ends_with("partition.metadata") || on_record(f);
      if (named && recorded && !disk_.content(f)->empty()) files.push_back(f);
    }
  }
  if (files.empty()) return;
  const std::string file = files[dice_.index(files.size())];
  bool inside = false;
  for (const auto& slot : slots_) inside = inside || file.starts_with(slot->path + "/");
  for (const auto& slot : slots_) {
    const bool concerned = inside ? file.starts_with(slot->path + "/") : true;
    slot->model.suspect = slot->model.suspect || concerned;
    // Records that were only in the tail buffer are lost with its index, as they are in a power cut.
    slot->cut_unseen = slot->cut_unseen || file.ends_with(log::kTailIndexName);
  }
  small_files_damaged_ = true;
  const uint64_t size = disk_.content(file)->size();
  const uint64_t roll = dice_.below(10);
  if (roll < 5) {
    const uint64_t at = dice_.below(size);
    disk_.flip_bit(file, at, static_cast<uint32_t>(dice_.below(8)));
    report_.say("a bit flips in {} at {}", file, at);
  } else if (roll < 7) {
    disk_.cut_file(file, dice_.below(size));
    report_.say("{} is cut short", file);
  } else if (roll < 8) {
    disk_.fill_with(file, 0);
    report_.say("{} is all zeros", file);
  } else {
    disk_.lose_file(file);
    report_.say("{} is lost", file);
  }
  report_.saw("small file damaged");
}

// Damages records beyond what was promised: this looks like the effect of a power cut.
void StorageFaults::damage_tail(Slot& slot) {
  if (slot.path.empty() || slot.model.damaged) return;
  // Records that the follower truncated for its leader are no longer promised, but their durable end stays
  // recorded until the truncation is finished.
  const std::optional<FoundBatch> victim =
      find_batch_below(disk_, slot.path, std::max(slot.model.promised, recorded_end(slot)), INT64_MAX, dice_);
  if (!victim) return;
  const auto bit = static_cast<uint32_t>(dice_.below(8));
  disk_.flip_bit(victim->path, victim->position + 16 + dice_.below(victim->size - 16), bit);
  disk_.evict(victim->path);
  slot.cut_unseen = true;
  report_.say("{}: a bit flips in {}, beyond what is durable", slot.name(), victim->path);
  report_.saw("tail damaged");
}

}  // namespace millrace::sim
