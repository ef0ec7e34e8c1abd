#include "sim/cluster/quorum_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace millrace::sim {

namespace {

constexpr size_t kLeadershipsKept = 4;

const raft::Raft* core_of(const std::vector<QuorumVoter>& nodes, BrokerId id) {
  const auto at = std::ranges::find_if(nodes, [id](const QuorumVoter& v) { return v.id == id; });
  return at == nodes.end() ? nullptr : at->core;
}

std::string judge_peers(const std::vector<QuorumVoter>& nodes, const QuorumVoter& leads) {
  const raft::Raft& leader = *leads.core;
  for (const raft::PeerStatus& p : leader.peers()) {
    const raft::Raft* core = core_of(nodes, p.node);
    if (core == nullptr || core->term() > leader.term()) continue;
    if (std::max(core->log().base_index(), leader.log().base_index()) >= p.match) continue;
    if (core->log().term_at(p.match) == leader.log().term_at(p.match)) continue;
    return fmt::format(
        "node {} acknowledged entry {} to node {}, which leads in term {}, and does not have it", p.node.v,
        p.match.v, leads.id.v, leader.term().v);
  }
  return {};
}

}  // namespace

std::string forgotten_entry(const std::vector<QuorumVoter>& nodes) {
  for (const QuorumVoter& node : nodes) {
    if (!node.core->leads()) continue;
    std::string wrong = judge_peers(nodes, node);
    if (!wrong.empty()) return wrong;
  }
  return {};
}

std::string VoteMemory::look(const std::vector<QuorumVoter>& nodes) {
  for (const QuorumVoter& n : nodes) {
    const std::vector<BrokerId> before = std::exchange(voters_seen_[n.id], n.core->membership().voters);
    if (!n.core->leads()) continue;
    // If this leader has changed the voters itself, those that elected it are not known here. Its snapshot may
    // hide such a change.
    const raft::EntryLog& log = n.core->log();
    const bool as_elected = before == n.core->membership().voters ||
                            log.term_at(std::max(log.membership_index(), log.base_index())) != n.core->term();
    leaderships_.try_emplace(n.core->term(),
                             Leadership{n.id, as_elected ? n.core->membership() : raft::VoterSet(), {}});
  }
  while (leaderships_.size() > kLeadershipsKept) leaderships_.erase(leaderships_.begin());
  for (auto& [term, leadership] : leaderships_) {
    const std::vector<BrokerId>& voters = leadership.members.voters;
    if (voters.empty()) continue;
    for (const BrokerId id : voters) {
      const raft::Raft* core = core_of(nodes, id);
      // In a later term the node may have forgotten its vote; in an earlier one it has not voted in this
      // term.
      if (core != nullptr &&
          (core->term() < term || (core->term() == term && core->vote() != leadership.leader)))
        leadership.deniers.insert(id);
    }
    const size_t supporters = voters.size() - leadership.deniers.size();
    if (supporters >= leadership.members.majority()) continue;
    return fmt::format("node {} led in term {}, and only {} of {} voters can have voted for it",
                       leadership.leader.v, term.v, supporters, voters.size());
  }
  return {};
}

std::string incomplete_candidate(const std::vector<QuorumVoter>& nodes, LogIndex newest, Term term) {
  std::vector<QuorumVoter> voters;
  std::copy_if(nodes.begin(), nodes.end(), std::back_inserter(voters),
               [](const QuorumVoter& v) { return v.core->membership().is_voter(v.id); });
  for (const QuorumVoter& candidate : voters) {
    const raft::EntryLog& log = candidate.core->log();
    if (log.base_index() >= newest || log.term_at(newest) == term) continue;
    const raft::VoterSet& asked = candidate.core->membership();
    const auto supporters = std::ranges::count_if(voters, [&](const QuorumVoter& voter) {
      if (!asked.is_voter(voter.id)) return false;
      const raft::EntryLog& theirs = voter.core->log();
      if (log.last_term() != theirs.last_term()) return log.last_term() > theirs.last_term();
      return log.last_index() >= theirs.last_index();
    });
    if (static_cast<size_t>(supporters) < asked.majority()) continue;
    return fmt::format(
        "entry {} of term {} is committed, and node {}, which lacks it, has what {} of {} voters ask "
        "of a leader",
        newest.v, term.v, candidate.id.v, supporters, asked.voters.size());
  }
  return {};
}

}  // namespace millrace::sim
