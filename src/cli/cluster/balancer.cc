#include "cli/cluster/balancer.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/cluster/balancer_report.h"
#include "cli/units.h"
#include "client/admin/cluster/log_dirs.h"
#include "client/admin/moves/balance_plan.h"
#include "client/admin/moves/replication_throttle.h"

namespace millrace::cli {
namespace {

using client::BalanceGoal;
using ReportedMoves = std::vector<BalancerReport::Move>;

// A broker frees the space of a replica after file.delete.delay.ms, one minute by default.
constexpr int64_t kSpaceFreedMs = 90'000;
constexpr int64_t kRoundWaitMs = 10'000;  // moves that take longer are checked again in the next round

std::string reason_of(const client::BalanceMove& m) {
  switch (m.goal) {
    case BalanceGoal::lost_broker:
      return fmt::format("broker {} is lost", m.relieved);
    case BalanceGoal::disk_use:
      return fmt::format("the disk of broker {} is filling up", m.relieved);
    case BalanceGoal::racks:
      return fmt::format("broker {} shares its rack with another replica", m.relieved);
    case BalanceGoal::replicas:
      return fmt::format("broker {} has more replicas than others", m.relieved);
    case BalanceGoal::leaders:
      break;
  }
  return fmt::format("broker {} leads more partitions than others", m.relieved);
}

std::string summary_without_moves(const client::BalanceInput& input) {
  if (!input.lost.empty())
    return fmt::format("broker {} is lost, but no broker can take its replicas, or they have no other copy",
                       *input.lost.begin());
  for (const int32_t percent :
       {input.disk_limit_percent, input.disk_limit_percent - client::kDiskMarginPercent}) {
    for (const auto& [id, disk] : input.disks) {
      if (disk.exceeds(percent))
        return fmt::format(
            "nothing can be improved; the disk of broker {} is more than {}% full, so it takes no replicas",
            id, percent);
    }
  }
  for (const auto& [id, disk] : input.disks) {
    if (disk.directory_room_bytes < 0)
      return fmt::format("a data directory of broker {} is too full for it to take replicas", id);
  }
  return "nothing needs to be moved";
}

/// Why a partition forbids moves; empty if none does. Replicas on lost brokers do not count. Neither do
/// offline partitions and running moves keep those replicas from being replaced.
std::string unhealthy_partition(const client::ClusterState& state, const std::set<int32_t>& lost) {
  for (const auto& [name, topic] : state.view.topics()) {
    for (const client::PartitionInfo& p : topic.partitions) {
      if (!lost.empty() && (p.leader < 0 || state.moves.contains({name, p.id}))) continue;
      for (const int32_t id : p.replicas) {
        if (lost.contains(id) ||
            (p.leader >= 0 && std::ranges::contains(p.isr, id) && !std::ranges::contains(p.offline, id)))
          continue;
        return fmt::format("the replica of {}-{} on broker {} is not in sync", name, p.id, id);
      }
    }
  }
  return {};
}

/// Adds the disks of one broker, and the sizes of its replicas. Returns whether the broker is cordoned.
Result<bool> read_disks(Session& session, int32_t broker, client::BalanceInput& input) {
  TRY_ASSIGN(const client::LogDirs directories, client::describe_log_dirs(session, broker, std::nullopt));
  if (directories.empty()) return Error(ErrorCode::io_error, "it does not describe its data directories");
  if (directories.front().is_cordoned) return true;
  for (const auto& directory : directories) {
    if (directory.error_code != 0 || directory.total_bytes <= 0)
      return Error(ErrorCode::io_error, fmt::format("the free space of {} is not known", directory.log_dir));
    client::DiskUse& disk = input.disks[broker];
    const int64_t used = directory.total_bytes - directory.usable_bytes;
    const int64_t allowed =
        directory.total_bytes / 100 * (input.disk_limit_percent - client::kDiskMarginPercent);
    disk.total_bytes += directory.total_bytes;
    disk.used_bytes += used;
    disk.directory_room_bytes = std::min(disk.directory_room_bytes, allowed - used);
    for (const auto& topic : directory.topics) {
      for (const auto& p : topic.partitions) {
        int64_t& bytes = input.bytes[{topic.name, p.partition_index}];
        bytes = std::max(bytes, p.partition_size);
      }
    }
  }
  return false;
}

/// Null if the topic has been deleted.
const client::PartitionInfo* moved_partition(const client::ClusterState& state, const std::string& name,
                                             int32_t number) {
  const client::TopicInfo* topic = state.view.topic(name);
  return topic != nullptr ? topic->partition(number) : nullptr;
}

bool has_leader(const client::ClusterState& state, const std::string& topic, int32_t number) {
  const client::PartitionInfo* partition = moved_partition(state, topic, number);
  return partition != nullptr && partition->leader >= 0;
}

/// Whether new moves wait for this running one. Lost replicas wait only for a move that replaces one, and can end.
bool delays_new_moves(const client::PartitionMove& move, const client::ClusterState& state,
                      const std::set<int32_t>& lost) {
  const auto is_lost = [&](int32_t id) { return lost.contains(id); };
  return lost.empty() || (std::ranges::any_of(move.from, is_lost) && std::ranges::none_of(move.to, is_lost) &&
                          has_leader(state, move.topic, move.partition));
}

/// The balancer's topic may be older than most brokers. The balancer cannot work without it.
std::optional<client::PartitionMove> grow_own_topic(const client::ClusterState& state,
                                                    const client::BalanceInput& input) {
  const client::PartitionInfo* own = moved_partition(state, kBalancerTopic, 0);
  if (own == nullptr || !input.lost.empty()) return std::nullopt;
  client::PartitionMove move{kBalancerTopic, 0, own->replicas, own->replicas};
  for (const auto& [id, disk] : input.disks) {
    if (move.to.size() < kBalancerTopicReplicas && !std::ranges::contains(move.to, id) &&
        disk.directory_room_bytes > 0)
      move.to.push_back(id);
  }
  return move.copies() > 0 ? std::optional(move) : std::nullopt;
}

class Balancer {
 public:
  Balancer(Session& session, const ClusterBalance& options) : session_(session), options_(options) {}

