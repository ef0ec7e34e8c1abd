#include "client/admin/cluster/cluster_health.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "base/monitoring/broker_report.h"
#include "base/strings/name_list.h"
#include "base/strings/text.h"
#include "client/admin/moves/replication_throttle.h"
#include "client/ask_each.h"
#include "wire/messages/describe_configs.h"

namespace millrace::client {
namespace {

constexpr int64_t kControllerWaitMs = 2'000;
constexpr int64_t kVoterSilentMs = 5'000;

std::string partitions_text(int64_t count) {
  return fmt::format("{} partition{}", count, count == 1 ? "" : "s");
}

class HealthCheck {
 public:
  HealthCheck(Session& session, const ClusterState& state) : session_(session), state_(state) {}

  Result<ClusterHealth> run() {
    TRY(check_brokers());
    TRY(add_own_problems());
    // A request for a missing controller would block the later ones on its connection.
    if (!lacks_controller_) check_quorum_and_moves();
    TRY_ASSIGN(out_.partitions, partition_health(session_, state_));
    check_partitions();
    return std::move(out_);
  }

  Result<std::vector<Problem>> ask_brokers() {
    for (const auto& [id, broker] : state_.brokers) {
      if (broker.alive) out_.directories[id] = {};
    }
    TRY(add_own_problems());
    return std::move(out_.problems);
  }

 private:
  void add(std::string kind, int32_t node, std::string what, std::string why) {
    out_.problems.push_back({std::move(kind), node, std::move(what), std::move(why)});
  }

  Status check_brokers() {
    std::map<int32_t, wire::DescribeLogDirsRequest> requests;
    for (const auto& [id, broker] : state_.brokers) {
      if (broker.alive) requests[id] = {};  // no topics, so the response lists only the directories
    }
    TRY_ASSIGN(auto responses, ask_each(session_, std::move(requests)));
    for (const auto& [id, broker] : state_.brokers) {
      if (!broker.alive) {
        add("fenced", id, fmt::format("Broker {} is down", id),
            "The controller gets no heartbeats. Start it, or check its network.");
      } else if (!responses.contains(id)) {
        add("silent", id, fmt::format("Broker {} does not answer", id),
            fmt::format("It has stopped, or {} cannot be reached from here.",
                        io::to_string(broker.endpoint)));
      } else {
        out_.directories[id] = std::move(responses[id].results);
      }
    }
    return {};
  }

  Status add_own_problems() {
    std::map<int32_t, wire::DescribeConfigsRequest> requests;
    for (const int32_t id : out_.directories | std::views::keys) {
      auto& resource = requests[id].resources.emplace_back();
      resource.resource_type = kReportResource;
      resource.resource_name = kProblemsReport;
    }
    TRY_ASSIGN(const auto responses, ask_each(session_, std::move(requests)));
    // Several brokers often have the same problem.
    std::map<std::pair<std::string, std::string>, std::vector<int32_t>> reporters;
    std::vector<int32_t> unreported;
    size_t without_controller = 0;
    for (const int32_t id : out_.directories | std::views::keys) {
      const auto found = responses.find(id);
      const ErrorCode code = found == responses.end() || found->second.results.empty()
                                 ? ErrorCode::timed_out
                                 : error_from_wire(found->second.results[0].error_code);
      if (code != ErrorCode::none) {
        check_directories(id, {});
        if (code != ErrorCode::invalid_request) unreported.push_back(id);
        continue;
      }
      std::set<std::string> kinds;
      for (const auto& entry : found->second.results[0].configs) {
        const std::string line = entry.value.value_or("");
        std::string_view text = line;
        const std::string_view kind = take_until(text, ' ');
        reporters[{*kinds.emplace(kind).first, std::string(text)}].push_back(id);
      }
      without_controller += kinds.count("no_controller");
      check_directories(id, kinds);
    }
    if (!unreported.empty())
      out_.unchecked.push_back(
          fmt::format("The own checks of broker {} were not read. That needs DescribeConfigs on the cluster.",
                      first_names(unreported)));
    lacks_controller_ = without_controller > 0;
    if (lacks_controller_ && without_controller == out_.directories.size())
      out_.problems.insert(
          out_.problems.begin(),
          {"no_quorum", -1, "The quorum has no majority",
           "No leader can be elected, and nothing can be changed. Start the voters that are down."});
    for (const auto& [problem, nodes] : reporters) {
      std::string words = problem.first;
      std::ranges::replace(words, '_', ' ');
      if (problem.first == "tiering_failing") words = "backups or tiered storage failing";
      add(problem.first, nodes.size() == 1 ? nodes[0] : -1,
          fmt::format("Broker {}: {}", first_names(nodes), words), problem.second);
    }
    return {};
  }

  /// Leaves out the kinds that the broker has `reported` itself.
  void check_directories(int32_t id, const std::set<std::string>& reported) {
    for (const auto& directory : out_.directories.at(id)) {
      if (directory.error_code != 0 && !reported.contains("storage_failed"))
        add("storage_failed", id, fmt::format("{} on broker {} has failed", directory.log_dir, id),
            "Its replicas are offline. Check the disk.");
      if (directory.refuses_writes && !reported.contains("refusing_writes"))
        add("refusing_writes", id, fmt::format("{} on broker {} is nearly full", directory.log_dir, id),
            "It refuses writes. Shorten a retention, or add space.");
    }
  }

