// The broker keys that decide when data is deleted. All brokers must have the same values, because each broker
// leads a partition at some time. A broker registers the values of its properties file (Broker::retention_defaults),
// and the controller rejects a registration or a change that would make them differ. They can still differ in a
// cluster that an earlier release has run; deletion by these keys is then suspended.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "meta/image.h"

namespace millrace::meta {

class ConfigView;

enum class Deletion : uint8_t { retention, compaction, both, expiry };

struct RetentionKey {
  std::string_view name;
  Deletion decides;
  std::string_view topic_key = {};  // overrides it
};

inline constexpr RetentionKey kRetentionKeys[] = {
    {"log.cleaner.delete.retention.ms", Deletion::compaction, "delete.retention.ms"},
    {"log.cleaner.min.compaction.lag.ms", Deletion::compaction, "min.compaction.lag.ms"},
    {"log.cleanup.policy", Deletion::both, "cleanup.policy"},
    {"log.message.timestamp.type", Deletion::retention, "message.timestamp.type"},
    {"log.retention.bytes", Deletion::retention, "retention.bytes"},
    {"log.retention.ms", Deletion::retention, "retention.ms"},
    {"offsets.retention.minutes", Deletion::expiry},
    {"producer.id.expiration.ms", Deletion::expiry},
    {"transactional.id.expiration.ms", Deletion::expiry},
};

/// One node applies these keys for the whole cluster, but users set them on brokers. They may differ: the safest value counts.
inline constexpr std::string_view kSafeguardKeys[] = {"backup.interval.ms",
                                                      "backup.retention.ms",
                                                      "default.replication.factor",
                                                      "delete.topic.enable",
                                                      "remote.log.storage.system.enable",
                                                      "unclean.leader.election.enable"};

/// The value of each of kRetentionKeys and kSafeguardKeys by this properties file, in one spelling.
ConfigValues retention_defaults_of(const ConfigValues& settings);

/// The value of `key` that applies on `broker` if it has these `defaults`, in one spelling. nullopt if it is not
/// known: `defaults` lack the key, and it is not set at run time.
std::optional<std::string> retention_value(const Image& image, BrokerId broker, const ConfigValues& defaults,
                                           std::string_view key);

/// The value of `key` on a broker that is not fenced, or else on any. nullopt if it is known for none.
std::optional<std::string> cluster_retention_value(const Image& image, std::string_view key);

/// For example "log.retention.ms is -1 on broker 1 and 5 on broker 2". Empty if the registered brokers agree.
std::string describe_difference(const Image& image, std::string_view key);

struct BackupSettings {
  int64_t interval_ms = -1;  ///< -1: backups are switched off
  int64_t retention_ms = 0;

  bool are_on() const { return interval_ms >= 0; }
  bool operator==(const BackupSettings&) const = default;
};
/// The shortest backup.interval.ms that is not -1, and the longest backup.retention.ms, of this broker and of the registered ones
/// that have an object store. So one broker's properties file can neither stop the backups nor delete them.
BackupSettings backup_settings(const ConfigView& own);

/// The topics whose retention, or whose compaction, depends on a default that differs between the brokers.
/// Must not outlive the image.
class DisputedTopics {
 public:
  DisputedTopics(const Image& image, Deletion deletion);
  bool contains(std::string_view topic) const;

 private:
  const Image& image_;
  std::vector<std::string_view> topic_keys_;
};

}  // namespace millrace::meta
