// A slot is one partition of the storage simulation, with its model, its producers and its simulated leader.
#pragma once

#include <deque>
#include <memory>
#include <string>
#include <vector>
#include "broker/storage/partition_host.h"
#include "sim/storage/partition_model.h"

namespace millrace::sim {

/// A client's batch, kept for retries.
struct Sent {
  ModelBatch batch;
  bool all = false;  // acks=all
};

struct Producer {
  int64_t id = -1;
  int16_t epoch = 0;
  int32_t next_sequence = 0;
  bool transactional = false;
  bool in_transaction = false;
  std::deque<Sent> window;
};

/// The log of the leader that a slot follows: the slot's own log up to `parts_at`, then the leader's own
/// batches.
struct LeaderLog {
  int64_t parts_at = 0;
  std::vector<ModelBatch> own;
  int64_t log_start = 0;
  int64_t high_watermark = 0;
  int64_t end() const { return own.empty() ? parts_at : own.back().last + 1; }
};

/// What damage to files without records may cost a partition. StorageFaults sets it before it does the damage.
/// Damage to records is in PartitionModel::damaged.
struct Allowance {
  bool refusal = false;         // the log may refuse to open
  bool other_start = false;     // a start may find another log start
  bool forgotten_end = false;   // damaged records may be taken for a torn tail
  bool unrecorded_end = false;  // the next start may lose records above the recorded durable end
  bool times = false;           // lookups by time may miss records
  bool epochs = false;          // leader epochs may begin at other offsets
};

struct Slot {
  std::string topic;
  int32_t number = 0;
  Uuid id;
  int32_t leader_epoch = 0;
  uint64_t incarnation = 0;  // changes when the topic is recreated; older waits for commits are ignored
  std::shared_ptr<const partition::PartitionConfig> config;
  broker::PartitionRef ref;  // null: offline
  std::string path;
  Uuid moved_from;  // the data directory that had it, if it was moved by hand and not opened since
  PartitionModel model;
  Allowance allowed;
  std::vector<Producer> producers;
  bool failed = false;      // its data directory has failed
  bool cut_unseen = false;  // power was cut, and the partition has not been opened since
  // The log was recovered on a full disk, so half-written index files may remain. The log rebuilds them when
  // needed.
  bool torn_indexes = false;
  int64_t synced_since_us = 0;  // the log's first sync, or its last recovery if that is later
  // The last process that had the log open ended before the commit file had to have that sync.
  bool first_sync_may_be_unrecorded = false;
  int64_t high_watermark = 0;
  bool follows = false;
  bool told_leader = false;           // follow() was called since the start
  int64_t committed = 0;              // the greatest high watermark seen
  int64_t cutting_to = INT64_MAX;     // target offset of a truncation that is in progress
  int64_t nameless_from = INT64_MAX;  // records from this offset on were written to a removed file
  bool restarting = false;            // a power cut hit a follower that was starting again with an empty log
  LeaderLog leader;
  std::unique_ptr<log::Compaction> compaction;

  std::string name() const { return topic + "-" + std::to_string(number); }
};

}  // namespace millrace::sim