  /// Error: cancelled, once the command is interrupted.
  Status run() {
    for (;;) {
      const Result<bool> has_progressed = round();
      if (has_progressed.code() == ErrorCode::cancelled) return has_progressed.error();
      if (!has_progressed.ok()) {
        complain(fmt::format("{} ({}); trying again", has_progressed.error().message,
                             error_name(has_progressed.code())));
        was_healthy_ = false;
      }
      if (!has_progressed.ok() || !*has_progressed)
        TRY(session_.pause(static_cast<int64_t>(options_.interval_seconds * 1000)));
    }
  }

 private:
  /// Whether moves were finished, so that the next round need not wait.
  Result<bool> round() {
    const Result<client::ClusterState> state = client::read_cluster(session_);
    if (!state.ok()) down_since_ms_.clear();  // a broker may be running while the balancer cannot see that
    TRY(state);
    client::BalanceInput input{
        state->layout(), {}, {}, {}, options_.disk_limit_percent, static_cast<size_t>(options_.at_once)};
    input.lost = lost_brokers(*state, input.layout);
    TRY_ASSIGN(const auto last, read_balancer_report(session_, *state));
    TRY_ASSIGN(const ReportedMoves running, follow_moves(last ? last->moves : ReportedMoves(), *state));
    TRY_ASSIGN(const bool has_cancelled, cancel_harmful_moves(running, *state, input.lost));
    if (has_cancelled) return false;
    const bool waits = std::ranges::any_of(
        running, [&](const auto& m) { return delays_new_moves(m.move, *state, input.lost); });
    if (waits) was_healthy_ = false;  // this round does not check it
    BalancerReport report = waits ? BalancerReport() : decide(*state, input);
    const ReportedMoves planned = report.moves;
    for (const BalancerReport::Move& old : running) {
      const auto replaces = [&](const auto& m) {
        return m.move.topic == old.move.topic && m.move.partition == old.move.partition;
      };
      if (std::ranges::none_of(planned, replaces)) report.moves.push_back(old);
    }
    if (report.summary.empty()) report.summary = "moving " + counted(report.moves.size(), "partition");
    // The report is stored first, so that no move can run without it.
    report.time_ms = session_.wall_ms();
    TRY(write_balancer_report(session_, *state, report));
    if (const std::string text = text_of(report); std::exchange(printed_, text) != text) TRY(print(text));
    if (planned.empty()) return false;
    return start_moves(planned);
  }

