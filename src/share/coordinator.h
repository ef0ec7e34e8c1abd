// The share coordinator (KIP-932) for one partition of __share_group_state: stores the states of
// share-partitions for their leaders. A pure state machine for ledger/machine_runner.h.
//
// The log has Kafka's records: for each share-partition a snapshot, then updates. Compaction would lose
// updates, so the log is pruned instead: from time to time all states are written as snapshots, and
// everything before them is deleted.
//
// Only group coordinators create states, and these count against their limit (GroupShard::extra_weight()).
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/time.h"
#include "share/state_request.h"

namespace millrace::meta {
class Image;
}

namespace millrace::share {

using Token = Strong<struct StateTokenTag, uint64_t>;

/// The coordinator needs nothing about the sender of a request.
struct NoContext {};

struct Output {
  struct Reply {
    Token token;
    StateReply response;
  };
  struct Record {
    Bytes key;
    std::optional<Bytes> value;
  };
  std::vector<Reply> replies;
  std::vector<Record> records;
  bool only_records = true;
  bool replaces_log = false;  // `records` hold the whole state: all earlier records may be deleted
  bool needs_barrier = false;
};

struct CoordinatorLimits {
  int64_t updates_per_snapshot = 500;   // share.coordinator.snapshot.update.records.per.snapshot
  int64_t prune_interval_ms = 300'000;  // share.coordinator.state.topic.prune.interval.ms
};

class Coordinator {
 public:
  /// Call it before any request, and when the metadata change. The states of deleted topics are removed.
  void set_metadata(std::shared_ptr<const meta::Image> image, CoordinatorLimits limits);

  void handle(Token token, const StateRequest& request, NoContext, Now now, Output& out);
  /// Records that cannot be read are ignored.
  void apply(ByteView key, std::optional<ByteView> value, Now now);
  /// The key of a state that cannot exist.
  static Bytes barrier_key();
  void on_loaded(Now now) { pruned_ms_ = now.mono_ms; }
  void tick(Now now, Output& out);
  int64_t next_deadline_mono_ms() const;

 private:
  struct Stored {
    int32_t snapshot_epoch = -1;
    int32_t state_epoch = 0;
    LeaderEpoch leader_epoch = kNoLeaderEpoch;
    int64_t created_ms = 0;
    int64_t updates = 0;  // since the snapshot
    State state;
  };

  ErrorCode change(const StateRequest& request, const Stored* stored, Now now, Output& out) const;
  ErrorCode initialize(const StateRequest& request, const Stored* stored, Now now, Output& out) const;
  ErrorCode update(const StateRequest& request, const Stored& stored, Now now, Output& out) const;
  static Output::Record snapshot(const StateKey& key, const Stored& stored, Now now);

  std::shared_ptr<const meta::Image> image_;
  CoordinatorLimits limits_;
  std::map<StateKey, Stored> states_;
  bool topics_checked_ = false;  // no state belongs to a topic that image_ lacks
  size_t records_ = 0;           // in the log
  int64_t pruned_ms_ = 0;
};

}  // namespace millrace::share
