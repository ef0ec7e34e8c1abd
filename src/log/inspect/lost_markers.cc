#include "log/inspect/lost_markers.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "log/epoch_cache.h"
#include "log/producers/producer_state.h"
#include "log/segment/file_names.h"
#include "record/control_batch.h"

namespace millrace::log {
namespace {

class MarkerSearch {
 public:
  MarkerSearch(io::Disk& disk, RepairPlan& plan) : disk_(disk), plan_(plan) {
    for (const Loss& loss : plan.losses) {
      if (loss.from >= plan.end) {
        gaps_.push_back({plan.end, Offset(INT64_MAX), plan.end});
        break;
      }
      if (loss.from < loss.to) gaps_.push_back({loss.from, loss.to, loss.from});
    }
  }

  Status run(Offset recovery_point) {
    TRY(read_evidence(recovery_point));
    const std::vector<Offset>& bases = plan_.segments;
    for (size_t i = 0; i < bases.size() && bases[i] < plan_.end; ++i) {
      const Offset limit = i + 1 < bases.size() ? bases[i + 1] : Offset(INT64_MAX);
      TRY(walk_segment(disk_, io::join_path(plan_.directory, file_name(bases[i], FileKind::log)), bases[i],
                       limit, [this](const WalkedBatch& batch) { add(batch); }));
    }
    for (const auto& [producer, runs] : open_) decide(runs, Outcome::open, Offset(INT64_MAX));
    std::ranges::sort(plan_.markers, {}, &RestoredMarker::offset);
    return status_;
  }

 private:
  enum class Outcome : uint8_t { open, committed, aborted };

  struct Gap {
    Offset from;
    Offset to;
    Offset free;           // the offsets before it have restored markers
    LeaderEpoch epoch{0};  // of the batch before the gap
  };

  // Batches of one producer that have neither a marker nor a gap between them belong to one transaction. The
  // first of these batches stands for the whole run.
  using Run = BatchHeader;

  // A file that cannot be used is skipped. If an index is damaged, nothing is known to be committed.
  Status read_evidence(Offset recovery_point) {
    TRY_ASSIGN(const std::vector<io::DirectoryEntry> entries, disk_.list(plan_.directory));
    bool indexes_intact = true;
    for (const io::DirectoryEntry& entry : entries) {
      const std::optional<FileName> name = parse_file_name(entry.name);
      if (!name || name->stage != FileStage::live) continue;
      if (name->kind == FileKind::txn_index) {
        indexes_intact &= read_index(entry.name, name->offset).ok();
      } else if (name->kind == FileKind::snapshot && name->offset > snapshot_at_ &&
                 name->offset <= recovery_point) {
        const Result<Bytes> content = read(entry.name);
        if (content && snapshot_.load_snapshot(*content, 0)) snapshot_at_ = name->offset;
      }
    }
    if (!indexes_intact) snapshot_at_ = Offset(0);
    if (const Result<Bytes> content = read(kEpochCheckpointName)) {
      if (Result<EpochCache> parsed = EpochCache::parse(as_text(*content))) epochs_ = std::move(*parsed);
    }
    return {};
  }

  Result<Bytes> read(std::string_view name) const {
    return disk_.read_file(io::join_path(plan_.directory, name), kSnapshotBytesMax);
  }

  Status read_index(const std::string& name, Offset base) {
    TRY_ASSIGN(const Bytes content, read(name));
    TRY_ASSIGN(const TxnIndex index, TxnIndex::parse(content, base));
    for (const AbortedTxn& txn : index.entries())
      aborted_[txn.producer_id][txn.last_offset] = txn.first_offset;
    return {};
  }

  std::span<Gap> gaps_between(Offset after, Offset before) {
    return {std::ranges::upper_bound(gaps_, after, {}, &Gap::from),
            std::ranges::upper_bound(gaps_, before, {}, &Gap::from)};
  }

