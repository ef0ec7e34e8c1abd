// Topic keys, sorted by name. Defaults are Kafka's, except for min.insync.replicas, which depends on the
// number of replicas here. Kafka does not have `durability`, `validation` and `confluent.*`.
#include "meta/options.h"

namespace millrace::meta {
namespace {

constexpr int64_t kMinuteMs = 60'000;
constexpr int64_t kHourMs = 3'600'000;
constexpr std::string_view kInt64Max = "9223372036854775807";

constexpr OptionSynonym kCleanupPolicy[] = {{"log.cleanup.policy"}};
constexpr OptionSynonym kGzipLevel[] = {{"compression.gzip.level"}};
constexpr OptionSynonym kLz4Level[] = {{"compression.lz4.level"}};
constexpr OptionSynonym kCompressionType[] = {{"compression.type"}};
constexpr OptionSynonym kZstdLevel[] = {{"compression.zstd.level"}};
constexpr OptionSynonym kDeleteRetention[] = {{"log.cleaner.delete.retention.ms"}};
constexpr OptionSynonym kDurability[] = {{"log.durability"}};
constexpr OptionSynonym kFileDeleteDelay[] = {{"log.segment.delete.delay.ms"}};
constexpr OptionSynonym kFlushMessages[] = {{"log.flush.interval.messages"}};
constexpr OptionSynonym kFlushMs[] = {{"log.flush.interval.ms"}, {"log.flush.scheduler.interval.ms"}};
constexpr OptionSynonym kIndexInterval[] = {{"log.index.interval.bytes"}};
constexpr OptionSynonym kLocalRetentionBytes[] = {{"log.local.retention.bytes"}};
constexpr OptionSynonym kLocalRetentionMs[] = {{"log.local.retention.ms"}};
constexpr OptionSynonym kMaxCompactionLag[] = {{"log.cleaner.max.compaction.lag.ms"}};
constexpr OptionSynonym kMaxMessageBytes[] = {{"message.max.bytes"}};
constexpr OptionSynonym kTimestampAfter[] = {{"log.message.timestamp.after.max.ms"}};
constexpr OptionSynonym kTimestampBefore[] = {{"log.message.timestamp.before.max.ms"}};
constexpr OptionSynonym kTimestampType[] = {{"log.message.timestamp.type"}};
constexpr OptionSynonym kDirtyRatio[] = {{"log.cleaner.min.cleanable.ratio"}};
constexpr OptionSynonym kMinCompactionLag[] = {{"log.cleaner.min.compaction.lag.ms"}};
constexpr OptionSynonym kMinInsync[] = {{"min.insync.replicas"}};
constexpr OptionSynonym kMaxDecompressedBytes[] = {{"max.decompressed.message.bytes"}};
constexpr OptionSynonym kRemoteCopyLagBytes[] = {{"log.remote.copy.lag.bytes"}};
constexpr OptionSynonym kRemoteCopyLagMs[] = {{"log.remote.copy.lag.ms"}};
constexpr OptionSynonym kPreallocate[] = {{"log.preallocate"}};
constexpr OptionSynonym kRetentionBytes[] = {{"log.retention.bytes"}};
constexpr OptionSynonym kRetentionMs[] = {
    {"log.retention.ms"}, {"log.retention.minutes", kMinuteMs}, {"log.retention.hours", kHourMs}};
constexpr OptionSynonym kSegmentBytes[] = {{"log.segment.bytes"}};
constexpr OptionSynonym kSegmentIndexBytes[] = {{"log.index.size.max.bytes"}};
constexpr OptionSynonym kSegmentJitter[] = {{"log.roll.jitter.ms"}, {"log.roll.jitter.hours", kHourMs}};
constexpr OptionSynonym kSegmentMs[] = {{"log.roll.ms"}, {"log.roll.hours", kHourMs}};
constexpr OptionSynonym kUnclean[] = {{"unclean.leader.election.enable"}};
constexpr OptionSynonym kValidation[] = {{"log.validation"}};

/// Kafka's gzip levels are -1 (the library's default) and 1 to 9; 0 is not allowed.
std::string check_gzip_level(std::string_view value) {
  return value == "0" ? "must be -1 or 1 to 9" : "";
}

/// "*" or "partition:broker" pairs. Like Kafka, skips empty items, which tools leave behind.
std::string check_throttled_replicas(std::string_view value) {
  if (value == "*") return "";
  for (const std::string& item : parse_config_list(value)) {
    if (item.empty()) continue;
    const size_t colon = item.find(':');
    if (colon == std::string::npos || !parse_config_int(item.substr(0, colon)).ok() ||
        !parse_config_int(item.substr(colon + 1)).ok()) {
      return "must be * or a list of partition:broker";
    }
  }
  return "";
}

constexpr std::string_view kTopicNameStrategy = "io.confluent.kafka.serializers.subject.TopicNameStrategy";

std::string check_subject_strategy(std::string_view value) {
  const std::string_view name = value.substr(value.rfind('.') + 1);
  if (name == "TopicNameStrategy" || name == "RecordNameStrategy" || name == "TopicRecordNameStrategy")
    return "";
  return "must be TopicNameStrategy, RecordNameStrategy or TopicRecordNameStrategy";
}

constexpr OptionDef kTopicOptions[] = {
    {.name = "backup.enable",
     .type = ConfigType::boolean,
     .default_value = "true",
     .doc = "Whether restore points include the topic's records. Otherwise it is restored empty.",
     .millrace_only = true},
    {.name = "cleanup.policy",
     .type = ConfigType::list,
     .default_value = "delete",
     .doc = "How old records are removed: delete drops segments by age and size, compact keeps the newest "
            "record of each key. Both may be given; an empty list keeps everything for ever.",
     .allowed = "compact,delete",
     .synonyms = kCleanupPolicy},
    {.name = "compression.gzip.level",
     .type = ConfigType::int32,
     .default_value = "-1",
     .doc = "Level used when the broker itself compresses with gzip: 1 (fast) to 9 (small), -1 for the "
            "library's choice.",
     .min = -1,
     .max = 9,
     .check = check_gzip_level,
     .synonyms = kGzipLevel},
    {.name = "compression.lz4.level",
     .type = ConfigType::int32,
     .default_value = "9",
     .doc = "Level used when the broker itself compresses with lz4.",
     .min = 1,
     .max = 17,
     .synonyms = kLz4Level},
    {.name = "compression.type",
     .type = ConfigType::string,
     .default_value = "producer",
     .doc = "Codec in which batches are stored. producer keeps each batch as it was sent; any other value "
            "makes the broker recompress batches that came in another codec.",
     .allowed = "uncompressed,zstd,lz4,snappy,gzip,producer",
     .synonyms = kCompressionType},
    {.name = "compression.zstd.level",
     .type = ConfigType::int32,
     .default_value = "3",
     .doc = "Level used when the broker itself compresses with zstd.",
     .min = -131072,
     .max = 22,
     .synonyms = kZstdLevel},
    {.name = "confluent.key.schema.validation",
     .type = ConfigType::string,
     .default_value = "false",
     .doc = "true refuses a record whose key does not name a schema that is registered under its subject. "
            "strict also refuses a key that is not valid for that schema.",
     .allowed = "false,true,strict",
     .millrace_only = true},
    {.name = "confluent.key.subject.name.strategy",
     .type = ConfigType::string,
     .default_value = kTopicNameStrategy,
     .doc = "How schema validation derives the subject of a key: TopicNameStrategy, RecordNameStrategy or "
            "TopicRecordNameStrategy, with or without the Java package.",
     .check = check_subject_strategy,
     .millrace_only = true},
    {.name = "confluent.schema.validation.context.name",
     .type = ConfigType::string,
     .default_value = "default",
     .doc = "The context of the schema registry in which schema validation looks up ids and subjects.",
     .millrace_only = true},
    {.name = "confluent.value.schema.validation",
     .type = ConfigType::string,
     .default_value = "false",
     .doc = "true refuses a record whose value does not name a schema that is registered under its subject. "
            "strict also refuses a value that is not valid for that schema.",
     .allowed = "false,true,strict",
     .millrace_only = true},
    {.name = "confluent.value.subject.name.strategy",
     .type = ConfigType::string,
     .default_value = kTopicNameStrategy,
     .doc = "How schema validation derives the subject of a value: TopicNameStrategy, RecordNameStrategy or "
            "TopicRecordNameStrategy, with or without the Java package.",
     .check = check_subject_strategy,
     .millrace_only = true},
    {.name = "delete.retention.ms",
     .type = ConfigType::int64,
     .default_value = "86400000",
     .doc = "How long a compacted topic keeps tombstones, so that a reader that started before them still "
            "sees them.",
     .min = 0,
     .synonyms = kDeleteRetention},
    {.name = "durability",
     .type = ConfigType::string,
     .default_value = "fsync",
     .doc = "fsync: a record counts as committed only when every in-sync replica has it on stable storage. "
            "replicated: it counts as committed when every in-sync replica has written it; disks are synced "
            "in the background.",
     .allowed = "fsync,replicated",
     .synonyms = kDurability,
     .millrace_only = true},
    {.name = "errors.deadletterqueue.group.enable",
     .type = ConfigType::boolean,
     .default_value = "false",
     .doc = "Whether share groups may use this topic as their dead letter topic (KIP-1191).",
     .millrace_only = true},  // Kafka has it since 4.4, so tools must not copy it to older clusters
    {.name = "file.delete.delay.ms",
     .type = ConfigType::int64,
     .default_value = "60000",
     .doc = "Time between marking a file as deleted and removing it from the disk.",
     .min = 0,
     .synonyms = kFileDeleteDelay},
    {.name = "flush.messages",
     .type = ConfigType::int64,
     .default_value = kInt64Max,
     .doc = "When this many records are unsynced, the produce response waits until they are synced, "
            "regardless of acks and durability.",
     .min = 1,
     .synonyms = kFlushMessages},
    {.name = "flush.ms",
     .type = ConfigType::int64,
     .default_value = kInt64Max,
     .doc =
         "Unsynced records are synced when they are this old. With durability=fsync they are synced within "
         "10 ms in any case; with durability=replicated, once a minute unless this key sets a shorter time.",
     .min = 0,
     .synonyms = kFlushMs},
    {.name = "follower.replication.throttled.replicas",
     .type = ConfigType::list,
     .default_value = "",
     .doc = "Replicas whose incoming replication is throttled: partition:broker pairs, or * for all.",
     .check = check_throttled_replicas},
    {.name = "index.interval.bytes",
     .type = ConfigType::int32,
     .default_value = "4096",
     .doc = "Bytes of records between two entries of the sparse offset index.",
     .min = 0,
     .synonyms = kIndexInterval},
    {.name = "leader.replication.throttled.replicas",
     .type = ConfigType::list,
     .default_value = "",
     .doc = "Replicas whose outgoing replication is throttled: partition:broker pairs, or * for all.",
     .check = check_throttled_replicas},
    {.name = "local.retention.bytes",
     .type = ConfigType::int64,
     .default_value = "-2",
     .doc = "With tiered storage, bytes of a partition kept on local disks; -2 means retention.bytes.",
     .min = -2,
     .synonyms = kLocalRetentionBytes},
    {.name = "local.retention.ms",
     .type = ConfigType::int64,
     .default_value = "-2",
     .doc = "With tiered storage, age up to which records stay on local disks; -2 means retention.ms.",
     .min = -2,
     .synonyms = kLocalRetentionMs},
    {.name = "max.compaction.lag.ms",
     .type = ConfigType::int64,
     .default_value = kInt64Max,
     .doc = "Longest time until a record of a compacted topic becomes eligible for compaction.",
     .min = 1,
     .synonyms = kMaxCompactionLag},
    {.name = "max.decompressed.message.bytes",
     .type = ConfigType::int32,
     .default_value = "2147483639",
     .doc = "Has no effect: Millrace limits the decompressed size of a whole batch, and not that of each "
            "record.",
     .min = 1,
     .max = 2147483639,
     .synonyms = kMaxDecompressedBytes,
     .used = false},
    {.name = "max.message.bytes",
     .type = ConfigType::int32,
     .default_value = "1048588",
     .doc = "Largest record batch accepted, as it is stored (after compression).",
     .min = 0,
     .synonyms = kMaxMessageBytes},
    {.name = "message.deliver.at.enable",
     .type = ConfigType::boolean,
     .default_value = "true",
     .doc = "Whether share groups get a record with the header deliver-at only at that time. With false, the "
            "header "
            "is neither checked nor used.",
     .millrace_only = true},
    {.name = "message.timestamp.after.max.ms",
     .type = ConfigType::int64,
     .default_value = "3600000",
     .doc = "How far a producer's timestamp may be ahead of the broker's clock; batches with later "
            "timestamps are refused. Ignored with LogAppendTime.",
     .min = 0,
     .synonyms = kTimestampAfter},
    {.name = "message.timestamp.before.max.ms",
     .type = ConfigType::int64,
     .default_value = kInt64Max,
     .doc = "How far a producer's timestamp may be behind the broker's clock; batches with earlier "
            "timestamps are refused. Ignored with LogAppendTime.",
     .min = 0,
     .synonyms = kTimestampBefore},
    {.name = "message.timestamp.type",
     .type = ConfigType::string,
     .default_value = "CreateTime",
     .doc = "Which clock sets a record's timestamp: the producer's (CreateTime) or the broker's at append "
            "(LogAppendTime).",
     .allowed = "CreateTime,LogAppendTime",
     .synonyms = kTimestampType},
    {.name = "min.cleanable.dirty.ratio",
     .type = ConfigType::float64,
     .default_value = "0.5",
     .doc = "Share of a compacted log that must be uncompacted before compaction runs.",
     .min = 0,
     .max = 1,
     .synonyms = kDirtyRatio},
    {.name = "min.compaction.lag.ms",
     .type = ConfigType::int64,
     .default_value = "0",
     .doc = "A record of a compacted topic is not compacted before it has this age.",
     .min = 0,
     .synonyms = kMinCompactionLag},
    {.name = "min.insync.replicas",
     .type = ConfigType::int32,
     .default_value = "0",
     .doc = "Minimum number of in-sync replicas for acks=all, limited to the replication factor. 0: half of "
            "the replicas, rounded up (1, 1, 2, 2, 3 for one to five).",
     .min = 0,
     .synonyms = kMinInsync},
    {.name = "preallocate",
     .type = ConfigType::boolean,
     .default_value = "false",
     .doc = "Whether disk blocks of a new segment are reserved when it is opened.",
     .synonyms = kPreallocate},
    {.name = "remote.copy.lag.bytes",
     .type = ConfigType::int64,
     .default_value = "-1",
     .doc = "Has no effect: Millrace does not delay uploads to the object store.",
     .min = -1,
     .synonyms = kRemoteCopyLagBytes,
     .used = false},
    {.name = "remote.copy.lag.ms",
     .type = ConfigType::int64,
     .default_value = "0",
     .doc = "Has no effect: Millrace does not delay uploads to the object store.",
     .min = -1,
     .synonyms = kRemoteCopyLagMs,
     .used = false},
    {.name = "remote.log.copy.disable",
     .type = ConfigType::boolean,
     .default_value = "false",
     .doc = "With tiered storage, stops further uploads. The uploaded records stay readable."},
    {.name = "remote.log.delete.on.disable",
     .type = ConfigType::boolean,
     .default_value = "false",
     .doc =
         "Must be true to switch off remote.storage.enable, which deletes the records in the object store."},
    {.name = "remote.storage.enable",
     .type = ConfigType::boolean,
     .default_value = "false",
     .doc = "Whether the topic uses tiered storage: its records are uploaded to the object store, and "
            "local.retention.ms and local.retention.bytes decide how many stay on the brokers."},
    {.name = "retention.bytes",
     .type = ConfigType::int64,
     .default_value = "-1",
     .doc = "Size of one partition above which its oldest segments are dropped; -1 for no limit.",
     .min = -1,
     .synonyms = kRetentionBytes},
    {.name = "retention.ms",
     .type = ConfigType::int64,
     .default_value = "604800000",
     .doc = "Age of a segment's newest record after which the segment is dropped; -1 for no limit.",
     .min = -1,
     .synonyms = kRetentionMs},
    {.name = "segment.bytes",
     .type = ConfigType::int32,
     .default_value = "1073741824",
     .doc = "Size at which a segment file is closed and a new one is started.",
     .min = 1 << 20,
     .synonyms = kSegmentBytes},
    {.name = "segment.index.bytes",
     .type = ConfigType::int32,
     .default_value = "10485760",
     .doc = "Size of an index at which its segment is closed.",
     .min = 4,
     .synonyms = kSegmentIndexBytes},
    {.name = "segment.jitter.ms",
     .type = ConfigType::int64,
     .default_value = "0",
     .doc =
         "Largest random amount by which segment.ms is shortened, so that many segments do not roll at once.",
     .min = 0,
     .synonyms = kSegmentJitter},
    {.name = "segment.ms",
     .type = ConfigType::int64,
     .default_value = "604800000",
     .doc = "Age of a segment at which it is closed even if it is not full.",
     .min = 1,
     .synonyms = kSegmentMs},
    {.name = "unclean.leader.election.enable",
     .type = ConfigType::boolean,
     .default_value = "false",
     .doc = "Whether a replica that is not in sync may become leader when no other is left. This can lose "
            "committed records.",
     .synonyms = kUnclean},
    {.name = "validation",
     .type = ConfigType::string,
     .default_value = "standard",
     .doc = "standard: every record is checked, also in compressed batches, and a batch that some consumer "
            "could not read is refused. checksum: only the header and the checksum of a compressed batch are "
            "checked; this costs less CPU and trusts producers to write valid records and timestamps. "
            "strict: the same as standard.",
     .allowed = "standard,checksum,strict",
     .synonyms = kValidation,
     .millrace_only = true},
};

}  // namespace

std::span<const OptionDef> topic_options() {
  static constexpr auto kOptions = with_scope(kTopicOptions, OptionScope::topic);
  return kOptions;
}

}  // namespace millrace::meta