  /// The brokers that have replicas, and have been down for the configured time.
  std::set<int32_t> lost_brokers(const client::ClusterState& state, const client::Layout& layout) {
    std::set<int32_t> lost;
    const std::map<int32_t, int64_t> before = std::exchange(down_since_ms_, {});
    std::map<int32_t, client::BrokerLoad> loads = loads_of(layout);
    for (const auto& [partition, move] : state.moves) {
      for (const int32_t id : move.removing) ++loads[id].replicas;
    }
    for (const auto& [id, load] : loads) {
      if (load.replicas == 0 || (state.brokers.contains(id) && state.brokers.at(id).alive)) continue;
      down_since_ms_[id] = before.contains(id) ? before.at(id) : session_.mono_ms();
      if (static_cast<double>(session_.mono_ms() - down_since_ms_[id]) >= options_.lost_after_seconds * 1000)
        lost.insert(id);
    }
    return lost;
  }

  bool has_full_directory(int32_t broker) {
    const Result<client::LogDirs> directories =
        client::describe_log_dirs(session_, broker, client::PartitionsByTopic());
    return directories.ok() && std::ranges::any_of(*directories, [this](const auto& d) {
             return d.total_bytes > 0 &&
                    client::DiskUse{d.total_bytes - d.usable_bytes, d.total_bytes}.exceeds(
                        options_.disk_limit_percent);
           });
  }

  /// Cancels the moves to a broker that is lost or has filled up. Returns whether the controller has cancelled one.
  Result<bool> cancel_harmful_moves(const ReportedMoves& running, const client::ClusterState& state,
                                    const std::set<int32_t>& lost) {
    std::map<int32_t, bool> unfit;
    const auto is_unfit = [&](int32_t id) {
      if (!unfit.contains(id))
        unfit[id] = down_since_ms_.contains(id) ? lost.contains(id) : has_full_directory(id);
      return unfit[id];
    };
    client::Partitions harmful;
    for (const auto& [move, reason] : running) {
      const client::TopicPartition where{move.topic, move.partition};
      if (std::ranges::any_of(state.moves.at(where).adding, is_unfit)) harmful.push_back(where);
    }
    if (harmful.empty()) return false;
    complain(fmt::format("cancelling {} to a broker that is lost or full", counted(harmful.size(), "move")));
    TRY_ASSIGN(const auto outcomes, client::cancel_moves(session_, harmful));
    return std::ranges::any_of(outcomes,
                               [](const auto& outcome) { return outcome.second.code == ErrorCode::none; });
  }

  /// Returns the reported moves that still run, and cleans up after the others.
  Result<ReportedMoves> follow_moves(const ReportedMoves& reported, const client::ClusterState& state) {
    ReportedMoves running;
    client::Partitions ended;
    for (const BalancerReport::Move& m : reported) {
      const client::TopicPartition where{m.move.topic, m.move.partition};
      if (state.moves.contains(where) && state.moves.at(where).target() == m.move.to) {
        running.push_back(m);
      } else {
        ended.push_back(where);
      }
    }
    if (ended.empty()) return running;
    moved_ms_ = session_.mono_ms();
    TRY(client::elect_leaders(session_, ended, wire::ElectionType::preferred, moved_ms_));
    // A topic with other moves still needs its throttle.
    for (const auto& move : state.moves)
      std::erase_if(ended, [&](const client::TopicPartition& p) { return p.topic == move.first.topic; });
    TRY(client::lift_throttle(session_, ended));
    return running;
  }

