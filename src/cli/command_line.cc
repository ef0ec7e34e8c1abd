// The command line of the tool: every option with its help, and the function that each command runs. Only
// this file uses CLI11.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdlib>

#include "cli/cluster/cluster_commands.h"
#include "cli/cluster/cluster_operation.h"
#include "cli/cluster/cluster_status.h"
#include "cli/cluster/feature_commands.h"
#include "cli/commands.h"
#include "cli/completion.h"
#include "cli/disk/disk_commands.h"
#include "cli/disk/dump_command.h"
#include "cli/disk/verify_command.h"
#include "cli/groups/group_commands.h"
#include "cli/groups/transaction_commands.h"
#include "cli/manual.h"
#include "cli/monitoring/monitoring_commands.h"
#include "cli/perf/perf_commands.h"
#include "cli/records/consume_command.h"
#include "cli/records/produce_command.h"
#include "cli/records/schema_commands.h"
#include "cli/security/acl_commands.h"
#include "cli/security/quota_commands.h"
#include "cli/security/secure_init.h"
#include "cli/security/user_commands.h"
#include "cli/topics/config_commands.h"
#include "cli/topics/partition_commands.h"
#include "cli/topics/topic_commands.h"

namespace millrace::cli {
namespace {

CommandTree tree_of(const CLI::App& app) {
  CommandTree tree;
  tree.name = app.get_name();
  tree.description = app.get_description();
  tree.footer = app.get_footer();
  for (const CLI::Option* o : app.get_options()) {
    if (o != app.get_help_ptr() && !o->get_group().empty()) {
      const bool is_flag = o->get_expected_max() == 0;
      tree.arguments.push_back({o->get_name(false, o->nonpositional()), is_flag ? "" : o->get_type_name(),
                                o->get_description(), is_flag ? "" : o->get_default_str(),
                                o->get_required()});
    }
    for (const std::string& name : o->get_lnames()) tree.options.push_back("--" + name);
    for (const std::string& name : o->get_snames()) tree.options.push_back("-" + name);
  }
  for (const CLI::App* c : app.get_subcommands([](const CLI::App*) { return true; })) {
    if (!c->get_name().empty()) tree.commands.push_back(tree_of(*c));
  }
  return tree;
}

template <class Options>
concept ReturnsItsError = requires(Options options, CommandContext context) { execute(options, context); };

/// The commands that were added, with their options and the functions that run them.
class CommandTable final : public Commands {
 public:
  explicit CommandTable(CLI::App& app) : app_(app) {
    // Read here and not by CLI11, where the environment of a command that was not chosen would win.
    if (const char* e = std::getenv("MILLRACE_BOOTSTRAP"); e != nullptr && *e != '\0')
      context_.connection.bootstrap = e;
    if (const char* e = std::getenv("MILLRACE_COMMAND_CONFIG")) context_.connection.command_config = e;
    if (const char* e = std::getenv("MILLRACE_SCHEMA_REGISTRY")) context_.registry_urls = e;
  }

  bool chosen() const override { return find() != nullptr; }
  int run() override {
    const Leaf* leaf = find();
    return leaf == nullptr ? static_cast<int>(ExitCode::usage) : static_cast<int>(leaf->run());
  }

  CLI::App& app() { return app_; }
  /// Its values are set while the command line is parsed.
  const CommandContext& context() const { return context_; }
  /// Creates an object that the parser fills in. It exists as long as this table.
  template <class Options, class... Arguments>
  Options& make_options(Arguments... arguments) {
    const auto options = std::make_shared<Options>(arguments...);
    options_.push_back(options);
    return *options;
  }

  CLI::App* command(CLI::App& parent, const std::string& name, const std::string& what,
                    std::function<ExitCode()> run) {
    CLI::App* c = parent.add_subcommand(name, what);
    c->footer(kExitCodesHelp);
    leaves_.push_back({c, std::move(run)});
    return c;
  }
  /// A command that only has subcommands.
  CLI::App* family(const std::string& name, const std::string& what) {
    CLI::App* f = app_.add_subcommand(name, what);
    f->require_subcommand(1);
    return f;
  }
  void add_output(CLI::App* c) {
    c->add_option_function<std::string>(
         "--output",
         [this](const std::string& s) { context_.output = s == "json" ? Output::json : Output::text; },
         "text for people, json for programs")
        ->check(CLI::IsMember({"text", "json"}))
        ->type_name("FORMAT");
    c->add_flag_callback("--json", [this] { context_.output = Output::json; }, "The same as --output json");
  }
  void add_bootstrap(CLI::App* c) {
    c->add_option("-b,--bootstrap-server", context_.connection.bootstrap,
                  "Brokers for the first connection: host:port,... (default: MILLRACE_BOOTSTRAP, else those "
                  "of --command-config, else localhost:9092)")
        ->type_name("LIST")
        ->check([](const std::string& list) { return std::string(list.empty() ? "the list is empty" : ""); });
    c->add_option("--command-config", context_.connection.command_config,
                  "Client properties for TLS and the login, as for Java or librdkafka (default: "
                  "MILLRACE_COMMAND_CONFIG)")
        ->type_name("FILE");
  }
  void add_connection(CLI::App* c) {
    add_bootstrap(c);
    c->add_option_function<double>(
         "--timeout", [this](double s) { context_.connection.timeout_ms = static_cast<int64_t>(s * 1000); },
         "Timeout of a request, in seconds (default 30)")
        ->check(CLI::Range(0.001, 86400.0))
        ->type_name("SECONDS");
    add_output(c);
  }
  void add_registry(CLI::App* c) {
    c->add_option("--schema-registry", context_.registry_urls,
                  "The schema registry (default: MILLRACE_SCHEMA_REGISTRY, else schema.registry.url of "
                  "--command-config, else http://localhost:8081)")
        ->type_name("URL,...");
  }
  /// A command is either a run() that prints its errors itself, or an execute() that returns its error.
  template <class Options>
  std::function<ExitCode()> runner(const Options& options) {
    return [this, &options] {
      if constexpr (ReturnsItsError<Options>) {
        const Status done = execute(options, context_);
        return done.ok() ? ExitCode::ok : fail(done.error());
      } else {
        return cli::run(options, context_);
      }
    };
  }
  template <class Options>
  CLI::App* broker_command(CLI::App& parent, const std::string& name, const std::string& what,
                           Options& options) {
    CLI::App* c = command(parent, name, what, runner(options));
    add_connection(c);
    return c;
  }
  /// A command that sends many requests and waits for what it has started.
  template <class Options>
  CLI::App* waiting_command(CLI::App& parent, const std::string& name, const std::string& what,
                            Options& options) {
    CLI::App* c = command(parent, name, what, runner(options));
    add_bootstrap(c);
    c->add_option_function<double>(
         "--timeout",
         [this](double s) {
           context_.wait_ms = static_cast<int64_t>(s * 1000);
           context_.connection.timeout_ms = std::min(context_.connection.timeout_ms, context_.wait_ms);
         },
         "Seconds to wait; operations that have started continue after that (default 3600)")
        ->check(CLI::Range(0.001, 1e6))
        ->type_name("SECONDS");
    add_output(c);
    return c;
  }

