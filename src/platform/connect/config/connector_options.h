// The keys that connectors have besides those of their class.
#pragma once

#include "platform/service/option.h"

namespace millrace::connect {

inline constexpr service::Option kConnectorOptions[] = {
    {.name = "name", .required = true, .doc = "Unique among the connectors of the group."},
    {.name = "connector.class", .required = true, .doc = "A class name, or its last part."},
    {.name = "tasks.max",
     .type = service::OptionType::number,
     .default_value = "1",
     .min = 1,
     .max = 10'000,
     .doc = "The most tasks that share the work."},
    {.name = "key.converter", .doc = "Replaces the worker's converter and all its settings."},
    {.name = "key.converter.*", .doc = "Its settings."},
    {.name = "value.converter", .doc = "Replaces the worker's converter and all its settings."},
    {.name = "value.converter.*", .doc = "Its settings."},
    {.name = "header.converter", .doc = "Replaces the worker's converter and all its settings."},
    {.name = "header.converter.*", .doc = "Its settings."},
    {.name = "transforms",
     .doc = "Names of transforms, separated by commas, in the order in which they run."},
    {.name = "transforms.*",
     .doc = "`NAME.type`, `NAME.predicate`, `NAME.negate`, and the keys of that type."},
    {.name = "predicates", .doc = "Names of predicates, separated by commas."},
    {.name = "predicates.*", .doc = "`NAME.type`, and the keys of that type."},
    {.name = "errors.tolerance",
     .type = service::OptionType::choice,
     .default_value = "none",
     .allowed = "none,all",
     .doc = "`none`: a bad record fails the task. `all`: it is counted, and goes to the dead letter topic."},
    {.name = "errors.deadletterqueue.topic.name",
     .doc = "Skipped records go here, with headers that give their origin and the reason. The default is "
            "`connect-dead-letters-NAME`."},
    {.name = "errors.deadletterqueue.topic.replication.factor",
     .type = service::OptionType::number,
     .default_value = "-1",
     .min = -1,
     .max = INT16_MAX,
     .doc = "The replication factor if the topic has to be created. -1 means the broker's default."},
    {.name = "errors.log.enable",
     .type = service::OptionType::flag,
     .default_value = "false",
     .doc = "Log every skipped record. Otherwise ten a minute, with the number of the others."},
    {.name = "errors.log.include.messages",
     .type = service::OptionType::flag,
     .default_value = "false",
     .doc = "Also log the start of its key and value."},
    {.name = "errors.retry.delay.max.ms",
     .type = service::OptionType::number,
     .default_value = "5000",
     .max = INT64_MAX,
     .doc = "The longest pause between attempts while a system is unreachable; at most 30 s apply."},
    {.name = "producer.override.*", .doc = "Replace the worker's `producer.*`."},
    {.name = "consumer.override.*", .doc = "Replace the worker's `consumer.*`."},
};
/// A task waits without a limit for a system that is unreachable, and has one login. Dead letters always have
/// their headers. There is no licence. JSON has no comments,
/// so files use keys for them. The other keys belong to a worker or a converter, and Kafka Connect ignores them here, too.
inline constexpr std::string_view kIgnoredConnectorKeys =
    "errors.deadletterqueue.context.headers.enable,"
    "errors.retry.timeout,tasks.max.enforce,config.action.reload,connector.plugin.version,admin.override.*,"
    "confluent.license*,confluent.topic*,reporter.*,_*,#*,//*,comment,description,"
    "offset.flush.*,plugin.path,internal.key.converter*,internal.value.converter*,schemas.enable,schema."
    "registry.url,"
    "auto.register.schemas";

inline constexpr service::Option kSinkOptions[] = {
    {.name = "topics", .doc = "The topics to read, separated by commas."},
    {.name = "topics.regex", .doc = "Instead of `topics`: an expression that matches their whole names."},
    {.name = "behavior.on.missing.records",
     .type = service::OptionType::choice,
     .default_value = "fail",
     .allowed = "fail,warn",
     .doc = "What happens if records were deleted before the sink read them, or its offsets have expired. "
            "With `warn` "
            "the task continues with the oldest record that it may not have stored."},
    {.name = "behavior.on.target.loss",
     .type = service::OptionType::choice,
     .default_value = "fail",
     .allowed = "fail,ignore",
     .doc = "What happens if the target was restored, recreated or emptied. Set `ignore` if another program "
            "removes the sink's output on purpose. The JDBC and Iceberg sinks always fail after a restore."},
};

inline constexpr service::Option kSourceOptions[] = {
    {.name = "topic.creation.groups", .doc = "Names of rules for new topics, separated by commas (KIP-158)."},
    {.name = "topic.creation.*",
     .doc =
         "For a rule's name or `default`: `NAME.partitions`, `NAME.replication.factor`, `NAME.include` and "
         "`NAME.exclude` (lists of expressions), and settings of the topic."},
    {.name = "offsets.storage.topic", .doc = "A topic for the offsets of this connector alone."},
    {.name = "source.fencing",
     .type = service::OptionType::flag,
     .doc = "Whether tasks write in transactions, so that the brokers reject the writes of a replaced task. "
            "If it is not "
            "set, connectors that send new versions of a row do. It has no effect on a standalone worker."},
    {.name = "exactly.once.support",
     .type = service::OptionType::choice,
     .default_value = "requested",
     .allowed = "requested,required",
     .doc = "`required` refuses the connector unless it and the worker can write exactly once."},
    {.name = "transaction.boundary",
     .type = service::OptionType::choice,
     .default_value = "poll",
     .allowed = "poll,interval,connector",
     .doc = "A transaction ends after each batch, after a time, or where the source's own transactions end."},
    {.name = "transaction.boundary.interval.ms",
     .type = service::OptionType::number,
     .max = 50'000,
     .doc = "The duration of a transaction. The default is the worker's `offset.flush.interval.ms`."},
};

}  // namespace millrace::connect
