// `millrace mirror check` reads the source itself, so it also works before there is a Millrace cluster.
#include <fmt/format.h>
#include <re2/re2.h>

#include "cli/exit_codes.h"
#include "cli/mirror/mirror_commands.h"
#include "cli/output/table.h"
#include "cli/units.h"
#include "client/admin/cluster/cluster_settings.h"
#include "client/admin/cluster/log_dirs.h"
#include "client/admin/groups/group_description.h"
#include "client/admin/groups/transactions.h"
#include "client/admin/security/acls.h"
#include "client/admin/security/users.h"
#include "client/admin/topics/configs.h"
#include "client/admin/topics/records.h"
#include "meta/config_view.h"
#include "meta/mirrored_settings.h"
#include "record/batch_iterator.h"
#include "security/acls/authorizer.h"
#include "security/acls/roles.h"

namespace millrace::cli {
namespace {

/// An empty expression matches everything.
Result<std::shared_ptr<const RE2>> mirror_filter(const char* option, const std::string& expression) {
  auto filter = std::make_shared<const RE2>(expression.empty() ? ".*" : expression, RE2::Quiet);
  if (!filter->ok())
    return Error(ErrorCode::invalid_argument, fmt::format("{}: {}", option, filter->error()));
  return filter;
}

/// What the new cluster already has.
struct NewCluster {
  std::set<std::string> own_topics;
  client::ScramUsers users;
  std::optional<bool> enforces_acls;
};

class SourceCheck {
 public:
  SourceCheck(Session& session, const MirrorCheck& options) : session_(session), options_(options) {}

  /// Asks the brokers whether they would create the mirror. Call it before run().
  void try_new_cluster(client::Session& cluster) {
    wire::MirrorRequest request = options_.request;
    request.name = "check";
    request.source = options_.source.bootstrap;
    const Result<wire::MirrorResponse> tried = client::ask_mirror(cluster, MirrorAction::try_create, request);
    if (!tried) return block("the new cluster", tried.error().message);
    add("the new cluster", "yes", "its brokers can log in to the source");
    or_unknown("the new cluster", read_new_cluster(cluster));
  }

