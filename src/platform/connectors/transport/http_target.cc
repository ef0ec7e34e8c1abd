#include "platform/connectors/transport/http_target.h"

namespace millrace::connectors {

Result<security::TlsConfig> tls_of(const service::Options& options, std::string_view prefix,
                                   connect::Context& context) {
  Status allowed;
  Result<security::TlsConfig> config = security::tls_config_of([&](std::string_view name) {
    const std::string key = std::string(prefix).append(name);
    std::optional<std::string> value = options.settings().find(key);
    if (value && !value->empty() && name.ends_with(".location")) {
      const Result<std::string> path = context.allowed_path(*value);
      if (!path) allowed = connect::wrong_setting(key, path.error().message);
      value = path ? *path : "";
    }
    return value;
  });
  TRY(allowed);
  return config;
}

}  // namespace millrace::connectors