 private:
  struct Leaf {
    CLI::App* command;
    std::function<ExitCode()> run;
  };

  const Leaf* find() const {
    for (const Leaf& leaf : leaves_) {
      if (leaf.command->parsed()) return &leaf;
    }
    return nullptr;
  }

  CLI::App& app_;
  std::vector<Leaf> leaves_;
  CommandContext context_;
  std::vector<std::shared_ptr<void>> options_;
};

// Options that several commands have.

void add_at_once(CLI::App* c, int32_t& at_once) {
  c->add_option("--at-once", at_once, "Partitions that are moved at a time")
      ->type_name("N")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
}

void add_node(CLI::App* c, int32_t& node) {
  c->add_option("node", node, "The node.id of the node")
      ->required()
      ->type_name("NODE")
      ->check(CLI::NonNegativeNumber);
}

void add_pause(CLI::App* c, const std::string& name, double& seconds, const std::string& what) {
  c->add_option(name, seconds, what)
      ->type_name("SECONDS")
      ->check(CLI::Range(0.1, 3600.0))
      ->capture_default_str();
}

void add_yes(CLI::App* c, bool& yes) {
  c->add_flag("--yes", yes, "Confirm the operation (required if standard input is a terminal)");
}

void add_dry_run(CLI::App* c, bool& dry_run) {
  c->add_flag("--dry-run", dry_run, "Only validate the request; change nothing");
}

void add_resource(CLI::App* c, client::ConfigResource& r) {
  c->add_option("--topic", r.topic, "A topic's configuration")->type_name("NAME");
  c->add_option("--group", r.group, "A group's configuration")->type_name("NAME");
  c->add_option("--broker", r.broker, "One broker's configuration")
      ->type_name("ID")
      ->check(CLI::NonNegativeNumber);
  c->add_flag("--broker-default", r.broker_default, "The defaults for all brokers");
}

void add_schema_format(CLI::App* c, std::optional<serde::Format>& format, const std::string& lead) {
  const auto flag = [&](const char* name, const char* title, serde::Format value) {
    return c->add_flag_callback(name, [&format, value] { format = value; }, lead + title);
  };
  CLI::Option* avro = flag("--avro", "Avro", serde::Format::avro);
  CLI::Option* protobuf = flag("--protobuf", "Protobuf", serde::Format::protobuf)->excludes(avro);
  flag("--json-schema", "JSON Schema", serde::Format::json_schema)->excludes(avro, protobuf);
}

void add_record_schemas(CommandTable& table, CLI::App* c, RecordSchemas& schemas,
                        const std::string& meaning) {
  table.add_registry(c);
  c->add_option("--value-schema", schemas.value, meaning)->type_name("FILE|ID|registry");
  c->add_option("--key-schema", schemas.key, "The same for keys")->type_name("FILE|ID|registry");
  add_schema_format(c, schemas.format, "Values have a schema (by default from the registry) in ");
}

// The commands.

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
    c->add_option("-c,--config", o.configs, "Configuration; may be repeated")
        ->type_name("KEY=VALUE")
        ->allow_extra_args(false);
    c->add_flag("--if-not-exists", o.if_not_exists, "Do not fail if a topic already exists");
    add_dry_run(c, o.dry_run);
  }
  auto& topic_list = table.make_options<TopicList>();
  CLI::App* list = table.broker_command(*topic, "list", "Show all topics", topic_list);
  list->add_flag("--internal", topic_list.internal, "Also show internal topics");
  auto& topic_describe = table.make_options<TopicDescribe>();
  table.broker_command(*topic, "describe", "Show partitions, replicas and offsets", topic_describe)
      ->add_option("names", topic_describe.names, "Topics")
      ->required()
      ->type_name("NAME...");
  {
    auto& o = table.make_options<TopicAlter>();
    CLI::App* c = table.broker_command(*topic, "alter", "Change a topic's configuration", o);
    c->add_option("name", o.name, "Topic")->required()->type_name("NAME");
    c->add_option("--set", o.set, "Set a key; may be repeated")
        ->type_name("KEY=VALUE")
        ->allow_extra_args(false);
    c->add_option("--unset", o.unset, "Reset a key to its default; may be repeated")
        ->type_name("KEY")
        ->allow_extra_args(false);
    add_dry_run(c, o.dry_run);
  }
  {
    auto& o = table.make_options<TopicDelete>();
    CLI::App* c = table.broker_command(*topic, "delete", "Delete topics and all their records", o);
    c->add_option("names", o.names, "Topics")->required()->type_name("NAME...");
    c->add_flag("--if-exists", o.if_exists, "Do not fail if a topic does not exist");
    add_yes(c, o.yes);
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
    c->add_option("--before", o.before, "Delete the records before this offset; \"end\": all records")
        ->required()
        ->type_name("OFFSET");
    add_yes(c, o.yes);
  }
}

