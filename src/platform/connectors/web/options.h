// The settings of the HTTP source and sink: those of Confluent's connectors.
#pragma once

#include <algorithm>
#include <array>

#include "platform/service/option.h"

namespace millrace::connectors::web {

/// Of both.
inline constexpr service::Option kCallOptions[] = {
    {.name = "auth.type",
     .type = service::OptionType::choice,
     .default_value = "NONE",
     .allowed = "NONE,BASIC,BEARER,OAUTH2",
     .doc = "The kind of login. `OAUTH2` is the grant of client credentials."},
    {.name = "connection.user", .doc = "For `BASIC`."},
    {.name = "connection.password", .secret = true, .doc = "The password of that user."},
    {.name = "bearer.token", .secret = true, .doc = "For `BEARER`."},
    {.name = "oauth2.token.url", .doc = "The token endpoint."},
    {.name = "oauth2.client.id", .doc = "The id of the client."},
    {.name = "oauth2.client.secret", .secret = true, .doc = "The secret of the client."},
    {.name = "oauth2.client.scope", .doc = "The scopes, separated by blanks."},
    {.name = "oauth2.client.auth.mode",
     .type = service::OptionType::choice,
     .default_value = "header",
     .allowed = "header,url",
     .doc = "Whether the id and the secret are a basic login, or in the form."},
    {.name = "oauth2.token.property",
     .default_value = "access_token",
     .doc = "The member of the answer that has the token."},
    {.name = "http.connect.timeout.ms",
     .type = service::OptionType::number,
     .default_value = "30000",
     .min = 1,
     .doc = "The time for making a connection."},
    {.name = "http.request.timeout.ms",
     .type = service::OptionType::number,
     .default_value = "30000",
     .min = 1,
     .doc = "The time for a whole request. It is then sent again."},
    {.name = "retry.on.status.codes",
     .default_value = "408,429,500,502-",
     .doc = "The statuses after which a request is repeated: numbers and ranges, separated by commas."},
    {.name = "max.retries",
     .type = service::OptionType::number,
     .default_value = "10",
     .doc = "How often a request is repeated at once. If the server is still away or overloaded, the task "
            "then waits and starts again."},
    {.name = "retry.backoff.ms",
     .type = service::OptionType::number,
     .default_value = "3000",
     .doc = "The pause before the first repetition, unless `Retry-After` asks for more."},
    {.name = "retry.backoff.policy",
     .type = service::OptionType::choice,
     .default_value = "EXPONENTIAL_WITH_JITTER",
     .allowed = "EXPONENTIAL_WITH_JITTER,CONSTANT_VALUE",
     .doc = "Whether the pause doubles, up to 10 s. It has no random part."},
    {.name = "https.ssl.keystore.password", .secret = true, .doc = "The password of the key store."},
    {.name = "https.ssl.keystore.key", .secret = true, .doc = "The private key, as PEM text."},
    {.name = "https.ssl.key.password", .secret = true, .doc = "The password of the private key."},
    {.name = "https.ssl.truststore.password", .secret = true, .doc = "The password of the trust store."},
    {.name = "https.ssl.*",
     .doc = "TLS, with the keys of a Kafka client, such as `https.ssl.truststore.location`. Files are PEM or "
            "PKCS12."},
};

inline constexpr service::Option kSourceOptions[] = {
    {.name = "url",
     .required = true,
     .doc = "The URL. It, the parameters and the body can have `${offset}` and `${entityName}`."},
    {.name = "entity.names",
     .doc = "Names, separated by commas. Each is read with an offset of its own, and the tasks divide them."},
    {.name = "topic.name.pattern", .default_value = "${entityName}", .doc = "The topic."},
    {.name = "http.request.method",
     .type = service::OptionType::choice,
     .default_value = "GET",
     .allowed = "GET,POST",
     .doc = "The method."},
    {.name = "http.request.parameters",
     .doc = "`NAME=VALUE&...`, not encoded. A parameter is left out while its variable is empty."},
    {.name = "http.request.parameters.separator", .default_value = "&", .doc = "What separates them."},
    {.name = "http.request.headers", .secret = true, .doc = "Each is `NAME:VALUE`."},
    {.name = "http.request.headers.separator", .default_value = "|", .doc = "What separates them."},
    {.name = "http.request.body", .doc = "The body of a POST. Variables are escaped as in a JSON string."},
    {.name = "http.response.data.json.pointer",
     .doc = "Where the response has an array of records, or one record: a JSON pointer (RFC 6901), such as "
            "`/items`. By default it is all of it."},
    {.name = "http.key.json.pointer", .doc = "Where a record has its key, which becomes a string."},
    {.name = "http.offset.mode",
     .type = service::OptionType::choice,
     .default_value = "SIMPLE_INCREMENTING",
     .allowed = "SIMPLE_INCREMENTING,CHAINING,CURSOR_PAGINATION,PAGE_NUMBER,LINK_HEADER",
     .doc = "How the next request is found; see [the guide](../guides/connect/http.md#polling)."},
    {.name = "http.initial.offset",
     .doc = "The first offset. The default is 0 for `SIMPLE_INCREMENTING` and 1 for `PAGE_NUMBER`."},
    {.name = "http.offset.json.pointer", .doc = "For `CHAINING`: where a record has its offset."},
    {.name = "http.next.page.json.pointer",
     .doc = "For `CURSOR_PAGINATION`: where the response has the next cursor or URL."},
    {.name = "http.page.size",
     .type = service::OptionType::number,
     .default_value = "0",
     .doc = "For `PAGE_NUMBER`: how many records a full page has."},
    {.name = "request.interval.ms",
     .type = service::OptionType::number,
     .default_value = "60000",
     .min = 1,
     .doc = "The pause after the last page."},
    {.name = "value.format",
     .type = service::OptionType::choice,
     .default_value = "JSON",
     .allowed = "JSON,STRING",
     .doc = "Whether a value is parsed, for the JSON converter and transforms, or is JSON text, for the "
            "string converter."},
};

inline constexpr service::Option kSinkOptions[] = {
    {.name = "http.api.url",
     .doc = "The URL. Its path and query can have `${topic}`, `${key}` and fields of the value, such as "
            "`${customer.id}`."},
    {.name = "slack.webhook.url",
     .secret = true,
     .doc = "Instead of `http.api.url`: an incoming webhook of Slack. Each record becomes a message."},
    {.name = "slack.text",
     .default_value = "${value}",
     .doc = "The text of that message, with the same variables."},
    {.name = "request.method",
     .type = service::OptionType::choice,
     .default_value = "POST",
     .allowed = "POST,PUT,PATCH",
     .doc = "The method."},
    {.name = "headers", .secret = true, .doc = "Each is `NAME:VALUE`."},
    {.name = "sensitive.headers", .secret = true, .doc = "More of them."},
    {.name = "header.separator", .default_value = "|", .doc = "What separates them."},
    {.name = "request.body.format",
     .type = service::OptionType::choice,
     .default_value = "string",
     .allowed = "string,json",
     .doc = "With `string`, strings and bytes are sent as they are, and other values as JSON."},
    {.name = "batch.max.size",
     .type = service::OptionType::number,
     .default_value = "1",
     .min = 1,
     .doc = "The most records in a request. They are neighbours with the same URL."},
    {.name = "batch.key.pattern",
     .doc = "A text with variables that must also be the same for all records of a request."},
    {.name = "batch.json.as.array",
     .type = service::OptionType::flag,
     .default_value = "true",
     .doc = "With `json`: whether a single record is in an array, too. False needs `batch.max.size=1`."},
    {.name = "batch.prefix", .doc = "With `string`: the text before the records."},
    {.name = "batch.separator", .default_value = ",", .doc = "With `string`: the text between them."},
    {.name = "batch.suffix", .doc = "With `string`: the text after them."},
    {.name = "regex.patterns", .doc = "Regular expressions whose matches in each record are replaced."},
    {.name = "regex.replacements",
     .doc = "A replacement for each, with `$1` for a group and with the variables of the URL."},
    {.name = "regex.separator",
     .default_value = "~",
     .doc = "What separates the expressions, and the replacements."},
    {.name = "behavior.on.null.values",
     .type = service::OptionType::choice,
     .default_value = "ignore",
     .allowed = "ignore,log,delete,fail",
     .doc = "For tombstones. `delete` sends DELETE to the URL, followed by `/KEY` unless it has the key."},
    {.name = "reject.on.status.codes",
     .default_value = "400,409,413,422",
     .doc = "The statuses that mean that a record is at fault."},
    {.name = "behavior.on.error",
     .type = service::OptionType::choice,
     .default_value = "fail",
     .allowed = "fail,log,ignore",
     .doc = "For such a record. With `fail`, `errors.tolerance` decides. Otherwise it is skipped and counted "
            "in the status."},
    {.name = "reporter.result.topic.name", .doc = "Must be empty: responses are not written to a topic."},
    {.name = "reporter.error.topic.name", .doc = "Must be empty. Use `errors.deadletterqueue.topic.name`."},
};

template <size_t N>
constexpr auto with_call_options(const service::Option (&own)[N]) {
  std::array<service::Option, N + std::size(kCallOptions)> all{};
  std::copy_n(kCallOptions, std::size(kCallOptions), std::copy_n(own, N, all.begin()));
  return all;
}

inline constexpr std::string_view kIgnored =
    "confluent.license,confluent.topic,confluent.topic.*,reporter.*,report.errors.as";

}  // namespace millrace::connectors::web
