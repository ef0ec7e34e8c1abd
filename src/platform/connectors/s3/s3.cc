#include "platform/connectors/s3/s3.h"

#include "platform/connectors/s3/bucket.h"
#include "platform/connectors/s3/options.h"
#include "platform/connectors/s3/sink_config.h"

namespace millrace::connectors::s3 {
namespace {

Result<SinkConfig> read_config(const service::Options& options, connect::Context& context) {
  TRY_ASSIGN(SinkConfig config, SinkConfig::of(options, "s3."));
  TRY_ASSIGN(BucketConfig bucket, BucketConfig::of(options, context));
  config.store = std::make_unique<Bucket>(std::move(bucket), context);
  config.tags = options.flag("s3.object.tagging");
  config.tags_must_work = options.text("s3.object.behavior.on.tagging.error") == "fail";
  return config;
}

}  // namespace
}  // namespace millrace::connectors::s3

millrace::connect::ConnectorPlugin millrace::connectors::s3_sink() {
  return s3::sink_plugin(
      {.class_name = "io.confluent.connect.s3.S3SinkConnector",
       .other_names = {"S3Connector"},
       .summary =
           "Writes records exactly once into objects of an S3 bucket, as JSON, Avro, Parquet or bytes.",
       .options = s3::kOptions,
       .ignored = s3::kIgnored,
       .guarantee = "exactly once",
       .tried = "tried against MinIO 2025-01-20, SeaweedFS 4.18 and Garage 2.2.0; not against AWS",
       .example =
           "topics=orders\nstore.url=http://localhost:9000\ns3.bucket.name=lake\naws.access.key.id=KEY\n"
           "aws.secret.access.key=SECRET\nformat.class=json\nflush.size=10000\nrotate.interval.ms=10000\n"},
      s3::read_config);
}
