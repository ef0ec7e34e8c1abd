#include "platform/connect/store/sink_checkpoints.h"

#include <nlohmann/json.hpp>

#include "base/strings/text.h"
#include "platform/serde/json/document.h"

namespace millrace::connect {
namespace {

constexpr std::string_view kTopicIdPrefix = "topic-id=";
constexpr std::string_view kCheckpointKind = "group", kRedeliveryKind = "redeliver";

Uuid uuid_or_zero(std::string_view text) {
  const Result<Uuid> id = Uuid::parse(text);
  return id.ok() ? *id : Uuid();
}

bool are_different(Uuid a, Uuid b) {
  return !a.is_zero() && !b.is_zero() && a != b;
}

std::string history_key(const std::string& topic) {
  return serde::dump_json({{"topic", topic}});
}

TopicHistory history_of(const serde::Json& json) {
  constexpr int64_t kGenerationMax = INT16_MAX - 1;
  const auto uuid = [&](std::string_view key) { return uuid_or_zero(serde::text_member(json, key)); };
  const auto generation = static_cast<int32_t>(
      std::clamp<int64_t>(serde::integer_member(json, "generation").value_or(0), 0, kGenerationMax));
  // Earlier releases stored no labels, and used the topic's id.
  const bool lacks_labels = generation > 0 && uuid("label").is_zero();
  return {.id = uuid("topic_id"),
          .cluster = uuid("cluster_id"),
          .generation = generation,
          .label = uuid(lacks_labels ? "topic_id" : "label"),
          .confirmed_label = uuid(lacks_labels ? "topic_id" : "confirmed_label"),
          .offsets_were_set = serde::boolean_member(json, "offsets_were_set").value_or(false),
          .offsets_were_removed = serde::boolean_member(json, "offsets_were_removed").value_or(false)};
}

std::string history_text(const TopicHistory& history) {
  return serde::dump_json({{"topic_id", history.id.to_string()},
                           {"cluster_id", history.cluster.to_string()},
                           {"generation", history.generation},
                           {"label", history.label.to_string()},
                           {"confirmed_label", history.confirmed_label.to_string()},
                           {"offsets_were_set", history.offsets_were_set},
                           {"offsets_were_removed", history.offsets_were_removed}});
}

}  // namespace

Result<TopicHistory> SinkCheckpoints::history(const std::string& topic, Uuid id,
                                              std::string_view cluster_id) {
  const Uuid cluster = uuid_or_zero(cluster_id);
  TopicHistory history = known_history(topic);
  if (history.id == id && history.cluster == cluster) return history;
  if (are_different(history.id, id)) {
    history = {.generation = history.generation + 1, .label = id, .confirmed_label = id};
  } else if (are_different(history.cluster, cluster)) {
    history = {
        .generation = history.generation + 1, .label = cluster, .confirmed_label = history.confirmed_label};
  }
  history.id = id;
  history.cluster = cluster;
  TRY(write({{history_key(topic), history_text(history)}}));
  return history;
}

TopicHistory SinkCheckpoints::known_history(const std::string& topic) const {
  return history_of(serde::parse_json_or_null(store_.find(owner_, history_key(topic)).value_or("")));
}

std::optional<SinkCheckpoint> SinkCheckpoints::find(const client::TopicPartition& where) const {
  return read(kCheckpointKind, where);
}

Status SinkCheckpoints::store(const ByPartition& checkpoints) {
  return write(kCheckpointKind, checkpoints);
}

Status SinkCheckpoints::forget(const std::optional<client::Partitions>& partitions, bool removes) {
  TRY_ASSIGN(const SourceOffsets stored, store_.read(owner_));
  ConnectorOffsets::Changes changes;
  std::set<std::string> topics;
  for (const client::TopicPartition& where : partitions.value_or(client::Partitions())) {
    topics.insert(where.topic);
    for (const std::string_view kind : {kCheckpointKind, kRedeliveryKind}) {
      if (stored.contains(key_of(kind, where))) changes[key_of(kind, where)] = std::nullopt;
    }
  }
  // The user now vouches for what the target has.
  for (const auto& [key, value] : stored) {
    const serde::Json json = serde::parse_json_or_null(key);
    if (json.contains("routed") && topics.contains(serde::text_member(json, "topic")))
      changes[key] = std::nullopt;
  }
  for (const auto& [key, value] : partitions ? SourceOffsets() : stored) {
    if (const auto topic = serde::string_member(serde::parse_json_or_null(key), "topic"))
      topics.insert(*topic);
    changes[key] = std::nullopt;
  }
  // The history stays, because it decides how the records of a topic are named in the target.
  for (const std::string& topic : topics) {
    TopicHistory history = known_history(topic);
    history.offsets_were_set = true;
    history.offsets_were_removed |= removes;
    history.confirmed_label = history.label;
    changes[history_key(topic)] = history_text(history);
  }
  return write(changes);
}

Status SinkCheckpoints::request_redelivery(const ByPartition& from) {
  ByPartition earlier = from;
  std::erase_if(earlier, [this](const auto& entry) {
    const std::optional<SinkCheckpoint> open = redelivery(entry.first);
    return open && open->topic_id == entry.second.topic_id && open->offset <= entry.second.offset;
  });
  return write(kRedeliveryKind, earlier);
}

std::optional<SinkCheckpoint> SinkCheckpoints::redelivery(const client::TopicPartition& where) const {
  return read(kRedeliveryKind, where);
}

Status SinkCheckpoints::end_redelivery(const client::TopicPartition& where) {
  return write({{key_of(kRedeliveryKind, where), std::nullopt}});
}

Result<std::map<TargetPart, TargetFinding>> SinkCheckpoints::findings() {
  TRY_ASSIGN(const SourceOffsets stored, store_.read(owner_));
  std::map<TargetPart, TargetFinding> found;
  for (const auto& [key, value] : stored) {
    const serde::Json json = serde::parse_json_or_null(key);
    const TargetPart part{serde::text_member(json, "topic"), serde::text_member(json, "routed")};
    if (key == key_of(part)) found[part] = finding(part);
  }
  return found;
}

TargetFinding SinkCheckpoints::finding(const TargetPart& part) const {
  const serde::Json json = serde::parse_json_or_null(store_.find(owner_, key_of(part)).value_or(""));
  return {serde::text_member(json, "evidence"), serde::text_member(json, "loss")};
}

Status SinkCheckpoints::store_finding(const TargetPart& part, const TargetFinding& finding) {
  return write({{key_of(part), serde::dump_json({{"evidence", finding.evidence}, {"loss", finding.loss}})}});
}

std::string SinkCheckpoints::key_of(const TargetPart& part) const {
  return serde::dump_json({{"group", group_}, {"routed", part.routed}, {"topic", part.topic}});
}

std::string SinkCheckpoints::key_of(std::string_view kind, const client::TopicPartition& where) const {
  const std::map<std::string, serde::Json> sorted{
      {std::string(kind), group_}, {"partition", where.partition}, {"topic", where.topic}};
  return serde::dump_json(sorted);
}

std::optional<SinkCheckpoint> SinkCheckpoints::read(std::string_view kind,
                                                    const client::TopicPartition& where) const {
  const serde::Json json = serde::parse_json_or_null(store_.find(owner_, key_of(kind, where)).value_or(""));
  const std::optional<int64_t> offset = serde::integer_member(json, "offset");
  if (!offset || *offset < 0) return std::nullopt;
  const auto text = [&](std::string_view key) { return serde::text_member(json, key); };
  return SinkCheckpoint{uuid_or_zero(text("topic_id")), *offset, text("note"),
                        serde::boolean_member(json, "paused").value_or(false), text("refusal")};
}

Status SinkCheckpoints::write(std::string_view kind, const ByPartition& checkpoints) {
  ConnectorOffsets::Changes changes;
  for (const auto& [where, checkpoint] : checkpoints) {
    if (read(kind, where) == checkpoint) continue;
    serde::Json json{{"topic_id", checkpoint.topic_id.to_string()}, {"offset", checkpoint.offset}};
    if (!checkpoint.note.empty()) json["note"] = checkpoint.note;
    if (checkpoint.paused) json["paused"] = true;
    if (!checkpoint.refusal.empty()) json["refusal"] = checkpoint.refusal;
    changes[key_of(kind, where)] = serde::dump_json(json);
  }
  return write(changes);
}

Status SinkCheckpoints::write(const ConnectorOffsets::Changes& changes) {
  return ConnectorOffsets(owner_, store_, nullptr).write(changes);
}

std::string commit_metadata(Uuid topic_id, std::string_view note) {
  return fmt::format("{}{} {}", kTopicIdPrefix, topic_id.to_string(), note);
}

Result<SinkStart> choose_start(const client::TopicPartition& where, const TopicHistory& history,
                               const client::CommittedOffset& committed,
                               const std::optional<SinkCheckpoint>& checkpoint, bool accepts_loss) {
  std::string_view note = committed.metadata;
  const Uuid committed_id = take_prefix(note, kTopicIdPrefix) ? uuid_or_zero(take_until(note, ' ')) : Uuid();
  const bool is_stale = are_different(committed_id, history.id);
  const bool has_commit = committed.offset >= 0 && !is_stale;
  const bool has_checkpoint = checkpoint && !are_different(checkpoint->topic_id, history.id);

  // An offset that differs from the refused one was set by a user.
  if (has_checkpoint && !checkpoint->refusal.empty() &&
      (!has_commit || committed.offset == checkpoint->offset))
    return Error(ErrorCode::offset_out_of_range, checkpoint->refusal);
  if (has_commit)
    return SinkStart{committed.offset, std::string(committed.metadata.empty() ? kChosenByUserNote : note),
                     true};
  if (has_checkpoint && checkpoint->paused) return SinkStart{checkpoint->offset, checkpoint->note};
  if (has_checkpoint) {
    const std::string loss = fmt::format(
        "the consumer group no longer has an offset for {}, although this sink had reached at least offset "
        "{}. The offsets have expired, or the group was deleted",
        to_string(where), checkpoint->offset);
    if (checkpoint->offset > 0 && !accepts_loss) return Error(ErrorCode::offset_out_of_range, loss);
    return SinkStart{.offset = checkpoint->offset, .warning = checkpoint->offset > 0 ? loss : ""};
  }
  const bool was_recreated = history.generation > 0 && history.label == history.id;
  if (!is_stale && (!was_recreated || history.offsets_were_set))
    return SinkStart{.note = std::string(history.offsets_were_removed ? kChosenByUserNote : "")};
  return SinkStart{.offset = 0,
                   .warning = fmt::format("the topic of {} was created again; reading it from the start",
                                          to_string(where))};
}

}  // namespace millrace::connect
