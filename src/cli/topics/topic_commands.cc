#include "cli/topics/topic_commands.h"

#include <fmt/format.h>

#include "cli/arguments.h"
#include "cli/output/json.h"
#include "cli/output/table.h"
#include "cli/output/terminal.h"
#include "cli/topics/config_commands.h"
#include "cli/topics/topic_durability.h"
#include "cli/topics/topic_names.h"
#include "cli/units.h"
#include "client/admin/cluster/log_dirs.h"
#include "client/admin/groups/group_description.h"
#include "client/admin/topics/records.h"
#include "client/admin/topics/topics.h"

namespace millrace::cli {
namespace {

int64_t replication_factor(const client::TopicInfo& topic) {
  return topic.partitions.empty() ? 0 : static_cast<int64_t>(topic.partitions[0].replicas.size());
}

/// Of one replica of each partition; empty if a partition's size is not known.
Cell topic_size(const client::ReplicaSizes& sizes, const client::TopicInfo& topic) {
  int64_t sum = 0;
  for (const client::PartitionInfo& p : topic.partitions) {
    const std::optional<int64_t> bytes = client::partition_size(sizes, {topic.name, p.id});
    if (!bytes) return {};
    sum += *bytes;
  }
  return sum;
}

/// The offset that --before names in this partition, or kLatest.
Result<int64_t> first_kept_offset(Session& session, const client::TopicPartition& where,
                                  const OffsetSpec& before) {
  if (before.kind == OffsetSpec::Kind::offset) return before.value;
  if (before.kind == OffsetSpec::Kind::end) return int64_t{client::kLatest};
  // The end is read first: a record that arrives later may be newer than the time.
  int64_t offset = -1;
  for (const int64_t time : {int64_t{client::kLatest}, before.value}) {
    TRY_ASSIGN(client::PartitionOffsets found, client::offsets_at(session, {{where, time}}));
    if (found[where].error != ErrorCode::none) return Error(found[where].error);
    if (found[where].offset >= 0) offset = found[where].offset;
  }
  if (offset < 0) return Error(ErrorCode::offset_not_available);
  return offset;
}

}  // namespace

Result<ExitCode> execute(const TopicCreate& options, const CommandContext& context) {
  std::vector<client::NewTopic> topics;
  for (const std::string& name : options.names) {
    topics.push_back({name, options.partitions, options.replication_factor});
    for (const std::string& text : options.configs) {
      TRY_ASSIGN(const auto pair, parse_setting(text));
      topics.back().configs[pair.first] = pair.second;
    }
  }
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(const auto results, client::create_topics(*session, topics, options.dry_run));
  ExitCode exit_code = ExitCode::ok;
  Table table({{"topic", "TOPIC"},
               {"topic_id", "ID"},
               {"partitions", "PARTITIONS"},
               {"replication_factor", "REPLICATION"},
               {"created", "CREATED"}});
  for (const client::TopicResult& t : results) {
    const ErrorCode code = t.status.code();
    if (code == ErrorCode::topic_already_exists && options.if_not_exists) {
      table.add({t.name, {}, {}, {}, false});
      continue;
    }
    if (code != ErrorCode::none) {
      report_failure(
          about("topic " + t.name, with_similar_keys(t.status.error(), {.topic = t.name}, options.configs)),
          exit_code);
      continue;
    }
    table.add({t.name, t.id.is_zero() ? Cell() : Cell(t.id.to_string()),
               t.partitions < 0 ? Cell() : Cell(int64_t{t.partitions}),
               t.replication_factor < 0 ? Cell() : Cell(int64_t{t.replication_factor}), !options.dry_run});
  }
  if (table.size() == 0) return exit_code;
  return finish(print(table.render(context.output)), exit_code);
}

Status execute(const TopicList& options, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(const client::ClusterView view, session->metadata(std::nullopt));
  TRY_ASSIGN(const client::ReplicaSizes sizes,
             view.topics().empty() ? client::ReplicaSizes()
                                   : client::replica_sizes(*session, session->client().view(), std::nullopt));
  Table table({{"topic", "TOPIC"},
               {"partitions", "PARTITIONS"},
               {"replication_factor", "REPLICATION"},
               {"size_bytes", "SIZE", Column::Unit::bytes},
               {"internal", "INTERNAL"},
               {"topic_id", "ID"}});
  for (const auto& [name, topic] : view.topics()) {
    if (is_internal(topic) && !options.internal) continue;
    table.add({name, std::ssize(topic.partitions), replication_factor(topic), topic_size(sizes, topic),
               is_internal(topic), topic.id.is_zero() ? Cell() : Cell(topic.id.to_string())});
  }
  if (options.sort == "size") table.sort_descending("size_bytes");
  if (context.output == Output::json) return print(table.json());
  if (table.size() > 0) {
    TRY(print(table.text()));
  } else {
    complain("there are no topics, or none that this user may see; \"millrace topic create\" creates one");
  }
  if (const size_t hidden = view.topics().size() - table.size(); hidden > 0 && progress_wanted())
    complain("--internal also shows " + counted(hidden, "internal topic"));
  return {};
}

Result<ExitCode> execute(const TopicDescribe& options, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  ExitCode exit_code = ExitCode::ok;
  Json all = Json::array();
  std::string text;
  for (const std::string& name : options.names) {
    const auto topic = topic_named(*session, name);
    if (!topic.ok()) {
      report_failure(topic.error(), exit_code);
      continue;
    }
    // Offsets are requested only for partitions with a leader.
    std::map<client::TopicPartition, int64_t> with_leader;
    for (const auto& p : topic->partitions) {
      if (p.leader >= 0) with_leader[{name, p.id}] = 0;
    }
    std::map<client::TopicPartition, client::OffsetAt> ends[2];
    for (const size_t i : {size_t{0}, size_t{1}}) {
      auto asked = with_leader;
      for (auto& [where, timestamp] : asked) timestamp = i == 0 ? client::kEarliest : client::kLatest;
      TRY_ASSIGN(ends[i], client::offsets_at(*session, asked));
    }
    const TopicDurability durability = topic_durability(*session, *topic);
    std::vector<Column> columns{{"partition", "PARTITION"}, {"leader", "LEADER"}, {"leader_epoch", "EPOCH"},
                                {"replicas", "REPLICAS"},   {"isr", "ISR"},       {"start_offset", "START"},
                                {"end_offset", "END"}};
    // Only if a broker reported it; measured on the leader's disk.
    const bool syncs_known = !durability.sync_micros.empty();
    if (syncs_known) columns.push_back({"fsync_us", "FSYNC US"});
    columns.push_back({"error", "ERROR"});
    Table table(std::move(columns));
    for (const auto& p : topic->partitions) {
      Cell offsets[2];
      ErrorCode error = p.error;
      for (const size_t i : {size_t{0}, size_t{1}}) {
        const auto found = ends[i].find({name, p.id});
        if (found == ends[i].end()) continue;
        if (found->second.error == ErrorCode::none) offsets[i] = found->second.offset;
        if (error == ErrorCode::none) error = found->second.error;
      }
      std::vector<Cell> row{int64_t{p.id},
                            p.leader < 0 ? Cell() : Cell(int64_t{p.leader}),
                            int64_t{p.leader_epoch},
                            comma_list(p.replicas),
                            comma_list(p.isr),
                            offsets[0],
                            offsets[1]};
      if (syncs_known) {
        const auto sync = durability.sync_micros.find(p.id);
        row.push_back(sync == durability.sync_micros.end() ? Cell() : Cell(sync->second));
      }
      std::string fault = error == ErrorCode::none ? std::string() : std::string(error_name(error));
      if (p.leader < 0 && !p.offline.empty()) fault += " (offline on " + comma_list(p.offline) + ")";
      if (fault.empty()) fault = durability.refusal_of(p);
      row.push_back(fault.empty() ? Cell() : Cell(fault));
      table.add(std::move(row));
    }
    Json one = Json::object();
    one["topic"] = name;
    if (topic->id.is_zero()) {
      one["topic_id"] = nullptr;
    } else {
      one["topic_id"] = topic->id.to_string();
    }
    one["internal"] = is_internal(*topic);
    one["replication_factor"] = replication_factor(*topic);
    if (durability.mode) one["durability"] = *durability.mode;
    auto configs = client::own_configs(*session, {name});  // the user may not be allowed to read them
    one["configs"] = configs.ok() ? Json((*configs)[name]) : Json();
    one["partitions"] = json_of(table);
    for (size_t i = 0; i < topic->partitions.size(); ++i) {
      one["partitions"][i]["replicas"] = topic->partitions[i].replicas;
      one["partitions"][i]["isr"] = topic->partitions[i].isr;
    }
    all.push_back(std::move(one));
    if (!text.empty()) text += "\n";
    text += fmt::format("{}  id {}  {}  replication {}{}{}\n", printable(name),
                        topic->id.is_zero() ? "-" : topic->id.to_string(),
                        counted(topic->partitions.size(), "partition"), replication_factor(*topic),
                        durability.mode ? "  durability " + printable(*durability.mode) : "",
                        is_internal(*topic) ? "  internal" : "");
    if (configs.ok()) {
      for (const auto& [key, value] : (*configs)[name])
        text += printable("  " + key + "=" + with_unit(key, value)) + "\n";
    }
    text += table.text();
  }
  if (all.empty()) return exit_code;
  return finish(print(context.output == Output::json ? render_json(all) : text), exit_code);
}

Status execute(const TopicAlter& options, const CommandContext& context) {
  if (options.set.empty() && options.unset.empty()) {
    return Error(ErrorCode::invalid_argument, "specify what to change: --set key=value or --unset key");
  }
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  client::ConfigResource resource;
  resource.topic = options.name;
  const Status done =
      alter_configs(*session, resource, options.set, options.unset, options.dry_run, options.consent);
  return done.ok() ? done : about("topic " + options.name, done.error());
}

Result<ExitCode> execute(const TopicDelete& options, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  for (const std::string& name : options.names) TRY(options.consent.check(*session, name, "deleting topics"));
  TRY_ASSIGN(const auto results, client::delete_topics(*session, options.names));
  ExitCode exit_code = ExitCode::ok;
  Table table({{"topic", "TOPIC"}, {"deleted", "DELETED"}});
  for (const client::TopicResult& t : results) {
    const ErrorCode code = t.status.code();
    if (code == ErrorCode::none || (code == ErrorCode::unknown_topic_or_partition && options.if_exists)) {
      table.add({t.name, code == ErrorCode::none});
    } else {
      report_failure(about("topic " + t.name, t.status.error()), exit_code);
    }
  }
  if (table.size() == 0) return exit_code;
  return finish(print(table.render(context.output)), exit_code);
}

Status execute(const TopicAddPartitions& options, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  const Status done = client::add_partitions(*session, options.name, options.total, options.dry_run);
  return done.ok() ? done : about("topic " + options.name, done.error());
}

Result<ExitCode> execute(const TopicDeleteRecords& options, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY(options.consent.check(*session, options.name, "deleting records"));
  TRY_ASSIGN(const auto before, parse_offset_spec(options.before, session->wall_ms()));
  if (before.kind == OffsetSpec::Kind::beginning || before.kind == OffsetSpec::Kind::before_end) {
    return Error(ErrorCode::invalid_argument, "--before must be an offset, @TIME or \"end\"");
  }
  constexpr int64_t kClockDifferenceMs = 60'000;
  if (before.kind == OffsetSpec::Kind::timestamp && before.value > session->wall_ms() + kClockDifferenceMs)
    return Error(ErrorCode::invalid_argument, "--before is in the future, at " + utc_time(before.value) +
                                                  "; to delete all records, use \"end\"");
  TRY_ASSIGN(const auto topic, topic_named(*session, options.name));
  std::vector<int32_t> partitions;
  if (options.partitions.empty()) {
    for (const auto& p : topic.partitions) partitions.push_back(p.id);
  } else {
    TRY_ASSIGN(auto parsed, parse_partitions(options.partitions));
    partitions = std::move(parsed);
  }
  ExitCode exit_code = ExitCode::ok;
  Table table({{"topic", "TOPIC"}, {"partition", "PARTITION"}, {"start_offset", "START"}});
  for (const int32_t partition : partitions) {
    Result<int64_t> start = first_kept_offset(*session, {options.name, partition}, before);
    if (start.ok()) start = client::delete_records(*session, {options.name, partition}, *start);
    if (start.ok()) {
      table.add({options.name, int64_t{partition}, *start});
    } else {
      report_failure(about(options.name + "-" + std::to_string(partition), start.error()), exit_code);
    }
  }
  if (table.size() == 0) return exit_code;
  return finish(print(table.render(context.output)), exit_code);
}

}  // namespace millrace::cli
