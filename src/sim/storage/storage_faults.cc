#include "sim/storage/storage_faults.h"

#include <algorithm>
#include <array>
#include <functional>
#include <utility>

#include "log/directory/checkpoints.h"
#include "log/directory/commit_file.h"
#include "log/directory/data_directory.h"
#include "log/directory/partition_metadata.h"
#include "log/directory/pending_records.h"
#include "log/directory/tail_index.h"
#include "log/segment/file_names.h"
#include "sim/world/log_files.h"

namespace millrace::sim {

namespace {

constexpr size_t kOffsetEnd = 8, kEpochBegin = 12, kEpochEnd = 16;  // in a batch

bool is_storage_error(ErrorCode code) {
  return code == ErrorCode::kafka_storage_error || code == ErrorCode::io_error || code == ErrorCode::no_space;
}

struct PlaceInBatch {
  size_t position = 0;
  bool last = false;  // no valid batch follows in the segment
};

/// nullopt if the byte is in no batch.
std::optional<PlaceInBatch> place_in_batch(ByteView segment, uint64_t position) {
  for (size_t at = 0;;) {
    const Result<record::BatchView> batch = record::BatchView::parse(segment.subspan(at));
    if (!batch.ok()) return std::nullopt;
    const size_t begin = std::exchange(at, at + batch->size());
    if (position >= at) continue;
    const Result<record::BatchView> next = record::BatchView::parse(segment.subspan(at));
    return PlaceInBatch{position - begin, !next.ok() || !next->crc_matches()};
  }
}

// The slot's entry of one kind in the durable commit file of a data directory.
std::optional<int64_t> recorded_entry(const SimDisk& disk, const Slot& slot, const std::string& root,
                                      log::DurableEnds log::CommitFile::Replayed::* kind) {
  const Bytes* file = disk.durable_content(io::join_path(root, log::kCommitFileName));
  if (file == nullptr) return std::nullopt;
  const log::DurableEnds entries = log::CommitFile::replay(*file).*kind;
  const auto it = entries.find({slot.id, PartitionId(slot.number)});
  return it == entries.end() ? std::nullopt : std::optional(it->second.v);
}

}  // namespace

StorageFaults::StorageFaults(SimDisk& disk, Dice& dice, StorageReport& report,
                             const std::vector<std::string>& roots,
                             const std::vector<std::unique_ptr<Slot>>& slots)
    : disk_(disk), dice_(dice), report_(report), roots_(roots), slots_(slots) {
  disk_.before_read_flip = std::bind_front(&StorageFaults::before_read_flip, this);
}

SimDisk::Device& StorageFaults::device_of(const std::string& path) const {
  for (size_t i = 0; i < roots_.size(); ++i) {
    if ((path + "/").starts_with(roots_[i] + "/")) return disk_.device(i);
  }
  return disk_.device(0);
}

Slot* StorageFaults::slot_of(const std::string& file) const {
  const auto found = std::ranges::find(slots_, io::parent_path(file), [](const auto& s) { return s->path; });
  return found == slots_.end() ? nullptr : found->get();
}

void StorageFaults::begin_start() {
  failing_ = {std::exchange(failing_at_start_, {})};
  sync_errors_at_start_ = disk_.counters.sync_errors;
  starting_ = true;
}

bool StorageFaults::end_start() {
  starting_ = false;
  return std::exchange(start_trouble_, false);
}

// --- judging ---

bool StorageFaults::faulty(const Slot& slot) const {
  return slot.failed || failing_.contains(device_of(slot.path).root);
}

bool StorageFaults::may_fail(const std::string& path) const {
  return failing_.contains(device_of(path).root);
}

bool StorageFaults::commit_file_may_lag(const Slot& slot, int64_t age_us) const {
  constexpr int64_t kPromisedLagUs = 50'000;
  const int64_t slow_write_us = disk_.counters.slow_syncs > 0 ? disk_.timing.slow_us_max : 0;
  return faulty(slot) || age_us <= kPromisedLagUs + slow_write_us;
}

// Whether a call may have failed with this code.
bool StorageFaults::judge_error(const Slot& slot, const Error& error, std::string_view what) {
  const ErrorCode code = error.code;
  if (disk_.power_is_out()) return true;
  // A write that failed in part is in doubt until its truncation is on disk.
  const bool in_doubt = code == ErrorCode::request_timed_out && what == "append";
  const bool storage = is_storage_error(code) || code == ErrorCode::closed || in_doubt;
  if (storage && faulty(slot)) return true;
  const bool damaged = slot.model.damaged || slot.allowed.refusal;
  // The directory failed during the start, or the log could not be opened.
  if (code == ErrorCode::not_leader_or_follower &&
      (slot.failed || (slot.ref && slot.ref->needs_opening() && (faulty(slot) || damaged))))
    return true;
  if (damaged && (storage || code == ErrorCode::corrupt)) {
    report_.saw("damage found while serving");
    // Once the damage has put the partition offline, later callers get only the error code.
    const bool told =
        !slot.ref || slot.ref->role() == partition::Partition::Role::none || error.message.empty();
    if (!told && !error.message.contains(slot.path) && !faulty(slot))
      report_.fail("{}: {}: damage without a name: {}", slot.name(), what, error.message);
    return true;
  }
  report_.fail("{}: {} failed with {}: {}", slot.name(), what, static_cast<int>(code), error.message);
  return false;
}

bool StorageFaults::excused(const Slot& slot, const Error& error, const std::vector<std::string>& needed) {
  const bool storage = is_storage_error(error.code);
  if (storage && std::ranges::any_of(needed, [this](const std::string& path) { return may_fail(path); })) {
    report_.saw("partition offline: failing disk");
    return true;
  }
  if (!slot.model.damaged && !slot.allowed.refusal) return false;
  const bool ahead = slot.model.loose_epochs && error.code == ErrorCode::unknown_leader_epoch;
  if (error.code != ErrorCode::corrupt && !storage && !ahead) return false;
  report_.saw(slot.model.damaged ? "damage found at the start" : "damaged small file found at the start");
  if (!error.message.contains("/" + slot.name()))
    report_.fail("{}: damage without a name: {}", slot.name(), error.message);
  return true;
}

// --- what damage may cost ---

// These have no checksum and nothing to be compared with (docs/operating/known-limits.md): the identity of a data
// directory, the topic of a partition directory for which no durable end is recorded, and a checkpoint whose checksum
// is damaged. A topic id is recognised with one wrong bit, not with two.
bool StorageFaults::may_damage(const std::string& file) const {
  const auto still_damaged = [this](const std::string& path) {
    const Bytes* now = disk_.content(path);
    const auto left = damaged_files_.find(path);
    return left != damaged_files_.end() && left->second == (now == nullptr ? Bytes() : *now);
  };
  if (file.ends_with("-checkpoint") && still_damaged(file + ".tmp")) return false;
  if (file.ends_with("-checkpoint.tmp") && still_damaged(file.substr(0, file.rfind('.')))) return false;
  // A directory that was full at its first start has no topic ids yet. Without its commit file it counts as emptied.
  const std::string topic_ids = io::join_path(io::parent_path(file), log::kTopicIdCheckpoint);
  if (file.ends_with(log::kCommitFileName) && !disk_.exists(topic_ids) && !was_damaged(topic_ids))
    return false;
  if (file.ends_with(log::kPartitionMetadataName) && still_damaged(file)) return false;
  if (!file.ends_with(log::kPartitionMetadataName)) return !file.ends_with("meta.properties");
  const Slot* slot = slot_of(file);
  return slot != nullptr && recorded_end(*slot, device_of(slot->path).root) > 0;
}

// Checkpoints, manifest, clean-shutdown marker, partition.metadata, offset and transaction indexes and producer
// snapshots cost nothing.
void StorageFaults::charge(const std::string& file, ByteView after) {
  damaged_files_[file] = to_bytes(after);
  const std::string name = file.substr(file.rfind('/') + 1);
  if (Slot* slot = slot_of(file)) {
    if (name.contains(log::kLogSuffix)) {
      slot->model.damaged = true;
      slot->allowed.unrecorded_end |= starting_;
    }
    // An entry of a time index is compared with its batch when it is used, but missing entries are not noticed.
    slot->allowed.times |= name.ends_with(log::kTimeIndexSuffix);
    // Compaction may have removed the batches that show where an epoch begins.
    slot->allowed.epochs |= name == log::kEpochCheckpointName && slot->model.compacted;
    return;
  }
  if (name == log::kCommitFileName) return charge_commit_file(*disk_.content(file), after);
  const bool has_synced = name.starts_with("record-journal") || log::is_pending_name(name);
  if (!has_synced && !name.starts_with(log::kTailBufferName)) return;
  const Bytes* const index = has_synced
                                 ? disk_.content(file)
                                 : disk_.content(io::join_path(io::parent_path(file), log::kTailIndexName));
  for (const auto& slot : slots_) {
    if (index == nullptr || !as_text(*index).contains(slot->name())) continue;
    slot->cut_unseen = true;  // records that were only in this file are lost, as they are in a power cut
    slot->allowed.refusal |= has_synced;
    slot->allowed.unrecorded_end |= has_synced;
  }
}

// Only the partitions whose last entries are lost pay, and only for these entries.
void StorageFaults::charge_commit_file(ByteView before, ByteView after) {
  const log::CommitFile::Replayed was = log::CommitFile::replay(before), is = log::CommitFile::replay(after);
  for (const auto& slot : slots_) {
    const auto entry = [&](const log::DurableEnds& entries) {
      const auto it = entries.find({slot->id, PartitionId(slot->number)});
      return it == entries.end() ? kNoOffset : it->second;
    };
    const bool start = entry(was.starts) != entry(is.starts), cap = entry(was.caps) != entry(is.caps);
    slot->allowed.other_start |= start;
    slot->allowed.forgotten_end |= entry(is.ends) < entry(was.ends) || cap;
    slot->allowed.refusal |= start || cap || entry(is.ends) > entry(was.ends);
  }
}

bool StorageFaults::before_read_flip(const std::string& file, uint64_t position, uint8_t mask) {
  const Bytes* const content = disk_.content(file);
  // A file that was renamed is still read under its old name.
  if (content == nullptr || position >= content->size() || !may_damage(file)) return false;
  if (Slot* slot = slot_of(file); slot != nullptr && file.contains(log::kLogSuffix)) {
    const std::optional<PlaceInBatch> place = place_in_batch(*content, position);
    // A wrong base offset shows only beside the next batch, and not where gaps are normal (docs/operating/known-limits.md).
    if (place && place->position < kOffsetEnd && (place->last || slot->model.compacted)) return false;
    slot->model.loose_epochs |= place && place->position >= kEpochBegin && place->position < kEpochEnd;
  }
  report_.say("  a read flips a bit of {} at {}", file, position);
  Bytes after = *content;
  after[position] ^= mask;
  charge(file, after);
  return true;
}

// --- faults ---

void StorageFaults::break_disk() {
  SimDisk::Device& device = disk_.device(dice_.index(disk_.devices()));
  const uint64_t kind = dice_.below(10);
  if (kind < 5) failing_.insert(device.root);
  switch (kind) {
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
      const std::array calls{DiskCall::create, DiskCall::rename, DiskCall::make, DiskCall::write};
      const auto call = static_cast<size_t>(calls[dice_.index(calls.size())]);
      device.no_space[call] = 200'000;
      report_.say("{}: calls of kind {} find no room", device.root, call);
      break;
    }
    case 5:
      if (read_flips_) return flip_on_the_way(device);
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
      if (read_flips_) return flip_on_the_way(device);
      [[fallthrough]];
    default:
      device.no_space[static_cast<size_t>(DiskCall::create)] =
          device.no_space[static_cast<size_t>(DiskCall::write)] =
              device.no_space[static_cast<size_t>(DiskCall::rename)] = 50'000;
      report_.say("{} is almost full", device.root);
      break;
  }
  failing_at_start_ = device.root;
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
  // After a truncation the checkpoint is too high until it is written again, and the commit file caps it.
  const int64_t cap = recorded_entry(disk_, slot, root, &log::CommitFile::Replayed::caps).value_or(INT64_MAX);
  const int64_t end = std::min(it->second.v, std::max(cap, recorded_end(slot, root)));
  const std::optional<FoundBatch> victim =
      find_batch_below(disk_, slot.path, std::max<int64_t>(slot.model.log_start, 0), end, dice_);
  if (!victim) return;
  const std::vector<std::string> files = disk_.files_under(slot.path);
  const bool active = std::ranges::none_of(
      files, [&](const std::string& f) { return f.ends_with(log::kLogSuffix) && f > victim->path; });
  const uint64_t roll = dice_.below(12);
  const uint64_t at = roll < 6 ? victim->position + 16 + dice_.below(victim->size - 16) : 0;
  slot.model.damaged = true;
  if (roll < 6) {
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
  if (!active && dice_.percent(70)) disk_.evict(victim->path);
  if (active && !disk_.exists(victim->path)) slot.nameless_from = slot.model.end();
}

// The durable end in the commit file of a data directory; 0: none.
int64_t StorageFaults::recorded_end(const Slot& slot, const std::string& root) const {
  return recorded_entry(disk_, slot, root, &log::CommitFile::Replayed::ends).value_or(0);
}

// Damages one of the files beside the records, while no process runs.
void StorageFaults::damage_small_file() {
  std::vector<std::string> files;
  for (const std::string& root : roots_) {
    for (const std::string& f : disk_.files_under(root)) {
      const bool named = f.ends_with("-checkpoint") || f.ends_with("-checkpoint.tmp") ||
                         f.ends_with("commit-file") || f.ends_with("log-manifest") ||
                         f.ends_with("cleanshutdown") || f.ends_with("partition.metadata") ||
                         f.ends_with("index") || f.ends_with(log::kSnapshotSuffix);
      if (named && may_damage(f) && !disk_.content(f)->empty()) files.push_back(f);
    }
  }
  // Few segments have a transaction index, so it would seldom be chosen.
  const auto is_other = [](const std::string& f) { return !f.ends_with(log::kTxnIndexSuffix); };
  if (!std::ranges::all_of(files, is_other) && dice_.percent(40)) std::erase_if(files, is_other);
  if (files.empty()) return;
  const std::string file = files[dice_.index(files.size())];
  Bytes after = *disk_.content(file);
  size_t at = dice_.index(after.size());
  const uint64_t roll = dice_.below(10);
  if (Slot* slot = slot_of(file); slot != nullptr && dice_.percent(10)) {
    charge(file, after);
    slot->allowed.refusal = true;
    disk_.lose_sector(file, at);
    disk_.evict(file);
    report_.say("a sector of {} at {} is unreadable", file, at);
  } else if (roll < 5) {
    const auto bit = static_cast<uint32_t>(dice_.below(8));
    after[at] ^= static_cast<uint8_t>(1u << bit);
    charge(file, after);
    disk_.flip_bit(file, at, bit);
    disk_.evict(file);
    report_.say("a bit flips in {} at {}", file, at);
  } else if (roll < 7) {
    if (!is_other(file) && roll == 5) at -= at % log::TxnIndex::kEntrySize;  // the rest looks valid
    charge(file, ByteView(after).first(at));
    disk_.cut_file(file, at);
    report_.say("{} is cut short at {}", file, at);
  } else if (roll < 8) {
    charge(file, Bytes(after.size()));
    disk_.fill_with(file, 0);
    report_.say("{} is all zeros", file);
  } else {
    charge(file, {});
    disk_.lose_file(file);
    report_.say("{} is lost", file);
  }
  report_.saw("small file damaged");
}

// Damages records beyond what was promised: this looks like the effect of a power cut.
void StorageFaults::damage_tail(Slot& slot) {
  if (slot.path.empty() || slot.model.damaged) return;
  // Records that the follower truncated for its leader are no longer promised, but their durable end stays
  // recorded until the truncation is finished; after a move by hand, in another directory.
  int64_t durable_end = slot.model.promised;
  for (const std::string& root : roots_) {
    if (!slot.moved_from.is_zero() || root == device_of(slot.path).root)
      durable_end = std::max(durable_end, recorded_end(slot, root));
  }
  const std::optional<FoundBatch> victim = find_batch_below(disk_, slot.path, durable_end, INT64_MAX, dice_);
  if (!victim) return;
  const auto bit = static_cast<uint32_t>(dice_.below(8));
  disk_.flip_bit(victim->path, victim->position + 16 + dice_.below(victim->size - 16), bit);
  disk_.evict(victim->path);
  slot.cut_unseen = true;
  report_.say("{}: a bit flips in {}, beyond what is durable", slot.name(), victim->path);
  report_.saw("tail damaged");
}

// A move costs nothing. The copy is synced, as it is when `mv` and `sync` have run.
void StorageFaults::move_by_hand(Slot& slot) {
  const std::string to = io::join_path(roots_[dice_.index(roots_.size())], slot.name());
  const auto copies = std::ranges::count_if(
      roots_, [&](const std::string& root) { return disk_.exists(io::join_path(root, slot.name())); });
  const auto named = log::read_partition_metadata(disk_, slot.path);
  const std::vector<std::string> files = disk_.files_under(slot.path);
  if (copies != 1 || to == slot.path || !named.ok() || !*named || (*named)->topic_id != slot.id ||
      slot.model.damaged || !slot.moved_from.is_zero() ||
      std::ranges::any_of(files, [this](const std::string& file) { return was_damaged(file); }))
    return;
  const std::string from_root = io::parent_path(slot.path), to_root = io::parent_path(to);
  if (!disk_.exists(io::join_path(to_root, "meta.properties"))) return;
  // A log leaves no trace behind until the commit file has its first sync, up to 50 ms later, and a broker misses no
  // directory that it could not register (docs/operating/known-limits.md).
  const bool sync_is_unrecorded =
      slot.first_sync_may_be_unrecorded && recorded_end(slot, from_root) == 0 && !slot.allowed.forgotten_end;
  if ((slot.model.promised == 0 || sync_is_unrecorded) && may_fail(to_root)) return;
  slot.moved_from =
      log::parse_meta_properties(as_text(*disk_.content(io::join_path(from_root, "meta.properties"))))
          ->directory_id;
  ASSERT(disk_.make_directories(to).ok());
  for (const std::string& file : files)
    ASSERT(disk_.replace_file(to + file.substr(slot.path.size()), *disk_.content(file)).ok());
  ASSERT(disk_.sync_directory(to_root).ok() && disk_.remove_tree(slot.path).ok() &&
         disk_.sync_directory(from_root).ok());
  report_.say("{} is moved to {}", slot.path, to);
  report_.saw("moved by hand");
  slot.path = to;
}

}  // namespace millrace::sim
