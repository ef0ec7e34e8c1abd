// The options of the commands for the object store.
#include "cli/command_table.h"
#include "cli/store/store_commands.h"

namespace millrace::cli {
namespace {

CLI::Option* add_backup_cluster(CLI::App* c, PointChoice& from) {
  return c
      ->add_option(
          "--from", from.cluster,
          "The id of the cluster that made the backup, or the name of its folder in the object store")
      ->type_name("CLUSTER");
}

void add_point_time(CLI::App* c, PointChoice& from) {
  c->add_option(
       "--at", from.at,
       "The newest restore point up to this time, such as 2027-01-03T08:30:00Z or -2h (default: the newest)")
      ->type_name("TIME");
}

void add_backup_timeline(CLI::App* c, PointChoice& from) {
  c->add_option("--timeline", from.timeline,
                "If several copies of that cluster have used its folder: the one to take")
      ->type_name("ID");
}

void add_upload_wait(CLI::App* c, double& seconds) {
  c->add_option("--wait", seconds,
                "How long to wait for uploads and open transactions, in seconds (default 1200)")
      ->transform(time_in(1000))
      ->check(CLI::Range(0.001, 86400.0))
      ->type_name("SECONDS");
}

void add_no_download_wait(CLI::App* c, bool& no_wait) {
  c->add_flag("--no-wait", no_wait, "Do not wait until all partitions serve");
}

void add_tier(CommandTable& table) {
  CLI::App* tier = table.family("tier", "Inspect what topics have in the object store");
  auto& status = table.make_options<TierStatus>();
  CLI::App* c = table.broker_command(*tier, "status",
                                     "Show the local and remote sizes and the upload lag of topics", status);
  c->add_option("topics", status.topics, "Only these topics")->type_name("TOPIC");
  auto& verify = table.make_options<TierVerify>();
  c = table.broker_command(*tier, "verify", "Read and check all records that are only in the object store",
                           verify);
  c->add_option("topics", verify.topics, "Only these topics")->type_name("TOPIC");
}

void add_backup(CommandTable& table) {
  CLI::App* backup = table.family("backup", "Restore points in the object store");
  auto& now = table.make_options<BackupNow>();
  add_upload_wait(table.broker_command(*backup, "now", "Make a restore point", now), now.wait_s);

  auto& list = table.make_options<BackupList>();
  CLI::App* c = table.broker_command(*backup, "list", "Show the restore points", list);
  add_backup_cluster(c, list.from);
  add_backup_timeline(c, list.from);

  table.broker_command(*backup, "clusters", "Show the clusters that have a folder in the object store",
                       table.make_options<BackupClusters>());

  auto& timelines = table.make_options<BackupTimelines>();
  c = table.broker_command(*backup, "timelines",
                           "Show the copies of a cluster that have restore points in its folder", timelines);
  add_backup_cluster(c, timelines.from);

  auto& take_over = table.make_options<BackupTakeOver>();
  c = table.broker_command(
      *backup, "take-over",
      "Give up what other copies of this cluster have in its folder, and resume deletions", take_over);
  add_yes(c, take_over.yes);

  auto& verify = table.make_options<BackupVerify>();
  c = table.broker_command(*backup, "verify", "Read and check all records of a restore point", verify);
  add_backup_cluster(c, verify.from);
  add_backup_timeline(c, verify.from);
  add_point_time(c, verify.from);

  auto& restore = table.make_options<BackupRestore>();
  c = table.broker_command(*backup, "restore",
                           "Restore another cluster's topics, groups, users and ACLs into this one", restore);
  add_backup_cluster(c, restore.from)->required();
  add_backup_timeline(c, restore.from);
  add_point_time(c, restore.from);
  add_no_download_wait(c, restore.no_wait);
}

void add_topic_copies(CommandTable& table) {
  CLI::App& topic = *table.app().get_subcommand("topic");
  auto& restore = table.make_options<TopicRestore>();
  CLI::App* c = table.broker_command(topic, "restore",
                                     "Bring a topic back from a restore point, also a deleted one", restore);
  c->add_option("name", restore.name, "Topic")->required()->type_name("NAME");
  c->add_option("--as", restore.as, "The name of the restored topic (default: the same)")->type_name("NAME");
  add_point_time(c, restore.from);
  add_no_download_wait(c, restore.no_wait);

  auto& branch = table.make_options<TopicBranch>();
  c = table.broker_command(topic, "branch",
                           "Create a topic that begins with the records of another, without copying them",
                           branch);
  c->add_option("source", branch.source, "The existing topic")->required()->type_name("SOURCE");
  c->add_option("name", branch.name, "The new topic")->required()->type_name("NEW");
  c->add_option("--at", branch.at, "Only the records before the first one of this time")->type_name("TIME");
  c->add_option("--offsets", branch.offsets,
                "Only the records before these offsets; other partitions are taken whole")
      ->type_name("PARTITION:OFFSET,...")
      ->excludes("--at");
  add_upload_wait(c, branch.wait_s);
  add_no_download_wait(c, branch.no_wait);
}

}  // namespace

void add_store(CommandTable& table) {
  add_tier(table);
  add_backup(table);
  add_topic_copies(table);
}

}  // namespace millrace::cli
