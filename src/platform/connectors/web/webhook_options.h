// The settings of the webhook source.
#pragma once

#include "platform/service/option.h"

namespace millrace::connectors::web {

inline constexpr service::Option kWebhookOptions[] = {
    {.name = "listeners",
     .required = true,
     .address = true,
     .doc = "Where the task listens: `http://localhost:8200`, or `https://`. On an address other than "
            "loopback it needs a login, a signature or client certificates."},
    {.name = "http.path", .default_value = "/", .doc = "The path for POST and PUT."},
    {.name = "topic", .required = true, .topic = true, .doc = "The topic."},
    {.name = "auth.type",
     .type = service::OptionType::choice,
     .default_value = "NONE",
     .allowed = "NONE,BASIC,BEARER,HMAC",
     .doc = "How a sender must authenticate. `HMAC` is a signature of the body with SHA-256."},
    {.name = "auth.user", .doc = "For `BASIC`."},
    {.name = "auth.secret", .secret = true, .doc = "The password, the token, or the key of the signature."},
    {.name = "auth.hmac.header",
     .default_value = "X-Hub-Signature-256",
     .doc = "The header with the signature: hexadecimal or base64, with or without `sha256=`."},
    {.name = "allow.unauthenticated",
     .type = service::OptionType::flag,
     .default_value = "false",
     .doc = "Whether a listener on an address other than loopback may accept unauthenticated requests."},
    {.name = "value.format",
     .type = service::OptionType::choice,
     .default_value = "JSON",
     .allowed = "JSON,STRING,BYTES",
     .doc = "What the body becomes. Each goes with the converter of that kind."},
    {.name = "key.header", .doc = "The header of the request that becomes the key."},
    {.name = "headers.include",
     .doc = "The headers of the request that become headers of the record, separated by commas."},
    {.name = "http.body.max.bytes",
     .type = service::OptionType::number,
     .default_value = "1000000",
     .min = 1,
     .max = 16 << 20,
     .doc = "The largest body, after decompression."},
    {.name = "http.max.connections",
     .type = service::OptionType::number,
     .default_value = "256",
     .min = 1,
     .max = 10000,
     .doc = "The most connections. A new one replaces the one that has been idle longest."},
    {.name = "http.handler.timeout.ms",
     .type = service::OptionType::number,
     .default_value = "30000",
     .min = 1,
     .doc = "How long a request waits for the log. It then gets 503."},
    {.name = "http.allowed.hosts",
     .doc = "Without authentication and TLS: the public names that the header Host may have."},
    {.name = "ssl.keystore.password", .secret = true, .doc = "The password of the key store."},
    {.name = "ssl.keystore.key", .secret = true, .doc = "The private key, as PEM text."},
    {.name = "ssl.key.password", .secret = true, .doc = "The password of the private key."},
    {.name = "ssl.truststore.password", .secret = true, .doc = "The password of the trust store."},
    {.name = "ssl.*",
     .doc = "For `https`, with the keys of a Kafka listener, such as `ssl.keystore.location` and "
            "`ssl.client.auth`. Files are PEM, PKCS12 or JKS."},
};

}  // namespace millrace::connectors::web
