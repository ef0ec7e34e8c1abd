#include "broker/shares/share_sessions.h"

#include "base/user_budget.h"
#include "broker/request/handler_context.h"
#include "broker/request/loop_state.h"
#include "group/partition_for.h"

namespace millrace::broker {
namespace {

constexpr int64_t kShareSweepMs = 1'000;
constexpr size_t kShareSessionsBytesMax = 64u << 20;  // on one loop
constexpr size_t kShareEntryBytes = 512;              // a session, or a partition in it, without the ids

void detach_fetch(ShareSession& session) {
  if (const auto fetch = std::exchange(session.fetch, nullptr)) fetch->detach();
}

}  // namespace

const ShareSettings& LocalShareGroup::settings() {
  if (image_ != state_.view->image) {
    image_ = state_.view->image;
    settings_ = std::make_shared<const ShareSettings>(share_settings(state_.broker.config(), *image_, id_));
    for (const auto& [at, leader] : leaders_) leader->configure(settings_);
  }
  return *settings_;
}

Result<std::shared_ptr<ShareLeader>> LocalShareGroup::find_leader(const share::TopicIdPartition& at) {
  if (const auto known = leaders_.find(at); known != leaders_.end() && known->second->check())
    return known->second;
  const meta::Topic* topic = state_.view->image->topic(at.topic_id);
  if (topic == nullptr) return ErrorCode::unknown_topic_id;
  const PartitionRef* hosted = state_.view->partition(at.topic_id, at.partition);
  if (hosted == nullptr) return absence(topic, at.partition, state_.broker.config().node_id);
  TRY((*hosted)->offsets());
  return std::shared_ptr<ShareLeader>();
}

Result<std::shared_ptr<ShareLeader>> LocalShareGroup::leader_for(const share::TopicIdPartition& at) {
  TRY_ASSIGN(std::shared_ptr<ShareLeader> leader, find_leader(at));
  if (leader) {
    leader->confirm();
    return leader;
  }
  settings();
  leader = std::make_shared<ShareLeader>(state_, share::StateKey{id_, at},
                                         *state_.view->partition(at.topic_id, at.partition), settings_,
                                         [weak = weak_from_this()](ShareLeader& ready) {
                                           if (const auto self = weak.lock()) self->on_ready(ready);
                                         });
  leaders_[at] = leader;
  leader->start();
  return leader;
}

// A fetch that is answered removes itself, and no other one, from the list.
void LocalShareGroup::on_ready(ShareLeader& leader) {
  for (auto next = waiting_.begin(); next != waiting_.end();) {
    if (leader.check() && leader.ready_bytes(1) == 0) return;
    (*next++)->on_ready(leader.at());
  }
}

ShareSessions& ShareSessions::of(LoopState& state) {
  if (!state.share_sessions) state.share_sessions = std::make_shared<ShareSessions>(state);
  return *state.share_sessions;
}

LoopState& ShareSessions::route(uint64_t connection, const std::string& group) {
  const auto loops = static_cast<int32_t>(state_.broker.environment().loops.size());
  const auto index = static_cast<size_t>(group::partition_for(group, loops));
  routes_[connection].insert(index);
  return state_.broker.loop_state(index);
}

void ShareSessions::on_connection_closed(uint64_t connection) {
  const auto routed = routes_.extract(connection);
  if (!routed) return;
  for (const size_t index : routed.mapped()) {
    LoopState& home = state_.broker.loop_state(index);
    home.loop->post([&home, closed = std::pair(state_.index, connection)] { of(home).close_all(closed); });
  }
}

Result<ShareSessions::Entered> ShareSessions::enter(const std::string& group, const std::string& member,
                                                    int32_t epoch, ShareSession::Connection connection,
                                                    std::string_view principal) {
  auto found = groups_.find(group);
  if (found == groups_.end() || !found->second->sessions_.contains(member)) {
    if (epoch != 0) return ErrorCode::share_session_not_found;
    if (session_count_ >=
            state_.broker.config().setting_int(*state_.view->image, "group.share.max.share.sessions") &&
        !evict_for(principal)) {
      return ErrorCode::share_session_limit_reached;
    }
    if (groups_.empty()) sweep_later();
    if (found == groups_.end())
      found = groups_.emplace(group, std::make_shared<LocalShareGroup>(state_, group)).first;
    found->second->sessions_[member].holder = ++last_holder_;
    found->second->sessions_[member].principal = principal;
    ++session_count_;
  }
  ShareSession& session = found->second->sessions_[member];
  if (session.principal != principal) return ErrorCode::share_session_not_found;
  if (epoch != 0 && epoch != -1 && epoch != session.next_epoch) return ErrorCode::invalid_share_session_epoch;
  detach_fetch(session);
  if (epoch == 0) {  // a member that opens its session again keeps its locks
    session.partitions.clear();
    session.connection = connection;
  }
  session.next_epoch = epoch == INT32_MAX ? 1 : epoch + 1;
  return Entered{found->second.get(), &session};
}

void ShareSessions::close(LocalShareGroup& group, const std::string& member) {
  const auto closed = group.sessions_.extract(member);
  ASSERT(!closed.empty());
  detach_fetch(closed.mapped());
  for (const auto& [at, leader] : group.leaders_) leader->release_all(closed.mapped().holder);
  --session_count_;
}

// Each partition may have a ShareLeader, which keeps a copy of the group id.
bool ShareSessions::within_share(std::string_view principal) const {
  size_t own = 0;
  size_t total = 0;
  for (const auto& [id, group] : groups_) {
    for (const auto& [member, session] : group->sessions_) {
      const size_t bytes = member.size() + (2 + session.partitions.size()) * (kShareEntryBytes + id.size());
      total += bytes;
      if (session.principal == principal) own += bytes;
    }
  }
  return millrace::within_share(own, total, kShareSessionsBytesMax);
}

bool ShareSessions::evict_for(std::string_view principal) {
  std::map<std::string_view, size_t> held;
  for (const auto& [id, group] : groups_) {
    for (const auto& [member, session] : group->sessions_) ++held[session.principal];
  }
  const std::optional<std::string_view> user = user_to_evict(held, principal);
  if (!user) return false;
  for (const auto& [id, group] : groups_) {
    for (const auto& [member, session] : group->sessions_) {
      if (session.principal != *user) continue;
      close(*group, member);
      return true;
    }
  }
  return false;
}

void ShareSessions::close_all(ShareSession::Connection connection) {
  for (const auto& [id, group] : groups_) {
    for (auto next = group->sessions_.begin(); next != group->sessions_.end();) {
      const auto& [member, session] = *next++;
      if (session.connection == connection) close(*group, member);
    }
  }
}

void ShareSessions::sweep_later() {
  state_.loop->call_after(kShareSweepMs, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->sweep();
  });
}

// Runs as long as there are groups, and removes what no session uses.
void ShareSessions::sweep() {
  for (const auto& [id, group] : groups_) {
    group->settings();
    std::vector<std::shared_ptr<ShareLeader>> open;
    std::erase_if(group->leaders_, [&open](const auto& entry) {
      const std::shared_ptr<ShareLeader>& leader = entry.second;
      if (!leader->check() || (leader.use_count() == 1 && leader->idle())) return true;
      open.push_back(leader);
      return false;
    });
    for (const auto& leader : open) leader->end_waits();  // continues fetches, which may change leaders_
  }
  std::erase_if(groups_,
                [](const auto& g) { return g.second->sessions_.empty() && g.second->leaders_.empty(); });
  if (!groups_.empty()) sweep_later();
}

}  // namespace millrace::broker