void add_produce(CommandTable& table) {
  auto& o = table.make_options<Produce>();
  CLI::App* c =
      table.broker_command(table.app(), "produce", "Send lines of standard input, or a file, as records", o);
  c->add_option("topic", o.topic, "Topic")->required()->type_name("TOPIC");
  c->add_option("--key-separator", o.key_separator, "Split each line into key and value at this text")
      ->type_name("TEXT");
  c->add_option_function<std::string>(
       "--key",
       [&o](const std::string& key) {
         o.key = key;
         o.has_key = true;
       },
       "The key of every record")
      ->type_name("KEY");
  c->add_option("--header", o.headers, "A header of every record; may be repeated")
      ->type_name("KEY=VALUE")
      ->allow_extra_args(false);
  c->add_option("--file", o.file, "Send this file as one record, instead of reading standard input")
      ->type_name("PATH");
  c->add_flag("--lines", o.lines, "With --file: every line is a record");
  c->add_flag("--tombstone", o.tombstone,
              "Send records without a value: one for each line (the key), or one for --key");
  c->add_option("--compression", o.compression, "none, gzip, snappy, lz4 or zstd")->type_name("CODEC");
  c->add_option("--acks", o.acks, "Replicas that must acknowledge a record: 0, 1 or all")
      ->type_name("ACKS")
      ->capture_default_str();
  c->add_option("--partition", o.partition, "Send all records to this partition")
      ->type_name("N")
      ->check(CLI::NonNegativeNumber);
  CLI::Option* idempotent =
      c->add_flag("--idempotent", o.idempotent, "Retries create no duplicates (the default with --acks all)");
  c->add_flag("--no-idempotent", o.may_repeat, "Use no producer id: retries may create duplicates")
      ->excludes(idempotent);
  c->add_option("--timestamp", o.timestamp_ms,
                "Timestamp of every record, in Unix milliseconds (default: now)")
      ->type_name("MS");
  add_record_schemas(table, c, o.schemas,
                     "Encode JSON values with this schema; a file is registered as TOPIC-value, and registry "
                     "is the latest version");
  c->add_option("--message", o.schemas.message, "The Protobuf message of values (default: the first)")
      ->type_name("NAME");
}

void add_consume(CommandTable& table) {
  auto& o = table.make_options<Consume>();
  CLI::App* c = table.broker_command(table.app(), "consume", "Print records until Ctrl-C", o);
  c->add_option("topic", o.topic, "Topic")->required()->type_name("TOPIC");
  c->add_option("--from", o.from,
                "beginning, end, an offset, -N (the last N), @TIME (Unix ms, 2026-11-21T13:45:00Z, @-15m)")
      ->type_name("WHERE");
  c->add_option("--group", o.group, "Join this consumer group and commit offsets for it")->type_name("NAME");
  c->add_option("-n,--count", o.count, "Stop after this many records")
      ->type_name("N")
      ->check(CLI::NonNegativeNumber);
  c->add_option("--partition", o.partitions, "Only these partitions")->type_name("0,3,5-7");
  CLI::Option* end = c->add_flag("--exit-at-end", o.exit_at_end, "Stop at the current end of the partitions");
  c->add_flag("--follow", table.make_options<bool>(), "Keep waiting for new records (the default)")
      ->excludes(end);
  CLI::Option* format = c->add_option(
      "-f,--format", o.format,
      "%t topic %p partition %o offset %k key %s value %h headers %T timestamp %K %S lengths; \\n \\t");
  format->type_name("FORMAT")->capture_default_str();
  c->add_flag("--read-committed", o.read_committed,
              "Skip aborted transactions, and wait until open ones end");
  add_record_schemas(
      table, c, o.schemas,
      "Print values as JSON; a file or an id is the schema of records that do not name theirs");
  c->add_flag("--skip-invalid", o.skip_invalid, "Report records that cannot be decoded, and continue");
}

