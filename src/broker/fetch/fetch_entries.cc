#include "broker/fetch/fetch_entries.h"

#include <algorithm>

#include "broker/request/authorization.h"
#include "partition/replication/replication_throttle.h"
#include "replica/read_replica.h"

namespace millrace::broker {
namespace {

// An unknown topic id has no name to check, and gets its own error.
void authorize(const FetchState& fetch, FetchState::Topic& t) {
  if (t.denied || (t.known == nullptr && fetch.call.version() >= 13)) return;
  t.denied = !fetch.call.may(Operation::read, Resource::topic(t.known == nullptr ? t.name : t.known->name));
}

void throttle(const FetchState& fetch, FetchEntry& e, const meta::Topic& topic) {
  partition::ReplicationThrottle& limit = fetch.call.broker().leader_throttle();
  if (!limit.is_limited() || !e.partition->config()->throttled_as_leader.contains(e.index)) return;
  const meta::Partition* state = topic.partitions.find(PartitionId(e.index));
  e.throttled = state != nullptr && !std::ranges::contains(state->isr, BrokerId(fetch.replica));
  if (e.throttled) e.bytes_max = std::min(e.bytes_max, static_cast<size_t>(limit.bytes_at_once()));
}

// Passes on what the replica reports of its log.
void report_to_leader(const FetchState& fetch, FetchEntry& e, const wire::FetchRequest::FetchPartition& p) {
  replica::FollowerFetch report;
  report.follower = BrokerId(fetch.replica);
  report.broker_epoch = fetch.replica_epoch;
  report.leader_epoch = e.check.current;
  report.fetch_offset = e.from;
  // A replica that reports no durable end has synced everything up to the fetch offset.
  report.durable_end = p.durable_end_offset < 0 ? e.from : Offset(p.durable_end_offset);
  report.last_fetched_epoch = LeaderEpoch(p.last_fetched_epoch);
  report.log_start = Offset(p.log_start_offset);
  // The partition may only just have got other replicas. The follower is refused and asks again.
  if (e.partition->needs_opening()) (void)e.partition->gate().wake(fetch.call.loop(), [](const Status&) {});
  bool proposes = false;
  const replica::FetchOutcome outcome =
      e.partition->as_leader().on_replica_fetch(report, fetch.call.now(), proposes);
  if (proposes) fetch.call.broker().on_isr_proposal(e.partition);
  if (outcome.accepted()) return;
  e.refused = true;
  e.error = outcome.error;
  e.diverging = outcome.diverging;
  // The replica needs the log start of this log.
  if (const auto offsets = e.partition->offsets(); offsets.ok()) {
    e.offsets = *offsets;
    e.offsets.log_start = offsets->local_start;
    e.known_offsets = true;
  }
}

// KIP-392.
void prefer_replica(const FetchState& fetch, FetchEntry& e) {
  const std::vector<partition::ReplicaState> states = e.partition->as_leader().replica_states();
  const auto offsets = e.partition->offsets();
  if (states.empty() || !offsets.ok()) return;
  const meta::Image& image = *fetch.call.view().image;
  const BrokerId self = fetch.call.broker().config().node_id;
  std::vector<replica::ReadCandidate> candidates;
  const auto add = [&](const partition::ReplicaState& state) {
    const meta::Broker* broker = image.broker(state.id);
    if (broker == nullptr || !broker->rack) return;
    candidates.push_back({state.id, *broker->rack, state.in_sync, !broker->fenced,
                          std::max(offsets->log_start, offsets->local_start), state.log_end,
                          state.behind_ms});
  };
  for (const partition::ReplicaState& state : states) add(state);
  partition::ReplicaState own;
  own.id = self;
  own.in_sync = true;
  own.log_end = offsets->log_end;
  add(own);
  if (const auto chosen = replica::preferred_read_replica(fetch.rack, self, e.from, candidates)) {
    e.preferred = *chosen;
    e.offsets = *offsets;
    e.known_offsets = true;
  }
}

// `kept` is null without a session. `is_new`: the request itself names the partition, and not only its session.
FetchEntry& add_entry(FetchState& fetch, const std::string& name, const Uuid& id,
                      const wire::FetchRequest::FetchPartition& p, FetchSession::Kept* kept, bool is_new) {
  const bool by_id = fetch.call.version() >= 13;
  // A replica's partitions that become due later are looked up in the view of that time.
  const bool same_image = fetch.image && (fetch.replica < 0 || fetch.call.view().image == fetch.image);
  if (!same_image) fetch.image = fetch.call.view().image;
  if (!same_image || fetch.topics.empty() || fetch.topics.back().name != name ||
      fetch.topics.back().id != id) {
    fetch.topics.push_back({name, id, by_id ? fetch.image->topic(id) : fetch.image->topic(name)});
    if (fetch.call.checks_acls()) authorize(fetch, fetch.topics.back());
  }
  const meta::Topic* topic = fetch.topics.back().known;
  FetchEntry& e = fetch.entries.emplace_back();
  e.topic = fetch.topics.size() - 1;
  if (kept != nullptr) {
    e.key = kept->first;
    kept->second.entry = fetch.entries.size() - 1;
  }
  e.index = p.partition;
  e.from = Offset(p.fetch_offset);
  e.bytes_max = static_cast<size_t>(std::max(p.partition_max_bytes, 0));
  e.check.current = LeaderEpoch(p.current_leader_epoch);
  // Followers serve only consumers whose version can read from followers.
  if (fetch.replica < 0 && fetch.call.version() >= 11 && topic != nullptr) {
    // A leader that is still restoring its log would show a wrong end.
    const meta::Partition* state = topic->partitions.find(PartitionId(p.partition));
    e.check.from_follower = state == nullptr || state->leader != fetch.call.broker().config().node_id;
  }
  if (fetch.replica < 0) e.last_fetched_epoch = LeaderEpoch(p.last_fetched_epoch);
  if (fetch.topics.back().denied) {
    e.error = ErrorCode::topic_authorization_failed;
    return e;
  }
  if (topic == nullptr) {
    e.error = by_id ? ErrorCode::unknown_topic_id : ErrorCode::unknown_topic_or_partition;
    return e;
  }
  const PartitionRef* found = fetch.call.view().partition(topic->id, p.partition);
  if (found == nullptr) {
    e.error = absence(topic, p.partition, fetch.call.broker().config().node_id);
    return e;
  }
  e.partition = *found;
  if (kept != nullptr) {
    ++fetch.session->looks;
    fetch.session->watch(*kept, e.partition);
  }
  if (fetch.replica >= 0 && is_new) report_to_leader(fetch, e, p);
  if (fetch.replica >= 0) throttle(fetch, e, *topic);
  if (!fetch.rack.empty()) prefer_replica(fetch, e);
  return e;
}

}  // namespace

bool follows_racks(const FetchState& fetch) {
  const std::optional<std::string> selector =
      fetch.call.broker().config().setting(*fetch.call.view().image, "replica.selector.class");
  return selector && selector->ends_with("RackAwareReplicaSelector");
}

void add_entries(FetchState& fetch, const wire::FetchRequest& request) {
  if (fetch.replica < 0 && !request.rack_id.empty() && follows_racks(fetch)) fetch.rack = request.rack_id;
  FetchSession* const session = fetch.session.get();
  if (session != nullptr && !session->of_replica)
    session->refresh(fetch.call.view().image, fetch.call.now().mono_ms);
  const auto kept_for = [&](const FetchSession::Key& key) -> FetchSession::Kept* {
    const auto found = session->partitions.find(key);
    return found != session->partitions.end() ? &*found : nullptr;
  };
  if (!fetch.incremental) {
    for (const wire::FetchRequest::FetchTopic& t : request.topics) {
      for (const wire::FetchRequest::FetchPartition& p : t.partitions)
        add_entry(fetch, t.topic, t.topic_id, p,
                  session != nullptr ? kept_for({t.topic_id, t.topic, p.partition}) : nullptr, true);
    }
    return;
  }
  fetch.entries.reserve(session->due.size());
  const auto add_due = [&](const FetchSession::Key& key) {
    if (FetchSession::Kept* kept = kept_for(key)) (void)add_session_entry(fetch, *kept);
  };
  // A session begins after the partition that had records last, so that a full answer starves none.
  const auto first = session->due.lower_bound(session->first);
  std::for_each(first, session->due.end(), add_due);
  std::for_each(session->due.begin(), first, add_due);
}

FetchEntry& add_session_entry(FetchState& fetch, FetchSession::Kept& kept) {
  FetchSession::Partition& p = kept.second;
  FetchEntry& e =
      add_entry(fetch, kept.first.topic, kept.first.topic_id, p.asked, &kept, std::exchange(p.fresh, false));
  e.told_high_watermark = p.high_watermark;
  e.told_log_start = p.log_start;
  e.told_error = p.had_error;
  return e;
}

void authorize_again(FetchState& fetch) {
  for (FetchState::Topic& t : fetch.topics) authorize(fetch, t);
  for (FetchEntry& e : fetch.entries) {
    if (!fetch.topics[e.topic].denied) continue;
    e.error = ErrorCode::topic_authorization_failed;
    fetch.found_bytes -= std::exchange(e.found, {}).bytes;
  }
}

}  // namespace millrace::broker
