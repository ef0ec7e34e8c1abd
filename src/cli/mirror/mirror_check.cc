// `millrace mirror check` reads only the source, so it needs no Millrace cluster.
#include <fmt/format.h>
#include <re2/re2.h>

#include "cli/exit_codes.h"
#include "cli/mirror/mirror_commands.h"
#include "cli/output/table.h"
#include "cli/units.h"
#include "client/admin/acls.h"
#include "client/admin/configs.h"
#include "client/admin/group_description.h"
#include "client/admin/log_dirs.h"
#include "client/admin/users.h"
#include "meta/config_view.h"
#include "security/acls/authorizer.h"

namespace millrace::cli {
namespace {

class SourceCheck {
 public:
  SourceCheck(Session& session, const MirrorCheck& options) : session_(session), options_(options) {}

  Result<Table> run(const RE2& wanted) {
    TRY_ASSIGN(const client::ClusterView view, session_.metadata(std::nullopt));
    TRY_ASSIGN(const client::ReplicaSizes sizes, client::replica_sizes(session_, view, std::nullopt));
    for (const auto& [name, topic] : view.topics()) {
      if (topic.internal || !RE2::FullMatch(name, wanted)) continue;
      if (meta::can_be_mirrored(name)) {
        or_unknown("topic " + name, add_topic(topic, sizes));
      } else {
        add("topic " + name, "no", "its name begins with two underscores");
      }
    }
    or_unknown("groups", add_groups());
    or_unknown("ACLs", add_acls());
    or_unknown("SCRAM users", add_users());
    if (!view.brokers().empty()) or_unknown("plug-ins", add_plugins(view.brokers().begin()->first));
    add("quotas, delegation tokens, transactional ids", "no",
        "set the quotas again, and restart transactional producers");
    const int64_t seconds = bytes_ / options_.bytes_per_second + 1;
    add("total", "",
        fmt::format("{}{} of disk for each replica; {} at {}/s", is_size_known_ ? "" : "more than ",
                    size_text(bytes_), duration_text(seconds * 1'000), size_text(options_.bytes_per_second)));
    return table_;
  }

 private:
  void add(std::string what, std::string moves, std::string detail) {
    table_.add({std::move(what), std::move(moves), std::move(detail)});
  }
  void or_unknown(std::string what, const Status& read) {
    if (!read) add(std::move(what), "unknown", fmt::format("the source answers {}", error_name(read.code())));
  }

  Status add_topic(const client::TopicInfo& topic, const client::ReplicaSizes& sizes) {
    int64_t bytes = 0;
    for (const client::PartitionInfo& partition : topic.partitions) {
      const std::optional<int64_t> size = client::partition_size(sizes, {topic.name, partition.id});
      bytes += size.value_or(0);
      is_size_known_ = is_size_known_ && size;
    }
    bytes_ += bytes;
    TRY_ASSIGN(const auto described, client::describe_configs(session_, {.topic = topic.name}));
    add("topic " + topic.name, "yes",
        fmt::format("{}, {}", counted(topic.partitions.size(), "partition"), size_text(bytes)));
    for (const auto& config : described.configs) {
      const std::string value = config.value.value_or("");
      const meta::SettingFate fate = meta::fate_of_setting(config.name, value, config.config_source);
      if (config.name == "remote.storage.enable" && value == "true") is_size_known_ = false;
      if (fate == meta::SettingFate::unsupported ||
          (fate == meta::SettingFate::local && config.config_source == client::kSetOnTopic))
        add(fmt::format("{}={} of {}", config.name, value, topic.name), "no",
            fate == meta::SettingFate::local ? "set it in the new cluster" : "Millrace has no equivalent");
    }
    return {};
  }

  Status add_groups() {
    TRY_ASSIGN(const auto groups, client::list_groups(session_));
    add(counted(groups.size(), "group"), "yes",
        "their committed offsets, but not the progress of share groups");
    return {};
  }

  Status add_acls() {
    const auto acls = client::describe_acls(session_, {security::AclFilter()});
    if (acls.code() == ErrorCode::security_disabled) return {};
    TRY(acls);
    add(counted(acls->size(), "ACL"), "yes", "with --acls");
    return {};
  }

  Status add_users() {
    TRY_ASSIGN(const client::ScramUsers users, client::describe_users(session_));
    for (const auto& [name, mechanisms] : users)
      add("user " + name, "no", "SCRAM passwords cannot be read; create the user again");
    return {};
  }

  Status add_plugins(int32_t broker) {
    TRY_ASSIGN(const auto described, client::describe_configs(session_, {.broker = broker}));
    for (const auto& config : described.configs) {
      const std::string value = config.value.value_or("");
      const bool names_class = config.name.contains(".class") || config.name.ends_with(".reporters");
      const bool is_built_in =
          value.starts_with("org.apache.kafka.") ||
          (config.name == "authorizer.class.name" && security::parse_authorizer_config(value, "", false));
      if (names_class && !value.empty() && !is_built_in &&
          config.config_source != static_cast<int8_t>(meta::ConfigSource::default_config))
        add(fmt::format("{}={}", config.name, value), "no", "Millrace runs no Java plug-ins");
    }
    return {};
  }

  Session& session_;
  const MirrorCheck& options_;
  Table table_{{{"what", "WHAT"}, {"moves", "MOVES"}, {"detail", "DETAIL"}}};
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
  const RE2 wanted(options.topics, RE2::Quiet);
  if (!wanted.ok()) return Error(ErrorCode::invalid_argument, "--topics: " + wanted.error());
  TRY_ASSIGN(const std::unique_ptr<Session> session, Session::open(options.source));
  TRY(source_cluster_id(*session));
  TRY_ASSIGN(const Table table, SourceCheck(*session, options).run(wanted));
  return print_table(table, context.output, "");
}

}  // namespace millrace::cli
