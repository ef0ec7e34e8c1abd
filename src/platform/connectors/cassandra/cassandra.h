// The Cassandra sink, with the class name, the keys and the mappings of DataStax's.
#pragma once

#include "platform/connect/api/plugin.h"

namespace millrace::connectors::cassandra {

connect::ConnectorPlugin sink_plugin();

}  // namespace millrace::connectors::cassandra
