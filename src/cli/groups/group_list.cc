// `millrace group list`: all groups, with the number of their members and their lag.
#include <fmt/format.h>

#include <atomic>
#include <thread>

#include "cli/groups/group_commands.h"
#include "cli/output/progress_line.h"
#include "cli/output/table.h"
#include "client/admin/groups/group_description.h"

namespace millrace::cli {
namespace {

constexpr size_t kGroupsAtOnce = 16;  // each takes several round trips

/// nullopt for a group that has gone, or that the user may list but not describe.
using DescribedGroups = std::vector<std::optional<client::GroupDescription>>;

Result<DescribedGroups> describe_groups(Session& session, const std::vector<std::string>& names) {
  DescribedGroups groups(names.size());
  std::atomic<size_t> next = 0;
  const ProgressLine line([&](int64_t) {
    return fmt::format("reading group {} of {}", std::min(next.load(), names.size()), names.size());
  });
  // If a coordinator is down, each of its groups would take the whole timeout.
  std::atomic<bool> timed_out = false;
  std::vector<std::thread> threads(std::min(kGroupsAtOnce, names.size()));
  for (std::thread& thread : threads) {
    thread = std::thread([&] {
      for (size_t i = next++; i < names.size() && !timed_out && !session.interrupts().arrived(); i = next++) {
        const int64_t asked_ms = session.mono_ms();
        auto described = describe_group(session, names[i]);
        if (described.ok()) groups[i] = std::move(*described);
        if (!described.ok() && session.mono_ms() - asked_ms > session.timeout_ms() / 2) timed_out = true;
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  if (session.interrupts().arrived()) return Error(ErrorCode::cancelled, "interrupted");
  if (timed_out) complain("a coordinator does not answer, so some members and lags are missing");
  return groups;
}

/// The end offsets of the partitions for which a group has committed. A partition without a leader has an error.
Result<client::PartitionOffsets> ends_for_groups(Session& session, const DescribedGroups& groups) {
  TRY_ASSIGN(const client::ClusterView view, session.metadata(std::nullopt));
  std::map<client::TopicPartition, int64_t> wanted;
  client::PartitionOffsets ends;
  for (const auto& group : groups) {
    if (!group) continue;
    for (const auto& [where, committed] : group->offsets) {
      const client::TopicInfo* topic = view.topic(where.topic);
      const client::PartitionInfo* partition = topic == nullptr ? nullptr : topic->partition(where.partition);
      if (partition == nullptr) continue;  // deleted
      if (partition->leader >= 0) wanted[where] = client::kLatest;
      ends[where].error = ErrorCode::leader_not_available;
    }
  }
  if (wanted.empty()) return ends;
  auto found = client::offsets_at(session, wanted);
  if (found.code() == ErrorCode::cancelled) return found;
  if (found.ok()) {
    for (const auto& [where, end] : *found) ends[where] = end;
  }
  return ends;
}

/// Empty if the group has committed nothing, or if an end is not known.
Cell lag_of_group(const client::GroupDescription& group, const client::PartitionOffsets& ends) {
  std::optional<int64_t> lag;
  for (const auto& [where, committed] : group.offsets) {
    const auto end = ends.find(where);
    if (end == ends.end() || committed.offset < 0) continue;
    if (end->second.error != ErrorCode::none) return {};
    lag = lag.value_or(0) + group.lag(where, end->second.offset);
  }
  return lag ? Cell(*lag) : Cell();
}

}  // namespace

Status execute(const GroupList& options, const CommandContext& context) {
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(const auto listed, list_groups(*session, options.state));
  if (listed.empty() && context.output == Output::text) {
    complain(fmt::format("there are no groups{}, or none that this user may see",
                         options.state.empty() ? "" : " in this state"));
    return {};
  }
  std::vector<std::string> names;
  for (const auto& [name, listing] : listed) names.push_back(name);
  TRY_ASSIGN(const DescribedGroups groups, describe_groups(*session, names));
  TRY_ASSIGN(const client::PartitionOffsets ends, ends_for_groups(*session, groups));
  Table table({{"group", "GROUP"},
               {"state", "STATE"},
               {"type", "TYPE"},
               {"protocol_type", "PROTOCOL"},
               {"members", "MEMBERS"},
               {"lag", "LAG"}});
  const auto known = [](const std::string& s) { return s.empty() ? Cell() : Cell(s); };
  for (size_t i = 0; i < names.size(); ++i) {
    const client::GroupListing& g = listed.at(names[i]);
    const auto& group = groups[i];
    table.add({names[i], known(g.state), known(g.type), known(g.protocol_type),
               group ? Cell(std::ssize(group->members)) : Cell(),
               group ? lag_of_group(*group, ends) : Cell()});
  }
  if (options.sort != "name") table.sort_descending(options.sort);
  return print(table.render(context.output));
}

}  // namespace millrace::cli
