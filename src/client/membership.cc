#include "client/membership.h"

#include <utility>

#include "wire/messages/heartbeat.h"
#include "wire/messages/join_group.h"
#include "wire/messages/leave_group.h"
#include "wire/messages/sync_group.h"

namespace millrace::client {
namespace {

constexpr int64_t kJoinSlackMs = 5'000;  // on top of the rebalance timeout, for which the broker waits
constexpr int64_t kPauseBeforeJoinMs = 200;
constexpr int32_t kTinyRebalanceTimeoutMs = 30;
constexpr int64_t kLeaveTimeoutMs = 3'000;

bool membership_is_gone(ErrorCode code) {
  return code == ErrorCode::unknown_member_id || code == ErrorCode::illegal_generation;
}

}  // namespace

Membership::Membership(Client& client, MembershipOptions options, GroupProtocol protocol)
    : client_(client), options_(std::move(options)), protocol_(std::move(protocol)) {
  ASSERT(!options_.group.empty());
}

Membership::~Membership() {
  if (heartbeat_ != 0) client_.loop().cancel(heartbeat_);
}

GroupIdentity Membership::identity() const {
  return {options_.group, member_id_, generation_, options_.instance_id};
}

void Membership::join() {
  if (state_ == State::stopped) return;
  state_ = State::joining;
  ++joins_;
  rejoin_wanted_ = false;
  wire::JoinGroupRequest request;
  request.group_id = options_.group;
  request.session_timeout_ms = options_.session_timeout_ms;
  request.rebalance_timeout_ms = skipping_delay_ ? kTinyRebalanceTimeoutMs : options_.rebalance_timeout_ms;
  request.member_id = member_id_;
  request.group_instance_id = options_.instance_id;
  request.protocol_type = protocol_.type;
  for (auto& [name, metadata] : protocol_.offers()) request.protocols.push_back({name, std::move(metadata)});
  CallOptions options;
  options.request_timeout_ms = options_.rebalance_timeout_ms + kJoinSlackMs;
  options.timeout_ms = options.request_timeout_ms;
  client_.call<wire::JoinGroupRequest>(
      Target::coordinator(options_.group, Purpose::group), std::move(request), options,
      [](const wire::JoinGroupResponse& r) { return error_from_wire(r.error_code); },
      [this, life = std::weak_ptr<void>(life_)](Result<wire::JoinGroupResponse> response) {
        if (!life.expired()) joined(std::move(response));
      });
}

void Membership::joined(Result<wire::JoinGroupResponse> response) {
  if (state_ == State::stopped) return;
  if (!response.ok()) return join_later(std::move(response).error());
  const ErrorCode code = error_from_wire(response->error_code);
  if (code == ErrorCode::member_id_required) {
    member_id_ = response->member_id;
    return join();
  }
  if (code != ErrorCode::none)
    return join_later(
        Error(code, "group " + options_.group + " cannot be joined: " + std::string(error_name(code))));
  silent_since_ms_ = -1;
  member_id_ = response->member_id;
  if (std::exchange(skipping_delay_, false)) return join();
  generation_ = response->generation_id;
  chosen_protocol_ = response->protocol_name.value_or("");
  leads_ = response->leader == member_id_;
  if (!leads_ || response->skip_assignment) return sync({});
  std::vector<JoinedMember> members;
  for (auto& m : response->members)
    members.push_back({m.member_id, m.group_instance_id, std::move(m.metadata)});
  protocol_.assign(chosen_protocol_, members,
                   [this, life = std::weak_ptr<void>(life_)](Result<GroupProtocol::Assignments> assignments) {
                     if (life.expired() || state_ == State::stopped) return;
                     if (!assignments.ok()) return join_later(std::move(assignments).error());
                     sync(*assignments);
                   });
}

void Membership::sync(const GroupProtocol::Assignments& assignments) {
  wire::SyncGroupRequest request;
  request.group_id = options_.group;
  request.generation_id = generation_;
  request.member_id = member_id_;
  request.group_instance_id = options_.instance_id;
  request.protocol_type = protocol_.type;
  request.protocol_name = chosen_protocol_;
  for (const auto& [member, assignment] : assignments) request.assignments.push_back({member, assignment});
  CallOptions options;
  options.request_timeout_ms = options_.rebalance_timeout_ms + kJoinSlackMs;
  options.timeout_ms = options.request_timeout_ms;
  client_.call<wire::SyncGroupRequest>(
      Target::coordinator(options_.group, Purpose::group), std::move(request), options,
      [](const wire::SyncGroupResponse& r) { return error_from_wire(r.error_code); },
      [this, life = std::weak_ptr<void>(life_)](Result<wire::SyncGroupResponse> response) {
        if (!life.expired()) synced(std::move(response));
      });
}

void Membership::synced(Result<wire::SyncGroupResponse> response) {
  if (state_ == State::stopped) return;
  if (!response.ok()) return join_later(std::move(response).error());
  const ErrorCode code = error_from_wire(response->error_code);
  if (code != ErrorCode::none)
    return join_later(Error(code, "group " + options_.group + ": " + std::string(error_name(code))));
  state_ = State::stable;
  assigned_ = true;
  arm_heartbeat();
  protocol_.on_assigned({generation_, member_id_, chosen_protocol_, std::move(response->assignment)});
}

void Membership::arm_heartbeat() {
  if (heartbeat_ != 0) client_.loop().cancel(heartbeat_);
  heartbeat_ = client_.loop().call_after(options_.heartbeat_interval_ms, [this] {
    heartbeat_ = 0;
    if (beating()) beat();
  });
}

void Membership::beat() {
  wire::HeartbeatRequest request;
  request.group_id = options_.group;
  request.generation_id = generation_;
  request.member_id = member_id_;
  request.group_instance_id = options_.instance_id;
  CallOptions options;
  options.timeout_ms = options_.session_timeout_ms;
  options.request_timeout_ms = options_.session_timeout_ms;
  client_.call<wire::HeartbeatRequest>(
      Target::coordinator(options_.group, Purpose::group), std::move(request), options,
      [](const wire::HeartbeatResponse& r) { return error_from_wire(r.error_code); },
      [this, life = std::weak_ptr<void>(life_), joins = joins_](Result<wire::HeartbeatResponse> response) {
        if (life.expired() || !beating() || joins != joins_) return;
        const ErrorCode code = response.ok() ? error_from_wire(response->error_code) : response.code();
        // A temporary error has been retried for the whole session timeout.
        if (membership_is_gone(code) || is_temporary(code)) return lost(code, [this] { join(); });
        if (code != ErrorCode::none && code != ErrorCode::rebalance_in_progress)
          return failed(Error(code, "group " + options_.group + ": " + std::string(error_name(code))));
        arm_heartbeat();
        const bool rebalancing = code == ErrorCode::rebalance_in_progress || rejoin_wanted_;
        if (protocol_.on_heartbeat) protocol_.on_heartbeat(rebalancing);
        if (rebalancing) rejoin();
      });
}

void Membership::rejoin() {
  rejoin_wanted_ = true;
  if (state_ != State::stable) return;
  state_ = State::giving_up;
  protocol_.on_rebalance([this, life = std::weak_ptr<void>(life_), joins = joins_] {
    if (!life.expired() && state_ == State::giving_up && joins == joins_) join();
  });
}

void Membership::lost(ErrorCode why, std::function<void()> then) {
  state_ = State::out;
  // The old identity stays until the loss is acknowledged: a commit without an identity would not be fenced.
  const auto ready = [this, life = std::weak_ptr<void>(life_), why, then = std::move(then)] {
    if (life.expired() || state_ != State::out) return;
    generation_ = -1;
    if (why == ErrorCode::unknown_member_id) member_id_.clear();
    then();
  };
  if (!std::exchange(assigned_, false)) return ready();
  protocol_.on_lost(ready);
}

void Membership::join_later(Error why) {
  if (!is_temporary(why.code) && !membership_is_gone(why.code) &&
      why.code != ErrorCode::rebalance_in_progress) {
    return failed(std::move(why));
  }
  const int64_t now = client_.now_ms();
  if (silent_since_ms_ < 0) silent_since_ms_ = now;
  if (now - silent_since_ms_ > options_.give_up_ms) return failed(std::move(why));
  const auto pause_and_join = [this] {
    state_ = State::out;
    client_.loop().call_after(kPauseBeforeJoinMs, [this, life = std::weak_ptr<void>(life_)] {
      if (!life.expired() && state_ == State::out) join();
    });
  };
  if (why.code == ErrorCode::rebalance_in_progress) return pause_and_join();
  lost(why.code, pause_and_join);
}

void Membership::failed(Error why) {
  state_ = State::stopped;
  protocol_.on_failed(std::move(why));
}

void Membership::leave(std::function<void()> done) {
  const bool member = !member_id_.empty() && !options_.instance_id;
  state_ = State::stopped;
  if (!member) return done();
  wire::LeaveGroupRequest request;
  request.group_id = options_.group;
  request.member_id = member_id_;
  auto& m = request.members.emplace_back();
  m.member_id = member_id_;
  m.reason = "the member was closed";
  CallOptions options;
  options.timeout_ms = kLeaveTimeoutMs;
  options.request_timeout_ms = kLeaveTimeoutMs;
  // Sent on the general connection: on the group's it could wait behind a JoinGroup.
  client_.call<wire::LeaveGroupRequest>(
      Target::coordinator(options_.group), std::move(request), options, nullptr,
      [done = std::move(done)](Result<wire::LeaveGroupResponse>) { done(); });
}

}  // namespace millrace::client
