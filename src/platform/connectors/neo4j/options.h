// The settings of the Neo4j sink: those of Neo4j's connector 5.1, with the names of its earlier versions.
#pragma once

#include "platform/service/option.h"

namespace millrace::connectors::neo4j {

inline constexpr service::Option kOptions[] = {
    {.name = "neo4j.uri",
     .older_name = "neo4j.server.uri",
     .required = true,
     .address = true,
     .doc = "The addresses of the HTTP interface, separated by commas: `http://localhost:7474`. `bolt://` "
            "and `neo4j://` with the port 7687 stand for the port 7474 of that host, and with `+s` for HTTPS "
            "on 7473."},
    {.name = "neo4j.database", .default_value = "neo4j", .doc = "The database."},
    {.name = "neo4j.authentication.type",
     .type = service::OptionType::choice,
     .default_value = "BASIC",
     .allowed = "NONE,BASIC",
     .doc = "The kind of login."},
    {.name = "neo4j.authentication.basic.username", .doc = "The user. Without one there is no login."},
    {.name = "neo4j.authentication.basic.password", .secret = true, .doc = "The password of that user."},
    {.name = "neo4j.security.encrypted",
     .type = service::OptionType::flag,
     .default_value = "false",
     .older_name = "neo4j.encryption.enabled",
     .doc = "Whether TLS is required, also for an address without `+s`."},
    {.name = "neo4j.security.cert-files",
     .older_name = "neo4j.encryption.ca.certificate.path",
     .doc = "One PEM file with the trusted certificates. By default those of the system are trusted."},
    {.name = "neo4j.cypher.topic.*", .doc = "The statement for each record of the topic whose name follows."},
    {.name = "neo4j.topic.cypher.*",
     .doc = "The older form. Its statement follows `UNWIND $events AS event`, has no other variable, and "
            "gets no tombstones."},
    {.name = "neo4j.cypher.bind-value-as",
     .default_value = "__value",
     .doc = "The variable with the value of the record. Empty for none."},
    {.name = "neo4j.cypher.bind-value-as-event",
     .type = service::OptionType::flag,
     .default_value = "true",
     .doc = "Whether the variable `event` has the value, too."},
    {.name = "neo4j.cypher.bind-key-as", .default_value = "__key", .doc = "The variable with the key."},
    {.name = "neo4j.cypher.bind-header-as",
     .default_value = "__header",
     .doc = "The variable with a map of the headers."},
    {.name = "neo4j.cypher.bind-timestamp-as",
     .default_value = "__timestamp",
     .doc = "The variable with the timestamp, a `ZONED DATETIME`."},
    {.name = "neo4j.batch-size",
     .type = service::OptionType::number,
     .default_value = "1000",
     .min = 1,
     .older_name = "neo4j.batch.size",
     .doc = "The most records in a transaction."},
    {.name = "neo4j.request.timeout.ms",
     .type = service::OptionType::number,
     .default_value = "120000",
     .min = 1,
     .doc = "The timeout for a transaction. A transaction that times out is retried."},
    {.name = "neo4j.max-retry-attempts",
     .type = service::OptionType::number,
     .default_value = "5",
     .older_name = "neo4j.retry.max.attemps",
     .doc = "How many times a transaction is retried immediately. After that the task waits, and reads its "
            "records again."},
};

inline constexpr std::string_view kIgnored =
    "neo4j.batch-timeout,neo4j.batch.timeout.msecs,neo4j.batch.parallelize,neo4j.batch-parallelize,"
    "neo4j.max-retry-time,neo4j.retry.backoff.msecs,neo4j.connection-timeout,neo4j.connection.*,"
    "neo4j.pool.*,neo4j.load.balance.strategy";

}  // namespace millrace::connectors::neo4j
