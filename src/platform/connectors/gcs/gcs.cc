#include "platform/connectors/gcs/gcs.h"

#include "io/text_file.h"
#include "platform/connect/api/proxy.h"
#include "platform/connectors/s3/bucket.h"
#include "platform/connectors/s3/options.h"
#include "platform/connectors/s3/sink_config.h"

namespace millrace::connectors::gcs {
namespace {

constexpr service::Option kOwnOptions[] = {
    {.name = "gcs.bucket.name", .required = true, .doc = "The bucket. It must exist."},
    {.name = "gcs.credentials.path", .doc = "The file with the JSON key of a service account."},
    {.name = "gcs.credentials.json", .secret = true, .doc = "Instead of a file: that key itself."},
    {.name = "gcs.hmac.access.id", .doc = "Instead of a JSON key: the access id of an HMAC key."},
    {.name = "gcs.hmac.secret", .secret = true, .doc = "The secret of that key."},
    s3::renamed("gcs.proxy.url"),
    s3::renamed("gcs.proxy.user"),
    s3::renamed("gcs.proxy.password"),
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

/// Nothing if the settings have an HMAC key.
Result<std::optional<OAuthGrant>> grant_of(const service::Options& options, const connect::Context& context) {
  std::string json = options.text("gcs.credentials.json");
  TRY_ASSIGN(const std::string path, connect::path_setting(options, "gcs.credentials.path", context));
  const bool has_hmac = !options.text("gcs.hmac.access.id").empty();
  if (int{has_hmac} + int{!json.empty()} + int{!path.empty()} != 1)
    return connect::wrong_setting("gcs.credentials.path",
                                  "set exactly one of this key, gcs.credentials.json and gcs.hmac.access.id");
  if (has_hmac) return std::optional<OAuthGrant>();
  if (!path.empty()) {
    // The reader's message has the path, which could be the key itself by mistake.
    Result<std::string> content = io::read_text_file(path);
    if (!content) return connect::wrong_setting("gcs.credentials.path", "the file cannot be read");
    json = std::move(*content);
  }
  Result<OAuthGrant> grant =
      OAuthGrant::service_account(json, "https://www.googleapis.com/auth/devstorage.read_write");
  if (!grant)
    return connect::wrong_setting(path.empty() ? "gcs.credentials.json" : "gcs.credentials.path",
                                  grant.error().message);
  return std::optional(std::move(*grant));
}

Result<s3::SinkConfig> read_config(const service::Options& options, connect::Context& context) {
  TRY_ASSIGN(const std::optional<OAuthGrant> grant, grant_of(options, context));
  TRY_ASSIGN(const http::Proxy proxy,
             connect::proxy_of(options, {"gcs.proxy.url", "", "gcs.proxy.user", "gcs.proxy.password"}));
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
                                                            true,
                                                            proxy,
                                                            {},
                                                            grant}));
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
           "shutdown.timeout.ms",
       .guarantee = "exactly once",
       .tried = "not tried against the real service; only against MinIO 2025-01-20",
       .example = "topics=orders\ngcs.bucket.name=lake\ngcs.hmac.access.id=KEY\ngcs.hmac.secret=SECRET\n"
                  "format.class=json\nflush.size=10000\nrotate.interval.ms=10000\n"},
      gcs::read_config);
}
