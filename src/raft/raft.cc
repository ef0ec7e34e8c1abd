// The common part of the Raft core: incoming messages and their terms, timers, persistence, output.
#include "raft/raft.h"

#include <algorithm>

#include "base/assert.h"

namespace millrace::raft {

Result<std::unique_ptr<Raft>> Raft::open(Options options, Restored restored, Now now) {
  ASSERT(options.self != kNobody);
  ASSERT(options.heartbeat_ms > 0 && options.heartbeat_ms < options.election_timeout_ms);
  SnapshotMeta base;
  base.membership = std::move(restored.initial);
  std::shared_ptr<const Snapshot> snapshot;
  if (restored.snapshot) {
    base = restored.snapshot->meta;
    snapshot = std::make_shared<const Snapshot>(std::move(*restored.snapshot));
  }
  EntryLog log(std::move(base));
  for (Entry& e : restored.entries) {
    if (e.index <= log.base_index()) continue;
    if (e.index != log.last_index() + 1 || e.term < log.last_term() || e.term > restored.hard_state.term) {
      return Error(ErrorCode::corrupt,
                   "raft: entry " + std::to_string(e.index.v) + " does not follow the one before");
    }
    if (e.kind == EntryKind::membership) {
      const Result<VoterSet> m = decode_membership(e.payload.view());
      if (!m.ok()) return m.error();
    }
    log.append(std::move(e));
  }
  return std::unique_ptr<Raft>(
      new Raft(options, restored.hard_state, std::move(log), std::move(snapshot), now));
}

Raft::Raft(Options options, HardState hard, EntryLog log, std::shared_ptr<const Snapshot> snapshot, Now now)
    : options_(options),
      now_ms_(now.mono_ms),
      hard_(hard),
      log_(std::move(log)),
      snapshot_(std::move(snapshot)),
      commit_(log_.base_index()),
      delivered_(log_.base_index()),
      election_timer_(options),
      leader_heard_ms_(now.mono_ms - options.election_timeout_ms),
      writes_(log_.last_index()),
      followers_(options_, log_, snapshot_, outbox_) {
  election_timer_.reset(now_ms_);
  if (is_voter() && membership().voters.size() == 1) election_timer_.expire(now_ms_);  // no other voter
}

// --- input ---

void Raft::step(Message m, Now now) {
  see(now);
  asked_ms_ = m.asked_mono_ms;
  if (m.to != options_.self || m.from == options_.self || m.from == kNobody) return;
  const auto* vote_request = std::get_if<VoteRequest>(&m.body);
  const auto* vote_reply = std::get_if<VoteReply>(&m.body);
  const bool from_leader =
      std::holds_alternative<AppendRequest>(m.body) || std::holds_alternative<SnapshotRequest>(m.body);

  if (m.term > hard_.term) {
    // A pre-vote carries a term that no node has entered yet, so it does not change this node's term. A vote
    // request is ignored while the leader is active.
    const bool pre = (vote_request != nullptr && vote_request->pre) ||
                     (vote_reply != nullptr && vote_reply->pre && vote_reply->granted);
    if (vote_request != nullptr && !vote_request->pre && !vote_request->transfer && hears_leader()) return;
    if (!pre) become_follower(m.term, from_leader ? m.from : kNobody);
  } else if (m.term < hard_.term) {
    // The reply tells the sender the newer term: an old leader steps down, a candidate catches up.
    if (from_leader) send(m.from, hard_.term, AppendReply{}, true);
    if (vote_request != nullptr) send(m.from, hard_.term, VoteReply{vote_request->pre, false}, true);
    return;
  }

  if (vote_request != nullptr) {
    on_vote_request(m, *vote_request);
  } else if (vote_reply != nullptr) {
    on_vote_reply(m, *vote_reply);
  } else if (from_leader) {
    if (role_ == Role::leader) return;  // a second leader in one term: impossible without a fault
    if (role_ != Role::follower || leader_ != m.from) become_follower(hard_.term, m.from);
    leader_heard_ms_ = now_ms_;
    election_timer_.reset(now_ms_);
    if (auto* append = std::get_if<AppendRequest>(&m.body)) on_append_request(m, *append);
    if (auto* snapshot = std::get_if<SnapshotRequest>(&m.body)) on_snapshot_request(m, *snapshot);
  } else if (const auto* append_reply = std::get_if<AppendReply>(&m.body)) {
    if (role_ == Role::leader) on_append_reply(m, *append_reply);
  } else if (const auto* snapshot_reply = std::get_if<SnapshotReply>(&m.body)) {
    if (role_ == Role::leader) followers_.on_snapshot_reply(m, *snapshot_reply, leader_state());
  } else if (std::holds_alternative<TimeoutNow>(m.body)) {
    if (role_ == Role::follower && m.from == leader_ && may_stand()) campaign(false, true);
  }
}

void Raft::tick(Now now) {
  see(now);
  if (role_ != Role::leader) {
    if (may_stand() && now_ms_ >= election_timer_.deadline_ms()) campaign(true, false);
    return;
  }
  if (transfer_to_ != kNobody && now_ms_ >= transfer_deadline_ms_) transfer_to_ = kNobody;
  // Check-quorum (thesis 6.2).
  if (!followers_.is_majority_active(now_ms_)) return become_follower(hard_.term, kNobody);
  followers_.send_due_heartbeats(leader_state());
}

int64_t Raft::next_deadline_mono_ms() const {
  if (role_ != Role::leader) return may_stand() ? election_timer_.deadline_ms() : kNoDeadline;
  return std::min(transfer_to_ != kNobody ? transfer_deadline_ms_ : kNoDeadline,
                  followers_.next_heartbeat_ms());
}

Result<LogIndex> Raft::propose(std::span<const Slice> payloads, Now now) {
  see(now);
  if (role_ != Role::leader) return Error(ErrorCode::not_controller, "not the leader");
  if (transfer_to_ != kNobody) return Error(ErrorCode::not_controller, "leadership is being handed over");
  size_t bytes = 0;
  for (const Slice& p : payloads) bytes += p.size();
  if (uncommitted_bytes_ > 0 && uncommitted_bytes_ + bytes > options_.uncommitted_bytes_max) {
    return Error(ErrorCode::limit_exceeded, "too many entries are uncommitted");
  }
  const LogIndex first = log_.last_index() + 1;
  for (const Slice& p : payloads) append_entry(EntryKind::payload, p);
  replicate_all();
  return first;
}

// --- persistence and output ---

void Raft::persisted(uint64_t ticket, Now now) {
  see(now);
  writes_.persisted(ticket, outbox_);
  ASSERT(writes_.durable_index() <= log_.last_index());
  if (role_ == Role::candidate && writes_.is_durable(vote_written_by_)) {
    votes_.insert(options_.self);
    count_votes();
  } else if (role_ == Role::leader) {
    advance_commit();
  }
}

Output Raft::take_output(bool may_persist) {
  Output out;
  if (may_persist) writes_.take(hard_, log_, out);
  if (out.snapshot) delivered_ = out.snapshot->meta.index;
  // Entries after a snapshot are handed out only after the snapshot.
  if (!writes_.has_untaken_snapshot()) {
    deliver(out);
    note_leadership(out);
  }
  out.send = std::exchange(outbox_, {});
  return out;
}

void Raft::deliver(Output& out) {
  const LogIndex upto = std::min(commit_, writes_.durable_index());
  while (delivered_ < upto) {
    ++delivered_;
    out.committed.push_back(log_.at(delivered_));
  }
}

void Raft::note_leadership(Output& out) {
  const bool leading = role_ == Role::leader && delivered_ >= first_of_term_;
  if (leading == told_.leading && (!leading || told_.term == hard_.term)) return;
  told_ = {leading, hard_.term};
  out.leadership = told_;
}

// --- shared by all roles ---

void Raft::become_follower(Term term, NodeId leader) {
  ASSERT(term >= hard_.term);
  if (term > hard_.term) {
    hard_ = {term, kNobody};
    writes_.hard_state_changed();
    writes_.drop_held();  // replies that belong to an earlier term
    incoming_.reset();
  }
  if (role_ == Role::leader) election_timer_.reset(now_ms_);
  role_ = Role::follower;
  leader_ = leader;
  if (leader != kNobody) election_timer_.on_leader_found();
  votes_.clear();
  followers_.clear();
  transfer_to_ = kNobody;
}

// `after_writes`: the message is sent only when all changes so far are durable.
void Raft::send(NodeId to, Term term, decltype(Message::body) body, bool after_writes) {
  Message m{options_.self, to, term, std::move(body), now_ms_, options_.directory};
  if (std::holds_alternative<AppendReply>(m.body) || std::holds_alternative<SnapshotReply>(m.body))
    m.asked_mono_ms = asked_ms_;
  if (after_writes && !writes_.is_durable(writes_.last_change())) {
    writes_.hold(std::move(m));
  } else {
    outbox_.push_back(std::move(m));
  }
}

void Raft::append_entry(EntryKind kind, Slice payload) {
  ASSERT(role_ == Role::leader);
  uncommitted_bytes_ += payload.size();
  const LogIndex index = log_.last_index() + 1;
  log_.append({index, hard_.term, kind, std::move(payload)});
  writes_.appended(index);
}

}  // namespace millrace::raft
