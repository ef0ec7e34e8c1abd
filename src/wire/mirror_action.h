// The actions of Millrace's Mirror request (proto/kafka/mirror.schema).
//
// `Topics`, `Groups` and `TransactionalIds` are regular expressions. Except in `create`, an empty `Topics` means the whole mirror, including the topics
// that its source gets later. Only `status` and `report` return mirrors, and they take an empty `Name` for all of them.
//
// In a response, `Phase` is a MirrorPhase, or -1 for a topic of the source that cannot be mirrored. A topic lists all its
// partitions in their order; `LeaderEpoch` is -1 if the leader has not reported. `End` is the high watermark, and `SourceEnd` the last
// known one of the source, or -1. `IsSettled` says that the leader has done all that the phase asks of it. `Aborted` counts the
// transactions that a failover has ended. `State` has records of the metadata log (meta::decode_entry()).
#pragma once

#include <cstdint>

namespace millrace {

enum class MirrorAction : int8_t {
  status,
  report,  ///< as `status`, but only what this broker knows
  create,
  alter,  ///< changes the settings of `create`, as far as they are set
  remove,
  pause,
  resume,  ///< takes `AcceptsCompaction`
  promote,
  failover,
  resync,
  reverse,  ///< as `create`, and the local topics that the source's mirror of this name had copied become copies
  describe,    ///< returns in `State` all mirrors and their topics
  try_create,  ///< fails if `create` would, with any name, and changes nothing
  /// Returns in `State` the source's batches of the topic `Topics` from `Offset` on. If that is kEarliest or kLatest, it returns
  /// an `Offset` instead. The error is network_exception if the source cannot be reached.
  read_source,
  adopt_transactions,  ///< only from a broker: gives `Transactions` to their coordinators (txn::Adopt)
  compare_users,       ///< fails with policy_violation if the source has other SCRAM users than this cluster
};

}  // namespace millrace
