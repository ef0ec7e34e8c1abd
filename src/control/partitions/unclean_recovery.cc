#include "control/partitions/unclean_recovery.h"

#include <fmt/format.h>

#include <algorithm>

#include "control/draft.h"
#include "control/partitions/placement.h"

namespace millrace::control {

void ReportedLogs::update(const BrokerHeartbeat& heartbeat, const meta::Image& image) {
  supported = heartbeat.logs.has_value();
  if (!supported || heartbeat.logs->empty()) return by_partition.clear();
  for (const LogReport& report : *heartbeat.logs) by_partition[report.partition] = report;
  std::erase_if(by_partition, [&](const auto& entry) {
    const meta::Partition* p = image.partition(entry.first.topic, entry.first.partition);
    return p == nullptr || p->leader_epoch != entry.second.leader_epoch;
  });
}

UncleanRecovery::UncleanRecovery(Draft& draft, const PartitionKey& key, const PartitionRules& rules,
                                 const std::map<BrokerId, ReportedLogs>& reported)
    : draft_(draft), key_(key), rules_(rules), state_(*draft.image().partition(key.topic, key.partition)) {
  for (const BrokerId broker : state_.replicas) {
    Replica& replica = replicas_.emplace_back(Replica{broker, is_usable(draft.image(), broker)});
    const auto logs = reported.find(broker);
    if (!replica.live || logs == reported.end()) continue;
    replica.reports = logs->second.supported;
    const auto log = logs->second.by_partition.find(key);
    if (log != logs->second.by_partition.end() && log->second.leader_epoch == state_.leader_epoch)
      replica.log = &log->second;
  }
}

bool UncleanRecovery::is_automatic() const {
  if (state_.leader != kNoBroker) return false;
  const auto is_known = [this](const Replica& r) {
    return r.is(LogReport::State::open) || r.is(LogReport::State::lost) ||
           !std::ranges::contains(state_.last_known_elr, r.broker);
  };
  if (!state_.awaits_comparison()) return rules_.unclean || last_leader() != nullptr;
  return possible_holders().empty() && std::ranges::all_of(replicas_, is_known);
}

// Recovered metadata may lack a move to any broker. And if the replicas were restored from before a move, the backups
// of other brokers have the records.
std::vector<BrokerId> UncleanRecovery::possible_holders() const {
  std::vector<BrokerId> absent;
  const bool recovered = state_.unclean_epoch == state_.leader_epoch;
  if (!state_.awaits_comparison() || (!recovered && std::ranges::any_of(replicas_, &Replica::has_records)))
    return absent;
  draft_.image().brokers().for_each([&](BrokerId id, const meta::BrokerRef& broker) {
    if (broker->fenced && std::ranges::count(replicas_, id, &Replica::broker) == 0) absent.push_back(id);
  });
  return absent;
}

// A broker that is the whole cluster stays the leader even of a partition whose log it has lost.
Outcome UncleanRecovery::check_needed() const {
  const bool only_log_lost = replicas_.size() == 1 && replicas_.front().is(LogReport::State::lost) &&
                             state_.reset_epoch != state_.leader_epoch;
  if (state_.leader != kNoBroker && !only_log_lost)
    return {ErrorCode::election_not_needed, "Leader election not needed for topic partition."};
  for (const Replica& r : replicas_) {
    if (r.live && r.reports && r.log == nullptr)
      return {ErrorCode::request_timed_out,
              fmt::format("Broker {} has not reported its log yet.", r.broker.v)};
  }
  return {};
}

const UncleanRecovery::Replica* UncleanRecovery::last_leader() const {
  if (!state_.isr.empty() || !state_.elr.empty() || state_.awaits_comparison()) return nullptr;
  for (const Replica& r : replicas_) {
    // The end of a repaired log can be a marker that no other replica has.
    const bool readable = r.is(LogReport::State::open) ? !r.log->incomplete : r.live && !r.reports;
    if (readable && std::ranges::contains(state_.last_known_elr, r.broker) &&
        directory_is_online(state_, *draft_.image().broker(r.broker)))
      return &r;
  }
  return nullptr;
}

// The leader's log had all committed records, and may have lost its end. A higher epoch that begins within that log
// is one that was never committed (as in figure 3.7 of the Raft thesis).
const UncleanRecovery::Replica* UncleanRecovery::longest_continuation(const Replica& leader) const {
  const Replica* best = &leader;
  for (const Replica& r : replicas_) {
    if (leader.log == nullptr || !r.has_records() || r.log->log_end <= leader.log->log_end) continue;
    const bool continues =
        r.log->last_epoch == leader.log->last_epoch || r.log->last_epoch_start >= leader.log->log_end;
    if (continues && r.rank() > best->rank()) best = &r;
  }
  return best;
}

// Whatever such a log has committed or deleted may have been given up in that election.
bool UncleanRecovery::is_superseded(const Replica& replica, const Replica& by) const {
  const auto lies_between = [&](LeaderEpoch election) {
    return replica.log->last_epoch < election && election <= by.log->last_epoch;
  };
  return lies_between(state_.unclean_election_epoch) || lies_between(state_.earlier_election_epoch);
}

// A leader can commit the records of an earlier epoch without writing one of its own. Records of an epoch between
// the two were then never committed, although they are newer (figure 3.7 of the Raft thesis).
bool UncleanRecovery::contradicts_committed(const Replica& replica) const {
  const LogReport& log = *replica.log;
  return std::ranges::any_of(replicas_, [&](const Replica& other) {
    if (!other.has_records() || other.log->last_epoch >= log.last_epoch || is_superseded(other, replica))
      return false;
    // An empty log reports the last epoch that it has begun, even if nothing was written in it.
    if (!replica.has_records()) return other.log->log_end > log.log_end;
    return log.committed_epoch <= other.log->last_epoch && log.last_epoch_start < other.log->high_watermark;
  });
}

const UncleanRecovery::Replica* UncleanRecovery::best() const {
  if (const Replica* leader = last_leader()) return longest_continuation(*leader);

  const Replica* best = nullptr;
  for (const Replica& r : replicas_) {
    if (!r.is(LogReport::State::open) || contradicts_committed(r)) continue;
    if (best == nullptr || r.rank() > best->rank()) best = &r;
  }
  // A follower that began empty at its leader's log start has no epoch, but all earlier records were deleted.
  for (const Replica& r : replicas_) {
    const bool emptied = r.is(LogReport::State::open) && r.log->last_epoch == kNoLeaderEpoch &&
                         !r.has_records() && r.log->log_end > Offset(0) && !r.log->incomplete;
    if (!emptied || r.log->log_end < best->log->log_end) continue;
    // It may also have missed an unclean election. In that doubt, the records are kept.
    if (!best->has_records() || !is_superseded(r, *best)) best = &r;
  }
  if (best != nullptr && best->log->log_end > Offset(0)) return best;
  // During an upgrade, an unknown log is better than one that is known to be empty.
  for (const Replica& r : replicas_) {
    if (r.live && !r.reports && directory_is_online(state_, *draft_.image().broker(r.broker))) return &r;
  }
  return best;
}

Outcome UncleanRecovery::elect() {
  if (Outcome needed = check_needed(); !needed.ok()) return needed;
  const Replica* chosen = best();
  if (chosen == nullptr) {
    return {ErrorCode::eligible_leaders_not_available,
            fmt::format("No live replica has a log: {}. Start any broker that is down. Only if the records "
                        "are lost for good, `millrace partition reset` starts the partition empty.",
                        text())};
  }
  if (chosen->log != nullptr && chosen->log->last_epoch >= state_.unclean_election_epoch)
    state_.earlier_election_epoch = state_.unclean_election_epoch;
  make_leader(chosen->broker);
  const std::string lost = chosen->log == nullptr
                               ? "Any records that it lacks"
                               : fmt::format("Any records from offset {} on", chosen->log->log_end.v);
  return {ErrorCode::none, fmt::format("Broker {} becomes the leader. {} are lost: {}. Transactions whose "
                                       "commit marker is lost are aborted in this partition.",
                                       chosen->broker.v, lost, text())};
}

Outcome UncleanRecovery::reset() {
  if (Outcome needed = check_needed(); !needed.ok()) return needed;
  const Replica* chosen = best();
  if (chosen != nullptr && (chosen->log == nullptr || chosen->has_records())) {
    return {ErrorCode::invalid_request,
            fmt::format(
                "The partition is not lost: {}. `millrace partition elect --unclean` keeps these records.",
                text())};
  }
  for (const Replica& r : replicas_) {
    if (chosen == nullptr && r.is(LogReport::State::lost)) chosen = &r;
  }
  const BrokerId leader =
      chosen != nullptr ? chosen->broker
                        : substitute(draft_.image(), state_.replicas, static_cast<size_t>(key_.partition.v));
  if (leader == kNoBroker) {
    return {
        ErrorCode::eligible_leaders_not_available,
        fmt::format("No broker can take the partition: {}. Start a broker, or restart one without its failed "
                    "data directory.",
                    text())};
  }
  if (chosen == nullptr) {
    std::erase(state_.adding_replicas, state_.replicas.front());
    std::erase(state_.removing_replicas, state_.replicas.front());
    state_.replicas.front() = leader;
  }
  state_.reset_epoch = state_.leader_epoch + 1;
  make_leader(leader);
  const Offset start = chosen != nullptr ? chosen->log->log_end : Offset(0);
  return {ErrorCode::none,
          fmt::format(
              "Broker {} starts the partition empty, at offset {}. This gives up all its records: {}. The "
              "offsets that consumer groups have committed for it become invalid.",
              leader.v, start.v, text())};
}

void UncleanRecovery::make_leader(BrokerId broker) {
  if (!directory_is_online(state_, *draft_.image().broker(broker)) ||
      state_.reset_epoch > state_.leader_epoch) {
    const auto at = static_cast<size_t>(std::ranges::find(state_.replicas, broker) - state_.replicas.begin());
    if (at < state_.directories.size()) state_.directories[at] = sole_directory(draft_.image(), broker);
  }
  if (state_ != *draft_.image().partition(key_.topic, key_.partition)) {
    ++state_.partition_epoch;
    draft_.add(meta::PartitionRecord{key_.topic, key_.partition, state_});
  }
  PartitionChange change(draft_.image(), key_.topic, key_.partition, rules_);
  draft_.add(*change.elect_uncleanly(broker).build());
}

std::string UncleanRecovery::Replica::text() const {
  if (!live) return "is down";
  if (log == nullptr) return "runs a release that does not report its log";
  if (is(LogReport::State::offline)) return "cannot read its log";
  if (is(LogReport::State::lost)) return "has lost its log";
  if (!has_records()) return "has no records";
  return fmt::format("has offsets {} to {} (last leader epoch {}){}", log->log_start.v, log->log_end.v - 1,
                     log->last_epoch.v, log->incomplete ? " with gaps" : "");
}

std::string UncleanRecovery::text() const {
  std::vector<std::string> parts;
  for (const Replica& r : replicas_) {
    const bool complete = !r.live && std::ranges::contains(state_.elr, r.broker);
    parts.push_back(fmt::format("broker {} {}{}", r.broker.v, r.text(),
                                complete ? " and had all committed records" : ""));
  }
  for (const BrokerId broker : possible_holders())
    parts.push_back(fmt::format("broker {} is down and may have the log from a move", broker.v));
  return fmt::format("{}", fmt::join(parts, "; "));
}

}  // namespace millrace::control