void add_group(CommandTable& table) {
  CLI::App* group = table.family("group", "Consumer groups and their offsets");
  auto& group_list = table.make_options<GroupList>();
  table.broker_command(*group, "list", "Show all groups", group_list)
      ->add_option("--state", group_list.state, "Only groups in this state (Stable, Empty, ...)")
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
  c->add_option("--to-offset", o.to_offset, "To an offset")
      ->type_name("OFFSET")
      ->check(CLI::NonNegativeNumber);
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
  }
  auto& config_unset = table.make_options<ConfigUnset>();
  CLI::App* c = table.broker_command(*config, "unset", "Reset keys to their defaults", config_unset);
  add_resource(c, config_unset.resource);
  c->add_option("keys", config_unset.keys, "Keys")->required()->type_name("KEY...");
  add_dry_run(c, config_unset.dry_run);
}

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
    CLI::App* c =
        table.waiting_command(*cluster, "drain", "Move all replicas and leaders away from a broker", o);
    add_node(c, o.node);
    c->add_flag("--dry-run", o.dry_run, "Only show what would be moved");
    add_at_once(c, o.at_once);
  }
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
    add_at_once(c, o.at_once);
  }
  auto& cluster_features = table.make_options<ClusterFeatures>();
  table.broker_command(*cluster, "features", "Show feature levels, and the brokers that are not upgraded yet",
                       cluster_features);
  {
    auto& o = table.make_options<ClusterFinalize>();
    CLI::App* c = table.broker_command(
        *cluster, "finalize", "End an upgrade: allow the formats of this release; there is no way back", o);
    add_dry_run(c, o.dry_run);
    add_yes(c, o.yes);
  }
  auto& cluster_replace = table.make_options<ClusterReplace>();
  add_node(table.waiting_command(*cluster, "replace",
                                 "Make a node a voter again after it restarted with an empty directory",
                                 cluster_replace),
           cluster_replace.node);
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
    c->add_option("--throttle", o.throttle,
                  "Limit the rate at which each broker sends and fetches data for the moves")
        ->type_name("BYTES/S")
        ->check(CLI::Range(int64_t{1}, int64_t{1} << 50));
    add_at_once(c, o.at_once);
    add_yes(c, o.yes);
  }
  {
    auto& o = table.make_options<PartitionElect>();
    CLI::App* c = table.waiting_command(*partition, "elect", "Elect leaders", o);
    c->add_option("partitions", o.partitions, "Partitions (default: all that need an election)")
        ->type_name("TOPIC[:0,3]...");
    CLI::Option* unclean =
        c->add_flag("--unclean", o.unclean, "Elect any replica if none is in sync: records may be lost");
    c->add_flag("--preferred", o.preferred, "Elect the preferred replica (the default)")->excludes(unclean);
    add_yes(c, o.yes);
  }
  auto& o = table.make_options<PartitionList>();
  CLI::App* c = table.waiting_command(*partition, "list", "Show partitions", o);
  c->add_flag("--reassigning", o.reassigning, "Partitions that are being moved");
  c->add_flag("--under-replicated", o.under_replicated, "Partitions with replicas that are not in sync");
  c->add_flag("--leaderless", o.leaderless, "Partitions without a leader");
}

CLI::Option* add_repeated(CLI::App* c, const char* name, std::vector<std::string>& values,
                          const std::string& what) {
  return c->add_option(name, values, what + "; may be repeated")->type_name("NAME")->allow_extra_args(false);
}

void add_secure_init(CommandTable& table) {
  auto& o = table.make_options<SecureInit>();
  CLI::App* c = table.command(table.app(), "secure-init",
                              "Write the files of a cluster with TLS, logins and ACLs", table.runner(o));
  c->add_option("folder", o.folder, "Where the files go; use it again to add nodes or to renew certificates")
      ->required()
      ->type_name("DIR");
  add_repeated(
      c, "--node", o.nodes,
      "A node: clients use PORT (9092), nodes use PORT+1, and the certificate is also valid for each NAME")
      ->type_name("[ID@]HOST[:PORT][,NAME...]");
  c->add_option(
       "--node-dir", o.node_dir,
       "Where you will copy each node's files, such as /etc/millrace (default: they stay in DIR/node-ID)")
      ->type_name("PATH");
  c->add_option("--data-dir", o.data_dir,
                "log.dirs (default: /var/lib/millrace with --node-dir, else DIR/node-ID/data)")
      ->type_name("PATH");
  c->add_option("--bind", o.bind,
                "Address to listen on (default: HOST if it is an address or localhost, else all addresses)")
      ->type_name("ADDRESS");
  c->add_option("--days", o.days, "Lifetime of the nodes' certificates")
      ->check(CLI::Range(1, 3650))
      ->capture_default_str();
  c->add_flag(
      "--services", o.services,
      "First run only: also configure a schema registry, a REST proxy and a SQL server for each node, "
      "as processes of their own, on 8081, 8082 and 8088 (moved by as much as PORT differs from 9092)");
  c->add_flag("--renew", o.renew, "Give all nodes new keys and certificates");
}

void add_schema(CommandTable& table) {
  using Verb = SchemaCommand::Verb;
  CLI::App* schema = table.family("schema", "Schemas in the schema registry");
  auto& o = table.make_options<SchemaCommand>();
  const auto command = [&](Verb verb, const char* name, const char* what) {
    CLI::App* c = table.broker_command(*schema, name, what, o)->callback([&o, verb] { o.verb = verb; });
    c->remove_option(c->get_option("-b"));
    table.add_registry(c);
    if (verb == Verb::restore || verb == Verb::accept_loss) return c;
    c->add_option("subject", o.subject, "Subject, such as TOPIC-value")
        ->type_name("SUBJECT")
        ->check([](const std::string& given) { return std::string(given.empty() ? "it is empty" : ""); })
        ->required(verb == Verb::add || verb == Verb::check || verb == Verb::remove);
    return c;
  };
  CLI::App* list = command(Verb::list, "list", "Show all subjects, or the versions of one");
  CLI::App* get = command(Verb::get, "get", "Print a schema; by default the latest version");
  CLI::App* add = command(Verb::add, "register", "Register a file as the next version");
  CLI::App* check =
      command(Verb::check, "check", "Show what a file would break; exit code 5 if it is incompatible");
  CLI::App* drop =
      command(Verb::remove, "delete", "Delete a subject or a version; its records stay readable");
  CLI::App* config =
      command(Verb::config, "config", "Show or set the compatibility level of a subject or of all");
  CLI::App* mode = command(Verb::mode, "mode", "Show or set the mode of a subject or of all");
  command(Verb::restore, "restore",
          "Register the schemas that the registry had before its topic lost records, with their ids")
      ->add_option("file", o.file, "A saved answer of GET /schemas; default: ask the running instance")
      ->type_name("FILE");
  command(Verb::accept_loss, "accept-loss", "Allow changes again after the registry's topic has lost records")
      ->add_option("--highest-id", o.id, "Never assign the ids up to this one; records may still have them")
      ->type_name("ID")
      ->check(CLI::PositiveNumber);

  get->add_option("--id", o.id, "The schema with this id")->type_name("ID")->check(CLI::PositiveNumber);
  for (CLI::App* c : {list, get}) c->add_flag("--deleted", o.deleted, "Include deleted versions");
  for (CLI::App* c : {get, check, drop})
    c->add_option("--version", o.version, "Only this version")->type_name("N")->check(CLI::PositiveNumber);
  for (CLI::App* c : {add, check}) {
    c->add_option("file", o.file, "The schema: .avsc, .proto or .json")->required()->type_name("FILE");
    add_schema_format(c, o.format, "Whatever its name is, the file is ");
    add_repeated(c, "--reference", o.references,
                 "A type, import or $ref that is registered under another subject")
        ->type_name("NAME=SUBJECT[@VERSION]");
    c->add_flag("--normalize", o.normalize, "Normalize the schema first");
  }
  drop->add_flag("--permanent", o.permanent, "Also remove the schemas; their records become unreadable");
  add_yes(drop, o.yes);
  config->add_option("--set", o.set, "NONE, or BACKWARD, FORWARD or FULL, each also with _TRANSITIVE")
      ->type_name("LEVEL");
  mode->add_option("--set", o.set, "READWRITE, READONLY, READONLY_OVERRIDE or IMPORT")->type_name("MODE");
  mode->add_flag("--force", o.force, "Set IMPORT although schemas exist");
  for (CLI::App* c : {config, mode})
    c->add_flag("--unset", o.unset, "Return to the defaults")->excludes("--set");
}