  /// Completes `input`, or returns why nothing may be moved.
  std::string find_obstacle(const client::ClusterState& state, client::BalanceInput& input) {
    for (const auto& [id, since_ms] : down_since_ms_) {
      if (!input.lost.contains(id)) return fmt::format("broker {} is down", id);
    }
    if (std::ssize(input.lost) >= state.living()) return "half of the brokers or more are down";
    if (input.lost.empty() && !state.moves.empty())
      return "other moves are running; \"millrace partition list --reassigning\" shows them";
    if (std::string why = unhealthy_partition(state, input.lost); !why.empty()) return why;
    const std::map<int32_t, client::BrokerLoad> loads = loads_of(input.layout);
    for (const auto& [id, broker] : state.brokers) {
      if (!broker.alive) continue;
      const Result<bool> is_cordoned = read_disks(session_, id, input);
      if (!is_cordoned.ok())
        return fmt::format("broker {} has a problem: {}", id, is_cordoned.error().message);
      if (*is_cordoned && loads.at(id).replicas > 0)
        return fmt::format("the drain of broker {} is not finished", id);
    }
    return {};
  }

  /// The result has either new moves, or a summary that says why there are none.
  BalancerReport decide(const client::ClusterState& state, client::BalanceInput& input) {
    const std::string obstacle = find_obstacle(state, input);
    // During a rolling restart, the cluster is healthy for moments.
    const bool is_stable = std::exchange(was_healthy_, obstacle.empty());
    if (!obstacle.empty()) return {"paused, because " + obstacle};
    if (!is_stable) return {"checking that the cluster stays healthy"};
    if (const auto move = grow_own_topic(state, input)) return {"", {{*move, "it has too few replicas"}}};
    std::erase_if(input.bytes, [&](const auto& size) {
      return !has_leader(state, size.first.topic, size.first.partition);
    });
    const std::vector<client::BalanceMove> plan = plan_balance(input);
    if (plan.empty()) return {summary_without_moves(input)};
    if (plan.front().goal == BalanceGoal::disk_use && session_.mono_ms() - moved_ms_ < kSpaceFreedMs)
      return {"waiting until the space of the moved replicas is free"};
    BalancerReport report;
    for (const client::BalanceMove& m : plan) report.moves.push_back({m.move, reason_of(m)});
    return report;
  }

  Result<bool> start_moves(const ReportedMoves& planned) {
    // Since the plan was made, an operator may have moved a partition, or changed its number of replicas.
    TRY_ASSIGN(const client::ClusterState state, client::read_cluster(session_));
    std::vector<client::PartitionMove> moves;
    const client::Layout layout = state.layout();
    for (const auto& [move, reason] : planned) {
      if (!std::ranges::contains(layout.partitions,
                                 client::PlacedPartition{move.topic, move.partition, move.from}))
        return false;
      moves.push_back(move);
    }
    const client::MoveLimits limits{moves.size(), session_.mono_ms() + kRoundWaitMs, options_.throttle};
    TRY_ASSIGN(const client::MoveReport outcome,
               carry_out(session_, moves, limits, [](const std::string&) {}));
    if (outcome.failed.empty()) return outcome.whole();
    return about(client::to_string(outcome.failed.front().first), outcome.failed.front().second);
  }

  Session& session_;
  const ClusterBalance& options_;
  std::map<int32_t, int64_t> down_since_ms_;
  int64_t moved_ms_ = INT64_MIN / 2;  // when the last moves were seen to have ended
  bool was_healthy_ = false;          // in the last round
  std::string printed_;
};

}  // namespace

Status execute(const ClusterBalance& options, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  const Status ended = Balancer(*session, options).run();
  return ended.code() == ErrorCode::cancelled ? Status() : ended;
}

}  // namespace millrace::cli
