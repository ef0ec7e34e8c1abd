// The settings of the JDBC connectors.
#pragma once

#include "platform/connectors/database/sink_offsets.h"
#include "platform/connectors/joined_options.h"
#include "platform/connectors/placeholder.h"

namespace millrace::connectors::jdbc {

using service::Option;
using service::OptionType;

inline constexpr std::string_view kTried =
    "tried against PostgreSQL 15, MariaDB 10.11 and SQLite 3.40; SQL Server, Oracle and Snowflake: not tried "
    "against the real service";

// clang-format off
inline constexpr Option kUrlOption{.name = "connection.url", .required = true, .address = true,
  .doc = "`jdbc:postgresql://HOST:PORT/DATABASE`, `jdbc:mysql://...`, `jdbc:mariadb://...`, `jdbc:sqlite:FILE` or "
         "`jdbc:odbc:DATA_SOURCE`, with parameters after `?`."};
inline constexpr Option kUserOption{.name = "connection.user", .older_name = "connection.username",
  .doc = "The database user, unless the URL names one."};
inline constexpr Option kPasswordOption{.name = "connection.password", .secret = true,
  .doc = "The user's password, unless the URL has one."};
inline constexpr Option kZoneOption{.name = "db.timezone", .default_value = "UTC", .older_name = "use.time.zone",
  .doc = "The time zone of timestamp columns that have none, such as `Europe/London`."};

inline constexpr Option kSourceOptions[] = {
  kUrlOption, kUserOption, kPasswordOption, kZoneOption,
  {.name = "mode", .type = OptionType::choice, .default_value = "bulk",
   .allowed = "bulk,incrementing,timestamp,timestamp+incrementing",
   .doc = "Which rows a poll reads: all, those with a higher number, those with a later time, or both."},
  {.name = "topic.prefix", .doc = "Precedes the name of a table. With `query`, it is the name of the topic."},
  {.name = "table.whitelist", .doc = "The tables to read, separated by commas, with or without their schema. By default all."},
  {.name = "table.blacklist", .doc = "The tables not to read."},
  {.name = "table.include.list", .doc = "Like `table.whitelist`, but regular expressions for `schema.table` or `table`."},
  {.name = "table.exclude.list", .doc = "Like `table.blacklist`, but regular expressions."},
  {.name = "table.types", .default_value = "TABLE",
   .doc = "Separated by commas: `TABLE`, `VIEW`, `MATERIALIZED VIEW`, `PARTITIONED TABLE`, `FOREIGN TABLE`."},
  {.name = "schema.pattern", .doc = "A pattern of SQL's `LIKE` for the schemas. By default all."},
  {.name = "catalog.pattern", .doc = "A pattern of SQL's `LIKE` for MySQL's databases. By default that of the URL."},
  {.name = "query", .doc = "A `SELECT` to read instead of tables. It may have a `WHERE`."},
  {.name = "query.masked", .secret = true, .doc = "Like `query`, but treated as a secret."},
  {.name = "query.suffix", .doc = "Text that is appended to each statement that reads rows."},
  {.name = "incrementing.column.name", .doc = "A unique integer column that grows. By default the one that the database fills."},
  {.name = "incrementing.column.mapping", .doc = "The same for each table: `REGEX:column,REGEX:column`."},
  {.name = "incrementing.initial", .type = OptionType::number, .default_value = "-1", .min = INT64_MIN, .max = INT64_MAX,
   .doc = "If set, a table without an offset is read after this number."},
  {.name = "timestamp.column.name", .doc = "The column with the time of the last change. Of several, the first that is not NULL counts."},
  {.name = "timestamp.columns.mapping", .doc = "The same for each table: `REGEX:[first|second],REGEX:[column]`."},
  {.name = "timestamp.initial", .type = OptionType::number, .default_value = "0", .min = -1, .max = 253'402'300'799'000,
   .older_name = "timestamp.initial.ms",
   .doc = "If set, a table without an offset is read after this Unix time in milliseconds; -1 is now."},
  {.name = "timestamp.delay.interval.ms", .type = OptionType::number, .default_value = "0",
   .doc = "A row is read only when its time is this old. For times from another clock than the database's."},
  {.name = "transaction.wait.max.ms", .type = OptionType::number, .default_value = "-1", .min = -1,
   .doc = "How long an open transaction may hold back later rows. If it commits rows after that, the task fails. -1 is unlimited; "
          "with 0, late rows are neither awaited nor looked for. If transactions cannot be seen, each is assumed to take this long."},
  {.name = "validate.non.null", .type = OptionType::flag, .default_value = "true",
   .doc = "Refuses a table whose incrementing column, or all of whose timestamp columns, allow NULL. Such rows are never read."},
  {.name = "poll.interval.ms", .type = OptionType::number, .default_value = "5000", .min = 1, .doc = "The pause between two polls of the tables."},
  {.name = "table.poll.interval.ms", .type = OptionType::number, .default_value = "60000", .min = 1, .doc = "How often new tables are looked for."},
  {.name = "numeric.mapping", .type = OptionType::choice, .default_value = "none",
   .allowed = "none,precision_only,best_fit,best_fit_eager_double",
   .doc = "`precision_only` reads NUMERIC and DECIMAL columns of up to 18 digits without a fraction as integers. `best_fit` also "
          "reads those with a fraction as FLOAT64, and `best_fit_eager_double` all that are left. The others are Decimals."},
  {.name = "numeric.precision.mapping", .type = OptionType::flag, .default_value = "false", .doc = "The older form of `numeric.mapping=precision_only`."},
  {.name = "timestamp.granularity", .type = OptionType::choice, .default_value = "exact",
   .allowed = "exact,connect_logical,micros_long,micros_string,micros_iso_datetime_string,nanos_long,nanos_string,nanos_iso_datetime_string",
   .doc = "The form of timestamps. `exact` gives [each column a type](../guides/connect/jdbc.md#times) that keeps its digits. "
          "`connect_logical` cuts them to milliseconds."},
};

/// Under both names of the sink.
inline constexpr auto kCommonSinkOptions = std::to_array<Option>({
  kUrlOption, kUserOption, kPasswordOption, kZoneOption,
  {.name = "insert.mode", .type = OptionType::choice, .default_value = "insert", .allowed = "insert,multi,upsert,update",
   .doc = "`upsert` inserts or updates by the key. `update` changes only rows that exist. `multi` is `insert`."},
  {.name = "delete.enabled", .type = OptionType::flag, .default_value = "true",
   .doc = "A tombstone, or a change event of a delete, deletes the row. It is an invalid record unless the key comes from `record_key`. "
          "With `false`, Debezium's sink skips it."},
  {.name = "decimal.handling.mode", .type = OptionType::choice, .default_value = "precise", .allowed = "precise,string",
   .doc = "With `string`, a text without a schema is the digits of its number, even if it could be the Base64 form of a decimal."},
  {.name = "unavailable.value.placeholder", .default_value = kDefaultPlaceholder,
   .doc = "A field with this value, as PostgreSQL's connector sends for a large value that has not changed, is not written."},
  {.name = "offsets.table", .default_value = database::kSinkOffsetsTable,
   .doc = "`table` or `schema.table`, which the sink creates. It stores its offsets there in the same transaction as the rows. "
          "With `none`, records are repeated after a crash, and a replaced task can write old rows."},
  {.name = "rounded.columns",
   .doc = "The columns in which the database may round numbers and times, separated by commas, or `*` for all. In other columns, and "
          "always in the key, a value that would lose digits makes the record invalid."},
  {.name = "truncate.enabled", .type = OptionType::flag, .default_value = "true",
   .doc = "A TRUNCATE deletes all rows. Unless this key is set, its event is an invalid record if it could delete too much."},
  {.name = "timestamp.fields.list", .doc = "Integer and string fields that are timestamps, separated by commas."},
  {.name = "timestamp.precision.mode", .type = OptionType::choice, .default_value = "microseconds",
   .allowed = "milliseconds,microseconds,nanoseconds", .doc = "The unit of the integers in `timestamp.fields.list`."},
});

inline constexpr auto kConfluentOptions = std::to_array<Option>({
  {.name = "table.name.format", .default_value = "${topic}",
   .doc = "`table` or `schema.table`. May contain `${topic}`, and for change events `${source.table}`, `${source.schema}` and `${source.db}`."},
  {.name = "table.name.normalize", .type = OptionType::flag, .default_value = "false",
   .doc = "Replaces all but letters and digits of `${topic}` by `_`."},
  {.name = "topics.to.tables.mapping", .doc = "`topic:table,topic:table`. Has priority over `table.name.format`."},
  {.name = "pk.mode", .type = OptionType::choice, .default_value = "none", .allowed = "none,kafka,record_key,record_value",
   .doc = "Where the primary key comes from. `kafka` is the topic, the partition and the offset."},
  {.name = "pk.fields",
   .doc = "The fields of the key; by default all. For a key that is not a struct, and for `kafka`, the names of the columns."},
  {.name = "fields.whitelist", .doc = "The fields of the value to write, separated by commas. By default all."},
  {.name = "auto.create", .type = OptionType::flag, .default_value = "false", .doc = "Creates a missing table from the record's schema."},
  {.name = "auto.evolve", .type = OptionType::flag, .default_value = "false", .doc = "Adds missing columns. They allow NULL."},
  {.name = "quote.sql.identifiers", .type = OptionType::choice, .default_value = "always", .allowed = "always,never,true,false",
   .older_name = "sql.quote.identifiers", .doc = "With `never`, names get the case that the database gives to names without quotes."},
  {.name = "replace.null.with.default", .type = OptionType::flag, .default_value = "false",
   .doc = "Writes the default of a field's schema in place of null."},
});

inline constexpr auto kDebeziumOptions = std::to_array<Option>({
  {.name = "collection.name.format", .default_value = "${topic}", .older_name = "table.name.format",
   .doc = "`table` or `schema.table`. May contain `${topic}`, with `_` for its dots, and for change events `${source.table}`, "
          "`${source.schema}` and `${source.db}`."},
  {.name = "primary.key.mode", .type = OptionType::choice, .default_value = "none",
   .allowed = "none,kafka,record_key,record_value,record_header",
   .doc = "Where the primary key comes from. `kafka` is the topic, the partition and the offset."},
  {.name = "primary.key.fields", .doc = "The fields of the key; by default all. For a key that is not a struct, the name of the column."},
  {.name = "field.include.list", .doc = "The fields of the value to write, as `field` or `topic:field`. By default all."},
  {.name = "field.exclude.list", .doc = "The fields of the value not to write, as `field` or `topic:field`."},
  {.name = "schema.evolution", .type = OptionType::choice, .default_value = "none", .allowed = "none,basic",
   .doc = "`basic` creates missing tables and adds missing columns."},
  {.name = "quote.identifiers", .type = OptionType::flag, .default_value = "false",
   .doc = "If false, names get the case that the database gives to names without quotes."},
  {.name = "database.time_zone", .doc = "The oldest name of `db.timezone`."},
});
// clang-format on

inline constexpr auto kSinkOptions = joined_options(kCommonSinkOptions, kConfluentOptions);
inline constexpr auto kDebeziumSinkOptions = joined_options(kCommonSinkOptions, kDebeziumOptions);

}  // namespace millrace::connectors::jdbc
