// The common part of the consumer, share and streams protocols: the table of groups, the sessions of their
// members, the group configuration and the checks of offset requests.
//
// A request changes a group only through records. It calculates the changes on copies, adds the records to
// the Output and sets `only_records`; apply() then changes the group. So a refused append needs no repair, and
// a coordinator that loads the log gets the same state. Only deadlines and caches are changed directly.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "group/heartbeat_group.h"
#include "group/output.h"
#include "group/shard_context.h"
#include "wire/versioned.h"

namespace millrace::group {

/// Adds a record with a generated key and value (wire/records/).
template <class Key, class Value>
void write_record(Output& out, const Key& key, const Value& value) {
  out.records.push_back({wire::encode_key(key), wire::encode_versioned(value, 0)});
}
template <class Key>
void write_tombstone(Output& out, const Key& key) {
  out.records.push_back({wire::encode_key(key), std::nullopt});
}

/// Sets the error code and the message of a response, or of a part of it.
template <class Message>
void set_error(Message& message, const Error& error) {
  message.error_code = wire_number(error.code);
  if (!error.message.empty()) message.error_message = error.message;
}

/// `Group` is derived from HeartbeatGroup and has `members`, a map from member ids to a type that is derived
/// from HeartbeatMember.
template <class Group, GroupType Type>
class HeartbeatProtocol : public GroupProtocol {
 public:
  static constexpr GroupType kType = Type;
  using GroupMember = typename decltype(Group::members)::mapped_type;

  explicit HeartbeatProtocol(ShardContext& shard) : shard_(shard) {}

  GroupType type() const final { return kType; }
  bool contains(const std::string& group_id) const final { return groups_.contains(group_id); }
  size_t size() const final { return groups_.size(); }
  const std::string* next_group(const std::optional<std::string>& group_id) const final {
    const auto it = group_id ? groups_.upper_bound(*group_id) : groups_.begin();
    return it == groups_.end() ? nullptr : &it->first;
  }
  /// nullptr if there is no such group of this type.
  const Group* find(const std::string& group_id) const {
    const auto it = groups_.find(group_id);
    return it == groups_.end() ? nullptr : &it->second;
  }

  GroupSummary summary(const std::string& group_id) const override {
    const Group& group = groups_.at(group_id);
    const bool empty = group.members.empty();
    return {.state = empty ? "Empty" : state_of(group),
            .protocol_type = std::string(type_name(kType)),
            .empty = empty,
            .empty_since_ms = empty ? group.changed_ms : -1,
            .expires = empty && kHasOffsets};
  }

  /// All members get their full timeouts from now.
  void on_loaded(Now now) override {
    for (auto& [group_id, group] : groups_) {
      for (auto& [member_id, member] : group.members) {
        member.rebalance_deadline_ms = kNoDeadline;
        touch(group, member, now);
      }
    }
  }

  void on_deadline(const std::string& group_id, Now now, Output& out) override {
    constexpr int64_t kRetryMs = 1'000;  // in case the append is refused
    constexpr int64_t kScanIntervalMs = 100;
    Group& group = *open(group_id);
    std::vector<std::string> expired;
    int64_t next_ms = kNoDeadline;
    for (const auto& [member_id, member] : group.members) {
      const bool late = member.deadline_ms() <= now.mono_ms;
      next_ms = std::min(next_ms, late ? now.mono_ms + kRetryMs : member.deadline_ms());
      if (late) expired.push_back(member_id);
    }
    set_timer(group, std::max(next_ms, now.mono_ms + kScanIntervalMs));
    if (expired.empty()) return;
    shard_.counters.members_expired += expired.size();
    const bool silent = group.members.at(expired.front()).session_deadline_ms <= now.mono_ms;
    shard_.trace.info("group {}: member {} exceeded its {} timeout; members removed: {}", group_id,
                      expired.front(), silent ? "session" : "rebalance", expired.size());
    remove_members(group, expired, now, out);
  }

  /// Errors: unknown_member_id, stale_member_epoch, group_id_not_found (share groups have no offsets).
  ErrorCode check_commit(const Committer& committer, Now) override {
    if (!kHasOffsets) return ErrorCode::group_id_not_found;
    const Group& group = groups_.at(committer.group_id);
    // A transactional producer may name only the group.
    const bool anonymous = committer.transactional && committer.member_id.empty() && !committer.instance_id;
    if (committer.epoch < 0 && (group.members.empty() || anonymous)) return ErrorCode::none;
    return check_member(group, committer.member_id, committer.epoch);
  }

