// /connectors/NAME/offsets (KIP-875). The offsets of a sink are those of its consumer group.
#include "base/strings/text.h"
#include "client/admin/groups/group_changes.h"
#include "platform/connect/rest/call.h"
#include "platform/connect/store/sink_checkpoints.h"
#include "platform/connect/task/run.h"

namespace millrace::connect {
namespace {

/// Each pair is a partition and an offset, which may be null.
using OffsetList = std::vector<std::pair<serde::Json, serde::Json>>;

/// A connector with a connection to the brokers that has its login.
struct OffsetAccess {
  StoredConnector stored;
  ConnectorConfig config;
  std::unique_ptr<blocking::Session> session;
};

Error bad_offsets(std::string message) {
  return Error(ErrorCode::invalid_argument, std::move(message));
}

Result<OffsetAccess> open_offsets(const Call& call) {
  TRY_ASSIGN(const StoredConnector stored, call.connector());
  TRY_ASSIGN(ConnectorConfig config, call.valid_config(stored));
  TRY_ASSIGN(auto session, WorkerParts::connect_as(config, "connector-adminclient-" + config.name));
  return OffsetAccess{stored, std::move(config), std::move(session)};
}

/// A task stores its offsets once more when it ends, and its worker deletes its status after that.
Status await_stopped(const Call& call, const OffsetAccess& access) {
  if (access.stored.target != TargetState::stopped)
    return bad_offsets(
        fmt::format("Connectors must be in the STOPPED state before their offsets can be modified. "
                    "First run `millrace connect stop {0}`, or send PUT /connectors/{0}/stop.",
                    access.config.name));
  const int64_t deadline_ms = access.session->mono_ms() + call.config().stop_timeout_ms + 10'000;
  while (true) {
    TRY(call.worker.statuses().journal().sync());
    Statuses left = call.worker.statuses().of(access.config.name);
    left.erase({access.config.name, TaskId::kConnector});
    call.worker.for_each_task([&](const TaskId& id, const TaskStatus& status, const TaskSignals&) {
      if (id.connector == access.config.name) left[id] = status;
    });
    if (left.empty()) break;
    if (access.session->mono_ms() > deadline_ms)
      return unavailable(fmt::format("A task on worker {} has not ended yet.", left.begin()->second.worker));
    TRY(call.worker.parts().session.pause(50));
  }
  if (!access.config.is_transactional(call.config())) return {};
  return fence_tasks(*access.session, call.config().group, access.config.name, access.stored.fenced_count);
}

Result<OffsetList> offsets_in_body(const Call& call) {
  TRY_ASSIGN(const serde::Json body, call.body());
  const serde::Json* list = serde::find_member(body, "offsets");
  if (list == nullptr || !list->is_array() || list->empty())
    return bad_offsets(R"(The body must be {"offsets": [{"partition": {...}, "offset": {...}}]}.)");
  const auto is_flat = [](const serde::Json& part) {
    return part.is_null() || (part.is_object() && std::ranges::none_of(part, &serde::Json::is_structured));
  };
  OffsetList out;
  for (const serde::Json& item : *list) {
    const serde::Json* partition = serde::find_member(item, "partition");
    const serde::Json* offset = serde::find_member(item, "offset");
    if (partition == nullptr || !is_flat(*partition) || (offset != nullptr && !is_flat(*offset)))
      return bad_offsets(
          "A partition and an offset must be objects without nested values; null deletes an offset.");
    out.emplace_back(*partition, offset == nullptr ? serde::Json() : *offset);
  }
  return out;
}

std::optional<int64_t> whole_number(const serde::Json& object, std::string_view key, int64_t most) {
  const std::optional<int64_t> number = serde::integer_member(object, key);
  return parse_integer(number ? std::to_string(*number) : serde::text_member(object, key), 0, most);
}

SinkCheckpoints checkpoints_of(const Call& call, const OffsetAccess& access) {
  return {call.worker.parts().offsets, access.config.name, access.config.consumer_group()};
}

Status alter_sink_offsets(const Call& call, const OffsetAccess& access, const OffsetList& offsets) {
  std::map<client::TopicPartition, int64_t> changed;
  client::Partitions deleted;
  for (const auto& [partition, offset] : offsets) {
    const std::optional<std::string> topic = serde::string_member(partition, "kafka_topic");
    const std::optional<int64_t> index = whole_number(partition, "kafka_partition", INT32_MAX);
    const std::optional<int64_t> next = whole_number(offset, "kafka_offset", INT64_MAX);
    if (!topic || !index || (!next && !offset.is_null()))
      return bad_offsets(
          "A sink's partition has kafka_topic and kafka_partition, and its offset has kafka_offset.");
    const client::TopicPartition where{*topic, static_cast<int32_t>(*index)};
    next ? void(changed[where] = *next) : deleted.push_back(where);
  }
  const std::string group = access.config.consumer_group();
  Status altered = changed.empty()
                       ? Status()
                       : client::status_of_commit(client::set_group_offsets(*access.session, group, changed));
  if (altered.ok() && !deleted.empty())
    altered = client::delete_group_offsets(*access.session, group, deleted);
  if (altered.code() == ErrorCode::unknown_topic_or_partition)
    return bad_offsets("There is no such topic or partition.");
  if (altered.code() != ErrorCode::group_id_not_found) TRY(altered);
  client::Partitions all = deleted;
  for (const auto& [where, offset] : changed) all.push_back(where);
  return checkpoints_of(call, access).forget(all, !deleted.empty());
}

Status reset_sink_offsets(const Call& call, const OffsetAccess& access) {
  const Status deleted = client::delete_group(*access.session, access.config.consumer_group());
  if (deleted.code() != ErrorCode::group_id_not_found) TRY(deleted);
  return checkpoints_of(call, access).forget(std::nullopt);
}

Status alter_source_offsets(const Call& call, const OffsetAccess& access, const OffsetList& offsets) {
  ConnectorOffsets::Changes changes;
  for (const auto& [partition, offset] : offsets) {
    TRY_ASSIGN(const std::string canonical, canonical_partition(serde::dump_json(partition)));
    if (canonical == kRefusalPartition) continue;
    if (canonical.contains(kHidden) || serde::dump_json(offset).contains(kHidden))
      return bad_offsets(
          "A part of an offset is hidden. Read the offsets with secrets=true, or with --secrets.");
    changes[canonical] = offset.is_null() ? std::nullopt : std::optional(serde::dump_json(offset));
    const auto& check = access.config.connector.plugin->check_offset;
    const Status usable = check && !offset.is_null() ? check({canonical, *changes[canonical]}) : Status();
    if (!usable.ok()) return bad_offsets(usable.error().message);
  }
  ConnectorOffsets stored = call.worker.parts().offsets_of(access.config, *access.session);
  TRY_ASSIGN(const SourceOffsets before, stored.read());  // also for the bytes of the keys
  if (before.contains(kRefusalPartition)) changes[std::string(kRefusalPartition)] = std::nullopt;
  if (!call.config().standalone()) return stored.write(changes);
  TRY_ASSIGN(const client::ClusterView view, access.session->metadata(std::vector<std::string>()));
  TRY(stored.write(changes));
  return stored.set_cluster_id(view.cluster_id());
}

Status reset_source_offsets(const Call& call, const OffsetAccess& access) {
  ConnectorOffsets stored = call.worker.parts().offsets_of(access.config, *access.session);
  TRY_ASSIGN(const SourceOffsets offsets, stored.read());
  ConnectorOffsets::Changes changes;
  for (const auto& [partition, offset] : offsets) changes[partition] = std::nullopt;
  return stored.write(changes);
}

}  // namespace

Answer get_offsets(const Call& call) {
  TRY_ASSIGN(const OffsetAccess access, open_offsets(call));
  serde::Json list = serde::Json::array();
  if (access.config.is_sink()) {
    TRY_ASSIGN(const client::GroupOffsets offsets,
               client::committed_of(*access.session, access.config.consumer_group()));
    for (const auto& [where, committed] : offsets) {
      list.push_back({{"partition", {{"kafka_partition", where.partition}, {"kafka_topic", where.topic}}},
                      {"offset", {{"kafka_offset", committed.offset}}}});
    }
  } else {
    TRY_ASSIGN(const SourceOffsets offsets,
               call.worker.parts().offsets_of(access.config, *access.session).read());
    const auto json_of = [&](const std::string& text) {
      Result<serde::Json> parsed = serde::parse_json(text);
      serde::Json json = parsed.ok() ? std::move(*parsed) : serde::Json(text);
      // The link to the next page of an HTTP source can have a key.
      for (serde::Json& member : json) {
        if (member.is_string() && !call.shows_secrets())
          member = without_embedded_secrets(member.get<std::string>());
      }
      return json;
    };
    for (const auto& [partition, offset] : offsets)
      list.push_back({{"partition", json_of(partition)}, {"offset", json_of(offset)}});
  }
  return json_response({{"offsets", list}});
}

Answer alter_offsets(const Call& call) {
  TRY_ASSIGN(const OffsetList offsets, offsets_in_body(call));
  TRY_ASSIGN(const OffsetAccess access, open_offsets(call));
  TRY(await_stopped(call, access));
  TRY(access.config.is_sink() ? alter_sink_offsets(call, access, offsets)
                              : alter_source_offsets(call, access, offsets));
  return json_response({{"message", "The offsets for this connector have been altered successfully"}});
}

Answer reset_offsets(const Call& call) {
  TRY_ASSIGN(const OffsetAccess access, open_offsets(call));
  TRY(await_stopped(call, access));
  TRY(access.config.is_sink() ? reset_sink_offsets(call, access) : reset_source_offsets(call, access));
  return json_response({{"message", "The offsets for this connector have been reset successfully"}});
}

}  // namespace millrace::connect
