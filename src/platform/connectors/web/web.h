// The connectors for HTTP interfaces. Their guides are http.md and salesforce.md in docs/guides/connect/.
#pragma once

#include "platform/connect/api/plugin.h"

namespace millrace::connectors {

connect::ConnectorPlugin http_source();
connect::ConnectorPlugin salesforce_source();
connect::ConnectorPlugin webhook_source();
connect::ConnectorPlugin http_sink();

}  // namespace millrace::connectors
