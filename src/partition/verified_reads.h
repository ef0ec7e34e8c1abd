// Reads the records of one partition for fetches. Records that come from the disk are returned only after
// their checksums were verified; verified_ranges.h remembers which ones need no second check. Thread-safe;
// local_replica.h describes the locks.
#pragma once

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "log/log.h"
#include "log/producers/txn_scan.h"
#include "partition/offsets.h"

namespace millrace::partition {

class LocalReplica;
class LogRest;
class PartitionLog;

struct Fetched {
  Offsets offsets;
  std::vector<std::shared_ptr<const io::FileRegion>> regions;  // whole batches
  std::vector<log::AbortedTxn> aborted;  // read_committed: transactions whose records must not be seen
  size_t bytes = 0;
  /// More records follow that this reader may read. `closed_segment` is set if, in addition, the returned
  /// records are in a closed segment.
  bool more = false;
  bool closed_segment = false;
  /// fetch_cold() returns the batches here instead of in `regions`. Their checksums are verified.
  Bytes verified;
  /// Some of the data is not in the page cache. Nothing was read: call fetch_cold() where blocking is
  /// allowed.
  bool cold = false;
};

class VerifiedReads {
 public:
  VerifiedReads(LocalReplica& local, PartitionLog& log, LogRest& rest)
      : local_(local), log_(log), rest_(rest) {}

  /// See Partition::fetch() and Partition::fetch_cold().
  Result<Fetched> fetch(Offset from, size_t bytes_max, bool at_least_one, Isolation isolation,
                        EpochCheck check, Offsets& offsets);
  Result<Fetched> fetch_cold(Offset from, size_t bytes_max, bool at_least_one, Isolation isolation,
                             EpochCheck check, Offsets& offsets);
  /// The number of damaged places that reads have found.
  size_t damages_locked() const { return damages_.size(); }

 private:
  Result<log::ReadResult> read_locked(Offset from, size_t bytes_max, bool at_least_one, Isolation isolation,
                                      EpochCheck check, log::ReadMode mode, Offsets& offsets);
  bool may_send_locked(const log::ReadResult& read);
  bool trusts_txn_index_locked(Offset from) const;
  bool knows_aborted_locked(const log::ReadResult& read) const;
  Result<std::vector<log::AbortedTxn>> aborted_locked(const log::ReadResult& read);
  Result<std::vector<log::AbortedTxn>> finish_scan(log::TxnScan& scan, log::Log& copy, uint64_t cuts);
  Error damaged_locked(Offset at, const std::string& what);

  LocalReplica& local_;
  PartitionLog& log_;
  LogRest& rest_;
  std::set<std::string> damages_;  // damage that was already logged; at most kDamagesMax
};

}  // namespace millrace::partition
