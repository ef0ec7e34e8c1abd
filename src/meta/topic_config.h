// A topic's configuration as typed values, computed once per change from the image and this broker's own
// settings. The values are grouped by the modules that use them.
#pragma once

#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <vector>

#include "meta/config_view.h"

namespace millrace::meta {

enum class TopicCompression : uint8_t { producer, none, gzip, snappy, lz4, zstd };

/// The default of local.retention.ms and local.retention.bytes.
inline constexpr int64_t kSameAsTotal = -2;

struct TopicConfig {
  struct Log {
    int32_t segment_bytes = 1 << 30;
    int64_t segment_ms = 604'800'000;
    int64_t segment_jitter_ms = 0;
    int32_t index_interval_bytes = 4096;
    int32_t segment_index_bytes = 10 << 20;
    int64_t retention_ms = 604'800'000;  // -1: for ever
    int64_t retention_bytes = -1;        // -1: no limit
    bool delete_policy = true;
    bool compact_policy = false;
    int64_t file_delete_delay_ms = 60'000;
    int64_t producer_id_expiration_ms = 86'400'000;
    bool preallocate = false;

    bool operator==(const Log&) const = default;
  };
  struct Validation {
    int32_t max_message_bytes = 1'048'588;
    int64_t timestamp_before_max_ms = std::numeric_limits<int64_t>::max();
    int64_t timestamp_after_max_ms = 3'600'000;
    TopicCompression compression = TopicCompression::producer;
    int32_t compression_level = 0;  // of `compression`; 0 if it has no levels
    bool open_compressed = true;    // validation=standard; false: validation=checksum
    bool has_delivery_times = true;

    bool operator==(const Validation&) const = default;
  };
  struct Compaction {
    int64_t delete_retention_ms = 86'400'000;
    int64_t min_lag_ms = 0;
    int64_t max_lag_ms = std::numeric_limits<int64_t>::max();
    double min_dirty_ratio = 0.5;

    bool operator==(const Compaction&) const = default;
  };
  struct Tiering {
    bool uploads = true;
    int64_t local_retention_ms = kSameAsTotal;
    int64_t local_retention_bytes = kSameAsTotal;

    bool operator==(const Tiering&) const = default;
  };

  Log log;
  Tiering tiering;
  Validation validation;
  Compaction compaction;
  bool fsync = true;  // true: durability=fsync; false: durability=replicated
  int64_t flush_messages = std::numeric_limits<int64_t>::max();
  int64_t flush_ms = std::numeric_limits<int64_t>::max();
  bool log_append_time = false;     // message.timestamp.type=LogAppendTime
  int32_t min_insync_replicas = 0;  // as configured; meta::min_insync_replicas() gives the effective value
  bool unclean_leader_election = false;
  bool takes_dead_letters = false;                       // errors.deadletterqueue.group.enable
  std::vector<std::string> leader_throttled_replicas;    // "partition:broker", or "*" alone
  std::vector<std::string> follower_throttled_replicas;  // "partition:broker", or "*" alone

  bool operator==(const TopicConfig&) const = default;
};

/// The configuration of `topic`, which need not exist, according to `view`.
TopicConfig topic_config(const ConfigView& view, std::string_view topic);

/// For a boolean key that has the value `otherwise` unless the topic sets it.
bool topic_flag(const Image& image, std::string_view topic, std::string_view key, bool otherwise = false);
/// Below the format level of tiered storage, the key is left from a release in which it had no effect.
inline bool is_tiered(const Image& image, std::string_view topic) {
  return topic_flag(image, topic, "remote.storage.enable") && image.format_level() >= kFormatTiering;
}
/// Whether restore points, if the cluster makes any, have the topic's records.
bool is_backed_up(const Image& image, std::string_view topic);

}  // namespace millrace::meta
