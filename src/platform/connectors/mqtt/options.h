// The settings of the MQTT connectors.
#pragma once

#include "platform/service/option.h"

namespace millrace::connectors::mqtt {

/// First those of the source alone, then those of both, then that of the sink alone.
inline constexpr service::Option kOptions[] = {
    {.name = "mqtt.topics",
     .required = true,
     .doc = "The topic filters, separated by commas: `sensors/+/heat,alarms/#`."},
    {.name = "kafka.topic",
     .default_value = "mqtt",
     .topic = true,
     .doc =
         "Gets one record for each message. The key is the MQTT topic, and the value the payload as bytes."},
    {.name = "mqtt.clean.session.enabled",
     .type = service::OptionType::flag,
     .default_value = "false",
     .doc =
         "With `true`, which is Confluent's default, messages are lost whenever the task is not connected."},
    {.name = "mqtt.session.expiry.seconds",
     .type = service::OptionType::number,
     .default_value = "604800",
     .min = 1,
     .doc = "MQTT 5: how long the server collects messages for a task that is disconnected."},
    {.name = "mqtt.server.uri",
     .required = true,
     .address = true,
     .doc = "`tcp://host:1883` or `ssl://host:8883`. Of several, separated by commas, the first that answers "
            "is used."},
    {.name = "mqtt.qos",
     .type = service::OptionType::number,
     .default_value = "1",
     .max = 2,
     .doc = "0, which is Confluent's default, can lose messages. For 2 the source [subscribes with "
            "1](../guides/connect/mqtt.md#the-guarantee)."},
    {.name = "mqtt.protocol.version",
     .type = service::OptionType::choice,
     .default_value = "5",
     .allowed = "5,3.1.1",
     .doc = "With 3.1.1 the source is slower, and a server cannot report that it refuses a message of the "
            "sink."},
    {.name = "mqtt.client.id",
     .doc = "Names the session. Default: `millrace-` and the connector's name. Further tasks of a sink "
            "append their number."},
    {.name = "mqtt.username", .doc = "For the login."},
    {.name = "mqtt.password", .secret = true, .doc = "For the login."},
    {.name = "mqtt.connect.timeout.seconds",
     .type = service::OptionType::number,
     .default_value = "30",
     .min = 1,
     .doc = "How long the task waits for a connection or an acknowledgement."},
    {.name = "mqtt.keepalive.interval.seconds",
     .type = service::OptionType::number,
     .default_value = "60",
     .min = 5,
     .max = 65535,
     .doc = "The time between the checks of an idle connection."},
    {.name = "mqtt.ssl.trust.store.path",
     .doc = "The trusted certificates, as PEM, PKCS12 or JKS. Default: the system's."},
    {.name = "mqtt.ssl.trust.store.password", .secret = true, .doc = "The password of the trust store."},
    {.name = "mqtt.ssl.key.store.path", .doc = "The client's key and certificate, as PEM, PKCS12 or JKS."},
    {.name = "mqtt.ssl.key.store.password", .secret = true, .doc = "The password of the key store."},
    {.name = "mqtt.ssl.key.password", .secret = true, .doc = "The password of the private key."},
    {.name = "mqtt.retained.enabled",
     .type = service::OptionType::flag,
     .default_value = "true",
     .doc = "Whether the server keeps the last message of each MQTT topic for new subscribers."},
};
inline constexpr service::OptionTable kSourceOptions =
    service::OptionTable(kOptions).first(std::size(kOptions) - 1);
inline constexpr service::OptionTable kSinkOptions = service::OptionTable(kOptions).subspan(4);
static_assert(kSinkOptions.front().name == "mqtt.server.uri");

}  // namespace millrace::connectors::mqtt
