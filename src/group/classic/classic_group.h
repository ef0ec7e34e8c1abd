// An active group of the classic protocol: members, their parked requests (those that wait for a response),
// the progress of the rebalance. All of it is in-memory state; only the GroupMetadata record, which is kept
// in the GroupStore, survives a restart. This class keeps the data consistent (counts, votes, parked
// requests); the protocol itself is in join.cc, rebalance.cc, sync.cc, heartbeat.cc and leave.cc. Owned by
// the ClassicProtocol.
//
//   empty <--> preparing_rebalance ---> completing_rebalance ---> stable
//                    ^                           |                  |
//                    +---------------------------+------------------+
//
// Kafka's state "Dead" means that the group does not exist.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "base/user_budget.h"
#include "group/output.h"
#include "group/records.h"

namespace millrace::group {

enum class GroupState : uint8_t { empty, preparing_rebalance, completing_rebalance, stable };

/// Kafka's spelling: "PreparingRebalance".
std::string_view state_name(GroupState state);

struct Protocol {
  std::string name;
  Bytes metadata;
  bool operator==(const Protocol&) const = default;
};

/// A request whose response is delayed.
struct Parked {
  Token token;
  int16_t api_version = 0;
};

struct Member {
  std::string member_id;
  std::optional<std::string> group_instance_id;
  std::string client_id;
  std::string client_host;
  int32_t rebalance_timeout_ms = 0;
  int32_t session_timeout_ms = 0;
  std::vector<Protocol> protocols;  // in order of preference
  UserBudget::Charge charge;        // none until the member joins at this coordinator

  /// True while the member's first JoinGroup is parked. The member then expires at join_deadline_ms,
  /// regardless of its session timeout.
  bool is_new = false;
  /// The member has not sent its SyncGroup for this generation yet.
  bool must_sync = false;
  std::optional<Parked> join;
  std::optional<Parked> sync;
  int64_t session_deadline_ms = kNoDeadline;  // monotonic clock
  int64_t join_deadline_ms = kNoDeadline;     // monotonic clock

  /// When the member expires. Never while one of its requests is parked, except for the first join of a new
  /// member.
  int64_t deadline_ms() const {
    if (join) return is_new ? join_deadline_ms : kNoDeadline;
    return sync ? kNoDeadline : session_deadline_ms;
  }
  void touch(Now now) { session_deadline_ms = now.mono_ms + session_timeout_ms; }
  const Bytes* metadata_for(std::string_view protocol) const;
};

/// A member id that was returned with MEMBER_ID_REQUIRED (JoinGroup v4+), and that no client has used to join yet.
struct PendingMember {
  int64_t deadline_ms = 0;  // monotonic clock
  UserBudget::Charge charge;
};

class ClassicGroup {
 public:
  explicit ClassicGroup(std::string group_id) : group_id_(std::move(group_id)) {}

  const std::string& group_id() const { return group_id_; }

  // Members. Change a member's id, instance id and protocols only through these functions.
  const std::map<std::string, Member>& members() const { return members_; }
  size_t size() const { return members_.size(); }
  Member* find(const std::string& member_id);
  const Member* find(const std::string& member_id) const;
  /// The id of the member with this instance id; nullptr if there is none.
  const std::string* static_member(const std::string& group_instance_id) const;
  /// The first member becomes the leader and gives the group its protocol type.
  Member& add(Member member, const std::string& protocol_type);
  /// Removes the member; the caller must answer its parked requests.
  Member remove(const std::string& member_id);
  void set_protocols(Member& member, std::vector<Protocol> protocols);
  /// A new process of a static member takes the place of the old one, including leadership. Returns the old
  /// process's parked requests: {join, sync}.
  std::pair<std::optional<Parked>, std::optional<Parked>> replace_static(const std::string& old_member_id,
                                                                         const std::string& new_member_id);
  void park_join(Member& member, Parked parked);
  std::optional<Parked> take_join(Member& member);
  size_t joins_parked() const { return joins_parked_; }

  std::map<std::string, PendingMember>& pending() { return pending_; }
  const std::map<std::string, PendingMember>& pending() const { return pending_; }

  /// Whether all known members have rejoined.
  bool all_joined() const { return joins_parked_ == members_.size() && pending_.empty(); }
  /// Whether the protocol type matches and all members support at least one of these protocols.
  bool supports(const std::string& protocol_type, const std::vector<Protocol>& protocols) const;
  /// Of the protocols that all members support, the one that most members prefer; ties go to the name that
  /// sorts first. The group must not be empty.
  std::string vote() const;
  /// Keeps the leader if it has rejoined, otherwise takes the first member that has; false if none has.
  bool elect_joined_leader();
  bool is_leader(const std::string& member_id) const { return leader == member_id; }
  int32_t rebalance_timeout_ms() const;
  /// Whether the group's consumers read this topic. True for every topic if a subscription cannot be decoded.
  bool is_subscribed(const std::string& topic) const;
  bool is_consumer_group() const;
  void refresh_subscribed_topics();

  /// Whether all of the group's state is in its replicated record.
  bool idle() const { return state == GroupState::empty && members_.empty() && pending_.empty(); }
  /// The earliest time at which tick() must process the group.
  int64_t next_deadline_ms() const;
  /// Asserts that the data are consistent.
  void check() const;

  GroupState state = GroupState::empty;
  int32_t generation = 0;
  std::optional<std::string> protocol_type;
  std::optional<std::string> protocol;  // chosen for this generation
  std::optional<std::string> leader;

  // The join phase (preparing_rebalance). The first rebalance of an empty group waits for more members. The
  // wait is repeated while new members arrive, until initial_delay_left_ms is used up.
  bool initial_rebalance = false;
  bool new_member_added = false;
  int32_t initial_delay_left_ms = 0;
  int64_t join_phase_deadline_ms = kNoDeadline;
  /// Members that have not sent their SyncGroup by this time are removed (completing_rebalance and stable).
  int64_t sync_phase_deadline_ms = kNoDeadline;

  /// This group's deadline in GroupTimers; never later than next_deadline_ms().
  int64_t timer_ms = kNoDeadline;

 private:
  void count_protocols(const Member& member, int delta);

  std::string group_id_;
  std::map<std::string, Member> members_;
  std::map<std::string, std::string> static_members_;  // instance id -> member id
  std::map<std::string, PendingMember> pending_;       // by member id
  std::map<std::string, size_t> protocol_support_;     // protocol -> number of members that support it
  size_t joins_parked_ = 0;
  std::optional<std::set<std::string>> subscribed_topics_;
};

}  // namespace millrace::group
