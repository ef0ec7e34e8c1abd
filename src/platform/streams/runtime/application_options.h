// How an Application runs. The comments name the keys of Kafka Streams from which read() takes the values.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/uuid.h"
#include "record/batch.h"

namespace millrace::streams {

struct ApplicationOptions {
  using Values = std::map<std::string, std::string, std::less<>>;
  static constexpr int64_t kCacheBytes = 16 << 20;

  /// Ignores unknown keys. A key may begin with "consumer." or "producer.". Error: invalid_config.
  static Result<ApplicationOptions> read(const Values& values);
  /// Whether read() uses the key.
  static bool knows(std::string_view key);
  /// The bytes that the caches of a topology with stores may take. Without coalescing they hold uncommitted state.
  int64_t state_cache_bytes() const { return cache_bytes > 0 ? cache_bytes : kCacheBytes; }
  /// Has the id, because offsets mean nothing in a topic that was created again.
  static std::string start_key(const std::string& topic, const Uuid& id);

  bool exactly_once = false;                  ///< processing.guarantee
  bool from_beginning = false;                ///< auto.offset.reset
  int64_t threads = 1;                        ///< num.stream.threads
  int64_t standbys = 0;                       ///< num.standby.replicas
  int64_t commit_interval_ms = 2'000;         ///< commit.interval.ms; 1000 by default with exactly_once
  bool commits_when_idle = false;             ///< with exactly_once, unless the interval is set
  int64_t cache_bytes = kCacheBytes;          ///< statestore.cache.max.bytes, cache.max.bytes.buffering
  bool cache_grows = true;                    ///< unless its size is set
  int64_t task_idle_ms = 0;                   ///< max.task.idle.ms
  int64_t replication_factor = -1;            ///< replication.factor
  int64_t session_timeout_ms = 10'000;        ///< session.timeout.ms
  int64_t heartbeat_interval_ms = 1'000;      ///< heartbeat.interval.ms
  int64_t transaction_timeout_ms = 10'000;    ///< transaction.timeout.ms
  int64_t recovery_lag = 10'000;              ///< acceptable.recovery.lag
  int64_t purge_interval_ms = 30'000;         ///< repartition.purge.interval.ms
  int64_t metadata_age_ms = 60'000;           ///< metadata.max.age.ms
  int64_t cleanup_delay_ms = 600'000;         ///< state.cleanup.delay.ms
  int64_t batch_bytes = 256 << 10;            ///< batch.size
  record::Codec codec = record::Codec::none;  ///< compression.type
  std::string instance_id{};                  ///< group.instance.id
  std::string endpoint{};                     ///< application.server: this instance, in Application::hosts()
  Values topic_configs{};                     ///< topic.*, for internal topics

  /// Input topics that are read from their beginning even without `from_beginning`, such as joined tables.
  std::set<std::string> whole_topics{};
  /// By start_key() and partition: where to start without `from_beginning` or a committed offset; 0 for those
  /// not listed. If it is empty, each instance takes the end offsets that it finds, so a later one skips more.
  std::map<std::string, std::vector<int64_t>> start_offsets{};
  /// Instances whose texts differ cannot be in the group at the same time.
  std::string definition{};
  bool paused = false;
  /// Runs all tasks on one thread, without a group, commits or internal topics. The first error ends the
  /// application, and its state is deleted when it ends.
  bool transient = false;
  /// With `transient`: ends after the records that the inputs had at the start.
  bool stop_at_end = false;
};

}  // namespace millrace::streams
