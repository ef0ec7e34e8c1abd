#include "platform/connect/task/table_topic_keeper.h"

#include "base/strings/text.h"
#include "base/strings/topic_name.h"
#include "client/admin/topics/configs.h"
#include "client/offsets.h"
#include "platform/connect/transforms/change_event.h"

namespace millrace::connect {
namespace {

using TopicSettings = std::map<std::string, std::string>;

constexpr int64_t kHistoryMs = int64_t{7} * 86'400'000;
/// A hundred years. A consumer that was stopped for longer than tombstones are kept would miss deletes without noticing.
constexpr const char* kTombstoneRetentionMs = "3153600000000";

TopicSettings table_settings(bool is_compacted, int64_t history_ms = kHistoryMs) {
  if (!is_compacted) return {{"cleanup.policy", "delete"}, {"retention.ms", "-1"}, {"retention.bytes", "-1"}};
  return {{"cleanup.policy", "compact"},
          {"min.compaction.lag.ms", std::to_string(history_ms)},
          {"delete.retention.ms", kTombstoneRetentionMs}};
}

bool chooses_cleanup(const TopicSettings& settings) {
  return settings.contains("cleanup.policy") || settings.contains("retention.ms") ||
         settings.contains("retention.bytes");
}

/// A topic with tiered storage cannot be compacted.
bool is_tiered_topic(const TopicSettings& settings) {
  const auto found = settings.find("remote.storage.enable");
  return found != settings.end() && lower_case(found->second) == "true";
}

}  // namespace

client::NewTopic TableTopicKeeper::completed(client::NewTopic topic) const {
  const auto target = targets_.find(topic.name);
  if (target == targets_.end()) return topic;
  const auto policy = topic.configs.find("cleanup.policy");
  const bool asks_for_compaction = policy != topic.configs.end() && policy->second == "compact";
  if (chooses_cleanup(topic.configs) && !asks_for_compaction) return topic;
  const bool can_compact = target->second.keeping == Keeping::latest && !is_tiered_topic(topic.configs);
  TopicSettings settings = table_settings(asks_for_compaction || can_compact);
  if (topic.configs.contains("max.compaction.lag.ms")) settings.erase("min.compaction.lag.ms");
  topic.configs.merge(settings);
  return topic;
}

bool TableTopicKeeper::has_transform(std::string_view name_part) const {
  return std::ranges::any_of(output_.context.config().transforms, [&](const TransformStep& step) {
    return step.transform.plugin->info.class_name.contains(name_part);
  });
}

bool TableTopicKeeper::routes_by_content() const {
  return has_transform(".ExtractTopic") ||
         std::ranges::any_of(output_.context.config().transforms, [](const TransformStep& step) {
           return !step.transform.settings.text("route.by.field", "").empty();
         });
}

TableTopicKeeper::Keeping TableTopicKeeper::keeping_for(const TableTopic& table) const {
  const auto may_merge_keys = [&](const TransformStep& step) {
    const PluginInfo& info = step.transform.plugin->info;
    if (info.class_name.ends_with(".ExtractField$Key")) return table.key_fields > 1;
    return info.class_name.ends_with("Key") || !info.version.empty();  // nothing is known of a library's
  };
  return table.is_key_unique && std::ranges::none_of(output_.context.config().transforms, may_merge_keys)
             ? Keeping::latest
             : Keeping::everything;
}

Result<TableTopics::Facts> TableTopicKeeper::declare(const TableTopic& table) {
  if (has_transform(".EventRouter")) {  // the records of an outbox are messages, not rows
    output_.context.expect_topic(table.topic);
    return Facts();
  }
  if (const auto known = declared_.find(table.topic); known != declared_.end() &&
                                                      known->second.key_fields == table.key_fields &&
                                                      known->second.is_key_unique == table.is_key_unique)
    return known->second.facts;
  const Pipeline::Route route = output_.pipeline.route(table.topic);
  const bool hides_keys = table.key_fields == 0 || routes_by_content();
  // Without its envelope, a truncation cannot be written.
  const bool unwraps = has_transform(".ExtractNewRecordState") || has_transform(".UnwrapFromEnvelope");
  Facts facts{.is_table = true,
              .takes_tombstones = !hides_keys && route.keeps_tombstones,
              .gets_every_row = !has_transform("Filter"),
              .hides_keys = hides_keys,
              .takes_truncation = !routes_by_content() && !unwraps};
  Target& target = targets_[route.topic];
  target.keeping = std::max(target.keeping, keeping_for(table));
  target.sources.insert(table.topic);
  TRY_ASSIGN(const bool lacks_rows, adjust(route.topic, target.keeping));
  declared_[table.topic] = {table.key_fields, table.is_key_unique, facts};
  facts.lacks_rows = lacks_rows;
  return facts;
}

Status TableTopicKeeper::note_destination(std::string_view source, std::string_view topic) {
  constexpr size_t kTargetsMax = 100'000;
  if (targets_.contains(topic) || !declared_.contains(source) || !is_topic_name(topic)) return {};
  if (targets_.size() >= kTargetsMax)
    std::erase_if(targets_, [](const auto& target) { return target.second.sources.empty(); });
  // Any table can send rows here, so a key need not be one row.
  TRY(adjust(std::string(topic), Keeping::everything));
  targets_.emplace(topic, Target{.keeping = Keeping::everything});
  return {};
}

Result<std::optional<TableTopicKeeper::FormerPlace>> TableTopicKeeper::former_place(const Record& record,
                                                                                    serde::Arena& arena) {
  const std::optional<FormerPlace> none;
  if (!routes_by_content_ || record.key.value.is_null() || record.value.value.is_null() ||
      !declared_.contains(record.topic))
    return none;
  const std::optional<transforms::Envelope> envelope = transforms::Envelope::of(record.value.schema);
  const std::string_view operation = envelope ? envelope->operation(record.value.value) : "";
  if (operation != "u" && operation != "d") return none;

  // A row takes the way of an update to its own values.
  const auto place_of = [&](serde::Value row) -> Result<std::optional<FormerPlace>> {
    const std::span<serde::Value> event = arena.copy(record.value.value.items());
    event[envelope->after] = event[envelope->before] = row;
    event[envelope->op] = serde::Value::string("u");
    Record update = record;
    update.value.value = serde::Value::record(event);
    client::RecordView view{};
    const Result<bool> kept = output_.pipeline.write_key(update, arena, view);
    if (!kept.ok() && kept.code() != ErrorCode::invalid_record) return kept.error();
    if (!kept.ok() || !*kept || !view.key) return none;
    return std::optional(FormerPlace{std::string(view.topic), std::string(as_text(*view.key))});
  };
  if (!record.lacks_old_row) return place_of(record.value.value[envelope->before]);

  // Of a row that the log omits, only the key is known.
  const auto is_routed = [this](const std::optional<FormerPlace>& place) {
    const auto own = place ? targets_.find(place->topic) : targets_.end();
    return place && (own == targets_.end() || own->second.sources.empty());
  };
  const std::vector<serde::Field>& columns = envelope->row->non_null().fields;
  const std::span<serde::Value> row = arena.values(columns.size());
  for (size_t i = 0; i < row.size(); ++i)
    row[i] = member_of(record.key, columns[i].name).value_or(Datum()).value;
  TRY_ASSIGN(std::optional<FormerPlace> by_key, place_of(serde::Value::record(row)));
  if (is_routed(by_key)) return by_key;
  // A row with values shows whether the routing applies to this table at all.
  const serde::Value after = record.value.value[envelope->after];
  for (size_t i = 0; i < row.size(); ++i) {
    if (row[i].is_null() && !after.is_null()) row[i] = after[i];
    if (row[i].is_null() && columns[i].schema->non_null().type == serde::Type::string)
      row[i] = serde::Value::string("unknown");
  }
  TRY_ASSIGN(const std::optional<FormerPlace> by_values, place_of(serde::Value::record(row)));
  if (is_routed(by_values))
    return Error(
        ErrorCode::invalid_config,
        fmt::format("a row of {} was changed, and the log does not have the old value that chose its topic, "
                    "so the row could stay there. Give the table and its partitions REPLICA IDENTITY FULL, "
                    "refill the topics, and reset the offsets. {}",
                    record.topic, how_to_set_offsets(output_.context.connector())));
  return none;
}

Result<bool> TableTopicKeeper::adjust(const std::string& topic, Keeping keeping) {
  Result<bool> lacks_rows = adjust_if_allowed(topic, keeping);
  if (lacks_rows.code() != ErrorCode::topic_authorization_failed) return lacks_rows;
  if (chooses_cleanup(output_.context.config().topic_rules.topic(topic).configs)) return false;
  return Error(
      lacks_rows.code(),
      fmt::format("retention could delete rows from topic {}, because the task's login lacks the right "
                  "DescribeConfigs or AlterConfigs on it. Grant both. If you manage the topic's retention "
                  "yourself, say so with topic.creation.default.retention.ms",
                  topic));
}

Result<bool> TableTopicKeeper::adjust_if_allowed(const std::string& topic, Keeping keeping) {
  blocking::Session& session = output_.session;
  TRY_ASSIGN(const bool is_missing, is_topic_missing(session, topic));
  if (is_missing) return false;
  TRY_ASSIGN(const auto described, client::describe_configs(session, {.topic = topic}));
  TopicSettings own, all;
  for (const auto& config : described.configs) {
    all[config.name] = config.value.value_or("");
    if (config.config_source == client::kSetOnTopic) own[config.name] = all[config.name];
  }
  const bool is_compacted = all["cleanup.policy"] == "compact";
  const int64_t retention_ms = parse_integer(all["retention.ms"]).value_or(kHistoryMs);
  if (is_compacted) {
    // A table can lose its key. Only the compaction that this class has turned on is turned off again.
    if (keeping == Keeping::latest || all["delete.retention.ms"] != kTombstoneRetentionMs) return false;
  } else if (all["cleanup.policy"] != "delete" || own.contains("retention.ms") ||
             own.contains("retention.bytes") ||
             chooses_cleanup(output_.context.config().topic_rules.topic(topic).configs) ||
             (retention_ms < 0 && all["retention.bytes"] == "-1")) {
    return false;
  }
  // The history stays at least as long as before, and a policy that the user has set on the topic stays, too.
  const bool compacts = keeping == Keeping::latest && retention_ms >= 0 && !own.contains("cleanup.policy") &&
                        !is_tiered_topic(all);
  TopicSettings wanted = table_settings(compacts, std::max(retention_ms, kHistoryMs));
  if (own.contains("max.compaction.lag.ms")) wanted.erase("min.compaction.lag.ms");
  const client::ConfigChanges changes(wanted.begin(), wanted.end());
  const Status changed = client::change_configs(session, {.topic = topic}, changes);
  if (changed.code() == ErrorCode::invalid_config || changed.code() == ErrorCode::policy_violation)
    return Error(
        changed.code(),
        fmt::format("the brokers refuse the settings with which topic {} would keep every row: {}. Set "
                    "cleanup.policy=compact or retention.ms on the topic yourself",
                    topic, changed.error().message));
  TRY(changed);
  output_.context.trace().info("has changed the settings of topic {}, so that it keeps every row", topic);
  TRY_ASSIGN(const TopicOffsets starts, topic_bounds(session, std::vector{topic}, client::kEarliest, false));
  return !is_compacted && std::ranges::any_of(starts, [](const auto& start) { return start.second > 0; });
}

Result<std::map<std::string, std::string>> TableTopicKeeper::identities() {
  constexpr size_t kIdLetters = 8;
  std::map<std::string, std::string> found;
  std::vector<std::string> names;
  for (const auto& [name, target] : targets_) names.push_back(name);
  if (names.empty()) return found;
  TRY_ASSIGN(const client::ClusterView view, output_.session.metadata(names));
  for (auto& [name, target] : targets_) {
    const client::TopicInfo* topic = view.topic(name);
    if (topic == nullptr) continue;
    // The brokers or a user can have created it since, with the default retention.
    if (target.adjusted != topic->id) TRY(adjust(name, target.keeping));
    target.adjusted = topic->id;
    for (const std::string& source : target.sources)
      found[source] = topic->id.to_string().substr(0, kIdLetters);
  }
  return found;
}

Result<std::string> TableTopicKeeper::ends(const TableTopic& table) {
  TRY(output_.settle());
  TRY_ASSIGN(const TopicOffsets found,
             topic_bounds(output_.session, std::vector{output_.pipeline.route(table.topic).topic},
                          client::kLatest, false));
  if (std::ranges::all_of(found, [](const auto& end) { return end.second == 0; })) return std::string();
  std::string text;
  for (const auto& [where, end] : found) text += fmt::format("{}{}", text.empty() ? "" : ",", end);
  return text;
}

bool TableTopicKeeper::is_shared(const TableTopic& table) {
  const auto target = targets_.find(output_.pipeline.route(table.topic).topic);
  return target != targets_.end() &&
         target->second.sources.size() > target->second.sources.count(table.topic);
}

Result<std::optional<TableTopics::Contents>> TableTopicKeeper::contents(const Removal& removal) {
  if (routes_by_content_) return std::optional<Contents>();
  const std::string topic = output_.pipeline.route(removal.table.topic).topic;
  const bool has_others = is_shared(removal.table);
  if (topic == removal.table.topic && !has_others) {
    TRY_ASSIGN(const std::string offsets, ends(removal.table));
    return std::optional(Contents{.has_own = !offsets.empty()});
  }
  TRY_ASSIGN(const Contents found, find_topic_contents(output_, removal, topic, has_others));
  return std::optional(found);
}

Result<std::optional<int64_t>> TableTopicKeeper::remove_keys(const Removal& removal) {
  return remove_topic_keys(output_, removal, output_.pipeline.route(removal.table.topic).topic,
                           is_shared(removal.table));
}

}  // namespace millrace::connect
