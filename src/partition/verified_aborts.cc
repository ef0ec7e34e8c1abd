#include "partition/verified_aborts.h"

#include <algorithm>

namespace millrace::partition {
namespace {

constexpr size_t kAbortsKept = 10'000;  // before a scan is added

}  // namespace

void VerifiedAborts::reset(Offset indexed_from) {
  *this = {};
  indexed_from_ = indexed_from;
}

void VerifiedAborts::add(const log::TxnScan& scan) {
  if (by_marker_.size() > kAbortsKept) reset(indexed_from_);
  scanned_.add(scan.begin(), scan.decided_end());
  for (const log::AbortedTxn& txn : scan.aborted()) {
    // A scan that begins within a transaction does not see its first record.
    log::AbortedTxn& kept = by_marker_.try_emplace(txn.last_offset, txn).first->second;
    kept.first_offset = std::min(kept.first_offset, txn.first_offset);
    longest_ = std::max(longest_, txn.last_offset - txn.first_offset);
  }
}

std::vector<log::AbortedTxn> VerifiedAborts::between(Offset from, Offset to) const {
  std::vector<log::AbortedTxn> out;
  for (auto it = by_marker_.lower_bound(from); it != by_marker_.end() && it->first - longest_ < to; ++it) {
    if (it->second.first_offset < to) out.push_back(it->second);
  }
  return out;
}

}  // namespace millrace::partition
