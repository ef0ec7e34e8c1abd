// The sink for Neo4j. docs/guides/connect/neo4j.md is its guide.
#pragma once

#include "platform/connect/api/plugin.h"

namespace millrace::connectors {

connect::ConnectorPlugin neo4j_sink();

}  // namespace millrace::connectors
