// Groups of all types: their lag with its reasons, resets and deletion.
#include <fmt/core.h>

#include "client/admin/groups/group_changes.h"
#include "platform/blocking/consumer.h"
#include "platform/console/api/call.h"

namespace millrace::console {
namespace {

std::optional<double> lag_trend(const Call& call, const std::string& group) {
  return call.visitor->history.rate({History::Key::Kind::lag, group});
}

bool has_growing_lag(const Call& call, const std::string& group) {
  return call.visitor->history.only_grows({History::Key::Kind::lag, group},
                                          call.console.config.lag_growth_ms);
}

Answer list_groups(const Call& call) {
  constexpr size_t kInputsMax = 50, kGrowingMax = 100;
  const auto survey = call.survey();
  TRY_ASSIGN(const client::ClusterView view, call.session().metadata(std::nullopt));
  const GroupList list = groups_of(call.session(), view);
  const std::string topic = call.query("topic");
  // The survey may be older than a change of the user's rights.
  const auto figures_of = [&](const std::string& name) {
    Survey::Group visible;
    if (const auto found = survey->groups.find(name); found != survey->groups.end()) {
      visible.members = found->second.members;
      for (const auto& [input, figures] : found->second.inputs) {
        if (view.topic(input) != nullptr && (topic.empty() || input == topic))
          visible.inputs[input].lag = figures.lag;
      }
    }
    return visible;
  };
  Listing listing(call);
  int64_t active = 0, behind = 0, unmeasured = 0;
  Json growing = Json::array();
  for (const auto& [name, entry] : list.groups) {
    const Survey::Group figures = figures_of(name);
    if (!topic.empty() && figures.inputs.empty()) continue;
    active += entry.state != "Empty";
    behind += figures.lag() > 0;
    unmeasured += !figures.inputs.empty() && !figures.lag();
    if (figures.lag() > 0 && growing.size() < kGrowingMax && has_growing_lag(call, name))
      growing.push_back({{"name", name}, {"lag", *figures.lag()}, {"members", or_null(figures.members)}});
    std::optional<double> rank = 0;
    if (listing.sort == "lag") rank = figures.lag();
    if (listing.sort == "members") rank = figures.members;
    if (listing.sort == "trend") rank = lag_trend(call, name);
    listing.offer(name, rank);
  }
  Json out = listing.page([&](const std::string& name, Json& row) {
    const GroupEntry& entry = list.groups.at(name);
    const Survey::Group figures = figures_of(name);
    Json inputs = Json::array();
    for (const auto& [input, at] : figures.inputs) {
      if (inputs.size() == kInputsMax) break;
      const auto rate = call.visitor->history.rate({History::Key::Kind::consumed, name, input});
      inputs.push_back({{"topic", input}, {"lag", or_null(at.lag)}, {"rate", or_null(rate)}});
    }
    row.update({{"type", entry.type},
                {"protocol", entry.protocol_type},
                {"state", entry.state},
                {"members", or_null(figures.members)},
                {"lag", or_null(figures.lag())},
                {"trend", or_null(lag_trend(call, name))},
                {"growing", has_growing_lag(call, name)},
                {"inputs", std::move(inputs)}});
  });
  out.update({{"groups", list.groups.size()},
              {"active", active},
              {"behind", behind},
              {"unmeasured", unmeasured},
              {"growing", std::move(growing)},
              {"growth_ms", call.console.config.lag_growth_ms},
              {"watched_ms", call.visitor->history.watched_ms()},
              {"silent", list.silent},
              {"surveyed_ms", survey->wall_ms}});
  return json_answer(out);
}

/// The time of the oldest unread record, for the partitions that are furthest behind. It needs Read on the topic.
std::map<client::TopicPartition, int64_t> waiting_since(blocking::Session& session,
                                                        const client::GroupReading& now) {
  constexpr size_t kPartitionsMax = 32;
  constexpr int64_t kWaitMs = 500;
  std::multimap<int64_t, client::TopicPartition, std::greater<>> by_lag;
  for (const auto& [where, at] : now.partitions) {
    if (at.committed >= 0 && at.end > at.committed) by_lag.emplace(at.end - at.committed, where);
  }
  blocking::Consumer::Offsets wanted;
  for (const auto& [lag, where] : by_lag) {
    if (wanted.size() < kPartitionsMax) wanted[where] = now.partitions.at(where).committed;
  }
  std::map<client::TopicPartition, int64_t> times;
  if (wanted.empty()) return times;
  blocking::Consumer consumer(
      session, {.fetch_wait_ms = 0, .partition_bytes_max = 16 << 10, .start = client::StartAt::beginning});
  consumer.assign(wanted);
  for (const int64_t until_ms = session.mono_ms() + kWaitMs;
       times.size() < wanted.size() && session.mono_ms() < until_ms;) {
    const auto batches = consumer.poll(50);
    if (!batches.ok()) break;
    for (const client::FetchedBatch& batch : *batches) {
      if (times.emplace(batch.where, batch.records.front().timestamp_ms).second)
        consumer.pause({batch.where});
    }
  }
  return times;
}

Answer get_group(const Call& call) {
  call.survey();
  TRY_ASSIGN(const client::GroupReading now, client::read_group_lag(call.session(), call.name()));
  const auto earlier = call.visitor->earlier_than(call.name(), now);
  client::LagExplanation why;
  if (earlier) why = client::explain_lag(*earlier, now, client::read_throttling(call.session(), now));
  auto since = waiting_since(call.session(), now);

  Json partitions = Json::array(), members = Json::array();
  for (const auto& [where, at] : now.partitions) {
    if (at.committed < 0 && at.owners.empty()) continue;
    const bool known = at.committed >= 0 && at.end >= 0, timed = since.contains(where) && since[where] >= 0;
    const bool explained = why.partitions.contains(where);
    partitions.push_back(
        {{"topic", where.topic},
         {"partition", where.partition},
         {"committed", if_known(at.committed)},
         {"end", if_known(at.end)},
         {"lag", known ? Json(now.group.lag(where, at.end)) : Json()},
         {"lag_ms", timed ? Json(std::max<int64_t>(call.session().wall_ms() - since[where], 0)) : Json()},
         {"client", at.owners.empty() ? "" : at.owners.begin()->second},
         {"produced", explained ? Json(why.partitions[where].produced_per_s) : Json()},
         {"consumed", explained ? or_null(why.partitions[where].consumed_per_s) : Json()},
         {"reason", explained ? Json(why.partitions[where].reason) : Json()}});
  }
  for (const client::GroupDescription::Member& m : now.group.members) {
    Json assigned = Json::array();
    for (const client::TopicPartition& where : m.partitions) assigned.push_back(to_string(where));
    members.push_back({{"id", m.member_id},
                       {"instance", or_null(m.instance_id)},
                       {"client", m.client_id},
                       {"host", m.client_host},
                       {"partitions", std::move(assigned)}});
  }
  int64_t waiting = 0;
  for (const auto& [where, count] : now.group.waiting) waiting += count;
  return json_answer(
      {{"type", now.group.type},
       {"state", now.group.state},
       {"assignor", now.group.assignor},
       {"waiting", waiting},
       {"trend", or_null(lag_trend(call, call.name()))},
       {"growing", has_growing_lag(call, call.name())},
       {"history", json_of(call.visitor->history.series({History::Key::Kind::lag, call.name()}))},
       {"reasons", why.reasons},
       {"members", std::move(members)},
       {"partitions", std::move(partitions)}});
}

Answer preview_reset(const Call& call) {
  constexpr std::string_view kKinds[] = {"earliest", "latest", "offset", "time", "shift"};  // of OffsetReset
  const auto* kind = std::ranges::find(kKinds, call.text("to"));
  if (kind == std::end(kKinds)) return bad_request("Reset to earliest, latest, offset, time or shift.");
  client::OffsetReset how{static_cast<client::OffsetReset::Kind>(kind - kKinds)};
  if (how.kind >= client::OffsetReset::Kind::offset) {
    TRY_ASSIGN(how.value,
               call.number("value", std::nullopt, *kind == "shift" ? -(INT64_MAX / 2) : 0, INT64_MAX / 2));
  }
  TRY_ASSIGN(const client::GroupReading now, client::read_group_lag(call.session(), call.name()));
  if (now.group.type == "share") return bad_request("The console cannot reset a share group.");
  TRY_ASSIGN(const int64_t only, call.number("partition", -1));
  std::set<client::TopicPartition> chosen;
  for (const auto& [where, at] : now.partitions) {
    const bool is_in_topic = call.text("topic").empty() || call.text("topic") == where.topic;
    if (is_in_topic && (only < 0 || only == where.partition)) chosen.insert(where);
  }
  TRY_ASSIGN(const auto plan, client::plan_offset_reset(call.session(), how, chosen, now.group.offsets));
  Json rows = Json::array();
  for (const auto& [where, offset] : plan) {
    rows.push_back({{"topic", where.topic},
                    {"partition", where.partition},
                    {"from", if_known(now.partitions.at(where).committed)},
                    {"to", offset},
                    {"end", if_known(now.partitions.at(where).end)}});
  }
  return json_answer(rows);
}

/// Takes the rows of a preview, so that the user gets exactly what was shown, or a refusal.
Answer set_offsets(const Call& call) {
  TRY_ASSIGN(const client::GroupOffsets committed, client::committed_of(call.session(), call.name()));
  std::map<client::TopicPartition, int64_t> offsets;
  for (const Json& row : member(call.body, "offsets")) {
    const int64_t partition = serde::integer_member(row, "partition").value_or(-1);
    const int64_t offset = serde::integer_member(row, "to").value_or(-1);
    if (partition < 0 || partition > INT32_MAX || offset < 0)
      return bad_request("A row needs a partition and an offset.");
    const client::TopicPartition where{serde::text_member(row, "topic"), static_cast<int32_t>(partition)};
    const auto now = committed.find(where);
    if (serde::integer_member(row, "from").value_or(-1) != (now == committed.end() ? -1 : now->second.offset))
      return changed_since_preview(fmt::format("the group's offset in {} has changed", to_string(where)));
    offsets[where] = offset;
  }
  TRY(client::check_offsets_in_range(call.session(), offsets));
  TRY(client::status_of_commit(client::set_group_offsets(call.session(), call.name(), offsets)));
  return json_answer();
}

Answer delete_group(const Call& call) {
  TRY(client::delete_group(call.session(), call.name()));
  return json_answer();
}

}  // namespace

void add_group_routes(Routes& routes) {
  routes.add("GET", "/groups", "List the groups", list_groups);
  routes.add("GET", "/groups/{name}", "The members of a group, and its lag with the reasons", get_group);
  routes.add("DELETE", "/groups/{name}", "Delete a group", delete_group);
  routes.add("POST", "/groups/{name}/preview", "The offsets that a reset would give", preview_reset,
             Effect::none);
  routes.add("PUT", "/groups/{name}/offsets", "Set the offsets of a group without members", set_offsets);
}

}  // namespace millrace::console
