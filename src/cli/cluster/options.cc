// The options of the commands for the cluster as a whole.
#include "cli/cluster/balancer.h"
#include "cli/cluster/cluster_commands.h"
#include "cli/cluster/cluster_operation.h"
#include "cli/cluster/cluster_status.h"
#include "cli/cluster/feature_commands.h"
#include "cli/command_table.h"

namespace millrace::cli {
namespace {

void add_node(CLI::App* c, int32_t& node) {
  c->add_option("node", node, "The node.id of the node")
      ->required()
      ->type_name("NODE")
      ->check(not_negative());
}

}  // namespace

void add_cluster(CommandTable& table) {
  CLI::App* cluster = table.family("cluster", "The cluster as a whole");
  auto& cluster_info = table.make_options<ClusterInfo>();
  table.broker_command(*cluster, "info", "Show brokers, controller and the state of partitions",
                       cluster_info);
  auto& cluster_dirs = table.make_options<ClusterDirs>();
  table.broker_command(*cluster, "dirs", "Show the data directories: free space, state and contents",
                       cluster_dirs);
  auto& cluster_status = table.make_options<ClusterStatus>();
  table.broker_command(*cluster, "status",
                       "Show nodes, the metadata quorum, health of partitions and disk space",
                       cluster_status);
  {
    auto& o = table.make_options<ClusterDrain>();
    CLI::App* c = table.waiting_command(*cluster, "drain",
                                        "Move all replicas away from a broker, and give it no new ones", o);
    add_node(c, o.node);
    c->add_flag("--dry-run", o.dry_run, "Only show what would be moved");
    add_throttle(c, o.throttle);
    add_at_once(c, o.at_once);
  }
  auto& undrain = table.make_options<ClusterUndrain>();
  add_node(table.waiting_command(*cluster, "undrain", "Let a drained broker take replicas again", undrain),
           undrain.node);
  {
    auto& o = table.make_options<ClusterDecommission>();
    CLI::App* c = table.waiting_command(
        *cluster, "decommission",
        "Drain a node, remove it from the voters, wait until it stops, and unregister it", o);
    add_node(c, o.node);
    add_at_once(c, o.at_once);
  }
  {
    auto& o = table.make_options<ClusterRebalance>();
    CLI::App* c = table.waiting_command(
        *cluster, "rebalance", "Spread replicas and preferred leaders evenly, moving as few as needed", o);
    c->add_flag("--dry-run", o.dry_run, "Only show the plan");
    add_throttle(c, o.throttle);
    add_at_once(c, o.at_once);
  }
  {
    auto& o = table.make_options<ClusterScale>();
    CLI::App* c = table.waiting_command(
        *cluster, "scale",
        "Keep the N brokers with the lowest ids, drain and remove the others, and rebalance", o);
    c->add_option("brokers", o.brokers, "The number of brokers")
        ->required()
        ->type_name("N")
        ->check(CLI::Range(1, 10'000));
    c->add_option("--first-id", o.first_id, "Keep N consecutive ids from this one, as in a StatefulSet")
        ->type_name("NODE")
        ->check(CLI::Range(0, 1'000'000'000));
    c->add_flag("--drain-only", o.drain_only,
                "End as soon as the other brokers are empty and can be stopped");
    c->add_flag("--no-rebalance", o.skips_rebalance, "Leave the balancing to \"millrace cluster balance\"");
    c->add_flag("--dry-run", o.moves.dry_run, "Only show the plan");
    add_throttle(c, o.moves.throttle);
    add_at_once(c, o.moves.at_once);
  }
  {
    auto& o = table.make_options<ClusterBalance>();
    CLI::App* c = table.command(
        *cluster, "balance", "Keep moving replicas as brokers are added, are lost or fill up, until SIGTERM",
        table.runner(o));
    table.add_bootstrap(c);
    add_pause(c, "--interval", o.interval_seconds, "The time between two checks");
    c->add_option("--lost-after", o.lost_after_seconds,
                  "Replace the replicas of a broker that has been down for this long")
        ->type_name("SECONDS")
        ->transform(time_in(1000))
        ->check(positive())
        ->capture_default_str();
    c->add_option("--disk-limit", o.disk_limit_percent,
                  "Move replicas away from a broker whose disks are fuller than this")
        ->type_name("PERCENT")
        ->check(CLI::Range(20, 110))
        ->capture_default_str();
    add_throttle(c, o.throttle);
    add_at_once(c, o.at_once);
  }
  auto& cluster_features = table.make_options<ClusterFeatures>();
  table.broker_command(*cluster, "features", "Show feature levels, and the brokers that are not upgraded yet",
                       cluster_features);
  {
    auto& o = table.make_options<ClusterFinalize>();
    CLI::App* c = table.broker_command(
        *cluster, "finalize",
        "Finalize an upgrade: enable the formats of this release; this cannot be undone", o);
    add_dry_run(c, o.dry_run);
    add_yes(c, o.yes);
  }
  auto& cluster_replace = table.make_options<ClusterReplace>();
  add_node(table.waiting_command(*cluster, "replace",
                                 "Make a node a voter again after it restarted with an empty directory",
                                 cluster_replace),
           cluster_replace.node);
  auto& remove_voter = table.make_options<ClusterRemoveVoter>();
  add_node(table.waiting_command(*cluster, "remove-voter",
                                 "Remove a node from the voters; it keeps its replicas", remove_voter),
           remove_voter.node);
}

}  // namespace millrace::cli
