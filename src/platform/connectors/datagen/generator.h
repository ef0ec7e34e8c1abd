// Random values of an Avro schema, directed by the attribute "arg.properties" of its types, as Confluent's Avro random
// generator reads it. docs/guides/connect/files-and-datagen.md lists the properties.
#pragma once

#include <functional>

#include "platform/connectors/datagen/text_pattern.h"
#include "platform/serde/schema.h"

namespace millrace::connectors::datagen {

/// `number` counts the records from 0, and decides the values of `iteration`.
using Generator = std::function<serde::Value(int64_t number, Random& random, serde::Arena& arena)>;

/// `schema` and `constants` must outlive the result. Error: invalid_config, which names the field; also if a value
/// could be recursive or have more than about a megabyte.
Result<Generator> make_generator(const serde::Schema& schema, serde::Arena& constants);

}  // namespace millrace::connectors::datagen
