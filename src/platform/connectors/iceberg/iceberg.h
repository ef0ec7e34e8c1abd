// The Iceberg sink. README.md in this folder has its parts.
#pragma once

#include "platform/connect/api/plugin.h"

namespace millrace::connectors {

connect::ConnectorPlugin iceberg_sink();

}  // namespace millrace::connectors
