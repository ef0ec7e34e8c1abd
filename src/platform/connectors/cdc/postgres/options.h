// The keys of the PostgreSQL connector. The names are those of Debezium 3.7.
#pragma once

#include "platform/connectors/cdc/options.h"
#include "platform/connectors/placeholder.h"

namespace millrace::connectors::cdc::postgres {

// clang-format off
inline constexpr Option kOwnOptions[] = {
  {.name = "database.port", .type = OptionType::number, .default_value = "5432", .min = 1, .max = 65535, .doc = "The server's port."},
  {.name = "database.dbname", .required = true, .doc = "The database whose changes are captured."},
  {.name = "database.sslmode", .type = OptionType::choice, .default_value = "prefer", .allowed = "disable,allow,prefer,require,verify-ca,verify-full",
   .doc = "As libpq's `sslmode`, but beyond loopback `allow` and `prefer` act as `verify-full`."},
  {.name = "database.sslrootcert", .doc = "A PEM file with the authorities of the server's certificate. By default those of the system."},
  {.name = "database.sslcert", .doc = "A PEM file with the client's certificate."},
  {.name = "database.sslkey", .doc = "A file with the client's key, as PEM or DER."},
  {.name = "database.sslpassword", .secret = true, .doc = "The password of that key."},
  {.name = "database.initial.statements",
   .doc = "Statements for each new session except that of the stream, separated by `;`. `;;` is a semicolon."},
  {.name = "schema.include.list", .older_name = "schema.whitelist", .doc = "Regular expressions for the schemas whose tables are captured. By default all."},
  {.name = "schema.exclude.list", .older_name = "schema.blacklist", .doc = "The same for schemas that are not captured."},
  {.name = "plugin.name", .type = OptionType::choice, .default_value = "pgoutput",
   .allowed = "pgoutput,decoderbufs,wal2json,wal2json_rds,wal2json_streaming,wal2json_rds_streaming",
   .doc = "All are served by `pgoutput`, which every server has. An existing slot of another plug-in is refused."},
  {.name = "topic.naming.strategy", .type = OptionType::choice, .default_value = "io.debezium.schema.SchemaTopicNamingStrategy",
   .allowed = "io.debezium.schema.SchemaTopicNamingStrategy,io.debezium.schema.SchemaUnicodeTopicNamingStrategy",
   .doc = "A character that a topic's name cannot have becomes `_`. The Unicode strategy writes it as `_uXXXX`, and `_` too."},
  {.name = "slot.name", .default_value = "debezium", .doc = "The replication slot, which is created if it is missing. Each connector needs its own."},
  {.name = "slot.failover", .type = OptionType::flag, .default_value = "false",
   .doc = "A new slot is one that standbys synchronize. Has no effect before PostgreSQL 17."},
  {.name = "slot.drop.on.stop", .type = OptionType::flag, .default_value = "false", .older_name = "slot.drop_on_stop",
   .doc = "Drops the slot when the task stops. Only for tests: the changes until the next start are lost."},
  {.name = "offset.mismatch.strategy", .type = OptionType::choice, .default_value = "no_validation",
   .allowed = "no_validation,trust_offset,trust_slot,trust_greater_lsn",
   .doc = "If the slot is ahead of the stored offset, changes may be missing. `trust_offset` fails the task, `trust_slot` and "
          "`trust_greater_lsn` continue at the slot. `no_validation` fails it unless Debezium has stored the offset, whose driver can advance the slot."},
  {.name = "lsn.flush.mode", .type = OptionType::choice, .default_value = "connector", .allowed = "connector,connector_and_driver,manual",
   .doc = "With `manual`, the connector never advances the slot. Otherwise it confirms each stored offset."},
  {.name = "flush.lsn.source", .type = OptionType::flag, .default_value = "true", .doc = "`false` is the older form of `lsn.flush.mode=manual`."},
  {.name = "status.update.interval.ms", .type = OptionType::number, .default_value = "10000", .min = 1,
   .doc = "The longest time between two messages to the server. At most a third of its `wal_sender_timeout` applies."},
  {.name = "xmin.fetch.interval.ms", .type = OptionType::number, .default_value = "0", .max = 0, .doc = "Only 0: `source.xmin` is always null."},
  {.name = "slot.stream.params", .doc = "Further options of pgoutput, such as `origin=none`, separated by `;`."},
  {.name = "publication.name", .default_value = "dbz_publication", .doc = "The publication that names the tables of the stream."},
  {.name = "publication.autocreate.mode", .type = OptionType::choice, .default_value = "all_tables", .allowed = "all_tables,filtered,no_tables,disabled",
   .doc = "`all_tables` and `filtered` both create the publication and add the captured tables to it, and no others. "
          "`no_tables` creates an empty one, `disabled` none; with these two, only tables that you publish are captured."},
  {.name = "publish.via.partition.root", .type = OptionType::flag, .default_value = "false",
   .doc = "The rows of a partitioned table go to its own topic, even if the lists match its partitions, too."},
  {.name = "replica.identity.autoset.values",
   .doc = "Sets the replica identity of captured tables: `PATTERN:FULL,PATTERN:INDEX name`, also `DEFAULT` and `NOTHING`."},
  {.name = "snapshot.lock.timeout.ms", .type = OptionType::number, .default_value = "10000", .min = 1,
   .doc = "How long a statement waits for a table that another session has locked. The task then starts again."},
  {.name = "hstore.handling.mode", .type = OptionType::choice, .default_value = "json", .allowed = "json,map", .doc = "`hstore` as JSON text, or as a map."},
  {.name = "interval.handling.mode", .type = OptionType::choice, .default_value = "string", .allowed = "numeric,string",
   .doc = "`interval` as in `P1Y2M3DT4H5M6.7S`, or as microseconds, which cannot express months. A connector that has offsets keeps "
          "its mode, which is `numeric` after Debezium."},
  {.name = "money.fraction.digits", .type = OptionType::number, .default_value = "2", .max = 18, .doc = "The scale of `money`."},
  {.name = "include.unknown.datatypes", .type = OptionType::flag, .default_value = "false",
   .doc = "For types without a schema of their own, such as composite ones. `true` gives the server's text as bytes, and `false` "
          "leaves the column out. If the key is not set at all, the text is given as a string."},
  {.name = "unavailable.value.placeholder", .default_value = kDefaultPlaceholder, .older_name = "toasted.value.placeholder",
   .doc = "Stands for a large value that the log does not repeat, in a row that has been deleted since. `hex:` may precede bytes."},
  {.name = "message.prefix.include.list", .doc = "Regular expressions for the prefixes of `pg_logical_emit_message()` that give records. By default all."},
  {.name = "message.prefix.exclude.list", .doc = "The same for prefixes that give no record."},
};

inline constexpr auto kOptions = joined_options(kSharedOptions, kOwnOptions);

inline constexpr std::string_view kIgnored =
    MILLRACE_CDC_IGNORED ",slot.max.retries,slot.retry.delay.ms,database.tcpKeepAlive,schema.refresh.mode,"
    "lsn.flush.timeout.ms,lsn.flush.timeout.action,snapshot.isolation.mode,snapshot.locking.mode,table.ignore.builtin,"
    "event.processing.failure.handling.mode,include.schema.changes,database.server.id,database.history*,schema.history.internal*";
// clang-format on

}  // namespace millrace::connectors::cdc::postgres
