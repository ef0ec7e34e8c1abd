// VoterSet changes: thesis 4, one server at a time.
#include <algorithm>

#include "raft/raft.h"

namespace millrace::raft {
namespace {

void insert_node(std::vector<NodeId>& nodes, NodeId node) {
  nodes.insert(std::lower_bound(nodes.begin(), nodes.end(), node), node);
}

}  // namespace

Result<LogIndex> Raft::change_membership(ChangeKind kind, NodeId node, Now now, const Uuid& directory) {
  see(now);
  if (role_ != Role::leader || transfer_to_ != kNobody)
    return Error(ErrorCode::not_controller, "not the leader");
  // Two changes at once could lead to two majorities without a common node. So could a change that is
  // proposed before the leader has committed an entry of its own term, because a change by an earlier leader
  // may be pending.
  if (log_.membership_index() > commit_ || first_of_term_ > commit_) {
    return Error(ErrorCode::concurrent_transactions, "an earlier change is not committed yet");
  }
  VoterSet next = membership();
  switch (kind) {
    case ChangeKind::add_learner:
      if (node.v < 0 || next.contains(node))
        return Error(ErrorCode::invalid_argument, "the node is a member already");
      insert_node(next.learners, node);
      break;
    case ChangeKind::promote_learner: {
      if (!next.is_learner(node)) return Error(ErrorCode::invalid_argument, "only learners become voters");
      if (!followers_.answers_with(node, directory))
        return Error(ErrorCode::invalid_argument, "the learner answers with another directory");
      if (log_.last_index() - *followers_.match_of(node) > options_.promotable_lag) {
        return Error(ErrorCode::invalid_argument, "the learner is too far behind");
      }
      std::erase(next.learners, node);
      insert_node(next.voters, node);
      if (!directory.is_zero()) {
        next.directories.emplace_back(node, directory);
        std::ranges::sort(next.directories, [](const auto& a, const auto& b) { return a.first < b.first; });
      }
      break;
    }
    case ChangeKind::remove:
      if (!next.contains(node)) return Error(ErrorCode::invalid_argument, "the node is not a member");
      if (next.is_only_voter(node)) {
        return Error(ErrorCode::invalid_argument, "the last voter cannot be removed");
      }
      std::erase(next.voters, node);
      std::erase(next.learners, node);
      std::erase_if(next.directories, [node](const auto& d) { return d.first == node; });
      break;
  }
  const LogIndex index = log_.last_index() + 1;
  append_entry(EntryKind::membership, Slice(encode_membership(next)));
  followers_.refresh(now_ms_);
  replicate_all();
  return index;
}

bool Raft::may_vote() const {
  const Uuid* directory = membership().directory_of(options_.self);
  return directory != nullptr ? *directory == options_.directory : options_.may_vote;
}

void Raft::replace_directory(const Uuid& directory) {
  options_.directory = directory;
  options_.may_vote = false;
  become_follower(hard_.term, kNobody);
}

void Raft::restart_peer(NodeId node) {
  if (role_ == Role::leader) followers_.restart(node, leader_state());
}

}  // namespace millrace::raft
