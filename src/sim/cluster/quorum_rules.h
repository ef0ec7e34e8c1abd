// Rules that hold between the members of a quorum at every moment, checked from their Raft states alone.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "raft/raft.h"

namespace millrace::sim {

/// A running node. Nodes that are down are not checked, because their Raft state cannot be read.
struct QuorumVoter {
  BrokerId id;
  const raft::Raft* core = nullptr;
};

/// Checks that every entry which a node acknowledged to the present leader is in that node's log, unless a
/// later leader replaced it. Returns what is wrong; empty: nothing.
std::string forgotten_entry(const std::vector<QuorumVoter>& nodes);

/// Checks Raft's leader completeness before any election: a node that lacks the newest committed entry (index
/// `newest`, term `term`) must be unable to win with the present logs. Returns the violation, or an empty
/// string.
std::string incomplete_candidate(const std::vector<QuorumVoter>& nodes, LogIndex newest, Term term);

/// Checks that a majority can have voted for the leader of each term. A voter is ruled out if it is still in
/// an earlier term, or is in the same term without a vote for that leader.
class VoteMemory {
 public:
  /// Returns what is wrong so far; empty: nothing.
  std::string look(const std::vector<QuorumVoter>& nodes);

 private:
  struct Leadership {
    BrokerId leader;
    raft::VoterSet members;
    std::set<BrokerId> deniers;
  };
  std::map<Term, Leadership> leaderships_;                 // only the newest terms are kept
  std::map<BrokerId, std::vector<BrokerId>> voters_seen_;  // by each node at the last look
};

}  // namespace millrace::sim
