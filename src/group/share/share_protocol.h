// Share groups (KIP-932) in the group coordinator: members, their assignment, and the list of partitions for
// which the share coordinators hold state. Members may share a partition, so each takes its new assignment at
// once, without revocation.
//
// State is created, reset and removed in three steps. The group records its intention and replies with a
// ShareWork; the broker sends that to the share coordinators; ShareWorkDone records the result. A group has
// one ShareWork under way at a time. Unfinished work is handed out again with a later reply.
#pragma once

#include <set>

#include "group/heartbeat_protocol.h"
#include "group/topic_partitions.h"
#include "wire/messages/share_group_describe.h"
#include "wire/messages/share_group_heartbeat.h"

namespace millrace::group {

struct ShareWork {
  /// A group waits this long for ShareWorkDone.
  static constexpr int64_t kTimeoutMs = 12'000;

  std::string group_id;
  int64_t deadline_ms = 0;  // monotonic; identifies the work
  bool removes = false;     // false: initializes
  int32_t state_epoch = 0;  // 0 never replaces an existing state
  /// With the start offset; -1: share.auto.offset.reset decides. Empty: there is nothing to do.
  std::map<TopicIdPartition, int64_t> partitions{};
};

/// The response to a ShareGroupHeartbeatRequest.
struct ShareHeartbeatReply {
  wire::ShareGroupHeartbeatResponse response;
  ShareWork work;
};

// The next four requests are answered with a ShareStateReply.
struct ShareWorkDone {
  ShareWork work;
  bool succeeded = false;
};
/// Sets start offsets, and creates the group if necessary.
struct ResetShareState {
  std::string group_id;
  std::map<TopicIdPartition, int64_t> partitions{};
};
/// The work has only those topics that have state.
struct RemoveShareState {
  std::string group_id;
  std::optional<std::set<Uuid>> topics{};  // nullopt: all
};
struct ListShareState {
  std::string group_id;
};
struct ShareStateReply {
  /// invalid_group_id, group_id_not_found, non_empty_group, coordinator_load_in_progress
  /// (other work comes first).
  Status status;
  ShareWork work{};           // also after an error
  PartitionSet partitions{};  // ListShareState: those that have state, or are getting it
};

struct ShareMember : HeartbeatMember {
  struct Metadata {
    std::optional<std::string> rack;
    std::string client_id;
    std::string client_host;
    std::vector<std::string> topics;  // sorted
    bool operator==(const Metadata&) const = default;
  };
  Metadata metadata;
  PartitionSet assigned;
};

struct ShareGroup : HeartbeatGroup {
  struct States {
    std::map<TopicIdPartition, bool> initialized;  // false: not confirmed yet
    /// For each topic of `initialized`: its number of partitions when it was new to the group. Partitions from
    /// this number on were added later, and begin at offset 0 whatever share.auto.offset.reset says.
    std::map<Uuid, int32_t> first_added;
    std::set<Uuid> removing;  // topics
    bool operator==(const States&) const = default;

    /// The partition's entry in `initialized`, which is created if necessary. Its topic must be in `image`.
    bool& enter(const TopicIdPartition& partition, const meta::Image& image);
  };
  std::map<std::string, ShareMember> members;
  std::map<std::string, PartitionSet> targets;  // by member id
  States states;
  bool initializing = false;  // states.initialized has a partition that is not confirmed

  // In memory only.
  int64_t work_deadline_ms = 0;  // monotonic; work is under way until then
  bool work_blocks_members = false;
};

class ShareProtocol final : public HeartbeatProtocol<ShareGroup, GroupType::share> {
 public:
  using HeartbeatProtocol::HeartbeatProtocol;

  void handle(Token token, const wire::ShareGroupHeartbeatRequest& request, const ClientContext& client,
              Now now, Output& out);
  void handle(Token token, const wire::ShareGroupDescribeRequest& request, const ClientContext&, Now,
              Output& out);
  template <class Request>
  void handle(Token token, const Request& request, const ClientContext&, Now now, Output& out) {
    ShareStateReply reply;
    reply.status = serve(request, now, reply, out);
    out.only_records = reply.work.partitions.empty();
    out.reply(token, std::move(reply));
  }
  /// Ends the wait for the work in the replies of `refused`: they are not delivered, so nobody does that work.
  void cancel_work(const Output& refused);

  Status apply(int16_t record_type, ByteView key, std::optional<ByteView> value, Now now) override;
  void on_loaded(Now now) override;
  GroupSummary summary(const std::string& group_id) const override;
  bool is_subscribed(const std::string&, const std::string&) const override { return false; }
  void remove(const std::string& group_id, Output& out) override;

 private:
  struct Target {
    int32_t epoch = 0;
    PartitionSet partitions{};
    bool outdated = false;  // the assignment interval delays a new one
  };

  // share_protocol.cc
  std::string_view state_of(const ShareGroup&) const override { return "Stable"; }
  void remove_members(const ShareGroup& group, const std::vector<std::string>& member_ids, Now,
                      Output& out) override;
  Status heartbeat(const wire::ShareGroupHeartbeatRequest& request, const ClientContext& client, Now now,
                   ShareHeartbeatReply& reply, Output& out);
  void update_member(ShareGroup& group, const wire::ShareGroupHeartbeatRequest& request,
                     const ClientContext& client, Now now, ShareHeartbeatReply& reply, Output& out);
  Target update_target(ShareGroup& group, const std::string& member_id,
                       const std::vector<std::string>& topics, Now now, ShareWork& work, Output& out);

  // share_states.cc
  Status serve(const ShareWorkDone& request, Now now, ShareStateReply& reply, Output& out);
  Status serve(const ResetShareState& request, Now now, ShareStateReply& reply, Output& out);
  Status serve(const RemoveShareState& request, Now now, ShareStateReply& reply, Output& out);
  Status serve(const ListShareState& request, Now now, ShareStateReply& reply, Output& out);
  /// The group's states without those of deleted topics, which the share coordinators remove themselves.
  ShareGroup::States live_states(const ShareGroup& group) const;
  /// Adds the record for `states`, if they differ from the group's.
  void write_states(const ShareGroup& group, const ShareGroup::States& states, Output& out) const;
  Status apply_states(ByteView key, std::optional<ByteView> value, Now now);
  /// Records `states`, and begins the work that they need unless other work is under way.
  ShareWork pursue(ShareGroup& group, const ShareGroup::States& states, Now now, Output& out) const;
};

template <class Request>
  requires std::same_as<Request, wire::ShareGroupHeartbeatRequest> ||
           std::same_as<Request, wire::ShareGroupDescribeRequest> || std::same_as<Request, ShareWorkDone> ||
           std::same_as<Request, ResetShareState> || std::same_as<Request, RemoveShareState> ||
           std::same_as<Request, ListShareState>
struct ServedBy<Request> {
  using type = ShareProtocol;
};

}  // namespace millrace::group
