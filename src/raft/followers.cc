#include "raft/followers.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/assert.h"
#include "base/time.h"

namespace millrace::raft {

void Followers::refresh(int64_t now_ms) {
  const VoterSet& m = log_.membership();
  std::erase_if(progress_, [&m](const auto& p) { return !m.contains(p.first); });
  for (const std::vector<NodeId>* nodes : {&m.voters, &m.learners}) {
    for (const NodeId node : *nodes) {
      if (node != options_.self && !progress_.contains(node)) progress_[node] = unknown(now_ms, now_ms);
    }
  }
}

Followers::Progress Followers::unknown(int64_t heard_ms, int64_t now_ms) const {
  Progress p;
  p.next = log_.last_index() + 1;
  p.last_heard_ms = heard_ms;
  p.next_beat_ms = now_ms;
  return p;
}

void Followers::restart(NodeId node, const LeaderState& leader) {
  const auto at = progress_.find(node);
  if (at == progress_.end()) return;
  Progress& p = at->second;
  const Progress before = std::exchange(p, unknown(p.last_heard_ms, leader.now_ms));
  p.directory = before.directory;
  // A node asks to join until its log says that it is a member. If each request began the newest snapshot, none might ever
  // arrive. The replies say which bytes the node still has.
  if (before.flow == Flow::snapshot) {
    p.flow = Flow::snapshot;
    p.snapshot = before.snapshot;
    p.snapshot_offset = before.snapshot_offset;
  }
  replicate(node, p, true, leader);
}

// --- sending ---

void Followers::send_to_all(const LeaderState& leader) {
  for (auto& [node, p] : progress_) replicate(node, p, false, leader);
}

void Followers::send_due_heartbeats(const LeaderState& leader) {
  for (auto& [node, p] : progress_) {
    if (leader.now_ms >= p.next_beat_ms) replicate(node, p, true, leader);
  }
}

int64_t Followers::next_heartbeat_ms() const {
  int64_t at = kNoDeadline;
  for (const auto& [node, p] : progress_) at = std::min(at, p.next_beat_ms);
  return at;
}

// Sends the entries that `to` may get now. `beat`: sends at least a heartbeat, and repeats messages that may
// have been lost.
void Followers::replicate(NodeId to, Progress& p, bool beat, const LeaderState& leader) {
  if (beat) p.next_beat_ms = leader.now_ms + options_.heartbeat_ms;
  if (p.flow == Flow::snapshot) {
    if (beat) send_chunk(to, p, leader);
    return;
  }
  while (true) {
    const LogIndex prev = p.next - 1;
    const std::optional<Term> prev_term = log_.term_at(prev);
    if (!prev_term) {
      begin_snapshot(to, p, leader);
      return;
    }
    if (p.flow == Flow::probe && p.probing && !beat) return;
    AppendRequest request{prev, *prev_term, leader.commit, {}};
    const bool room = p.flow == Flow::probe || p.inflight.size() < options_.inflight_max;
    if (room && p.next <= log_.last_index()) request.entries = log_.slice(p.next, options_.append_bytes_max);
    if (request.entries.empty() && !beat && p.commit_sent >= leader.commit && p.flow != Flow::probe) return;

    const bool more = !request.entries.empty();
    if (more && p.flow == Flow::replicate) {
      p.inflight.push_back(request.entries.back().index);
      p.next = request.entries.back().index + 1;
    }
    p.commit_sent = leader.commit;
    p.next_beat_ms = leader.now_ms + options_.heartbeat_ms;
    send(to, std::move(request), leader);
    if (p.flow == Flow::probe) {
      p.probing = true;
      return;
    }
    if (!more) return;
    beat = false;
  }
}

void Followers::begin_snapshot(NodeId to, Progress& p, const LeaderState& leader) {
  ASSERT(snapshot_ != nullptr && snapshot_->meta.index >= log_.base_index());
  p.flow = Flow::snapshot;
  p.inflight.clear();
  p.probing = false;
  p.snapshot = snapshot_;
  p.snapshot_offset = 0;
  send_chunk(to, p, leader);
}

void Followers::send_chunk(NodeId to, Progress& p, const LeaderState& leader) {
  const Slice& data = p.snapshot->data;
  const uint64_t count = std::min<uint64_t>(options_.snapshot_chunk_bytes, data.size() - p.snapshot_offset);
  p.next_beat_ms = leader.now_ms + options_.heartbeat_ms;
  send(to,
       SnapshotRequest{p.snapshot->meta, p.snapshot_offset, data.size(), data.sub(p.snapshot_offset, count)},
       leader);
}

void Followers::send(NodeId to, decltype(Message::body) body, const LeaderState& leader) {
  outbox_.push_back(
      Message{options_.self, to, leader.term, std::move(body), leader.now_ms, options_.directory});
}

// --- replies ---

// Records the reply's time. Returns the sender's Progress, or null if this node does not replicate to it.
Followers::Progress* Followers::answered(const Message& m, int64_t now_ms) {
  const auto at = progress_.find(m.from);
  if (at == progress_.end()) return nullptr;
  Progress& p = at->second;
  if (p.directory != m.directory && p.answered_ms != INT64_MIN) p = unknown(now_ms, now_ms);
  p.directory = m.directory;
  p.last_heard_ms = now_ms;
  p.answered_ms = std::max(p.answered_ms, std::min(m.asked_mono_ms, now_ms));
  return &p;
}

bool Followers::on_append_reply(const Message& m, const AppendReply& reply, const LeaderState& leader) {
  Progress* const who = answered(m, leader.now_ms);
  if (who == nullptr) return false;
  Progress& p = *who;
  if (reply.success) {
    if (reply.match > log_.last_index()) return false;  // beyond this log: not a valid reply
    p.match = std::max(p.match, reply.match);
    while (!p.inflight.empty() && p.inflight.front() <= p.match) p.inflight.pop_front();
    if (p.flow == Flow::snapshot && p.match < p.snapshot->meta.index) return false;
    if (p.flow != Flow::replicate) {
      p.flow = Flow::replicate;
      p.snapshot.reset();
      p.inflight.clear();
      p.next = p.match + 1;
    }
    p.next = std::max(p.next, p.match + 1);
    p.probing = false;
    return true;
  }
  if (p.flow == Flow::snapshot) return false;
  if (p.flow == Flow::replicate ? reply.prev_index <= p.match : reply.prev_index != p.next - 1)
    return false;  // stale
  // The follower lacks entries that it has acknowledged: its disk was lost. With the old match index the
  // leader would repeat the same request for ever.
  if (reply.prev_index <= p.match) p.match = LogIndex(0);
  p.flow = Flow::probe;
  p.inflight.clear();
  p.probing = false;
  // Skip whole terms: no entry above the hint can agree, and no entry of this log with a newer term than the
  // hint's.
  const LogIndex agree =
      log_.newest_at_or_below(std::min(reply.hint_index, reply.prev_index - 1), reply.hint_term);
  p.next = std::max(p.match + 1, agree + 1);
  if (reply.hint_index < log_.base_index()) p.next = std::max(p.match, reply.hint_index) + 1;
  replicate(m.from, p, false, leader);
  return false;
}

void Followers::on_snapshot_reply(const Message& m, const SnapshotReply& reply, const LeaderState& leader) {
  Progress* const who = answered(m, leader.now_ms);
  if (who == nullptr) return;
  Progress& p = *who;
  if (p.flow != Flow::snapshot || p.snapshot->meta.index != reply.index) return;
  if (reply.next_offset > p.snapshot->data.size() || reply.next_offset == p.snapshot_offset) return;
  p.snapshot_offset = reply.next_offset;
  send_chunk(m.from, p, leader);
}

// --- progress ---

std::optional<LogIndex> Followers::match_of(NodeId node) const {
  const auto at = progress_.find(node);
  if (at == progress_.end()) return std::nullopt;
  return at->second.match;
}

bool Followers::votes(NodeId node) const {
  const auto at = progress_.find(node);
  return at != progress_.end() && log_.membership().votes_with(node, at->second.directory);
}

bool Followers::answers_with(NodeId node, const Uuid& directory) const {
  const Uuid& last = progress_.at(node).directory;
  return last.is_zero() || directory.is_zero() || last == directory;
}

LogIndex Followers::majority_match(LogIndex own) const {
  std::vector<LogIndex> matches;
  for (const NodeId node : log_.membership().voters)
    matches.push_back(node == options_.self ? own : votes(node) ? progress_.at(node).match : LogIndex(0));
  std::sort(matches.begin(), matches.end(), std::greater<>());
  return matches[log_.membership().majority() - 1];
}

int64_t Followers::majority_answered_ms() const {
  std::vector<int64_t> answered;
  for (const NodeId node : log_.membership().voters)
    answered.push_back(node == options_.self ? INT64_MAX
                       : votes(node)         ? progress_.at(node).answered_ms
                                             : INT64_MIN);
  std::sort(answered.begin(), answered.end(), std::greater<>());
  return answered[log_.membership().majority() - 1];
}

bool Followers::is_majority_active(int64_t now_ms) const {
  size_t heard = 0;
  for (const NodeId node : log_.membership().voters) {
    if (node == options_.self) {
      ++heard;
      continue;
    }
    if (votes(node) && now_ms - progress_.at(node).last_heard_ms < options_.election_timeout_ms) ++heard;
  }
  return heard >= log_.membership().majority();
}

std::vector<PeerStatus> Followers::statuses() const {
  std::vector<PeerStatus> out;
  for (const auto& [node, p] : progress_)
    out.push_back({node, p.match, p.last_heard_ms, votes(node), p.answered_ms});
  return out;
}

}  // namespace millrace::raft
