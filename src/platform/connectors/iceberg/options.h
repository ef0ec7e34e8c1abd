// The settings of the Iceberg sink.
#pragma once

#include "platform/connectors/placeholder.h"
#include "platform/service/option.h"

namespace millrace::connectors::iceberg {

using service::OptionType;

// clang-format off
inline constexpr service::Option kOptions[] = {
  {.name = "iceberg.tables",
   .doc = "The tables, as `NAMESPACE.TABLE`, separated by commas. `${topic}` stands for the topic, with `_` for each `.` and `-`."},
  {.name = "iceberg.tables.route-field",
   .doc = "The field that chooses the tables of a record, by their `route-regex`. Without it each table gets all records."},
  {.name = "iceberg.tables.dynamic-enabled", .type = OptionType::flag, .default_value = "false",
   .doc = "Whether the route field, in lower case, is the name of the table. Replaces `iceberg.tables`."},
  {.name = "iceberg.tables.auto-create-enabled", .type = OptionType::flag, .default_value = "false",
   .doc = "Whether a missing table and its namespace are created for the first record."},
  {.name = "iceberg.tables.auto-create-props.*", .doc = "The properties of a new table, such as `history.expire.max-snapshot-age-ms`."},
  {.name = "iceberg.tables.default-partition-by",
   .doc = "For a new table: columns, `year(c)`, `month(c)`, `day(c)`, `hour(c)`, `bucket(c, N)` or `truncate(c, N)`, separated by commas."},
  {.name = "iceberg.tables.evolve-schema-enabled", .type = OptionType::flag, .default_value = "false",
   .doc = "Whether columns are added, widened and made optional. Otherwise a record is invalid if one of its fields has no column."},
  {.name = "iceberg.tables.numbers-are-milliseconds", .type = OptionType::flag, .default_value = "false",
   .doc = "Whether a number without a time type means milliseconds in a time or timestamp column. Otherwise its record is invalid."},
  {.name = "rounded.columns",
   .doc = "The columns in which a `float` may round numbers, separated by commas, or `*` for all. In other columns, a value that would lose "
          "digits makes the record invalid."},
  {.name = "iceberg.tables.schema-force-optional", .type = OptionType::flag, .default_value = "false",
   .doc = "Whether all new columns but the id columns are optional."},
  {.name = "iceberg.tables.schema-case-insensitive", .type = OptionType::flag, .default_value = "false",
   .doc = "Whether a field finds a column whose name differs in case."},
  {.name = "iceberg.tables.replace-null-with-default", .type = OptionType::flag,
   .doc = "Whether a null becomes the default of its schema. By default it does, except in a change stream."},
  {.name = "iceberg.tables.upsert-mode-enabled", .type = OptionType::flag, .default_value = "false",
   .doc = "Whether the records are a change stream: a row replaces that of the same id, a tombstone deletes it, and Debezium's events are applied."},
  {.name = "iceberg.tables.cdc-field",
   .doc = "The field with the operation, such as `__op`: `D` deletes; `I`, `C`, `R` and `U` replace; in any case. Implies the upsert mode."},
  {.name = "iceberg.tables.default-id-columns",
   .doc = "The columns that identify a row. By default the table's identifier fields, or else the fields of the record's key."},
  {.name = "iceberg.tables.key-cache-bytes", .type = OptionType::number, .default_value = "67108864", .max = INT64_MAX,
   .doc = "The memory of a task for the ids of stored rows. Ids that do not fit are read again for each commit."},
  {.name = "unavailable.value.placeholder", .default_value = kDefaultPlaceholder,
   .doc = "A change with this value in a column is refused, because it is not the whole row. Empty accepts all."},
  {.name = "iceberg.tables.default-commit-branch", .default_value = "main", .doc = "The branch. A new one begins at `main`."},
  {.name = "iceberg.table.*", .doc = "For one table: `NAME.route-regex`, `NAME.id-columns`, `NAME.partition-by` and `NAME.commit-branch`."},
  {.name = "iceberg.tables.write-props.*",
   .doc = "These replace the table's properties: `write.parquet.compression-codec`, `write.parquet.row-group-size-bytes`, "
          "`write.target-file-size-bytes` and `write.format.default`."},
  {.name = "iceberg.control.commit.interval-ms", .type = OptionType::number, .default_value = "300000",
   .doc = "How long a record waits for its commit. A task commits earlier if its memory is full or its partitions move."},
  {.name = "iceberg.tables.expire-snapshots-enabled", .type = OptionType::flag, .default_value = "true",
   .doc = "Whether snapshots expire by the table's `history.expire.*` properties, and the files that only they use are deleted."},
  {.name = "iceberg.tables.max-snapshots", .type = OptionType::number, .default_value = "2000", .min = 1,
   .doc = "Beyond this number the oldest snapshots of the branch expire early, unless `history.expire.min-snapshots-to-keep` is higher."},

  {.name = "iceberg.catalog.type", .type = OptionType::choice, .default_value = "rest", .allowed = "rest", .doc = "Only REST catalogs."},
  {.name = "iceberg.catalog.catalog-impl", .type = OptionType::choice, .default_value = "org.apache.iceberg.rest.RESTCatalog",
   .allowed = "org.apache.iceberg.rest.RESTCatalog", .doc = "Only REST catalogs."},
  {.name = "iceberg.catalog.uri", .required = true, .address = true, .doc = "The address of the catalog, without `/v1`."},
  {.name = "iceberg.catalog.warehouse", .doc = "The warehouse, if the catalog has several."},
  {.name = "iceberg.catalog.prefix", .doc = "What follows `/v1/` in paths, if the catalog does not say it."},
  {.name = "iceberg.catalog.header.*", .secret = true, .doc = "Further headers for the catalog, such as `X-Iceberg-Access-Delegation`."},
  {.name = "iceberg.catalog.rest.auth.type", .type = OptionType::choice, .allowed = "none,oauth2,sigv4",
   .doc = "By default `oauth2` if there is a token or a credential, and else `none`."},
  {.name = "iceberg.catalog.token", .secret = true, .doc = "A bearer token. It is not renewed."},
  {.name = "iceberg.catalog.credential", .secret = true, .doc = "`ID:SECRET`, for OAuth's client credentials."},
  {.name = "iceberg.catalog.oauth2-server-uri", .doc = "The token endpoint. By default the catalog's `/v1/oauth/tokens`."},
  {.name = "iceberg.catalog.scope", .default_value = "catalog", .doc = "The scope of the token."},
  {.name = "iceberg.catalog.audience", .doc = "The audience of the token."},
  {.name = "iceberg.catalog.resource", .doc = "The resource of the token."},
  {.name = "iceberg.catalog.rest.sigv4-enabled", .type = OptionType::flag, .default_value = "false", .doc = "The same as the type `sigv4`."},
  {.name = "iceberg.catalog.rest.signing-name", .default_value = "execute-api", .doc = "The service in the signature, such as `glue` or `s3tables`."},
  {.name = "iceberg.catalog.rest.signing-region", .doc = "The region in the signature. By default `client.region`."},
  {.name = "iceberg.catalog.rest.access-key-id",
   .doc = "For the signature. By default the key for S3; for Glue and S3 Tables also the worker's credentials."},
  {.name = "iceberg.catalog.rest.secret-access-key", .secret = true, .doc = "The secret of that key."},
  {.name = "iceberg.catalog.rest.session-token", .secret = true, .doc = "For temporary credentials."},
  {.name = "iceberg.catalog.client.region", .doc = "The region of the buckets. By default what the catalog says, or `us-east-1`."},
  {.name = "iceberg.catalog.client.assume-role.arn", .doc = "A role that is assumed for the store, and for the signature."},
  {.name = "iceberg.catalog.client.assume-role.session-name", .doc = "The name of its session. By default `millrace`."},
  {.name = "iceberg.catalog.client.assume-role.external-id", .doc = "The external id, if the role requires one."},
  {.name = "iceberg.catalog.client.assume-role.region", .doc = "Where the role is assumed. By default the region of the buckets."},
  {.name = "iceberg.catalog.client.factory", .type = OptionType::choice, .allowed = "org.apache.iceberg.aws.AssumeRoleAwsClientFactory",
   .doc = "Has no effect: the role is assumed if `client.assume-role.arn` is set."},
  {.name = "iceberg.catalog.rest.client.proxy.hostname", .doc = "The host of an HTTP proxy for the catalog."},
  {.name = "iceberg.catalog.rest.client.proxy.port", .type = OptionType::number, .max = 65535, .doc = "The port of that proxy."},
  {.name = "iceberg.catalog.rest.client.proxy.username", .doc = "For a basic login at that proxy."},
  {.name = "iceberg.catalog.rest.client.proxy.password", .secret = true, .doc = "The password of that user."},
  {.name = "iceberg.catalog.http-client.proxy-endpoint", .doc = "An HTTP proxy for the store: `http://HOST:PORT`."},
  {.name = "iceberg.catalog.s3.endpoint", .doc = "A store other than AWS. By default what the catalog says, or the worker's `AWS_ENDPOINT_URL`."},
  {.name = "iceberg.catalog.s3.path-style-access", .type = OptionType::flag,
   .doc = "Whether the bucket is named in the path, and not in the host name. By default it is if there is an `s3.endpoint`."},
  {.name = "iceberg.catalog.s3.access-key-id",
   .doc = "By default the credentials that the catalog gives; for AWS and the worker's own endpoint also the worker's credentials."},
  {.name = "iceberg.catalog.s3.secret-access-key", .secret = true, .doc = "The secret of that key."},
  {.name = "iceberg.catalog.s3.session-token", .secret = true, .doc = "For temporary credentials."},
  {.name = "iceberg.catalog.s3.sse.type", .type = OptionType::choice, .default_value = "none", .allowed = "none,s3,kms", .doc = "Encryption by the store."},
  {.name = "iceberg.catalog.s3.sse.key", .doc = "The id of the key for `kms`."},
  {.name = "iceberg.catalog.gcs.credentials-json", .secret = true,
   .doc = "The JSON key of a service account. By default the token that the catalog gives, or the worker's own login."},
  {.name = "iceberg.catalog.gcs.oauth2.token", .secret = true, .doc = "Instead of a key: an access token. It is not renewed."},
  {.name = "iceberg.catalog.gcs.service.host", .doc = "An address other than Google's."},
  {.name = "iceberg.catalog.adls.auth.shared-key.account.key", .secret = true,
   .doc = "The key of an Azure storage account. By default the signature that the catalog gives, or the worker's own login."},
  {.name = "iceberg.catalog.adls.auth.shared-key.account.name", .doc = "The account of that key. By default that of the table."},
  {.name = "iceberg.catalog.adls.sas-token.*", .secret = true, .doc = "A shared access signature. The key ends with the account or its host."},
  {.name = "iceberg.catalog.adls.connection-string.*", .secret = true, .doc = "The same for a connection string, or only the account's address."},
  {.name = "iceberg.catalog.ssl.keystore.password", .secret = true, .doc = "The password of the key store."},
  {.name = "iceberg.catalog.ssl.keystore.key", .secret = true, .doc = "The private key, as PEM text."},
  {.name = "iceberg.catalog.ssl.key.password", .secret = true, .doc = "The password of the private key."},
  {.name = "iceberg.catalog.ssl.truststore.password", .secret = true, .doc = "The password of the trust store."},
  {.name = "iceberg.catalog.ssl.*",
   .doc = "TLS for the catalog and the store, with the keys of a Kafka client. By default the system's certificates are trusted."},
};
// clang-format on

/// There is no control topic and no coordinator, and a file's location chooses how it is written.
inline constexpr std::string_view kIgnored =
    "iceberg.control.topic,iceberg.control.group-id*,iceberg.control.commit.timeout-ms,iceberg.control."
    "commit.threads,"
    "iceberg.control.commit.max-consecutive-failures,iceberg.coordinator.*,iceberg.kafka.*,iceberg.connect."
    "group-id,"
    "iceberg.catalog,iceberg.catalog.io-impl,iceberg.catalog.s3.staging-dir,iceberg.catalog.s3.multipart.*,"
    "iceberg.catalog.gcs.project-id,"
    "iceberg.catalog.cache-enabled,iceberg.catalog.token-refresh-enabled,iceberg.catalog.token-exchange-"
    "enabled";

}  // namespace millrace::connectors::iceberg
