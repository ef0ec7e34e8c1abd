#include "log/producers/txn_scan.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "log/log.h"
#include "record/batch_iterator.h"
#include "record/control_batch.h"

namespace millrace::log {

namespace {

constexpr size_t kTxnScanBytes = 256 * 1024;  // of one read

}  // namespace

void TxnScan::add(const record::BatchView& batch) {
  end_ = batch.next_offset();
  // A seal commits what is still open, as in a branch that ends before the transaction's marker.
  if (BatchHeader::of(batch).is_seal()) {
    for (const auto& [producer, first] : std::exchange(open_, {}))
      last_commits_[producer] = batch.last_offset();
  }
  if (!batch.is_transactional() || batch.record_count() == 0) return;
  const ProducerId producer = batch.producer_id();
  if (!batch.is_control()) {
    open_.try_emplace(producer, batch.base_offset());
    return;
  }
  const Result<record::EndTransactionMarker> marker = record::read_marker(batch);
  if (!marker) return;  // another kind of control batch
  const auto ended = open_.extract(producer);
  Offset& last_commit = last_commits_.try_emplace(producer, kNoOffset).first->second;
  if (!marker->commit) {
    commits_before_[batch.last_offset()] = last_commit;
    if (ended) aborted_.push_back({producer, ended.mapped(), batch.last_offset()});
  } else if (ended) {
    last_commit = batch.last_offset();
  }
}

Status TxnScan::read_to_markers(Log& log) {
  for (const Offset wanted = end_; decided_end() < wanted;) {
    TRY_ASSIGN(const ReadResult read, log.reader().read(end_, kTxnScanBytes, log.log_end_offset(), true));
    if (read.empty()) break;
    TRY_ASSIGN(const Bytes bytes, read_bytes(read));
    for (record::BatchIterator batches(bytes); batches.position() < bytes.size();) {
      const auto batch = batches.next();
      const bool sound = batch && *batch && (*batch)->crc_matches();
      if (!sound && decided_end() >= wanted) return {};
      // The checksum does not cover the offset, and the wrong one may be that of the batch before.
      if (!sound || (*batch)->base_offset() < end_ || (*batch)->next_offset() > read.next_offset) {
        return Error(ErrorCode::corrupt, fmt::format("{}: the batch at offset {} is damaged",
                                                     read.regions.front().file->path(), end_.v));
      }
      add(**batch);
    }
  }
  return {};
}

Offset TxnScan::decided_end() const {
  Offset end = end_;
  for (const auto& [producer, first] : open_) end = std::min(end, first);
  return end;
}

std::optional<Offset> TxnScan::contradiction(const std::vector<AbortedTxn>& listed) const {
  const Offset to = decided_end();
  std::map<Offset, const AbortedTxn*> by_marker;
  for (const AbortedTxn& entry : listed) {
    by_marker[entry.last_offset] = &entry;
    // An entry must end at an abort marker, and must not reach back into a committed transaction.
    if (entry.last_offset < end_) {
      const auto commit = commits_before_.find(entry.last_offset);
      if (commit == commits_before_.end() || commit->second >= entry.first_offset) return entry.last_offset;
    } else if (const auto commit = last_commits_.find(entry.producer_id);
               commit != last_commits_.end() && commit->second >= entry.first_offset) {
      return entry.last_offset;
    }
  }
  for (const AbortedTxn& txn : aborted_) {
    if (txn.first_offset >= to) continue;
    const auto entry = by_marker.find(txn.last_offset);
    if (entry == by_marker.end() || entry->second->producer_id != txn.producer_id ||
        entry->second->first_offset > txn.first_offset)
      return txn.last_offset;
  }
  return std::nullopt;
}

}  // namespace millrace::log
