#include "cli/disk/internal_records.h"

#include <algorithm>

#include "client/range_assignor.h"
#include "wire/reader.h"
#include "wire/records/consumer_group.h"
#include "wire/records/group_metadata.h"
#include "wire/records/offset_commit.h"
#include "wire/records/share_state.h"
#include "wire/records/transaction_log.h"

namespace millrace::cli {
namespace {

/// Decodes a key whose type the caller has already read.
template <class Key>
bool read_key(wire::Reader& reader, Key& out) {
  return wire::decode(reader, Key::kMaxVersion, out).ok();
}

/// Decodes a value: version, then fields. False if that fails. `bytes` must not be null.
template <class Value>
bool read_value(const record::OptionalBytes& bytes, Value& out, int16_t& version) {
  wire::Reader reader(*bytes);
  version = reader.read_i16();
  if (!reader.ok() || version < Value::kMinVersion || version > Value::kMaxVersion) return false;
  return wire::decode(reader, version, out).ok();
}

Json broken(const char* kind, const char* what) {
  Json j = Json::object();
  j["kind"] = kind;
  j["error"] = what;
  return j;
}

void add_fields(Json& j, const wire::OffsetCommitValue& v) {
  j["offset"] = v.offset;
  j["leader_epoch"] = v.leader_epoch;
  j["metadata"] = v.metadata;
  j["commit_timestamp_ms"] = v.commit_timestamp;
  const int64_t expires = std::max(v.expire_timestamp, v.retain_until);  // each exists in some versions only
  if (expires >= 0) j["expire_timestamp_ms"] = expires;
  if (!v.topic_id.is_zero()) j["topic_id"] = v.topic_id.to_string();
}

Json assignment_json(const Bytes& blob) {
  const auto partitions = client::decode_assignment(blob);
  if (!partitions.ok()) return nullptr;
  Json out = Json::array();
  for (const auto& p : *partitions) out.push_back(to_string(p));
  return out;
}

void add_fields(Json& j, const wire::GroupMetadataValue& v) {
  j["protocol_type"] = v.protocol_type;
  j["generation"] = v.generation;
  if (v.protocol) j["protocol"] = *v.protocol;
  if (v.leader) j["leader"] = *v.leader;
  j["state_timestamp_ms"] = v.current_state_timestamp;
  Json members = Json::array();
  for (const auto& m : v.members) {
    Json member = Json::object();
    member["member_id"] = m.member_id;
    if (m.group_instance_id) member["instance_id"] = *m.group_instance_id;
    member["client_id"] = m.client_id;
    member["client_host"] = m.client_host;
    member["session_timeout_ms"] = m.session_timeout;
    member["rebalance_timeout_ms"] = m.rebalance_timeout;
    member["assignment"] = assignment_json(m.assignment);
    members.push_back(std::move(member));
  }
  j["members"] = std::move(members);
}

/// An object from topic ids to partition numbers.
template <class Topic>
Json partitions_by_topic_id(const std::vector<Topic>& topics) {
  Json j = Json::object();
  for (const Topic& topic : topics) j[topic.topic_id.to_string()] = topic.partitions;
  return j;
}

void add_fields(Json& j, const wire::ConsumerGroupMetadataValue& v) {
  j["epoch"] = v.epoch;
}

void add_fields(Json& j, const wire::ConsumerGroupMemberMetadataValue& v) {
  if (v.instance_id) j["instance_id"] = *v.instance_id;
  if (v.rack_id) j["rack"] = *v.rack_id;
  j["client_id"] = v.client_id;
  j["client_host"] = v.client_host;
  j["topics"] = v.subscribed_topic_names;
  if (v.subscribed_topic_regex) j["regular_expression"] = *v.subscribed_topic_regex;
  if (v.server_assignor) j["assignor"] = *v.server_assignor;
  j["rebalance_timeout_ms"] = v.rebalance_timeout_ms;
  if (!v.classic_member_metadata) return;
  for (const auto& protocol : v.classic_member_metadata->supported_protocols)
    j["classic_protocols"].push_back(protocol.name);
}

void add_fields(Json& j, const wire::ConsumerGroupTargetAssignmentMetadataValue& v) {
  j["assignment_epoch"] = v.assignment_epoch;
  j["assignment_timestamp_ms"] = v.assignment_timestamp;
}

void add_fields(Json& j, const wire::ConsumerGroupTargetAssignmentMemberValue& v) {
  j["target"] = partitions_by_topic_id(v.topic_partitions);
}

void add_fields(Json& j, const wire::ConsumerGroupCurrentMemberAssignmentValue& v) {
  static constexpr const char* kStates[] = {"stable", "unrevoked", "unreleased"};
  j["member_epoch"] = v.member_epoch;
  j["previous_member_epoch"] = v.previous_member_epoch;
  j["state"] = v.state >= 0 && v.state < std::ssize(kStates) ? kStates[v.state] : "unknown";
  j["assigned"] = partitions_by_topic_id(v.assigned_partitions);
  j["revoking"] = partitions_by_topic_id(v.partitions_pending_revocation);
}

void add_fields(Json& j, const wire::ConsumerGroupRegularExpressionValue& v) {
  j["topics"] = v.topics;
}

template <class Value>
Json value_json(const char* kind, const record::OptionalBytes& bytes) {
  Value v;
  int16_t version = 0;
  if (!read_value(bytes, v, version)) return broken(kind, "the value does not parse");
  Json j = Json::object();
  j["version"] = version;
  add_fields(j, v);
  return j;
}

/// A record type of consumer groups (KIP-848), share groups (KIP-932) or streams groups (KIP-1071). Each key
/// begins with the group's name.
struct GroupRecordKind {
  int16_t type = -1;
  const char* name = "unknown";
  const char* second_key_field = nullptr;
  Json (*decode_value)(const char*, const record::OptionalBytes&) = nullptr;  // null: only the size is shown
};

GroupRecordKind group_record_kind(int16_t type) {
  static constexpr GroupRecordKind kKinds[] = {
      {3, "consumer_group_metadata", nullptr, value_json<wire::ConsumerGroupMetadataValue>},
      {4, "consumer_group_partition_metadata"},
      {5, "consumer_group_member_metadata", "member_id", value_json<wire::ConsumerGroupMemberMetadataValue>},
      {6, "consumer_group_target_assignment_metadata", nullptr,
       value_json<wire::ConsumerGroupTargetAssignmentMetadataValue>},
      {7, "consumer_group_target_assignment_member", "member_id",
       value_json<wire::ConsumerGroupTargetAssignmentMemberValue>},
      {8, "consumer_group_current_member_assignment", "member_id",
       value_json<wire::ConsumerGroupCurrentMemberAssignmentValue>},
      {10, "share_group_member_metadata", "member_id"},
      {11, "share_group_metadata"},
      {12, "share_group_target_assignment_metadata"},
      {13, "share_group_target_assignment_member", "member_id"},
      {14, "share_group_current_member_assignment", "member_id"},
      {15, "share_group_state_partition_metadata"},
      {16, "consumer_group_regular_expression", "regular_expression",
       value_json<wire::ConsumerGroupRegularExpressionValue>},
      {17, "streams_group_metadata"},
      {19, "streams_group_member_metadata", "member_id"},
      {20, "streams_group_target_assignment_metadata"},
      {21, "streams_group_target_assignment_member", "member_id"},
      {22, "streams_group_current_member_assignment", "member_id"},
      {23, "streams_group_topology"},
  };
  const auto* kind = std::ranges::find(kKinds, type, &GroupRecordKind::type);
  return kind == std::end(kKinds) ? GroupRecordKind() : *kind;
}

std::string delivery_state_name(int8_t state) {
  static constexpr const char* kNames[] = {"available", "acquired", "acknowledged", "archiving", "archived"};
  return state >= 0 && static_cast<size_t>(state) < std::size(kNames) ? kNames[state] : std::to_string(state);
}

/// A snapshot or an update of a share-partition. The caller has already read the key's type.
template <class Key, class Value>
Json share_record(const char* kind, wire::Reader& key, const record::OptionalBytes& value) {
  Key parsed;
  if (!read_key(key, parsed)) return broken(kind, "the key does not parse");
  Json j = Json::object();
  j["kind"] = kind;
  j["key"]["group"] = parsed.group_id;
  j["key"]["topic_id"] = parsed.topic_id.to_string();
  j["key"]["partition"] = parsed.partition;
  Json& out = j["value"];  // null for a tombstone
  if (!value) return j;
  Value v;
  int16_t version = 0;
  if (!read_value(value, v, version)) return broken(kind, "the value does not parse");
  out["version"] = version;
  out["snapshot_epoch"] = v.snapshot_epoch;
  if constexpr (std::is_same_v<Value, wire::ShareSnapshotValue>) {
    out["state_epoch"] = v.state_epoch;
    out["create_timestamp_ms"] = v.create_timestamp;
    out["write_timestamp_ms"] = v.write_timestamp;
  }
  out["leader_epoch"] = v.leader_epoch;
  out["start_offset"] = v.start_offset;
  out["delivery_complete_count"] = v.delivery_complete_count;
  out["batches"] = Json::array();
  for (const auto& b : v.state_batches) {
    Json& batch = out["batches"].emplace_back();
    batch["first_offset"] = b.first_offset;
    batch["last_offset"] = b.last_offset;
    batch["state"] = delivery_state_name(b.delivery_state);
    batch["delivery_count"] = b.delivery_count;
  }
  return j;
}

std::string transaction_state(int8_t status) {
  static constexpr const char* kNames[] = {
      "empty",           "ongoing",        "prepare_commit", "prepare_abort",
      "complete_commit", "complete_abort", "dead",           "prepare_epoch_fence"};
  return status >= 0 && static_cast<size_t>(status) < std::size(kNames) ? kNames[status]
                                                                        : std::to_string(status);
}

}  // namespace

Json decode_offsets_record(const record::OptionalBytes& key, const record::OptionalBytes& value) {
  if (!key) return broken("unknown", "the record has no key");
  wire::Reader reader(*key);
  const int16_t type = reader.read_i16();
  if (!reader.ok()) return broken("unknown", "the key is too short");
  Json j = Json::object();
  Json k = Json::object();
  k["type"] = type;
  if (type <= wire::OffsetCommitKey::kRecordType && type >= 0) {
    wire::OffsetCommitKey parsed;
    if (!read_key(reader, parsed)) return broken("offset_commit", "the key does not parse");
    k["group"] = parsed.group;
    k["topic"] = parsed.topic;
    k["partition"] = parsed.partition;
    j["kind"] = "offset_commit";
    j["key"] = std::move(k);
    j["value"] = value ? value_json<wire::OffsetCommitValue>("offset_commit", value) : Json(nullptr);
  } else if (type == wire::GroupMetadataKey::kRecordType) {
    wire::GroupMetadataKey parsed;
    if (!read_key(reader, parsed)) return broken("group_metadata", "the key does not parse");
    k["group"] = parsed.group;
    j["kind"] = "group_metadata";
    j["key"] = std::move(k);
    j["value"] = value ? value_json<wire::GroupMetadataValue>("group_metadata", value) : Json(nullptr);
  } else {
    const GroupRecordKind kind = group_record_kind(type);
    k["group"] = reader.read_string(false);
    if (kind.second_key_field != nullptr) k[kind.second_key_field] = reader.read_string(false);
    if (!reader.ok()) return broken(kind.name, "the key does not parse");
    j["kind"] = kind.name;
    j["key"] = std::move(k);
    if (!value) {
      j["value"] = nullptr;
    } else if (kind.decode_value != nullptr) {
      j["value"] = kind.decode_value("consumer_group", value);
    } else {
      j["value_bytes"] = value->size();
    }
  }
  return j;
}

Json decode_transaction_record(const record::OptionalBytes& key, const record::OptionalBytes& value) {
  if (!key) return broken("unknown", "the record has no key");
  wire::Reader reader(*key);
  const int16_t type = reader.read_i16();
  wire::TransactionLogKey parsed;
  if (!reader.ok() || type != wire::TransactionLogKey::kRecordType || !read_key(reader, parsed)) {
    return broken("unknown", "the key does not parse");
  }
  Json j = Json::object();
  j["kind"] = "transaction";
  j["key"]["transactional_id"] = parsed.transactional_id;
  if (!value) {
    j["value"] = nullptr;
    return j;
  }
  wire::TransactionLogValue v;
  int16_t version = 0;
  if (!read_value(value, v, version)) return broken("transaction", "the value does not parse");
  Json out = Json::object();
  out["version"] = version;
  out["producer_id"] = v.producer_id;
  out["producer_epoch"] = v.producer_epoch;
  if (v.previous_producer_id >= 0) out["previous_producer_id"] = v.previous_producer_id;
  if (v.next_producer_id >= 0) out["next_producer_id"] = v.next_producer_id;
  out["transaction_version"] = v.client_transaction_version;
  out["state"] = transaction_state(v.transaction_status);
  out["timeout_ms"] = v.transaction_timeout_ms;
  out["start_timestamp_ms"] = v.transaction_start_timestamp_ms;
  out["update_timestamp_ms"] = v.transaction_last_update_timestamp_ms;
  Json partitions = Json::array();
  if (v.transaction_partitions) {
    for (const auto& t : *v.transaction_partitions) {
      for (const int32_t p : t.partition_ids) partitions.push_back(t.topic + "-" + std::to_string(p));
    }
  }
  out["partitions"] = std::move(partitions);
  j["value"] = std::move(out);
  return j;
}

Json decode_share_record(const record::OptionalBytes& key, const record::OptionalBytes& value) {
  if (!key) return broken("unknown", "the record has no key");
  wire::Reader reader(*key);
  const int16_t type = reader.read_i16();
  if (reader.ok() && type == wire::ShareSnapshotKey::kRecordType)
    return share_record<wire::ShareSnapshotKey, wire::ShareSnapshotValue>("share_snapshot", reader, value);
  if (reader.ok() && type == wire::ShareUpdateKey::kRecordType)
    return share_record<wire::ShareUpdateKey, wire::ShareUpdateValue>("share_update", reader, value);
  return broken("unknown", "the key does not parse");
}

}  // namespace millrace::cli
