// The keys of the connectors for MySQL and MariaDB. The names are those of Debezium 3.7.
#pragma once

#include "platform/connectors/cdc/options.h"

namespace millrace::connectors::cdc::mysql {

// clang-format off
inline constexpr Option kOwnOptions[] = {
  {.name = "database.port", .type = OptionType::number, .default_value = "3306", .min = 1, .max = 65535, .doc = "The server's port."},
  {.name = "topic.naming.strategy", .type = OptionType::choice, .default_value = "io.debezium.schema.DefaultTopicNamingStrategy",
   .allowed = "io.debezium.schema.DefaultTopicNamingStrategy,io.debezium.schema.DefaultUnicodeTopicNamingStrategy",
   .doc = "A character that a topic's name cannot have becomes `_`. The Unicode strategy writes it as `_uXXXX`, and `_` too."},
  {.name = "database.server.id", .type = OptionType::number, .min = 1, .max = UINT32_MAX,
   .doc = "A number that no other replica or connector of this server has. By default one that is computed from the connector's name."},
  {.name = "database.include.list", .older_name = "database.whitelist",
   .doc = "Regular expressions for the captured databases. By default all except the server's own."},
  {.name = "database.exclude.list", .older_name = "database.blacklist", .doc = "The same for databases that are not captured."},
  {.name = "database.ssl.mode", .type = OptionType::choice, .default_value = "preferred",
   .allowed = "disabled,preferred,required,verify_ca,verify_identity,disable,trust,verify-ca,verify-full",
   .doc = "Whether TLS is used and the server's certificate is checked. The last four are MariaDB's words. Both kinds of check "
          "include the host's name. Beyond loopback, `preferred` acts as `verify_identity`."},
  {.name = "database.ssl.truststore", .doc = "A PEM file with the authorities of the server's certificate. By default the system's."},
  {.name = "database.ssl.truststore.password", .secret = true, .doc = "Has no effect, because a PEM file needs no password."},
  {.name = "database.ssl.keystore", .doc = "A PEM file with the connector's certificate and its key."},
  {.name = "database.ssl.keystore.password", .secret = true, .doc = "The password of that key."},
  {.name = "database.initial.statements",
   .doc = "Statements that run at the start of each session, separated by `;`. `;;` stands for a semicolon."},
  {.name = "connect.timeout.ms", .type = OptionType::number, .default_value = "30000", .min = 1, .doc = "The timeout for connecting and logging in."},
  {.name = "include.schema.changes", .type = OptionType::flag, .default_value = "true",
   .doc = "Writes DDL statements to the topic that has the name `topic.prefix`."},
  {.name = "schema.history.internal.store.only.captured.tables.ddl", .type = OptionType::flag, .default_value = "false",
   .older_name = "database.history.store.only.captured.tables.ddl", .doc = "That topic gets only the DDL of captured tables."},
  {.name = "schema.history.internal.store.only.captured.databases.ddl", .type = OptionType::flag, .default_value = "false",
   .doc = "That topic gets only the DDL of captured databases."},
  {.name = "include.query", .type = OptionType::flag, .default_value = "false",
   .doc = "Puts the statement that made a change into `source.query`. It cannot be set together with keys that hide columns. MySQL needs "
          "`binlog_rows_query_log_events=ON`."},
  {.name = "bigint.unsigned.handling.mode", .type = OptionType::choice, .default_value = "precise", .allowed = "long,precise",
   .doc = "`BIGINT UNSIGNED` as Connect's `Decimal`, or as `int64`, which has no number from 2^63 on. A connector that has offsets "
          "keeps its mode, which is `long` after Debezium."},
  {.name = "enable.time.adjuster", .type = OptionType::choice, .default_value = "false", .allowed = "false",
   .doc = "The year 69 stays 69. Debezium's default turns it into 2069."},
  {.name = "table.ignore.builtin", .type = OptionType::choice, .default_value = "true", .allowed = "true",
   .doc = "The server's own databases are never captured."},
  {.name = "snapshot.locking.mode", .type = OptionType::choice, .default_value = "minimal",
   .allowed = "minimal,none,extended,minimal_percona,minimal_percona_no_table_locks",
   .doc = "Unless `none`, a busy server is locked for the moment in which the first snapshot begins. No mode locks it while rows are read."},
  {.name = "snapshot.lock.timeout.ms", .type = OptionType::number, .default_value = "10000",
   .doc = "How long the connector waits for long statements to end before it begins the snapshot without the lock. It holds none meanwhile. "
          "Also how long a snapshot waits for a table that another session has locked; the task then starts again."},
  {.name = "gtid.source.includes",
   .doc = "Regular expressions for the UUIDs (MariaDB: `DOMAIN-SERVER`) of the servers whose transactions are captured. By default all."},
  {.name = "gtid.source.excludes", .doc = "The same for servers whose transactions are not captured."},
  {.name = "gtid.source.filter.dml.events", .type = OptionType::flag, .default_value = "true",
   .doc = "If false, the rows of those other servers are captured, too, but may be missing from the binary log."},
  {.name = "event.processing.failure.handling.mode", .type = OptionType::choice, .default_value = "fail",
   .allowed = "fail,warn,skip,ignore", .older_name = "event.deserialization.failure.handling.mode",
   .doc = "Unless `fail`, a change that the binary log does not have in full is left out, with a warning: one that was logged as a "
          "statement or without all columns, an incident, or a purged XA transaction. An unknown event always fails the task."},
  {.name = "cascade.handling.mode", .type = OptionType::choice, .default_value = "fail", .allowed = "fail,warn",
   .doc = "Before MySQL 9.6, the binary log lacks the rows that the actions `CASCADE` and `SET NULL` of foreign keys change. A change "
          "that can start such an action on a captured table fails the task. With `warn`, the status names the table instead. "
          "Debezium has no such key, and ignores these rows."},
};
inline constexpr auto kOptions = joined_options(kSharedOptions, kOwnOptions);

/// The definitions of tables are kept with the offsets, so there is no history topic. All sessions use UTC.
inline constexpr std::string_view kIgnoredKeys = MILLRACE_CDC_IGNORED
  ",database.history*,schema.history.internal*,database.allowPublicKeyRetrieval,database.serverTimezone,"
  "database.connectionTimeZone,driver.connectionTimeZone,driver.allowPublicKeyRetrieval,database.protocol,database.jdbc.driver,"
  "database.server.id.offset,connector.adapter,connect.keep.alive*,binlog.buffer.size,binlog.net.*,"
  "min.row.count.to.stream.results,use.nongraceful.disconnect,inconsistent.schema.handling.mode,gtid.new.channel.position";
// clang-format on

}  // namespace millrace::connectors::cdc::mysql
