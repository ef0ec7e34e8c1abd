// The appends of a leader whose topic is a mirror. Thread-safe; never blocks. It has no state; Partition::mirror() creates it.
//
// The batches keep the offsets and leader epochs of the source, which are below the local leader epoch. Followers replicate them as usual.
#pragma once

#include "partition/local_replica.h"

namespace millrace::partition {

class GroupCommit;

class MirrorAppender {
 public:
  MirrorAppender(LocalReplica& local, PartitionLog& log, GroupCommit& commit)
      : local_(local), log_(log), commit_(commit) {}

  /// Appends checked, consecutive batches that begin at `log_end`. The caller needs AppendGate::wake() as for Partition::append(), and
  /// gets its errors; not_leader_or_follower also if the epoch, the log end or the phase of the mirror is another one.
  Status append(ByteView batches, Offset log_end, LeaderEpoch epoch, io::Loop& loop, Now now);
  /// For a failover: aborts the open transactions, and makes all replicas forget the producers, which may have written more to the
  /// source. Returns the number of these transactions. Otherwise like append().
  Result<int32_t> seal(LeaderEpoch epoch, io::Loop& loop, Now now);

 private:
  Status admit_locked(LeaderEpoch epoch, Origin origin) const;
  Status write_locked(ByteView batches, io::Loop& loop, Now now, Notices& notices);

  LocalReplica& local_;
  PartitionLog& log_;
  GroupCommit& commit_;
};

/// The error for a producer. Clients retry it if the topic is about to become writable.
Error refusal_of_mirror(meta::MirrorPhase phase);

}  // namespace millrace::partition
