#include "cli/groups/group_commands.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "base/strings/text.h"
#include "cli/arguments.h"
#include "cli/output/json.h"
#include "cli/output/table.h"
#include "cli/units.h"
#include "client/admin/groups/group_changes.h"
#include "client/admin/groups/group_description.h"
#include "client/admin/topics/configs.h"
#include "meta/dead_letter_topic.h"

namespace millrace::cli {
namespace {

using client::TopicPartition;

struct DeadLetters {
  std::string topic;
  int64_t count = 0;
};

/// Fails if the share group has no dead letter topic yet, or if this user may not see it.
Result<DeadLetters> dead_letters_of(Session& session, const std::string& group) {
  DeadLetters letters{meta::default_dead_letter_topic(group)};
  if (const auto own =
          client::describe_configs(session, {.group = group}, {"errors.deadletterqueue.topic.name"})) {
    for (const auto& config : own->configs) {
      if (config.value && !config.value->empty()) letters.topic = *config.value;
    }
  }
  TRY_ASSIGN(const client::TopicInfo topic, session.topic(letters.topic));
  for (const int64_t edge : {client::kLatest, client::kEarliest}) {
    std::map<TopicPartition, int64_t> wanted;
    for (const auto& partition : topic.partitions) wanted[{topic.name, partition.id}] = edge;
    TRY_ASSIGN(const auto offsets, offsets_at(session, wanted));
    for (const auto& [where, found] : offsets) {
      if (found.error != ErrorCode::none) return found.error;
      letters.count += edge == client::kLatest ? found.offset : -found.offset;
    }
  }
  return letters;
}

}  // namespace

Result<ExitCode> execute(const GroupDescribe& options, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  ExitCode code = ExitCode::ok;
  Json all = Json::array();
  std::string text;
  for (const std::string& name : options.groups) {
    const auto described = describe_group(*session, name);
    if (!described.ok()) {
      report_failure(described.error(), code);
      continue;
    }
    const client::GroupOffsets& committed = described->offsets;
    // In a share group a partition can have several members.
    std::map<TopicPartition, std::vector<const client::GroupDescription::Member*>> owners;
    std::map<TopicPartition, int64_t> wanted;
    for (const auto& m : described->members) {
      for (const TopicPartition& where : m.partitions) {
        owners[where].push_back(&m);
        wanted[where] = client::kLatest;
      }
    }
    for (const auto& [where, offset] : committed) wanted[where] = client::kLatest;
    TRY_ASSIGN(const auto ends, offsets_of_existing(*session, wanted));
    Table table({{"topic", "TOPIC"},
                 {"partition", "PARTITION"},
                 {"committed_offset", "COMMITTED"},
                 {"end_offset", "END"},
                 {"lag", "LAG"},
                 {"member_id", "MEMBER"},
                 {"client_id", "CLIENT"},
                 {"host", "HOST"}});
    int64_t total_lag = 0;
    bool whole = true;  // the lag of every partition is known
    for (const auto& [where, unused] : wanted) {
      Cell offset;
      Cell end;
      Cell lag;
      const auto c = committed.find(where);
      const auto e = ends.find(where);
      if (c != committed.end() && c->second.offset >= 0) offset = c->second.offset;
      if (e != ends.end() && e->second.error == ErrorCode::none) end = e->second.offset;
      if (std::holds_alternative<int64_t>(offset) && std::holds_alternative<int64_t>(end)) {
        const int64_t behind = described->lag(where, std::get<int64_t>(end));
        lag = behind;
        total_lag += behind;
        if (c->second.offset > e->second.offset) {
          complain(
              fmt::format("{}: the committed offset of {} is beyond the end of the log, so the group may "
                          "skip new records; see \"millrace group reset-offsets\"",
                          printable(name), client::to_string(where)));
        }
      } else {
        whole = false;
      }
      const auto& readers = owners[where];
      const auto listed = [&readers](std::string client::GroupDescription::Member::* field) {
        std::string list;
        for (const auto* m : readers) list += (list.empty() ? "" : ",") + m->*field;
        return readers.empty() ? Cell() : Cell(list);
      };
      table.add({where.topic, int64_t{where.partition}, offset, end, lag,
                 listed(&client::GroupDescription::Member::member_id),
                 listed(&client::GroupDescription::Member::client_id),
                 listed(&client::GroupDescription::Member::client_host)});
    }
    Json one = Json::object();
    one["group"] = name;
    one["type"] = described->type;
    one["state"] = described->state;
    one["protocol_type"] = described->protocol_type;
    one["assignor"] = described->assignor;
    one["total_lag"] = whole ? Json(total_lag) : Json();
    Json members = Json::array();
    for (const auto& m : described->members) {
      Json member = Json::object();
      member["member_id"] = m.member_id;
      if (m.instance_id) {
        member["instance_id"] = *m.instance_id;
      } else {
        member["instance_id"] = nullptr;
      }
      member["client_id"] = m.client_id;
      member["host"] = m.client_host;
      members.push_back(std::move(member));
    }
    one["members"] = std::move(members);
    one["partitions"] = json_of(table);
    const Result<DeadLetters> dead =
        described->type == "share" ? dead_letters_of(*session, name) : ErrorCode::not_found;
    if (dead.ok()) one["dead_letters"] = {{"topic", dead->topic}, {"count", dead->count}};
    int64_t waiting = 0;
    for (const auto& [where, count] : described->waiting) waiting += count;
    if (described->type == "share") one["waiting_records"] = waiting;
    all.push_back(std::move(one));
    if (!text.empty()) text += "\n";
    text += fmt::format("{}  {}  {}  lag {}{}{}\n", printable(name), printable(described->state),
                        counted(described->members.size(), "member"), whole ? "" : "at least ", total_lag,
                        described->assignor.empty() ? "" : "  assignor " + printable(described->assignor));
    if (table.size() > 0) text += table.text();
    if (waiting > 0) text += fmt::format("the lag includes {}\n", counted(waiting, "delayed record"));
    if (dead.ok() && dead->count > 0)
      text += fmt::format("{} in {}\n", counted(dead->count, "dead letter"), printable(dead->topic));
  }
  if (all.empty()) return code;
  return finish(print(context.output == Output::json ? render_json(all) : text), code);
}

Result<ExitCode> execute(const GroupDelete& options, const CommandContext& context) {
  TRY(confirm(options.yes, "deleting groups"));
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  ExitCode code = ExitCode::ok;
  Table table({{"group", "GROUP"}, {"deleted", "DELETED"}});
  for (const std::string& name : options.groups) {
    const Status deleted = client::delete_group(*session, name);
    if (deleted.ok()) {
      table.add({name, true});
      continue;
    }
    report_failure(about("group " + name, deleted.error()), code);
  }
  if (table.size() == 0) return code;
  return finish(print(table.render(context.output)), code);
}

namespace {

/// The partitions whose offsets are reset.
Result<std::set<TopicPartition>> partitions_to_reset(Session& session, const GroupResetOffsets& options,
                                                     const client::GroupOffsets& committed) {
  std::set<TopicPartition> out;
  if (options.all_topics) {
    for (const auto& [where, offset] : committed) out.insert(where);
  }
  for (const std::string& text : options.topics) {
    TRY_ASSIGN(const auto named, parse_topic_partitions(text));
    TRY_ASSIGN(const client::TopicInfo topic, session.topic(named.first));
    for (const auto& p : topic.partitions) {
      if (named.second.empty()) out.insert({named.first, p.id});
    }
    for (const int32_t p : named.second) {
      if (topic.partition(p) == nullptr) {
        return Error(ErrorCode::unknown_topic_or_partition,
                     "topic " + named.first + " has no partition " + std::to_string(p));
      }
      out.insert({named.first, p});
    }
  }
  if (out.empty()) {
    return Error(ErrorCode::invalid_argument, options.all_topics
                                                  ? "the group has committed no offsets: specify --topic"
                                                  : "specify --topic or --all-topics");
  }
  return out;
}

Result<client::OffsetReset> reset_of(const GroupResetOffsets& options, int64_t wall_ms) {
  using Kind = client::OffsetReset::Kind;
  if (options.shifts) return client::OffsetReset{Kind::shift, options.shift_by};
  if (options.to_offset >= 0) return client::OffsetReset{Kind::offset, options.to_offset};
  if (options.to_timestamp.empty())
    return client::OffsetReset{options.to_earliest ? Kind::earliest : Kind::latest};
  TRY_ASSIGN(const int64_t timestamp, parse_time(options.to_timestamp, wall_ms));
  return client::OffsetReset{Kind::timestamp, timestamp};
}

Result<std::map<TopicPartition, int64_t>> new_offsets(Session& session, const GroupResetOffsets& options,
                                                      const client::GroupOffsets& committed) {
  if (options.set.empty()) {
    TRY_ASSIGN(const std::set<TopicPartition> partitions, partitions_to_reset(session, options, committed));
    TRY_ASSIGN(const client::OffsetReset how, reset_of(options, session.wall_ms()));
    return client::plan_offset_reset(session, how, partitions, committed);
  }
  std::map<TopicPartition, int64_t> offsets;
  for (std::string_view text : options.set) {
    TRY_ASSIGN(const auto named, parse_topic_partitions(take_until(text, '=')));
    const std::optional<int64_t> offset = parse_integer<int64_t>(text, 0);
    if (!offset || named.second.empty())
      return Error(ErrorCode::invalid_argument, "--set takes TOPIC:PARTITION=OFFSET, such as orders:0=1001");
    for (const int32_t partition : named.second) offsets[{named.first, partition}] = *offset;
  }
  TRY(client::check_offsets_in_range(session, offsets));
  return offsets;
}

}  // namespace

Result<ExitCode> execute(const GroupResetOffsets& options, const CommandContext& context) {
  const int ways = (options.to_earliest ? 1 : 0) + (options.to_latest ? 1 : 0) +
                   (options.to_offset >= 0 ? 1 : 0) + (options.to_timestamp.empty() ? 0 : 1) +
                   (options.shifts ? 1 : 0) + (options.set.empty() ? 0 : 1);
  if (ways != 1) {
    return Error(ErrorCode::invalid_argument,
                 "specify one of --to-earliest, --to-latest, --to-offset, --to-timestamp, --shift-by, --set");
  }
  if (options.execute) TRY(confirm_on_terminal(options.yes, "resetting offsets"));
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(const auto committed, committed_of(*session, options.group));
  TRY_ASSIGN(const auto offsets, new_offsets(*session, options, committed));
  for (const auto& [partition, offset] : offsets) {
    if (options.to_offset < 0 || offset == options.to_offset) continue;
    complain(fmt::format("offset {} is outside the log of {}-{}; the nearest one, {}, is used",
                         options.to_offset, partition.topic, partition.partition, offset));
  }

  ExitCode code = ExitCode::ok;
  std::map<TopicPartition, ErrorCode> outcome;
  if (options.execute) {
    TRY_ASSIGN(const auto done, client::set_group_offsets(*session, options.group, offsets));
    outcome = done;
  }
  Table table({{"topic", "TOPIC"},
               {"partition", "PARTITION"},
               {"old_offset", "OLD"},
               {"new_offset", "NEW"},
               {"reset", "RESET"}});
  ErrorCode first_error = ErrorCode::none;
  for (const auto& [where, offset] : offsets) {
    const auto before = committed.find(where);
    const auto result = outcome.find(where);
    const bool reset = result != outcome.end() && result->second == ErrorCode::none;
    if (result != outcome.end() && !reset && first_error == ErrorCode::none) first_error = result->second;
    table.add({where.topic, int64_t{where.partition},
               before != committed.end() && before->second.offset >= 0 ? Cell(before->second.offset) : Cell(),
               offset, reset});
  }
  if (first_error != ErrorCode::none) code = fail(about("group " + options.group, Error(first_error)));
  TRY(print(table.render(context.output)));
  if (!options.execute) complain("nothing was changed; use --execute to commit these offsets");
  return code;
}

}  // namespace millrace::cli