  ErrorCode check_fetch(const std::string& group_id, const std::string& member_id,
                        int32_t epoch) const override {
    if (!kHasOffsets || (epoch < 0 && member_id.empty())) return ErrorCode::none;
    return check_member(groups_.at(group_id), member_id, epoch);
  }

 protected:
  /// The state of a group that has members, as in ListGroups.
  virtual std::string_view state_of(const Group& group) const = 0;
  /// Adds the records that remove these members and increase the group epoch.
  virtual void remove_members(const Group& group, const std::vector<std::string>& member_ids, Now now,
                              Output& out) = 0;
  /// If the group waits for an action of the member (a revocation): how long it waits, in milliseconds.
  virtual std::optional<int32_t> rebalance_timeout_ms(const GroupMember&) const { return std::nullopt; }
  virtual int32_t session_timeout_ms(const Group& group, const GroupMember&) const {
    return group.config.session_timeout_ms;
  }

  /// Like find(), and brings the group's `config` up to date.
  Group* open(const std::string& group_id) {
    const auto it = groups_.find(group_id);
    if (it == groups_.end()) return nullptr;
    configure(it->second);
    return &it->second;
  }
  /// A group that is not in the table, from which a first join calculates its records.
  Group new_group(const std::string& group_id) const {
    Group group;
    group.id = group_id;
    configure(group);
    return group;
  }
  /// For the tombstone of the group's epoch record. Destroys `group`.
  void erase(Group& group) {
    set_timer(group, kNoDeadline);
    groups_.erase(groups_.find(group.id));
  }

  /// Decodes a record and calls `change(Group&, const Key&, Value*)`, with nullptr for a tombstone. Any record
  /// but a tombstone creates its group.
  template <class Key, class Value, class Change>
  Status apply_record(ByteView key, std::optional<ByteView> value, Now now, Change change) {
    TRY_ASSIGN(const Key decoded_key, wire::decode_key<Key>(key));
    Value decoded;
    if (value) {
      TRY_ASSIGN(decoded, wire::decode_versioned<Value>(*value));
    } else if (!contains(decoded_key.group_id)) {
      return {};
    }
    Group& group = groups_[decoded_key.group_id];
    group.id = decoded_key.group_id;
    group.changed_ms = now.wall_ms;
    change(group, decoded_key, value ? &decoded : nullptr);
    return {};
  }

  /// Renews the member's session, and starts or stops its rebalance timeout. Call it for each valid heartbeat,
  /// and after applying the member's metadata or current assignment. `group` must be in the table.
  void touch(Group& group, GroupMember& member, Now now) {
    configure(group);
    member.session_deadline_ms = now.mono_ms + session_timeout_ms(group, member);
    const std::optional<int32_t> timeout_ms = rebalance_timeout_ms(member);
    member.rebalance_deadline_ms =
        timeout_ms ? std::min(member.rebalance_deadline_ms, now.mono_ms + *timeout_ms) : kNoDeadline;
    if (member.deadline_ms() < group.timer_ms) set_timer(group, member.deadline_ms());
  }

  const meta::Image& image() const { return *shard_.cluster.image; }

  ShardContext& shard_;

 private:
  static constexpr bool kHasOffsets = Type != GroupType::share;

  static ErrorCode check_member(const Group& group, const std::string& member_id, int32_t epoch) {
    const auto it = group.members.find(member_id);
    if (it == group.members.end()) return ErrorCode::unknown_member_id;
    return it->second.epoch == epoch ? ErrorCode::none : ErrorCode::stale_member_epoch;
  }
  void configure(Group& group) const {
    if (group.config_version == shard_.cluster_version) return;
    group.config = meta::membership_config(shard_.cluster.config(), group.id, type_name(kType));
    group.config_version = shard_.cluster_version;
  }
  void set_timer(Group& group, int64_t mono_ms) {
    shard_.timers.move(kType, group.id, group.timer_ms, mono_ms);
    group.timer_ms = mono_ms;
  }

  std::map<std::string, Group> groups_;
};

}  // namespace millrace::group
