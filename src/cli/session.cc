#include "cli/session.h"

#include <cstdlib>

#include "base/strings/properties.h"
#include "base/strings/text.h"
#include "client/addresses.h"
#include "client/client_properties.h"
#include "io/posix_host.h"
#include "io/text_file.h"

namespace millrace::cli {
namespace {

Error command_config_error(const ConnectionOptions& options, const Error& error) {
  return Error(ErrorCode::invalid_argument, options.command_config + ": " + error.message);
}

}  // namespace

Result<std::string> client_property(const ConnectionOptions& options, std::string_view key) {
  std::string value;
  if (options.command_config.empty()) return value;
  TRY_ASSIGN(const std::string text, io::read_text_file(options.command_config));
  TRY_ASSIGN(const std::vector<Property> properties, parse_properties(text));
  for (const Property& p : properties) {
    if (p.key == key) value = trim(p.value);
  }
  return value;
}

Result<client::ClientProperties> read_client_properties(const ConnectionOptions& options) {
  std::string text;
  if (!options.command_config.empty()) {
    TRY_ASSIGN(text, io::read_text_file(options.command_config));
  }
  auto properties = client::parse_client_properties(text, {io::read_local_file, io::environment_variable});
  if (!properties.ok()) return command_config_error(options, properties.error());
  if (!options.bootstrap.empty()) properties->bootstrap = options.bootstrap;
  if (properties->bootstrap.empty()) properties->bootstrap = "localhost:9092";
  if (properties->client_id.empty()) properties->client_id = "millrace-cli";
  return properties;
}

Result<std::unique_ptr<Session>> Session::open(const ConnectionOptions& options) {
  TRY_ASSIGN(const client::ClientProperties properties, read_client_properties(options));
  TRY(client::parse_bootstrap(properties.bootstrap));  // may come from the command line, not from the file
  auto setup = blocking::SessionSetup::load(properties, options.timeout_ms);
  if (!setup.ok()) return command_config_error(options, setup.error());
  return std::unique_ptr<Session>(new Session(std::make_unique<Interrupts>(), std::move(*setup)));
}

}  // namespace millrace::cli