void add_user(CommandTable& table) {
  CLI::App* user = table.family("user", "Users who log in with a password (SCRAM and PLAIN)");
  for (const bool create : {true, false}) {
    auto& o = table.make_options<UserPassword>();
    o.create = create;
    CLI::App* c = table.broker_command(*user, create ? "create" : "password",
                                       create ? "Create a user" : "Give a user a new password", o);
    c->add_option("name", o.name, "User")->required()->type_name("NAME");
    c->add_option("--password-file", o.password_file,
                  "Read the password from this file; - is standard input (default: print a random password)")
        ->type_name("FILE");
    c->add_option("--client-dir", o.client_dir,
                  "Write the user's client properties to this folder, and print no password")
        ->type_name("DIR");
  }
  table.broker_command(*user, "list", "Show all users", table.make_options<UserList>());
  auto& o = table.make_options<UserDelete>();
  CLI::App* c = table.broker_command(*user, "delete", "Delete a user; ACLs and quotas remain", o);
  c->add_option("name", o.name, "User")->required()->type_name("NAME");
  add_yes(c, o.yes);
}

void add_acl_action(CommandTable& table, CLI::App& acl, AclCommand::Action action, const char* name,
                    const char* what) {
  auto& o = table.make_options<AclCommand>();
  o.action = action;
  CLI::App* c = table.broker_command(acl, name, what, o);
  add_repeated(c, "--user", o.users, "A user, or * for everybody");
  c->add_option("--host", o.host, "The client's IP address (default: all)")->type_name("ADDRESS");
  add_repeated(c, "--topic", o.topics, "A topic, or *");
  add_repeated(c, "--group", o.groups, "A group, or *");
  add_repeated(c, "--transactional-id", o.transactional_ids, "A transactional id, or *");
  add_repeated(c, "--token", o.tokens, "The id of a delegation token, or *");
  add_repeated(c, "--token-owner", o.token_owners, "A user as the owner of delegation tokens, or *");
  c->add_flag("--cluster", o.cluster, "The cluster");
  c->add_flag("--prefix", o.prefix, "The names of the resources are prefixes");
  add_repeated(c, "--operation", o.operations, "read, write, create, delete, alter, describe, all, ...")
      ->delimiter(',');
  c->add_flag("--producer", o.producer,
              "The operations write and create of topics, and write of transactional ids");
  c->add_flag("--consumer", o.consumer, "The operation read of topics and groups");
  c->add_flag("--deny", o.deny, "Entries that deny; they override entries that allow");
  if (action != AclCommand::Action::list) c->add_flag("--dry-run", o.dry_run, "Only show the entries");
  if (action == AclCommand::Action::remove) add_yes(c, o.yes);
}

void add_acl(CommandTable& table) {
  CLI::App* acl = table.family("acl", "Access control: what each user may do");
  add_acl_action(table, *acl, AclCommand::Action::add, "add", "Allow or deny operations");
  add_acl_action(table, *acl, AclCommand::Action::list, "list",
                 "Show all entries, or those that apply to a resource");
  add_acl_action(table, *acl, AclCommand::Action::remove, "remove", "Remove the entries that match");
}

void add_quota_entity(CLI::App* c, security::QuotaEntity& entity) {
  for (const std::string_view part : {security::kQuotaUser, security::kQuotaClientId, security::kQuotaIp}) {
    const std::string type(part);
    CLI::Option* named = c->add_option_function<std::string>(
        "--" + type, [&entity, type](const std::string& name) { entity[type] = name; }, "This " + type);
    c->add_flag_callback(
         "--" + type + "-default", [&entity, type] { entity[type].reset(); },
         "Each " + type + " that has no quota of its own")
        ->excludes(named);
  }
}

void add_quota(CommandTable& table) {
  CLI::App* quota = table.family("quota", "Limits for users, client ids and addresses");
  for (const bool set : {true, false}) {
    auto& o = table.make_options<QuotaChange>();
    CLI::App* c =
        table.broker_command(*quota, set ? "set" : "unset", set ? "Set quotas" : "Remove quotas", o);
    c->add_option("quotas", set ? o.set : o.unset,
                  "producer_byte_rate, consumer_byte_rate, request_percentage, controller_mutation_rate; for "
                  "--ip: connection_creation_rate")
        ->required()
        ->type_name(set ? "KEY=VALUE..." : "KEY...");
    add_quota_entity(c, o.entity);
    add_dry_run(c, o.dry_run);
  }
  auto& o = table.make_options<QuotaList>();
  add_quota_entity(table.broker_command(*quota, "list", "Show quotas", o), o.entity);
}

