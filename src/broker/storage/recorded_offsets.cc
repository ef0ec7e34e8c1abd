#include "broker/storage/recorded_offsets.h"

#include <algorithm>

#include "broker/storage/data_directories.h"
#include "broker/storage/open_plan.h"

namespace millrace::broker {
namespace {

log::CheckpointEntry entry_of(const RecordedOffsets::Checkpoints& checkpoints, const log::TopicPartition& key,
                              const Uuid& topic_id) {
  if (!checkpoints.is_of(key, topic_id)) return {};
  return {log::offset_in(checkpoints.recovery_points, key), log::offset_in(checkpoints.log_starts, key)};
}

// A log that was truncated since the checkpoint, or has left and returned, may have other records now.
void drop_outdated(RecordedOffsets::Checkpoints& checkpoints, const partition::CommitRecorder& recorder) {
  if (!checkpoints.topic_ids) return;
  for (const auto& [key, topic_id] : *checkpoints.topic_ids) {
    const std::optional<log::CommitEntry> known = recorder.known({topic_id, key.partition});
    if (!known || !known->recovery_cap) continue;
    const auto offsets = log::recovery_offsets(entry_of(checkpoints, key, topic_id), known, false);
    if (checkpoints.log_starts.erase(key) > 0 && offsets.log_start)
      checkpoints.log_starts[key] = *offsets.log_start;
    // Otherwise a log that has not been written since its return would count as missing.
    if (known->durable_end == Offset(0) && checkpoints.recovery_points.contains(key))
      checkpoints.recovery_points[key] = offsets.recovery_point;
    if (const auto mark = checkpoints.high_watermarks.find(key); mark != checkpoints.high_watermarks.end())
      mark->second = std::min(mark->second, *known->recovery_cap);
  }
}

}  // namespace

Result<log::DirectoryListing> RecordedOffsets::read(size_t index) {
  checkpoints_.resize(directories_.size());
  manifests_.resize(directories_.size());
  log::DataDirectory& directory = *directories_.files(index);
  Checkpoints& checkpoints = checkpoints_[index];
  // Damaged checkpoints are ignored and rewritten, as in Kafka: every log is scanned completely, and the
  // commit file has the durable ends and the log starts.
  const auto read_or_forget = [&](std::string_view name, log::OffsetCheckpoint& out) -> Status {
    Result<log::OffsetCheckpoint> known = directory.read_checkpoint(name);
    if (known.ok()) {
      out = std::move(*known);
    } else if (known.code() == ErrorCode::io_error) {
      return known.error();
    } else {
      trace_.error("{}; it is ignored", known.error().message);
    }
    return {};
  };
  TRY(read_or_forget(log::kRecoveryPointCheckpoint, checkpoints.recovery_points));
  TRY(read_or_forget(log::kLogStartCheckpoint, checkpoints.log_starts));
  Result<std::optional<log::TopicIdCheckpoint>> topic_ids = log::read_topic_ids(disk_, directory.path());
  checkpoints.topic_ids_damaged = topic_ids.code() == ErrorCode::corrupt;
  if (checkpoints.topic_ids_damaged) {
    trace_.warn("{}; the checkpoints are ignored", topic_ids.error().message);
    checkpoints.topic_ids.emplace();
  } else {
    TRY_ASSIGN(checkpoints.topic_ids, std::move(topic_ids));
  }
  // Without this checkpoint a high watermark starts at the log start and is determined again.
  Result<log::OffsetCheckpoint> marks = directory.read_checkpoint(log::kHighWatermarkCheckpoint);
  if (marks.ok()) {
    checkpoints.high_watermarks = std::move(*marks);
  } else {
    trace_.warn("{}", marks.error().message);
  }
  // Nothing is lost without this checkpoint: clean segments are cleaned once more.
  Result<log::OffsetCheckpoint> cleaned = directory.read_checkpoint(log::kCleanerCheckpoint);
  if (cleaned.ok()) {
    checkpoints.cleaned_ends = std::move(*cleaned);
  } else {
    trace_.warn("{}", cleaned.error().message);
  }
  drop_outdated(checkpoints, *directories_.recorder(index));
  TRY_ASSIGN(std::optional<log::Manifest> manifest, directory.read_manifest());
  // The first directory takes part in every run. Another one may have missed runs since its manifest was written,
  // and a partition of the same name may have been moved into it.
  if (manifest && directories_.files(0)->last_broker_epoch() != manifest->broker_epoch) manifest.reset();
  TRY_ASSIGN(log::DirectoryListing listing, directory.list(manifest ? &*manifest : nullptr));
  if (!checkpoints.topic_ids) {
    // There is no topic id checkpoint yet: one is written for the partitions that are there.
    log::TopicIdCheckpoint ids;
    for (const log::PartitionDirectory& d : listing.partitions) {
      if (d.topic_id) ids[{d.topic, d.partition}] = *d.topic_id;
    }
    // A full directory is served for reading. Its next checkpoint writes this file.
    const Status written = directory.write_topic_ids(ids);
    if (written.code() == ErrorCode::no_space) {
      checkpoints.topic_ids = std::move(ids);
    } else {
      TRY(written);
    }
  }
  manifests_[index] = std::move(manifest);
  return listing;
}

Status RecordedOffsets::write_checkpoints(const std::vector<PartitionRef>& partitions,
                                          const std::vector<Checkpoints>& known) const {
  Status outcome;
  // The durable ends are written first, so that a recovery point is never beyond them. Caps that were set
  // before the recovery points below are read are replaced by these recovery points.
  std::vector<uint64_t> serials;
  for (size_t i = 0; i < directories_.size(); ++i) {
    serials.push_back(directories_.recorder(i) == nullptr ? 0 : directories_.recorder(i)->serial());
    if (!directories_.state(i).failed() && directories_.recorder(i))
      (void)directories_.recorder(i)->flush();  // reports its failures itself
  }
  std::vector<Checkpoints> sheets(directories_.size());
  for (Checkpoints& sheet : sheets) sheet.topic_ids.emplace();
  for (const PartitionRef& p : partitions) {
    const size_t i = directories_.index_of(p->directory());
    ASSERT(i < sheets.size());
    const partition::Partition::Usage usage = p->usage();
    if (usage.segments == 0) continue;  // never written
    const log::TopicPartition key{p->name().topic, p->name().partition};
    sheets[i].recovery_points[key] = usage.recovery_point;
    sheets[i].log_starts[key] = usage.offsets.local_start;
    sheets[i].high_watermarks[key] = usage.offsets.high_watermark;
    (*sheets[i].topic_ids)[key] = p->topic_id();
    if (p->config()->log.compact_policy) sheets[i].cleaned_ends[key] = usage.cleaned_end;
  }
  for (size_t i = 0; i < sheets.size(); ++i) {
    if (directories_.state(i).failed()) continue;
    keep_absent(i, known[i], sheets[i]);
  }
  for (size_t i = 0; i < sheets.size(); ++i) {
    if (directories_.state(i).failed()) continue;
    // A failure in one directory must not keep the others from being written.
    const auto write = [&]() -> Status {
      // See read(). Otherwise the next start would take the topic ids for lost.
      if (known[i].topic_ids &&
          !disk_.exists(io::join_path(directories_.state(i).path(), log::kTopicIdCheckpoint)))
        TRY(directories_.files(i)->write_topic_ids(*known[i].topic_ids));
      TRY(directories_.files(i)->write_checkpoint(log::kRecoveryPointCheckpoint, sheets[i].recovery_points));
      TRY(directories_.files(i)->write_checkpoint(log::kLogStartCheckpoint, sheets[i].log_starts));
      TRY(directories_.files(i)->write_checkpoint(log::kHighWatermarkCheckpoint, sheets[i].high_watermarks));
      TRY(directories_.files(i)->write_checkpoint(log::kCleanerCheckpoint, sheets[i].cleaned_ends));
      // Last: until then the other files may have entries of an older topic of the same name.
      TRY(directories_.files(i)->write_topic_ids(*sheets[i].topic_ids));
      std::set<log::CommitKey> listed;
      for (const auto& [key, topic_id] : *sheets[i].topic_ids) listed.insert({topic_id, key.partition});
      return directories_.recorder(i)->checkpointed(serials[i], listed);
    };
    if (Status written = write(); !written.ok()) outcome = std::move(written);
  }
  return outcome;
}

// Keeps the checkpoints of partitions that are in the directory but were not opened (damaged ones). Without
// them the next start would take the damage for a torn tail.
void RecordedOffsets::keep_absent(size_t directory, const Checkpoints& known, Checkpoints& sheet) const {
  const auto keep = [](const log::TopicPartition& key, const auto& from, auto& to) {
    if (const auto it = from.find(key); it != from.end()) to[key] = it->second;
  };
  for (const auto& [key, recovery_point] : known.recovery_points) {
    if (sheet.recovery_points.contains(key)) continue;
    if (!disk_.exists(directories_.files(directory)->partition_path(key.topic, key.partition))) continue;
    sheet.recovery_points[key] = recovery_point;
    keep(key, known.log_starts, sheet.log_starts);
    keep(key, known.cleaned_ends, sheet.cleaned_ends);
    keep(key, known.high_watermarks, sheet.high_watermarks);
    if (!known.topic_ids) continue;
    keep(key, *known.topic_ids, *sheet.topic_ids);
    const auto topic = known.topic_ids->find(key);
    if (topic == known.topic_ids->end() || !directories_.recorder(directory)) continue;
    // The checkpoint that is written now replaces the cap in the commit file.
    const auto noted = directories_.recorder(directory)->known({topic->second, key.partition});
    if (!noted || !noted->recovery_cap) continue;
    sheet.recovery_points[key] = std::min(recovery_point, *noted->recovery_cap);
    if (noted->log_start) sheet.log_starts[key] = *noted->log_start;
  }
}

const log::RestingLog* RecordedOffsets::at_rest(size_t directory, const PartitionSpec& spec) const {
  if (directory >= manifests_.size() || !manifests_[directory]) return nullptr;
  const log::Manifest::Topic* topic = manifests_[directory]->find(spec.name.topic);
  if (topic == nullptr || topic->id != spec.topic_id) return nullptr;
  const log::RestingLog* rest = log::Manifest::find(*topic, spec.name.partition);
  // If the directory was repaired or adopted since then, the checkpoints do not have the partition any more.
  const log::TopicPartition key{spec.name.topic, spec.name.partition};
  const Checkpoints& c = checkpoints_[directory];
  const auto end = c.recovery_points.find(key);
  const bool known = end != c.recovery_points.end() && c.is_of(key, spec.topic_id);
  return rest != nullptr && known && end->second == rest->log_end ? rest : nullptr;
}

std::optional<size_t> RecordedOffsets::recorded_elsewhere(size_t directory, const log::TopicPartition& key,
                                                          const Uuid& topic_id) const {
  const log::CommitKey commit_key{topic_id, key.partition};
  const auto here = directories_.recorder(directory)->known(commit_key);
  if (here && here->durable_end > Offset(0)) return std::nullopt;
  if (const auto ended = lost(commit_key)) return ended->first;
  Offset start = here ? here->log_start.value_or(Offset(0)) : Offset(0);
  if (const auto own = entry_of(checkpoints_[directory], key, topic_id); log::is_ahead(own, here))
    start = std::max(start, *own.log_start);
  for (size_t i = 0; i < directories_.size(); ++i) {
    if (i == directory || directories_.recorder(i) == nullptr) continue;
    // With a durable end of 0 the log was never synced there, or has left: only its log start counts.
    const auto there = directories_.recorder(i)->known(commit_key);
    if (there ? there->log_start > start : !here && checkpoints_[i].reached_disk(key, topic_id)) return i;
  }
  return std::nullopt;
}

// The recovery point becomes a part of the durable end: the log is scanned as a whole, and the clean-shutdown
// marker of `to` does not count for it.
std::optional<MovedOffsets> RecordedOffsets::take_over(size_t to, const log::TopicPartition& key,
                                                       const Uuid& topic_id) {
  const std::optional<size_t> from = recorded_elsewhere(to, key, topic_id);
  if (!from) return std::nullopt;
  const auto recorded = directories_.recorder(*from)->known({topic_id, key.partition});
  const bool left = recorded && recorded->durable_end == Offset(0);
  auto known = recorded.value_or(log::CommitEntry());
  const Checkpoints& source = checkpoints_[*from];
  Checkpoints& target = checkpoints_[to];
  const bool listed = source.is_of(key, topic_id);
  if (const auto point = source.recovery_points.find(key);
      listed && point != source.recovery_points.end() && !left) {
    known.durable_end =
        std::max(known.durable_end, std::min(point->second, known.recovery_cap.value_or(point->second)));
  }
  target.recovery_points.erase(key);
  if (target.topic_ids) (*target.topic_ids)[key] = topic_id;
  for (const auto sheet :
       {&Checkpoints::log_starts, &Checkpoints::cleaned_ends, &Checkpoints::high_watermarks}) {
    (target.*sheet).erase(key);
    if (const auto it = (source.*sheet).find(key); listed && it != (source.*sheet).end())
      (target.*sheet).insert(*it);
  }
  return MovedOffsets{*from, {known.durable_end, std::nullopt, known.log_start}};
}

void RecordedOffsets::fill_in_found(OpenPlan& plan) const {
  const PartitionSpec& spec = plan.spec;
  const log::TopicPartition key{spec.name.topic, spec.name.partition};
  const log::CommitKey commit_key{spec.topic_id, spec.name.partition};
  if (const log::RestingLog* rest = at_rest(plan.directory, spec)) plan.rest = *rest;
  const Checkpoints& c = checkpoints_[plan.directory];
  const auto known =
      plan.moved ? plan.moved->entry : directories_.recorder(plan.directory)->known(commit_key);
  const log::RecoveryOffsets offsets = log::recovery_offsets(entry_of(c, key, spec.topic_id), known,
                                                             directories_.files(plan.directory)->was_clean());
  plan.clean = offsets.clean;
  plan.recovery_point = offsets.recovery_point;
  plan.durable_end = offsets.durable_end;
  plan.log_start = offsets.log_start.value_or(plan.log_start);
  plan.log_start_exact = offsets.log_start_exact;
  if (c.is_of(key, spec.topic_id)) {
    if (const auto e = c.cleaned_ends.find(key); e != c.cleaned_ends.end()) plan.cleaned_end = e->second;
    if (const auto h = c.high_watermarks.find(key); h != c.high_watermarks.end())
      plan.high_watermark = h->second;
  }
  // The records above the cap were fetched again, so they are not compacted yet.
  if (known && known->recovery_cap) plan.cleaned_end = std::min(plan.cleaned_end, *known->recovery_cap);
}

std::optional<std::pair<size_t, Offset>> RecordedOffsets::lost(const log::CommitKey& key) const {
  std::optional<std::pair<size_t, Offset>> out;
  for (size_t i = 0; i < directories_.size(); ++i) {
    if (directories_.recorder(i) == nullptr) continue;
    const auto known = directories_.recorder(i)->known(key);
    if (known && known->durable_end > (out ? out->second : Offset(0))) out = {i, known->durable_end};
  }
  return out;
}

void RecordedOffsets::fill_in_lost(OpenPlan& plan) const {
  const PartitionSpec& spec = plan.spec;
  const log::TopicPartition key{spec.name.topic, spec.name.partition};
  const log::CommitKey commit_key{spec.topic_id, spec.name.partition};
  const Checkpoints& c = checkpoints_[plan.directory];
  if (c.is_of(key, spec.topic_id)) {
    if (const auto s = c.log_starts.find(key); s != c.log_starts.end()) plan.log_start = s->second;
  }
  if (const auto known = directories_.recorder(plan.directory)->known(commit_key); known && known->log_start)
    plan.log_start = *known->log_start;
}

void RecordedOffsets::fill_in_new(OpenPlan& plan) const {
  const log::CommitKey commit_key{plan.spec.topic_id, plan.spec.name.partition};
  // A log start may have been recorded for a log that was never synced: the new log begins there.
  for (const auto& recorder : directories_.recorders()) {
    const auto known = recorder && !plan.rebuild ? recorder->known(commit_key) : std::nullopt;
    if (known && known->log_start) plan.log_start = std::max(plan.log_start, *known->log_start);
  }
}

bool RecordedOffsets::in_offline_directory(const PartitionSpec& spec) const {
  const log::TopicPartition key{spec.name.topic, spec.name.partition};
  for (size_t i = 0; i < checkpoints_.size(); ++i) {
    if (directories_.files(i) == nullptr && checkpoints_[i].reached_disk(key, spec.topic_id)) return true;
  }
  return false;
}

Status RecordedOffsets::check_never_written(const PartitionSpec& spec) const {
  const log::TopicPartition key{spec.name.topic, spec.name.partition};
  for (size_t i = 0; i < manifests_.size(); ++i) {
    if (at_rest(i, spec) == nullptr) continue;
    return Error(ErrorCode::corrupt,
                 directories_.files(i)->partition_path(spec.name.topic, spec.name.partition) +
                     " is missing, but existed when the broker stopped");
  }
  for (size_t i = 0; i < checkpoints_.size(); ++i) {
    if (directories_.files(i) == nullptr || !checkpoints_[i].reached_disk(key, spec.topic_id)) continue;
    return Error(ErrorCode::corrupt,
                 directories_.files(i)->partition_path(spec.name.topic, spec.name.partition) +
                     " is missing, but had records on disk");
  }
  return {};
}

void RecordedOffsets::forget_offsets(const log::CommitKey& key,
                                     const partition::CommitRecorder* except) const {
  for (const auto& recorder : directories_.recorders())
    if (recorder && recorder.get() != except) recorder->forget(key);
}

void RecordedOffsets::forget_checkpoints(const log::TopicPartition& key) {
  for (Checkpoints& c : checkpoints_) {
    for (log::OffsetCheckpoint* known :
         {&c.recovery_points, &c.log_starts, &c.cleaned_ends, &c.high_watermarks})
      known->erase(key);
  }
}

void RecordedOffsets::forget_manifests() {
  manifests_.clear();
}

}  // namespace millrace::broker
