// The settings of the BigQuery sink: those of WePay's connector, which Confluent and Aiven continue.
#pragma once

#include "platform/service/option.h"

namespace millrace::connectors::bigquery {

inline constexpr service::Option kOptions[] = {
    {.name = "project", .required = true, .doc = "The id of the project."},
    {.name = "defaultDataset",
     .required = true,
     .doc = "The dataset of the tables. It must exist. A transform can choose another one by the topic name "
            "`DATASET:TABLE`."},
    {.name = "keySource",
     .type = service::OptionType::choice,
     .default_value = "FILE",
     .allowed = "FILE,JSON,NONE",
     .doc = "Whether `keyfile` is a path or the content. `NONE` is for an emulator."},
    {.name = "keyfile", .secret = true, .doc = "The JSON key of a service account."},
    {.name = "endpoint",
     .default_value = "https://bigquery.googleapis.com",
     .address = true,
     .doc = "The address of the service, or of an emulator."},
    {.name = "topic2TableMap",
     .doc = "Tables for topics: `orders:sales,users:people`. By default a table has the name of its topic."},
    {.name = "sanitizeTopics",
     .type = service::OptionType::flag,
     .default_value = "false",
     .doc = "Whether `_` replaces all but letters and digits in the name of a topic."},
    {.name = "sanitizeFieldNames",
     .type = service::OptionType::flag,
     .default_value = "false",
     .doc = "The same for the names of fields."},
    {.name = "autoCreateTables",
     .type = service::OptionType::flag,
     .default_value = "true",
     .doc = "Whether a missing table is created from the schema of its first record."},
    {.name = "allowNewBigQueryFields",
     .type = service::OptionType::flag,
     .default_value = "false",
     .doc = "Whether columns are added for new fields. Otherwise a new field fails the task."},
    {.name = "allowBigQueryRequiredFieldRelaxation",
     .type = service::OptionType::flag,
     .default_value = "false",
     .doc = "Whether a `REQUIRED` column becomes `NULLABLE` when its field becomes optional or is removed."},
    {.name = "allBQFieldsNullable",
     .type = service::OptionType::flag,
     .default_value = "false",
     .doc = "Whether new tables have no `REQUIRED` column."},
    {.name = "kafkaKeyFieldName", .doc = "A column for the key of the record."},
    {.name = "kafkaDataFieldName",
     .doc = "A column for a record of `topic`, `partition`, `offset` and `insertTime`, by which a query can "
            "remove duplicates."},
    {.name = "timePartitioningType",
     .type = service::OptionType::choice,
     .default_value = "DAY",
     .allowed = "HOUR,DAY,MONTH,YEAR,NONE",
     .doc = "The partitions of new tables."},
    {.name = "timestampPartitionFieldName",
     .doc = "The column by which new tables are partitioned. By default it is the time of arrival."},
    {.name = "partitionExpirationMs",
     .type = service::OptionType::number,
     .default_value = "0",
     .max = INT64_MAX,
     .doc = "How long new tables keep a partition. 0 means for ever."},
    {.name = "clusteringPartitionFieldNames",
     .doc = "Up to four columns by which new tables are clustered, separated by commas."},
    {.name = "bigQueryRetry",
     .type = service::OptionType::number,
     .default_value = "10",
     .doc =
         "How many times a request is retried immediately. After that the task waits, and reads its "
         "records again."},
    {.name = "bigQueryRetryWait",
     .type = service::OptionType::number,
     .default_value = "1000",
     .doc = "The milliseconds before the first retry. They double, up to 10 s."},
    {.name = "upsertEnabled",
     .type = service::OptionType::flag,
     .default_value = "false",
     .doc = "Must be false: the sink only appends."},
    {.name = "deleteEnabled",
     .type = service::OptionType::flag,
     .default_value = "false",
     .doc = "Must be false: tombstones are left out, and counted in the status."},
    {.name = "bigQueryMessageTimePartitioning",
     .type = service::OptionType::flag,
     .default_value = "false",
     .doc = "Must be false. Use the transform `InsertField` and `timestampPartitionFieldName`."},
};

inline constexpr std::string_view kIgnored =
    "threadPoolSize,queueSize,avroDataCacheSize,bigQueryPartitionDecorator,allowSchemaUnionization,"
    "schemaRetriever,schemaRegistryLocation,bufferSize,maxWriteSize,tableWriteWait,enableRetries";

}  // namespace millrace::connectors::bigquery
