// GroupShard: the coordinator of all groups of one `__consumer_offsets` partition, as a state machine. Its
// owner, the "runner" (ledger/machine_runner.h), runs on the partition's leader. The shard uses no clock,
// network or disk.
//
// handle() and tick() change only in-memory state (active groups) and return the records to append. Only
// apply() changes replicated state (group metadata, offsets), both after an append and while loading. A reply
// identifies its request by a token. Some replies are delayed: a JoinGroup waits for the other members to
// join, and a SyncGroup waits for the group leader's SyncGroup. The runner sends a reply only when all
// records so far are committed.
//
// The shard has the parts that all group protocols share: replicated state (store.h), timers (timers.h),
// offsets (offset_requests.cc, expiry.cc) and the admin requests (admin.cc). Members and rebalances belong to
// the protocols (protocol.h).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/error.h"
#include "base/monitoring/trace.h"
#include "base/time.h"
#include "group/messages.h"
#include "group/output.h"
#include "group/shard_context.h"

namespace millrace::group {

class ClassicProtocol;

class GroupShard {
 public:
  explicit GroupShard(GroupLimits limits, Trace trace = {});
  GroupShard(const GroupShard&) = delete;
  GroupShard& operator=(const GroupShard&) = delete;

  /// Changes the limits from now on.
  void set_limits(const GroupLimits& limits);
  /// Passes new metadata. Call it before loading, and whenever topics, replicas, racks or configurations change.
  /// (Classic groups also work without it; every topic then counts as existing.) Offsets of topics that are not
  /// in the image count as deleted, so the image must not be older than the one against which commits were
  /// checked. `removed` names the topics deleted since the last call; later tick() calls write tombstones for
  /// their offsets.
  void set_cluster(Cluster cluster, const std::vector<std::string>& removed, Now now);

  // Requests. Each token is answered exactly once, in this Output or a later one.
  template <class Request>
  void handle(Token token, const Request& request, const ClientContext& client, Now now, Output& out) {
    if constexpr (ClassicRequest<Request>) {
      handle_classic(token, request, client, now, out);
    } else {
      protocol<typename ServedBy<Request>::type>().handle(token, request, client, now, out);
    }
  }
  void handle(Token token, const OffsetCommitRequest& request, const ClientContext& client, Now now,
              Output& out);
  void handle(Token token, const TxnOffsetCommitRequest& request, const ClientContext& client, Now now,
              Output& out);
  void handle(Token token, const OffsetFetchRequest& request, const ClientContext& client, Now now,
              Output& out);
  void handle(Token token, const DescribeGroupsRequest& request, const ClientContext& client, Now now,
              Output& out);
  void handle(Token token, const ListGroupsRequest& request, const ClientContext& client, Now now,
              Output& out);
  void handle(Token token, const DeleteGroupsRequest& request, const ClientContext& client, Now now,
              Output& out);
  void handle(Token token, const OffsetDeleteRequest& request, const ClientContext& client, Now now,
              Output& out);

  /// Applies one record of the partition, in order: while loading, and at once after appending what handle()
  /// and tick() returned. `producer` is set for records of transactional batches.
  void apply(ByteView key, std::optional<ByteView> value, Now now, ProducerId producer = kNoProducerId);
  /// Applies a control record, which ends the producer's transaction.
  void apply_marker(ProducerId producer, bool committed);

  /// The bytes that a record makes the share coordinators hold: they have a state for each partition in it.
  static size_t extra_weight(ByteView key, ByteView value);
  /// The key of an offset that cannot exist.
  static Bytes barrier_key();

  /// Call it after the last apply() of a load. Members of complete generations get a full session timeout
  /// from now.
  void on_loaded(Now now);

  /// The records of `refused`, an Output without `only_records`, were not appended. Resets their classic groups
  /// to the stored state. `out` gets NOT_COORDINATOR for the parked requests of these groups, and no records.
  void on_refused(const Output& refused, Now now, Output& out);

  /// Handles expired timers and deletes old offsets. If work remains, the next call is due at once.
  void tick(Now now, Output& out);
  /// When tick() must be called next. It may have nothing to do then.
  int64_t next_deadline_mono_ms() const;

  // For inspection.
  void for_each_group(
      const std::function<void(const std::string& id, GroupType, const GroupSummary&)>& visit) const;
  const GroupCounters& counters() const { return context_.counters; }
  const GroupStore& store() const { return context_.store; }
  const ClassicProtocol& classic() const;
  template <class P>
  P& protocol() {
    return context_.protocol<P>();
  }

 private:
  // classic_requests.cc
  template <ClassicRequest Request>
  void handle_classic(Token token, const Request& request, const ClientContext& client, Now now, Output& out);

  // shard.cc
  /// Returns false if the type of the record is unknown.
  Result<bool> apply_to_protocol(ByteView key, std::optional<ByteView> value, Now now);
  /// Whether the topic for which an offset was committed has been deleted.
  bool is_gone(const std::string& topic, const Uuid& id) const;

  // offset_requests.cc
  template <class Request>
  ErrorCode check_commit(const Request& request, int16_t api_version, Now now);
  /// Adds one record for each partition of `request`. Partitions that may not be written get their error in
  /// `response`.
  template <class Request, class Response>
  void append_offsets(const Request& request, Response& response, int64_t expires_ms, Now now, Output& out);
  void renew_for_mirror(const OffsetCommitRequest& request, Now now, Output& out);

  // admin.cc
  ErrorCode delete_group(const std::string& group_id, Output& out);

  // expiry.cc
  void sweep_offsets(Now now, Output& out);
  /// Returns false if records_per_tick_max was reached before all offsets of the group were checked.
  bool sweep_offsets_of(const std::string& group_id, Now now, Output& out);

  ShardContext context_;
  std::set<std::string> removed_topics_;  // deleted topics that may still have offsets
  /// Goes through all offsets, some groups per tick, and deletes those that are no longer needed.
  struct Sweep {
    bool under_way = false;
    bool expires = false;                // also deletes expired offsets, not only those of deleted topics
    bool again = false;                  // another sweep is needed: topics or offsets were deleted meanwhile
    std::optional<std::string> after{};  // the next step starts after this group; nullopt: at the first
  };
  Sweep sweep_;
  int64_t next_sweep_ms_ = kNoDeadline;   // monotonic; when the sweep continues or the next one starts
  int64_t next_expiry_ms_ = kNoDeadline;  // monotonic; next check for expired offsets; >= next_sweep_ms_
};

}  // namespace millrace::group
