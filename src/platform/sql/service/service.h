// The SQL server: ksqlDB's REST interface. See docs/reference/sql-server.md.
#pragma once

#include "platform/service/service.h"

namespace millrace::sql {

/// A service::Factory.
Result<std::unique_ptr<service::Service>> make_service(const service::Settings& settings);

}  // namespace millrace::sql
