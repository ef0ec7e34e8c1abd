#include "broker/storage/topic_settings.h"

#include <algorithm>

#include "broker/request/broker_config.h"
#include "broker/request/internal_topics.h"
#include "meta/config_view.h"
#include "meta/min_insync.h"

namespace millrace::broker {
namespace {

record::TopicCompression compression_of(meta::TopicCompression c) {
  switch (c) {
    case meta::TopicCompression::producer:
      return std::nullopt;
    case meta::TopicCompression::none:
      return record::Codec::none;
    case meta::TopicCompression::gzip:
      return record::Codec::gzip;
    case meta::TopicCompression::snappy:
      return record::Codec::snappy;
    case meta::TopicCompression::lz4:
      return record::Codec::lz4;
    case meta::TopicCompression::zstd:
      return record::Codec::zstd;
  }
  return std::nullopt;
}

}  // namespace

partition::ThrottledPartitions throttled_partitions(const std::vector<std::string>& replicas, BrokerId self) {
  partition::ThrottledPartitions out;
  for (const std::string& item : replicas) {
    const size_t colon = item.find(':');
    if (item == "*") {
      out.all = true;
    } else if (colon != std::string::npos) {
      const auto partition = meta::parse_config_int(std::string_view(item).substr(0, colon));
      const auto broker = meta::parse_config_int(std::string_view(item).substr(colon + 1));
      if (partition.ok() && broker.ok() && *broker == self.v && *partition >= 0 && *partition <= INT32_MAX)
        out.numbers.push_back(static_cast<int32_t>(*partition));
    }
  }
  std::sort(out.numbers.begin(), out.numbers.end());
  return out;
}

partition::PartitionConfig partition_config_of(const meta::TopicConfig& c, BrokerId self) {
  partition::PartitionConfig out;
  out.log.segment_bytes = c.log.segment_bytes;
  out.log.segment_ms = c.log.segment_ms;
  out.log.segment_jitter_ms = c.log.segment_jitter_ms;
  out.log.index_interval_bytes = c.log.index_interval_bytes;
  out.log.segment_index_bytes = c.log.segment_index_bytes;
  out.log.retention_ms = c.log.retention_ms;
  out.log.retention_bytes = c.log.retention_bytes;
  out.log.delete_policy = c.log.delete_policy;
  out.log.compact_policy = c.log.compact_policy;
  out.log.delete_retention_ms = c.compaction.delete_retention_ms;
  out.log.min_compaction_lag_ms = c.compaction.min_lag_ms;
  out.log.max_compaction_lag_ms = c.compaction.max_lag_ms;
  out.log.min_cleanable_dirty_ratio = c.compaction.min_dirty_ratio;
  out.log.file_delete_delay_ms = c.log.file_delete_delay_ms;
  out.log.producer_id_expiration_ms = c.log.producer_id_expiration_ms;
  out.log.verify_transactions = true;
  out.log.preallocate = c.log.preallocate;
  out.validation.max_message_bytes = static_cast<size_t>(c.validation.max_message_bytes);
  out.validation.timestamp_type =
      c.log_append_time ? record::TimestampType::log_append_time : record::TimestampType::create_time;
  out.validation.timestamp_before_max_ms = c.validation.timestamp_before_max_ms;
  out.validation.timestamp_after_max_ms = c.validation.timestamp_after_max_ms;
  out.validation.compacted = c.log.compact_policy;
  out.validation.compression = compression_of(c.validation.compression);
  if (out.validation.compression) {
    const record::LevelRange levels = record::level_range(*out.validation.compression);
    if (levels.min != levels.max) out.validation.compression_level = c.validation.compression_level;
  }
  out.validation.open_compressed = c.validation.open_compressed;
  out.validation.has_delivery_times = c.validation.has_delivery_times;
  out.validation.retention_ms = c.log.delete_policy ? c.log.retention_ms : -1;
  out.fsync = c.fsync;
  out.flush_messages = c.flush_messages;
  out.flush_ms = c.flush_ms;
  out.min_insync_replicas = static_cast<size_t>(c.min_insync_replicas);
  out.throttled_as_leader = throttled_partitions(c.leader_throttled_replicas, self);
  out.throttled_as_follower = throttled_partitions(c.follower_throttled_replicas, self);
  return out;
}

void use_tiering(const meta::TopicConfig::Tiering& tiering, partition::PartitionConfig& config) {
  log::LogConfig& log = config.log;
  if (!log.delete_policy) log.retention_ms = log.retention_bytes = -1;
  config.tiering = {tiering.uploads, log.retention_ms, log.retention_bytes};
  // The brokers' defaults can contradict the topic's settings, which the controller has checked.
  const auto shorten = [&](int64_t& limit, int64_t local) {
    if (tiering.uploads && local >= 0 && (limit < 0 || local < limit)) limit = local;
  };
  shorten(log.retention_ms, tiering.local_retention_ms);
  shorten(log.retention_bytes, tiering.local_retention_bytes);
  log.delete_policy = true;
  log.compact_policy = config.validation.compacted = false;
}

std::shared_ptr<const partition::PartitionConfig> PartitionConfigs::of(const meta::Partition& partition,
                                                                       meta::TierRef tier) {
  const size_t needed = meta::min_insync_replicas(of_topic_.min_insync_replicas, partition);
  std::shared_ptr<const partition::PartitionConfig>& made = by_min_insync_[needed];
  if (!made) {
    partition::PartitionConfig own = of_topic_;
    own.min_insync_replicas = needed;
    made = std::make_shared<const partition::PartitionConfig>(std::move(own));
  }
  if (!made->tiering) return made;
  const auto tiered = std::make_shared<partition::PartitionConfig>(*made);
  tiered->tier = std::move(tier);
  return tiered;
}

control::NewTopic automatic_topic(const BrokerConfig& broker, const meta::Image& image,
                                  const std::string& name) {
  control::NewTopic t;
  t.name = name;
  for (const InternalTopic& internal : kInternalTopics) {
    if (name != internal.name) continue;
    const std::string prefix(internal.key_prefix);
    t.partitions = static_cast<int32_t>(broker.setting_int(image, prefix + "num.partitions"));
    // As many replicas as configured; one is enough only while the cluster has one broker.
    std::string factor_key = prefix + "replication.factor";
    if (!broker.setting(image, factor_key)) factor_key = "offsets.topic.replication.factor";
    t.replication_factor = static_cast<int16_t>(broker.setting_int(image, factor_key));
    const meta::ConfigView view(image, broker.node_id, *broker.settings);
    if (image.brokers().size() == 2 &&
        view.broker(*meta::find_broker_option(factor_key)).source == meta::ConfigSource::default_config)
      t.replication_factor = 2;  // a third broker gets its replica when it joins
    t.fit_single_broker = true;
    for (const auto& [topic, key, value] : meta::kRequiredSettings) {
      if (topic == name) t.configs.push_back({std::string(key), std::string(value)});
    }
    t.configs.push_back({"compression.type", std::string(internal.compression)});
    t.configs.push_back({"segment.bytes", broker.setting(image, prefix + "segment.bytes")});
    if (name == kOffsetsTopic) continue;  // it has no such key
    if (const auto min_isr = broker.setting(image, prefix + "min.isr"))
      t.configs.push_back({"min.insync.replicas", min_isr});
    t.configs.push_back({"unclean.leader.election.enable", "false"});
  }
  return t;
}

}  // namespace millrace::broker
