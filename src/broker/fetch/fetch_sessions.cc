#include "broker/fetch/fetch_sessions.h"

#include <algorithm>
#include <tuple>

#include "base/strings/topic_name.h"
#include "base/user_budget.h"

namespace millrace::broker {
namespace {

constexpr int32_t kInitialEpoch = 0;
constexpr int32_t kFinalEpoch = -1;
constexpr int16_t kSessionsVersion = 7;
constexpr int16_t kTopicIdsVersion = 13;
constexpr size_t kPartitionsMax = 200'000;      // of one session; larger fetches are served without one
constexpr size_t kClientBytesMax = 256u << 20;  // of the sessions of all clients on a loop
constexpr size_t kPartitionBytes = 480;         // without the topic's name, which is kept twice
constexpr int64_t kRefreshMs = 1'000;

// Adds the partitions that the request names, and removes those that it forgets.
void update(FetchSession& session, const wire::FetchRequest& request) {
  for (const auto& t : request.topics) {
    session.name_bytes_max = std::max(session.name_bytes_max, t.topic.size());
    for (const auto& p : t.partitions) {
      FetchSession::Partition& kept = session.partitions[{t.topic_id, t.topic, p.partition}];
      // A follower drops the answer that was on its way when the leader epoch changed.
      if (session.of_replica && kept.asked.current_leader_epoch != p.current_leader_epoch)
        kept.high_watermark.reset();
      kept.asked = p;
      kept.fresh = true;
      session.due.insert({t.topic_id, t.topic, p.partition});
    }
  }
  for (const auto& t : request.forgotten_topics_data) {
    for (const int32_t p : t.partitions) session.forget({t.topic_id, t.topic, p});
  }
}

// How many partitions a session would keep; more than the maximum if a name is too long for a topic.
size_t partition_count(const wire::FetchRequest& request) {
  size_t count = 0;
  for (const auto& t : request.topics)
    count += t.topic.size() > kTopicNameMax ? kPartitionsMax + 1 : t.partitions.size();
  return count;
}

}  // namespace

FetchSession::~FetchSession() {
  for (auto& [key, p] : partitions) unwatch(p);
}

void FetchSession::unwatch(Partition& p) {
  if (p.watched) p.watched->unwatch(p.watch);
  p.watched = nullptr;
}

void FetchSession::watch(Kept& kept, const std::shared_ptr<partition::Partition>& partition) {
  Partition& p = kept.second;
  if (p.watched == partition) return partition->rearm(p.watch);
  unwatch(p);
  if (p.tag == 0) by_tag_.emplace(p.tag = ++last_tag_, &kept);
  p.watched = partition;
  p.watch =
      of_replica ? partition->as_leader().watch_as_replica(waiter, p.tag) : partition->watch(waiter, p.tag);
}

FetchSession::Kept* FetchSession::note_change(uint64_t tag) {
  const auto it = by_tag_.find(tag);
  if (it == by_tag_.end()) return nullptr;
  due.insert(it->second->first);
  return it->second;
}

void FetchSession::refresh(const std::shared_ptr<const meta::Image>& image, int64_t now_mono_ms) {
  if (refreshed_for_.lock() == image && now_mono_ms - refreshed_ms_ < kRefreshMs) return;
  refreshed_for_ = image;
  refreshed_ms_ = now_mono_ms;
  for (const auto& [key, p] : partitions) due.insert(due.end(), key);
}

void FetchSession::forget(const Key& key) {
  const auto it = partitions.find(key);
  if (it == partitions.end()) return;
  unwatch(it->second);
  by_tag_.erase(it->second.tag);
  due.erase(key);
  partitions.erase(it);
}

FetchSessions::Opened FetchSessions::open(const wire::FetchRequest& request, int16_t version,
                                          uint64_t fresh_id, const Settings& settings, int64_t now_mono_ms,
                                          std::string_view principal) {
  Opened out;
  if (version < kSessionsVersion) return out;
  const bool by_id = version >= kTopicIdsVersion;
  const auto it = sessions_.find(request.session_id);
  const bool found = it != sessions_.end() && it->second->principal == principal;
  if (request.session_epoch == kFinalEpoch || request.session_epoch == kInitialEpoch) {
    // A full fetch ends the old session.
    if (found) sessions_.erase(it);
    if (request.session_epoch == kFinalEpoch || request.topics.empty()) return out;
    const bool of_replica = (version >= 15 ? request.replica_state.replica_id : request.replica_id) >= 0;
    if (partition_count(request) > kPartitionsMax) return out;
    auto session = std::make_shared<FetchSession>();
    session->principal = principal;
    session->by_id = by_id;
    session->of_replica = of_replica;
    session->created_ms = session->used_ms = now_mono_ms;
    session->epoch = 1;
    update(*session, request);
    if (!of_replica && !within_share(principal, session.get())) return out;
    if (!make_room(*session, settings, now_mono_ms)) return out;
    int32_t id = static_cast<int32_t>(fresh_id & 0x7fff'ffff);
    while (id == 0 || sessions_.contains(id)) id = id == INT32_MAX ? 1 : id + 1;
    session->id = id;
    sessions_[id] = session;
    out.session = std::move(session);
    return out;
  }
  if (!found) {
    out.error = ErrorCode::fetch_session_id_not_found;
    return out;
  }
  FetchSession& session = *it->second;
  if (session.by_id != by_id) {
    out.error = ErrorCode::fetch_session_topic_id_error;
    return out;
  }
  if (session.epoch != request.session_epoch) {
    out.error = ErrorCode::invalid_fetch_session_epoch;
    return out;
  }
  const auto before = std::pair(session.partitions.size(), session.name_bytes_max);
  const bool too_large = session.partitions.size() + partition_count(request) > kPartitionsMax;
  if (!too_large) update(session, request);
  const bool grown = session.partitions.size() > before.first || session.name_bytes_max > before.second;
  if (too_large || (grown && !session.of_replica && !within_share(principal, nullptr))) {
    sessions_.erase(it);
    out.error = ErrorCode::fetch_session_id_not_found;
    return out;
  }
  session.used_ms = now_mono_ms;
  session.epoch = session.epoch == INT32_MAX ? 1 : session.epoch + 1;
  out.session = it->second;
  out.incremental = true;
  // The session is empty now and is dropped; the answer still has its id.
  if (session.partitions.empty()) sessions_.erase(it);
  return out;
}

size_t FetchSessions::partitions() const {
  size_t count = 0;
  for (const auto& [id, session] : sessions_) count += session->partitions.size();
  return count;
}

uint64_t FetchSessions::looks(int32_t session) const {
  const auto it = sessions_.find(session);
  return it == sessions_.end() ? 0 : it->second->looks;
}

bool FetchSessions::within_share(std::string_view principal, const FetchSession* added) const {
  const auto bytes_of = [](const FetchSession& s) {
    return s.of_replica ? 0 : s.partitions.size() * (kPartitionBytes + 2 * s.name_bytes_max);
  };
  size_t own = added == nullptr ? 0 : bytes_of(*added);
  size_t total = own;
  for (const auto& [id, session] : sessions_) {
    total += bytes_of(*session);
    if (session->principal == principal) own += bytes_of(*session);
  }
  return millrace::within_share(own, total, kClientBytesMax);
}

// Evicts one session for `candidate`, if it may: idle sessions before active ones, clients' before
// followers', small ones before large ones. An active session is evicted only if it is a client's and a
// follower needs the place, or if it has existed for a while and the new one is larger, or if its user has
// more sessions than the user of the new one.
bool FetchSessions::make_room(const FetchSession& candidate, const Settings& settings, int64_t now_ms) {
  if (sessions_.size() < settings.slots) return true;
  std::map<std::string_view, size_t> held;
  for (const auto& [id, s] : sessions_) held[s->principal] += s->of_replica ? 0u : 1u;
  const std::optional<std::string_view> greedy = user_to_evict(held, candidate.principal);
  auto worst = sessions_.end();
  const auto rank = [&](const FetchSession& s) {
    const bool idle = now_ms - s.used_ms > settings.eviction_ms;
    return std::tuple(!idle, s.of_replica, s.principal != greedy.value_or(candidate.principal),
                      s.partitions.size(), s.used_ms);
  };
  for (auto it = sessions_.begin(); it != sessions_.end(); ++it) {
    if (worst == sessions_.end() || rank(*it->second) < rank(*worst->second)) worst = it;
  }
  if (worst == sessions_.end()) return false;
  const FetchSession& s = *worst->second;
  const bool idle = now_ms - s.used_ms > settings.eviction_ms;
  const bool settled = now_ms - s.created_ms > settings.eviction_ms;
  const bool outranks = !s.of_replica && (candidate.of_replica || s.principal == greedy);
  const bool larger =
      candidate.of_replica == s.of_replica && settled && s.partitions.size() < candidate.partitions.size();
  if (!idle && !outranks && !larger) return false;
  sessions_.erase(worst);
  ++evictions_;
  return true;
}

}  // namespace millrace::broker
