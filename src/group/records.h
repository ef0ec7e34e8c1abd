// Kafka's records in `__consumer_offsets` for the classic protocol: offset commits (types 0 and 1) and group
// metadata (type 2). A commit is written as type 1 with value version 4; without a topic id the version is 3,
// or 1 if the commit has an expiry time. Group metadata is written with value version 3. Every version can be
// read. Records of other types belong to other state machines of the same partition.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>

#include "base/bytes.h"
#include "base/result.h"
#include "base/uuid.h"

namespace millrace::group {

struct OffsetKey {
  std::string group;
  std::string topic;
  int32_t partition = 0;
  auto operator<=>(const OffsetKey&) const = default;
};

struct CommittedOffset {
  int64_t offset = -1;
  int32_t leader_epoch = -1;
  std::string metadata;
  int64_t commit_timestamp_ms = -1;
  int64_t expire_timestamp_ms = -1;  // -1: the broker's retention applies
  Uuid topic_id;                     // zero: written by a version without topic ids
  bool operator==(const CommittedOffset&) const = default;
};

struct GroupKey {
  std::string group;
};

/// The key of a record type that is not handled here.
struct OtherKey {
  int16_t type = 0;
};

/// The persistent state of a group: its last complete generation, or the time at which it became empty.
struct GroupMetadata {
  struct Member {
    std::optional<std::string> group_instance_id;
    std::string client_id;
    std::string client_host;
    int32_t rebalance_timeout_ms = -1;
    int32_t session_timeout_ms = 0;
    Bytes subscription;  // metadata of the chosen protocol
    Bytes assignment;
    bool operator==(const Member&) const = default;
  };
  std::string protocol_type;
  int32_t generation = 0;
  std::optional<std::string> protocol;
  std::optional<std::string> leader;
  int64_t current_state_timestamp_ms = -1;
  std::map<std::string, Member> members;  // by member id
  bool operator==(const GroupMetadata&) const = default;
};

using RecordKey = std::variant<OffsetKey, GroupKey, OtherKey>;

Bytes encode_key(const OffsetKey& key);
Bytes encode_key(const GroupKey& key);
/// Errors: corrupt.
Result<RecordKey> decode_key(ByteView bytes);

Bytes encode_value(const CommittedOffset& value);
/// Errors: corrupt, also for unknown versions.
Result<CommittedOffset> decode_offset_value(ByteView bytes);

Bytes encode_value(const GroupMetadata& value);
/// Errors: corrupt, also for unknown versions.
Result<GroupMetadata> decode_group_value(ByteView bytes);

}  // namespace millrace::group