  void check_quorum_and_moves() {
    const Result<QuorumState> quorum = read_quorum(session_, kControllerWaitMs);
    if (quorum.ok()) {
      check_voters(*quorum);
    } else if (is_transient(quorum.code())) {
      return add(
          "no_quorum", -1, "The quorum has no leader",
          "Unless an election ends within seconds, it has no majority. Start the voters that are down.");
    } else if (quorum.code() != ErrorCode::unsupported_version) {
      out_.unchecked.push_back(fmt::format("The quorum was not checked ({}).", error_name(quorum.code())));
      return;
    }
    Result<OngoingMoves> moves = read_moves(session_, kControllerWaitMs);
    if (!moves.ok()) {
      out_.unchecked.push_back(fmt::format("The moves were not checked ({}).", error_name(moves.code())));
      return;
    }
    moves_ = std::move(*moves);
    out_.moves = moves_.size();
    if (moves_.empty()) check_interrupted_moves();
  }

  void check_voters(const QuorumState& quorum) {
    for (const QuorumReplica& voter : quorum.voters) {
      if (quorum.observer(voter.node) != nullptr) {
        add("missing_vote", voter.node, fmt::format("Node {} has a new directory and no vote", voter.node),
            fmt::format("If its old disk still exists, see \"A disk was not mounted\" in "
                        "docs/operating/recovery.md. Otherwise run \"millrace cluster replace {}\".",
                        voter.node));
      } else if (!state_.brokers.contains(voter.node) && voter.node != quorum.leader &&
                 quorum.silent_ms(voter).value_or(INT64_MAX) >= kVoterSilentMs) {
        add("silent", voter.node, fmt::format("Controller {} does not answer", voter.node),
            "The quorum survives one failure less. Start it, or check its network.");
      }
    }
  }

  /// The command or the console that began a drain also starts its next moves, and removes its throttle.
  void check_interrupted_moves() {
    std::map<int32_t, int64_t> replicas;
    for (const TopicInfo& topic : state_.view.topics() | std::views::values) {
      for (const PartitionInfo& partition : topic.partitions) {
        for (const int32_t broker : partition.replicas) ++replicas[broker];
      }
    }
    for (const auto& [id, count] : replicas) {
      if (out_.is_drained(id))
        add("drain_unfinished", id, fmt::format("The drain of broker {} is not finished", id),
            fmt::format("It still has {}, and none is being moved. Drain it again, or undrain it.",
                        partitions_text(count)));
    }
    if (out_.directories.size() < static_cast<size_t>(state_.living())) return;
    if (const auto rate = read_throttle(session_, state_.view); rate.ok() && *rate)
      add("throttle_left", -1, "Replication is throttled, although nothing is being moved",
          "A rebalance or a drain was interrupted. Repeat it, or cancel all moves with \"millrace partition "
          "reassign --cancel\".");
  }

  /// The new replicas of a move are out of sync by design.
  int64_t count_lagging() const {
    int64_t count = 0;
    for (const auto& [name, topic] : state_.view.topics()) {
      for (const PartitionInfo& p : topic.partitions) {
        if (p.isr.size() >= p.replicas.size()) continue;
        const auto move = moves_.find({name, p.id});
        count += std::ranges::any_of(p.replicas, [&](int32_t broker) {
          return !std::ranges::contains(p.isr, broker) &&
                 (move == moves_.end() || !std::ranges::contains(move->second.adding, broker));
        });
      }
    }
    return count;
  }

  void check_partitions() {
    const PartitionHealth& health = out_.partitions;
    if (health.leaderless > 0)
      add("leaderless", -1, partitions_text(health.leaderless) + " without a leader",
          "They cannot be read or written until a replica in sync returns. \"millrace partition elect "
          "--unclean "
          "--all --dry-run\" shows which.");
    if (!health.refusing.empty())
      add("under_min_isr", -1, "Writes with acks=all are refused: " + first_names(health.refusing),
          "Fewer replicas are in sync than min.insync.replicas requires.");
    if (!health.damaged.empty())
      add("damaged", -1,
          "Replicas are damaged, missing or in a failed directory: " + first_names(health.damaged),
          "Their broker runs, but cannot serve them.");
    if (const int64_t lagging = count_lagging(); lagging > 0)
      add("under_replicated", -1, partitions_text(lagging) + " with a replica out of sync",
          out_.directories.size() < state_.brokers.size()
              ? "They catch up when their broker is back."
              : "All brokers run. If this lasts, check their network, disks and throttles.");
  }

  Session& session_;
  const ClusterState& state_;
  ClusterHealth out_;
  OngoingMoves moves_;
  bool lacks_controller_ = false;
};

}  // namespace

bool ClusterHealth::is_drained(int32_t broker) const {
  const auto found = directories.find(broker);
  return found != directories.end() && !found->second.empty() &&
         std::ranges::all_of(found->second, [](const auto& directory) { return directory.is_cordoned; });
}

Result<ClusterHealth> check_cluster(Session& session, const ClusterState& state) {
  return HealthCheck(session, state).run();
}

Result<std::vector<Problem>> problems_of_brokers(Session& session, const ClusterState& state) {
  return HealthCheck(session, state).ask_brokers();
}

}  // namespace millrace::client
