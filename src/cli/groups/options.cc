// The options of the commands for groups and transactions.
#include "cli/command_table.h"
#include "cli/groups/group_commands.h"
#include "cli/groups/transaction_commands.h"
#include "cli/monitoring/monitoring_commands.h"

namespace millrace::cli {

void add_group(CommandTable& table) {
  CLI::App* group = table.family("group", "Consumer groups and their offsets");
  auto& group_list = table.make_options<GroupList>();
  CLI::App* list = table.broker_command(*group, "list", "Show all groups, with members and lag", group_list);
  add_sort(list, group_list.sort, {"name", "members", "lag"});
  list->add_option("--state", group_list.state, "Only groups in this state (Stable, Empty, ...)")
      ->type_name("STATE");
  auto& group_describe = table.make_options<GroupDescribe>();
  table.broker_command(*group, "describe", "Show members, offsets and lag", group_describe)
      ->add_option("groups", group_describe.groups, "Groups")
      ->required()
      ->type_name("NAME...");
  {
    auto& explain = table.make_options<GroupExplain>();
    CLI::App* c = table.broker_command(*group, "explain", "Show why a group is behind", explain);
    c->add_option("group", explain.group, "Group")->required()->type_name("NAME");
    add_pause(c, "--seconds", explain.seconds,
              "How long to watch; at least twice the members' commit interval");
  }
  {
    auto& group_delete = table.make_options<GroupDelete>();
    CLI::App* c = table.broker_command(*group, "delete", "Delete groups and their offsets", group_delete);
    c->add_option("groups", group_delete.groups, "Groups")->required()->type_name("NAME...");
    add_yes(c, group_delete.yes);
  }
  auto& o = table.make_options<GroupResetOffsets>();
  CLI::App* c = table.broker_command(*group, "reset-offsets",
                                     "Change the committed offsets of a group that has no members", o);
  c->add_option("group", o.group, "Group")->required()->type_name("NAME");
  c->add_option("--topic", o.topics, "Topic, optionally with partitions; may be repeated")
      ->type_name("NAME[:0,3]")
      ->allow_extra_args(false);
  c->add_flag("--all-topics", o.all_topics, "All topics for which the group has committed offsets");
  c->add_flag("--to-earliest", o.to_earliest, "To the oldest record");
  c->add_flag("--to-latest", o.to_latest, "To the end");
  c->add_option("--to-offset", o.to_offset, "To an offset")->type_name("OFFSET")->check(not_negative());
  c->add_option("--to-timestamp", o.to_timestamp, "To the first record of that time or later")
      ->type_name("TIME");
  c->add_option_function<int64_t>(
       "--shift-by",
       [&o](int64_t by) {
         o.shift_by = by;
         o.shifts = true;
       },
       "Move forward by N offsets, or back if N is negative")
      ->type_name("N");
  add_repeated(c, "--set", o.set, "To a specific offset for each partition")
      ->type_name("TOPIC:PARTITION=OFFSET")
      ->excludes("--topic", "--all-topics");
  CLI::Option* execute = c->add_flag("--execute", o.execute, "Commit the new offsets");
  c->add_flag("--dry-run", table.make_options<bool>(), "Only show the new offsets (the default)")
      ->excludes(execute);
  add_yes(c, o.yes);
}

void add_transaction(CommandTable& table) {
  CLI::App* transaction = table.family("transaction", "Transactions and their producers");
  auto& list = table.make_options<TransactionList>();
  table.broker_command(*transaction, "list", "Show all transactional ids", list)
      ->add_option("--state", list.states, "Only ids in these states (Ongoing, CompleteCommit, ...)")
      ->type_name("STATE")
      ->delimiter(',');
  auto& described = table.make_options<TransactionDescribe>();
  table.broker_command(*transaction, "describe", "Show the producer, state, age and partitions", described)
      ->add_option("ids", described.ids, "Transactional ids")
      ->required()
      ->type_name("ID...");
  auto& hanging = table.make_options<TransactionFindHanging>();
  table
      .broker_command(*transaction, "find-hanging", "Show open transactions that no coordinator will end",
                      hanging)
      ->add_option("topics", hanging.topics, "Topics (default: all)")
      ->type_name("NAME...");
  auto& o = table.make_options<TransactionAbort>();
  CLI::App* c = table.broker_command(*transaction, "abort", "Abort an open or a hanging transaction", o);
  c->add_option("id", o.id, "Transactional id; its producer is fenced")->type_name("ID");
  CLI::Option* topic = c->add_option("--topic", o.topic, "Topic of a hanging transaction")->type_name("NAME");
  topic->needs(c->add_option("--partition", o.partition, "Its partition")->type_name("N")->needs(topic));
  topic->needs(
      c->add_option("--start-offset", o.start_offset, "Its first offset")->type_name("OFFSET")->needs(topic));
  add_yes(c, o.yes);
}

}  // namespace millrace::cli
