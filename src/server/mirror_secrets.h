// The TLS settings and logins of mirrors. They stay in files on each broker, so that no password enters the metadata or a backup.
#pragma once

#include "broker/request/broker_config.h"
#include "net/asio_loop.h"

namespace millrace::server {

/// See BrokerEnvironment::source_access. `directory` is mirror.secrets.dir. Connections can be made from any loop, not only `home`.
Result<broker::SourceAccess> load_source_access(net::LoopThread& home, const std::string& directory,
                                                const meta::Mirror& mirror);

}  // namespace millrace::server
