#include "platform/connectors/gcs/gcs.h"

#include "platform/connectors/s3/bucket.h"
#include "platform/connectors/s3/options.h"
#include "platform/connectors/s3/sink_config.h"

namespace millrace::connectors::gcs {
namespace {

constexpr service::Option kOwnOptions[] = {
    {.name = "gcs.bucket.name", .required = true, .doc = "The bucket. It must exist."},
    {.name = "gcs.hmac.access.id", .doc = "The access id of a service account's HMAC key. Required."},
    {.name = "gcs.hmac.secret", .secret = true, .doc = "The secret of that key."},
    {.name = "gcs.credentials.path", .doc = "Refused, because the S3 interface needs an HMAC key."},
    {.name = "gcs.credentials.json", .secret = true, .doc = "Refused for the same reason."},
    {.name = "store.url",
     .default_value = "https://storage.googleapis.com",
     .address = true,
     .doc = "The address of the XML API."},
    *service::find_option(s3::kBucketOptions, "format.class"),
    s3::renamed("gcs.compression.type"),
    s3::renamed("gcs.compression.level"),
    s3::renamed("gcs.part.size"),
    s3::renamed("gcs.part.retries"),
    s3::renamed("gcs.retry.backoff.ms"),
};
constexpr auto kOptions = joined_options(kOwnOptions, s3::kObjectOptions);

Result<s3::SinkConfig> read_config(const service::Options& options, connect::Context& context) {
  constexpr std::string_view kAdvice =
      "the sink needs an HMAC key, and takes no key file. Run `gcloud storage hmac create SERVICE_ACCOUNT`, "
      "and set "
      "gcs.hmac.access.id and gcs.hmac.secret";
  for (const char* key : {"gcs.credentials.path", "gcs.credentials.json"}) {
    if (!options.text(key).empty()) return connect::wrong_setting(key, kAdvice);
  }
  for (const char* key : {"gcs.hmac.access.id", "gcs.hmac.secret"}) {
    if (options.text(key).empty()) return connect::wrong_setting(key, kAdvice);
  }
  // An empty one would mean AWS.
  if (options.text("store.url").empty())
    return connect::wrong_setting("store.url", "leave the key out, or give it a value");
  const auto setting = [&](std::string_view key) { return s3::Address::Setting{key, options.text(key)}; };
  TRY_ASSIGN(s3::BucketConfig bucket, s3::BucketConfig::at({setting("store.url"),
                                                            {"store.url", "auto"},
                                                            setting("gcs.bucket.name"),
                                                            setting("gcs.hmac.access.id"),
                                                            setting("gcs.hmac.secret"),
                                                            "",
                                                            true}));
  bucket.retries = options.number("gcs.part.retries");
  bucket.backoff_ms = options.number("gcs.retry.backoff.ms");
  TRY_ASSIGN(s3::SinkConfig config, s3::SinkConfig::of(options, "gcs."));
  config.store = std::make_unique<s3::Bucket>(std::move(bucket), context);
  return config;
}

}  // namespace
}  // namespace millrace::connectors::gcs

millrace::connect::ConnectorPlugin millrace::connectors::gcs_sink() {
  return s3::sink_plugin(
      {.class_name = "io.confluent.connect.gcs.GcsSinkConnector",
       .summary = "Writes records exactly once into objects of Google Cloud Storage, as JSON, Avro, Parquet "
                  "or bytes.",
       .options = gcs::kOptions,
       .ignored =
           "storage.class,schema.generator.class,schemas.cache.config,schema.cache.size,retry.backoff.ms,"
           "shutdown.timeout.ms,confluent.license,confluent.topic*",
       .guarantee = "exactly once",
       .tried = "not tried against the real service; only against MinIO 2025-01-20",
       .example = "topics=orders\ngcs.bucket.name=lake\ngcs.hmac.access.id=KEY\ngcs.hmac.secret=SECRET\n"
                  "format.class=json\nflush.size=10000\nrotate.interval.ms=10000\n"},
      gcs::read_config);
}
