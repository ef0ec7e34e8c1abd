#include "log/compaction/log_compactor.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "log/log_appender.h"
#include "log/log_directory.h"
#include "log/log_sync.h"
#include "log/producers/producer_history.h"
#include "log/segment/file_names.h"
#include "log/segment/segment_list.h"

namespace millrace::log {

namespace {

constexpr std::array kIndexKinds{FileKind::offset_index, FileKind::time_index, FileKind::txn_index};

int64_t ms_before(int64_t wall_ms, int64_t lag_ms) {
  return wall_ms < INT64_MIN + lag_ms ? INT64_MIN : wall_ms - lag_ms;
}

}  // namespace

void LogCompactor::copy_from(const LogCompactor& other) {
  cleaned_end_ = other.cleaned_end_;
  swap_base_ = other.swap_base_;
}

void LogCompactor::set_cleaned_end(Offset end) {
  cleaned_end_ = std::clamp(end, segments_.front().base_offset(), segments_.active().base_offset());
}

void LogCompactor::truncated() {
  cleaned_end_ = std::min(cleaned_end_, segments_.active().base_offset());
}

// The end of the closed segments that cannot change any more: replicated, all transactions decided, old
// enough, and on disk with their indexes, so that the leader epochs of removed batches are known after a
// crash too.
Result<Offset> LogCompactor::cleanable_end(Now now, Offset high_watermark) {
  const Offset settled =
      std::min({sync_.recovery_point(), high_watermark, producers_.last_stable_offset(high_watermark)});
  Offset end = std::max(cleaned_end_, segments_.front().base_offset());
  for (size_t i = segments_.index_of(end); i + 1 < segments_.size(); ++i) {
    Segment& segment = segments_[i];
    if (segment.dirty || segment.next_offset() > settled) break;
    if (config_.min_compaction_lag_ms > 0) {
      TRY_ASSIGN(const int64_t newest,
                 segment.max_timestamp(segments_.scratch(), config_.index_interval_bytes));
      if (segment.indexes_loaded()) segments_.note_index_use(segment);
      if (newest > ms_before(now.wall_ms, config_.min_compaction_lag_ms)) break;
    }
    end = segment.next_offset();
  }
  return end;
}

Status LogCompactor::roll_overdue(Now now) {
  TRY(files_.usable());
  const int64_t overdue_before = ms_before(now.wall_ms, config_.max_compaction_lag_ms);
  const bool overdue = config_.max_compaction_lag_ms < INT64_MAX && !segments_.active().empty() &&
                       segments_.active().first_append_wall_ms.value_or(now.wall_ms) < overdue_before;
  return overdue ? appender_.roll(now) : Status();
}

Result<CompactionNeed> LogCompactor::compaction_need(Now now, Offset high_watermark) {
  const ScratchGuard guard(segments_.scratch());
  CompactionNeed need;
  const int64_t overdue_before = ms_before(now.wall_ms, config_.max_compaction_lag_ms);
  const bool has_lag = config_.max_compaction_lag_ms < INT64_MAX;
  TRY_ASSIGN(const Offset end, cleanable_end(now, high_watermark));
  bool first_dirty = true;
  for (const auto& segment : segments_) {
    if (segment->base_offset() >= end) {
      need.unsynced = segment.get() != &segments_.active() && segment->next_offset() <= high_watermark &&
                      (segment->dirty || segment->next_offset() > sync_.recovery_point());
      break;
    }
    if (segment->next_offset() <= cleaned_end_) {
      need.clean_bytes += segment->size_bytes();
      continue;
    }
    need.dirty_bytes += segment->size_bytes();
    if (first_dirty && has_lag) {
      TRY_ASSIGN(const std::optional<BatchHeader> header, segment->first_header(segments_.scratch()));
      need.overdue = header && header->max_timestamp >= 0 && header->max_timestamp < overdue_before;
    }
    first_dirty = false;
  }
  return need;
}

Result<CompactionPlan> LogCompactor::plan_compaction(Now now, Offset high_watermark) {
  const ScratchGuard guard(segments_.scratch());
  CompactionPlan plan;
  plan.directory = files_.path();
  plan.config = config_;
  plan.now_wall_ms = now.wall_ms;
  plan.generation = segments_.generation();
  plan.log_start = segments_.log_start_offset();
  plan.first_dirty = std::max(cleaned_end_, segments_.front().base_offset());
  TRY_ASSIGN(const Offset end, cleanable_end(now, high_watermark));
  if (end <= plan.first_dirty) return plan;
  for (const auto& segment : segments_) {
    (segment->base_offset() < end ? plan.sources : plan.later)
        .push_back({segment->base_offset(), segment->next_offset(), segment->size_bytes(), segment->file()});
  }
  (void)add_producers(plan);
  return plan;
}

Status LogCompactor::add_producers(CompactionPlan& plan) const {
  if (files_.closed() || plan.generation != segments_.generation())
    return Error(ErrorCode::cancelled, fmt::format("{}: the log changed during compaction", files_.path()));
  const Offset end = plan.end();
  plan.snapshots = producers_.snapshots();
  producers_.state().for_each([&](const ProducerEntry& p) {
    // The last batch inside the plan: later ones may still be truncated, and then this one is the producer's
    // last.
    for (size_t i = p.batch_count; i-- > 0;) {
      if (p.batches[i].last_offset >= end) continue;
      plan.producers[p.id] = {p.batches[i].last_offset};
      return;
    }
    // All remembered batches lie after the plan. If the producer has older ones in the dirty part, the run
    // finds the last of them while it reads. If not, offset 0 keeps its batches in the clean part.
    // So it is if a marker has begun a new epoch: that marker may lie after the plan, too.
    plan.producers[p.id] = {Offset(0), p.batch_count == 0 ? p.epoch : kNoProducerEpoch};
  });
  return {};
}

// The index of the first source in segments_; nullopt unless all sources are still there with the same files.
std::optional<size_t> LogCompactor::find_sources(const CleanedGroup& group) const {
  const size_t first = segments_.index_of(group.base_offset);
  if (group.sources.empty() || first + group.sources.size() >= segments_.size()) return std::nullopt;
  for (size_t i = 0; i < group.sources.size(); ++i) {
    if (segments_[first + i].file() != group.sources[i]) return std::nullopt;
  }
  return first;
}

Status LogCompactor::begin_swap(const CleanedGroup& group) {
  TRY(files_.usable());
  if (swap_base_ != kNoOffset || group.generation != segments_.generation() || !find_sources(group)) {
    return Error(ErrorCode::cancelled, fmt::format("{}: the log changed during compaction", files_.path()));
  }
  TRY(files_.disk().rename(
      io::join_path(files_.path(), cleaned_name(group.base_offset, FileKind::log)),
      io::join_path(files_.path(), file_name(group.base_offset, FileKind::log)) + std::string(kSwapSuffix)));
  swap_base_ = group.base_offset;
  return {};
}

Status LogCompactor::finish_swap(const CleanedGroup& group, const Status& synced, Now now) {
  TRY(files_.usable());
  if (!synced) {
    files_.set_failed();
    files_.trace().error("{}: sync failed, nothing more is written: {}", files_.path(),
                         synced.error().message);
    return synced;
  }
  if (swap_base_ != group.base_offset) {
    return Error(ErrorCode::cancelled, fmt::format("{}: truncated during compaction", files_.path()));
  }
  const std::optional<size_t> first = find_sources(group);
  ASSERT(first.has_value());  // nothing else removes segments while swap_base_ is set
  swap_base_ = kNoOffset;
  Status replaced = replace_sources(group, *first, now);
  if (!replaced) {
    files_.set_failed();
    files_.trace().error("{}: compacted segment {} could not be swapped in: {}", files_.path(),
                         group.base_offset.v, replaced.error().message);
  }
  return replaced;
}

Status LogCompactor::replace_sources(const CleanedGroup& group, size_t first, Now now) {
  const size_t count = group.sources.size();
  // A crash between these renames loses nothing: the .swap file is already on disk.
  for (size_t i = first; i < first + count; ++i) TRY(segments_.retire(segments_[i], now));
  for (const FileKind kind : kIndexKinds) {
    const Status renamed =
        files_.disk().rename(io::join_path(files_.path(), cleaned_name(group.base_offset, kind)),
                             io::join_path(files_.path(), file_name(group.base_offset, kind)));
    if (!renamed && renamed.code() != ErrorCode::not_found) return renamed;
  }
  const std::string path = io::join_path(files_.path(), file_name(group.base_offset, FileKind::log));
  TRY(files_.disk().rename(path + std::string(kSwapSuffix), path));
  TRY_ASSIGN(std::shared_ptr<io::File> file, files_.disk().open(path, io::OpenMode::write));
  auto segment = std::make_unique<Segment>(files_.disk(), files_.path(), group.base_offset, std::move(file),
                                           group.size_bytes);
  segment->set_closed(group.next_offset);
  segments_.replace(first, count, std::move(segment));
  // Snapshots at the base offsets of removed segments are not needed: the one at the new segment's base
  // covers them.
  producers_.remove_snapshots(group.base_offset + 1, group.next_offset);
  return {};
}

Status LogCompactor::cancel_swap() {
  if (swap_base_ == kNoOffset) return {};
  TRY(files_.disk().remove_if_exists(io::join_path(files_.path(), file_name(swap_base_, FileKind::log)) +
                                     std::string(kSwapSuffix)));
  TRY(files_.disk().sync_directory(files_.path()));
  swap_base_ = kNoOffset;
  return {};
}

}  // namespace millrace::log
