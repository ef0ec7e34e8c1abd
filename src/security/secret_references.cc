#include "security/secret_references.h"

#include <fmt/core.h>

#include "base/strings/properties.h"

namespace millrace::security {
namespace {

bool is_secret_provider(std::string_view name) {
  return name == "file" || name == "directory" || name == "dir" || name == "env" || name == "credential";
}

Result<std::string> secret_in_variable(const std::string& name, const SecretSources& sources) {
  if (std::optional<std::string> value = sources.variable(name)) return std::move(*value);
  return Error(ErrorCode::not_found, "the environment variable " + name + " is not set");
}

Result<std::string> secret_in_file(const std::string& path, const SecretSources& sources) {
  TRY_ASSIGN(std::string content, sources.file(path));
  while (content.ends_with('\n') || content.ends_with('\r')) content.pop_back();
  return content;
}

Result<std::string> referenced_secret(std::string_view provider, const std::string& rest,
                                      const SecretSources& sources) {
  if (provider == "env") return secret_in_variable(rest, sources);
  if (provider == "credential") {
    TRY_ASSIGN(const std::string directory, secret_in_variable("CREDENTIALS_DIRECTORY", sources));
    return secret_in_file(directory + "/" + rest, sources);
  }
  const size_t colon = rest.find(':');
  if (colon == std::string::npos) return secret_in_file(rest, sources);
  const std::string path = rest.substr(0, colon);
  const std::string key = rest.substr(colon + 1);
  if (provider != "file") return secret_in_file(path + "/" + key, sources);
  TRY_ASSIGN(const std::string text, sources.file(path));
  TRY_ASSIGN(const std::vector<Property> properties, parse_properties(text));
  for (auto p = properties.rbegin(); p != properties.rend(); ++p) {
    if (p->key == key) return p->value;
  }
  return Error(ErrorCode::not_found, "the file does not have this key");
}

}  // namespace

Result<std::string> resolve_secrets(std::string_view value, const SecretSources& sources) {
  std::string resolved;
  for (;;) {
    const size_t begin = value.find("${");
    const size_t end = value.find('}', begin);
    if (end == std::string_view::npos) return resolved.append(value);
    const std::string_view reference = value.substr(begin + 2, end - begin - 2);
    const size_t colon = reference.find(':');
    if (colon != std::string_view::npos && is_secret_provider(reference.substr(0, colon))) {
      const Result<std::string> secret =
          referenced_secret(reference.substr(0, colon), std::string(reference.substr(colon + 1)), sources);
      if (!secret.ok())
        return Error(ErrorCode::invalid_config,
                     fmt::format("${{{}}}: {}", reference, secret.error().message));
      resolved.append(value.substr(0, begin)).append(*secret);
    } else {
      resolved.append(value.substr(0, end + 1));
    }
    value.remove_prefix(end + 1);
  }
}

}  // namespace millrace::security
