// The settings of the S3 sink. The sinks for the other stores share kObjectOptions.
#pragma once

#include "platform/connectors/joined_options.h"

namespace millrace::connectors::s3 {

inline constexpr service::Option kBucketOptions[] = {
    {.name = "s3.bucket.name", .required = true, .doc = "The bucket. It must exist."},
    {.name = "s3.region", .default_value = "us-west-2", .doc = "The region of the bucket."},
    {.name = "store.url",
     .address = true,
     .doc = "The address of a store other than AWS, such as `http://localhost:9000`. By default the worker's "
            "`AWS_ENDPOINT_URL`, or else AWS."},
    {.name = "s3.path.style.access.enabled",
     .type = service::OptionType::flag,
     .default_value = "true",
     .doc = "Whether the bucket is named in the path, and not in the host name."},
    {.name = "aws.access.key.id",
     .doc = "By default the worker's [credentials](../guides/connect/s3.md#credentials), but only for AWS "
            "and for the worker's own "
            "`AWS_ENDPOINT_URL`."},
    {.name = "aws.secret.access.key", .secret = true, .doc = "The secret of that key."},
    {.name = "aws.session.token", .secret = true, .doc = "For temporary credentials."},
    {.name = "s3.credentials.provider.class",
     .doc = "`AwsAssumeRoleCredentialsProvider`, or one of AWS's classes that limits where the worker's "
            "credentials are searched, such as `InstanceProfileCredentialsProvider`."},
    {.name = "s3.credentials.provider.sts.role.arn",
     .doc = "The role for `AwsAssumeRoleCredentialsProvider`."},
    {.name = "s3.credentials.provider.sts.role.session.name",
     .default_value = "millrace",
     .doc = "The name of its session."},
    {.name = "s3.credentials.provider.sts.role.external.id",
     .doc = "The external id, if the role requires one."},
    {.name = "s3.credentials.provider.sts.region",
     .doc = "Where the role is assumed. By default `s3.region`."},
    {.name = "s3.proxy.url", .doc = "An HTTP proxy for all requests: `http://HOST:PORT`."},
    {.name = "s3.proxy.user", .doc = "For a basic login at that proxy."},
    {.name = "s3.proxy.password", .secret = true, .doc = "The password of that user."},
    {.name = "format.class",
     .required = true,
     .doc = "`io.confluent.connect.s3.format.json.JsonFormat`, `…avro.AvroFormat`, `…parquet.ParquetFormat` "
            "or `…bytearray.ByteArrayFormat`. The last part is enough, also without `Format`."},
    {.name = "s3.compression.type",
     .type = service::OptionType::choice,
     .default_value = "none",
     .allowed = "none,gzip",
     .doc = "For JSON and bytes. `gzip` adds `.gz` to the names."},
    {.name = "s3.compression.level",
     .type = service::OptionType::number,
     .default_value = "-1",
     .min = -1,
     .max = 9,
     .doc = "The compression level of gzip and deflate: from 1, the fastest, to 9. -1 means 6."},
    {.name = "s3.part.size",
     .type = service::OptionType::number,
     .default_value = "26214400",
     .min = 5'242'880,
     .doc =
         "An object that grows beyond this many bytes is uploaded in parts. No memory is reserved for it."},
    {.name = "s3.object.tagging",
     .type = service::OptionType::flag,
     .default_value = "false",
     .doc = "Whether objects get the tags `startOffset`, `endOffset` and `recordCount`."},
    {.name = "s3.object.behavior.on.tagging.error",
     .type = service::OptionType::choice,
     .default_value = "ignore",
     .allowed = "ignore,fail",
     .doc = "`ignore` logs a warning."},
    {.name = "s3.acl.canned", .doc = "The ACL of the objects, such as `bucket-owner-full-control`."},
    {.name = "s3.ssea.name", .doc = "Encryption by the store: `AES256` or `aws:kms`."},
    {.name = "s3.sse.kms.key.id", .doc = "The key for `aws:kms`."},
    {.name = "s3.sse.customer.key",
     .secret = true,
     .doc = "A key of your own for the store's encryption: 32 bytes in base64."},
    {.name = "s3.part.retries",
     .type = service::OptionType::number,
     .default_value = "3",
     .max = 1000,
     .doc = "How many times a request is retried immediately. After that the task waits, and reads its "
            "records again."},
    {.name = "s3.retry.backoff.ms",
     .type = service::OptionType::number,
     .default_value = "200",
     .doc = "The pause before the first retry. It doubles, up to 10 s."},
    {.name = "s3.ssl.keystore.password", .secret = true, .doc = "The password of the key store."},
    {.name = "s3.ssl.keystore.key", .secret = true, .doc = "The private key, as PEM text."},
    {.name = "s3.ssl.key.password", .secret = true, .doc = "The password of the private key."},
    {.name = "s3.ssl.truststore.password", .secret = true, .doc = "The password of the trust store."},
    {.name = "s3.ssl.*",
     .doc = "TLS, with the keys of a Kafka client, such as `s3.ssl.truststore.location`. Files are PEM, "
            "PKCS12 or JKS. By default the system's certificates are trusted."},
};

inline constexpr service::Option kObjectOptions[] = {
    {.name = "avro.codec",
     .type = service::OptionType::choice,
     .default_value = "null",
     .allowed = "null,deflate,snappy,zstandard",
     .doc = "The compression of Avro's blocks."},
    {.name = "connect.meta.data",
     .type = service::OptionType::flag,
     .default_value = "true",
     .doc = "Whether Avro schemas have Connect's names, versions and parameters."},
    {.name = "enhanced.avro.schema.support",
     .type = service::OptionType::flag,
     .default_value = "false",
     .doc = "Whether enums stay enums in Avro. In Parquet they are text."},
    {.name = "parquet.codec",
     .type = service::OptionType::choice,
     .default_value = "snappy",
     .allowed = "none,uncompressed,snappy,gzip,zstd,lz4",
     .doc = "The compression of Parquet's pages. `lz4` is LZ4_RAW."},
    {.name = "parquet.row.group.bytes",
     .type = service::OptionType::number,
     .default_value = "33554432",
     .min = 1024,
     .doc = "A row group ends when it takes this much memory."},
    {.name = "json.decimal.format",
     .type = service::OptionType::choice,
     .default_value = "BASE64",
     .allowed = "BASE64,NUMERIC",
     .doc = "How JSON has decimals: as the bytes of their unscaled value, or as numbers."},
    {.name = "format.bytearray.extension",
     .default_value = ".bin",
     .doc = "The end of the names of objects with bytes."},
    {.name = "format.bytearray.separator",
     .default_value = "\\n",
     .doc = "Follows each record in such an object. `\\n`, `\\r`, `\\t` and `\\\\` are escapes."},
    {.name = "flush.size",
     .type = service::OptionType::number,
     .min = 1,
     .required = true,
     .doc = "A partition's objects are stored when they have this many records together."},
    {.name = "rotate.interval.ms",
     .type = service::OptionType::number,
     .default_value = "-1",
     .min = -1,
     .max = 1'000'000'000'000,
     .doc = "They are also stored when a record is this much later than their first, by "
            "`timestamp.extractor`, or when no record has come for this long. -1 means never."},
    {.name = "rotate.schedule.interval.ms",
     .type = service::OptionType::number,
     .default_value = "-1",
     .min = -1,
     .max = 1'000'000'000'000,
     .doc =
         "They are also stored at each multiple of this time after midnight in `timezone`. -1 means never."},
    {.name = "topics.dir", .default_value = "topics", .doc = "The folder of all objects. It may be empty."},
    {.name = "directory.delim", .default_value = "/", .doc = "Separates the folders in a name."},
    {.name = "file.delim", .default_value = "+", .doc = "Separates topic, partition and offset in a name."},
    {.name = "filename.offset.zero.pad.width",
     .type = service::OptionType::number,
     .default_value = "10",
     .max = 40,
     .doc = "The minimum number of digits of the offset in a name."},
    {.name = "partitioner.class",
     .default_value = "DefaultPartitioner",
     .doc = "Chooses a record's folder: `io.confluent.connect.storage.partitioner.DefaultPartitioner`, "
            "`FieldPartitioner`, `TimeBasedPartitioner`, `DailyPartitioner` or `HourlyPartitioner`. The last "
            "part is enough."},
    {.name = "partition.field.name", .doc = "The fields of the FieldPartitioner, separated by commas."},
    {.name = "partition.duration.ms",
     .type = service::OptionType::number,
     .default_value = "-1",
     .min = -1,
     .max = 1'000'000'000'000,
     .doc = "The TimeBasedPartitioner rounds local times down to a multiple of this."},
    {.name = "path.format",
     .doc = "Its folders, as a pattern of Joda-Time: `'year'=YYYY/'month'=MM/'day'=dd`."},
    {.name = "timezone",
     .default_value = "UTC",
     .doc = "For folders and for the schedule, such as `Europe/London`."},
    {.name = "locale",
     .doc = "Names of months and days are English, so a pattern that has them is refused with another "
            "language."},
    {.name = "timestamp.extractor",
     .default_value = "Wallclock",
     .doc =
         "The time of a record: `Wallclock` (when it is read), `Record` (its timestamp) or `RecordField`."},
    {.name = "timestamp.field",
     .default_value = "timestamp",
     .doc = "For `RecordField`: a field with a timestamp, Unix milliseconds or ISO 8601 text. Use dots for "
            "nested fields."},
    {.name = "schema.compatibility",
     .type = service::OptionType::choice,
     .default_value = "NONE",
     .allowed = "NONE,BACKWARD,FORWARD,FULL",
     .doc = "With `NONE`, each change of the schema begins a new Avro or Parquet object. With `BACKWARD` and "
            "`FULL`, records of older versions are converted to the schema of the open object; with "
            "`FORWARD`, those of newer versions are, and lose their new fields."},
    {.name = "behavior.on.null.values",
     .type = service::OptionType::choice,
     .default_value = "fail",
     .allowed = "fail,ignore,write",
     .doc = "For tombstones. `write` stores their keys, and needs `store.kafka.keys`."},
    {.name = "tombstone.encoded.partition",
     .default_value = "tombstone",
     .doc = "The folder of those keys, below that of the topic."},
    {.name = "store.kafka.keys",
     .type = service::OptionType::flag,
     .default_value = "false",
     .doc = "Whether each object has a second one, `NAME.keys.EXTENSION`, with the keys of its records."},
    {.name = "keys.format.class", .default_value = "AvroFormat", .doc = "Its format."},
    {.name = "store.kafka.headers",
     .type = service::OptionType::flag,
     .default_value = "false",
     .doc = "The same for headers: `NAME.headers.EXTENSION`."},
    {.name = "headers.format.class", .default_value = "AvroFormat", .doc = "Its format; not bytes."},
};

inline constexpr auto kOptions = joined_options(kBucketOptions, kObjectOptions);

/// For "gcs.part.size", the row of s3.part.size with that name.
consteval service::Option renamed(std::string_view name) {
  service::Option row = *std::ranges::find_if(kBucketOptions, [&](const service::Option& option) {
    return option.name.substr(2) == name.substr(name.find('.'));
  });
  row.name = name;
  return row;
}

inline constexpr std::string_view kIgnored =
    "storage.class,schema.generator.class,schemas.cache.config,schema.cache.size,retry.backoff.ms,"
    "shutdown.timeout.ms,s3.http.send.expect.continue,s3.elastic.buffer.*,s3.wan.mode,"
    "enable.conditional.writes,max.files.scan.limit,max.write.duration.ms,"
    "max.open.files.per.partition,report.null.values.to.dlq,"
    "partitioner.max.open.files,s3.send.digest,rotate.file.on.partition.change";

}  // namespace millrace::connectors::s3
