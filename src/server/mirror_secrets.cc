#include "server/mirror_secrets.h"

#include <fmt/format.h>

#include "io/posix_host.h"
#include "io/text_file.h"
#include "net/tcp_network.h"
#include "platform/blocking/session.h"

namespace millrace::server {
namespace {

Result<blocking::SessionSetup> read_mirror_secrets(const std::string& path, const std::string& bootstrap) {
  TRY_ASSIGN(const std::string text, io::read_text_file(path));
  TRY_ASSIGN(const client::ClientProperties properties,
             client::parse_client_properties(text, {io::read_local_file, io::environment_variable}));
  if (properties.bootstrap != bootstrap)
    return Error(ErrorCode::invalid_config, fmt::format("it must have bootstrap.servers={}, because a login "
                                                        "is sent only to the brokers that its file names",
                                                        bootstrap));
  return blocking::SessionSetup::load(properties, 0);
}

}  // namespace

Result<broker::SourceAccess> load_source_access(net::LoopThread& home, const std::string& directory,
                                                const meta::Mirror& mirror) {
  Result<blocking::SessionSetup> setup = blocking::SessionSetup();
  if (!mirror.secrets.empty()) {
    if (directory.empty())
      return Error(ErrorCode::invalid_config,
                   "--secrets needs the setting mirror.secrets.dir on all brokers");
    const std::string path = fmt::format("{}/{}.properties", directory, mirror.secrets);
    setup = read_mirror_secrets(path, mirror.bootstrap);
    if (!setup) return Error(ErrorCode::invalid_config, fmt::format("{}: {}", path, setup.error().message));
  }
  return broker::SourceAccess{
      std::make_shared<net::TcpNetwork>(home, net::TcpOptions{.socket = {}, .tls_client = setup->tls}),
      setup->options.login};
}

}  // namespace millrace::server
