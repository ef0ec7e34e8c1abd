#include "platform/connectors/gcs/gcs.h"

#include "io/text_file.h"
#include "platform/connect/api/proxy.h"
#include "platform/connectors/gcs/objects.h"
#include "platform/connectors/s3/bucket.h"
#include "platform/connectors/s3/options.h"
#include "platform/connectors/s3/sink_config.h"

namespace millrace::connectors::gcs {
namespace {

constexpr service::Option kOwnOptions[] = {
    {.name = "gcs.bucket.name", .required = true, .doc = "The bucket. It must exist."},
    {.name = "gcs.credentials.path",
     .doc = "The file with the JSON key of a service account. By default the worker's own "
            "[login](../guides/connect/s3.md#credentials) applies."},
    {.name = "gcs.credentials.json", .secret = true, .doc = "Instead of a file: that key itself."},
    {.name = "gcs.hmac.access.id", .doc = "Instead of a JSON key: the access id of an HMAC key."},
    {.name = "gcs.hmac.secret", .secret = true, .doc = "The secret of that key."},
    s3::renamed("gcs.proxy.url"),
    s3::renamed("gcs.proxy.user"),
    s3::renamed("gcs.proxy.password"),
    {.name = "store.url",
     .address = true,
     .doc = "By default the worker's `STORAGE_EMULATOR_HOST`, or else Google's address."},
    *service::find_option(s3::kBucketOptions, "format.class"),
    s3::renamed("gcs.compression.type"),
    s3::renamed("gcs.compression.level"),
    s3::renamed("gcs.part.size"),
    s3::renamed("gcs.part.retries"),
    s3::renamed("gcs.retry.backoff.ms"),
};
constexpr auto kOptions = joined_options(kOwnOptions, s3::kObjectOptions);

/// Its value is empty if the settings have no JSON key.
Result<s3::Setting> credentials_of(const service::Options& options, const connect::Context& context) {
  const std::string json = options.text("gcs.credentials.json");
  TRY_ASSIGN(const std::string path, connect::path_setting(options, "gcs.credentials.path", context));
  if (int{!options.text("gcs.hmac.access.id").empty()} + int{!json.empty()} + int{!path.empty()} > 1)
    return connect::wrong_setting("gcs.credentials.path",
                                  "set at most one of this key, gcs.credentials.json and gcs.hmac.access.id");
  if (path.empty()) return s3::Setting{"gcs.credentials.json", json};
  // The reader's message has the path, which could be the key itself by mistake.
  Result<std::string> content = io::read_text_file(path);
  if (!content || content->empty())
    return connect::wrong_setting("gcs.credentials.path", "the file cannot be read");
  return s3::Setting{"gcs.credentials.path", std::move(*content)};
}

Result<std::unique_ptr<s3::CloudStore>> open_store(const service::Options& options,
                                                   connect::Context& context) {
  const auto setting = [&](std::string_view key) { return s3::Setting{key, options.text(key)}; };
  Address address{.bucket = setting("gcs.bucket.name"),
                  .url = setting("store.url"),
                  .link = {.retries = options.number("gcs.part.retries"),
                           .backoff_ms = options.number("gcs.retry.backoff.ms")}};
  TRY_ASSIGN(address.credentials, credentials_of(options, context));
  TRY_ASSIGN(address.link.http.proxy,
             connect::proxy_of(options, {"gcs.proxy.url", "", "gcs.proxy.user", "gcs.proxy.password"}));
  if (options.text("gcs.hmac.access.id").empty()) return open_bucket(address, context);

  // Only the XML API accepts an HMAC key.
  if (address.url.value.empty()) address.url.value = kGoogleStorageUrl;
  TRY_ASSIGN(s3::BucketConfig bucket, s3::BucketConfig::at({address.url,
                                                            {"store.url", "auto"},
                                                            address.bucket,
                                                            setting("gcs.hmac.access.id"),
                                                            setting("gcs.hmac.secret"),
                                                            "",
                                                            true,
                                                            address.link.http.proxy}));
  bucket.link = address.link;
  return {std::make_unique<s3::Bucket>(std::move(bucket), context)};
}

Result<s3::SinkConfig> read_config(const service::Options& options, connect::Context& context) {
  TRY_ASSIGN(s3::SinkConfig config, s3::SinkConfig::of(options, "gcs."));
  TRY_ASSIGN(config.store, open_store(options, context));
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
           "shutdown.timeout.ms",
       .guarantee = "exactly once",
       .tried =
           "tried against an emulator, fake-gcs-server 1.56.1, and with an HMAC key against MinIO 2025-01-20",
       .example = "topics=orders\ngcs.bucket.name=lake\n"
                  "format.class=json\nflush.size=10000\nrotate.interval.ms=10000\n"},
      gcs::read_config);
}
