#include "platform/connectors/azure/azure.h"

#include "platform/connect/api/proxy.h"
#include "platform/connectors/azure/blobs.h"
#include "platform/connectors/s3/options.h"
#include "platform/connectors/s3/sink_config.h"

namespace millrace::connectors::azure {
namespace {

/// `older_name` is the key of Confluent's sink.
consteval service::Option also_named(std::string_view name, std::string_view older_name) {
  service::Option row = s3::renamed(name);
  row.older_name = older_name;
  return row;
}

// clang-format off
constexpr service::Option kOwnOptions[] = {
  {.name = "azblob.container.name", .required = true, .doc = "The container. It must exist."},
  {.name = "azblob.account.name", .doc = "The storage account. By default that of the connection string, or the worker's `AZURE_STORAGE_ACCOUNT`."},
  {.name = "azblob.account.key", .secret = true,
   .doc = "The account's shared key. Without this or one of the next three, the worker's own [login](../guides/connect/s3.md#credentials) applies."},
  {.name = "azblob.sas.token", .secret = true, .doc = "A shared access signature."},
  {.name = "azblob.connection.string", .secret = true, .doc = "A connection string with a key or a signature."},
  {.name = "azblob.client.secret", .secret = true, .doc = "The secret of an application in Microsoft Entra ID."},
  {.name = "azblob.client.id", .doc = "The id of that application."},
  {.name = "azblob.tenant.id", .doc = "Its tenant."},
  {.name = "store.url", .address = true, .doc = "The address of the account, if it is not `https://ACCOUNT.blob.core.windows.net`."},
  s3::renamed("azblob.proxy.url"),
  s3::renamed("azblob.proxy.user"),
  s3::renamed("azblob.proxy.password"),
  *service::find_option(s3::kBucketOptions, "format.class"),
  s3::renamed("az.compression.type"),
  s3::renamed("az.compression.level"),
  also_named("az.part.size", "azblob.block.size"),
  also_named("az.part.retries", "azblob.retry.retries"),
  also_named("az.retry.backoff.ms", "azblob.retry.backoff.ms"),
};
// clang-format on
constexpr auto kOptions = joined_options(kOwnOptions, s3::kObjectOptions);

Result<s3::SinkConfig> read_config(const service::Options& options, connect::Context& context) {
  const auto setting = [&](std::string_view key) { return s3::Setting{key, options.text(key)}; };
  Address address{.container = setting("azblob.container.name"),
                  .account = setting("azblob.account.name"),
                  .url = setting("store.url"),
                  .key = setting("azblob.account.key"),
                  .signature = setting("azblob.sas.token"),
                  .connection_string = setting("azblob.connection.string"),
                  .application = {setting("azblob.tenant.id"), setting("azblob.client.id"),
                                  setting("azblob.client.secret")},
                  .link = {.retries = options.number("az.part.retries"),
                           .backoff_ms = options.number("az.retry.backoff.ms")}};
  TRY_ASSIGN(address.link.http.proxy, connect::proxy_of(options, {"azblob.proxy.url", "", "azblob.proxy.user",
                                                                  "azblob.proxy.password"}));
  TRY_ASSIGN(s3::SinkConfig config, s3::SinkConfig::of(options, "az."));
  TRY_ASSIGN(config.store, open_container(address, context));
  return config;
}

}  // namespace
}  // namespace millrace::connectors::azure

millrace::connect::ConnectorPlugin millrace::connectors::azure_blob_sink() {
  return s3::sink_plugin(
      {.class_name = "io.confluent.connect.azure.blob.AzureBlobStorageSinkConnector",
       .summary =
           "Writes records exactly once into blobs of Azure Blob Storage, as JSON, Avro, Parquet or bytes.",
       .options = azure::kOptions,
       .ignored =
           "storage.class,schema.generator.class,schemas.cache.config,schema.cache.size,retry.backoff.ms,"
           "shutdown.timeout.ms,azblob.retry.type,azblob.retry.max.backoff.ms,azblob.connection.timeout.ms",
       .guarantee = "exactly once",
       .tried = "tried against an emulator, Azurite 3.38.0",
       .example = "topics=orders\nazblob.account.name=myaccount\nazblob.container.name=lake\n"
                  "format.class=json\nflush.size=10000\nrotate.interval.ms=10000\n"},
      azure::read_config);
}
