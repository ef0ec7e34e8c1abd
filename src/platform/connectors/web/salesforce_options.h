// The settings of the Salesforce source: those of Confluent's source for the Bulk API.
#pragma once

#include "platform/service/option.h"

namespace millrace::connectors::web {

inline constexpr service::Option kSalesforceOptions[] = {
    {.name = "salesforce.instance",
     .default_value = "https://login.salesforce.com",
     .address = true,
     .doc = "Where to log in. Client credentials need the organization's own domain."},
    {.name = "salesforce.grant.type",
     .type = service::OptionType::choice,
     .default_value = "PASSWORD",
     .allowed = "PASSWORD,CLIENT_CREDENTIALS,JWT_BEARER",
     .doc = "The flow of OAuth 2."},
    {.name = "salesforce.consumer.key",
     .required = true,
     .doc = "The consumer key of an external client app or a connected app."},
    {.name = "salesforce.consumer.secret", .secret = true, .doc = "Its secret; not for `JWT_BEARER`."},
    {.name = "salesforce.username", .doc = "The user; not for `CLIENT_CREDENTIALS`."},
    {.name = "salesforce.password", .secret = true, .doc = "For `PASSWORD`."},
    {.name = "salesforce.password.token", .secret = true, .doc = "The security token of that user."},
    {.name = "salesforce.jwt.key",
     .secret = true,
     .doc = "For `JWT_BEARER`: the private RSA key, as PEM text."},
    {.name = "salesforce.version", .default_value = "62.0", .doc = "The version of the REST interface."},
    {.name = "salesforce.object",
     .required = true,
     .doc = "The objects, separated by commas: `Lead,Account`. The tasks divide them."},
    {.name = "kafka.topic",
     .required = true,
     .topic = true,
     .doc = "The topic. `${_ObjectType}` is the name of the object."},
    {.name = "salesforce.since",
     .default_value = "1970-01-01",
     .doc = "At the first start, rows that were last changed before this date or time are left out."},
    {.name = "salesforce.delay.ms",
     .type = service::OptionType::number,
     .default_value = "300000",
     .doc = "The age at which a change is read. At this interval, the source also looks for changes that "
            "were committed later."},
    {.name = "http.proxy", .doc = "An HTTP proxy for all requests: `HOST:PORT`."},
    {.name = "http.proxy.user", .doc = "For a basic login at that proxy."},
    {.name = "http.proxy.password", .secret = true, .doc = "The password of that user."},
    {.name = "http.proxy.auth.scheme",
     .type = service::OptionType::choice,
     .allowed = "NONE,BASIC",
     .doc = "Has no effect: the login is sent if there is a user."},
    {.name = "poll.interval.ms",
     .type = service::OptionType::number,
     .default_value = "30000",
     .min = 1,
     .doc = "The pause after the last page."},
    {.name = "batch.max.rows",
     .type = service::OptionType::number,
     .default_value = "2000",
     .min = 1,
     .doc = "The most rows of a query."},
};

}  // namespace millrace::connectors::web
