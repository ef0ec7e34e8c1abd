// The Iceberg sink. The module's README.md lists its parts.
#pragma once

#include "platform/connect/api/plugin.h"

namespace millrace::connectors {

connect::ConnectorPlugin iceberg_sink();

}  // namespace millrace::connectors
