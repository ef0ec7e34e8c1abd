// Takes a large simulated cluster through the failure of a zone and a rolling restart, and prints the work of each
// step as a table (docs/internals/testing.md).
//
// usage: millrace-scale-sim [--brokers N] [--partitions N] [--double] [--restarts N] [--seed N] [--cpu] [--verbose]
//   --double      instead, doubles the number of brokers and rebalances the replicas
//   --restarts N  the rolling restart ends after so many brokers; default: all
//   --cpu         the CPU time of the event loops is measured, and passes in the simulation. Without it, computing
//                 takes no time, and the seed determines the output
//   --verbose     prints the warnings of the brokers
// Exit code 0 if all writes succeeded and all replicas have their records.
#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <set>

#include "../seed_program.h"
#include "broker/quorum/metadata_ledger.h"
#include "large_cluster.h"

namespace millrace::sim {
namespace {

constexpr int64_t kIdleSeconds = 10;
constexpr int64_t kSettlingSeconds = 65;  // unused connections are closed after a minute
constexpr size_t kMovesPerBroker = 20;    // at the same time

struct Arguments {
  uint64_t brokers = 10;
  uint64_t partitions = 1'000;
  uint64_t restarts = UINT64_MAX;
  uint64_t seed = 1;
  bool doubles = false;
  bool cpu = false;
  bool verbose = false;
};

int64_t thread_cpu_ns() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return time.tv_sec * 1'000'000'000 + time.tv_nsec;
}

/// The work of a cluster. That of a broker is the mean of all brokers.
struct ClusterWork {
  int64_t controller_ns = 0;  // of the busiest control loop
  int64_t broker_ns = 0;
  int64_t broker_ticks = 0;
  int64_t longest_tick_ns = 0;
};

ClusterWork take_work(const LargeCluster& cluster) {
  ClusterWork all;
  for (const auto& node : cluster.nodes()) {
    const std::vector<NodeLoop*> loops = node->all_loops();
    for (NodeLoop* loop : loops) {
      const NodeLoop::Work work = loop->take_work();
      if (loop == loops.front()) all.controller_ns = std::max(all.controller_ns, work.cpu_ns);
      all.broker_ns += work.cpu_ns;
      all.broker_ticks += work.ticks;
      all.longest_tick_ns = std::max(all.longest_tick_ns, work.longest_tick_ns);
    }
  }
  all.broker_ns /= std::ssize(cluster.nodes());
  all.broker_ticks /= std::ssize(cluster.nodes());
  return all;
}

template <class... Cells>
void print_row(const Cells&... cells) {
  fmt::print("{:<14}{:>8}{:>8}{:>10}{:>8}{:>14}{:>11}{:>13}{:>10}{:>10}{:>8}\n", cells...);
  std::fflush(stdout);
}

/// Runs `step` and prints its row. The last four columns are for one broker.
void measure(LargeCluster& cluster, std::string_view name, const std::function<void()>& step) {
  const auto index = [&] { return cluster.controller().broker().ledger().committed().v; };
  const auto term = [&] { return cluster.controller().broker().ledger().runner().term().v; };
  const auto ms = [](int64_t ns) { return fmt::format("{:.1f}", static_cast<double>(ns) / 1e6); };
  const int64_t began_us = cluster.now_us(), first_index = index(), first_term = term();
  const int64_t expired = cluster.expired_sessions();
  const uint64_t bytes = cluster.network().counters.bytes;
  (void)take_work(cluster);
  step();
  const ClusterWork work = take_work(cluster);
  std::vector<int64_t> sockets = cluster.network().open_sockets();
  std::ranges::sort(sockets);
  print_row(name, (cluster.now_us() - began_us) / 1000, index() - first_index, term() - first_term,
            cluster.expired_sessions() - expired, ms(work.controller_ns), ms(work.longest_tick_ns),
            ms(work.broker_ns), work.broker_ticks,
            (cluster.network().counters.bytes - bytes) / cluster.nodes().size() / 1000,
            sockets[sockets.size() / 2]);
}

/// The zone of the active controller is cut off and its brokers crash, so no connection is closed or refused.
void fail_zone(LargeCluster& cluster) {
  std::map<BrokerId, SimNode*> zone;
  for (const auto& node : cluster.nodes()) {
    if (node->plan().rack == cluster.controller().plan().rack) zone[node->id()] = node.get();
  }
  measure(cluster, "zone_fails", [&] {
    for (const auto& [id, node] : zone) {
      node->host().off();
      node->kill();
    }
    cluster.await_partitions("leaders and ISRs in the other zones", [&](const meta::Partition& p) {
      return p.leader != kNoBroker &&
             std::ranges::none_of(p.isr, [&](BrokerId id) { return zone.contains(id); });
    });
  });
  cluster.write_everywhere();
  measure(cluster, "zone_is_down", [&] { cluster.pass(kIdleSeconds); });
  measure(cluster, "zone_returns", [&] {
    for (const auto& [id, node] : zone) {
      node->host().on();
      node->start();
    }
    cluster.await_health();
    cluster.elect_preferred_leaders();
  });
}

/// From the highest id to the lowest, like a StatefulSet.
void roll(LargeCluster& cluster, uint64_t restarts) {
  for (size_t i = cluster.nodes().size(); i > 0 && restarts > 0; --i, --restarts) {
    SimNode& node = *cluster.nodes()[i - 1];
    measure(cluster, fmt::format("restart_{}", node.id().v), [&] {
      node.stop_when_safe();
      cluster.await("a broker to stop", [&] { return !node.runs(); });
      node.start();
      cluster.await_health();
    });
  }
}

void double_brokers(LargeCluster& cluster) {
  measure(cluster, "brokers_join", [&] { cluster.add_brokers(cluster.nodes().size()); });
  const int64_t began_ns = thread_cpu_ns();
  const std::vector<client::PartitionMove> plan = client::plan_rebalance(cluster.layout());
  fmt::print(stderr, "planning {} moves took {} ms\n", plan.size(), (thread_cpu_ns() - began_ns) / 1'000'000);
  measure(cluster, "replicas_move", [&] {
    const size_t at_once = kMovesPerBroker * cluster.nodes().size();
    for (size_t i = 0; i < plan.size(); i += at_once)
      cluster.move(std::span(plan).subspan(i, std::min(at_once, plan.size() - i)));
    cluster.elect_preferred_leaders();
  });
}

void run(const Arguments& arguments) {
  LargeCluster cluster(arguments.seed, arguments.cpu ? thread_cpu_ns : nullptr, arguments.verbose);
  print_row("step", "ms", "entries", "elections", "fenced", "controller_ms", "longest_ms", "broker_ms",
            "wakeups", "kB", "sockets");
  cluster.add_brokers(arguments.brokers);
  measure(cluster, "create", [&] { cluster.create_partitions(arguments.partitions); });
  cluster.write_everywhere();
  if (arguments.doubles) {
    double_brokers(cluster);
    return cluster.check_replicas();
  }
  cluster.pass(kSettlingSeconds);
  measure(cluster, "idle", [&] { cluster.pass(kIdleSeconds); });
  fail_zone(cluster);
  roll(cluster, arguments.restarts);
  cluster.write_everywhere();
  cluster.check_replicas();
}

}  // namespace
}  // namespace millrace::sim

int main(int argc, char** argv) try {
  millrace::sim::Arguments arguments;
  const std::map<std::string, uint64_t*> numbers{{"--brokers", &arguments.brokers},
                                                 {"--partitions", &arguments.partitions},
                                                 {"--restarts", &arguments.restarts},
                                                 {"--seed", &arguments.seed}};
  for (int i = 1; i < argc; ++i) {
    const std::string option = argv[i];
    if (numbers.contains(option)) {
      *numbers.at(option) = millrace::sim::to_number(millrace::sim::value_after(argc, argv, i));
    } else if (option == "--double") {
      arguments.doubles = true;
    } else if (option == "--cpu") {
      arguments.cpu = true;
    } else if (option == "--verbose") {
      arguments.verbose = true;
    } else {
      throw std::runtime_error("unknown option " + option);
    }
  }
  millrace::sim::run(arguments);
} catch (const std::runtime_error& failure) {
  fmt::print("FAILED: {}\n", failure.what());
  return 1;
}
