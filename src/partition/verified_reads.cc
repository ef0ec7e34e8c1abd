#include "partition/verified_reads.h"

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "partition/local_replica.h"
#include "partition/log_rest.h"
#include "partition/partition_scrub.h"
#include "record/batch_iterator.h"

namespace millrace::partition {
namespace {

constexpr size_t kDamagesMax = 1'000;  // damaged places that are remembered

Offset visible_end(Isolation isolation, const Offsets& offsets) {
  if (isolation == Isolation::replica) return offsets.log_end;
  if (isolation != Isolation::read_committed) return offsets.high_watermark;
  return offsets.last_stable;
}

// A reader of records that had left the page cache would push newer ones out of it. So each chunk that it finishes is dropped
// again. The system has read ahead of the reader, and only a byte far beyond shows whether the records came from the disk.
constexpr uint64_t kDroppedChunkBytes = 4u << 20;  // a multiple of the largest pages
constexpr uint64_t kBeyondReadAheadBytes = 32u << 20;

uint64_t chunk_start(uint64_t position) {
  return position - position % kDroppedChunkBytes;
}

bool finishes_evicted_chunk(log::Log& log, const log::ReadResult& read) {
  const io::FileRegion& region = read.regions.front();
  const uint64_t end = region.position + region.length;
  const log::SegmentList& segments = log.segment_list();
  if (chunk_start(end) == chunk_start(region.position) ||
      end + kBeyondReadAheadBytes >= segments[segments.index_of(read.base_offset)].size_bytes())
    return false;
  uint8_t byte = 0;
  const auto probe = region.file->read_at_cached(end + kBeyondReadAheadBytes, MutableByteView(&byte, 1));
  return probe.ok() && !probe->has_value();
}

// A replica also needs the batches without records: they carry the last sequence numbers of producers.
Result<log::ReadResult> read_for(Isolation isolation, log::Log& log, Offset from, size_t bytes_max,
                                 Offset bound, bool at_least_one, log::ReadMode mode) {
  return isolation == Isolation::replica
             ? log.reader().read(from, bytes_max, bound, at_least_one, mode)
             : log.reader().read_records(from, bytes_max, bound, at_least_one, mode);
}

struct EpochEdge {
  Offset offset;
  LeaderEpoch epoch;
};

/// The first and the last batch of each run of equal leader epochs. Batches without records may span epochs, and are left out.
std::vector<EpochEdge> epoch_edges(ByteView bytes) {
  std::vector<EpochEdge> edges;
  record::BatchIterator batches(bytes);
  for (auto batch = batches.next(); batch && *batch; batch = batches.next()) {
    const EpochEdge edge{(*batch)->base_offset(), (*batch)->leader_epoch()};
    if ((*batch)->record_count() == 0 || edge.epoch == kNoLeaderEpoch) continue;
    if (edges.empty() || edges.back().epoch != edge.epoch) edges.insert(edges.end(), 2, edge);
    edges.back() = edge;
  }
  return edges;
}

}  // namespace

// Reads records below the visible end. The result is empty if there are none.
Result<log::ReadResult> VerifiedReads::read_locked(Offset from, size_t bytes_max, bool at_least_one,
                                                   Isolation isolation, EpochCheck check, log::ReadMode mode,
                                                   Offsets& offsets) {
  if (const ErrorCode code = local_.serving_locked(check); code != ErrorCode::none) return code;
  if (isolation != Isolation::replica && local_.in_doubt_locked(local_.env().clock->now().mono_ms))
    return ErrorCode::not_leader_or_follower;
  offsets = local_.offsets_locked();
  if (isolation == Isolation::replica) offsets.log_start = offsets.local_start;
  if (from > offsets.log_end) {
    // A follower may lack records that the leader has already shown to the consumer. So may a leader that was
    // replaced by another one, and a mirror. An unanswered ISR proposal may have completed a reassignment to other brokers.
    const bool may_be_behind =
        !local_.leader() || local_.leader()->proposal_pending() ||
        (log_.config()->mirror && isolation != Isolation::replica) ||
        (local_.env().lease && local_.env().lease->session_over(local_.env().clock->now().mono_ms));
    return Error(may_be_behind ? ErrorCode::offset_not_available : ErrorCode::offset_out_of_range, "");
  }
  // A follower learns the local start from its leader, perhaps before its metadata show the upload.
  if (from < offsets.local_start && isolation != Isolation::replica && log_.config()->tiering &&
      !local_.leader())
    return ErrorCode::not_leader_or_follower;
  if (from < offsets.log_start) return Error(ErrorCode::offset_out_of_range, "");
  if (from < offsets.local_start) return ErrorCode::offset_moved_to_tiered_storage;
  const Offset bound = visible_end(isolation, offsets);
  if (from >= bound || bytes_max == 0) return log::ReadResult{};
  if (!log_) {
    log::ReadResult at_rest;
    at_rest.would_block = true;
    return at_rest;
  }
  log_.mark_used();
  if (isolation == Isolation::replica) {
    offsets.horizon = log_->compactor().horizon().limited_to(offsets.log_end);
    offsets.removals = log_.cuts();
  }
  Result<log::ReadResult> read = read_for(isolation, *log_, from, bytes_max, bound, at_least_one, mode);
  if (!read.ok() && read.code() == ErrorCode::corrupt) return damaged_locked(from, read.error().message);
  return read;
}

bool VerifiedReads::may_send_locked(const log::ReadResult& read) {
  return log_.verified().check_cached(*log_, read) && log_.verified().covers(read);
}

bool VerifiedReads::trusts_txn_index_locked(Offset from) const {
  return from >= log_.aborts().indexed_from();
}

bool VerifiedReads::knows_aborted_locked(const log::ReadResult& read) const {
  return trusts_txn_index_locked(read.base_offset)
             ? log_->reader().knows_aborted_transactions(read.base_offset, read.next_offset)
             : log_.aborts().covers(read.base_offset, read.next_offset);
}

Result<std::vector<log::AbortedTxn>> VerifiedReads::aborted_locked(const log::ReadResult& read) {
  if (trusts_txn_index_locked(read.base_offset))
    return log_->reader().aborted_transactions(read.base_offset, read.next_offset);
  return log_.aborts().between(read.base_offset, read.next_offset);
}

// `scan` has the batches of a fetch, which were read from `copy` when PartitionLog::cuts() was `cuts`. Returns
// their aborted transactions. If the indexes list others, they are rebuilt.
Result<std::vector<log::AbortedTxn>> VerifiedReads::finish_scan(log::TxnScan& scan, log::Log& copy,
                                                                uint64_t cuts) {
  const Offset end = scan.end();
  const Status read = scan.read_to_markers(copy);
  const bool reads_more =
      scan.end() > end || !read.ok() ||
      (scan.has_markers() && !copy.reader().knows_aborted_transactions(scan.begin(), scan.decided_end()));
  std::optional<Offset> wrong;
  if (read.ok() && scan.has_markers()) {
    const auto listed = copy.reader().aborted_transactions(scan.begin(), scan.decided_end());
    if (listed.ok()) wrong = scan.contradiction(*listed);
  }
  {
    const std::lock_guard lock(local_.mutex());
    if (!log_ || log_->version() != copy.version()) return ErrorCode::not_leader_or_follower;
    if (reads_more) log_.take_over(copy);
    if (!read.ok()) return damaged_locked(scan.end(), read.error().message);
    if (log_.cuts() == cuts) log_.aborts().add(scan);
  }
  if (wrong) {
    const Status rebuilt = PartitionScrub(local_, log_, rest_)
                               .rebuild_txn_indexes(scan.begin(), std::max(*wrong, scan.end() - 1));
    local_.env().trace.warn("{}: the transaction index is wrong about offset {}; {}", log_.name().text(),
                            wrong->v, rebuilt.ok() ? "it was rebuilt" : rebuilt.error().message);
  }
  std::vector<log::AbortedTxn> aborted = scan.aborted();
  std::erase_if(aborted, [&](const log::AbortedTxn& txn) { return txn.first_offset >= end; });
  return aborted;
}

// Each damaged place is logged once; the partition continues to serve its healthy records. The damage may lie
// behind the offset `at`. If that offset is deleted first, the next read or scrub finds the damage again.
Error VerifiedReads::damaged_locked(Offset at, const std::string& what) {
  log_.mark_damaged_below(at + 1);
  if (damages_.size() < kDamagesMax && damages_.insert(what).second) {
    if (log_.home().sync.damages != nullptr) log_.home().sync.damages->add();
    local_.env().trace.error("{}: damaged: {}; fetches of it return KAFKA_STORAGE_ERROR", log_.name().text(),
                             what);
  }
  return Error(ErrorCode::kafka_storage_error, what);
}

Result<Fetched> VerifiedReads::fetch(Offset from, size_t bytes_max, bool at_least_one, Isolation isolation,
                                     EpochCheck check, Offsets& offsets) {
  const std::lock_guard lock(local_.mutex());
  TRY_ASSIGN(log::ReadResult read, read_locked(from, bytes_max, at_least_one, isolation, check,
                                               log::ReadMode::cached_only, offsets));
  Fetched out;
  out.offsets = offsets;
  if (read.would_block) log_.forget_verified();
  const bool lacks_aborted =
      isolation == Isolation::read_committed && !read.empty() && !knows_aborted_locked(read);
  out.cold = read.would_block || lacks_aborted || (!read.empty() && !may_send_locked(read));
  if (out.cold) return out;
  out.bytes = read.bytes;
  const Offset visible = visible_end(isolation, offsets);
  // An empty result means that the next batch is larger than `bytes_max`, or, with `at_least_one`, that there
  // is no batch.
  out.more = read.empty() ? !at_least_one && from < visible : read.next_offset < visible;
  out.closed_segment = out.more && !read.empty() && read.base_offset < log_->active_segment().base_offset;
  if (isolation == Isolation::read_committed && !read.empty()) {
    TRY_ASSIGN(out.aborted, aborted_locked(read));
  }
  for (io::FileRegion& r : read.regions)
    out.regions.push_back(std::make_shared<const io::FileRegion>(std::move(r)));
  return out;
}

Result<Fetched> VerifiedReads::fetch_cold(Offset from, size_t bytes_max, bool at_least_one,
                                          Isolation isolation, EpochCheck check, Offsets& offsets) {
  if (rest_.must_wake_to_read(from)) TRY(rest_.open());
  const bool committed = isolation == Isolation::read_committed;
  log::ReadResult read;
  std::vector<log::AbortedTxn> aborted;
  std::unique_ptr<log::Log> copy;  // if index data was not in the page cache
  log::Log::Version version;
  Offset bound;
  uint64_t cuts = 0;
  bool scans = false;  // the aborted transactions have to be found in the batches
  {
    const std::lock_guard lock(local_.mutex());
    TRY_ASSIGN(read, read_locked(from, bytes_max, at_least_one, isolation, check, log::ReadMode::cached_only,
                                 offsets));
    // The log was closed (at rest) or taken out at this moment: the client tries again.
    if (!log_ && read.would_block) return ErrorCode::not_leader_or_follower;
    if (log_) version = log_->version();
    if (read.would_block) {
      log_.forget_verified();
    } else if (!read.empty()) {
      (void)log_.verified().check_cached(*log_, read);  // it is read in either case
    }
    if (read.would_block || (committed && !read.empty() && !knows_aborted_locked(read))) {
      copy = log_->copy();
      cuts = log_.cuts();
      scans = committed && !trusts_txn_index_locked(from);
      bound = visible_end(isolation, offsets);
    } else if (committed && !read.empty()) {
      TRY_ASSIGN(aborted, aborted_locked(read));
    }
  }
  if (copy && (read.would_block || !scans)) {
    Status found = [&]() -> Status {
      TRY_ASSIGN(read,
                 read_for(isolation, *copy, from, bytes_max, bound, at_least_one, log::ReadMode::may_block));
      if (!committed || read.empty() || scans) return {};
      TRY_ASSIGN(aborted, copy->reader().aborted_transactions(read.base_offset, read.next_offset));
      return {};
    }();
    const std::lock_guard lock(local_.mutex());
    if (!log_ || log_->version() != version) return ErrorCode::not_leader_or_follower;
    log_.take_over(*copy);
    if (found.code() == ErrorCode::corrupt || (!found.ok() && log_.unreadable()))
      return damaged_locked(from, found.error().message);
    TRY(found);
    if (scans && !read.empty() && log_.cuts() == cuts && knows_aborted_locked(read)) {
      TRY_ASSIGN(aborted, aborted_locked(read));
      scans = false;
    }
  }
  Fetched out;
  out.offsets = offsets;
  if (read.empty()) return out;
  const bool from_copy = std::ranges::any_of(
      read.regions, [](const io::FileRegion& r) { return log::is_buffered(*r.file, r.position, r.length); });
  Result<Bytes> bytes = log::read_bytes(read);
  const io::FileRegion& region = read.regions.front();
  log::TxnScan scan(read.base_offset);
  size_t healthy = 0;
  std::string damage;
  Offset expected = read.base_offset;
  std::optional<std::pair<size_t, Offset>>
      before_gap;  // `healthy` and `expected`, if the last batch follows a gap
  if (bytes.ok()) {
    record::BatchIterator batches(*bytes);
    while (damage.empty()) {
      const auto next = batches.next();
      if (next.ok() && !*next) break;
      if (!next.ok()) {
        damage = next.error().message;
      } else if (!(*next)->crc_matches()) {
        damage = "checksum does not match";
      } else if ((*next)->base_offset() < expected || (*next)->next_offset() > read.next_offset ||
                 (healthy == 0 && (*next)->base_offset() != expected)) {
        damage = "offset out of order";  // the checksum does not cover the offset
        // The wrong offset may be that of the batch before, which then only seems to follow a gap.
        if (before_gap) std::tie(healthy, expected) = *before_gap;
      } else {
        before_gap = (*next)->base_offset() > (healthy == 0 ? from : expected)
                         ? std::optional(std::pair(healthy, expected))
                         : std::nullopt;
        healthy = batches.position();
        expected = (*next)->next_offset();
        if (scans) scan.add(**next);
      }
    }
    if (damage.empty() && batches.torn_bytes() != 0) damage = "batch is incomplete";
  } else {
    damage = bytes.error().message;
  }
  const std::vector<EpochEdge> edges =
      bytes.ok() ? epoch_edges(ByteView(*bytes).first(healthy)) : std::vector<EpochEdge>();
  bool drops = false;
  {
    const std::lock_guard lock(local_.mutex());
    // The log was truncated during the read: the data may no longer belong to it, and an error is no sign of
    // damage.
    if (!log_ || log_->version() != version) return ErrorCode::not_leader_or_follower;
    // No checksum covers the leader epoch. A consumer can use the records all the same, but a follower would reject them forever.
    const auto wrong = std::ranges::find_if(edges, [this](const EpochEdge& edge) {
      const LeaderEpoch known = log_->epochs().epoch_of(edge.offset);
      return known != kNoLeaderEpoch && known != edge.epoch;
    });
    if (wrong != edges.end() && isolation == Isolation::replica)
      return damaged_locked(wrong->offset, region.file->path() + ": wrong leader epoch at offset " +
                                               std::to_string(wrong->offset.v));
    if (healthy > 0 && !from_copy && wrong == edges.end()) log_.verified().add(read.base_offset, expected);
    drops = finishes_evicted_chunk(*log_, read);
    if (drops) log_.forget_verified();  // the probe loads a page from the disk
    if (!damage.empty()) {
      const Error error =
          damaged_locked(std::max(from, expected), region.file->path() + ": " + damage + " at position " +
                                                       std::to_string(region.position + healthy));
      if (healthy == 0 || (scans && scan.end() != expected)) return error;
    }
  }
  if (drops) {
    const uint64_t begin = chunk_start(region.position);
    region.file->forget_cached(begin, chunk_start(region.position + region.length) - begin);
  }
  if (scans) {
    TRY_ASSIGN(aborted, finish_scan(scan, *copy, cuts));
  }
  out.aborted = std::move(aborted);
  out.verified = std::move(*bytes);
  out.verified.resize(healthy);
  out.bytes = healthy;
  return out;
}

}  // namespace millrace::partition