  void add(const WalkedBatch& batch) {
    const BatchHeader& header = batch.header;
    if (header.base_offset >= plan_.end) return;
    if (const auto next = gaps_between(header.base_offset, plan_.end); !next.empty())
      next.front().epoch = header.leader_epoch;
    const Result<record::BatchView> view = record::BatchView::parse(batch.bytes);
    if (!view || !header.is_transactional() || view->record_count() == 0) return;
    std::vector<Run>& runs = open_[header.producer_id];
    if (!header.is_control()) {
      if (runs.empty() || !gaps_between(runs.back().base_offset, header.base_offset).empty())
        runs.push_back(header);
    } else if (const auto marker = record::read_marker(*view)) {
      decide(runs, marker->commit ? Outcome::committed : Outcome::aborted, header.base_offset);
      open_.erase(header.producer_id);
    }
  }

  // A run needs a marker of its own only if its outcome differs from that of the run or marker after it.
  void decide(const std::vector<Run>& runs, Outcome next, Offset next_offset) {
    for (auto run = runs.rbegin(); run != runs.rend(); ++run) {
      const std::span<Gap> gaps = gaps_between(run->base_offset, next_offset);
      next_offset = run->base_offset;
      if (gaps.empty()) continue;
      const std::optional<Outcome> outcome = outcome_of(*run, next, gaps.back().to);
      if (!outcome) {
        plan_.undecided.emplace_back(run->producer_id, run->base_offset);
      } else if (*outcome != next) {
        restore(*run, *outcome, gaps);
        next = *outcome;
      }
    }
  }

  // Offsets that no damaged bytes account for may have been in a segment that is gone together with its index.
  bool may_lack_segment(Offset after, Offset before) const {
    Offset damaged_end = kNoOffset;
    for (const Loss& loss : plan_.losses) {
      if (loss.bytes == 0 && loss.from != damaged_end && loss.from > after && loss.from < before) return true;
      damaged_end = loss.to;
    }
    return false;
  }

  std::optional<Outcome> outcome_of(const Run& run, Outcome next, Offset gaps_end) {
    const std::map<Offset, Offset>& aborts = aborted_[run.producer_id];
    const auto abort = aborts.lower_bound(run.base_offset);
    if (abort != aborts.end() && abort->second <= run.base_offset) return Outcome::aborted;
    const bool index_lost = abort == aborts.end() && next == Outcome::aborted;
    if (index_lost || may_lack_segment(run.base_offset, gaps_end) || snapshot_at_ <= run.base_offset)
      return std::nullopt;
    const ProducerEntry* producer = snapshot_.find(run.producer_id);
    if (producer == nullptr || !producer->in_transaction() || producer->txn_first_offset > run.base_offset)
      return Outcome::committed;
    return gaps_end <= snapshot_at_ ? std::optional(next) : std::nullopt;
  }

  void restore(const Run& run, Outcome outcome, std::span<Gap> gaps) {
    const auto gap = std::ranges::find_if(gaps, [](const Gap& g) { return g.free < g.to; });
    if (gap == gaps.end()) {
      status_ = Error(ErrorCode::corrupt, fmt::format("{}: no offset is free for the lost marker of the "
                                                      "transaction at offset {}; use --drop-from-damage",
                                                      plan_.directory, run.base_offset.v));
      return;
    }
    const Offset offset = gap->free;
    ++gap->free;
    const LeaderEpoch epoch =
        offset < plan_.end ? std::max(gap->epoch, epochs_.epoch_of(offset)) : gap->epoch;
    plan_.markers.push_back({offset,
                             epoch,
                             run.max_timestamp,
                             {run.producer_id, run.producer_epoch, outcome == Outcome::committed}});
  }

  io::Disk& disk_;
  RepairPlan& plan_;
  std::vector<Gap> gaps_;  // ascending
  std::map<ProducerId, std::map<Offset, Offset>>
      aborted_;  // the first offset of each transaction, by its marker
  ProducerState snapshot_;
  Offset snapshot_at_{0};
  EpochCache epochs_;
  std::map<ProducerId, std::vector<Run>> open_;  // since the last marker
  Status status_;
};

}  // namespace

Status find_lost_markers(io::Disk& disk, Offset recovery_point, RepairPlan& plan) {
  return MarkerSearch(disk, plan).run(recovery_point);
}

}  // namespace millrace::log
