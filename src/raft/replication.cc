// Log replication: thesis 3.5 and 3.6. followers.h decides what the leader sends.
#include <algorithm>

#include "raft/raft.h"

namespace millrace::raft {

// --- the leader ---

void Raft::replicate_all() {
  followers_.send_to_all(leader_state());
  advance_commit();
}

void Raft::on_append_reply(const Message& m, const AppendReply& reply) {
  if (!followers_.on_append_reply(m, reply, leader_state())) return;
  const LogIndex committed = commit_;
  advance_commit();
  if (role_ != Role::leader) return;
  // If the commit index has advanced, advance_commit() has sent to all followers.
  if (commit_ == committed) followers_.send_to(m.from, leader_state());
  continue_transfer();
}

/// Commits up to the newest entry that a majority holds durably, if that entry is of the current term.
void Raft::advance_commit() {
  if (role_ != Role::leader) return;
  const LogIndex held = followers_.majority_match(writes_.durable_index());
  if (held <= commit_) return;
  if (log_.term_at(held) != hard_.term) return;
  for (LogIndex i = commit_ + 1; i <= held; ++i) {
    uncommitted_bytes_ -= std::min(uncommitted_bytes_, log_.at(i).payload.size());
  }
  commit_ = held;
  followers_.send_to_all(leader_state());
  // A leader that removed itself steps down only when that change is committed (thesis 4.2.2).
  if (!is_voter() && log_.membership_index() <= commit_) become_follower(hard_.term, kNobody);
}

int64_t Raft::led_until_mono_ms() const {
  if (role_ != Role::leader) return INT64_MIN;
  return followers_.majority_answered_ms();
}

Status Raft::transfer_leadership(NodeId to, Now now) {
  see(now);
  if (role_ != Role::leader) return Error(ErrorCode::not_controller, "not the leader");
  if (!followers_.votes(to)) {
    return Error(ErrorCode::invalid_argument, "leadership is moving to another voter");
  }
  transfer_to_ = to;
  transfer_sent_ = false;
  transfer_deadline_ms_ = now_ms_ + options_.election_timeout_ms;
  continue_transfer();
  return {};
}

void Raft::continue_transfer() {
  if (transfer_to_ == kNobody || transfer_sent_) return;
  const std::optional<LogIndex> match = followers_.match_of(transfer_to_);
  if (!match || *match < log_.last_index() || !followers_.votes(transfer_to_)) return;
  transfer_sent_ = true;
  send(transfer_to_, hard_.term, TimeoutNow{}, false);
}

// --- the follower ---

void Raft::on_append_request(const Message& m, AppendRequest& request) {
  AppendReply reply;
  reply.prev_index = request.prev_index;
  if (request.prev_index < log_.base_index()) {
    // Entries that a snapshot covers are committed, so they agree with the leader's.
    reply.success = true;
    reply.match = commit_;
    send(m.from, hard_.term, std::move(reply), true);
    return;
  }
  LogIndex last = request.prev_index;
  Term term = request.prev_term;
  for (const Entry& e : request.entries) {
    const bool follows = e.index == last + 1 && e.term >= term && e.term <= m.term;
    if (!follows) return;  // no correct leader sends this
    if (e.kind == EntryKind::membership && !decode_membership(e.payload.view()).ok()) return;
    last = e.index;
    term = e.term;
  }
  if (log_.term_at(request.prev_index) != request.prev_term) {
    reply.hint_index =
        log_.newest_at_or_below(std::min(request.prev_index - 1, log_.last_index()), request.prev_term);
    reply.hint_term = log_.term_at(reply.hint_index).value_or(Term(0));
    send(m.from, hard_.term, std::move(reply), true);
    return;
  }
  for (Entry& e : request.entries) {
    if (e.index <= log_.last_index()) {
      if (e.index <= log_.base_index() || log_.term_at(e.index) == e.term) continue;
      if (e.index <= commit_) return;  // contradicts a committed entry: no correct leader sends this
      log_.truncate_from(e.index);
      writes_.truncated(e.index);
    }
    const LogIndex index = e.index;
    log_.append(std::move(e));
    writes_.appended(index);
  }
  commit_ = std::max(commit_, std::min(request.commit, last));
  reply.success = true;
  reply.match = last;
  send(m.from, hard_.term, std::move(reply), true);
}

}  // namespace millrace::raft
