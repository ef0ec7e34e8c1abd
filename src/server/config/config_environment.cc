// The parts of the configuration that read the machine: environment variables and the file.
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <map>
#include <span>

#include <fmt/format.h>

#include "base/strings/properties.h"
#include "base/strings/text_decoder.h"
#include "io/posix_error.h"
#include "server/config/config.h"
#include "server/config/image_variables.h"

namespace millrace::server {
namespace {

// Variables of Kafka's images (Apache's and Confluent's) that configure the JVM or the image itself.
constexpr std::string_view kImageVariables[] = {
    "DEBUG", "GC_LOG_OPTS", "HEAP_OPTS", "HOME", "JVM_PERFORMANCE_OPTS", "OPTS", "VERSION",
};
constexpr std::string_view kImagePrefixes[] = {"JMX_", "LOG4J_", "TOOLS_LOG4J_"};
// Millrace's own variables, read by the command line tool or the container image.
constexpr std::string_view kMillraceVariables[] = {"BOOTSTRAP",
                                                   "BOOTSTRAP_SERVERS",
                                                   "COMMAND_CONFIG",
                                                   "CONFIG",
                                                   "CONNECT_URL",
                                                   "CONNECT_USER",
                                                   "DATA",
                                                   "HOME",
                                                   "IMAGE",
                                                   "PROFILE",
                                                   "SCHEMA_REGISTRY",
                                                   "VERSION"};

bool is_digit(char c) {
  return c >= '0' && c <= '9';
}

/// Whether `rest` (without the service's name) is a variable that Kubernetes or old container links set for a
/// service called kafka or millrace: SERVICE_HOST, SERVICE_PORT[_NAME], PORT,
/// PORT_<n>_TCP[_ADDR|_PORT|_PROTO].
bool is_service_link(std::string_view rest) {
  if (rest == "PORT" || rest.starts_with("SERVICE_HOST") || rest.starts_with("SERVICE_PORT")) return true;
  if (!rest.starts_with("PORT_")) return false;
  rest.remove_prefix(5);
  const size_t digits =
      static_cast<size_t>(std::find_if_not(rest.begin(), rest.end(), is_digit) - rest.begin());
  rest.remove_prefix(digits);
  return digits > 0 && (rest.starts_with("_TCP") || rest.starts_with("_UDP"));
}

/// Gives the variables of Bitnami's image the names that Apache's image has for them.
void translate_bitnami_variables(std::map<std::string, std::string>& environment) {
  constexpr std::string_view kPrefix = "KAFKA_CFG_";
  std::map<std::string, std::string> translated;
  std::erase_if(environment, [&](const auto& variable) {
    const auto& [name, value] = variable;
    if (name == "KAFKA_KRAFT_CLUSTER_ID") return translated.emplace("CLUSTER_ID", value).second;
    if (name.starts_with(kPrefix))
      return translated.emplace("KAFKA_" + name.substr(kPrefix.size()), value).second;
    return name == "KAFKA_ENABLE_KRAFT";
  });
  // The volume of such a compose file is there. Elsewhere, the records would vanish with the container.
  if (!translated.empty() && environment.contains("MILLRACE_IMAGE") && ::access("/bitnami", F_OK) == 0)
    environment.emplace("KAFKA_LOG_DIRS", "/bitnami/kafka/data");
  for (auto& [name, value] : translated) environment[name] = std::move(value);
}

}  // namespace

std::optional<std::string> property_of_variable(std::string_view variable, std::string_view image_prefix) {
  std::string_view rest = variable;
  if (rest.starts_with(image_prefix)) {
    rest.remove_prefix(image_prefix.size());
    if (std::ranges::contains(std::span(kImageVariables), rest) || names_secret_file(variable))
      return std::nullopt;
    for (const std::string_view prefix : kImagePrefixes) {
      if (rest.starts_with(prefix)) return std::nullopt;
    }
  } else if (rest.starts_with("MILLRACE_")) {
    rest.remove_prefix(9);
    if (std::ranges::contains(std::span(kMillraceVariables), rest)) return std::nullopt;
  } else {
    return std::nullopt;
  }
  if (rest.empty() || is_service_link(rest)) return std::nullopt;
  std::string key;
  for (size_t i = 0; i < rest.size();) {
    if (rest[i] != '_') {
      const char c = rest[i++];
      key.push_back(c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c);
      continue;
    }
    size_t run = 1;
    while (run < 3 && i + run < rest.size() && rest[i + run] == '_') ++run;
    key.push_back(run == 1 ? '.' : run == 2 ? '_' : '-');
    i += run;
  }
  return key;
}

Result<std::string> read_config_file(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  if (!in) {
    const int why = errno;
    return Error(why == ENOENT ? ErrorCode::not_found : ErrorCode::io_error,
                 fmt::format("cannot open {}: {}", path, io::posix_message(why)));
  }
  std::string text(kPropertiesBytesMax + 1, '\0');
  in.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (in.bad()) return Error(ErrorCode::io_error, fmt::format("cannot read {}", path));
  text.resize(static_cast<size_t>(in.gcount()));
  if (text.size() > kPropertiesBytesMax) {
    return Error(ErrorCode::limit_exceeded,
                 fmt::format("{} is larger than {} bytes", path, kPropertiesBytesMax));
  }
  return decode_text(text, path);
}

std::vector<std::pair<std::string, std::string>> process_environment() {
  std::map<std::string, std::string> environment;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    const std::string_view text(*entry);
    const size_t equals = text.find('=');
    if (equals == std::string_view::npos) continue;
    environment.emplace(text.substr(0, equals), text.substr(equals + 1));
  }
  translate_bitnami_variables(environment);
  return {environment.begin(), environment.end()};
}

}  // namespace millrace::server
