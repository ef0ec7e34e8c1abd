#include "log/log_sync.h"

#include <algorithm>

#include "log/log_directory.h"
#include "log/log_epochs.h"
#include "log/segment/file_names.h"
#include "log/segment/segment_list.h"
#include "record/batch_iterator.h"

namespace millrace::log {
namespace {

bool are_intact_batches(ByteView bytes) {
  record::BatchIterator batches(bytes);
  for (auto batch = batches.next(); batch.ok() && *batch; batch = batches.next()) {
    if (!(*batch)->crc_matches()) return false;
  }
  return batches.position() == bytes.size();
}

}  // namespace

void LogSync::copy_from(const LogSync& other) {
  durable_end_ = other.durable_end_;
  recovery_point_ = other.recovery_point_;
}

bool LogSync::needs_sync() const {
  return durable_end_ < segments_.log_end_offset() || anything_dirty();
}

bool LogSync::anything_dirty() const {
  return files_.dirty() || epochs_.dirty() ||
         std::ranges::any_of(segments_, [](const auto& s) { return s->dirty; });
}

bool LogSync::settled() const {
  return !files_.failed() && durable_end_ == segments_.log_end_offset() &&
         recovery_point_ == segments_.log_end_offset() && !anything_dirty() &&
         !files_.has_pending_removals() &&
         std::ranges::all_of(segments_, [](const auto& s) { return s->indexes_written(); });
}

Result<SyncPlan> LogSync::plan_sync(SyncScope scope) {
  TRY(files_.usable());
  SyncPlan plan;
  plan.end = segments_.log_end_offset();
  plan.generation = segments_.generation();
  plan.epochs_version = epochs_.version();
  plan.epochs_on_disk = epochs_.on_disk();
  if (scope == SyncScope::everything) {
    for (const auto& segment : segments_) {
      // The indexes of closed segments were written at the roll, but some had to be rebuilt since.
      if (segment->indexes_loaded()) TRY(segment->write_indexes(files_.unsynced()));
    }
    plan.recovery_point = plan.end;
    if (epochs_.dirty()) {
      plan.replacements.emplace_back(io::join_path(files_.path(), kEpochCheckpointName),
                                     epochs_.cache().encode());
    }
  }
  if (scope == SyncScope::records && !epochs_.dirty()) {
    // This plan syncs all of the closed segments: their indexes and the snapshot were written at the roll.
    plan.recovery_point = segments_.active().base_offset();
  }
  // Before the records: partition.metadata, which names their topic, is one of these files.
  files_.fill_in(plan);
  for (const auto& segment : segments_) {
    if (segment->dirty) plan.files.push_back(segment->file());
  }
  plan.cuts = cuts_;
  plan.records = {nullptr, segments_.active().base_offset(), durable_bytes_, segments_.active().size_bytes(),
                  are_intact_batches};
  if (plan.directories.empty() && plan.replacements.empty() && plan.files.size() == 1 &&
      plan.files.front() == segments_.active().file() && cuts_ == cuts_synced_ &&
      plan.records.from < plan.records.to)
    plan.records.file = segments_.active().file();
  return plan;
}

void LogSync::synced(const SyncPlan& plan, const Status& outcome) {
  if (files_.closed()) return;
  if (outcome.code() == ErrorCode::no_space) {
    // A small file could not be replaced. The old file is intact, and the next plan replaces it. No record is
    // lost: a failed sync is never reported as no_space.
    files_.trace().warn("{}: {}", files_.path(), outcome.error().message);
    return;
  }
  if (!outcome) {
    files_.set_failed();
    files_.trace().error("{}: sync failed, nothing more is written: {}", files_.path(),
                         outcome.error().message);
    return;
  }
  if (plan.generation != segments_.generation()) return;
  for (const auto& segment : segments_) {
    if (segment->dirty && segment->next_offset() <= plan.end && plan.cuts == cuts_) segment->dirty = false;
  }
  files_.synced(plan);
  durable_end_ = std::max(durable_end_, plan.end);
  note_durable_bytes(plan);
  cuts_synced_ = std::max(cuts_synced_, plan.cuts);
  // Advances only with a plan that included the leader epochs, or had none to write: see plan_sync().
  recovery_point_ = std::max(recovery_point_, plan.recovery_point);
  if (plan.recovery_point != kNoOffset) epochs_.synced(plan.epochs_version);
}

void LogSync::journaled(const SyncPlan& plan) {
  if (files_.closed() || files_.failed() || plan.generation != segments_.generation()) return;
  durable_end_ = std::max(durable_end_, plan.end);
  note_durable_bytes(plan);
}

void LogSync::note_durable_bytes(const SyncPlan& plan) {
  if (plan.records.segment == segments_.active().base_offset())
    durable_bytes_ = std::max(durable_bytes_, plan.records.to);
}

Status LogSync::flush() {
  TRY(files_.usable());
  for (const auto& segment : segments_) TRY(segment->replace_index_files());
  TRY_ASSIGN(const SyncPlan plan, plan_sync(SyncScope::everything));
  Status outcome = plan.run(files_.disk());
  synced(plan, outcome);
  return outcome;
}

void LogSync::opened_clean() {
  recovery_point_ = durable_end_ = segments_.log_end_offset();
  durable_bytes_ = segments_.active().size_bytes();
  for (const auto& segment : segments_) segment->dirty = false;
}

void LogSync::opened_unclean(Offset recorded_recovery_point, Offset recorded_end) {
  recovery_point_ = std::min(segments_.log_end_offset(), recorded_recovery_point);
  durable_end_ = std::min(segments_.log_end_offset(), std::max(recorded_recovery_point, recorded_end));
  ++cuts_;  // the segment files are synced before the journal is used
  // If a damaged commit file has lost a truncation, the higher offset may be that of records which have been replaced since.
  const Offset synced = std::min(recorded_recovery_point, recorded_end);
  // Also a segment that ends exactly there: it may have been truncated to that end.
  for (const auto& segment : segments_) segment->dirty = segment->next_offset() >= synced;
}

void LogSync::truncated(Offset end) {
  durable_end_ = std::min(durable_end_, end);
  recovery_point_ = std::min(recovery_point_, end);
  durable_bytes_ = 0;
}

void LogSync::restarted(Offset offset) {
  // Unsynced files that belonged to the segments are gone. partition.metadata is still there.
  std::erase_if(files_.unsynced(),
                [](const auto& file) { return !file->path().ends_with(kPartitionMetadataName); });
  durable_end_ = recovery_point_ = offset;
  segments_.active().dirty = true;
}

}  // namespace millrace::log