  Status run() {
    const wire::MirrorRequest& request = options_.request;
    TRY_ASSIGN(const auto topics, mirror_filter("--topics", request.topics));
    TRY_ASSIGN(const auto groups, mirror_filter("--groups", request.groups));
    TRY_ASSIGN(const auto ids, mirror_filter("--transactional-ids", request.transactional_ids));
    TRY_ASSIGN(const client::ClusterView view, session_.metadata(std::nullopt));
    if (const Status usable = ask(client::check_mirror_source); !usable)
      block("the source", usable.error().message);
    TRY_ASSIGN(const client::ReplicaSizes sizes, client::replica_sizes(session_, view, std::nullopt));
    for (const auto& [name, topic] : view.topics()) {
      if (topic.internal || !RE2::FullMatch(name, *topics)) continue;
      if (!meta::can_be_mirrored(name)) {
        add("topic " + name, "no", "its name begins with two underscores");
      } else if (new_.own_topics.contains(name)) {
        block("topic " + name,
              "the new cluster has a topic of that name; delete it, or leave it out with --topics");
      } else {
        or_block("topic " + name, add_topic(topic, sizes), "--topics");
      }
    }
    or_block("groups", add_groups(*groups), "");
    or_block("transactional ids", add_transactional_ids(*ids), "");
    or_block("ACLs", add_acls(), "--no-acls");
    or_block("quotas and settings", add_settings(groups), "--no-settings");
    or_unknown("SCRAM users", add_users());
    for (const auto& [id, broker] : view.brokers())
      or_unknown(fmt::format("settings of broker {}", id), add_broker(id));
    add("delegation tokens", "no", "their owners must create new ones");
    const int64_t seconds = bytes_ / options_.bytes_per_second + 1;
    add("total", "",
        fmt::format("{}{} of disk for each replica; {} at {}/s", is_size_known_ ? "" : "more than ",
                    size_text(bytes_), duration_text(seconds * 1'000), size_text(options_.bytes_per_second)));
    return {};
  }

  const Table& table() const { return table_; }
  /// The rows for which `create` would fail, or `promote` would wait.
  size_t obstacles() const { return obstacles_; }

 private:
  void add(std::string what, std::string moves, std::string detail) {
    table_.add({std::move(what), std::move(moves), std::move(detail)});
  }
  void block(std::string what, std::string why) {
    ++obstacles_;
    add(std::move(what), "blocks", std::move(why));
  }
  void or_unknown(std::string what, const Status& read) {
    if (!read) add(std::move(what), "unknown", fmt::format("the answer is {}", error_name(read.code())));
  }
  void or_block(std::string what, const Status& read, std::string_view option) {
    if (read) return;
    const Error& why = read.error();
    block(std::move(what),
          fmt::format("{}{}", why.message.empty() ? error_name(why.code) : why.message,
                      option.empty() ? "" : fmt::format(" (or leave it out with {})", option)));
  }
  Status ask(void (*check)(client::Client&, client::Done<void>)) {
    return session_.wait<void>([&](client::Done<void> done) { check(session_.client(), std::move(done)); });
  }

  Status read_new_cluster(client::Session& cluster) {
    TRY_ASSIGN(const client::ClusterView view, cluster.metadata(std::nullopt));
    for (const auto& [name, topic] : view.topics()) new_.own_topics.insert(name);
    // The check may be repeated while the mirror runs.
    TRY_ASSIGN(const wire::MirrorResponse status, client::ask_mirror(cluster, MirrorAction::status, {}));
    for (const auto& mirror : status.mirrors) {
      for (const auto& topic : mirror.topics) {
        if (mirror.source == options_.source.bootstrap && topic.phase >= 0) new_.own_topics.erase(topic.name);
      }
    }
    TRY_ASSIGN(new_.users, client::describe_users(cluster));
    if (view.brokers().empty()) return {};
    TRY_ASSIGN(const auto described,
               client::describe_configs(cluster, {.broker = view.brokers().begin()->first},
                                        {"authorizer.class.name"}));
    new_.enforces_acls = !described.configs.empty() && !described.configs[0].value.value_or("").empty();
    return {};
  }

  /// The brokers report only their disks, so the records in the object store are taken to be as large as the first ones there.
  Result<int64_t> estimate_tiered_bytes(const client::TopicPartition& where) {
    constexpr int32_t kSampleBytes = 1 << 20;
    TRY_ASSIGN(const int64_t start, client::log_offset(session_, where, client::kEarliest));
    TRY_ASSIGN(const int64_t local_start, client::log_offset(session_, where, client::kEarliestLocal));
    if (local_start <= start) return int64_t{0};
    TRY_ASSIGN(const Bytes sample, client::batch_at(session_, where, start, kSampleBytes));
    record::BatchIterator batches(sample);
    double offsets = 0;
    for (auto batch = batches.next(); batch && *batch; batch = batches.next())
      offsets += std::max((*batch)->last_offset_delta(), 0) + 1.0;
    if (offsets == 0) return ErrorCode::offset_not_available;
    const double bytes =
        static_cast<double>(batches.position()) / offsets * static_cast<double>(local_start - start);
    return static_cast<int64_t>(std::min(bytes, 1e15));
  }

  Status add_topic(const client::TopicInfo& topic, const client::ReplicaSizes& sizes) {
    TRY_ASSIGN(const auto described, client::describe_configs(session_, {.topic = topic.name}));
    const bool is_tiered = std::ranges::any_of(described.configs, [](const auto& config) {
      return config.name == "remote.storage.enable" && config.value == "true";
    });
    int64_t bytes = 0;
    bool is_known = true;
    for (const client::PartitionInfo& partition : topic.partitions) {
      const std::optional<int64_t> local = client::partition_size(sizes, {topic.name, partition.id});
      const Result<int64_t> tiered =
          is_tiered ? estimate_tiered_bytes({topic.name, partition.id}) : int64_t{0};
      bytes += local.value_or(0) + (tiered ? *tiered : 0);
      is_known = is_known && local && tiered;
    }
    bytes_ += bytes;
    is_size_known_ = is_size_known_ && is_known;
    add("topic " + topic.name, "yes",
        fmt::format("{}, {}{}", counted(topic.partitions.size(), "partition"),
                    !is_known   ? "more than "
                    : is_tiered ? "about "
                                : "",
                    size_text(bytes)));
    for (const auto& config : described.configs) {
      const std::string value = config.value.value_or("");
      const meta::SettingFate fate = meta::fate_of_setting(config.name, value, config.config_source);
      if (fate == meta::SettingFate::unsupported ||
          (fate == meta::SettingFate::local && config.config_source == client::kSetOnTopic))
        add_left_behind(fmt::format("{}={} of {}", config.name, value, topic.name), fate);
    }
    return {};
  }

  void add_left_behind(std::string what, meta::SettingFate fate) {
    add(std::move(what), "no",
        fate == meta::SettingFate::local ? "set it in the new cluster if you need it"
                                         : "Millrace has no equivalent");
  }

  Status add_groups(const RE2& wanted) {
    TRY_ASSIGN(const auto groups, client::list_groups(session_));
    size_t others = 0;
    for (const auto& [name, group] : groups) {
      if (!RE2::FullMatch(name, wanted)) {
        add("group " + name, "no", "--groups leaves it out");
      } else if (group.protocol_type == "share") {
        add("share group " + name, "yes",
            "its start offsets; later records that were acknowledged out of order are delivered again");
      } else {
        ++others;
      }
    }
    add(counted(others, "group"), "yes", "their committed offsets");
    return {};
  }

  Status add_transactional_ids(const RE2& wanted) {
    if (wanted.pattern() == ".*") TRY(ask(client::check_sees_all_transactional_ids));
    const Result<client::ListedTransactions> ids = client::list_transactions(session_, {});
    if (ids.code() == ErrorCode::unsupported_version) {
      add("transactional ids", "no", "the source does not list them");
      return {};
    }
    TRY(ids);
    const auto count =
        std::ranges::count_if(*ids, [&](const auto& id) { return RE2::FullMatch(id.first, wanted); });
    add(counted(count, "transactional id"), "yes", "at the promotion; their producers need a restart");
    return {};
  }

  Status add_acls() {
    if (options_.request.leaves_out_acls) {
      add("ACLs", "no", "--no-acls leaves them out");
      return {};
    }
    const auto acls = client::describe_acls(session_, {security::AclFilter()});
    if (acls.code() == ErrorCode::security_disabled || acls.code() == ErrorCode::unsupported_version)
      return {};
    TRY(acls);
    if (acls->size() > meta::Mirror::kAclsMax)
      return Error(ErrorCode::policy_violation,
                   fmt::format("there are more than {}", meta::Mirror::kAclsMax));
    const bool has_roles = std::ranges::any_of(*acls, security::is_role_assignment);
    for (const security::Acl& acl : *acls) TRY(meta::check_copied_acl(acl, has_roles));
    const bool are_ignored = !acls->empty() && new_.enforces_acls == false;
    add(counted(acls->size(), "ACL"), are_ignored ? "no" : "yes",
        are_ignored ? "they are copied, but have no effect until the new cluster has authorizer.class.name"
                    : "");
    return {};
  }

  Status add_settings(const std::shared_ptr<const RE2>& groups) {
    const Result<client::FoundSettings> found = session_.wait<client::FoundSettings>([&](auto done) {
      client::read_cluster_settings(
          session_.client(), [groups](const std::string& group) { return RE2::FullMatch(group, *groups); },
          std::move(done));
    });
    const bool are_left_out = options_.request.leaves_out_settings;
    if (are_left_out) add("quotas and settings", "no", "--no-settings leaves them out");
    if (!found) return are_left_out ? Status() : found.error();
    if (!found->lists_groups) add("settings of groups", "no", "Kafka lists them only from version 4.1 on");
    size_t quotas = 0;
    for (const auto& [setting, value] : found->values) {
      const meta::SettingFate fate = meta::fate_of_setting(setting, value);
      if (fate != meta::SettingFate::copied || are_left_out) {
        add_left_behind(meta::to_string(setting, value),
                        fate == meta::SettingFate::copied ? meta::SettingFate::local : fate);
      } else if (setting.owner == ClusterSetting::Owner::quota) {
        ++quotas;
      } else {
        add(meta::to_string(setting, value), "yes", "");
      }
    }
    if (quotas > 0) add(counted(quotas, "quota"), "yes", "");
    return {};
  }

  Status add_users() {
    TRY_ASSIGN(const client::ScramUsers users, client::describe_users(session_));
    for (const auto& [name, mechanisms] : users) {
      const bool exists = new_.users.contains(name);
      add("user " + name, exists ? "yes" : "no",
          exists ? "the new cluster has this user"
                 : "`millrace user import` takes it from Kafka's metadata log");
    }
    return {};
  }

  Status add_broker(int32_t broker) {
    TRY_ASSIGN(const auto described, client::describe_configs(session_, {.broker = broker}));
    for (const auto& config : described.configs) {
      const std::string value = config.value.value_or("");
      const auto source = static_cast<meta::ConfigSource>(config.config_source);
      const bool names_class = config.name.contains(".class") || config.name.ends_with(".reporters");
      const bool is_built_in =
          value.starts_with("org.apache.kafka.") ||
          (config.name == "authorizer.class.name" && security::parse_authorizer_config(value, "", false));
      if (names_class && !value.empty() && !is_built_in && source != meta::ConfigSource::default_config) {
        const std::string plugin = fmt::format("{}={}", config.name, value);
        if (plugins_.insert(plugin).second) add(plugin, "no", "Millrace runs no Java plug-ins");
      } else if (source == meta::ConfigSource::dynamic_broker) {
        add_left_behind(fmt::format("{}={} of broker {}", config.name, value, broker),
                        meta::SettingFate::local);
      }
    }
    return {};
  }

  Session& session_;
  const MirrorCheck& options_;
  NewCluster new_;
  Table table_{{{"what", "WHAT"}, {"moves", "MOVES"}, {"detail", "DETAIL"}}};
  std::set<std::string> plugins_;
  size_t obstacles_ = 0;
  int64_t bytes_ = 0;
  bool is_size_known_ = true;
};

}  // namespace

Result<std::string> source_cluster_id(client::Session& source) {
  Result<std::string> id = source.cluster_id();
  if (id || id.code() == ErrorCode::cancelled) return id;
  // These two codes get no advice, which would name the options for this cluster.
  const bool is_unreachable = exit_code_of(id.error()) == ExitCode::unreachable;
  return Error(is_unreachable ? ErrorCode::network_exception : ErrorCode::io_error,
               fmt::format("the source cannot be used: {}. --source names its brokers, and --source-config "
                           "sets TLS and a login",
                           id.error().message));
}

Status execute(const MirrorCheck& options, const CommandContext& context) {
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(options.source));
  TRY(source_cluster_id(*session));
  SourceCheck check(*session, options);
  const ConnectionOptions& connection = context.connection;
  if (!(connection.bootstrap + connection.command_config + options.request.secrets).empty()) {
    TRY_ASSIGN(const client::ClientProperties properties, read_client_properties(connection));
    TRY_ASSIGN(const auto cluster, blocking::Session::open(properties, connection.timeout_ms));
    check.try_new_cluster(*cluster);
  }
  TRY(check.run());
  TRY(print_table(check.table(), context.output, ""));
  if (check.obstacles() == 0) return {};
  return Error(ErrorCode::io_error,
               fmt::format("{} would block the move", counted(check.obstacles(), "row")));
}

}  // namespace millrace::cli
