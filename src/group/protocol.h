// GroupProtocol: what a GroupShard (the coordinator of one `__consumer_offsets` partition) needs from each
// group protocol. One object has all of the shard's groups of one type. To add a protocol, implement this
// interface (most of it is in heartbeat_protocol.h), specialize ServedBy for its requests, and name it in
// protocols.cc.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "base/time.h"
#include "base/uuid.h"
#include "group/group_type.h"

namespace millrace::group {

struct Output;
class ShardContext;

/// What ListGroups, DeleteGroups and the expiry of offsets need to know about a group.
struct GroupSummary {
  std::string_view state;
  std::string protocol_type;
  bool empty = true;             // the group has no members
  int64_t empty_since_ms = -1;   // wall clock; -1: unknown, or not empty
  bool topics_known = true;      // false if is_subscribed() cannot tell which topics the members read
  bool offsets_expire = true;    // offsets of topics without a subscriber may expire now
  bool expires = false;          // the group is deleted if it has no offsets
  bool has_share_state = false;  // share coordinators hold state of the group
};

/// The shard's answer to DeleteGroups while GroupSummary::has_share_state is set.
inline constexpr ErrorCode kShareStateRemains = ErrorCode::coordinator_load_in_progress;

/// The sender of an OffsetCommit or a TxnOffsetCommit. Refers to the request.
struct Committer {
  const std::string& group_id;
  const std::string& member_id;
  const std::optional<std::string>& instance_id;
  int32_t epoch;  // generation or member epoch; negative: not a member
  bool transactional;
  int16_t api_version;
};

/// Functions that take a group id, except contains(), are called only for groups of this protocol.
class GroupProtocol {
 public:
  virtual ~GroupProtocol() = default;

  virtual GroupType type() const = 0;

  /// Applies a record for which protocol_of_record() names this protocol. During a load `now.wall_ms` is the
  /// record's timestamp, and compaction may have removed any record but the last of each key. Errors: corrupt,
  /// unsupported_version.
  virtual Status apply(int16_t /*record_type*/, ByteView /*key*/, std::optional<ByteView> /*value*/, Now) {
    return ErrorCode::unsupported_version;
  }
  /// Called after the last apply() of a load.
  virtual void on_loaded(Now now) = 0;
  /// The group's entry in GroupTimers is due, and must be removed or moved to the future. Clears
  /// `out.only_records` if the group would be wrong without the added records.
  virtual void on_deadline(const std::string& group_id, Now now, Output& out) = 0;

  virtual bool contains(const std::string& group_id) const = 0;
  /// The number of groups with state in this object.
  virtual size_t size() const = 0;
  /// The next of these groups in order of ids (nullopt: the first); nullptr if there is none.
  virtual const std::string* next_group(const std::optional<std::string>& group_id) const = 0;
  virtual GroupSummary summary(const std::string& group_id) const = 0;
  virtual bool is_subscribed(const std::string& group_id, const std::string& topic) const = 0;
  /// Adds the tombstones for all records of an empty group, except for its offsets.
  virtual void remove(const std::string& group_id, Output& out) = 0;

  /// Whether the client may commit offsets. After stale_member_epoch the commit is still accepted if
  /// owned_since() is true for all its partitions.
  virtual ErrorCode check_commit(const Committer& committer, Now now) = 0;
  /// Whether the member has owned the partition ever since the epoch of its request (KIP-1251).
  virtual bool owned_since(const Committer&, const Uuid& /*topic_id*/, int32_t /*partition*/) const {
    return false;
  }
  /// Whether the client may fetch offsets. `epoch` is negative if it is not a member.
  virtual ErrorCode check_fetch(const std::string& /*group_id*/, const std::string& /*member_id*/,
                                int32_t /*epoch*/) const {
    return ErrorCode::none;
  }
};

/// `ServedBy<Request>::type` is the protocol class to which GroupShard::handle() passes the request. The class
/// has `kType` and `handle(Token, const Request&, const ClientContext&, Now, Output&)`.
template <class Request>
struct ServedBy;

/// The protocol that stores records of this type; nullopt for unknown types and for those of the GroupStore.
std::optional<GroupType> protocol_of_record(int16_t record_type);
std::unique_ptr<GroupProtocol> make_protocol(GroupType type, ShardContext& shard);

}  // namespace millrace::group