void add_dump(CommandTable& table) {
  auto& o = table.make_options<Dump>();
  CLI::App* c =
      table.command(table.app(), "dump", "Show the contents of segments, indexes, snapshots and checkpoints",
                    [&table, &o] { return cli::run(o, table.context().output); });
  c->add_option("paths", o.paths, "Files, or a partition's directory")->required()->type_name("PATH...");
  c->add_flag("--records", o.records, "Also show the records");
  c->add_option("--decode", o.decode,
                "How records are read: auto, none, offsets, transactions, shares, metadata")
      ->type_name("HOW")
      ->capture_default_str();
  table.add_output(c);
}

void add_monitoring(CommandTable& table) {
  auto& top = table.make_options<Top>();
  CLI::App* c =
      table.broker_command(table.app(), "top", "Show the load of brokers, topics, groups and APIs", top);
  add_pause(c, "--interval", top.interval_s, "Time between updates");
  c->add_option("-n,--count", top.count,
                "Number of updates (default: until Ctrl-C on a terminal, otherwise 1)")
      ->type_name("N")
      ->check(CLI::PositiveNumber);
  c->add_option("--rows", top.rows, "Topics, groups and APIs to show")
      ->type_name("N")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();

  auto& level = table.make_options<LogLevel>();
  c = table.broker_command(table.app(), "log-level", "Show log levels, or change one until the next restart",
                           level);
  c->add_option("level", level.level, "debug, info, warn or error; \"default\": the level of the root logger")
      ->type_name("LEVEL");
  c->add_option("--logger", level.logger, "Only this component")->type_name("NAME");
  c->add_option("--broker", level.broker, "Only this broker")->type_name("ID")->check(CLI::NonNegativeNumber);

  auto& bundle = table.make_options<DebugBundle>();
  c = table.broker_command(table.app(), "debug-bundle", "Collect state, metrics and logs for a bug report",
                           bundle);
  c->add_option("file", bundle.file, "The .tar.gz file to create (default: named after the time)")
      ->type_name("FILE");
  add_pause(c, "--seconds", bundle.seconds, "Time between the two readings of the metrics");
}

void add_verify_disk(CommandTable& table, CLI::App& verify) {
  auto& o = table.make_options<VerifyDisk>();
  CLI::App* c = table.command(verify, "disk", "Check all files in the data directories of a stopped broker",
                              [&table, &o] { return cli::run(o, table.context()); });
  c->add_option("directories", o.paths, "Data directories, or partitions in them")->type_name("DIR...");
  c->add_option("--config", o.config, "Also check the log.dirs of this properties file")->type_name("FILE");
  c->add_flag("--records", o.records, "Also decompress and decode every record");
  c->add_flag("--force,--online-ok", o.force, "Check even if a broker is using the directory");
  c->add_flag("--quiet", o.quiet, "Print only damage and the summary, no notes");
  c->add_option("--threads", o.threads, "Partitions checked at a time (default: processors, at most 8)")
      ->type_name("N")
      ->check(CLI::Range(1, 64));
  table.add_output(c);
}

