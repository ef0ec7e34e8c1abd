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
  MarkerSearch(io::Disk& disk, TxnDecisions decisions, RepairPlan& plan)
      : disk_(disk), decisions_(std::move(decisions)), plan_(plan) {}

  Status run(Offset recovery_point, const std::vector<Loss>& damage) {
    TRY(read_evidence(recovery_point));
    for (const Loss& loss : damage) {
      gaps_.push_back({loss.from, loss.to, loss.from, loss.from < loss.to && !is_one_data_batch(loss)});
    }
    const std::vector<Offset>& bases = plan_.segments;
    for (size_t i = 0; i < bases.size(); ++i) {
      const bool last = i + 1 == bases.size();
      TRY(walk_segment(
          disk_, segment_path(bases[i]), bases[i], last ? Offset(INT64_MAX) : bases[i + 1],
          [this](const WalkedBatch& batch) { add(batch); }, last ? plan_.recorded_end : kNoOffset));
    }
    for (const auto& [producer, runs] : open_) decide(runs, Outcome::open, Offset(INT64_MAX));
    std::ranges::sort(plan_.markers, {}, &RestoredMarker::offset);
    std::ranges::sort(plan_.undecided, {}, &UndecidedTxn::offset);
    if (decisions_.empty()) return status_;
    return Error(ErrorCode::invalid_argument,
                 fmt::format("no transaction with an unknown outcome is listed at offset {}",
                             decisions_.begin()->first.v));
  }

 private:
  enum class Outcome : uint8_t { open, committed, aborted, unknown };

  struct Gap {
    Offset from;
    Offset to;
    Offset free;  // the offsets before it have restored markers
    bool may_hide_marker = false;
    LeaderEpoch epoch{0};  // of the batch before the gap
  };

  // Batches of one producer that have neither a marker nor a gap between them belong to one transaction. The
  // first of these batches stands for the whole run.
  using Run = BatchHeader;

  // A file that cannot be used is skipped, and proves nothing.
  Status read_evidence(Offset recovery_point) {
    TRY_ASSIGN(const std::vector<io::DirectoryEntry> entries, disk_.list(plan_.directory));
    for (const io::DirectoryEntry& entry : entries) {
      const std::optional<FileName> name = parse_file_name(entry.name);
      if (!name || name->stage != FileStage::live) continue;
      if (name->kind == FileKind::txn_index) {
        (void)read_index(entry.name, name->offset);
      } else if (name->kind == FileKind::snapshot && name->offset > snapshot_at_ &&
                 name->offset <= recovery_point) {
        const Result<Bytes> content = read(entry.name);
        if (content && snapshot_.load_snapshot(*content, 0)) snapshot_at_ = name->offset;
      }
    }
    if (const Result<Bytes> content = read(kEpochCheckpointName)) {
      if (Result<EpochCache> parsed = EpochCache::parse(as_text(*content))) epochs_ = std::move(*parsed);
    }
    return {};
  }

  Result<Bytes> read(std::string_view name) const {
    return disk_.read_file(io::join_path(plan_.directory, name), kSnapshotBytesMax);
  }

  std::string segment_path(Offset base) const {
    return io::join_path(plan_.directory, file_name(base, FileKind::log));
  }

  // The usual damage: the length and the offsets in the header still match the gap, and the checksum does not.
  bool is_one_data_batch(const Loss& loss) const {
    if (loss.bytes < record::kBatchHeaderSize || loss.bytes == record::build_marker({}, 0).size() ||
        loss.bytes == record::build_control_batch(record::ControlType::seal, {}, 0).size())
      return false;
    const Result<std::shared_ptr<io::File>> file = disk_.open(loss.path, io::OpenMode::read);
    Bytes header(record::kBatchHeaderSize);
    if (!file || !(*file)->read_at(loss.position, header)) return false;
    const Result<BatchHeader> batch = BatchHeader::decode(header);
    return batch && batch->size == loss.bytes && loss.from + batch->last_offset_delta + 1 == loss.to;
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
    if (const auto next = gaps_between(header.base_offset, Offset(INT64_MAX)); !next.empty())
      next.front().epoch = header.leader_epoch;
    if (header.is_seal()) {
      for (const auto& [producer, runs] : std::exchange(open_, {}))
        decide(runs, Outcome::committed, header.base_offset);
    }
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

  // A run needs a marker of its own only if its outcome differs from that of the run or marker that will follow it.
  // The operator's answers prove nothing about other runs, so that they do not change the list of questions.
  void decide(const std::vector<Run>& runs, Outcome proven, Offset next_offset) {
    Outcome without_marker = next_offset < plan_.end ? proven : Outcome::open;
    for (auto run = runs.rbegin(); run != runs.rend(); next_offset = (run++)->base_offset) {
      const std::span<Gap> gaps = gaps_between(run->base_offset, next_offset);
      const bool is_same = continues_after(*run, gaps);
      if (!is_same) proven = is_listed_as_aborted(*run) ? Outcome::aborted : Outcome::unknown;
      if (is_dropped(*run) || (is_same && next_offset < plan_.end)) continue;
      const Outcome outcome = proven == Outcome::unknown ? take_decision(*run) : proven;
      if (outcome != Outcome::unknown && outcome != without_marker) restore(*run, outcome, gaps);
      without_marker = outcome;
    }
  }

  // If the first batch is damaged, the plan's end is the log start, which can be above the damage.
  bool is_dropped(const Run& run) const {
    return run.base_offset >= plan_.end ||
           (plan_.mode == RepairMode::drop_from_damage && run.base_offset >= plan_.losses.front().from);
  }

  // Whether it is certain that the run's marker was in none of `gaps`.
  bool continues_after(const Run& run, std::span<const Gap> gaps) const {
    if (std::ranges::none_of(gaps, &Gap::may_hide_marker)) return true;
    const ProducerEntry* producer = snapshot_.find(run.producer_id);
    return gaps.back().to <= snapshot_at_ && producer != nullptr && producer->in_transaction() &&
           producer->txn_first_offset <= run.base_offset;
  }

  bool is_listed_as_aborted(const Run& run) {
    const std::map<Offset, Offset>& aborts = aborted_[run.producer_id];
    const auto abort = aborts.lower_bound(run.base_offset);
    return abort != aborts.end() && abort->second <= run.base_offset;
  }

  Outcome take_decision(const Run& run) {
    if (const auto decision = decisions_.extract(run.base_offset))
      return decision.mapped() ? Outcome::committed : Outcome::aborted;
    plan_.undecided.push_back({run.producer_id, run.base_offset});
    return Outcome::unknown;
  }

  void restore(const Run& run, Outcome outcome, std::span<Gap> gaps) {
    const auto gap =
        std::ranges::find_if(gaps, [this](const Gap& g) { return g.free < g.to || g.from >= plan_.end; });
    if (gap == gaps.end()) {
      status_ = Error(ErrorCode::corrupt, fmt::format("{}: no offset is free for the lost marker of the "
                                                      "transaction at offset {}; use --drop-from-damage",
                                                      plan_.directory, run.base_offset.v));
      return;
    }
    const Offset offset = gap->free;
    ++gap->free;
    LeaderEpoch epoch = std::ranges::max_element(gaps.begin(), gap + 1, {}, &Gap::epoch)->epoch;
    if (offset < plan_.end) epoch = std::max(epoch, epochs_.epoch_of(offset));
    plan_.markers.push_back({offset,
                             epoch,
                             run.max_timestamp,
                             {run.producer_id, run.producer_epoch, outcome == Outcome::committed}});
  }

  io::Disk& disk_;
  TxnDecisions decisions_;  // those that were not used yet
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

Status find_lost_markers(io::Disk& disk, Offset recovery_point, const std::vector<Loss>& damage,
                         const TxnDecisions& decisions, RepairPlan& plan) {
  return MarkerSearch(disk, decisions, plan).run(recovery_point, damage);
}

}  // namespace millrace::log
