// Elections: thesis 3.4, pre-vote 9.6, leader stickiness 4.2.3.
#include "base/assert.h"
#include "raft/raft.h"

namespace millrace::raft {
namespace {

bool is_up_to_date(const VoteRequest& request, const EntryLog& log) {
  if (request.last_term != log.last_term()) return request.last_term > log.last_term();
  return request.last_index >= log.last_index();
}

}  // namespace

bool Raft::hears_leader() const {
  if (role_ == Role::leader) return true;
  return leader_ != kNobody && now_ms_ - leader_heard_ms_ < options_.election_timeout_ms;
}

void Raft::node_gone(NodeId node, Now now) {
  see(now);
  if (node == kNobody || node != leader_ || role_ != Role::follower) return;
  leader_ = kNobody;
  election_timer_.on_leader_gone(node, membership(), may_stand(), now_ms_);
}

void Raft::campaign(bool pre, bool transfer) {
  ASSERT(role_ != Role::leader && may_stand());
  election_timer_.on_campaign(membership(), now_ms_);
  votes_.clear();
  leader_ = kNobody;
  if (pre) {
    role_ = Role::pre_candidate;
    votes_.insert(options_.self);
  } else {
    role_ = Role::candidate;
    hard_ = {hard_.term + 1, options_.self};
    writes_.hard_state_changed();
    writes_.drop_held();
    incoming_.reset();
    vote_written_by_ = writes_.last_change();  // this node's own vote also counts only when it is on disk
  }
  const Term term = pre ? hard_.term + 1 : hard_.term;
  for (const NodeId node : membership().voters) {
    if (node == options_.self) continue;
    const Uuid* directory = membership().directory_of(node);
    send(node, term,
         VoteRequest{pre, !pre && transfer, log_.last_index(), log_.last_term(),
                     directory == nullptr ? Uuid{} : *directory},
         !pre);
  }
  count_votes();
}

void Raft::count_votes() {
  size_t granted = 0;
  for (const NodeId node : membership().voters) granted += votes_.contains(node) ? 1u : 0u;
  if (granted < membership().majority()) return;
  if (role_ == Role::pre_candidate) {
    campaign(false, false);
  } else if (role_ == Role::candidate) {
    become_leader();
  }
}

void Raft::become_leader() {
  ASSERT(role_ == Role::candidate && writes_.is_durable(vote_written_by_));
  role_ = Role::leader;
  leader_ = options_.self;
  votes_.clear();
  followers_.clear();
  followers_.refresh(now_ms_);
  uncommitted_bytes_ = 0;
  transfer_to_ = kNobody;
  first_of_term_ = log_.last_index() + 1;
  append_entry(EntryKind::no_op, {});
  replicate_all();
}

// A candidate may have a newer membership than a voter whose log lags behind. If it names this node's current
// directory, this node has been accepted with it again and may vote.
bool Raft::may_vote_for(const VoteRequest& request) const {
  return request.voter_directory.is_zero() ? may_vote() : request.voter_directory == options_.directory;
}

void Raft::on_vote_request(const Message& m, const VoteRequest& request) {
  if (!may_vote_for(request)) {
    send(m.from, hard_.term, VoteReply{request.pre, false}, true);
    return;
  }
  if (request.pre) {
    const bool grant = m.term > hard_.term && is_up_to_date(request, log_) && !hears_leader();
    // A refusal carries this node's term, so that a candidate with an older term catches up.
    send(m.from, grant ? m.term : hard_.term, VoteReply{true, grant, m.directory}, !grant);
    return;
  }
  const bool free = hard_.vote == m.from || (hard_.vote == kNobody && leader_ == kNobody);
  const bool grant = free && is_up_to_date(request, log_);
  if (grant && hard_.vote != m.from) {
    hard_.vote = m.from;
    writes_.hard_state_changed();
  }
  if (grant) {
    election_timer_.reset(now_ms_);
    if (role_ == Role::pre_candidate) role_ = Role::follower;
  }
  send(m.from, hard_.term, VoteReply{false, grant, m.directory}, true);
}

void Raft::on_vote_reply(const Message& m, const VoteReply& reply) {
  if (!reply.granted || !membership().votes_with(m.from, m.directory)) return;
  // Replies are addressed by node id, so this one may answer another process with this node's id.
  if (!reply.candidate_directory.is_zero() && reply.candidate_directory != options_.directory) return;
  if (reply.pre ? role_ != Role::pre_candidate || m.term != hard_.term + 1 : role_ != Role::candidate) return;
  votes_.insert(m.from);
  count_votes();
}

}  // namespace millrace::raft
