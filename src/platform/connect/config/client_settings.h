// The keys of the Kafka clients of tasks: the worker's `producer.*` and `consumer.*`, and a connector's overrides.
#pragma once

#include "platform/service/options.h"

namespace millrace::connect {

inline constexpr service::Option kClientOptions[] = {
    {.name = "client.id",
     .doc = "Without it, `connector-producer-NAME-TASK` or `connector-consumer-NAME-TASK`."},
    {.name = "compression.type",
     .type = service::OptionType::choice,
     .default_value = "none",
     .allowed = "none,gzip,snappy,lz4,zstd",
     .doc = "The compression of the batches that a task writes."},
    {.name = "enable.idempotence",
     .type = service::OptionType::flag,
     .default_value = "true",
     .doc = "Whether brokers drop the duplicates of a retry."},
    {.name = "transaction.timeout.ms",
     .type = service::OptionType::number,
     .default_value = "60000",
     .min = 1,
     .doc = "The transaction timeout of a source that writes in transactions."},
    {.name = "group.id", .doc = "The consumer group of a sink. The default is `connect-NAME`."},
    {.name = "auto.offset.reset",
     .type = service::OptionType::choice,
     .default_value = "earliest",
     .allowed = "earliest,latest,none",
     .doc = "Where a sink starts without a committed offset."},
    {.name = "isolation.level",
     .type = service::OptionType::choice,
     .default_value = "read_committed",
     .allowed = "read_committed,read_uncommitted",
     .doc = "Whether a sink gets the records of aborted transactions."},
    {.name = "max.poll.records",
     .type = service::OptionType::number,
     .default_value = "4096",
     .min = 1,
     .doc = "The most records that a sink gets at once."},
    {.name = "max.poll.interval.ms",
     .type = service::OptionType::number,
     .default_value = "300000",
     .min = 1,
     .doc = "How long a rebalance waits for a sink that is busy."},
    {.name = "session.timeout.ms",
     .type = service::OptionType::number,
     .default_value = "10000",
     .min = 1,
     .doc = "A sink task that sends no heartbeat for this long loses its partitions."},
};
/// Java's tuning. Tasks always write with acks=all, and batches grow with the load.
inline constexpr std::string_view kIgnoredClientKeys =
    "acks,batch.size,linger.ms,buffer.memory,max.request.size,max.block.ms,retries,retry.*,reconnect.*,"
    "request.timeout.ms,delivery.timeout.ms,default.api.timeout.ms,max.in.flight.requests.per.connection,"
    "fetch.*,"
    "max.partition.fetch.bytes,heartbeat.interval.ms,metadata.*,connections.max.idle.ms,send.buffer.bytes,"
    "receive.buffer.bytes,socket.*,client.dns.lookup,client.rack,interceptor.classes,confluent.*,metric*,"
    "partition.assignment.strategy,enable.auto.commit,allow.auto.create.topics,compression.*";

/// Where the brokers are and how to log in.
bool is_connection_key(std::string_view key);
/// Wrong values, and keys that are neither of the above.
std::vector<service::OptionProblem> check_client_keys(const service::Settings::Values& keys);

}  // namespace millrace::connect
