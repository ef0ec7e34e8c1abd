// The list of topics, one topic's partitions and settings, and their changes.
#include "client/admin/topics/topics.h"

#include <fmt/core.h>

#include "client/admin/topics/records.h"
#include "client/admin/topics/retention.h"
#include "client/admin/topics/service_topics.h"
#include "platform/console/api/configs.h"
#include "platform/console/api/connect_secrets.h"

namespace millrace::console {
namespace {

std::optional<double> topic_rate(const Call& call, const std::string& name) {
  return call.visitor->history.rate({History::Key::Kind::produced, "", name});
}

/// "offline", "under-replicated", or empty.
std::string_view trouble_of(const client::TopicInfo& topic) {
  if (std::ranges::any_of(topic.partitions, [](const auto& p) { return p.leader < 0; })) return "offline";
  const auto lacks_replica = [](const auto& p) { return p.isr.size() < p.replicas.size(); };
  return std::ranges::any_of(topic.partitions, lacks_replica) ? "under-replicated" : "";
}

/// Adds the keys that the list shows, for users who may read them.
void add_retention(const Call& call, Json& rows) {
  std::vector<std::string> names;
  for (const Json& row : rows) names.push_back(row["name"]);
  for (const char* key : {"retention.ms", "cleanup.policy"}) {
    auto values = client::config_of_topics(call.session(), names, key);
    for (size_t i = 0; values.ok() && i < names.size(); ++i) rows[i][key] = (*values)[names[i]];
  }
}

Answer list_topics(const Call& call) {
  const auto survey = call.survey();
  TRY_ASSIGN(const client::ClusterView view, call.session().metadata(std::nullopt));
  const Survey::Topic unknown;
  const auto figures_of = [&](const std::string& name) -> const Survey::Topic& {
    const auto found = survey->topics.find(name);
    return found == survey->topics.end() ? unknown : found->second;
  };
  const ConnectTopics of_connect(call);
  Listing listing(call);
  int64_t hidden = 0, partitions = 0;
  Figure bytes = 0;
  for (const auto& [name, topic] : view.topics()) {
    if ((is_internal_name(name) || of_connect.contains(name)) && !call.request.flag("internal")) {
      ++hidden;
      continue;
    }
    const Survey::Topic& figures = figures_of(name);
    partitions += std::ssize(topic.partitions);
    bytes = add(bytes, figures.bytes);
    std::optional<double> rank = 0;
    if (listing.sort == "partitions") rank = topic.partitions.size();
    if (listing.sort == "bytes") rank = figures.bytes;
    if (listing.sort == "rate") rank = topic_rate(call, name);
    if (listing.sort == "readers") rank = figures.readers;
    if (listing.sort == "trouble") rank = trouble_of(topic).size();
    listing.offer(name, rank);
  }
  Json out = listing.page([&](const std::string& name, Json& row) {
    const client::TopicInfo& topic = *view.topic(name);
    const Survey::Topic& figures = figures_of(name);
    row.update({{"partitions", topic.partitions.size()},
                {"replicas", topic.partitions.empty() ? 0 : topic.partitions[0].replicas.size()},
                {"trouble", trouble_of(topic)},
                {"bytes", or_null(figures.bytes)},
                {"rate", or_null(topic_rate(call, name))},
                {"readers", &figures == &unknown ? Json() : Json(figures.readers)}});
  });
  if (!call.request.flag("brief")) add_retention(call, out["rows"]);
  out.update({{"topics", std::ssize(view.topics()) - hidden},
              {"hidden", hidden},
              {"partitions", partitions},
              {"bytes", or_null(bytes)},
              {"rate", or_null(call.visitor->history.rate({}))},
              {"surveyed_ms", survey->wall_ms}});
  return json_answer(out);
}

Answer get_topic(const Call& call) {
  TRY_ASSIGN(const client::TopicInfo topic, call.topic());
  TRY_ASSIGN(const client::ClusterView view, call.session().metadata(std::vector<std::string>()));
  call.survey();
  const auto starts = offsets_of(call.session(), {&topic}, client::kEarliest)[topic.name];
  const auto ends = offsets_of(call.session(), {&topic}, client::kLatest)[topic.name];
  const auto sizes = sizes_of(call.session(), view, {&topic})[topic.name];
  Json partitions = Json::array();
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const client::PartitionInfo& p = topic.partitions[i];
    partitions.push_back({{"id", p.id},
                          {"leader", if_known(p.leader)},
                          {"replicas", p.replicas},
                          {"isr", p.isr},
                          {"start", if_known(starts[i])},
                          {"end", if_known(ends[i])},
                          {"bytes", if_known(sizes[i])}});
  }
  Json rows = Json::array({{{"name", topic.name}}});
  add_retention(call, rows);
  rows[0].update(
      {{"id", topic.id.to_string()},
       {"trouble", trouble_of(topic)},
       {"masked", call.console.config.masks.of(topic.name).has_value()},
       {"rate", or_null(topic_rate(call, topic.name))},
       {"history", json_of(call.visitor->history.series({History::Key::Kind::produced, "", topic.name}))},
       {"partitions", std::move(partitions)}});
  return json_answer(rows[0]);
}

Answer create_topic(const Call& call) {
  TRY_ASSIGN(const int64_t partitions, call.number("partitions", -1, 1));
  TRY_ASSIGN(const int64_t replicas, call.number("replicas", -1, 1, INT16_MAX));
  client::NewTopic topic{call.name(), static_cast<int32_t>(partitions), static_cast<int16_t>(replicas)};
  for (const auto& key : member(call.body, "configs").items()) {
    if (!key.value().is_string()) return bad_request("A value must be text.");
    topic.configs[key.key()] = key.value();
  }
  TRY(client::create_topic(call.session(), topic));
  (void)client::await_topic(call.session(), topic.name);  // it exists, also if not every broker knows it yet
  return json_answer();
}

Answer add_partitions(const Call& call) {
  TRY_ASSIGN(const int64_t total, call.number("partitions", std::nullopt, 1));
  TRY(call.topic());
  TRY(client::add_partitions(call.session(), call.name(), static_cast<int32_t>(total)));
  return json_answer();
}

/// The body's `before` has a partition and an offset for each trim, so records that came after the preview stay.
Answer trim_topic(const Call& call) {
  TRY(client::check_not_service_topic(call.session(), call.name()));
  TRY_ASSIGN(const client::TopicInfo topic, call.topic());
  std::map<int32_t, int64_t> offsets;
  for (const Json& row : member(call.body, "before")) {
    const int64_t partition = serde::integer_member(row, "partition").value_or(-1);
    const int64_t offset = serde::integer_member(row, "offset").value_or(-1);
    if (partition < 0 || partition >= std::ssize(topic.partitions) || offset < 0)
      return bad_request("A row needs a partition of the topic and an offset.");
    offsets[static_cast<int32_t>(partition)] = offset;
  }
  if (offsets.empty()) return bad_request("Choose a partition.");
  for (const auto& [partition, offset] : offsets) {
    const Result<int64_t> start = client::delete_records(call.session(), {topic.name, partition}, offset);
    if (start.ok()) continue;
    const std::string why =
        start.code() == ErrorCode::policy_violation
            ? "A compacted topic can be trimmed only if its cleanup.policy also has delete."
        : start.code() == ErrorCode::offset_out_of_range ? "The offset is beyond its end."
                                                         : message_of(start.error());
    return Error(start.code(),
                 fmt::format("Partition {} was not trimmed{}. {}{}", partition,
                             partition == offsets.begin()->first ? "" : ", but those before it were", why,
                             why.ends_with('.') ? "" : "."));
  }
  return json_answer();
}

/// The body's `ends` has the end of each partition that the preview has counted, or null where that was not known.
Answer delete_topic(const Call& call) {
  TRY(client::check_not_service_topic(call.session(), call.name()));
  TRY_ASSIGN(const client::TopicInfo topic, call.topic());
  if (const Json& seen = member(call.body, "ends"); seen.is_array()) {
    const std::vector<int64_t> ends = offsets_of(call.session(), {&topic}, client::kLatest)[topic.name];
    for (size_t i = 0; i < ends.size(); ++i) {
      const Json end = i < seen.size() ? seen[i] : Json(0);
      if (!end.is_number_integer()) continue;
      if (ends[i] < 0) return changed_since_preview(fmt::format("partition {} does not answer", i));
      if (ends[i] > end.get<int64_t>())
        return changed_since_preview(fmt::format("partition {} has got new records", i));
    }
  }
  TRY(client::delete_topic(call.session(), call.name()));
  return json_answer();
}

/// Also checks the values, so that the user hears of a mistake before confirming it.
Answer preview_configs(const Call& call) {
  TRY_ASSIGN(const client::TopicInfo topic, call.topic());
  TRY_ASSIGN(const client::ConfigChanges changes, changes_in_body(call));
  TRY(client::change_configs(call.session(), {.topic = topic.name}, changes, true));
  TRY_ASSIGN(auto by_topic, client::offsets_deleted_by(call.session(), {{topic.name, changes}}));
  const int64_t deleted = by_topic[topic.name];
  if (deleted > 0) TRY(client::check_not_service_topic(call.session(), topic.name));
  TRY_ASSIGN(auto segment_ms, client::config_of_topics(call.session(), {topic.name}, "segment.ms"));
  return json_answer({{"deleted", deleted}, {"segment_ms", segment_ms[topic.name]}});
}

/// An empty name would be another resource.
template <Answer (*Handler)(const Call&, const client::ConfigResource&)>
Answer topic_configs(const Call& call) {
  if (call.name().empty()) return bad_request("The name of the topic is empty.");
  if (!call.query("topic_id").empty()) TRY(call.topic());
  return Handler(call, {.topic = call.name()});
}

}  // namespace

void add_topic_routes(Routes& routes) {
  routes.add("GET", "/topics", "List the topics", list_topics);
  routes.add("GET", "/topics/{name}", "The partitions of a topic", get_topic);
  routes.add("POST", "/topics/{name}", "Create a topic", create_topic);
  routes.add("DELETE", "/topics/{name}", "Delete a topic", delete_topic);
  routes.add("GET", "/topics/{name}/config", "The settings of a topic", topic_configs<read_configs>);
  routes.add("PATCH", "/topics/{name}/config", "Change settings of a topic", topic_configs<write_configs>);
  routes.add("POST", "/topics/{name}/config/preview", "Count the records that a change of settings deletes",
             preview_configs, Effect::none);
  routes.add("POST", "/topics/{name}/partitions", "Add partitions", add_partitions);
  routes.add("POST", "/topics/{name}/trim", "Delete the oldest records", trim_topic);
}

}  // namespace millrace::console
