// The settings that the source and the sink share.
#pragma once

#include "platform/connect/api/plugin.h"
#include "platform/connectors/database/connection.h"
#include "platform/serde/time/zone.h"

namespace millrace::connectors::jdbc {

struct Login {
  database::Address address;
  serde::Zone zone;
  bool zone_is_set = false;  ///< false: `zone` is the default, UTC
};

/// Does not connect. Error: connect::wrong_setting().
Result<Login> read_login(const service::Options& options, const connect::Context& context);
/// For ConnectorPlugin::test_connection, which must answer soon and change nothing.
void limit_for_test(database::Address& address);

}  // namespace millrace::connectors::jdbc