void add_verify(CommandTable& table) {
  CLI::App* verify = table.family("verify", "Check data directories and recorded client histories");
  add_verify_disk(table, *verify);
  auto& o = table.make_options<VerifyHistory>();
  CLI::App* c =
      table.command(*verify, "history", "Check a history of client operations for violated guarantees",
                    [&table, &o] { return cli::run(o, table.context().output); });
  c->add_option("file", o.path, "A history: one JSON object per line")->required()->type_name("FILE");
  c->add_option("--timelines", o.timelines, "Number of violations that are shown with a timeline")
      ->type_name("N")
      ->check(CLI::Range(0, 1'000))
      ->capture_default_str();
  table.add_output(c);
}

void add_disk(CommandTable& table) {
  CLI::App* disk = table.family("disk", "Change the data directories of a stopped broker");
  {
    auto& o = table.make_options<DiskRepair>();
    CLI::App* c = table.command(*disk, "repair",
                                "Move the damaged bytes of a partition out of its log, into .lost files",
                                [&table, &o] { return cli::run(o, table.context()); });
    c->add_option("directory", o.path, "The partition's directory")->required()->type_name("DIR/TOPIC-N");
    c->add_flag("--drop-from-damage", o.drop_from_damage, "Truncate the log at the first damage");
    c->add_flag("--skip-damaged", o.skip_damaged,
                "Remove only the damaged parts; this leaves gaps in the offsets");
    c->add_flag("--dry-run", o.dry_run, "Only show what would be lost");
    add_yes(c, o.yes);
    table.add_output(c);
  }
  {
    auto& o = table.make_options<DiskRecoverQuorum>();
    CLI::App* c = table.command(*disk, "recover-quorum",
                                "Make this node the only voter, after most voters have lost their disks",
                                [&table, &o] { return cli::run(o, table.context()); });
    c->add_option("directory", o.path, "The first directory of log.dirs")->required()->type_name("DIR");
    c->add_flag("-y,--yes", o.yes, "Do it; without this the command only says what may be lost");
    table.add_output(c);
  }
  auto& o = table.make_options<DiskAdopt>();
  CLI::App* c =
      table.command(*disk, "adopt", "Assign a partition directory that was copied from elsewhere to a topic",
                    [&table, &o] { return cli::run(o, table.context()); });
  c->add_option("directory", o.path, "The partition's directory, in its new place")
      ->required()
      ->type_name("DIR/TOPIC-N");
  c->add_option("--topic-id", o.topic_id, "Id of the new topic")->required()->type_name("ID");
  c->add_option("--leader-epoch", o.leader_epoch, "Leader epoch to write into the batches")
      ->type_name("N")
      ->capture_default_str();
  add_yes(c, o.yes);
  table.add_output(c);
}

void add_batch_options(CLI::App* c, perf::PerfLoad& o) {
  c->add_option("--records", o.produce.shape.records, "Records in a batch")
      ->check(CLI::Range(1, 1 << 20))
      ->capture_default_str();
  c->add_option("--batch-bytes", o.produce.batch_bytes,
                "Fill each batch up to this many bytes, instead of --records")
      ->check(CLI::Range(1, 64 << 20));
  c->add_option("--value-size", o.produce.shape.value_bytes, "Bytes of a value")
      ->check(CLI::Range(0, 64 << 20))
      ->capture_default_str();
  c->add_option("--key-size", o.produce.shape.key_bytes, "Bytes of a key; 0: no keys")
      ->check(CLI::Range(0, 1 << 20))
      ->capture_default_str();
  c->add_option("--random-percent", o.produce.shape.random_percent, "Share of a value that does not compress")
      ->check(CLI::Range(0, 100))
      ->capture_default_str();
  c->add_option("--compression", o.produce.compression, "none, gzip, snappy, lz4 or zstd")
      ->capture_default_str();
}

void add_call_options(CLI::App* c, perf::PerfLoad& o) {
  c->add_option("-k,--connections", o.connections, "Connections that produce, or commit")
      ->check(CLI::Range(1, 100'000))
      ->capture_default_str();
  c->add_option("-d,--in-flight", o.in_flight, "Requests in flight per connection")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
  c->add_option("--rate", o.run.rate,
                "Requests per second, on a fixed schedule; 0: send when a response arrives")
      ->check(CLI::Range(0.0, 1e8))
      ->capture_default_str();
  if (o.produces()) {
    c->add_option("--acks", o.produce.acks, "0, 1 or all")->capture_default_str();
    c->add_option("--partitions-per-request", o.produce.partitions_per_request, "Batches in a request")
        ->check(CLI::Range(1, 100'000))
        ->capture_default_str();
    c->add_flag("--idempotent", o.produce.idempotent, "Send producer ids and sequence numbers");
  } else {
    c->add_option("--group", o.group, "Prefix of the group names; each connection has its own group")
        ->capture_default_str();
  }
}

void add_transaction_load_options(CLI::App* c, perf::PerfLoad& o) {
  c->add_option("-k,--producers", o.connections, "Producers; each runs one transaction at a time")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
  c->add_option("--transactional-id", o.transaction.id, "Prefix of the producers' transactional ids")
      ->capture_default_str();
  c->add_option("--partitions-per-transaction", o.transaction.partitions,
                "Partitions in a transaction; each gets one batch")
      ->check(CLI::Range(1, 100'000))
      ->capture_default_str();
  c->add_option("--abort-every", o.transaction.abort_every, "Each producer aborts every Nth transaction")
      ->type_name("N");
  c->add_option("--retry-backoff-ms", o.transaction.retry_backoff_ms,
                "Pause before a request is sent again after a temporary error")
      ->check(CLI::Range(0, 10'000))
      ->capture_default_str();
}

void add_fetch_options(CLI::App* c, perf::PerfLoad& o) {
  const bool share = o.kind == perf::LoadKind::share;
  c->add_option("--consumers", o.fetch.consumers,
                share ? "Members of the group" : "Number of consumers; each reads all partitions")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
  c->add_option("--max-bytes", o.fetch.limits.max_bytes, "Maximum bytes of a fetch")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  c->add_option("--min-bytes", o.fetch.limits.min_bytes, "A fetch waits until this many bytes are available")
      ->capture_default_str();
  c->add_option("--max-wait-ms", o.fetch.limits.max_wait_ms, "Longest wait for --min-bytes")
      ->capture_default_str();
  if (share) {
    c->add_option("--group", o.group, "Share group; --from-beginning needs a new one")->capture_default_str();
    c->add_option("--max-records", o.fetch.limits.max_records, "Records that a fetch asks for")
        ->check(CLI::PositiveNumber)
        ->capture_default_str();
  } else {
    c->add_option("--fetchers", o.fetch.fetchers,
                  "Connections per consumer and broker; the partitions are divided among them")
        ->check(CLI::Range(1, 10'000))
        ->capture_default_str();
    c->add_option("--partition-max-bytes", o.fetch.limits.partition_max_bytes,
                  "Maximum bytes per partition in a fetch")
        ->check(CLI::PositiveNumber)
        ->capture_default_str();
    c->add_flag("--verify", o.fetch.verify, "Check CRCs and the order of offsets in all fetched batches");
    c->add_flag("--read-committed", o.fetch.read_committed, "Fetch with the isolation level read_committed");
    c->add_flag("--no-session", o.fetch.no_session,
                "Use no fetch session: list every partition in every fetch");
  }
  if (o.only_fetches()) {
    c->add_flag("--from-beginning", o.fetch.from_beginning, "Start at the oldest record instead of the end");
    c->add_flag("--until-end", o.fetch.until_end, "Stop at the current end of the partitions")
        ->needs(c->get_option("--from-beginning"));
  }
}

void add_load(CommandTable& table, CLI::App& perf, const std::string& name, const std::string& what,
              perf::LoadKind kind) {
  auto& o = table.make_options<perf::PerfLoad>(kind);
  CLI::App* c = table.command(perf, name, what, [&table, &o] { return perf::run(o, table.context()); });
  table.add_connection(c);
  c->add_option("--topic", o.topic, "Topic")->type_name("NAME")->capture_default_str();
  c->add_option("--create-partitions", o.create_partitions,
                "Create the topic with this many partitions if it does not exist")
      ->type_name("N")
      ->check(CLI::Range(1, 1'000'000));
  c->add_option("--replication-factor", o.replication_factor, "Replication factor, if the topic is created")
      ->type_name("N");
  c->add_option("--topic-config", o.configs, "Configuration, if the topic is created; may be repeated")
      ->type_name("KEY=VALUE")
      ->allow_extra_args(false);
  if (o.kind == perf::LoadKind::transactions) {
    add_transaction_load_options(c, o);
  } else if (!o.only_fetches()) {
    add_call_options(c, o);
  }
  if (o.produces()) add_batch_options(c, o);
  if (o.fetches()) add_fetch_options(c, o);
  c->add_option("--warmup", o.run.warmup_s, "Seconds of load before the measurement starts")
      ->check(CLI::Range(0.0, 86400.0))
      ->capture_default_str();
  c->add_option("--seconds", o.run.seconds, "Duration of the measurement")
      ->check(CLI::Range(0.01, 86400.0))
      ->capture_default_str();
  c->add_option("--requests", o.run.requests_max,
                "Measure this many requests instead of a fixed time, without warm-up");
  c->add_flag("--spin", o.run.spin,
              "Poll without sleeping, so that latencies exclude the generator's wake-up time");
  c->add_option("--congestion", o.congestion, "Congestion control of the generator's sockets")
      ->type_name("NAME");
  c->add_option("--broker-pid", o.run.broker_pids, "Report the CPU and memory use of these processes")
      ->type_name("PID")
      ->delimiter(',');
  c->add_flag("--buckets", o.buckets, "Include complete histograms in the JSON");
  c->add_option("--json-file", o.json_file, "Also write the result to this file, as JSON")->type_name("FILE");
}

void add_perf(CommandTable& table) {
  CLI::App* p = table.family("perf", "Put load on brokers and measure them");
  add_load(table, *p, "produce", "Produce batches", perf::LoadKind::produce);
  add_load(table, *p, "consume", "Fetch existing or new records", perf::LoadKind::consume);
  add_load(table, *p, "both", "Produce and fetch, and measure the end-to-end latency", perf::LoadKind::both);
  add_load(table, *p, "commits", "Commit offsets", perf::LoadKind::commits);
  add_load(table, *p, "transactions", "Produce in transactions; each counts as one request",
           perf::LoadKind::transactions);
  add_load(table, *p, "share", "Fetch and acknowledge records in a share group", perf::LoadKind::share);
  {
    auto& o = table.make_options<perf::PerfConnections>();
    CLI::App* c = table.command(*p, "connections", "Open connections and hold them",
                                [&table, &o] { return perf::run(o, table.context()); });
    table.add_connection(c);
    c->add_option("--count", o.count, "Number of connections")
        ->check(CLI::Range(1, 1'000'000))
        ->capture_default_str();
    c->add_option("--seconds", o.hold_s, "How long the connections stay open")
        ->check(CLI::Range(0.0, 86400.0))
        ->capture_default_str();
    c->add_option("--broker-pid", o.broker_pids, "Report the CPU and memory use of these processes")
        ->type_name("PID")
        ->delimiter(',');
  }
  auto& o = table.make_options<perf::PerfGroup>();
  CLI::App* c = table.command(*p, "group", "Measure rebalances while members join and leave a consumer group",
                              [&table, &o] { return perf::run(o, table.context()); });
  table.add_connection(c);
  c->add_option("--topic", o.topic, "Topic")->type_name("NAME")->capture_default_str();
  c->add_option("--group", o.group, "Group")->type_name("NAME")->capture_default_str();
  c->add_option("--members", o.members, "Number of members")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
  c->add_option("--heartbeat-ms", o.heartbeat_ms, "Heartbeat interval of the members")
      ->check(CLI::Range(1, 60'000))
      ->capture_default_str();
  c->add_option("--json-file", o.json_file, "Also write the result to this file, as JSON")->type_name("FILE");
}

void add_manual(CommandTable& table) {
  auto& directory = table.make_options<std::string>();
  CLI::App* c = table.command(table.app(), "manual", "Write the manual pages", [&table, &directory] {
    const Status written = write_manual(tree_of(table.app()), directory);
    return written.ok() ? ExitCode::ok : fail(written.error());
  });
  c->add_option("directory", directory, "An existing directory")->required()->type_name("DIR");
}

void add_completion(CommandTable& table) {
  auto& shell = table.make_options<std::string>();
  CLI::App* c = table.command(table.app(), "completion", "Print a completion script", [&table, &shell] {
    const auto script = completion_script(tree_of(table.app()), shell);
    if (!script.ok()) return fail(script.error());
    const Status printed = print(*script);
    return printed.ok() ? ExitCode::ok : fail(printed.error());
  });
  c->add_option("shell", shell, "bash, zsh or fish")->required()->type_name("SHELL");
}

}  // namespace

std::unique_ptr<Commands> add_commands(CLI::App& app) {
  app.footer(kExitCodesHelp);
  auto table = std::make_unique<CommandTable>(app);
  add_topic(*table);
  add_produce(*table);
  add_consume(*table);
  add_schema(*table);
  add_group(*table);
  add_transaction(*table);
  add_config(*table);
  add_cluster(*table);
  add_partition(*table);
  add_secure_init(*table);
  add_user(*table);
  add_acl(*table);
  add_quota(*table);
  add_dump(*table);
  add_monitoring(*table);
  add_verify(*table);
  add_disk(*table);
  add_perf(*table);
  add_completion(*table);
  add_manual(*table);
  return table;
}

int parse_and_run(CLI::App& app, Commands& commands, int argc, char** argv,
                  const std::function<int()>& others) {
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& e) {
    // Help and version are "errors" of code 0.
    return app.exit(e) == 0 ? static_cast<int>(ExitCode::ok) : static_cast<int>(ExitCode::usage);
  }
  return commands.chosen() ? commands.run() : others();
}

}  // namespace millrace::cli
