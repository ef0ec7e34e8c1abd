// The keys of the converters that keep their schemas in a registry.
#pragma once

#include <array>

#include "platform/connect/converters/json_data.h"

namespace millrace::connect::converters {

constexpr service::Option flag_option(std::string_view name, std::string_view default_value,
                                      std::string_view doc) {
  return {.name = name, .type = service::OptionType::flag, .default_value = default_value, .doc = doc};
}

inline constexpr service::Option kRegistryOptions[] = {
    {.name = "schema.registry.url",
     .required = true,
     .doc = "The URLs of the registry, separated by commas. The default is a registry in the same process."},
    flag_option(
        "auto.register.schemas", "true",
        "Whether the schema of a record is registered. If not, it must be a version of the subject already, "
        "unless one of the next two keys is set."),
    {.name = "use.schema.id",
     .type = service::OptionType::number,
     .default_value = "-1",
     .min = -1,
     .doc = "With `auto.register.schemas=false`: write with this schema. Fields are matched by name."},
    flag_option(
        "use.latest.version", "false",
        "With `auto.register.schemas=false`: write with the version of the subject that is the latest when "
        "the task first needs it."),
    flag_option("normalize.schemas", "false",
                "Whether the registry normalizes a schema before it compares it."),
    {.name = "key.subject.name.strategy",
     .default_value = "TopicNameStrategy",
     .doc = "`TopicNameStrategy`, `RecordNameStrategy` or `TopicRecordNameStrategy`, with any Java package."},
    {.name = "value.subject.name.strategy",
     .default_value = "TopicNameStrategy",
     .doc = "The same for values."},
    {.name = "basic.auth.credentials.source",
     .type = service::OptionType::choice,
     .allowed = "URL,USER_INFO",
     .doc = "Has no effect: `basic.auth.user.info` applies if it is set, else the user and password in the "
            "URL."},
    {.name = "basic.auth.user.info",
     .older_name = "schema.registry.basic.auth.user.info",
     .secret = true,
     .doc = "`USER:PASSWORD` for the registry."},
    {.name = "proxy.host",
     .older_name = "schema.registry.proxy.host",
     .doc = "The host of an HTTP proxy for the registry."},
    {.name = "proxy.port",
     .type = service::OptionType::number,
     .min = -1,
     .max = 65535,
     .older_name = "schema.registry.proxy.port",
     .doc = "The port of that proxy."},
    {.name = "schema.registry.ssl.keystore.password", .secret = true, .doc = "As for a Kafka client."},
    {.name = "schema.registry.ssl.keystore.key", .secret = true, .doc = "As for a Kafka client."},
    {.name = "schema.registry.ssl.key.password", .secret = true, .doc = "As for a Kafka client."},
    {.name = "schema.registry.ssl.truststore.password", .secret = true, .doc = "As for a Kafka client."},
    {.name = "schema.registry.ssl.*",
     .doc = "The other TLS keys of a Kafka client, such as `schema.registry.ssl.truststore.location`."},
    kReplaceNull};

inline constexpr std::string_view kRegistryKeysIgnored =
    "converter.type,schemas.enable,schemas.cache.size,schemas.cache.config,max.schemas.per.subject,latest."
    "cache.*,"
    "latest.compatibility.strict,id.compatibility.strict,max.retries,retries.*,http.*";

template <size_t N>
constexpr auto with_registry_options(const service::Option (&own)[N]) {
  std::array<service::Option, std::size(kRegistryOptions) + N> all{};
  std::ranges::copy(own, std::ranges::copy(kRegistryOptions, all.begin()).out);
  return all;
}

inline constexpr service::Option kScrubNames = flag_option(
    "scrub.invalid.names", "false", "Whether characters that the format forbids in a name are replaced.");

inline constexpr auto kAvroOptions = with_registry_options(
    {flag_option("connect.meta.data", "true", "Whether a registered schema has `connect.name` and the like."),
     flag_option("enhanced.avro.schema.support", "false",
                 "Whether a string that was read from an enum is written as one, and the fields for the "
                 "branches of a "
                 "union have full names."),
     kScrubNames});

inline constexpr auto kProtobufOptions = with_registry_options(
    {flag_option("enhanced.protobuf.schema.support", "false",
                 "Whether the name of a struct includes the package."),
     flag_option("optional.for.nullables", "true",
                 "Whether optional fields have the label `optional`, unless the next "
                 "key is set. Without either, a null is "
                 "an invalid record."),
     flag_option("wrapper.for.nullables", "false",
                 "Whether optional fields have types such as `Int32Value`."),
     flag_option("generate.struct.for.unions", "true",
                 "Whether the members of a oneof are read into a struct."),
     service::Option{.name = "time.precision.mode",
                     .type = service::OptionType::choice,
                     .default_value = "connect",
                     .allowed = "connect,microseconds,truncate,truncate_to_microseconds",
                     .doc = "What a `Timestamp` or `TimeOfDay` is read as: milliseconds or microseconds, and "
                            "a finer value is an invalid record; or the same two without the finer digits."},
     kScrubNames});

inline constexpr auto kJsonSchemaOptions =
    with_registry_options({kDecimalFormat,
                           flag_option("use.optional.for.nonrequired", "false",
                                       "Whether a property that is not required is optional also in a schema "
                                       "that a converter has written."),
                           flag_option("json.fail.invalid.schema", "false",
                                       "Whether each record is validated against its schema.")});

}  // namespace millrace::connect::converters
