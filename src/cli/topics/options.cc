// The options of the commands for topics, their partitions and configuration.
#include "cli/command_table.h"
#include "cli/topics/config_commands.h"
#include "cli/topics/partition_commands.h"
#include "cli/topics/topic_commands.h"

namespace millrace::cli {
namespace {

void add_resource(CLI::App* c, client::ConfigResource& r) {
  c->add_option("--topic", r.topic, "A topic's configuration")->type_name("NAME");
  c->add_option("--group", r.group, "A group's configuration")->type_name("NAME");
  c->add_option("--broker", r.broker, "One broker's configuration")->type_name("ID")->check(not_negative());
  c->add_flag("--broker-default", r.broker_default, "The defaults for all brokers");
}

void add_consent(CLI::App* c, DeletionConsent& consent) {
  add_yes(c, consent.yes);
  c->add_flag("--destroy-service-state", consent.destroys_service_state,
              "Also if the topic holds the schemas, connectors or queries of a service");
}

}  // namespace

void add_topic(CommandTable& table) {
  CLI::App* topic = table.family("topic", "Topics and their partitions");
  {
    auto& o = table.make_options<TopicCreate>();
    CLI::App* c = table.broker_command(*topic, "create", "Create topics", o);
    c->add_option("names", o.names, "Topics")->required()->type_name("NAME...");
    c->add_option("-p,--partitions", o.partitions, "Partitions (default: the broker's)")
        ->type_name("N")
        ->check(CLI::Range(1, 1'000'000));
    c->add_option("-r,--replication-factor", o.replication_factor, "Replicas (default: the broker's)")
        ->type_name("N")
        ->check(CLI::Range(1, 1'000));
    c->add_option("-c,--config", o.configs, "Configuration, such as retention.ms=7d; may be repeated")
        ->type_name("KEY=VALUE")
        ->allow_extra_args(false);
    c->add_flag("--if-not-exists", o.if_not_exists, "Do not fail if a topic already exists");
    add_dry_run(c, o.dry_run);
  }
  auto& topic_list = table.make_options<TopicList>();
  CLI::App* list = table.broker_command(*topic, "list", "Show the topics and their sizes", topic_list);
  list->add_flag("--internal", topic_list.internal, "Also show the topics whose names begin with _");
  add_sort(list, topic_list.sort, {"name", "size"});
  auto& topic_describe = table.make_options<TopicDescribe>();
  table.broker_command(*topic, "describe", "Show settings, partitions, replicas and offsets", topic_describe)
      ->add_option("names", topic_describe.names, "Topics")
      ->required()
      ->type_name("NAME...");
  {
    auto& o = table.make_options<TopicAlter>();
    CLI::App* c = table.broker_command(*topic, "alter", "Change a topic's configuration", o);
    c->add_option("name", o.name, "Topic")->required()->type_name("NAME");
    c->add_option("--set", o.set, "Set a key, such as retention.bytes=10GiB; may be repeated")
        ->type_name("KEY=VALUE")
        ->allow_extra_args(false);
    c->add_option("--unset", o.unset, "Reset a key to its default; may be repeated")
        ->type_name("KEY")
        ->allow_extra_args(false);
    add_dry_run(c, o.dry_run);
    add_consent(c, o.consent);
  }
  {
    auto& o = table.make_options<TopicDelete>();
    CLI::App* c = table.broker_command(*topic, "delete", "Delete topics and all their records", o);
    c->add_option("names", o.names, "Topics")->required()->type_name("NAME...");
    c->add_flag("--if-exists", o.if_exists, "Do not fail if a topic does not exist");
    add_consent(c, o.consent);
  }
  {
    auto& o = table.make_options<TopicAddPartitions>();
    CLI::App* c = table.broker_command(*topic, "add-partitions", "Give a topic more partitions", o);
    c->add_option("name", o.name, "Topic")->required()->type_name("NAME");
    c->add_option("-p,--partitions", o.total, "The new total number of partitions")
        ->required()
        ->type_name("TOTAL")
        ->check(CLI::Range(1, 1'000'000));
    add_dry_run(c, o.dry_run);
  }
  {
    auto& o = table.make_options<TopicDeleteRecords>();
    CLI::App* c = table.broker_command(*topic, "delete-records", "Delete the oldest records", o);
    c->add_option("name", o.name, "Topic")->required()->type_name("NAME");
    c->add_option("--partition", o.partitions, "Partitions (default: all)")->type_name("0,3,5-7");
    c->add_option("--before", o.before,
                  "Delete the records before this offset or @TIME; \"end\": all records")
        ->required()
        ->type_name("OFFSET");
    add_consent(c, o.consent);
  }
}

void add_config(CommandTable& table) {
  CLI::App* config = table.family("config", "Configuration of topics, groups and brokers");
  {
    auto& config_get = table.make_options<ConfigGet>();
    CLI::App* c =
        table.broker_command(*config, "get", "Show configuration and where it comes from", config_get);
    add_resource(c, config_get.resource);
    c->add_option("keys", config_get.keys, "Only these keys")->type_name("KEY...");
    c->add_flag("--all", config_get.all, "Also show keys that have their default value");
  }
  {
    auto& config_set = table.make_options<ConfigSet>();
    CLI::App* c = table.broker_command(*config, "set", "Set keys", config_set);
    add_resource(c, config_set.resource);
    c->add_option("pairs", config_set.pairs, "Keys and values")->required()->type_name("KEY=VALUE...");
    add_dry_run(c, config_set.dry_run);
    add_consent(c, config_set.consent);
  }
  auto& config_unset = table.make_options<ConfigUnset>();
  CLI::App* c = table.broker_command(*config, "unset", "Reset keys to their defaults", config_unset);
  add_resource(c, config_unset.resource);
  c->add_option("keys", config_unset.keys, "Keys")->required()->type_name("KEY...");
  add_dry_run(c, config_unset.dry_run);
  add_consent(c, config_unset.consent);
}

void add_partition(CommandTable& table) {
  CLI::App* partition = table.family("partition", "Placement of replicas and leaders");
  {
    auto& o = table.make_options<PartitionReassign>();
    CLI::App* c = table.waiting_command(*partition, "reassign", "Move partitions to other brokers", o);
    c->add_option("moves", o.moves,
                  "Partitions and their new brokers, preferred leader first; with --cancel: TOPIC[:0,3]")
        ->type_name("TOPIC:0,3=1,2,3...");
    c->add_flag("--cancel", o.cancel, "Cancel running moves (all, if none are named)");
    add_throttle(c, o.throttle);
    add_at_once(c, o.at_once);
    add_yes(c, o.yes);
  }
  {
    auto& o = table.make_options<PartitionElect>();
    CLI::App* c = table.waiting_command(*partition, "elect", "Elect leaders", o);
    c->add_option("partitions", o.partitions, "Partitions (default: all that need an election)")
        ->type_name("TOPIC[:0,3]...");
    CLI::Option* unclean = c->add_flag(
        "--unclean", o.unclean, "If no replica is in sync, elect the best live one: records may be lost");
    c->add_flag("--all", o.all, "With --unclean: every partition that has no leader")
        ->needs(unclean)
        ->excludes("partitions");
    c->add_flag("--dry-run", o.dry_run, "With --unclean: only show the replicas and what would be lost")
        ->needs(unclean);
    c->add_flag("--preferred", o.preferred, "Elect the preferred replica (the default)")->excludes(unclean);
    c->add_flag("-y,--yes", o.yes, "Confirm an unclean election (always required, also in scripts)");
  }
  {
    auto& o = table.make_options<PartitionReset>();
    CLI::App* c = table.waiting_command(*partition, "reset",
                                        "Start a partition empty, after all its replicas were lost", o);
    c->add_option("partitions", o.partitions, "Partitions; those that work are left as they are")
        ->required()
        ->type_name("TOPIC[:0,3]...");
    c->add_flag("-y,--yes", o.yes, "Apply the change; otherwise only show what would be lost");
  }
  auto& o = table.make_options<PartitionList>();
  CLI::App* c = table.waiting_command(*partition, "list", "Show partitions", o);
  c->add_flag("--reassigning", o.reassigning, "Partitions that are being moved");
  c->add_flag("--under-replicated", o.under_replicated, "Partitions with replicas that are not in sync");
  c->add_flag("--leaderless", o.leaderless, "Partitions without a leader");
}

}  // namespace millrace::cli
