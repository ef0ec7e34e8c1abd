// The sink for Google BigQuery. docs/guides/connect/bigquery.md is its guide.
#pragma once

#include "platform/connect/api/plugin.h"

namespace millrace::connectors {

connect::ConnectorPlugin bigquery_sink();

}  // namespace millrace::connectors
