// The settings of a connector as users write them: in a request, or in a file.
#pragma once

#include "platform/connect/store/config_store.h"
#include "platform/serde/json/document.h"

namespace millrace::connect {

struct ConnectorDefinition {
  Properties properties;  ///< with `name`, if one was given
  std::optional<TargetState> target{};
};

/// Sets the members of a JSON object; numbers and booleans become text, and null removes a key. Error: invalid_argument.
Status merge_properties(const serde::Json& object, Properties& properties);
/// {"name": ..., "config": {...}, "initial_state": ...}. Error: invalid_argument.
Result<ConnectorDefinition> definition_of(const serde::Json& request);
/// A file with such a request, with only its "config", or with properties. Errors: invalid_argument, parse_error,
/// and those of io::read_local_file().
Result<ConnectorDefinition> read_connector_file(const std::string& path);

}  // namespace millrace::connect
