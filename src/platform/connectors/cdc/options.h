// The keys that all connectors for change data capture have. The names are those of Debezium 3.7, and so are the
// defaults, unless those lose changes.
#pragma once

#include "platform/connectors/joined_options.h"

namespace millrace::connectors::cdc {

using service::Option;
using service::OptionType;

// clang-format off
inline constexpr Option kSharedOptions[] = {
  {.name = "database.hostname", .required = true, .address = true, .doc = "The server."},
  {.name = "database.user", .required = true, .doc = "The user. Validation prints the grants that it lacks."},
  {.name = "database.password", .secret = true, .doc = "The user's password."},
  {.name = "topic.prefix", .older_name = "database.server.name", .required = true,
   .doc = "The first part of the topics' names. It also names the offsets, so it can change only after they are reset."},
  {.name = "topic.delimiter", .default_value = ".", .doc = "The separator between the parts of a topic's name."},
  {.name = "table.include.list", .older_name = "table.whitelist",
   .doc = "Regular expressions for the whole of `schema.table` (MySQL: `database.table`), in any case. By default all tables."},
  {.name = "table.exclude.list", .older_name = "table.blacklist", .doc = "The same for tables that are not captured."},
  {.name = "column.include.list", .older_name = "column.whitelist",
   .doc = "Regular expressions for `schema.table.column`: the columns of the records, which must include those of the key. An entry "
          "that matches no column stops the task, as it does in the other keys about columns."},
  {.name = "column.exclude.list", .older_name = "column.blacklist", .doc = "The same for columns that are left out."},
  {.name = "column.mask.with.*", .doc = "`column.mask.with.N.chars` lists text columns whose values become N asterisks."},
  {.name = "column.mask.hash.*",
   .doc = "`column.mask.hash.v2.ALGORITHM.with.salt.SALT` lists text columns whose values become a hash, in hexadecimal."},
  {.name = "column.truncate.to.*", .doc = "`column.truncate.to.N.chars` lists text and binary columns whose values are cut."},
  {.name = "column.propagate.source.type", .doc = "Columns whose schema gets the database's type, length and scale as parameters."},
  {.name = "datatype.propagate.source.type", .doc = "The same, by regular expressions for `schema.table.TYPE`."},
  {.name = "message.key.columns", .doc = "Key columns to use instead of the primary key: `TABLE:column,column;TABLE:column`, all regular expressions."},
  {.name = "schema.name.adjustment.mode", .type = OptionType::choice, .default_value = "none", .allowed = "none,avro,avro_unicode",
   .doc = "What becomes of characters that Avro does not allow in the names of schemas: nothing, `_`, or `_uXXXX`."},
  {.name = "field.name.adjustment.mode", .type = OptionType::choice, .default_value = "none", .allowed = "none,avro,avro_unicode",
   .doc = "The same for the names of fields."},
  {.name = "sanitize.field.names", .type = OptionType::flag, .default_value = "false",
   .doc = "The older form of `field.name.adjustment.mode=avro`."},
  {.name = "decimal.handling.mode", .type = OptionType::choice, .default_value = "precise", .allowed = "precise,double,string",
   .doc = "Decimals as Connect's `Decimal` (base64 in JSON), as floating-point numbers, or as text."},
  {.name = "time.precision.mode", .type = OptionType::choice, .default_value = "adaptive_time_microseconds",
   .allowed = "adaptive,adaptive_time_microseconds,connect,isostring,microseconds,nanoseconds",
   .doc = "The form of dates, times and timestamps without a zone. PostgreSQL's default is `adaptive`. `connect` has only milliseconds."},
  {.name = "binary.handling.mode", .type = OptionType::choice, .default_value = "bytes", .allowed = "bytes,base64,base64-url-safe,hex",
   .doc = "Binary columns as bytes, or as text."},
  {.name = "event.converting.failure.handling.mode", .type = OptionType::choice, .default_value = "fail", .allowed = "fail,warn,skip",
   .doc = "For a value that its field cannot hold, such as a zero date or a decimal that is NaN. Unless `fail`, the record gets "
          "null or the nearest value instead."},
  {.name = "tombstones.on.delete", .type = OptionType::flag, .default_value = "true",
   .doc = "A record without a value follows each delete, so that compaction removes the key."},
  {.name = "skipped.operations", .default_value = "none",
   .doc = "Changes that give no record, separated by commas: `c`, `u`, `d`, `t` (truncate); or `none`."},
  {.name = "skip.messages.without.change", .type = OptionType::flag, .default_value = "false",
   .doc = "An update gives no record if no captured column has changed. PostgreSQL needs `REPLICA IDENTITY FULL` for this."},
  {.name = "extended.headers.enabled", .type = OptionType::flag, .default_value = "true",
   .doc = "Each change has the four headers `__debezium.context.*`."},
  {.name = "provide.transaction.metadata", .type = OptionType::flag, .default_value = "false",
   .doc = "Writes the begin and end of each transaction to a topic, and fills the field `transaction`."},
  {.name = "topic.transaction", .default_value = "transaction", .doc = "The last part of that topic's name."},
  {.name = "heartbeat.interval.ms", .type = OptionType::number, .default_value = "0",
   .doc = "How often a heartbeat record is written; 0 is never. Offsets advance without heartbeats, too."},
  {.name = "topic.heartbeat.prefix", .default_value = "__debezium-heartbeat", .older_name = "heartbeat.topics.prefix",
   .doc = "Precedes `topic.prefix` in the name of the heartbeat topic."},
  {.name = "heartbeat.action.query", .doc = "A statement that is run at each heartbeat."},
  {.name = "snapshot.mode", .type = OptionType::choice, .default_value = "initial",
   .allowed = "initial,initial_only,always,when_needed,no_data,never,schema_only,recovery,schema_only_recovery,exported",
   .doc = "When the tables are read: at the first start (`initial`, `exported`; `initial_only` streams nothing after it), at every "
          "start (`always`), also when the log no longer has the offset (`when_needed`), or never (the others)."},
  {.name = "snapshot.include.collection.list", .doc = "Regular expressions for the captured tables that are read without a signal. By default all."},
  {.name = "snapshot.max.threads", .type = OptionType::number, .default_value = "1", .min = 1, .max = 32,
   .doc = "How many connections read key ranges at the same time."},
  {.name = "snapshot.range.rows", .type = OptionType::number, .default_value = "20000", .min = 1,
   .doc = "The rows of one key range, if several connections read. Debezium has no such key."},
  {.name = "snapshot.select.statement.overrides", .doc = "Tables, separated by commas, of which a snapshot reads only some rows."},
  {.name = "snapshot.select.statement.overrides.*",
   .doc = "After the table's name: a `SELECT` that gives all of its columns. Such a table is read in one piece."},
  {.name = "snapshot.new.tables", .type = OptionType::choice, .default_value = "incremental", .allowed = "incremental,parallel,off",
   .doc = "Unless `off`, a table that becomes captured later gets an incremental snapshot. Only with a `snapshot.mode` that reads tables."},
  {.name = "incremental.snapshot.chunk.size", .type = OptionType::number, .default_value = "1024", .min = 1, .max = 100'000,
   .doc = "The rows that an incremental snapshot reads at once."},
  {.name = "signal.data.collection",
   .doc = "`schema.table` with the text columns `id`, `type` and `data`. An insert into it starts, stops, pauses or resumes a snapshot."},
  {.name = "signal.enabled.channels", .default_value = "source", .doc = "`source` (the signal table), `kafka`, or both."},
  {.name = "signal.kafka.topic", .doc = "A topic of one partition whose records with the key `topic.prefix` are signals. By default `PREFIX-signal`."},
};

/// Keys of Debezium that only tune its threads and queues, or whose purpose is met in another way.
#define MILLRACE_CDC_IGNORED                                                                                              \
  "max.batch.size,max.queue.size,max.queue.size.in.bytes,poll.interval.ms,snapshot.fetch.size,query.fetch.size,"          \
  "snapshot.delay.ms,streaming.delay.ms,errors.max.retries,retriable.restart.connector.wait.ms,topic.cache.size,"         \
  "custom.metric.tags,signal.poll.interval.ms,signal.kafka.bootstrap.servers,signal.kafka.groupId,signal.kafka.group.id," \
  "signal.kafka.poll.timeout.ms,signal.consumer.*,incremental.snapshot.allow.schema.changes,"                             \
  "incremental.snapshot.watermarking.strategy,read.only,snapshot.tables.order.by.row.count,executor.shutdown.timeout.ms," \
  "database.query.timeout.ms,connection.validation.timeout.ms,openlineage.integration.*"
// clang-format on

}  // namespace millrace::connectors::cdc
