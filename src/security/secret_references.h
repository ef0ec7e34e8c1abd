// References that keep secrets out of configuration files. The first three are those of Kafka's configuration
// providers (KIP-297, KIP-632, KIP-887); they need no `config.providers` here.
//
//   ${file:PATH:KEY}          the value of KEY in a properties file
//   ${directory:PATH:NAME}    the content of the file PATH/NAME; also spelled `dir`
//   ${env:NAME}               an environment variable
//   ${file:PATH}              the content of a file
//   ${credential:NAME}        a systemd credential: the file NAME in $CREDENTIALS_DIRECTORY
//
// Line ends at the end of a file are dropped. Resolve only local configuration, never text from a client.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace millrace::security {

struct SecretSources {
  std::function<Result<std::string>(const std::string& path)> file;
  std::function<std::optional<std::string>(const std::string& name)> variable;
};

/// `value` with each reference replaced. Other text, also `${...}` with an unknown provider, stays as it is.
/// Error: invalid_config; the message names the reference and contains no secret.
Result<std::string> resolve_secrets(std::string_view value, const SecretSources& sources);

}  // namespace millrace::security
