// Decides which transactional batches and markers the leader of a partition may append (KIP-890).
//
// A batch may open a transaction in the partition only if the coordinator has confirmed that the transaction
// includes the partition. Otherwise no marker would ever end it. The transaction may end while the
// confirmation is on its way, so a verification has two steps, and a marker between them cancels it.
//
// This state is in memory only. Without it, batches are verified again. Owned by the log; no threads.
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "base/ids.h"
#include "base/result.h"
#include "record/control_batch.h"

namespace millrace::log {

struct BatchHeader;
struct ProducerEntry;

/// A marker to append, and the conditions for appending it.
struct TxnMarker {
  record::EndTransactionMarker content;
  /// The marker's producer epoch is higher than that of the transaction's batches (KIP-890, KIP-1228).
  bool raises_epoch = false;
  /// Any other marker looks the same for consecutive transactions. These two fields keep a delayed copy from
  /// ending the next transaction: the coordinator's monotonic time when it sent the marker (-1: not checked),
  /// and the partition's leader epoch at that time (kNoLeaderEpoch: not checked).
  int64_t sent_ms = -1;
  LeaderEpoch leader_epoch = kNoLeaderEpoch;
  /// For an abort by an operator: the producer's open transaction must have this first and last record.
  Offset first_offset = kNoOffset;
  Offset last_offset = kNoOffset;
};

/// A verification in progress. The leader epoch and the log end offset at its beginning identify it.
struct Verification {
  ProducerId producer;
  ProducerEpoch epoch;
  LeaderEpoch leader_epoch;
  Offset log_end;
  bool operator==(const Verification&) const = default;
};

/// In all functions `known` is the producer's state in the partition, or null if it has none.
class TxnGuard {
 public:
  /// Call it before the coordinator is asked. Returns the verification to confirm, which may have begun
  /// earlier; nullopt if none is needed, because the transaction is open here or the epoch is outdated.
  std::optional<Verification> begin(const Verification& wanted, const ProducerEntry* known);
  /// Call it when the coordinator has confirmed. `added`: the producer uses version 2 of the protocol.
  void confirm(const Verification& verification, bool added);

  /// Checks a transactional batch that has passed ProducerState::judge(). Errors: concurrent_transactions
  /// (not verified; it may be sent again), out_of_order_sequence_number.
  Status check_batch(const BatchHeader& batch, const ProducerEntry* known) const;
  /// Errors: transaction_coordinator_fenced, invalid_producer_epoch (the transaction has ended before),
  /// not_leader_or_follower (another leader epoch), invalid_txn_state (the offsets do not match).
  Status check_marker(const TxnMarker& marker, LeaderEpoch leader_epoch, const ProducerEntry* known) const;
  /// Call it when a marker was appended.
  void on_marker(const TxnMarker& marker);

 private:
  static constexpr size_t kProducersMax = 10'000;

  struct Entry {
    std::optional<Verification> verification;
    bool confirmed = false;
    bool added = false;
    int32_t marker_coordinator_epoch = -1;  // of the last marker that did not raise the epoch
    int64_t marker_sent_ms = -1;
  };
  const Entry* find(ProducerId producer) const;
  Entry& entry_of(ProducerId producer);

  std::unique_ptr<std::map<ProducerId, Entry>> entries_;  // null until a transaction uses the partition
};

}  // namespace millrace::log
